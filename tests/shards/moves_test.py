"""Slots that move with their keys."""

import contextlib
import json
import pathlib
import subprocess
import tempfile
import threading
import unittest

import redis

import store as stores
from cluster import wait_until
from store import Shard, Store, run, succeeded

DATA = {f"key{n}": f"value {n}" for n in range(3000)}


def error_of(function, *args):
    try:
        return f"no error: {function(*args)}"
    except redis.exceptions.MovedError as error:  # newer versions of redis-py remove the first word
        return f"MOVED {error}"
    except redis.ResponseError as error:
        return str(error)


def slots_of(store):
    rows = json.loads(store.must("shard", "status", "--json"))
    return {row["shard"]: sum(last - first + 1 for first, last in row["slots"]) for row in rows}


@contextlib.contextmanager
def repeating(step):
    """Calls step() again and again in another thread, and raises what it has raised."""
    stop, failures = threading.Event(), []

    def work():
        try:
            while not stop.is_set():
                step()
        except Exception as failure:
            failures.append(failure)

    thread = threading.Thread(target=work)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()
    if failures:
        raise failures[0]


class Growing(unittest.TestCase):
    def test_StoreWithKeys_GrowsAndShrinksUnderLoad(self):
        store = self.enterContext(Store(3))
        store[1].plain().mset(DATA)
        client, counts = store.client(), [0] * 20

        def count():
            for number in range(len(counts)):
                counts[number] += 1
                self.assertEqual(client.incr(f"counter{number}"), counts[number])

        with repeating(count):
            self.assertIn("MSET 'key0'", store.tool("doctor").stdout)
            self.assertIn("--force", store.tool("shard", "add", store[2].address()).stderr)
            store.must("shard", "add", store[2].address(), "--force")
            store.join()
            self.assertEqual(slots_of(store), {1: 5462, 2: 5461, 3: 5461})
            for number in (2, 3, 3):
                store.must("shard", "remove", number)
        self.assertEqual(store[1].plain().mget(list(DATA)), list(DATA.values()))
        self.assertEqual(store[1].plain().dbsize(), len(DATA) + len(counts))
        self.assertRegex(error_of(store[3].direct().get, "key0"), "^MOVED ")
        self.assertIn("was removed", store.tool("shard", "add", store[3].address(), "--force").stderr)

        again = self.enterContext(Shard(2))
        store.must("shard", "add", again.address(), "--force")
        self.assertEqual(again.direct().dbsize() + store[1].direct().dbsize(), len(DATA) + len(counts))

    def test_FeedWithoutATag_IsNamed(self):
        store = self.enterContext(Store(2))
        store[1].plain().execute_command("FEED", "CREATE", "changes", "user:")
        self.assertIn("'changes'", store.tool("shard", "add", store[2].address(), "--force").stderr)

    def test_ShardWithoutRoom_GetsNothing(self):
        store = self.enterContext(Store(2)).join()
        store.client().set(store.key_of(2), "x" * 30_000_000)
        wait_until("shard 1 has heard of it", lambda: '"keys":1' in store.must("shard", "status", "--json"))
        store[1].plain().config_set("maxmemory", store[1].plain().info()["used_memory"] + 10_000_000)
        self.assertIn("maxmemory", store.tool("shard", "remove", 2).stderr)
        self.assertEqual(slots_of(store), {1: 8192, 2: 8192})


