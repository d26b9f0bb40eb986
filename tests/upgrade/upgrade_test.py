"""Tests with the last release of Holdfast, whose program is `old`, and this version."""

import pytest

from differential import corpus
from harness import Cluster, Error, free_port, wait_until
from harness.marks import WITH_SHARDS, not_in, shapeless
from upgrade.load import Load
from upgrade.versions import STATE_DIFFERS, await_newest_rules, change_version, may_build, restart, rules

pytestmark = may_build

NEWER_FORMAT = "A newer version of Holdfast wrote it"
TOO_OLD = "start this node with the version that the other nodes run"


@pytest.fixture
def start(new_shape):
    """Starts the shape with a program."""

    def started(program, **setup):
        shape = new_shape(program=program, **setup)
        shape.start()
        await_newest_rules(shape.nodes)
        return shape

    return started


def test_ToolIsNotUpgraded_ItsBackupStillSavesTheStore(start, old, holdfast, tmp_path):
    shape = start(holdfast)
    shape.connect().must("SET", "k", "saved")
    old.must("backup", tmp_path / "backup", "--endpoints", shape.entry.address)
    assert "saved" in holdfast.must("export", tmp_path / "backup")


def check(shape, writers):
    for node in shape.nodes:
        assert writers.lost(node) == [], node
        assert STATE_DIFFERS not in node.log()
    assert min(writers.acknowledged) > 0


@pytest.mark.long
@not_in("single", reason="no other node serves meanwhile")
def test_rolling_upgrade_under_load_loses_no_write_and_gives_no_error(start, old, holdfast):
    shape = start(old, sizes=(3, 3, 3))
    with Load(shape.nodes) as writers:
        for cluster in shape.clusters:
            for node in cluster:
                if node.id == 3:
                    shape.await_move()
                writers.await_writes()
                change_version(node, holdfast)
            cluster.program = holdfast  # for the tools
        await_newest_rules(shape.nodes)
        shape.await_move()
        writers.await_writes()
    check(shape, writers)
    assert writers.errors == []


@not_in(*WITH_SHARDS, reason="the store has a second shard already")
def test_upgraded_cluster_gets_a_second_shard(start, old, holdfast):
    keys = [f"key{number}" for number in range(200)]
    shape = start(old)
    shape.connect().must_all([("SET", key, key) for key in keys])
    for node in shape.nodes:
        node.ports["shard"] = free_port()
        change_version(node, holdfast)
    await_newest_rules(shape.nodes)
    with Cluster(holdfast, 1, ["--shard=2"], listeners=["shard"]) as added:
        holdfast.must("shard", "add", added.endpoints, "--endpoints", shape.entry.address)
        found = [[key for key in keys if client.do("GET", key) == key]
                 for client in (shape.connect(), added[1].connect(), added[1].connect(port=added[1].ports["shard"]))]
    assert found[:2] == [keys, keys]
    assert len(found[2]) in range(50, 150)


@not_in("single", reason="no old node is left")
def test_downgrade_while_an_old_node_is_left_loses_no_write(start, old, holdfast):
    shape = start(old)
    before = rules(shape.nodes)
    with Load(shape.nodes) as writers:
        for program in (holdfast, old):
            for node in (1, 2):
                writers.await_writes()
                change_version(shape.cluster[node], program)
            shape.await_move()
            assert rules(shape.nodes) == before
    check(shape, writers)


@shapeless("the log is the same in all shapes")
def test_downgrade_of_a_killed_node_opens_its_reused_log_file(old, holdfast):
    with Cluster(old, 2, ["--segment-bytes=1mb", "--snapshot-log-bytes=1mb"]) as cluster:
        node = cluster[1]
        change_version(node, holdfast)
        client, log = node.connect(), node.data / "log"
        for number in range(400):
            client.must("MSET", "number", number, "filler", ("a" if number < 150 else "b") * 100_000)
            if number > 170 and b"a" * 100_000 in max(log.glob("*.seg")).read_bytes():
                break
        else:
            pytest.skip("no file is reused on this file system")
        node.kill()
        node.program = old
        node.start()
        node.await_answer("DBSIZE")
        assert node.ask("GET", "number") == str(number)


@not_in("single", reason="there is no node to join")
def test_last_old_node_that_loses_its_disk_joins_again_under_its_rules(start, old, holdfast):
    shape = start(old)
    before = rules(shape.nodes)
    for node in (1, 2):
        change_version(shape.cluster[node], holdfast)
    shape.cluster[3].stop()
    shape.cluster[3].wipe()
    change_version(shape.cluster[3], old)
    assert rules(shape.nodes) == before


@not_in("single", reason="there is no node to join")
def test_old_node_that_loses_its_disk_joins_old_ones_with_this_version(start, old, holdfast):
    shape = start(old)
    before = rules(shape.nodes)
    with Load(shape.nodes) as writers:
        writers.await_writes()
        shape.cluster[3].wipe()
        change_version(shape.cluster[3], holdfast)
        shape.await_move()
    check(shape, writers)
    assert rules(shape.nodes) == before


def test_downgrade_among_new_nodes_is_refused_if_their_rules_are_newer(start, old, holdfast):
    shape = start(holdfast)
    node = shape.cluster[1]
    restart(node, old)
    wait_until("node 1 serves or ends", lambda: not node.is_running() or not isinstance(node.ask("DBSIZE"), Error))
    if node.is_running() and len({*rules(shape.nodes), *rules(shape.nodes, "rules_known")}) == 1:
        node.await_answer("SET", "k", "v")  # both versions know the same rules
    else:
        log = node.finish(code=1)
        assert TOO_OLD in log or NEWER_FORMAT in log
    change_version(node, holdfast)


@shapeless("the log is the same in all shapes")
def test_downgrade_of_a_killed_node_under_newer_rules_leaves_its_log_alone(old, holdfast):
    with Cluster(old, 2) as cluster:
        old_rules = rules(cluster, "rules_known")
        for member in cluster:
            change_version(member, holdfast)
        await_newest_rules(cluster)
        if rules(cluster) == old_rules:
            pytest.skip("both versions know the same rules")
        node = cluster[1]
        node.connect().must("SET", "k", "v")
        node.kill()
        segments = {path: path.read_bytes() for path in node.data.glob("log/*.seg")}
        node.program = old
        node.start("--repair")
        log = node.finish(code=1)
        if NEWER_FORMAT in log:
            assert all(path.read_bytes() == before for path, before in segments.items())
        else:
            assert TOO_OLD in log  # the newer rules have not changed the format of the log
        assert not list(node.data.glob("damaged-*"))
        node.program = holdfast
        node.start()
        node.await_answer("DBSIZE")
        assert node.ask("GET", "k") == "v"


@pytest.mark.long
@shapeless("it compares what two replicas have executed, also for commands that span slots")
def test_both_versions_execute_commands_alike(old, holdfast):
    """If this fails, a command has changed without a new version of the rules: see CONTRIBUTING.md."""
    with Cluster(old, 2, ["--max-value-bytes=1048576"]) as cluster:
        await_newest_rules(cluster)
        released_rules = rules(cluster)
        change_version(cluster[2], holdfast)
        assert corpus.first_difference([node.port for node in cluster], 50_000, seed=1) is None
        assert rules(cluster) == released_rules
