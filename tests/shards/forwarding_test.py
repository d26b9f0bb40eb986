"""Tests that a request that is forwarded to another shard has the same guarantees as in an unsharded cluster."""

import contextlib
import functools
import hashlib
import re

import pytest
from redis.crc import key_slot

from harness import Store, wait_until, wire
from harness.marks import shapeless
from harness.waiting import repeating
from shards.reaching import contents, direct, plain

pytestmark = shapeless("the tests need keys at several shards, and break one of these")

IMPATIENT = ("--request-timeout=8s",)


@pytest.fixture
def replicated(holdfast, cleanup):
    """Shard 1 has one node, and shard 2 has three."""
    store = cleanup.push(Store(holdfast, (1, 3), ("--notify-keyspace-events=KA",)))
    store.start()
    return store.join()


def await_waiters(node, count):
    wait_until(f"{count} clients wait", lambda: int(node.info()["blocked_clients"]) == count)


def start_caching(store, key):
    cache = store.enter_context(wire.Connection(store[1][1].port))
    for words in (("HELLO", "3"), ("CLIENT", "TRACKING", "ON"), ("GET", key)):
        cache.ask(*words)
    return cache


@pytest.mark.parametrize("is_removed", [False, True], ids=["of a shard", "of a removed shard"])
def test_ShardRestartsBeforeItsFirstSnapshot_StalledSubscriberMissesNoEvent(holdfast, cleanup, is_removed):
    store = cleanup.enter_context(Store(holdfast, (1, 1), ("--notify-keyspace-events=Eg",))).join()
    owner, node = store[1][1], store[2][1]
    keys = [f"{{{store.key_of(1)}}}{number}" for number in range(3)]
    owner.connect().must_all([("SET", key, 1) for key in keys])
    subscriber = node.connect()
    subscriber.must("SUBSCRIBE", "__keyevent@0__:del")
    if is_removed:
        store.tool.must("shard", "remove", 2)
    owner.ask("DEL", keys[0])
    assert subscriber.read()[2] == keys[0]
    node.suspend()
    # Restart the owner twice while the subscriber's node is suspended. The first restart breaks the stream of
    # notifications, so the next DEL event is not delivered. After the second restart, the owner must recover that event
    # from its log.
    for key in keys[1:]:
        owner.kill()
        owner.start()
        owner.await_answer("DEL", key)
    node.resume()
    assert [subscriber.read()[2] for _ in keys[1:]] == keys[1:]


class Failover:
    def test_WriteWaitsInAStalledLeader_IsExecutedOnce(self, replicated):
        client, key, leader = replicated[1][1].connect(), replicated.key_of(2), replicated[2].leader()
        client.must("RPUSH", key, "first")
        leader.suspend()
        assert [client.must("RPUSH", key, word) for word in ("second", "third")] == [2, 3]
        leader.resume()
        wait_until("the old leader writes", lambda: leader.ask("SET", f"{{{key}}}probe", 1) == "OK")
        assert client.must("LRANGE", key, 0, -1) == ["first", "second", "third"]

    def test_LeaderStalls_SubscriberMissesNoEvent(self, replicated):
        subscriber, key = replicated[1][1].connect(), replicated.key_of(2)
        leader, follower, _ = replicated[2].leader_first()
        subscriber.must("SUBSCRIBE", "__keyspace@0__:" + key)
        replicated[1][1].suspend()
        leader.suspend()
        assert follower.ask("SET", key, 1) == "OK"
        assert follower.ask("DEL", key) == 1
        replicated[1][1].resume()
        assert [subscriber.read()[2] for _ in range(2)] == ["set", "del"]

    def test_ValueChangesBehindAStalledLeader_AnyReadBringsTheInvalidation(self, replicated):
        near, far = replicated.key_of(1), replicated.key_of(2)
        leader, follower, _ = replicated[2].leader_first()
        cache = start_caching(replicated, far)
        replicated[1][1].suspend()
        leader.suspend()
        assert follower.ask("SET", far, "new") == "OK"
        replicated[1][1].resume()
        assert b"invalidate" in cache.ask("EXISTS", near)


