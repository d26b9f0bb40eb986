"""Tests the commands `holdfast member`, `transfer` and `wait`."""

import pytest

from admin.chores import await_equal_replicas, expect, needs_others, standing_of, writing
from harness import wait_until
from harness.marks import PLAIN, not_in, started_with


def test_ListThroughAFollower_ShowsTheLeadersView(shape):
    nodes = shape.cluster.leader_first()
    listed = shape.cluster.tool_at(nodes[-1]).must("member", "list")
    assert f"{nodes[0].id}  voter          leader   " in listed
    assert all(node.address in listed and node.peer_address in listed for node in nodes)
    assert '"standing":"voter","match":' in shape.cluster.tool.must("member", "list", "--json")


@needs_others
@started_with(steady=False)
def test_ListWithoutALeader_ShowsAnotherNodesViewAndFails(shape):
    cluster = shape.cluster
    cluster[1].kill()
    cluster[2].kill()
    wait_until("node 3 knows no leader", lambda: cluster[3].status()["leader"] == 0)
    done = cluster.tool.run("member", "list", "--timeout", 1)
    expect(done, 1, "no leader was found")
    assert "STANDING" in done.stdout


@needs_others
def test_Transfer_MakesTheNamedNodeTheLeader(shape):
    asked, target = shape.cluster.followers()
    tool = shape.cluster.tool_at(asked)
    assert tool.must("transfer", target.id) == f"node {target.id} leads\n"
    assert shape.cluster.leader() is target
    assert tool.must("transfer", target.id) == f"node {target.id} leads already\n"
    expect(tool.run("transfer", 9), 1, "no such node: 9")
    assert tool.must("transfer").endswith(" leads\n")
    assert shape.cluster.leader() is not target


@needs_others
def test_LeaderRemoved_EndsAndTheOthersGoOn(shape):
    tool, leader = shape.cluster.tool, shape.cluster.leader()
    with writing(shape):
        assert tool.must("member", "remove", leader.id) == f"node {leader.id} is no longer a member\n"
        assert "was removed from the cluster" in leader.finish()
        assert leader.peer_address not in tool.must("member", "list")
    await_equal_replicas(shape)


@needs_others
def test_FewerThanThreeVotersAreLeft_TheToolWarns(shape):
    for node, warning in zip(shape.cluster.followers(), ("two voters are left", "one voter is left")):
        expect(shape.cluster.tool.run("member", "remove", node.id), 0, warning)
        node.finish()


def test_ImpossibleChanges_AreRefusedWithTheReason(shape):
    for words, code, reason in (
            (f"add 4 {shape.cluster[1].peer_address}", 1, "is the address of node 1"),
            ("add 1 127.0.0.1:1", 1, "is a member already"),
            ("promote 7", 1, "node 7 is no member"),
            ("replace 7 8 127.0.0.1:1", 1, "node 7 is no member"),
            ("remove 4711", 1, "node 4711 is not a member"),
            ("remove 1 --shard 9", 1, "the store has no shard 9"),
            ("add 4 nowhere", 2, "'nowhere' is not HOST:PORT"),
            ("add x 127.0.0.1:1", 2, "ID"),
            ("remove 3 --endpoints 127.0.0.1:1 --timeout 0.5", 1, "not done")):
        expect(shape.cluster.tool.run("member", *words.split()), code, reason)


def test_NodeThatIsNotRunning_IsWaitedFor(shape):
    # Runs `member add`, and returns the result if the command has said why it waits. The caller retries, because the
    # command may time out before it has found the reason.
    def explained():
        done = shape.cluster.tool.run("member", "add", 4, "127.0.0.1:1", "--timeout", 2)
        return "node 4: waiting until it has joined: start it with --join" in done.stderr and done

    assert wait_until("the reason for the delay", explained).returncode == 4
    assert "voter" in shape.cluster.tool.must("member", "list")


def test_ShardIsNamed_AnyNodeLeadsToIt(shape):
    for number, cluster in enumerate(shape.clusters, 1):
        done = shape.tool.run("member", "list", "--shard", number)
        expect(done, 0, cluster[1].peer_address)
        assert f"this concerns shard {number}" in done.stderr


@not_in(*PLAIN, reason="there are no other shards")
@started_with(sizes=(3, 1, 3))
class EndpointsOfSeveralShards:
    @pytest.fixture(params=["127.0.0.1", "localhost"])
    def tool(self, request, shape):
        shape.cluster[3].kill()
        return shape.tool.having(HOLDFAST_ENDPOINTS=",".join(f"{request.param}:{node.port}" for node in shape.nodes))

    def test_Change_NeedsTheShard(self, shape, tool):
        for words in (("member", "remove", 3), ("transfer",)):
            expect(tool.run(*words), 2, "leads to the shards 1, 2, 3")
        expect(tool.run("member", "list"), 0, "this concerns shard 1")
        expect(tool.run("member", "remove", 3, "--shard", 3), 0, "this concerns shard 3")
        assert [standing_of(shape.store[n], shape.store[n][3]) for n in (1, 3)] == ["voter", None]

    def test_Wait_JudgesEachOfThem(self, shape, tool, cleanup):
        waiting = cleanup.enter_context(tool.start("wait", "--all"))
        waiting.await_log("node 3 is down")
        shape.start()
        assert waiting.finish().count("voters are ready") == 3