class Belongings(unittest.TestCase):
    def setUp(self):
        self.store = self.enterContext(Store(2)).join()
        self.tag = f"{{{self.store.key_of(1)}}}"
        self.source, self.target = self.store[1].direct(), self.store[2].direct()
        self.slot = self.store.client().keyslot(self.tag)

    def move(self, *options):
        return self.store.tool("shard", "move", self.slot, "--to", 2, *options)

    def test_KeysOfAllTypes_ArriveWithExpiriesAndRevisions(self):
        tag, source, many = self.tag, self.source, range(60_000)
        source.set(tag + "lock", "v", px=10**9)
        source.rpush(tag + "list", *many)
        source.sadd(tag + "set", *many)
        source.zadd(tag + "zset", {n: n for n in many})
        source.hset(tag + "hash", mapping={n: n for n in many})
        source.execute_command("HEXPIRE", tag + "hash", 10**6, "FIELDS", 1, 7)
        source.eval("for i = 1, 30000 do redis.call('xadd', KEYS[1], '*', 'n', i) end", 1, tag + "stream")
        source.xgroup_create(tag + "stream", "group", 0)
        source.xreadgroup("group", "ann", {tag + "stream": ">"}, count=20_000)

        def describe(shard):
            raw = redis.Redis(**{**shard.connection_pool.connection_kwargs, "decode_responses": False})
            return {key: [raw.execute_command(name, key) for name in ("DUMP", "PEXPIRETIME", "REVISION")]
                    for key in shard.keys()}

        before = describe(source)
        succeeded(self.move())
        self.assertTrue(describe(self.target) == before)
        self.assertEqual((source.keys(), source.dbsize(), source.randomkey()), ([], 0, None))
        self.target.set(tag + "new", "v")
        self.assertGreater(self.target.execute_command("REVISION", tag + "new"), before[tag + "stream"][2])

    def test_SessionScriptAndFeed_GoOnAtTheTarget(self):
        tag, source, target = self.tag, self.source, self.target
        source.execute_command("FEED", "CREATE", tag + "feed", tag + "user:")
        session = source.execute_command("SESSION", "OPEN", tag)
        request = ("ONCE", session, 1, "INCR", tag + "user:1")
        self.assertEqual(source.execute_command(*request), 1)
        sha = source.eval("return redis.sha1hex(ARGV[1])", 1, tag, "return 7")
        source.eval("return 7", 1, tag)
        succeeded(self.move())
        self.assertEqual(target.execute_command(*request), 1)
        self.assertEqual(target.evalsha(sha, 1, tag), 7)
        target.incr(tag + "user:1")
        self.assertEqual([entry for entry, _ in target.xrange(tag + "feed")], ["1-0", "2-0"])
        self.assertEqual(source.execute_command("FEED", "LIST"), [])
        with self.assertRaisesRegex(redis.ResponseError, "NOSESSION"):
            target.execute_command("ONCE", session, 2, "INCR", self.store.key_of(2, "other"))

    def test_WaitersSubscribersAndCaches_AreTold(self):
        waiter, subscriber, cache = (self.source.connection_pool.get_connection("_") for _ in range(3))
        waiter.send_command("BLPOP", self.tag + "queue", 0)
        subscriber.send_command("SSUBSCRIBE", self.tag)
        subscriber.read_response()
        cache.send_command("CLIENT", "ID")
        self.source.execute_command("CLIENT", "TRACKING", "ON", "REDIRECT", cache.read_response())
        cache.send_command("SUBSCRIBE", "__redis__:invalidate")
        cache.read_response()
        self.source.get(self.tag)
        wait_until("the client waits", lambda: self.source.info()["blocked_clients"] == 1)
        succeeded(self.move())
        self.assertRegex(error_of(waiter.read_response), f"^MOVED {self.slot} ")
        self.assertEqual(subscriber.read_response(), ["sunsubscribe", self.tag, 0])
        self.assertEqual(cache.read_response(), ["message", "__redis__:invalidate", None])

    def test_KeyThatExpiresDuringTheCopy_HasOneEvent(self):
        self.source.config_set("notify-keyspace-events", "Ex")
        listeners = [shard.pubsub() for shard in (self.source, self.target)]
        for listener in listeners:
            listener.subscribe("__keyevent@0__:expired")
            listener.get_message(timeout=60)
        pipeline = self.source.pipeline(transaction=False)
        for number in range(600):
            pipeline.set(f"{self.tag}{number}", "x" * 2000, px=500 + 5 * number)
        pipeline.execute()
        succeeded(self.move("--max-rate=400kb"))
        events = []

        def has_all():
            for listener in listeners:
                events.extend(message["data"] for message in iter(listener.get_message, None))
            return len(events) >= 600

        wait_until("all keys have expired", has_all)
        self.assertCountEqual(events, [f"{self.tag}{number}" for number in range(600)])

    def test_LargeKeyThatKeepsChanging_StaysAndIsNamed(self):
        hot = self.tag + "hot"
        # Fields that expire keep changing the key, however slowly this test's own requests come.
        self.source.eval("for i = 1, 100000 do redis.call('hset', KEYS[1], i, ARGV[1]) end", 1, hot, "x" * 100)
        self.source.eval("for i = 1, 90000 do redis.call('hpexpire', KEYS[1], 2 * i, 'FIELDS', 1, i) end", 1, hot)
        refused = self.move("--max-pause=1ms")
        self.assertEqual(refused.returncode, 1, refused)
        self.assertIn(hot, refused.stderr)
        wait_until("the doctor tells", lambda: "can't give 1 slots away" in self.store.tool("doctor").stdout)
        self.store.must("shard", "move", "8192-16383", "--to", 1, "--max-pause=1ms")
        succeeded(self.store.tool("shard", "cancel"))
        succeeded(self.move("--max-pause=5s"))
        self.assertEqual(self.target.hget(hot, 100000), "x" * 100)