class Stalls:
    def test_NodeOfWorkersStalls_ItsJobsGoToOthers(self, store, keys):
        stalled = [store[1][1].connect() for _ in range(5)]
        served = store[2][1].connect()
        for count, worker in enumerate((*stalled, served), 1):
            worker.send("BLPOP", keys[3], 0)
            await_waiters(store[3][1], count)
        store[1][1].suspend()
        store[3][1].ask("RPUSH", keys[3], "a", "b", "c")
        assert served.read() == [keys[3], "a"]
        assert store[3][1].ask("LLEN", keys[3]) == 2
        store[1][1].resume()
        assert [worker.read()[1] for worker in stalled[:2]] == ["b", "c"]

    def test_ShardStalls_ItsRequestsEndAndCachesAreEmptied(self, new_store):
        store = new_store(2, options=IMPATIENT).join()
        client, near, far = store[1][1].connect(), store.key_of(1), store.key_of(2)
        cache = start_caching(store, far)
        store[2][1].suspend()
        client.send_all([("GET", far), ("INCR", near)] * 50)
        for count in range(1, 51):
            assert client.read().startswith("CLUSTERDOWN")
            assert client.read() == count
        assert wire.parse(cache.read()) == [b"invalidate", None]

    def test_RequestsPileUpForOneShard_OthersAreStillServed(self, new_store):
        store = new_store(options=("--max-value-bytes=100kb", "--max-pending-bytes=200kb")).join()
        node, alive, dead = store[1][1], store.key_of(2), store.key_of(3)
        store[3][1].suspend()
        writers = [node.connect() for _ in range(10)]
        for writer in writers:
            writer.send("SET", dead, "x" * 50_000)
        wait_until("the share is full", lambda: "errorstat_TRYAGAIN" in node.info("errorstats"))
        assert node.ask("INCR", alive) == 1


class Pipelines:
    @pytest.mark.parametrize("order", ["causal", "slot"])
    def test_DataIsLate_OnlyTheJobWaitsForIt(self, store, keys, order):
        producer, other, queue = store[1][1].connect(), f"{{{keys[2]}}}other", keys[2]
        producer.must("CONFIG", "SET", "pipeline-order", order)
        producer.must("DBSIZE")
        store[3][1].suspend()
        producer.send_all([("HSET", keys[3], "a", 1), ("SET", other, 1), ("RPUSH", queue, "job")])
        wait_until("the plain write arrives", lambda: store[2][1].ask("GET", other) == "1")
        assert store[1][1].ask("RPUSH", queue, "probe") == (1 if order == "causal" else 2)
        store[3][1].resume()
        assert [producer.read() for _ in range(3)] == [1, "OK", 2 if order == "causal" else 1]

    def test_ScriptCameWithAFailedTransaction_IsBroughtAlong(self, store, keys):
        client, source = store[1][1].connect(), "return redis.call('incr', KEYS[1])"
        sha = hashlib.sha1(source.encode()).hexdigest()
        client.must("WATCH", keys[3])
        store[3][1].ask("SET", keys[3], 10)
        client.send_all([("MULTI",), ("EVAL", source, 1, keys[3]), ("EXEC",)])
        assert [client.read() for _ in range(3)][-1] is None
        client.send_all([("MULTI",), ("EVALSHA", sha, 1, keys[3]), ("EXEC",), ("INCR", keys[3])])
        assert [client.read() for _ in range(4)][-2:] == [[11], 12]

    def test_NoShardHasTheScript_ItsPlaceInTheTransactionGetsNoscript(self, store, keys):
        client = store[1][1].connect()
        for key in keys.values():
            count, missing = client.do_all([("MULTI",), ("INCR", key), ("EVALSHA", "0" * 40, 1, key), ("EXEC",)])[-1]
            assert count == 1 and missing.startswith("NOSCRIPT")

    def test_OnlyAnotherShardHasTheScript_TheTransactionGetsIt(self, store, keys):
        source = "return redis.call('incr', KEYS[1])"
        store[2][1].connect().must("EVAL", source, 1, keys[2])
        found, missing = store[1][1].connect().do_all([
            ("MULTI",), ("EVALSHA", hashlib.sha1(source.encode()).hexdigest(), 1, keys[3]),
            ("EVALSHA", "0" * 40, 1, keys[3]), ("EXEC",)])[-1]
        assert found == 1 and missing.startswith("NOSCRIPT")

    def test_ShardThatMayHaveTheScriptIsDown_NothingOfTheTransactionRuns(self, store, keys):
        client = store[1][1].connect()
        store[2][1].kill()
        replies = client.do_all([("MULTI",), ("INCR", keys[3]), ("EVALSHA", "0" * 40, 1, keys[3]), ("EXEC",)])
        assert re.search("^EXECABORT .*NOSCRIPT", replies[-1])
        assert client.must("GET", keys[3]) is None

    def test_SlotMovesOnAndReturns_WaitersKeepTheirOrder(self, store, keys):
        workers = [store[number][1].connect() for number in (2, 3, 1, 2)]
        for count, worker in enumerate(workers, 1):
            worker.send("BLPOP", keys[3], 0)
            await_waiters(store[3][1], count)
        for served, (owner, worker) in enumerate(zip((1, 2, 3, 1), workers)):
            store.move(key_slot(keys[3].encode()), owner)
            await_waiters(store[owner][1], len(workers) - served)
            direct(store[owner]).rpush(keys[3], served)
            assert worker.read() == [keys[3], str(served)]


