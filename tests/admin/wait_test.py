"""Tests `holdfast wait` while a node is being repaired, and so has no vote."""

import pytest

from backup.newer import NewerStore
from harness.marks import not_in

pytestmark = not_in("single", "moving", reason="it needs three voters")


@pytest.mark.parametrize("options", [["--all"], []])
def test_MemberHasCaughtUpButHasNoVoteYet_WaitGoesOn(new_shape, cleanup, holdfast, options):
    """A proxy simulates this state, because in a real repair it lasts only milliseconds."""
    shape = new_shape()
    proxies = cleanup.enter_context(NewerStore(shape))
    shape.start()
    shape.entry = shape.cluster[1]
    proxies.edit = lambda words, reply: reply.replace(b"$5\r\nvoter\r\n", b"$7\r\njoining\r\n", 1)
    with holdfast.start("wait", *options, proxies.endpoints()) as waiting:
        waiting.await_log("node 1 is joining")
        proxies.edit = lambda words, reply: reply
        assert "3 of 3 voters" in waiting.finish()


def test_NodeIsRepaired_ItServesWhenWaitEnds(shape):
    node = shape.cluster.followers()[0]
    node.wipe()
    with shape.cluster.tool.start("wait", "--all") as waiting:
        node.start("--repair")
        assert "3 of 3 voters" in waiting.finish()
    assert node.ask("PING") == "PONG"
