"""Stores with several times more data than memory."""

import pytest

from harness import Cluster, Error, wait_until
from harness.marks import WITH_SHARDS, not_in, shapeless, started_with
from tiering.values import (SMALL, await_figure, cold_bytes, cold_files, figure, in_batches, load, mount_tmpfs,
                            value_of, write_of, wrong_among)

KEYS = range(15_000)  # 60 MB
# The most that the cold files take for a tenth of the keys: garbage is tolerated up to a quarter plus 8 MiB, and a
# snapshot may keep another 8 MiB.
COMPACTED_BYTES = 29 << 20


def fill(node, write=write_of):
    """Writes until the store refuses. Returns the number of the first refused write, and its error."""
    with node.connect(binary=True) as client:
        for batch in in_batches(range(1_000_000), 50):
            for number, reply in zip(batch, client.do_all([write(number) for number in batch])):
                if isinstance(reply, Error):
                    return number, reply


@pytest.fixture
def one(holdfast, cleanup):
    return cleanup.enter_context(Cluster(holdfast, 1, SMALL))


@shapeless("the memory of one process is measured")
class TestOneNode:
    def test_LoadOverwritesSnapshotAndKill_StayBelowTheLimitAndKeepAllValues(self, one):
        node = one[1]
        for version in range(3):
            load(node, KEYS, version)
        node.connect().must("RAFT", "SNAPSHOT")
        assert node.resident_bytes(peak=True) < 128 << 20
        assert sum(path.stat().st_size for path in (node.data / "snapshot").glob("*.snap")) < 25 << 20
        wait_until("the old values are gone", lambda: cold_bytes(node) < 1.6 * len(KEYS) * 4096)
        one.kill()
        one.start()
        assert wrong_among(node, KEYS, 2) == {}

    def test_OnePipelineChangesManyLargeValues_StaysBelowTheLimit(self, one):
        client, keys = one[1].connect(), range(300)
        for key in keys:
            client.must("SETRANGE", key, 900_000, "x")
        assert client.must_all([("APPEND", key, "y") for key in keys]) == [900_002] * len(keys)
        assert one[1].resident_bytes(peak=True) < 128 << 20

    def test_MoreColdFilesThanTheSoftLimitOfOpenFiles_TheNodeStarts(self, one):
        load(one[1], KEYS)
        one.kill()
        for number in range(1, 300):
            (one[1].data / "cold" / f"{number:016x}.cold").touch()
        one[1].wrapper = ["prlimit", "--nofile=200:"]
        one.start()
        assert wrong_among(one[1], KEYS[::100]) == {}

    def test_CommandsOnKeysAlone_ReadNothingFromTheDisk(self, one):
        node, client = one[1], one[1].connect(binary=True)
        load(node, KEYS)
        for command in (["EXPIRE", 1000], ["TTL"], ["PERSIST"], ["EXISTS"], ["TYPE"], ["SET", "small"], ["DEL"]):
            first = 2000 if command[0] == "DEL" else 0
            client.must_all([[command[0], f"k{number}", *command[1:]] for number in range(first, first + 2000)])
        client.must("SCAN", 0, "COUNT", 20_000, "TYPE", "hash")
        client.must_all([("RENAME", f"k{number}", f"r{number}") for number in range(4000, 5000)])
        assert figure(node, "cold_reads") == 0
        assert wrong_among(node, range(5000, 6000)) == {}
        assert figure(node, "cold_reads") > 0

    def test_DeletedValues_GiveTheirSpaceBack(self, one):
        load(one[1], KEYS)
        one[1].connect().must("FLUSHALL")
        wait_until("all cold files are deleted", lambda: not cold_files(one[1]))

    def test_RequestOnTooManyValues_IsRefusedAndChangesNothing(self, one):
        client = one[1].connect(binary=True)
        client.must_all([("SET", f"s{number}", value_of(number)) for number in range(2500)])  # 10 MB; 8 MiB may load
        script = "for i = 0, 2499 do redis.call('APPEND', 's' .. i, 'x') end"
        assert "the limit with data-tiering" in client.do("EVAL", script, 0)
        assert "the limit with data-tiering" in client.do("PFCOUNT", *(f"s{number}" for number in range(2500)))
        assert client.must("STRLEN", "s0") == 4096
        assert client.must("EVAL", "for i = 1, 5000 do redis.call('GETRANGE', 's0', 0, 0) end return 1", 0) == 1

    def test_KeysFillTheMemory_WritesGetOomAndDeletesGoOn(self, one):
        refused, error = fill(one[1], lambda number: ("SET", f"{number:01000}", value_of(number)[:200]))
        assert error.startswith("OOM") and "maxmemory" in error and refused > 5000
        assert one[1].ask("EXISTS", f"{refused:01000}") == 0
        one[1].connect().must("DEL", *(f"{number:01000}" for number in range(1000)))
        load(one[1], range(100))

    def test_IndexOnMoreThanTheMemory_IsRefused(self, one):
        client = one[1].connect()
        load(one[1], KEYS)
        assert client.do("FT.CREATE", "all", "PREFIX", 1, "k", "SCHEMA", "n", "NUMERIC").startswith("OOM")
        client.must("SELECT", 1)
        client.must("FT.CREATE", "empty", "SCHEMA", "n", "NUMERIC")
        assert client.do("SWAPDB", 0, 1).startswith("OOM")
        client.must("SELECT", 0)
        assert client.must("FT._LIST") == []
        client.must("FT.CREATE", "few", "PREFIX", 1, "k12", "SCHEMA", "n", "NUMERIC")
        covered = sum(number % 3 == 1 and str(number).startswith("12") for number in KEYS)
        wait_until("the index is built", lambda: client.do("FT.SEARCH", "few", "*", "LIMIT", 0, 0) == [covered])

    def test_ColdFilesCannotBeWritten_OomNamesTheDisk(self, one):
        one[1].connect().must("SET", "first", "value")
        (one[1].data / "cold").touch()  # the folder can't be made now
        refused, error = fill(one[1])
        assert error.startswith("OOM") and "can't be moved to the disk" in error
        (one[1].data / "cold").unlink()
        wait_until("writes are accepted", lambda: not isinstance(one[1].ask(*write_of(refused)), Error))
        assert wrong_among(one[1], range(refused + 1)) == {}

    def test_CacheOfColdValues_KeepsItsBudget(self, one):
        one[1].connect().must("CONFIG", "SET", "caches", "db=0 budget=40mb")
        load(one[1], KEYS)
        wait_until("the cache fits", lambda: 5000 < one[1].ask("DBSIZE") < 10_000)
        assert figure(one[1], "cold_keys") > 0


