"""Tests `holdfast backup --without-quorum`, which saves the data of the nodes left after a majority is lost."""

import json

import pytest

from harness import Cluster, Store, wait_until
from harness.marks import shapeless

pytestmark = shapeless("the tests choose which nodes remain")
SHORT = ["--request-timeout=1s"]
WARNING = "may lack the last writes"


@pytest.fixture
def new_cluster(holdfast, cleanup):
    def start(size, **setup):
        """Starts a cluster. With several nodes it gets short timeouts, so that it notices a lost quorum quickly."""
        return cleanup.enter_context(Cluster(holdfast, size, SHORT if size > 1 else (), steady=size == 1, **setup))

    return start


@pytest.fixture
def backup(tmp_path):
    return tmp_path / "backup"


def write(node, *words):
    wait_until("a write", lambda: node.ask(*words) == "OK")


def revision_of(node, key):
    return wait_until("a revision", lambda: isinstance(reply := node.ask("REVISION", key), int) and reply)


def await_log(cluster):
    """Waits until all running nodes have both applied and persisted the leader's entries (either may happen first)."""
    last = cluster.leader().status()["last_index"]

    def is_stored():
        leader = cluster.leader()
        match = leader.status()["match"]
        stored = dict(zip(match[::2], match[1::2]))
        return all(stored.get(str(node.id), 0) >= last for node in cluster.running() if node is not leader)

    wait_until("the nodes to catch up",
               lambda: all(node.status().get("applied_index", 0) >= last for node in cluster.running()))
    wait_until("the nodes to store the entries", is_stored)


def restart(node):
    node.kill()
    node.start()
    wait_until("the node to answer", node.status)


def keys_in(holdfast, backup, *options):
    return {word for word in holdfast.must("export", backup, *options).split() if word.startswith("key")}


@pytest.mark.parametrize("has_snapshot", [False, True])
def test_RestartedSurvivor_HasItsWholeLogAndRepeatsNoRevision(new_cluster, holdfast, backup, has_snapshot):
    old = new_cluster(3, password="sesame")
    leader, survivor, other = old.leader_first()
    write(leader, "SET", "key1", "v")
    await_log(old)
    if has_snapshot:
        survivor.await_answer("RAFT", "SNAPSHOT")
    write(leader, "SET", "key2", "v")
    await_log(old)
    survivor.kill()
    write(leader, "SET", "key3", "v")
    last_revision = revision_of(leader, "key3")
    old.kill()
    restart(survivor)

    refused = old.tool.run("backup", backup)
    assert refused.returncode == 1 and "--without-quorum" in refused.stderr
    assert old.tool.run("backup", backup, "--without-quorum", "--password=wrong").returncode == 1
    saved = old.tool.run("backup", backup, "--without-quorum")
    assert saved.returncode == 0 and WARNING in saved.stderr
    assert WARNING in holdfast.must("verify", backup)
    assert json.loads(holdfast.must("verify", backup, "--json"))["without_quorum"]
    assert keys_in(holdfast, backup) == {"key1", "key2"}

    new = new_cluster(1)
    restored = new.tool.run("restore", backup)
    assert restored.returncode == 0 and WARNING in restored.stderr
    write(new[1], "SET", "key3", "again")
    assert revision_of(new[1], "key3") > last_revision


def test_VoterLagsBehindALearner_LearnerIsSavedAlsoToAPipe(new_cluster, holdfast, backup):
    cluster = new_cluster(3)
    learner = cluster.add("--join-as=learner")
    cluster.start()
    leader, *others = (node for node in cluster.leader_first() if node is not learner)
    others[0].kill()
    write(leader, "SET", "key", "v")
    await_log(cluster)
    leader.kill()
    others[1].kill()
    restart(others[0])
    saved = cluster.tool_at(others[0], learner).run("backup", "-", "--without-quorum", binary=True)
    assert saved.returncode == 0 and b"from node 4" in saved.stderr
    backup.write_bytes(saved.stdout)
    assert keys_in(holdfast, backup) == {"key"}


def test_QuorumExists_BackupIsAnOrdinaryOne(new_cluster, holdfast, backup):
    cluster = new_cluster(1)
    write(cluster[1], "SET", "key", "v")
    assert WARNING not in cluster.tool.run("backup", backup, "--without-quorum").stderr
    assert "without_quorum" not in holdfast.must("verify", backup, "--json")
    assert keys_in(holdfast, backup) == {"key"}


def test_RevocationIsOnlyInTheLog_RevokedLoginGetsNoLaterWrites(new_cluster, holdfast, backup):
    cluster = new_cluster(2, password="sesame")
    leader, survivor = cluster.leader_first()
    write(leader, "ACL", "SETUSER", "former", "on", ">old", "~*", "+@all")
    await_log(cluster)
    survivor.await_answer("RAFT", "SNAPSHOT")
    write(leader, "ACL", "SETUSER", "former", "off")
    write(leader, "SET", "key", "later")
    leader.kill()
    restart(survivor)
    refused = cluster.tool.run("backup", backup, "--without-quorum", "--user=former", "--password=old")
    assert refused.returncode == 1 and "the password in its settings" in refused.stderr and not backup.exists()
    cluster.tool.must("backup", backup, "--without-quorum")
    assert keys_in(holdfast, backup) == {"key"}


def test_RegionIsLost_RestartedLearnersOfAllShardsAreSaved(holdfast, cleanup, backup):
    store = cleanup.enter_context(Store(holdfast, (1, 1), SHORT, steady=False)).join()
    voters = store.nodes
    learners = [shard.add("--join-as=learner") for shard in store]
    keys = [store.key_of(shard, "key") for shard in (1, 2)]
    for shard, key in zip(store, keys):
        shard.start()
        write(shard[1], "SET", key, "v")
        await_log(shard)
    for node in voters:
        node.kill()
    restart(learners[0])
    tool = store[1].tool_at(*learners)
    tool.must("backup", backup, "--without-quorum")
    assert holdfast.must("verify", backup).count(WARNING) == 2
    assert keys_in(holdfast, backup) == set(keys)

    learners[1].kill()
    refused = tool.run("backup", backup, "--force", "--without-quorum")
    assert refused.returncode == 1 and "--partial" in refused.stderr
    tool.must("backup", backup, "--force", "--without-quorum", "--partial")
    assert keys_in(holdfast, backup, "--partial") == {keys[0]}


@pytest.mark.parametrize("option", [[], ["--switch-over"]])
def test_SourceIsAHoldfast_ImportSaysThatItCannotFollow(new_cluster, option):
    source, target = new_cluster(1), new_cluster(1)
    write(source[1], "SET", "key", "v")
    refused = target.tool.run("import", source[1].url, "--follow", *option)
    assert refused.returncode == 1 and "can't follow" in refused.stderr
    assert target[1].ask("DBSIZE") == 0
    target.tool.must("import", source[1].url)
    assert target[1].ask("GET", "key") == "v"


def test_ShardsGoToAPipeWithoutATemporaryFolder_ErrorNamesTheFolder(holdfast, cleanup, tmp_path):
    store = cleanup.enter_context(Store(holdfast, (1, 1))).join()
    refused = store.tool.having(TMPDIR=tmp_path / "missing").run("backup", "-")
    assert (refused.returncode, refused.stdout) == (1, "") and "set TMPDIR" in refused.stderr
