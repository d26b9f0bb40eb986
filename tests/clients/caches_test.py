"""Declares caches and overflows them with redis-py, at a follower."""

import pathlib
import signal
import tempfile
import unittest

import redis

from cluster import HOST, Cluster, wait_until

cluster = None  # set by `run`


def connect(port, database=0):
    return redis.Redis(host=HOST, port=port, db=database, decode_responses=True)


def fill(client, prefix, count, size, **options):
    pipeline = client.pipeline(transaction=False)
    for number in range(count):
        pipeline.set(f"{prefix}{number}", "v" * size, **options)
    pipeline.execute()


class Caches(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # New nodes use little memory, so little data fills them.
        cls.nodes = cls.enterClassContext(Cluster(cluster.binary))

    def setUp(self):
        self.ports = [self.nodes.ports[node] for node in self.nodes.leader_and_follower()]
        self.leader, self.follower = map(connect, self.ports)
        self.follower.flushall()

    def tearDown(self):
        self.follower.config_set("caches", "", "maxmemory-policy", "noeviction", "maxmemory", 0,
                                 "notify-keyspace-events", "")
        self.follower.flushall()

    def test_Overflow_EvictsOnlyTheCacheAndTellsClients(self):
        self.follower.config_set("caches", "prefix=page: budget=100kb", "notify-keyspace-events", "Ke")
        self.follower.config_resetstat()
        self.follower.mset({"page": "kept", "job": "kept", "page:first": "v"})
        with self.leader.pubsub() as events, self.follower.pipeline() as watcher:
            events.subscribe("__keyspace@0__:page:first")
            self.assertEqual(events.get_message(timeout=60)["type"], "subscribe")
            watcher.watch("page:first")
            fill(self.follower, "page:", 1000, 1000)
            self.assertEqual(events.get_message(timeout=60)["data"], "evicted")
            watcher.multi()
            self.assertRaises(redis.WatchError, watcher.set("job", "changed").execute)
        wait_until("the budget to hold", lambda: self.follower.info("caches")["cache0"]["bytes"] <= 100 << 10)
        self.assertEqual(self.follower.mget("page", "job"), ["kept", "kept"])
        self.assertGreater(self.follower.info("stats")["evicted_keys"], 900)

    def test_Frequency_CountsUsesAndIsRefusedWhereNodesCouldDiffer(self):
        self.follower.config_set("caches", "prefix=page: budget=1mb policy=lfu")
        # OBJECT FREQ also works right behind a write.
        first = self.follower.pipeline(False).mset({"page:1": 1, "other": 1}).object("freq", "page:1").execute()[1]
        with redis.Redis(HOST, self.ports[1], single_connection_client=True) as quiet:
            quiet.execute_command("CLIENT", "NO-TOUCH", "ON")
            quiet.get("page:1")
            self.assertEqual(self.follower.object("freq", "page:1"), first)
            quiet.touch("page:1")
        self.follower.get("page:1")
        self.assertEqual(self.follower.object("freq", "page:1"), first + 2)
        self.assertRaisesRegex(redis.ResponseError, "in no cache", self.follower.object, "freq", "other")
        in_log = self.follower.pipeline().object("freq", "page:1")
        self.assertRaisesRegex(redis.ResponseError, "can't show it", in_log.execute)
        for key in ("page:1", "other"):
            self.assertRaisesRegex(redis.ResponseError, "does not record", self.follower.object, "idletime", key)

    def test_Policy_IsNoevictionUnlessTheWholeDatabaseIsACache(self):
        self.follower.config_set("caches", "prefix=page: budget=1mb, db=1 budget=1mb policy=lfu")
        for database, policy in ((0, "noeviction"), (1, "allkeys-lfu"), (2, "noeviction")):
            client = connect(self.ports[1], database)
            self.assertEqual(client.config_get("maxmemory-policy"), {"maxmemory-policy": policy})
            self.assertEqual(client.info("memory")["maxmemory_policy"], policy)
        self.assertEqual(self.follower.pipeline().config_set("maxmemory-policy", "noeviction").execute(), [True])
        self.assertRaisesRegex(redis.ResponseError, "needs budget=", self.follower.config_set, "caches", "db=2")
        self.assertRaisesRegex(redis.ResponseError, "one of", self.follower.config_set, "maxmemory-policy", "lru")

    def limit_memory(self, policy):
        """Returns a number of values of 16 kB that is too large for the limit."""
        maxmemory = self.follower.info("memory")["used_memory"] + 20_000_000
        self.follower.config_set("maxmemory", maxmemory, "maxmemory-policy", policy)
        return maxmemory // 16_000 + 500

    def test_AllkeysPolicy_EvictsAtTheLimitOfAnyNodeInsteadOfRefusing(self):
        count = self.limit_memory("allkeys-lru")
        fill(self.follower, "k", count, 16_000)
        wait_until("evictions", lambda: self.leader.dbsize() < count - 500)
        self.assertGreater(self.leader.dbsize(), count / 4)

    def test_VolatilePolicy_RefusesWhenOnlyLastingKeysAreLeft(self):
        count = self.limit_memory("volatile-ttl")
        self.follower.set("lasting", "kept")
        fill(self.follower, "expiring", 100, 16_000, ex=9999)
        self.assertRaisesRegex(redis.ResponseError, "maxmemory", fill, self.follower, "k", count, 16_000)
        wait_until("evictions", lambda: not self.leader.keys("expiring*"))
        self.assertEqual(self.leader.get("lasting"), "kept")

    def test_AllkeysPolicy_RefusesWhenAFeedFillsTheMemory(self):
        count = self.limit_memory("allkeys-lru")
        self.follower.execute_command("FEED", "CREATE", "changes", "k", "MAXLEN", 1_000_000, "VALUES", 16_000)
        self.addCleanup(self.follower.execute_command, "FEED", "DROP", "changes")
        with self.assertRaisesRegex(redis.ResponseError, "maxmemory"):
            for _ in range(count // 50):
                fill(self.follower, "k", 100, 16_000)


class CachesInTheFile(unittest.TestCase):
    def test_StartAndReload_DeclareThem(self):
        with tempfile.TemporaryDirectory() as folder:
            config = pathlib.Path(folder, "node.toml")
            config.write_text('caches = ["db=1 budget=1mb", "prefix=a budget=1kb"]\nmaxmemory-policy = "volatile-lru"')
            with Cluster(cluster.binary, 1, [f"--config={config}"]) as single:
                client = connect(single.ports[1])

                def await_settings(caches, policy):
                    wanted = {"caches": caches, "maxmemory-policy": policy}
                    wait_until(wanted, lambda: client.config_get("caches", "maxmemory-policy") == wanted)

                await_settings("db=1 budget=1048576 policy=lru, db=0 prefix=a budget=1024 policy=lru", "volatile-lru")
                config.write_text('caches = "db=2 budget=1kb"')
                single.processes[1].send_signal(signal.SIGHUP)
                await_settings("db=2 budget=1024 policy=lru", "noeviction")
