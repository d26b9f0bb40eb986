"""Tests with 0.6.0, the newest release that is refused as a peer, and the last one that has no data tiering."""

import pytest

from harness import Cluster, Error, wait_until
from harness.marks import shapeless
from upgrade import earlier
from upgrade.versions import WAYS_TO_UPGRADE, await_newest_rules, change_version, may_build, program_of, restart

pytestmark = [may_build, shapeless("the nodes have settings of their own")]

VALUE = "v" * 100_000
SMALL = ("--data-tiering=yes", "--maxmemory=16mb")


@pytest.fixture
def old():
    return program_of(earlier.SIXTH_RELEASE)


def fill(node):
    """Writes more than fits into SMALL, and makes a snapshot."""
    node.connect().must_all([("SET", number, VALUE) for number in range(300)])
    wait_until("a snapshot", lambda: not isinstance(node.ask("RAFT", "SNAPSHOT"), Error))


def cold_keys(node):
    return int(node.info("memory").get("cold_keys", 0))


@pytest.fixture
def restored(old, holdfast, cleanup, tmp_path):
    """Returns a function that prepares two nodes, and restores a backup of the old version at the given ones."""
    def restore(*numbers):
        with Cluster(old, 1) as source:
            fill(source[1])
            old.must("backup", tmp_path / "backup", "--endpoints", source.endpoints)
        cluster = cleanup.push(Cluster(holdfast, 2, SMALL, steady=False))
        for number in numbers:
            holdfast.must("restore", tmp_path / "backup", f"--id={number}", f"--data={cluster[number].data}")
        return cluster

    return restore


def test_new_node_refuses_the_old_ones_and_then_takes_the_way_through_the_last_release(old, holdfast):
    with Cluster(old) as cluster:
        cluster[1].connect().must("SET", "k", "v")
        restart(cluster[1], holdfast)
        cluster[1].await_log(WAYS_TO_UPGRADE)
        cluster[2].await_answer("APPEND", "other", "v")
        for program in (program_of(earlier.last_release()), holdfast):
            for node in cluster:
                change_version(node, program)
            await_newest_rules(cluster)
        assert [node.ask("GET", "k") for node in cluster] == ["v"] * 3


def test_tool_refuses_an_old_node(old, holdfast, tmp_path):
    with Cluster(old, 1) as cluster:
        refused = holdfast.run("backup", tmp_path / "backup", "--endpoints", cluster.endpoints)
        assert refused.returncode == 1 and WAYS_TO_UPGRADE in refused.stderr


def test_snapshot_of_the_old_version_is_cooled_while_it_is_loaded(old, holdfast):
    with Cluster(old, 1) as cluster:
        node = cluster[1]
        fill(node)
        node.stop()
        node.program = holdfast
        for _ in range(2):
            node.start(*SMALL)
            node.await_answer("DBSIZE")
            assert cold_keys(node) > 100 and node.ask("GET", 0) == VALUE
            node.kill()


def test_restored_node_restarts_before_its_cluster_begins(restored):
    cluster = restored(1, 2)
    for _ in range(2):
        cluster[1].start()
        cluster[1].await_ready()
        assert cold_keys(cluster[1]) > 100
        cluster[1].stop()
    cluster.start()
    assert cluster.leader().ask("GET", 0) == VALUE


def test_empty_node_cools_the_restored_backup_that_it_gets(restored):
    cluster = restored(1)
    cluster[1].start("--maxmemory=1gb")  # this node cools nothing, so it sends the backup itself
    cluster[2].start()
    cluster[2].await_answer("DBSIZE")
    assert cold_keys(cluster[2]) > 100 and cluster[2].ask("GET", 0) == VALUE


def test_restored_backup_rots_and_is_replaced_for_an_empty_node(restored):
    cluster = restored(1)
    cluster[1].start("--maxmemory=1gb")
    cluster[1].await_ready()
    backup, = cluster[1].data.glob("snapshot/*.snap")
    with backup.open("r+b") as file:
        file.seek(backup.stat().st_size // 2)
        file.write(b"garbage!")
    cluster[2].start()
    cluster[2].await_answer("DBSIZE")
    assert cluster[2].ask("GET", 0) == VALUE
