"""Moves in from a Redis Cluster, and into a store with several shards."""

import unittest

from redis_cluster import RedisCluster, slot_of, writing_to_all
from server_test import OneNode, await_more, switch_over
from servers import Proxy, Redis, Tool, ask, new_store, wait_until
from workload import LIBRARY

cluster = None  # one node
program = None


def new_source(test, *arguments):
    with Redis(program) as probe:
        if probe.version < (7,):
            test.skipTest("this server can't choose the port of its cluster bus")
    return test.enterContext(RedisCluster(program, *arguments))


def phases_of(store):
    return [ask(shard.ports[1], "IMPORT STATUS")[1].decode() for shard in store.shards.values()]


class FromRedisCluster(OneNode):
    def test_KillOfTheToolAndFailover_ThreeMastersArriveInTwoShards(self):
        source, store = new_source(self), self.enterContext(new_store(cluster.binary, 2)).join()
        source.fill(300)
        for master in source.masters:
            master.client.must([["FUNCTION", "LOAD", LIBRARY]])
        with writing_to_all(source, [key for master in range(3) for key in source.keys_of(master, 8)]) as counts:
            with Tool(store[2], "import", source.url, "--follow") as killed:
                killed.await_output("following 3 masters")
                await_more(counts, "acknowledged")
            self.assertIn("follows an import", store.tool("shard", "move", "0", "--to", "2").stderr)
            with Tool(store[1], "import", source.replica.url, "--follow") as follower:
                follower.await_output("following 3 masters")
                self.assertEqual(follower.output().count("resuming at offset"), 3)
                source.fail_over()
                await_more(counts, "acknowledged")
                self.assertEqual(switch_over(store[1], source).count("min-replicas-to-write 0"), 3)
                follower.finish()
            await_more(counts, "refused")
        self.assertIn(" 0 differences", Tool(store[1], "compare", source.url).finish())
        self.assertEqual([master.client.info("sync_full") for master in source.masters[:2]], ["1", "1"])
        self.assertEqual([store.client().incr(store.key_of(shard, "new")) for shard in (1, 2)], [1, 1])
        self.assertIn("2 differences", Tool(store[1], "compare", source.url).finish(1))
        self.assertIn("nothing was changed", Tool(store[1], "import", source.url, "--follow", "--replace").finish())

    def test_FlushOrNewCopyOfOneMaster_LeavesTheKeysOfTheOthers(self):
        source = new_source(self, 2, "--repl-backlog-size", "16384")
        first, second = source.masters
        source.fill(20)
        self.node.must(["SET own 1"])
        with Tool(cluster, "import", source.url, "--follow", "--replace") as killed:
            killed.await_output("following 2 masters")
            self.assertEqual(self.node.do("DBSIZE"), 40)
            first.client.must(["FLUSHALL"])
            wait_until("only the first master's keys are gone", lambda: self.node.do("DBSIZE") == 20)
            first.client.must([["SET", source.keys_of(0)[0], 1]])
        wait_until("the tool is gone", lambda: second.client.info("connected_slaves") == "1")
        deleted, filled = source.keys_of(1, 2)
        second.client.must([["DEL", deleted], *[["SET", filled, "x" * 10000]] * 200, "WAIT 1 0"])
        wait_until("the backlog has run out", lambda: int(second.client.info("repl_backlog_histlen")) < 100_000)
        output = Tool(cluster, "import", source.url, "--follow", "--switch-over").finish()
        self.assertEqual((output.count("afresh"), output.count("resuming")), (1, 1), output)
        self.assertIn("20 keys compared, 0 differences", Tool(cluster, "compare", source.url).finish())

    def test_SourceMovesASlot_TheImportStopsUntilItStartsOver(self):
        source = new_source(self, 2)
        giver, taker = source.masters
        [key] = source.keys_of(0)
        slot, taker_id = slot_of(key), taker.client.do("CLUSTER MYID")
        giver.client.must([["SET", key, 1]])
        with Tool(cluster, "import", source.url, "--follow") as follower:
            follower.await_output("following 2 masters")
            taker.client.must([["CLUSTER", "SETSLOT", slot, "IMPORTING", giver.client.do("CLUSTER MYID")]])
            giver.client.must([["CLUSTER", "SETSLOT", slot, "MIGRATING", taker_id],
                               ["MIGRATE", "127.0.0.1", taker.port, key, 0, 60000]])
            self.assertRegex(follower.finish(1), f"(?s)keys of slot {slot}.*--start-over")
        for options in (("--all-masters",), ("--follow",), ("--switch-over",)):
            self.assertIn(f"is moving slot {slot}", Tool(cluster, "import", source.url, *options).finish(1))
        for master in (taker, giver):
            master.client.must([["CLUSTER", "SETSLOT", slot, "NODE", taker_id]])
        for options in (("--follow",), ("--switch-over",)):
            self.assertIn("can't follow moved slots", Tool(cluster, "import", source.url, *options).finish(1))
        number = str(self.node.do("IMPORT STATUS")[5])
        Tool(cluster, "import", source.url, "--follow", "--switch-over", "--start-over", number).finish()
        self.assertEqual(self.node.do(["GET", key]), b"1")

    def test_WithoutFollow_AllMastersAreCopiedUnlessOneIsMissing(self):
        source, store = new_source(self, 2), self.enterContext(new_store(cluster.binary, 2)).join()
        first, second = source.masters
        source.fill(50)
        Tool(store[1], "import", source.replica.url, "--all-masters").finish()
        self.assertIn("100 keys compared, 0 differences", Tool(store[1], "compare", second.url).finish())

        kept, *deleted = source.keys_of(0, 5) + source.keys_of(1, 5)
        store.client().rpush(kept, "newer")
        store.client().delete(*deleted)
        for master in source.masters:
            master.client.must(["ACL SETUSER default -psync"])
        self.assertIn("SCAN and DUMP", Tool(store[1], "import", source.url, "--all-masters", "--only-missing").finish())
        self.assertRegex(Tool(store[1], "compare", source.url).finish(1), f"'{kept}'.*\n100 keys compared, 1 diff")

        self.assertIn("--all-masters", Tool(cluster, "import", first.url).finish())
        self.assertEqual(self.node.do("DBSIZE"), 50)
        self.assertIn("other shards", Tool(store[1], "compare", second.url, "--source-node-only").finish())
        second.kill()
        self.assertIn(f"can't be reached: 127.0.0.1:{second.port}",
                      Tool(cluster, "import", source.url, "--all-masters").finish(1))
        first.client.must(["CLUSTER DELSLOTS 7"])
        refused = Tool(cluster, "import", source.url, "--follow", "--replace").finish(1)
        self.assertIn("no master of the source has the slots 7", refused)
        self.assertEqual(self.node.do("DBSIZE"), 50)


