"""Tests administrative commands when they are misled to another cluster, meet a hung node, or are run twice."""

import pytest

from admin.chores import expect, needs_others
from harness import HOST, wait_until
from harness.marks import shapeless, started_with


@pytest.fixture
def watch(cleanup):
    """Returns a function that starts `holdfast watch` and waits until it is ready."""
    def start(tool):
        process = cleanup.enter_context(tool.start("watch", "{job}:"))
        process.await_log("ready\n")
        return process

    return start


@needs_others
class BesideAnotherCluster:
    """Tests that a tool stays in the cluster that its endpoints name, `self.named`.

    To mislead the tool, that cluster's nodes advertise the client addresses of a second cluster, `self.other`.
    """

    @pytest.fixture(autouse=True)
    def stores(self, shape, new_shape, cleanup):
        second = new_shape()
        second.start()
        cleanup.enter_context(second.at_rest())
        self.named, self.other = shape.cluster, second.cluster
        assert shape.ask("SET", "owner", "the-named-one") == second.ask("SET", "owner", "the-other-one") == "OK"
        for node in self.named:
            assert node.stop() == 0
            node.start(f"--advertise={self.other[node.id].address}")
            self.named.tool.must("wait", "--all")
        self.leader, self.follower, _ = self.named.leader_first()

    def test_PutAtAFollower_IsNotRedirectedIntoTheOtherCluster(self):
        self.named.tool_at(self.follower).must("put", "redirected", "no")
        assert self.named.tool.must("get", "redirected") == "no"
        assert self.other.tool.run("get", "redirected").returncode == 3

    def test_EndpointsOfBothClusters_OnlyTheFirstIsUsed(self):
        both = self.named.tool_at(self.named[1], self.other[1])
        done = both.run("snapshot")
        expect(done, 1, f"{self.other[1].port}: it belongs to another cluster")
        assert len(done.stdout.splitlines()) == 1
        assert "different clusters" in both.run("status").stderr

    def test_OtherCluster_IsOnlyAskedForItsId(self):
        for node in self.other:
            node.ask("CONFIG", "RESETSTAT")
        tool = self.named.tool_at(self.follower)
        for command in (["wait", "--all"], ["transfer"], ["member", "list"]):
            tool.run(*command, "--timeout", 1)
        assert "another cluster" in " ".join(tool.run("doctor").stdout.split())
        asked = {name for node in self.other for name in node.info("commandstats")}
        assert asked - {"cmdstat_config|resetstat", "cmdstat_info"} == {"cmdstat_raft|id"}

    def test_Backup_HasTheDataOfTheNamedCluster(self, holdfast, tmp_path):
        self.named.tool_at(self.leader).must("backup", tmp_path / "backup")
        assert "the-named-one" in holdfast.must("export", tmp_path / "backup")

    def test_ChangeOfMembers_LeavesTheOtherClusterAlone(self):
        self.other.tool.must("transfer", self.leader.id)
        done = self.named.tool_at(self.follower).run("member", "move", self.follower.id, f"{HOST}:1", "--timeout", 2)
        expect(done, 1, "another cluster")
        assert f"{HOST}:1 " not in self.other.tool.must("member", "list")


@needs_others
@started_with(steady=False)
class BesideANodeThatHangs:
    def test_LeaderHangs_TheToolsGoOnAtTheOthers(self, shape, watch):
        cluster = shape.cluster
        cluster.tool.must("wait", "--all")
        leader, follower, _ = cluster.leader_first()
        watching = watch(cluster.tool_at(leader))
        leader.suspend()
        tool = cluster.tool_at(leader, follower)
        tool.must("put", "{job}:1", "open")
        watching.await_log('set {job}:1 "open"\n')
        tool.must("member", "remove", leader.id)
        assert len(tool.must("member", "list").splitlines()) == 1 + 2

    @started_with("--request-timeout=10m")
    def test_LeaderHangsDuringALongChange_AnotherOneEndsIt(self, shape, cleanup):
        leader, *others = shape.cluster.leader_first()
        node = shape.cluster.add("--join=" + ",".join(other.address for other in others), "--join-as=learner")
        adding = cleanup.enter_context(shape.cluster.tool_at(leader).start("member", "add", 4, node.peer_address))
        adding.await_log("--join")
        leader.suspend()
        node.start()
        assert adding.finish().endswith("\nnode 4 is now a voter\n")


class RunTwice:
    @needs_others
    def test_EachCommandIsRepeatedLater_NoWriteIsLost(self, shape):
        tool, peer = shape.cluster.tool, shape.cluster[2].peer_address
        commands = (["snapshot"], ["wait", "--all"], ["transfer", 1], ["member", "add", 2, peer],
                    ["member", "promote", 2], ["member", "move", 2, peer], ["member", "replace", 9, 2, peer])
        for command in 2 * commands:
            wait_until(f"{command} succeeds", lambda: tool.run(*command).returncode == 0)
            tool.must("append", "writes", "x")
        tool.must("member", "remove", 3)
        shape.cluster[3].finish()
        assert "node 3 is not a member" in tool.run("member", "remove", 3).stderr
        assert tool.must("get", "writes") == 2 * len(commands) * "x"

    @shapeless("it needs no server")
    def test_Certs_KeepsTheAuthority(self, holdfast, tmp_path):
        holdfast.must("certs", tmp_path)
        key = (tmp_path / "ca.key").read_text()
        holdfast.must("certs", tmp_path)
        assert (tmp_path / "ca.key").read_text() == key


def test_Watch_PrintsEachChangeOnceAndDropsItsFeed(shape, watch):
    assert shape.ask("SET", "{job}:0", "old") == "OK"
    watching = watch(shape.tool)
    for number in range(3):
        shape.await_move()
        assert shape.ask("SET", "{job}:1", number) == "OK"
        watching.await_log(f'"{number}"')
    assert watching.stop() == 0
    assert [line for line in watching.log().splitlines() if not line.startswith("holdfast: ")] == [
        'state {job}:0 "old"', "ready", *(f'set {{job}}:1 "{number}"' for number in range(3))]
    assert shape.ask("KEYS", "holdfast:*") == []


class AcrossARestore:
    def test_UnrelatedClusterTakesTheAddress_WatchEnds(self, shape, watch):
        watching = watch(shape.tool)
        with shape.at_rest():
            for node in shape.nodes:
                node.wipe()
            shape.start()
            assert "another cluster" in watching.finish(1)
            assert shape.clusters[0][1].ask("FEED", "LIST") == []

    def test_Watch_PrintsResetAndTheRestoredState(self, shape, watch, holdfast, tmp_path):
        shape.tool.must("put", "{job}:saved", "yes")
        shape.tool.must("backup", tmp_path / "backup")
        watching = watch(shape.tool)
        shape.tool.must("put", "{job}:lost", "yes")
        watching.await_log('set {job}:lost "yes"\n')
        with shape.at_rest():
            for number, cluster in enumerate(shape.clusters, 1):
                for node in cluster:
                    node.wipe()
                    holdfast.must("restore", tmp_path / "backup", "--id", node.id, "--data", node.data,
                                  *["--shard", number] * shape.has_shards)
            shape.start()
            if shape.has_shards:
                shape.store.join()
        watching.await_log("\nreset\n")
        shape.tool.must("put", "{job}:new", "yes")
        watching.await_log("{job}:new")
        since_reset = watching.log().partition("\nreset\n")[2]
        assert "{job}:saved" in since_reset and "{job}:lost" not in since_reset
