"""A store with shards and --redis-mode standalone, which the package sets."""

import unittest

import redis

from cluster import HOST, ask
from store import Store


class Standalone(unittest.TestCase):
    def setUp(self):
        self.store = self.enterContext(Store(2, options=("--redis-mode=standalone",))).join()

    def test_OnlyTheShardPort_ShowsACluster(self):
        shard = self.store[2]
        for client, expected in ((shard.plain(), ["standalone", "standalone", 0, "no"]),
                                 (shard.direct(), ["cluster", "cluster", 1, "yes"])):
            info, hello = client.info(), client.execute_command("HELLO")
            self.assertEqual([hello[hello.index("mode") + 1], info["redis_mode"], info["cluster_enabled"],
                              client.config_get("cluster-enabled")["cluster-enabled"]], expected)
        self.assertIn(b"cluster support disabled", ask(shard.ports[1], "CLUSTER", "SLOTS"))

    def test_AllKindsOfClients_ReachAllShards(self):
        routing = self.enterContext(redis.RedisCluster(HOST, self.store[2].shard_ports[1]))
        keys = [self.store.key_of(number) for number in (1, 2)]
        for key in keys:
            routing.set(key, "a")
            self.store[2].plain().append(key, "b")
            self.store.must("append", key, "c", at=2)
        self.assertEqual(self.store.contents(), dict.fromkeys(keys, "abc"))

    def test_ImportFromAnEmptyShard_CopiesTheWholeStore(self):
        key = self.store.key_of(1)
        self.store[2].plain().set(key, "sharded")
        self.store[2].plain(db=3).set("queue", "whole")
        other, source = self.enterContext(Store(1)), f"redis://{self.store[2].address()}"
        self.assertIn("2 differences", other.tool("compare", source).stdout)
        other.must("import", source)
        self.assertEqual([other[1].plain().get(key), other[1].plain(db=3).get("queue")], ["sharded", "whole"])
