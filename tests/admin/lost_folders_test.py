"""Tests what clients, probes and tools get from a cluster in which some running nodes have lost their folders."""

import json

import pytest

from admin.lost_files_test import NOTICED, delete_folder, restored_value
from harness import Cluster, Error, Store, repeating, wait_until
from harness.marks import shapeless
from monitoring.watching import await_readyz, get

pytestmark = shapeless("each test deletes the folders of certain nodes")

READ_MODES = ["read-index", "lease", "local"]


def lose_folders(nodes):
    for node in nodes:
        delete_folder(node)
    for node in nodes:
        node.await_log(NOTICED)


def await_servez(node, status):
    wait_until(f"/servez to answer {status}", lambda: get(node, "/servez")[0] == status)


def expect_only_reads(client, key):
    """Reads must also work where a pipeline would take them through the log."""
    before, write, after = client.do_all([["GET", key], ["DEL", key], ["GET", key]])
    assert (before, after) == ("v", "v")
    assert str(write).startswith("MISCONF") and "are gone" in str(write) and "full" not in str(write)


@pytest.mark.parametrize("mode", READ_MODES)
@pytest.mark.parametrize("third", ["deleted", "down"])
def test_NoQuorumCanWrite_ReadsAndBackupGoOnAndNoDiskIsBlamed(holdfast, tmp_path, third, mode):
    with Cluster(holdfast, 3, [f"--read-mode={mode}"], listeners=["http"]) as cluster:
        leader, *followers = cluster.leader_first()
        client = leader.connect()
        client.must_all([["SET", "k", "v"], ["RPUSH", "jobs", "a"]])
        await_readyz(cluster)
        if third == "down":
            followers.pop().kill()
        lose_folders(followers)
        leader.await_log("the cluster accepts only reads")
        expect_only_reads(client, "k")
        assert client.do_all([["DEL", "k"], ["MULTI"], ["GET", "k"], ["EXEC"]])[-1] == ["v"]
        for command in (["LPOP", "jobs"], ["BLPOP", "jobs", 0], ["EVAL", "return redis.call('del', 'k')", 0]):
            assert "are gone" in str(client.do(*command))
        assert leader.connect().do("SUBSCRIBE", "news") == ["subscribe", "news", 1]
        for node in cluster.running():
            await_servez(node, 200)
            status, body = get(node, "/readyz")
            assert status == 503 and "are gone" in body
        assert '"disk_full": true' not in json.dumps(json.loads(get(followers[0], "/status")[1]))
        wait_until("the doctor's summary", lambda: "accepts only reads." in cluster.tool.run("doctor").stdout)
        cluster.tool.must("backup", tmp_path / "backup")
    assert restored_value(holdfast, tmp_path / "backup", "k") == "v"


def test_ShardLosesItsFoldersDuringWrites_OtherKeysAreReadAndSaved(holdfast, tmp_path):
    with Store(holdfast, (1, 3), ["--request-timeout=8s"]) as store:
        store.join()
        key, counter = store.key_of(2), store.key_of(2, "n")
        leader, *followers = store[2].leader_first()
        far = store[1][1]
        far.connect().must("SET", key, "v")
        with repeating(lambda: leader.ask("INCR", counter)):
            wait_until("a write", lambda: leader.ask("GET", counter))
            lose_folders(followers)
            leader.await_log("the cluster accepts only reads")
        assert leader.ask("DBSIZE") == 2
        for node in (leader, far):
            expect_only_reads(node.connect(), key)
        store.tool.must("backup", tmp_path / "backup")


def test_ClosedConnectionHasAWriteInDoubt_OnlyReadsOfItsSlotFail(holdfast, tmp_path):
    with Cluster(holdfast, 3, ["--request-timeout=8s"]) as cluster:
        leader, *followers = cluster.leader_first()
        leader.connect().must("SET", "k", "v")
        for node in followers:
            delete_folder(node)
        with leader.connect() as writer:
            while not isinstance(reply := writer.do("INCR", "n"), Error):
                pass
        # The loss may also be reported between two writes, and then none is in doubt.
        if str(reply).startswith("UNKNOWN"):
            assert str(leader.ask("GET", "n")).startswith("CLUSTERDOWN an earlier write")
        assert leader.ask("GET", "k") == "v" and leader.ask("DBSIZE") in (1, 2)
        holdfast.must("backup", tmp_path / "backup", "--endpoints", leader.address)


@pytest.mark.parametrize("mode", READ_MODES)
def test_FollowerLosesItsFolder_LeavesTheServiceOnlyWhenItRefusesReads(holdfast, mode):
    with Cluster(holdfast, 3, [f"--read-mode={mode}"], listeners=["http"]) as cluster:
        leader, hit, other = cluster.leader_first()
        await_readyz(cluster)
        lose_folders([hit])
        await_servez(hit, 200)
        client = leader.connect()

        def is_out():
            client.must("SET", "k", "x" * 1_000_000)
            return "[-]reads failed" in get(hit, "/servez")[1] and isinstance(hit.ask("GET", "k"), Error)

        wait_until("the node to refuse reads, and to say so", is_out)
        wait_until("one offered replica", lambda: is_out() and str(client.info("replication")).count("online") == 1)
        await_servez(leader, 200)
        await_servez(other, 200)


def test_FormerLeaderCannotStoreTheNewTerm_FailsServezWithoutAnyRequest(holdfast):
    with Cluster(holdfast, 3, listeners=["http"]) as cluster:
        await_readyz(cluster)
        leader = cluster.leader()
        lose_folders([leader])
        wait_until("/servez to name the cause", lambda: "can't follow a new leader" in get(leader, "/servez")[1])
        assert get(leader, "/servez")[0] == 503