class IntoShards(unittest.TestCase):
    def setUp(self):
        self.source = self.enterContext(Redis(program))
        self.store = self.enterContext(new_store(cluster.binary, 2)).join()
        self.keys = [self.store.key_of(shard) for shard in (1, 2)]

    def follower(self):
        follower = self.enterContext(Tool(self.store[1], "import", self.source.url, "--follow"))
        follower.await_output("following at offset")
        return follower

    def restart_second_shard(self, *options):
        self.store[2].kill_all()
        self.store[2].start(1, *options)

    def test_OneShardIsAheadWhenTheToolEnds_EachGetsEveryWriteOnce(self):
        a, b = self.keys
        self.restart_second_shard("--max-value-bytes=2048", "--max-key-bytes=100")
        self.source.client.must([["MSET", a, 0, b, 0], "SELECT 3", "SET elsewhere 0", "SELECT 0"])
        follower = self.follower()
        self.source.client.must(["MULTI", ["INCR", a], ["INCR", b], ["SETBIT", f"{{{b}}}", 1000000, 1],
                                 ["DEL", f"{{{b}}}"], "SELECT 3", "INCR elsewhere", "EXEC"])
        self.assertIn("--max-value-bytes", follower.finish(1))
        self.assertEqual(self.store.contents(), {a: "1", b: "0"})
        self.source.client.must(["INCR elsewhere", "SELECT 0", ["INCR", a]])
        self.restart_second_shard()
        output = Tool(self.store[1], "import", self.source.url, "--follow", "--switch-over").finish()
        self.assertIn("resuming", output)
        self.assertEqual(self.store.contents(), {a: "2", b: "1"})
        self.assertEqual(self.store[1].plain(db=3).get("elsewhere"), "2")

    def test_CommandWithKeysOfTwoShards_StopsTheImportBeforeIt(self):
        a, b = self.keys
        follower = self.follower()
        self.source.client.must([["SET", a, 1], ["RENAME", a, b]])
        self.assertRegex(follower.finish(1), "RENAME .* keys of several shards")
        Tool(self.store[2], "import", "--end").finish()
        self.assertEqual((phases_of(self.store), self.store.contents()), (["none", "none"], {a: "1"}))

    def test_KilledAfterTheHomeShardWasOpened_TheRepetitionOpensTheOthers(self):
        self.source.client.must([["SET", key, 1] for key in self.keys])
        follower = self.follower()

        def stop_others():
            follower.process.kill()
            self.store[2].kill_all()

        with Proxy(self.source.port, b"REWRITE", stop_others) as line, \
                Tool(self.store[1], "import", line.url, "--switch-over"):
            wait_until("the home shard is open", lambda: ask(self.store[1].ports[1], "IMPORT STATUS")[1] == b"switched")
        self.store[2].start(1)
        Tool(self.store[1], "import", self.source.url, "--switch-over").finish()
        self.assertEqual([self.store.client().incr(key) for key in self.keys], [2, 2])
