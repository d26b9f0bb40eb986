"""Helpers that build earlier versions of Holdfast, and switch a node from one version to another."""

import pytest

from harness import Program, wait_until
from upgrade import earlier

WAYS_TO_UPGRADE = "Upgrade the nodes one by one to 0.7.0 first, and wait until its rules 9 are in force. Or stop all"
STATE_DIFFERS = "the data of this node differs"
may_build = pytest.mark.timeout(func_only=True)  # exempts fixtures from the timeout, as they may compile a release


def program_of(commit):
    try:
        return Program(earlier.binary(commit))
    except earlier.Missing as missing:
        pytest.skip(str(missing))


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
