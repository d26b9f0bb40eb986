"""What applications see of a store with shards."""

import subprocess
import unittest

import redis

from cluster import HOST, ask, wait_until
from store import Store

LIBRARY = "#!lua name=shop\nredis.register_function('mark', function(keys) return redis.call('incr', keys[1]) end)"


class Serving(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.store = cls.enterClassContext(Store()).join()
        cls.keys = {number: cls.store.key_of(number) for number in cls.store.shards}

    def setUp(self):
        self.client = self.store.client()
        self.client.flushall()

    def refusal(self, number, *words):
        return ask(self.store[number].ports[1], *words).decode()

    def test_Keys_AreSpreadOverAllShards(self):
        wanted = {f"key{n}": str(n) for n in range(600)}
        self.client.mset_nonatomic(wanted)
        self.assertEqual(self.store.contents(), wanted)
        self.assertEqual(sorted(self.client.scan_iter()), sorted(wanted))
        for shard in self.store.shards.values():
            self.assertGreater(shard.direct().dbsize(), 150)

    def test_RedisCli_IsContentAndFollowsRedirects(self):
        checked = subprocess.run(["redis-cli", "--cluster", "check", f"{HOST}:{self.store[2].shard_ports[1]}"],
                                 capture_output=True, text=True, check=True).stdout
        self.assertIn("All nodes agree about slots configuration", checked)
        self.assertIn("All 16384 slots covered", checked)
        subprocess.run(["redis-cli", "-c", "-p", str(self.store[1].ports[1]), "set", self.keys[3], "v"],
                       capture_output=True, check=True)
        self.assertEqual(self.store[3].direct().get(self.keys[3]), "v")

    def test_ForeignKey_IsRedirectedToTheShardPort(self):
        slot = self.client.keyslot(self.keys[2])
        self.assertEqual(ask(self.store[1].shard_ports[1], "SET", self.keys[2], "v").decode(),
                         f"-MOVED {slot} {HOST}:{self.store[2].shard_ports[1]}\r\n")

    def test_TwoSlots_AreRefusedEvenAtOneShard(self):
        one, other = self.keys[1], self.store.key_of(1, "other")
        self.assertRegex(self.refusal(1, "MSET", one, "1", other, "2"), "^-CROSSSLOT")
        script = "redis.call('set', KEYS[1], 1) redis.pcall('set', ARGV[1], 2)"
        self.assertRegex(self.refusal(1, "EVAL", script, "1", one, other), "^-CROSSSLOT")
        with self.assertRaisesRegex(redis.ResponseError, "same slot"):
            self.store[1].plain().pipeline().set(one, 1).set(other, 2).execute()
        self.assertEqual(self.store.contents(), {})
        self.assertEqual(self.refusal(1, "MSET", f"{{{one}}}a", "1", f"{{{one}}}b", "2"), "+OK\r\n")

    def test_OtherDatabases_StayWholeAtTheFirstShard(self):
        whole = self.store[1].plain(db=1)
        whole.mset({key: "v" for key in self.keys.values()})
        self.assertEqual(whole.dbsize(), 3)
        with self.assertRaisesRegex(redis.ResponseError, "between database 0 and another"):
            whole.move(self.keys[1], 0)

    def test_ScriptThatRefusesClusters_RunsOnlyInAWholeDatabase(self):
        for flags in ("no-cluster", "no-cluster,no-writes"):
            script = f"#!lua flags={flags}\nreturn 7"
            with self.assertRaisesRegex(redis.ResponseError, "'no-cluster' flag is set"):
                self.store[2].plain().eval(script, 1, self.keys[3])
            self.assertEqual(self.store[2].plain(db=1).eval(script, 0), 7)

    def test_UsersFunctionsScriptsAndSettings_HoldInAllShards(self):
        asked = self.store[3].plain()
        asked.execute_command("ACL", "SETUSER", "ann", "on", ">secret", "~*", "+@all")
        asked.execute_command("FUNCTION", "LOAD", LIBRARY)
        asked.config_set("notify-keyspace-events", "Ex")
        sha = asked.script_load("return redis.call('incr', KEYS[1])")
        for number, key in self.keys.items():
            ann = self.store[number].direct(username="ann", password="secret")
            self.assertEqual(ann.execute_command("FCALL", "mark", 1, key), 1)
            self.assertEqual(ann.evalsha(sha, 1, key), 2)
            self.assertEqual(sorted(ann.config_get("notify-keyspace-events")["notify-keyspace-events"]), ["E", "x"])

    def test_Publish_ReachesTheSubscribersOfAllShardsOnce(self):
        subscribers = [self.store[number].plain().pubsub() for number in self.store.shards]
        for subscriber in subscribers:
            subscriber.subscribe("news")
            self.assertEqual(subscriber.get_message(timeout=60)["type"], "subscribe")
        sent = [str(n) for n in range(50)]
        publisher = self.store[2].plain()
        for text in sent:
            publisher.publish("news", text)
        for subscriber in subscribers:
            self.assertEqual([subscriber.get_message(timeout=60)["data"] for _ in sent], sent)

    def test_Session_IsExactlyOnceInEveryShard(self):
        session = self.store[2].plain().execute_command("SESSION", "OPEN")
        for number, key in self.keys.items():
            for _ in range(2):
                self.assertEqual(self.store[number].direct().execute_command("ONCE", session, 1, "INCR", key), 1)

    def test_Clerk_FindsEachShard(self):
        for key in self.keys.values():
            self.store.must("put", key, "a", at=2)
            self.store.must("append", key, "b", at=3)
            self.assertEqual(self.store.must("get", key).strip(), "ab")


class Failing(unittest.TestCase):
    def test_FirstShardDown_TakesOnlyItsOwnSlots(self):
        store = self.enterContext(Store()).join()
        lost, key = store.key_of(1), store.key_of(3)
        store[1].kill_all()
        store.must("append", key, "a", at=2)
        sha = store[2].plain().script_load("return redis.call('get', KEYS[1])")
        self.assertEqual(store[3].direct().evalsha(sha, 1, key), "a")
        self.assertRegex(ask(store[2].ports[1], "FUNCTION", "LOAD", LIBRARY), b"^-(CLUSTERDOWN|UNKNOWN)")
        self.assertEqual(store.tool("shard", "status", at=2).returncode, 1)

        store[1].start_all()
        wait_until("shard 1 has the script", lambda: store[1].plain().script_exists(sha) == [True])
        store.must("put", lost, "v", at=2)

    def test_LeadersKilled_LoseNoWrite(self):
        store = self.enterContext(Store(2, nodes=3)).join()
        keys = [store.key_of(1), store.key_of(2)]
        for letter, number in zip("ab", store.shards):
            store[number].kill(store[number].leader())
            for key in keys:
                store.must("append", key, letter)
        self.assertEqual([store.must("get", key, at=2).strip() for key in keys], ["ab", "ab"])


class Adding(unittest.TestCase):
    def test_OnlyShard_SendsClusterClientsToItsShardPort(self):
        shard = self.enterContext(Store(1))[1]
        self.assertEqual(shard.plain().execute_command("CLUSTER", "SLOTS")[0][2][1], shard.shard_ports[1])

    def test_Shard_ServesNothingUntilItIsAdded(self):
        store = self.enterContext(Store(2))
        self.assertIn(b"holdfast shard add", ask(store[2].ports[1], "SET", "k", "v"))
        before = store.join().must("shard", "status", "--json").count("8191")
        store.must("shard", "add", store[2].address())
        self.assertEqual((before, store.must("shard", "status", "--json").count("[0,8191]")), (1, 1))

    def test_StoreWhoseRequestsSpanSlots_IsLeftAsItIs(self):
        store = self.enterContext(Store(2))
        store[1].plain().mset({"a": 1, "b": 2})
        refused = store.tool("shard", "add", store[2].address())
        self.assertEqual(refused.returncode, 1)
        self.assertIn("MSET 'a' 'b'", refused.stderr)
        self.assertEqual(store[1].plain().mget("a", "b"), ["1", "2"])

    def test_EmptyClusterWithAKnownNumber_IsRefused(self):
        store, other = self.enterContext(Store(2)).join(), self.enterContext(Store(2))
        self.assertIn("another shard 2", store.tool("shard", "add", other[2].address()).stderr)
