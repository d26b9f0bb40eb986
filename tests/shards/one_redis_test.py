"""Tests that at its ordinary port (--listen), a sharded store looks like one Redis to clients without cluster mode."""

import contextlib
import re
import time

import pytest
import redis
from redis.crc import key_slot

from harness import repeating, wait_until, wire
from harness.marks import shapeless
from shards.reaching import contents, direct, plain

pytestmark = shapeless("the tests need keys at each shard, or change the shards themselves")


@pytest.fixture
def client(store):
    return plain(store[2])


@pytest.fixture
def far(keys):
    return keys[3]


def await_waiters(shard, count):
    wait_until(f"{count} clients wait", lambda: direct(shard).info()["blocked_clients"] == count)


class OneRedis:
    def test_Pipeline_KeepsItsOrderOverAllShards(self, store, client):
        pipeline = client.pipeline(transaction=False)
        for number in range(3000):
            pipeline.incr(f"key{number % 100}").get(f"key{number % 100}")
        counts = [n // 100 + 1 for n in range(3000)]
        assert pipeline.execute() == [reply for count in counts for reply in (count, str(count))]
        assert contents(store) == {f"key{n}": "30" for n in range(100)}

    def test_Replies_HaveTheBytesOfTheOwner(self, store, client, far):
        client.zadd(far, {"a": 1.5, "b": 2})
        commands = (f"ZRANGE {far} 0 -1 WITHSCORES", f"ZSCORE {far} a", f"GET {far}", f"LPOP {{{far}}}none 2",
                    f"HGETALL {{{far}}}none", "QUIT")
        for protocol in ("2", "3"):
            def replies(node):
                with wire.Connection(node.port) as link:
                    link.ask("HELLO", protocol)
                    return link.ask_all([command.encode().split() for command in commands]), link.file.read()

            assert replies(store[1][1]) == replies(store[3][1])

    def test_CommandsOnAllKeys_CoverTheStore(self, store, client, far):
        wanted = sorted(f"key{n}" for n in range(500))
        for key in wanted:
            client.set(key, "v")
        plain(store[3], db=1).set("whole", "v")
        assert client.dbsize() == 500
        assert sorted(client.keys("key*")) == wanted
        assert sorted(client.scan_iter(count=7)) == wanted
        assert sorted(client.scan_iter(count=10000, match="key1?")) == [f"key{n}" for n in range(10, 20)]
        # RANDOMKEY weighs the shards by their last reports, which may be older than these keys.
        wait_until("random keys of all shards",
                   lambda: {key_slot(client.randomkey().encode()) * 3 // 16384 for _ in range(200)} == {0, 1, 2})
        with pytest.raises(redis.ResponseError, match="invalid cursor"):
            client.scan("x")
        with pytest.raises(redis.ResponseError, match="covers all shards"):
            client.pipeline().dbsize().execute()
        with pytest.raises(redis.ResponseError, match="covers all shards"):
            plain(store[2], db=1).pipeline().execute_command("SELECT", 0).dbsize().execute()
        client.flushdb()
        assert (contents(store), client.randomkey()) == ({}, None)
        assert plain(store[2], db=1).keys() == ["whole"]
        client.set(far, "v")
        plain(store[2], db=1).flushall()
        assert (plain(store[2], db=1).dbsize(), client.dbsize()) == (0, 0)

    def test_TwoSlots_AreRefusedWithBothRemedies(self, store, keys, far):
        for words in (["MSET", keys[1], 1, far, 2],
                      ["EVAL", "redis.call('set', KEYS[1], 1) redis.call('set', ARGV[1], 2)", 1, far, "other"]):
            assert re.search("^CROSSSLOT .*hash tag.*another database", store[2][1].ask(*words))
        assert contents(store) == {}

    def test_WholeDatabase_SpansSlotsAtAnyShard(self, store):
        whole = plain(store[3], db=1)
        replies = whole.pipeline().mset({"a": 1, "b": 2}).mget("a", "b").dbsize().execute()
        assert replies == [True, ["1", "2"], 2]
        assert whole.eval("return redis.call('mget', 'a', 'b')", 0) == ["1", "2"]
        assert plain(store[1], db=1).get("b") == "2"

    def test_Watch_SeesAChangeThroughAnotherShard(self, store, client, far):
        for is_changed in (False, True):
            with client.pipeline() as transaction:
                transaction.watch(far)
                if is_changed:
                    plain(store[1]).set(far, "other")
                transaction.multi()
                transaction.set(far, "mine")
                with contextlib.suppress(redis.WatchError):
                    transaction.execute()
            assert client.get(far) == ("other" if is_changed else "mine")

    def test_User_HasItsRightsAtEachShard(self, store, client, keys, far):
        client.execute_command("ACL", "SETUSER", "bob", "on", ">secret", f"~{far}", "+@all")
        bob = plain(store[1], username="bob", password="secret")
        assert bob.incr(far) == 1
        pytest.raises(redis.exceptions.NoPermissionError, bob.get, keys[2])
        with pytest.raises(redis.ResponseError, match="(?i)permission"):
            bob.eval("return redis.call('get', ARGV[1])", 1, far, f"{{{far}}}other")

    def test_Script_IsKnownForAnyKeyAfterOneEval(self, client, keys, far):
        sha = client.eval("return redis.sha1hex(ARGV[1])", 0, "return redis.call('incr', KEYS[1])")
        client.eval("return redis.call('incr', KEYS[1])", 1, far)
        assert client.evalsha(sha, 1, keys[2]) == 1
        assert client.pipeline().evalsha(sha, 1, keys[1]).execute() == [1]
        client.script_flush()
        pytest.raises(redis.exceptions.NoScriptError, client.evalsha, sha, 1, far)

    def test_ScriptWithoutKeys_FindsItsShardAndKeepsItsPlace(self, client, keys):
        pipeline = client.pipeline(transaction=False)
        for key in keys.values():
            pipeline.eval("return redis.call('rpush', ARGV[1], 1)", 0, key).rpush(key, 2).lrange(key, 0, -1)
        assert pipeline.execute() == [1, 2, ["1", "2"]] * 3

    def test_ScriptThatReturnsMoved_IsNotRepeated(self, store, client, keys):
        for key in keys.values():
            store[2][1].ask("EVAL", "redis.call('incr', KEYS[1]) return {err='MOVED 1 1'}", "1", key)
            assert client.get(key) == "1"

    def test_Session_IsExactlyOnceThroughAnyNode(self, store, client, far):
        session = client.execute_command("SESSION", "OPEN")
        for shard in store:
            assert plain(shard).execute_command("ONCE", session, 1, "INCR", far) == 1

    def test_Waiter_GetsItsElementOrLeavesIt(self, store, client, far):
        assert client.blpop(far, 0.05) is None
        gone, unblocked, served = (store[1][1].connect() for _ in range(3))
        name = unblocked.must("CLIENT", "ID")
        for count, waiter in enumerate((gone, unblocked, served), 1):
            waiter.send("BLPOP", far, 0)
            await_waiters(store[3], count)
        gone.close()
        assert plain(store[1]).client_unblock(name)
        assert unblocked.read() is None
        await_waiters(store[3], 1)
        client.rpush(far, "job")
        assert served.read() == [far, "job"]

    def test_Subscriptions_ConcernTheWholeStore(self, store, client, keys, far):
        client.config_set("notify-keyspace-events", "E$")
        listener = store[1][1].connect()
        listener.must("PSUBSCRIBE", "*")
        listener.must("SSUBSCRIBE", far)
        wait_until("all shards count it", lambda: client.pubsub_numpat() == 1)
        for key in keys.values():
            client.set(key, "v")
            assert listener.read() == ["pmessage", "*", "__keyevent@0__:set", key]
        assert client.publish("news", "once") == 1
        assert listener.read() == ["pmessage", "*", "news", "once"]
        client.execute_command("SPUBLISH", far, "sharded")
        assert listener.read() == ["smessage", far, "sharded"]
        assert listener.must("RESET") == "RESET"
        wait_until("no shard counts it", lambda: client.pubsub_numpat() == 0)

    def test_Cache_IsToldOfChangesAtAnyShard(self, store, client, keys):
        for mode in ((), ("BCAST",)):
            receiver, reader = store[1][1].connect(), store[1][1].connect()
            reader.must("CLIENT", "TRACKING", "ON", "REDIRECT", receiver.must("CLIENT", "ID"), *mode)
            receiver.must("SUBSCRIBE", "__redis__:invalidate")
            for key in keys.values():
                if not mode:
                    for words in (("MULTI",), ("GET", key), ("EXEC",)):
                        reader.must(*words)
                client.set(key, "new")
                assert receiver.read() == ["message", "__redis__:invalidate", [key]]

    @pytest.mark.long
    def test_LargeReplies_WaitAtTheirShardUntilTheClientReads(self, store, client, keys, far):
        value = "x" * (4 << 20)
        client.set(far, value)
        client.rpush(keys[1], *range(200000))
        reader = store[2][1].connect()
        reader.send_all([("GET", far)] * 100)
        for _ in range(100):
            assert max(int(row["omem"]) for row in client.client_list()) < 32 << 20
            assert len(reader.read()) == len(value)
        assert client.lrange(keys[1], 0, -1) == [str(n) for n in range(200000)]


class Changing:
    def test_Clients_NoticeNothingOfAShardThatComesAndGoes(self, new_store):
        store = new_store(2)
        client, replies = plain(store[1]), []
        tags = [f"{{{n}}}" for n in range(8)]
        waiters = [store[1][1].connect() for _ in tags]
        for tag, waiter in zip(tags, waiters):
            waiter.send("XREAD", "BLOCK", 0, "STREAMS", tag + "stream", "$")
        listener = store[1][1].connect()
        for tag in tags:
            listener.must("SSUBSCRIBE", tag)

        def write():
            pipeline = client.pipeline(transaction=False)
            for tag in tags * 5:
                pipeline.incr(tag)
            replies.extend(pipeline.execute(raise_on_error=False))

        def check_listener(text):
            for tag in tags:
                client.execute_command("SPUBLISH", tag, text)
                assert listener.read() == ["smessage", tag, text]

        with repeating(write):
            store.join()
            check_listener("two shards")
            store.tool.must("shard", "remove", 2)
            check_listener("one shard")
        assert replies == [n // len(tags) + 1 for n in range(len(replies))]
        for tag, waiter in zip(tags, waiters):
            entry = plain(store[2]).xadd(tag + "stream", {"n": 1})
            assert waiter.read()[0][1][0][0] == entry

    def test_Timeout_GoesOnAtTheNewOwner(self, new_store):
        store = new_store(2).join()
        key, waiter = store.key_of(1), store[1][1].connect()
        began = time.monotonic()
        waiter.send("BLPOP", key, 2)
        store.tool.must("shard", "move", key_slot(key.encode()), "--to", 2)
        assert waiter.read() is None
        assert time.monotonic() - began >= 2

    def test_ShardThatDies_HoldsUpOnlyItsOwnClients(self, new_store):
        store = new_store(3, options=("--request-timeout=8s",)).join()
        client, lost, key = plain(store[1]), store.key_of(3), store.key_of(2)
        writer, subscriber = store[1][1].connect(), store[1][1].connect()
        subscriber.must("SSUBSCRIBE", lost)
        writer.must("SET", lost, 0)
        store[3][1].suspend()
        writer.send("INCR", lost)
        assert client.incr(key) == 1
        store[3].kill()
        assert re.search("UNKNOWN|is down", writer.read())
        for words in (("INCR", lost), ("DBSIZE",), ("FLUSHALL",)):
            assert re.search("^CLUSTERDOWN .*not executed", store[1][1].ask(*words))
        store[3].start()
        wait_until("shard 3 serves", lambda: store[1][1].ask("GET", lost) == "0")
        assert client.get(key) == "1"
        client.execute_command("SPUBLISH", lost, "back")
        assert subscriber.read() == ["smessage", lost, "back"]

    def test_LeaderThatStopsInOrder_CostsNoError(self, new_store):
        store = new_store(2, nodes=3).join()
        client, key, waiter = plain(store[1]), store.key_of(2), store[1][1].connect()
        waiter.send("BLPOP", f"{{{key}}}queue", 0)
        leader = store[2].leader()
        leader.terminate()
        count = 0
        while leader.is_running():
            count += 1
            assert client.incr(key) == count
        client.rpush(f"{{{key}}}queue", "job")
        assert waiter.read()[1] == "job"
