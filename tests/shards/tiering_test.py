"""Tests moves of slots between shards that keep most of their values in cold files."""

import base64
import itertools
import json
import os
import random
import subprocess

import pytest
from redis.crc import key_slot

from admin.chores import await_equal_digests
from harness import wait_until
from harness.marks import shapeless
from harness.waiting import repeating

pytestmark = shapeless("the tests make their own moves")

TIERING = "--data-tiering=yes"
SMALL = "--memory-limit=128mb"  # leaves about 17 MB of maxmemory
AT_ONCE = "--cool-at-once=yes"


def text(size):
    return base64.b64encode(os.urandom(size * 3 // 4)).decode()


def write_of(key, value):
    """The name of the key tells its type."""
    if "hash" in key:
        return ("HSET", key, "field", value)
    return ("JSON.SET", key, "$", json.dumps({"field": value})) if "json" in key else ("SET", key, value)


def read_of(key):
    if "hash" in key:
        return ("HGET", key, "field")
    return ("JSON.GET", key, ".field") if "json" in key else ("GET", key)


def fill(node, count, size=4200, prefix=""):
    """Writes strings, hashes and documents, and returns their values by key."""
    values = {f"{prefix}{('string', 'hash', 'json')[n % 3]}{n}": text(size) for n in range(count)}
    writes = [write_of(key, value) for key, value in values.items()]
    with node.connect() as client:
        for at in range(0, count, 100):
            client.must_all(writes[at:at + 100])
    return values


def check(node, values):
    keys = list(values)
    with node.connect() as client:
        for at in range(0, len(keys), 100):
            some = keys[at:at + 100]
            assert [reply.strip('"') for reply in client.must_all([read_of(key) for key in some])] == [
                values[key] for key in some]
        assert client.must("DBSIZE") == len(values)


def number(node, name):
    return int(node.info("memory").get(name, 0))


def refusal_of(store, *words):
    result = store.tool.run("shard", *words)
    assert result.returncode == 1 and "no room" in result.stderr, result
    return result.stderr


def flip_bit_in(node, value):
    for path in (node.data / "cold").glob("*.cold"):
        if (at := path.read_bytes().find(value.encode())) >= 0:
            with path.open("r+b") as file:
                file.seek(at)
                file.write(bytes([ord(value[0]) ^ 1]))
            return True
    return False


def damage_one(node, values):
    """Damages the record of a string in the node's cold files, as soon as there is one. Returns its key."""
    strings = [key for key in values if "string" in key]
    return wait_until("a cold string", lambda: next((key for key in strings if flip_bit_in(node, values[key])), None))


class Moves:
    def test_SeveralTimesTheMemory_MovesToANewShardUnderWrites(self, new_store):
        store = new_store(1, options=(SMALL,))
        source = store[1][1]
        assert source.ask("CONFIG", "SET", "data-tiering", "yes") == "OK"
        values = fill(source, 20_000)
        keys, client = list(values), source.connect()

        def write():
            key = random.choice(keys)
            values[key] = text(4200)
            client.must(*write_of(key, values[key]))

        store.new_shard(2).start()
        with repeating(write, 0.01):
            store.join()
        target = store[2][1]
        assert number(target, "tiered_data_bytes") > 2 * number(target, "maxmemory")
        check(source, values)
        assert "Shard 2 has" in store.tool.must("shard", "status")

    def test_Move_BlocksNoNodeAndLeavesTheHotKeysOfBothShardsInMemory(self, new_store):
        store = new_store(2, options=(TIERING, "--memory-limit=256mb")).join()
        nodes, slots = (store[1][1], store[2][1]), store.slots()
        moved = set(sorted(slots[1])[:6000])
        values = fill(nodes[0], 60_000)
        hot = [[key for key in list(values)[:6000] if key_slot(key.encode()) in kept][:500]
               for kept in (set(slots[1]) - moved, set(slots[2]))]

        def read_hot_keys():
            before = [number(node, "cold_reads") for node in nodes]
            for node, keys in zip(nodes, hot):
                with node.connect() as client:
                    client.must_all([read_of(key) for key in keys])
            return [number(node, "cold_reads") - reads for node, reads in zip(nodes, before)]

        with nodes[1].connect() as client:  # at the target, the hot values are also the newest ones
            client.must_all([write_of(key, values[key]) for key in hot[1]])
        for _ in range(4):
            read_hot_keys()
        store.tool.must("shard", "move", f"{min(moved)}-{max(moved)}", "--to=2")
        assert read_hot_keys() == [0, 0]
        assert [number(node, "cold_blocking_reads") for node in nodes] == [0, 0]

    def test_LargeKeysThatAreCooledBetweenChunks_ArriveWithTheirChanges(self, new_store):
        store = new_store(1, options=(TIERING, AT_ONCE))
        store.new_shard(2, 3).start()
        store.join("--no-rebalance")
        client, turns = store[1][1].connect(), itertools.count()
        names = [f"{{a}}{n}" for n in range(4)]
        for name in names:
            client.must_all([("SET", name + "s", text(400_000)), ("JSON.SET", name + "j", "$", f'["{text(100_000)}"]'),
                             ("HSET", name + "h", *(text(40) for _ in range(6000)))])

        def write():
            turn = next(turns)
            name = names[turn % len(names)]
            client.must_all([("SETRANGE", name + "s", turn * 997 % 400_000, "changed"), ("APPEND", name + "s", "+"),
                             ("JSON.ARRAPPEND", name + "j", "$", turn), ("HSET", name + "h", turn, turn)])

        with repeating(write, 0.02):
            store.move(key_slot(b"a"), 2, "--max-rate=2mb")
        count = next(turns)
        assert any(number(node, "cold_reads") for node in store[2])
        assert [number(node, "cold_blocking_reads") for node in store[2]] == [0, 0, 0]
        for index, name in enumerate(names):
            own = list(range(index, count, len(names)))
            assert json.loads(client.must("JSON.GET", name + "j"))[1:] == own
            assert client.must("HLEN", name + "h") == 3000 + len(own)
            assert client.must("GET", name + "s").endswith("+" * len(own))


class Damage:
    def test_FlippedBitAtTheSource_IsRepairedAndMoved(self, new_store):
        store = new_store(1, nodes=3, options=(TIERING, AT_ONCE))
        store.new_shard(2).start()
        store.join("--no-rebalance")
        leader = store[1].leader()
        values = fill(leader, 30, prefix="{a}")
        damage_one(leader, values)
        store.move(key_slot(b"a"), 2)
        assert number(leader, "cold_repaired_keys") == 1
        check(leader, values)

    def test_FlippedBitWithoutAPeer_HoldsTheMoveUntilTheKeyIsReplaced(self, new_store):
        store = new_store(2, options=(TIERING, AT_ONCE)).join("--no-rebalance")
        source = store[1][1]
        values = fill(source, 30, prefix="{a}")
        key = damage_one(source, values)
        with store.tool.start("shard", "move", key_slot(b"a"), "--to=2") as command:
            wait_until("the trouble is told", lambda: "can't read a cold value" in str(source.ask("SHARD", "MOVES")))
            assert store.slots()[2] == set()
            values[key] = "new"
            assert source.ask("SET", key, "new") == "OK"
            assert command.wait() == 0
        check(source, values)

    def test_FlippedBitHaltsAChangeOfTheCatalog_TheReplicasStayEqual(self, new_store):
        store = new_store(1, nodes=3, options=(TIERING, AT_ONCE))
        store.new_shard(2).start()
        store.join("--no-rebalance")
        leader, follower, _ = store[1].leader_first()
        values = {f"string{number}": text(4000) for number in range(30)}
        client = leader.connect()
        client.must_all([("SELECT", 1), *(write_of(key, value) for key, value in values.items())])
        key = damage_one(follower, values)
        client.must_all([("MULTI",), ("FUNCTION", "FLUSH"), ("APPEND", key, "more"), ("EXEC",)])
        follower.await_log("can't be read")
        await_equal_digests(store[1])

    def test_FlippedBitInAStagedKeyThatChanges_CostsNoNode(self, new_store):
        store = new_store(1, options=(TIERING, AT_ONCE))
        store.new_shard(2, 3).start()
        store.join("--no-rebalance")
        source, follower = store[1][1], store[2].followers()[0]
        values = fill(source, 90, 20_000, "{a}")
        with store.tool.start("shard", "move", key_slot(b"a"), "--to=2", "--max-rate=500kb") as command:
            key = damage_one(follower, values)
            values[key] += "more"
            assert source.ask("APPEND", key, "more") == len(values[key])
            assert command.wait() == 0
        follower.await_log("can't be read")
        follower.await_answer("GET", key)
        check(follower, values)


class Room:
    def test_PinnedValuesBeyondTheMemory_AreRefused(self, new_store):
        store = new_store(1, options=(TIERING,))
        store.new_shard(2, 1, "--maxmemory=4mb").start()
        store.join("--no-rebalance")
        with store[1][1].connect() as client:
            client.must_all([("SADD", "{set}", text(100_000)) for _ in range(50)])
        fill(store[1][1], 300, 20_000, "{cold}")
        assert "the maxmemory of its node 1" in refusal_of(store, "move", key_slot(b"set"), "--to=2")
        store.move(key_slot(b"cold"), 2)
        assert "shard 2 does not fit" in str(store[1][1].ask("CONFIG", "SET", "data-tiering", "no"))

    def test_ValuesBeyondTheDisk_AreRefused(self, new_store, cleanup):
        store = new_store(1, options=(TIERING, SMALL, "--segment-bytes=1mb"))
        folder = store.new_shard(2)[1].data
        folder.mkdir(exist_ok=True)
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=48m", "none", folder], capture_output=True).returncode:
            pytest.skip("needs the right to mount a small file system")
        cleanup.callback(subprocess.run, ["umount", "--lazy", folder], check=True)
        store[2].start()
        store.join("--no-rebalance")
        values = fill(store[1][1], 1000, 20_000)
        assert "the disk of its node 1" in refusal_of(store, "move", "0-16383", "--to=2")
        store.move("0-1999", 2)
        check(store[1][1], values)
