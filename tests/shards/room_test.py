"""Tests how the target shard of a slot move checks that it has enough capacity for the keys."""

import os
import subprocess

import pytest
from redis.crc import key_slot

from harness import wait_until
from harness.marks import shapeless

pytestmark = shapeless("the tests make their own moves")

MIB = 1 << 20


def fill(store, megabytes, prefix="key"):
    """Writes this many megabytes of random values, and returns the number of keys."""
    with store[1][1].connect() as client:
        return len(client.must_all([("SET", f"{prefix}{n}", os.urandom(10_000)) for n in range(100 * megabytes)]))


def refusal_of(store, *words):
    result = store.tool.run("shard", *words)
    assert result.returncode == 1 and "no room" in result.stderr, result
    return result.stderr


def sizes_of(node):
    reply = node.ask("SHARD", "SIZES")
    return dict(zip(reply[::2], reply[1::2]))


class Memory:
    @pytest.mark.parametrize("policy", ["volatile-lru", "allkeys-lru"])
    def test_Policy_EvictsOnlyIfAllowedAndPossible(self, new_store, policy):
        store = new_store(2, options=("--maxmemory=8mb", f"--maxmemory-policy={policy}")).join()
        node, keys = store[1][1], fill(store, 10)
        assert ("--allow-eviction" in refusal_of(store, "remove", 2)) == (policy == "allkeys-lru")
        assert (len(store.slots()[2]), node.ask("DBSIZE")) == (8192, keys)
        if policy == "allkeys-lru":
            store.tool.must("shard", "remove", 2, "--allow-eviction")
            wait_until("keys are evicted", lambda: keys / 2 < node.ask("DBSIZE") < keys)
        else:
            refusal_of(store, "remove", 2, "--allow-eviction")
        assert node.ask("SET", store.key_of(1), "x" * 10_000) == "OK"

    def test_NewShardWithoutRoom_IsNotAdded(self, new_store):
        store = new_store(1)
        store.new_shard(2, 1, "--maxmemory=1mb").start()
        fill(store, 3)
        assert "--no-rebalance" in refusal_of(store, "add", store[2].endpoints)
        assert list(store.slots()) == [1]

    def test_SmallFollower_RefusesOnlyTheLargeSlot(self, new_store):
        store = new_store(1)
        store.new_shard(2, 3).start()
        store.join("--no-rebalance")
        fill(store, 12, "{large}")
        fill(store, 1, "{small}")
        small = store[2].followers()[0]
        assert small.ask("CONFIG", "SET", "maxmemory", (int(small.info()["used_memory"]) + 9 * MIB) * 10 // 9) == "OK"
        wait_until("all know", lambda: all(sizes_of(node)["room_limit"].startswith("the max") for node in store[2]))
        for more in ([], ["--dry-run"]):
            assert f"maxmemory of its node {small.id}" in refusal_of(store, "move", key_slot(b"large"), "--to=2", *more)
        store.move(key_slot(b"small"), 2)

    def test_RoomThatEndsDuringTheCopy_StopsTheMoveAndFreesItsKeys(self, new_store):
        store = new_store(2).join("--no-rebalance")
        target, keys = store[2][1], fill(store, 6, "{a}")
        with store.tool.start("shard", "move", key_slot(b"a"), "--to=2", "--max-rate=100kb") as command:
            wait_until("keys are staged", lambda: sizes_of(target)["hidden_bytes"] > 0)
            assert target.ask("CONFIG", "SET", "maxmemory", "1mb") == "OK"
            assert command.wait() == 1
        wait_until("they are freed", lambda: sizes_of(target)["hidden_bytes"] == 0)
        assert "moving" not in store.tool.must("shard", "status")
        assert (store.slots()[2], store[1][1].ask("DBSIZE")) == (set(), keys)

    def test_DeclaredCache_IsNotPushedBeyondItsBudget(self, new_store):
        store = new_store(2).join()
        node = store[1][1]
        assert node.ask("CONFIG", "SET", "caches", "prefix=page: budget=4mb") == "OK"
        keys = fill(store, 5, "page:")
        assert "page:" in refusal_of(store, "remove", 2)
        assert node.ask("DBSIZE") == keys
        store.tool.must("shard", "remove", 2, "--allow-eviction")

    def test_PlanThatACacheHasStopped_GoesOnWithALargerBudget(self, new_store):
        store = new_store(2).join()
        client = store[1][1].connect()
        client.must("CONFIG", "SET", "caches", "prefix=page: budget=4mb")
        keys = fill(store, 5, "page:")
        client.must("SHARD", "PLAN", 100, 100 * MIB, 0, 16383, 1)
        store[2][1].await_log("the move of slots has stopped")
        client.must("CONFIG", "SET", "caches", "prefix=page: budget=40mb")
        wait_until("all slots have moved", lambda: len(store.slots()[1]) == 16384)
        assert client.must("DBSIZE") == keys


class Disk:
    def test_SmallDisk_GetsOnlyWhatFits(self, new_store, cleanup):
        store = new_store(1, options=("--segment-bytes=1mb",))
        folder = store.new_shard(2)[1].data
        folder.mkdir(exist_ok=True)
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=24m", "none", folder], capture_output=True).returncode:
            pytest.skip("needs the right to mount a small file system")
        cleanup.callback(subprocess.run, ["umount", "--lazy", folder], check=True)
        store[2].start()
        store.join("--no-rebalance")
        fill(store, 8)
        assert "the disk of its node 1" in refusal_of(store, "move", "0-16383", "--to=2")
        store.move("0-3999", 2)
        assert store[2][1].ask("SET", store.key_of(2), "v") == "OK"
