"""Helpers that build earlier versions of Holdfast, and switch a node from one version to another."""

import pytest

from harness import Program, wait_until
from upgrade import earlier

OTHER_PROTOCOL = "another version of the peer protocol"
STATE_DIFFERS = "the data of this node differs"
may_build = pytest.mark.timeout(func_only=True)  # exempts fixtures from the timeout, as they may compile a release


def program_of(commit):
    try:
        return Program(earlier.binary(commit))
    except earlier.Missing as missing:
        pytest.skip(str(missing))


def skip_unless_shards_can_mix(commit):
    if commit in (earlier.SECOND_RELEASE, earlier.THIRD_RELEASE):
        pytest.skip("that release has no shards")
    if commit == earlier.FOURTH_RELEASE:
        pytest.skip("its shards are upgraded all at once; see fourth_release_test.py")


def restart(node, program):
    node.stop()
    node.program = program
    node.start()


def change_version(node, program):
    """Restarts the node with `program`, and waits until it answers a read, which shows that it has caught up."""
    restart(node, program)
    node.await_ready()
    node.await_answer("DBSIZE")


def rules(nodes, field="rules"):
    return [node.status()[field] for node in nodes]


def await_newest_rules(nodes):
    wait_until("the newest rules are in force", lambda: rules(nodes) == rules(nodes, "rules_known"))