class Split:
    def test_Commands_CoverAllSlots(self, store):
        client, values = plain(store[2]), {f"key{n}": str(n) for n in range(2000)}
        client.config_set("cross-slot-commands", "split")
        assert client.mset(values)
        assert contents(store) == values
        assert client.mget("key7", "none", *values, "key7") == ["7", None, *values.values(), "7"]
        assert client.exists("key1", "key1", "key2", "none") == 3
        assert client.touch("key1", "key2", "none") == 2
        pipeline = client.pipeline(transaction=False).delete("key1", "key1", "key2").mget("key1", "key3")
        assert pipeline.unlink(*values).dbsize().execute() == [2, [None, "3"], 1998, 0]

    def test_OneDocumentIsMalformed_NoPartIsStored(self, store, keys):
        client = store[1][1].connect()
        client.must("CONFIG", "SET", "cross-slot-commands", "split")
        for path, value in (("$", '{"v":NaN}'), ("$[", "1")):
            assert client.do("JSON.MSET", keys[1], "$", "1", keys[2], path, value).startswith("ERR")
        assert client.must("DBSIZE") == 0

    def test_SecondShardIsAdded_CommandsUnderWayAreSplit(self, holdfast, cleanup):
        store = cleanup.enter_context(Store(holdfast, (1, 1)))
        store[1][1].connect().must("CONFIG", "SET", "cross-slot-commands", "split")
        with contextlib.ExitStack() as load:
            for words in [("MSET", "a", 1, "b", 2), ("DEL", "a", "b"), ("MGET", "a", "b")] * 3:
                load.enter_context(repeating(functools.partial(store[1][1].connect().must, *words)))
            store.join("--force")

    def test_ShardIsRemovedAndAddedAgain_CommandsUnderWayAreSplitAgain(self, holdfast, cleanup):
        store = cleanup.enter_context(Store(holdfast, (1, 1)))
        store[1][1].connect().must("CONFIG", "SET", "cross-slot-commands", "split")
        with contextlib.ExitStack() as load:
            for words in [("MSET", "a", 1, "b", 2), ("DEL", "a", "b"), ("MGET", "a", "b")] * 3:
                load.enter_context(repeating(functools.partial(store[1][1].connect().must, *words)))
            store.join("--force").tool.must("shard", "remove", 2)
            store.join("--force")

    def test_RequestMustBeAtomic_IsStillRefused(self, store, keys):
        client, (a, b, _) = store[2][1].connect(), keys.values()
        client.must("CONFIG", "SET", "cross-slot-commands", "split")
        session = client.must("SESSION", "OPEN")
        for words in (("MSETNX", a, 1, b, 2), ("ONCE", session, 1, "MSET", a, 1, b, 2),
                      ("EVAL", "redis.call('mset', ARGV[1], 1, ARGV[2], 2)", 0, a, b)):
            assert client.do(*words).startswith("CROSSSLOT")
        assert "wrong number of arguments" in client.do("MSET", a, 1, b, 2, a)
        client.must("MULTI")
        assert client.do("DEL", a, b).startswith("CROSSSLOT")
        assert store[2][1].ask("MGET", a, b, port=store[2][1].ports["shard"]).startswith("CROSSSLOT")
        assert contents(store) == {}

    def test_OneShardRefuses_TheWriteIsUnknown(self, store, keys):
        client = store[1][1].connect()
        client.must("CONFIG", "SET", "cross-slot-commands", "split")
        store[3][1].ask("CONFIG", "SET", "maxmemory", 1)
        assert re.search("^UNKNOWN .*OOM", client.do("MSET", keys[2], 1, keys[3], 2))
        assert contents(store) == {keys[2]: "1"}
