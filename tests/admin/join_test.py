"""Tests nodes that join a running cluster, lose their data, or are removed."""

import pytest

from admin.chores import (await_equal_replicas, await_standing, await_value, await_value_after_loss, copy_disk,
                          damage_log, expect, joining, needs_others, put_disk_back, standing_of)
from harness import Cluster
from harness.marks import PLAIN, not_in, started_with

UNREACHABLE = ("--join-as=learner", "--advertise-peer=127.0.0.1:1")


@pytest.fixture
def cluster(shape):
    assert shape.ask("SET", "k", "v") == "OK"
    return shape.cluster


@pytest.fixture
def victim(shape, cluster):
    """A follower other than the node to which the test's clients connect."""
    await_equal_replicas(shape)
    return next(node for node in cluster.followers() if node is not shape.entry)


def remove(cluster, node):
    expect(cluster.tool.run("member", "remove", node.id), 0, "is no longer a member")


def test_NewNode_BecomesAVoterAndNeedsNoFlagsLater(shape, cluster):
    node = cluster.add()
    node.start()
    await_standing(cluster, node, "voter")
    await_value(node, "v")
    assert node.stop() == 0
    writer = shape.connect()
    writer.send("SET", "k", "later")  # blocks until the node is back, because a quorum needs both voters
    node.start("--join=")
    await_value(node, "later")
    await_equal_replicas(shape)


def test_Learner_StaysOneAndServesAllKeys(shape, cluster):
    node = cluster.add("--join-as=learner")
    node.start()
    await_standing(cluster, node, "learner")
    await_value(node, "v")
    shape.await_move()
    for db in (0, 1):
        assert node.ask("SET", "k", "new", db=db) == "OK"
        assert shape.ask("GET", "k", db=db) == "new"
    assert standing_of(cluster, node) == "learner"


def test_RemovedBeforeAnyMemberConnected_StoppedNodeIsAddedAgainAtItsNextStart(cluster):
    node = cluster.add()
    node.start(*UNREACHABLE)
    await_standing(cluster, node, "learner")
    node.await_log("added to the cluster")
    node.kill()
    remove(cluster, node)
    node.start("--join-as=learner")
    await_value(node, "v")


def test_RemovedBeforeAnyMemberConnected_RunningNodeEndsByItself(cluster):
    node = cluster.add()
    node.start(*UNREACHABLE)
    node.await_log("ready: ")
    remove(cluster, node)
    assert "removed from the cluster" in node.finish()


@needs_others
def test_RemovedNode_EndsByItself_AlsoWhenItWasDown(shape, cluster, victim):
    remove(cluster, victim)
    assert "removed from the cluster" in victim.finish()
    victim.start("--election-timeout-min=", "--election-timeout-max=")
    victim.finish()
    assert shape.ask("SET", "k", "w") == "OK"


@needs_others
def test_NodeWhoseDiskWasReplaced_RejoinsByItself(shape, cluster, victim):
    for options in ((), joining(cluster)):
        victim.wipe()
        victim.start(*options)
        await_value(victim, "v")
        assert standing_of(cluster, victim) == "voter", "it serves only when it counts as a member again"
    await_equal_replicas(shape)


@needs_others
def test_NodeWithTheIdOfARunningOne_IsRefused(cluster):
    twin = cluster.add("--id=2")
    twin.start()
    assert "node 2 is running at " in twin.finish(1)
    assert standing_of(cluster, cluster[2]) == "voter"


def test_NodeOfAnotherShard_IsRefusedBeforeItIsAdded(shape, cluster):
    node = cluster.add("--shard=2", "--shard-listen=127.0.0.1:0")
    node.start()
    assert f"belongs to shard {len(shape.clusters)}, but this node has --shard 2" in node.finish(1)
    assert standing_of(cluster, node) is None


@not_in(*PLAIN, reason="there are no other shards")
def test_ShardThatIsNotAddedYet_TakesANode(shape):
    shard = shape.store.new_shard(4)
    shard.start()
    node = shard.add()
    node.start()
    await_standing(shard, node, "voter")


@started_with(password="secret")
def test_JoinUserWithTheDocumentedPermissions_Joins(shape, cluster, tmp_path):
    assert shape.ask("ACL", "SETUSER", "node", "on", ">a-long-password", "+raft") == "OK"
    (tmp_path / "password").write_text("a-long-password")
    node = cluster.add("--join-user=node", f"--join-password-file={tmp_path}/password")
    node.start()
    await_value(node, "v")


