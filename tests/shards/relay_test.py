"""What clients without cluster mode see at --listen of a store with shards."""

import contextlib
import socket
import threading
import time
import unittest

import redis
from redis.crc import key_slot

from cluster import HOST, ask, suspend, wait_until
from store import Store


def raw(test, shard, **options):
    """A connection whose replies and messages the test reads by itself."""
    connection = redis.Connection(HOST, shard.ports[min(shard.processes)], decode_responses=True, socket_timeout=60,
                                  **options)
    test.addCleanup(connection.disconnect)
    return connection


def say(connection, *words):
    connection.send_command(*words)
    return connection.read_response()


def await_waiters(shard, count):
    wait_until(f"{count} clients wait", lambda: shard.direct().info()["blocked_clients"] == count)


class OneRedis(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.store = cls.enterClassContext(Store()).join()
        cls.keys = {number: cls.store.key_of(number) for number in cls.store.shards}
        cls.far = cls.keys[3]

    def setUp(self):
        self.client = self.enterContext(self.store[2].plain())
        self.client.flushall()

    def test_Pipeline_KeepsItsOrderOverAllShards(self):
        pipeline = self.client.pipeline(transaction=False)
        for number in range(3000):
            pipeline.incr(f"key{number % 100}").get(f"key{number % 100}")
        counts = [n // 100 + 1 for n in range(3000)]
        self.assertEqual(pipeline.execute(), [reply for count in counts for reply in (count, str(count))])
        self.assertEqual(self.store.contents(), {f"key{n}": "30" for n in range(100)})

    def test_Replies_HaveTheBytesOfTheOwner(self):
        self.client.zadd(self.far, {"a": 1.5, "b": 2})
        for protocol in (b"2", b"3"):
            def replies(port):
                with socket.create_connection((HOST, port), 60) as link:
                    link.sendall(b"HELLO %s\r\nECHO begin\r\n" % protocol + (
                        "ZRANGE {0} 0 -1 WITHSCORES\r\nZSCORE {0} a\r\nGET {0}\r\nLPOP {{{0}}}none 2\r\n"
                        "HGETALL {{{0}}}none\r\nQUIT\r\n").format(self.far).encode())
                    return link.makefile("rb").read().partition(b"begin")[2]

            self.assertEqual(replies(self.store[1].ports[1]), replies(self.store[3].ports[1]))

    def test_CommandsOnAllKeys_CoverTheStore(self):
        wanted = sorted(f"key{n}" for n in range(500))
        for key in wanted:
            self.client.set(key, "v")
        self.store[3].plain(db=1).set("whole", "v")
        self.assertEqual(self.client.dbsize(), 500)
        self.assertEqual(sorted(self.client.keys("key*")), wanted)
        self.assertEqual(sorted(self.client.scan_iter(count=7)), wanted)
        self.assertEqual(sorted(self.client.scan_iter(count=10000, match="key1?")), [f"key{n}" for n in range(10, 20)])
        self.assertEqual({key_slot(self.client.randomkey().encode()) * 3 // 16384 for _ in range(200)}, {0, 1, 2})
        self.assertRaisesRegex(redis.ResponseError, "invalid cursor", self.client.scan, "x")
        self.assertRaisesRegex(redis.ResponseError, "covers all shards", self.client.pipeline().dbsize().execute)
        with self.assertRaisesRegex(redis.ResponseError, "covers all shards"):
            self.store[2].plain(db=1).pipeline().execute_command("SELECT", 0).dbsize().execute()
        self.client.flushdb()
        self.assertEqual((self.store.contents(), self.client.randomkey()), ({}, None))
        self.assertEqual(self.store[2].plain(db=1).keys(), ["whole"])
        self.client.set(self.far, "v")
        self.store[2].plain(db=1).flushall()
        self.assertEqual((self.store[2].plain(db=1).dbsize(), self.client.dbsize()), (0, 0))

    def test_TwoSlots_AreRefusedWithBothRemedies(self):
        for words in (["MSET", self.keys[1], 1, self.far, 2],
                      ["EVAL", "redis.call('set', KEYS[1], 1) redis.call('set', ARGV[1], 2)", 1, self.far, "other"]):
            self.assertRegex(ask(self.store[2].ports[1], *map(str, words)), b"^-CROSSSLOT .*hash tag.*another database")
        self.assertEqual(self.store.contents(), {})

    def test_WholeDatabase_SpansSlotsAtAnyShard(self):
        whole = self.store[3].plain(db=1)
        replies = whole.pipeline().mset({"a": 1, "b": 2}).mget("a", "b").dbsize().execute()
        self.assertEqual(replies, [True, ["1", "2"], 2])
        self.assertEqual(whole.eval("return redis.call('mget', 'a', 'b')", 0), ["1", "2"])
        self.assertEqual(self.store[1].plain(db=1).get("b"), "2")

    def test_Watch_SeesAChangeThroughAnotherShard(self):
        for is_changed in (False, True):
            with self.client.pipeline() as transaction:
                transaction.watch(self.far)
                if is_changed:
                    self.store[1].plain().set(self.far, "other")
                transaction.multi()
                transaction.set(self.far, "mine")
                with contextlib.suppress(redis.WatchError):
                    transaction.execute()
            self.assertEqual(self.client.get(self.far), "other" if is_changed else "mine")

    def test_User_HasItsRightsAtEachShard(self):
        self.client.execute_command("ACL", "SETUSER", "bob", "on", ">secret", f"~{self.far}", "+@all")
        bob = self.store[1].plain(username="bob", password="secret")
        self.assertEqual(bob.incr(self.far), 1)
        self.assertRaises(redis.exceptions.NoPermissionError, bob.get, self.keys[2])
        with self.assertRaisesRegex(redis.ResponseError, "(?i)permission"):
            bob.eval("return redis.call('get', ARGV[1])", 1, self.far, f"{{{self.far}}}other")

    def test_Script_IsKnownForAnyKeyAfterOneEval(self):
        sha = self.client.eval("return redis.sha1hex(ARGV[1])", 0, "return redis.call('incr', KEYS[1])")
        self.client.eval("return redis.call('incr', KEYS[1])", 1, self.far)
        self.assertEqual(self.client.evalsha(sha, 1, self.keys[2]), 1)
        self.assertEqual(self.client.pipeline().evalsha(sha, 1, self.keys[1]).execute(), [1])
        self.client.script_flush()
        self.assertRaises(redis.exceptions.NoScriptError, self.client.evalsha, sha, 1, self.far)

    def test_ScriptWithoutKeys_FindsItsShardAndKeepsItsPlace(self):
        pipeline = self.client.pipeline(transaction=False)
        for key in self.keys.values():
            pipeline.eval("return redis.call('rpush', ARGV[1], 1)", 0, key).rpush(key, 2).lrange(key, 0, -1)
        self.assertEqual(pipeline.execute(), [1, 2, ["1", "2"]] * 3)

    def test_ScriptThatReturnsMoved_IsNotRepeated(self):
        for key in self.keys.values():
            ask(self.store[2].ports[1], "EVAL", "redis.call('incr', KEYS[1]) return {err='MOVED 1 1'}", "1", key)
            self.assertEqual(self.client.get(key), "1")

    def test_Session_IsExactlyOnceThroughAnyNode(self):
        session = self.client.execute_command("SESSION", "OPEN")
        for shard in self.store.shards.values():
            self.assertEqual(shard.plain().execute_command("ONCE", session, 1, "INCR", self.far), 1)

    def test_Waiter_GetsItsElementOrLeavesIt(self):
        self.assertIsNone(self.client.blpop(self.far, 0.05))
        gone, unblocked, served = (raw(self, self.store[1]) for _ in range(3))
        name = say(unblocked, "CLIENT", "ID")
        for count, waiter in enumerate((gone, unblocked, served), 1):
            waiter.send_command("BLPOP", self.far, 0)
            await_waiters(self.store[3], count)
        gone.disconnect()
        self.assertTrue(self.store[1].plain().client_unblock(name))
        self.assertIsNone(unblocked.read_response())
        await_waiters(self.store[3], 1)
        self.client.rpush(self.far, "job")
        self.assertEqual(served.read_response(), [self.far, "job"])

    def test_Subscriptions_ConcernTheWholeStore(self):
        self.client.config_set("notify-keyspace-events", "E$")
        self.addCleanup(self.client.config_set, "notify-keyspace-events", "")
        listener = raw(self, self.store[1])
        say(listener, "PSUBSCRIBE", "*")
        say(listener, "SSUBSCRIBE", self.far)
        wait_until("all shards count it", lambda: self.client.pubsub_numpat() == 1)
        for key in self.keys.values():
            self.client.set(key, "v")
            self.assertEqual(listener.read_response(), ["pmessage", "*", "__keyevent@0__:set", key])
        self.assertEqual(self.client.publish("news", "once"), 1)
        self.assertEqual(listener.read_response(), ["pmessage", "*", "news", "once"])
        self.client.execute_command("SPUBLISH", self.far, "sharded")
        self.assertEqual(listener.read_response(), ["smessage", self.far, "sharded"])
        self.assertEqual(say(listener, "RESET"), "RESET")
        wait_until("no shard counts it", lambda: self.client.pubsub_numpat() == 0)

    def test_Cache_IsToldOfChangesAtAnyShard(self):
        for mode in ((), ("BCAST",)):
            receiver, reader = raw(self, self.store[1]), raw(self, self.store[1])
            say(reader, "CLIENT", "TRACKING", "ON", "REDIRECT", say(receiver, "CLIENT", "ID"), *mode)
            say(receiver, "SUBSCRIBE", "__redis__:invalidate")
            for key in self.keys.values():
                if not mode:
                    for words in (("MULTI",), ("GET", key), ("EXEC",)):
                        say(reader, *words)
                self.client.set(key, "new")
                self.assertEqual(receiver.read_response(), ["message", "__redis__:invalidate", [key]])

    def test_LargeReplies_WaitAtTheirShardUntilTheClientReads(self):
        value = "x" * (4 << 20)
        self.client.set(self.far, value)
        self.client.rpush(self.keys[1], *range(200000))
        reader = raw(self, self.store[2])
        reader.send_packed_command(reader.pack_commands([("GET", self.far)] * 100))
        for _ in range(100):
            self.assertLess(max(int(client["omem"]) for client in self.client.client_list()), 32 << 20)
            self.assertEqual(len(reader.read_response()), len(value))
        self.assertEqual(self.client.lrange(self.keys[1], 0, -1), [str(n) for n in range(200000)])


class Changing(unittest.TestCase):
    def test_Clients_NoticeNothingOfAShardThatComesAndGoes(self):
        store = self.enterContext(Store(2))
        client, is_over, replies = store[1].plain(), threading.Event(), []
        tags = [f"{{{n}}}" for n in range(8)]
        waiters = [raw(self, store[1]) for _ in tags]
        for tag, waiter in zip(tags, waiters):
            waiter.send_command("XREAD", "BLOCK", 0, "STREAMS", tag + "stream", "$")
        listener = raw(self, store[1])
        for tag in tags:
            say(listener, "SSUBSCRIBE", tag)

        def write():
            while not is_over.is_set():
                pipeline = client.pipeline(transaction=False)
                for tag in tags * 5:
                    pipeline.incr(tag)
                replies.extend(pipeline.execute(raise_on_error=False))

        def check_listener(text):
            for tag in tags:
                client.execute_command("SPUBLISH", tag, text)
                self.assertEqual(listener.read_response(), ["smessage", tag, text])

        writer = threading.Thread(target=write)
        writer.start()
        self.addCleanup(is_over.set)
        store.join()
        check_listener("two shards")
        store.must("shard", "remove", 2)
        check_listener("one shard")
        is_over.set()
        writer.join()
        self.assertEqual(replies, [n // len(tags) + 1 for n in range(len(replies))])
        for tag, waiter in zip(tags, waiters):
            entry = store[2].plain().xadd(tag + "stream", {"n": 1})
            self.assertEqual(waiter.read_response()[0][1][0][0], entry)

    def test_Timeout_GoesOnAtTheNewOwner(self):
        store = self.enterContext(Store(2)).join()
        key, waiter = store.key_of(1), raw(self, store[1])
        began = time.monotonic()
        waiter.send_command("BLPOP", key, 2)
        store.must("shard", "move", key_slot(key.encode()), "--to", 2)
        self.assertIsNone(waiter.read_response())
        self.assertGreaterEqual(time.monotonic() - began, 2)

    def test_ShardThatDies_HoldsUpOnlyItsOwnClients(self):
        store = self.enterContext(Store(3, options=("--request-timeout=2s",))).join()
        client, lost, key = store[1].plain(), store.key_of(3), store.key_of(2)
        writer, subscriber = raw(self, store[1]), raw(self, store[1])
        say(subscriber, "SSUBSCRIBE", lost)
        say(writer, "SET", lost, 0)
        suspend(store[3].processes[1])
        writer.send_command("INCR", lost)
        self.assertEqual(client.incr(key), 1)
        store[3].kill_all()
        self.assertRaisesRegex(redis.ResponseError, "UNKNOWN|is down", writer.read_response)
        self.assertRaises(redis.ConnectionError, subscriber.read_response)
        for words in (("INCR", lost), ("DBSIZE",), ("FLUSHALL",)):
            self.assertRegex(ask(store[1].ports[1], *words), b"^-CLUSTERDOWN .*not executed")
        store[3].start_all()
        wait_until("shard 3 serves", lambda: ask(store[1].ports[1], "GET", lost) == b"$1\r\n0\r\n")
        self.assertEqual(client.get(key), "1")

    def test_LeaderThatStopsInOrder_CostsNoError(self):
        store = self.enterContext(Store(2, nodes=3)).join()
        client, key, waiter = store[1].plain(), store.key_of(2), raw(self, store[1])
        waiter.send_command("BLPOP", f"{{{key}}}queue", 0)
        leader = store[2].processes[store[2].leader()]
        leader.terminate()
        count = 0
        while leader.poll() is None:
            count += 1
            self.assertEqual(client.incr(key), count)
        client.rpush(f"{{{key}}}queue", "job")
        self.assertEqual(waiter.read_response()[1], "job")
