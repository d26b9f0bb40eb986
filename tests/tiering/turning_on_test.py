"""Data tiering is not turned on if that would evict keys or refuse writes, or could have no effect."""

import pytest

from harness import Cluster, Store, wait_until
from harness.marks import shapeless
from tiering.values import await_figure, figure, in_batches, load, mount_tmpfs

pytestmark = shapeless("the nodes get different limits")
TURN_ON = ("CONFIG", "SET", "data-tiering", "yes")
CACHE = ("--maxmemory=16mb", "--maxmemory-policy=allkeys-lru")


def add_small_keys(node, share):
    """Adds keys that can't be cold, until the data takes this share of maxmemory. Returns their number."""
    with node.connect() as client:
        for batch in in_batches(range(1_000_000), 100):
            client.must("MSET", *(word for number in batch for word in (f"{number:0500}", "v")))
            if figure(node, "used_memory_data_estimate") > share * figure(node, "maxmemory"):
                return batch[-1] + 1


def delete_small_keys(node, count):
    node.connect().must("DEL", *(f"{number:0500}" for number in range(count)))


def expect_refusal(node, *words):
    """Other nodes may not have reported yet, which is a refusal for another reason."""
    def is_refused():
        reply = str(node.ask(*TURN_ON))
        assert reply.startswith("ERR data-tiering stays off"), reply
        return all(word in reply for word in words)

    wait_until(f"a refusal with {words}", is_refused)


def doctor_says(cluster):
    return " ".join(cluster.tool.run("doctor").stdout.split())


class TestWithoutALimit:
    def test_OneMemberHasNone_RefusedUntilItHasOneAndReportedIfItLosesIt(self, holdfast, cleanup):
        cluster = cleanup.push(Cluster(holdfast, 3))
        cluster[3].options.append("--memory-limit=0")
        cluster.start()
        expect_refusal(cluster[1], "node 3 has no limit of memory")
        cluster[3].connect().must("CONFIG", "SET", "maxmemory", "1gb")
        wait_until("the report", lambda: cluster[1].ask(*TURN_ON) == "OK")
        cluster[3].connect().must("CONFIG", "SET", "maxmemory", "0")
        wait_until("the warning", lambda: "On node 3, data-tiering moves no value" in doctor_says(cluster))

    def test_SameCommandSetsOne_IsAccepted(self, holdfast, cleanup):
        node = cleanup.enter_context(Cluster(holdfast, 1, ["--memory-limit=0"]))[1]
        expect_refusal(node, "node 1 has no limit of memory")
        assert node.ask(*TURN_ON, "maxmemory", "1gb") == "OK"

    def test_NodeOfAnotherShardHasNone_IsRefusedAtEachShard(self, holdfast, cleanup):
        store = cleanup.push(Store(holdfast, (1, 1, 1)))
        store[2][1].options.append("--memory-limit=0")
        store.start()
        store.join()
        for shard in store:
            expect_refusal(shard[1], "in shard 2, node 1 has no limit of memory")

    def test_OwnConfigurationHasNone_TheNodeDoesNotStart(self, holdfast, tmp_path):
        done = holdfast.run("server", f"--data={tmp_path}", "--data-tiering=yes", "--memory-limit=0", "--check")
        assert done.returncode == 2 and "needs a limit of memory" in done.stderr


class TestWithoutRoom:
    def test_KeysFillACache_RefusedUntilSomeAreDeleted(self, holdfast, cleanup):
        node = cleanup.enter_context(Cluster(holdfast, 1, CACHE))[1]
        keys = add_small_keys(node, 0.85)
        expect_refusal(node, "memory of node 1", "evicted")
        delete_small_keys(node, keys // 10)
        assert node.ask(*TURN_ON) == "OK"
        assert node.ask("SET", "new", "v") == "OK" and node.ask("DBSIZE") == keys - keys // 10 + 1

    def test_FewLargeValuesAmongManyKeysFillACache_IsAccepted(self, holdfast, cleanup):
        node = cleanup.enter_context(Cluster(holdfast, 1, CACHE))[1]
        for key in range(4):
            node.connect().must("SETRANGE", key, 900_000, "x")
        add_small_keys(node, 0.9)
        assert node.ask(*TURN_ON) == "OK"

    def test_DiskOfOneMemberIsSmall_IsRefused(self, holdfast, cleanup):
        options = ("--maxmemory=100mb", "--maxmemory-policy=allkeys-lru", "--disk-reserve=4mb", "--segment-bytes=1mb")
        cluster = cleanup.push(Cluster(holdfast, 3, options))
        if not mount_tmpfs(cluster[2], 100, cleanup):
            pytest.skip("needs the right to mount a small file system")
        cleanup.callback(cluster.kill)
        cluster.start()
        load(cluster[1], range(8000))
        expect_refusal(cluster[1], "disk of node 2", "evicted")

    def test_ConfigurationAsksForItInAFullCache_WaitsUntilNoKeyWouldBeEvicted(self, holdfast, cleanup):
        cluster = cleanup.enter_context(Cluster(holdfast, 3, CACHE))
        keys = add_small_keys(cluster[1], 0.85)
        cluster.kill()
        for node in cluster:
            node.options.append("--data-tiering=yes")
        cluster.start()
        wait_until("the reason", lambda: "It stays off, because the keys" in doctor_says(cluster))
        assert cluster[1].ask("DBSIZE") == keys and not figure(cluster[1], "data_tiering")
        delete_small_keys(cluster[1], keys // 10)
        await_figure(cluster[1], "data_tiering", bool)
        assert cluster[1].ask("DBSIZE") == keys - keys // 10
        assert cluster[1].log().count("It stays off") <= 1