class Failures(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.store = self.enterContext(Store(2)).join()
        self.data = {key: value * 30 for key, value in DATA.items()}
        self.store.client().mset_nonatomic(self.data)

    def begin_slow_move(self):
        """The command is killed when the first step has ended."""
        with subprocess.Popen([stores.binary, "shard", "move", "0-16383", "--to=2", "--max-rate=100kb",
                               "--endpoints", self.store[1].address()]) as command:
            wait_until("a step has ended", lambda: slots_of(self.store)[1] < 8192)
            command.kill()

    def test_Plan_OutlivesTheCommandAndBothShards(self):
        self.begin_slow_move()
        for shard in self.store.shards.values():
            shard.kill_all()
            shard.start(1)
        wait_until("all slots have moved", lambda: self.store[2].direct().dbsize() == len(DATA))
        self.assertEqual(self.store.contents(), self.data)

    def test_BackupDuringAMove_HasEachKeyOnce(self):
        self.begin_slow_move()
        self.assertIn(f"{len(DATA)} keys", self.store.must("backup", self.folder / "backup"))
        self.store.must("shard", "cancel")
        self.assertIn(f"exported {len(DATA)} keys", run("export", self.folder / "backup").stderr)
        with Store(2, restore=[self.folder / "backup"]) as restored:
            restored.join().must("shard", "cancel")
            self.assertEqual(restored.contents(), self.data)

    def test_LostShard_IsReplacedFromItsBackup(self):
        store, client = self.store, self.store.client()
        store.must("backup", self.folder / "backup")
        gone, gained, kept = store.key_of(2, "key"), store.key_of(1, "key"), store.key_of(2, "key1")
        store.must("shard", "move", client.keyslot(gone), "--to", 1)
        store.must("shard", "move", client.keyslot(gained), "--to", 2)
        client.set(gone, "newer")
        spare = Shard(2)
        succeeded(run("restore", self.folder / "backup", "--shard=2", "--id=1", "--data", f"{spare.folder}/node-1"))
        self.enterContext(spare)
        self.assertIn("still run", store.tool("shard", "replace", spare.address()).stderr)
        store[2].kill_all()
        wait_until("it is missed", lambda: "0 of 1" in store.tool("shard", "status").stdout)
        self.assertIn("--accept-loss", store.tool("shard", "replace", spare.address()).stderr)
        self.assertEqual(spare.direct().get(kept), self.data[kept])
        self.assertRegex(error_of(spare.direct().get, gone), "^MOVED ")
        self.assertRaisesRegex(redis.RedisError, "are lost", spare.direct().get, gained)
        store.must("shard", "replace", spare.address(), "--accept-loss")
        self.assertEqual((spare.direct().get(gained), store[1].direct().get(gone)), (None, "newer"))