@needs_others
def test_DamagedLog_IsMovedAsideByRepair(holdfast, cluster, victim):
    assert victim.stop() == 0
    damage_log(victim)
    victim.start()
    victim.finish(3)
    victim.start(*joining(cluster), "--repair")
    await_value(victim, "v")
    assert (victim.data / "damaged-1").exists()
    await_standing(cluster, victim, "voter")
    assert victim.stop() == 0
    expect(holdfast.run("log", victim.data), 0, ", votes only for logs that reach entry ")
    # The data is intact now, so --repair must do nothing. This lets operators leave the flag in a start script.
    victim.start(*joining(cluster), "--repair")
    await_value(victim, "v")
    assert not (victim.data / "damaged-2").exists()


@needs_others
def test_VoterWithAnEmptyDiskThatAsksToBeALearner_IsAVoterAgain(cluster, victim):
    victim.wipe()
    victim.start(*joining(cluster), "--join-as=learner")
    await_value(victim, "v")
    await_standing(cluster, victim, "voter")


def test_RestoredNode_GetsTheDataOfTheClusterInstead(shape, cluster, holdfast, tmp_path):
    with Cluster(holdfast) as other:
        other.tool.must("put", "k", "of the backup")
        expect(other.tool.run("backup", tmp_path / "backup"), 0, " of term ")
    # Grow the cluster's log, so that it may have an entry with the same index and term as the backup's last entry. Raft
    # alone would then take the restored node's unrelated data for a prefix of the cluster's log.
    for _ in range(20):
        shape.ask("APPEND", "other", "x")
    node = cluster.add()
    (node.data / "lost+found").mkdir(parents=True)
    expect(holdfast.run("restore", tmp_path / "backup", "--id", node.id, "--data", node.data), 0, "1 keys")
    node.start()
    await_value(node, "v")
    node.await_log("moved the restored backup to ")
    await_equal_replicas(shape)


@needs_others
def test_OutdatedFolder_IsMovedAsideByRepair(cluster, victim):
    copy_disk(victim)
    victim.wipe()
    victim.start()
    await_value(victim, "v")
    put_disk_back(victim)
    victim.start()
    victim.finish(3)
    victim.start(*joining(cluster), "--repair")
    await_value(victim, "v")


@needs_others
@not_in("moving", reason="the lost write must stay in the shard whose disk is put back")
@started_with(steady=False)
def test_LeaderThatLacksACommittedWrite_IsReportedAndTheWriteIsKeptAside(shape, cluster, holdfast, tmp_path):
    """Loses an acknowledged write, and checks that the only node that still has it reports and saves it.

    Nodes 1 and 2 acknowledge the write. Node 1's disk is replaced by an older copy, and then nodes 1 and 3, which both
    lack the write, elect a leader.
    """
    forgetful, witness, absent = cluster
    await_equal_replicas(shape)
    absent.kill()
    copy_disk(forgetful)
    forgetful.start()
    cluster.tool.must("put", "k", "acknowledged")
    # Repeat the write, so that many entries are lost. With its old disk, `forgetful` may lead the same term again, and
    # write new entries with the indexes and terms of the lost ones. Raft can't tell such entries apart, so it notices
    # the loss only if the lost entries outnumber the new ones.
    for _ in range(50):
        witness.ask("SET", "k", "acknowledged")
    await_equal_replicas(shape)
    term = witness.status()["term"]
    witness.suspend()
    put_disk_back(forgetful)
    # Force elections until `forgetful` has a higher term than `witness`. Otherwise `witness` might resume and see a
    # second leader for its current term. That breaks a safety rule of Raft, so `witness` would stop.
    while forgetful.status().get("term", 0) <= term:
        forgetful.kill()
        absent.kill()
        cluster.launch()
        await_value_after_loss(shape, forgetful, "v")
    witness.resume()
    await_value_after_loss(shape, witness, "v")
    witness.await_log("acknowledged writes are lost")
    expect(holdfast.run("backup", tmp_path / "backup", "--data", witness.data / "damaged-1"), 0, "1 keys")
    expect(holdfast.run("export", tmp_path / "backup"), 0, "acknowledged")


@not_in("follower", reason="the node must have been alone")
@not_in("moving", reason="a node that was alone serves its old state until a member connects")
@started_with(sizes=(1, 1, 1), steady=False)
def test_DiskPutBackToWhenTheNodeWasAlone_ItJoinsTheOthers(shape, cluster):
    """Restarts node 1 with an old copy of its disk, from the time when it was the only member.

    Node 1 must not elect itself and then tell the other nodes that they were removed.
    """
    copy_disk(cluster[1])
    cluster.start()
    for node in (cluster.add(), cluster.add()):
        node.start()
        await_standing(cluster, node, "voter")
    cluster.tool.must("put", "k", "new")
    await_equal_replicas(shape)
    cluster.kill()
    put_disk_back(cluster[1])
    for node in cluster:
        node.start(f"--id={node.id}", *joining(cluster))
    for node in cluster:
        await_value(node, "new")