@shapeless("the nodes get small disks")
class TestSmallDisks:
    @pytest.fixture
    def three(self, holdfast, cleanup):
        cluster = cleanup.push(Cluster(holdfast, 3, (*SMALL, "--disk-reserve=8mb")))
        if not all(mount_tmpfs(node, 200 if node.id == 3 else 300, cleanup) for node in cluster):
            pytest.skip("needs the right to mount a small file system")
        cluster.start()
        # The limit is higher until node 3 has made its reserve, and has measured its disk again.
        await_figure(cluster[1], "tiered_data_bytes_max", lambda limit: 0 < limit < 76 << 20)
        return cluster

    def test_DataFillsTheSmallestDisk_WritesNameTheDiskAlsoWhileThatNodeIsDown(self, three):
        three[3].stop()
        refused, error = fill(three.leader())
        assert error.startswith("OOM") and "disk" in error and 15_000 < refused < 22_000
        three.start()
        assert wrong_among(three[3], range(refused)) == {}
        three[1].connect().must("DEL", *(f"k{number}" for number in range(1000)))
        load(three[2], range(100))
        assert not any("the disk is full" in node.log() for node in three)

    def test_Policy_EvictsBeforeTheDiskIsFull(self, three):
        three[1].connect().must("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        load(three.leader(), range(30_000))
        assert 12_000 < three[1].ask("DBSIZE") < 22_000

    def test_OtherFilesFillAllDisks_DeletedValuesFreeTheirSpace(self, three):
        load(three.leader(), KEYS)
        for node in three:
            with pytest.raises(OSError), (node.data / "other").open("wb", buffering=0) as file:
                while file.write(bytes(1 << 16)):
                    pass
        accepted, error = fill(three.leader(), lambda number: write_of(len(KEYS) + number))
        assert "disk" in error
        client = three.leader().connect()
        for batch in in_batches(number for number in range(len(KEYS) + accepted) if number % 10):
            client.must("DEL", *(f"k{number}" for number in batch))
        for node in three:
            wait_until("the cold files shrink", lambda: cold_bytes(node) < COMPACTED_BYTES)
        wait_until("writes are accepted", lambda: three[1].ask("SET", "new", "value") == "OK")
        assert wrong_among(three[2], KEYS[::10]) == {}


@started_with("--memory-limit=128mb")
@not_in(*WITH_SHARDS, "cold", reason="the test turns tiering on, and reads the figures of the nodes with the keys")
def test_RunningStore_TurnsTieringOnAndOffOnlyIfItsDataFits(shape):
    client = shape.connect()
    load(shape.entry, range(1000))
    assert not any((node.data / "cold").exists() for node in shape.nodes)
    client.must("CONFIG", "SET", "data-tiering", "yes")
    load(shape.entry, KEYS[1000:])
    assert "data-tiering stays on" in client.do("CONFIG", "SET", "data-tiering", "no")
    shape.cluster.kill()
    for node in shape.nodes:
        node.start("--data-tiering=no")
    shape.start()
    wait_until("a warning", lambda: "Only CONFIG SET turns it off" in shape.entry.log())
    client = shape.connect()
    assert client.must("CONFIG", "GET", "data-tiering") == ["data-tiering", "yes"]
    client.must("DEL", *(f"k{number}" for number in KEYS[1000:]))
    client.must("CONFIG", "SET", "data-tiering", "no")
    for node in shape.nodes:
        wait_until("all cold files are deleted", lambda: not cold_files(node))
        assert wrong_among(node, range(1000)) == {}
