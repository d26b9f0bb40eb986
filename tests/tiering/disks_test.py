"""Stores with data tiering whose disks are small, or are filled by other programs."""

import contextlib
import random
import shutil

import pytest

from admin.chores import await_equal_digests
from harness import Cluster, Error, repeating, wait_until
from harness.marks import shapeless
from tiering.mixed_changes import HIDDEN_SETBIT, MixedChanges, fill_room
from tiering.values import SMALL, await_figure, figure, in_batches, load, mount_tmpfs, write_of, wrong_among

pytestmark = shapeless("the nodes get small disks")

KEYS = range(10_000)  # 40 MB
BITMAPS = range(60)


@pytest.fixture
def on_disks(holdfast, cleanup):
    def start(*megabytes, options=()):
        cluster = cleanup.push(Cluster(holdfast, len(megabytes), (*SMALL, "--disk-reserve=8mb", *options)))
        if not all(mount_tmpfs(node, size, cleanup) for node, size in zip(cluster, megabytes)):
            pytest.skip("needs the right to mount a small file system")
        cleanup.callback(cluster.kill)
        cluster.start()
        await_figure(cluster[1], "tiered_data_bytes_max", bool)
        return cluster

    return start


def take_free_space(node):
    with contextlib.suppress(OSError), (node.data / "other").open("ab", buffering=0) as file:
        while file.write(bytes(1 << 16)):
            pass


def keep_full(node):
    """Fills the disk until the node says so, and has no spare files left to give up."""
    def is_full():
        has_spare_files = any((node.data / "log").glob("*.spare.tmp"))
        take_free_space(node)
        return not has_spare_files and str(node.ask("SET", "probe", "value")).startswith(("MISCONF", "OOM"))

    wait_until("a full disk", is_full)


def load_bitmaps(node):
    with node.connect() as client:
        for key in BITMAPS:
            client.must("SETRANGE", key, 999_999, "\0")
        client.must("RAFT", "SNAPSHOT")


class TestWithinTheRoom:
    @pytest.mark.parametrize("command", [("SETBIT", None, None, 1), ("EVAL", HIDDEN_SETBIT, 0, None, None)],
                             ids=["declared", "hidden"])
    def test_OnePipelineRewritesTheDataTenTimes_NothingIsRefused(self, on_disks, command):
        node = on_disks(190)[1]
        load_bitmaps(node)
        at = command.index(None)
        keys = random.Random(1).choices(BITMAPS, k=600)
        with node.connect(timeout=300) as client:
            client.must_all([(*command[:at], key, bit, *command[at + 2:]) for bit, key in enumerate(keys)])
            assert client.must_all([("BITCOUNT", key) for key in BITMAPS]) == [keys.count(key) for key in BITMAPS]
        assert "is full" not in node.log() and node.resident_bytes(peak=True) < 128 << 20

    def test_TheLeadersDiskIsLargerThanTheOthers_MixedChangesAreNotRefused(self, on_disks):
        cluster = on_disks(600, 200, 200)
        writer = MixedChanges("a")
        fill_room(cluster[1], 0.85, [writer])
        with cluster[1].connect(binary=True, timeout=300) as client:
            for _ in range(16):
                writer.change(client, 100)
        writer.check(cluster[3])
        assert not any("is full" in node.log() for node in cluster)

    def test_BackupKeepsOldFilesForLong_ItIsEndedAndSaysWhy(self, on_disks):
        node = on_disks(190)[1]
        load_bitmaps(node)
        # Each backup keeps another version of all values, and the disk can't hold four.
        backups = [node.connect(binary=True) for _ in range(3)]
        numbers = []
        with node.connect(timeout=300) as client:
            for bit, backup in enumerate(backups):
                client.must("RAFT", "SNAPSHOT")
                numbers.append(backup.must("RAFT", "FETCH", 0, 1000)[2])
                client.must_all([("SETBIT", key, bit, 1) for key in BITMAPS])
        assert "writes needed its space" in backups[0].do("RAFT", "FETCH", 1000, 1000, numbers[0])
        assert "This node has ended it" in node.log() and "is full" not in node.log()


