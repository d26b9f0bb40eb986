"""Damaged and deleted cold files, and followers that fetch such files."""

import shutil

import pytest

from harness import Cluster, wait_until
from harness.marks import not_in, shapeless
from tiering.values import (SMALL, await_figure, cold_files, figure, flip_bit_in, load, mount_tmpfs, value_of,
                            wrong_among)

AT_ONCE = ("--data-tiering=yes", "--cool-at-once=yes")
KEYS = range(300)
STRINGS = KEYS[::3]
MANY = range(15_000)


def damage_one(node, numbers=STRINGS):
    """Damages a string that is cold at the node, and returns its number."""
    return next(number for number in numbers if flip_bit_in(node, value_of(number)))


def loaded(cluster):
    await_figure(cluster[1], "data_tiering", bool)
    load(cluster.leader(), KEYS)
    for node in cluster:
        assert wrong_among(node, KEYS) == {}
        await_figure(node, "cold_keys", lambda count: count > len(KEYS) // 2)
    return cluster


@pytest.fixture
def three(holdfast, cleanup):
    return loaded(cleanup.enter_context(Cluster(holdfast, 3, AT_ONCE)))


@pytest.fixture
def one(holdfast, cleanup):
    return loaded(cleanup.enter_context(Cluster(holdfast, 1, AT_ONCE)))


def await_all_values(node, numbers=KEYS):
    def are_right():
        wrong = wrong_among(node, numbers)
        assert all(str(reply).startswith("TRYAGAIN") for reply in wrong.values()), list(wrong)
        return not wrong

    wait_until(f"all values are readable at {node}", are_right)


@not_in("single", "follower", "moving", reason="only this shape cools")
def test_ShapeCold_ReadsValuesFromTheDisks(shape):
    client = shape.connect()
    for number in range(50):
        client.must("SET", number, "value")
        assert client.must("GET", number) == "value"
    assert (sum(figure(node, "cold_reads") for node in shape.nodes) > 20) == shape.is_cold


@shapeless("the test damages the files of certain nodes")
class TestDamage:
    def test_TwoNodesHaveDifferentDamage_BothGetTheirValuesBack(self, three):
        leader, follower, third = three.leader_first()
        third.kill()
        first = damage_one(leader)
        damage_one(follower, STRINGS[STRINGS.index(first) + 1:])
        for node in (leader, follower):
            await_all_values(node)
            assert figure(node, "cold_repaired_keys") == 1

    def test_NobodyReadsTheDamagedValue_TheScanFindsIt(self, three):
        node = three.followers()[0]
        node.connect().must("RAFT", "SNAPSHOT")
        damage_one(node)
        node.kill()  # the scan for damage begins when a node starts
        three.start()
        await_figure(node, "cold_repaired_keys", bool)
        assert figure(node, "cold_reads") == 0

    @pytest.mark.parametrize("role", ["leader", "follower"])
    def test_WriteNeedsTheDamagedValue_TheNodeCatchesUpAndKeepsItsFolder(self, three, role):
        leader, follower, other = three.leader_first()
        node = leader if role == "leader" else follower
        number = damage_one(node)
        script = "return redis.call('APPEND', ARGV[1], 'x')"
        assert other.ask("EVAL", script, 0, f"k{number}") == 4097
        wait_until("the write arrives", lambda: node.ask("GET", f"k{number}", binary=True) == value_of(number) + b"x")
        assert list(wrong_among(node, KEYS)) == [number]
        assert not list(node.data.glob("damaged-*"))

    @pytest.mark.parametrize("when", ["running", "stopped"])
    def test_ColdFilesAreDeleted_TheNodeGetsItsValuesBack(self, three, when):
        node = three.followers()[0]
        node.connect().must("RAFT", "SNAPSHOT")
        if when == "stopped":
            node.kill()
        shutil.rmtree(node.data / "cold")
        three.start()
        await_all_values(node)
        wait_until("the values are written again", lambda: cold_files(node))

    def test_OnlyNode_ServesTheOtherKeysAndOverwritesTheDamagedOne(self, one):
        client = one[1].connect()
        number = damage_one(one[1])
        assert client.do("APPEND", f"k{number}", "x").startswith("TRYAGAIN")
        wrong = wrong_among(one[1], KEYS)
        assert list(wrong) == [number] and wrong[number].startswith("TRYAGAIN")
        assert client.must("EXISTS", f"k{number}") == 1
        assert f"the value of the key 'k{number}' can't be read" in one[1].log()
        load(one[1], [number])
        assert wrong_among(one[1], KEYS) == {}

    def test_ScriptHaltsTheOnlyNode_TheOtherKeysStayReadable(self, one):
        number = damage_one(one[1])
        one[1].connect().send("EVAL", "return redis.call('APPEND', ARGV[1], 'x')", 0, f"k{number}")
        await_figure(one[1], "cold_halted_at", bool)
        assert list(wrong_among(one[1], KEYS)) == [number]
        assert one[1].ask("SET", "other", "value").startswith("TRYAGAIN")


@shapeless("one follower falls behind")
class TestTransfers:
    def test_NewFollowerIsKilledDuringTheTransfer_ItKeepsTheFilesThatItHas(self, holdfast, cleanup):
        cluster = cleanup.enter_context(Cluster(holdfast, 3, (*SMALL, "--snapshot-rate=16mb")))
        leader, node, _ = cluster.leader_first()
        load(leader, MANY)
        node.wipe()
        node.start()
        wait_until("some files have arrived", lambda: len(cold_files(node)) >= 2)
        node.kill()
        arrived = {path: path.stat().st_mtime_ns for path in cold_files(node)}
        node.start()
        load(leader, range(len(MANY), len(MANY) + 1000))
        node.await_answer("EXISTS", "k0")
        assert wrong_among(node, range(len(MANY) + 1000)) == {}
        kept = [path for path in arrived if path.exists()]
        assert kept and all(path.stat().st_mtime_ns == arrived[path] for path in kept)

    def test_FollowerCannotStoreAFile_IsReportedAndCatchesUpLater(self, holdfast, cleanup):
        cluster = cleanup.enter_context(Cluster(holdfast, 3, (*AT_ONCE, "--segment-bytes=1mb")))
        leader, node, _ = cluster.leader_first()
        load(leader, range(6000))
        leader.connect().must("RAFT", "SNAPSHOT")
        node.wipe()
        node.wrapper = ["env", "--ignore-signal=XFSZ", "prlimit", f"--fsize={10 << 20}"]
        node.start()
        wait_until("the follower says so", lambda: ".cold" in node.status().get("snapshot_trouble", ""))
        node.kill()
        node.wrapper = []
        node.start()
        node.await_answer("EXISTS", "k0")
        assert wrong_among(node, range(6000)) == {}

    def test_LaggingFollowerHasNoRoomForBothCopies_ItDeletesItsOldFiles(self, holdfast, cleanup):
        cluster = cleanup.push(Cluster(holdfast, 3, (*SMALL, "--disk-reserve=4mb")))
        if not mount_tmpfs(cluster[3], 190, cleanup):
            pytest.skip("needs the right to mount a small file system")
        cluster.start()
        load(cluster[3], MANY)
        cluster[3].connect().must("RAFT", "SNAPSHOT")
        cluster[3].stop()
        (cluster[3].data / "other").write_bytes(bytes(shutil.disk_usage(cluster[3].data).free - (50 << 20)))
        cluster.leader().connect().must("FLUSHALL")
        load(cluster.leader(), MANY, 1)
        for node in cluster.running():  # without cold values, a node keeps no log for the absent one
            node.connect().must("FLUSHALL")
            node.connect().must("RAFT", "SNAPSHOT")
        load(cluster.leader(), MANY, 2)
        cluster.start()
        cluster[3].await_answer("EXISTS", "k0")
        assert wrong_among(cluster[3], MANY, 2) == {}
        assert "deletes the old ones" in cluster[3].log()