class TestFullDisks:
    @pytest.mark.parametrize("nodes", [1, 3])
    def test_TrimsFillTheMemory_TheyAreRefusedAndDeletingKeysEndsTheTrouble(self, on_disks, nodes):
        cluster = on_disks(*[420] * nodes)
        histories = [f"chat:{number}" for number in range(600)]
        messages = [word for number in range(50) for word in (number, "message " * 500)]
        client = cluster.leader().connect()
        for batch in in_batches(histories, 5):
            client.must_all([("HSET", key, *messages) for key in batch])
        for node in cluster:
            keep_full(node)
        replies = client.do_all([("HDEL", key, 0) for key in histories])
        refusals = [reply for reply in replies if isinstance(reply, Error)]
        assert replies[0] == 1 and refusals and all(reply.startswith("MISCONF") for reply in refusals)
        cluster.kill()
        cluster.start()
        client = cluster.leader().connect()
        assert client.must_all([("HLEN", key) for key in histories]) == [50 - (reply == 1) for reply in replies]
        client.must("DEL", *(key for number, key in enumerate(histories) if number % 8))
        wait_until("writes are accepted", lambda: cluster[1].ask("HSET", histories[0], 0, "new") == 1)

    @pytest.mark.parametrize("nodes", [1, 3])
    def test_QueueHasFilledItsRoomAndOthersTheRest_WorkersDrainIt(self, on_disks, nodes):
        cluster = on_disks(*[190] * nodes)
        client, length = cluster.leader().connect(), 0
        while not isinstance(reply := client.do("RPUSH", "queue", *(f"{length + n:1000}" for n in range(200))), Error):
            length = reply
        assert reply.startswith("OOM") and "disk" in reply and length * 1000 > 2 * figure(cluster[1], "maxmemory")
        for node in cluster:
            take_free_space(node)
        for first in range(0, length, 200):
            assert client.must("LPOP", "queue", 200) == [f"{first + n:1000}" for n in range(200)]
        cluster[1].await_answer("RPUSH", "queue", "new")

    def test_MemoryIsAsFullAsCoolingLetsItBe_TheNodeStarts(self, on_disks):
        cluster = on_disks(700, options=["--memory-limit=400mb"])
        client = cluster[1].connect()
        for key in range(200):
            client.must("SETRANGE", key, 999_999, "x")
        client.must("RAFT", "SNAPSHOT")
        cluster.kill()
        take_free_space(cluster[1])
        cluster.start()
        assert cluster[1].ask("GETRANGE", 0, -1, -1) == "x" and cluster[1].ask("DEL", 1) == 1

    def test_OtherProgramKeepsWritingDuringAStart_TheReplayHasRoom(self, on_disks):
        cluster = on_disks(700, options=["--snapshot-log-bytes=1gb"])
        client = cluster[1].connect()
        for key in range(150):
            client.must("SETRANGE", key, 999_999, "x")
        cluster.kill()
        take_free_space(cluster[1])
        with repeating(lambda: take_free_space(cluster[1]), 0.005):
            cluster.start()
            assert cluster[1].ask("GETRANGE", 149, -1, -1) == "x" and cluster[1].ask("DEL", 1) == 1

    def test_OneFollowersDiskIsFull_NothingIsEvictedOrRefusedAndItCatchesUp(self, on_disks):
        cluster = on_disks(220, 220, 220, options=["--maxmemory-policy=allkeys-lru"])
        leader, follower, _ = cluster.leader_first()
        load(leader, KEYS)
        keep_full(follower)
        wait_until("the follower has no room", lambda: "no room" in follower.log())
        load(leader, KEYS, 1)
        (follower.data / "other").unlink()
        await_equal_digests(cluster)
        assert wrong_among(follower, KEYS, 1) == {}

    def test_ColdFilesOfACacheCannotBeWrittenForAWhile_ItLosesNoKeyAndGrowsAgain(self, holdfast, cleanup):
        node = cleanup.enter_context(Cluster(holdfast, 1, (*SMALL, "--maxmemory-policy=allkeys-lru")))[1]
        await_figure(node, "data_tiering", bool)
        (node.data / "cold").touch()  # the folder can't be made now
        client = node.connect(binary=True)
        accepted = sum(not isinstance(reply, Error) for reply in client.do_all([write_of(key) for key in KEYS]))
        assert accepted < len(KEYS) and client.must("DBSIZE") == accepted
        (node.data / "cold").unlink()
        await_figure(node, "cold_keys", bool)
        load(node, KEYS)
        assert client.must("DBSIZE") == len(KEYS)


class TestMembers:
    def test_NewcomerIsTooSmall_ItStaysALearnerUntilTheDataFits(self, on_disks, cleanup):
        cluster = on_disks(300, options=["--maxmemory-policy=allkeys-lru"])
        load(cluster[1], KEYS)
        newcomer = cluster.add()
        assert mount_tmpfs(newcomer, 130, cleanup)
        cleanup.callback(newcomer.kill)
        newcomer.start()
        wait_until("the leader says why", lambda: "stays a learner" in str(cluster[1].ask("RAFT", "PROMOTE", 2)))
        assert cluster[1].ask("DBSIZE") == len(KEYS)
        cluster[1].connect().must("DEL", *(f"k{number}" for number in KEYS[2000:]))
        newcomer.await_answer("EXISTS", "k0")
        assert wrong_among(newcomer, KEYS[:2000]) == {}

    def test_FollowerMissesLessThanTheData_ItGetsEntriesAndNoSnapshot(self, holdfast, cleanup):
        cluster = cleanup.enter_context(Cluster(holdfast, 3, SMALL))
        if shutil.disk_usage(cluster[1].data).free < 2 << 30:
            pytest.skip("needs free space for the log")
        leader, follower, other = cluster.leader_first()
        load(follower, range(20_000))
        follower.stop()
        load(leader, KEYS, 1)
        for node in (leader, other):
            node.connect().must("RAFT", "SNAPSHOT")
        leader.stop()  # the other follower has kept the entries, too
        follower.start()
        follower.await_answer("EXISTS", "k0")
        assert wrong_among(follower, KEYS, 1) == {}
        assert figure(follower, "cold_keys") and not {path.name[:8] for path in (follower.data / "cold").iterdir()} & {
            path.name[:8] for path in (other.data / "cold").iterdir()}
