"""Imports from a Redis Cluster, and into a store with several shards."""

import re

import pytest

from harness import Proxy, Store, wait_until
from harness.marks import shapeless
from moving_in.redis_cluster import slot_of, writing_to_all
from moving_in.target import output_of, switch_over
from moving_in.workload import LIBRARY, await_more

in_two_shards = shapeless("each of two shards has half of the slots")


@pytest.fixture
def store(holdfast):
    with Store(holdfast, (1, 1)) as made:
        yield made.join()


def follow(store, source):
    follower = store.enter_context(store.tool.start("import", source.url, "--follow"))
    follower.await_log("following at offset")
    return follower


def restart(node, *options):
    node.kill()
    node.start(*options)


def phases_of(store):
    return [node.ask("IMPORT", "STATUS")[1] for node in store.nodes]


def strings_of(store):
    """Returns all keys and their string values, read from each shard directly. No key may be at two shards."""
    clients = [node.connect(port=node.ports["shard"]) for node in store.nodes]
    pairs = [(key, client.must("GET", key)) for client in clients for key in client.must("KEYS", "*")]
    assert len(dict(pairs)) == len(pairs), "two shards have the same key"
    return dict(pairs)


class FromRedisCluster:
    @in_two_shards
    def test_KillOfTheToolAndFailover_ThreeMastersArriveInTwoShards(self, store, new_source):
        source = new_source()
        for master in source.masters:
            master.client.must_all([["FUNCTION", "LOAD", LIBRARY]])
        source.fill(300)
        with writing_to_all(source, [key for master in range(3) for key in source.keys_of(master, 8)]) as counts:
            with store[2].tool.start("import", source.url, "--follow") as killed:
                killed.await_log("following 3 masters")
                await_more(counts, "acknowledged")
            assert "follows an import" in store.tool.run("shard", "move", "0", "--to", "2").stderr
            with store.tool.start("import", source.replica.url, "--follow") as follower:
                follower.await_log("following 3 masters")
                assert follower.log().count("resuming at offset") == 3
                source.fail_over()
                await_more(counts, "acknowledged")
                assert switch_over(store.tool, source).count("min-replicas-to-write 0") == 3
                follower.finish()
            await_more(counts, "refused")
        assert " 0 differences" in output_of(store.tool, "compare", source.url)
        assert [master.info().get("sync_full") for master in source.masters[:2]] == ["1", "1"]
        assert [store[1][1].redis().incr(store.key_of(shard, "new")) for shard in (1, 2)] == [1, 1]
        assert "2 differences" in output_of(store.tool, "compare", source.url, code=1)
        assert "nothing was changed" in output_of(store.tool, "import", source.url, "--follow", "--replace")

    def test_FlushOrNewCopyOfOneMaster_LeavesTheKeysOfTheOthers(self, target, client, new_source):
        source = new_source(2, "--repl-backlog-size", "16384")
        first, second = source.masters
        source.fill(20)
        client.must_all(["SET own 1"])
        with target.start("import", source.url, "--follow", "--replace") as killed:
            killed.await_log("following 2 masters")
            assert client.do("DBSIZE") == 40
            first.client.must_all(["FLUSHALL"])
            wait_until("only the first master's keys are gone", lambda: client.do("DBSIZE") == 20)
            first.client.must_all([["SET", source.keys_of(0)[0], 1]])
        wait_until("the tool is gone", lambda: second.info().get("connected_slaves") == "1")
        deleted, filled = source.keys_of(1, 2)
        second.client.must_all([["DEL", deleted], *[["SET", filled, "x" * 10000]] * 200, "WAIT 1 0"])
        wait_until("the backlog has run out", lambda: int(second.info().get("repl_backlog_histlen")) < 100_000)
        output = target.run("import", source.url, "--follow", "--switch-over")
        assert (output.count("afresh"), output.count("resuming")) == (1, 1), output
        assert "20 keys compared, 0 differences" in target.run("compare", source.url)

    def test_SourceMovesASlot_TheImportStopsUntilItStartsOver(self, target, client, new_source):
        source = new_source(2)
        giver, taker = source.masters
        [key] = source.keys_of(0)
        slot, taker_id = slot_of(key), taker.client.do("CLUSTER", "MYID")
        giver.client.must_all([["SET", key, 1]])
        with target.start("import", source.url, "--follow") as follower:
            follower.await_log("following 2 masters")
            # Begin and end a slot migration within one pipeline. That is too brief to see by polling the cluster's
            # state, so the import has to detect it from the SET in the replication stream.
            importing = ["CLUSTER", "SETSLOT", slot, "IMPORTING", giver.client.do("CLUSTER", "MYID")]
            taker.client.must_all([importing, "ASKING", ["SET", key, 1], ["CLUSTER", "SETSLOT", slot, "STABLE"]])
            assert re.search(f"(?s)keys of slot {slot}.*--start-over", follower.finish(1))
        taker.client.must_all([importing])
        giver.client.must_all([["CLUSTER", "SETSLOT", slot, "MIGRATING", taker_id],
                               ["MIGRATE", "127.0.0.1", taker.port, key, 0, 60000, "REPLACE"]])
        for options in (("--all-masters",), ("--follow",), ("--switch-over",)):
            assert f"is moving slot {slot}" in target.run("import", source.url, *options, code=1)
        for master in (taker, giver):
            master.client.must_all([["CLUSTER", "SETSLOT", slot, "NODE", taker_id]])
        for options in (("--follow",), ("--switch-over",)):
            assert "can't follow moved slots" in target.run("import", source.url, *options, code=1)
        target.run("import", source.url, "--follow", "--switch-over", *target.start_over_option())
        assert client.do("GET", key) == b"1"

    @in_two_shards
    def test_WithoutFollow_AllMastersAreCopiedUnlessOneIsMissing(self, store, new_source):
        source = new_source(2)
        first, second = source.masters
        source.fill(50)
        output_of(store.tool, "import", source.replica.url, "--all-masters")
        assert "100 keys compared, 0 differences" in output_of(store.tool, "compare", second.url)

        kept, *deleted = source.keys_of(0, 5) + source.keys_of(1, 5)
        store[1][1].redis().rpush(kept, "newer")
        store[1][1].connect().must_all([["DEL", key] for key in deleted])
        for master in source.masters:
            master.client.must_all(["ACL SETUSER default -psync"])
        assert "SCAN and DUMP" in output_of(store.tool, "import", source.url, "--all-masters", "--only-missing")
        assert re.search(f"'{kept}'.*\n100 keys compared, 1 diff", output_of(store.tool, "compare", source.url, code=1))
        assert "other shards" in output_of(store.tool, "compare", second.url, "--source-node-only")

    def test_OneMasterIsNamedOrMissing_NoPartIsTakenForTheWhole(self, target, client, new_source):
        source = new_source(2)
        first, second = source.masters
        source.fill(50)
        first.client.must_all(["ACL SETUSER default -psync"])
        assert "--all-masters" in target.run("import", first.url)
        assert client.do("DBSIZE") == 50
        second.kill()
        assert f"can't be reached: 127.0.0.1:{second.port}" in target.run("import", source.url, "--all-masters", code=1)
        first.client.must_all(["CLUSTER DELSLOTS 7"])
        refused = target.run("import", source.url, "--follow", "--replace", code=1)
        assert "no master of the source has the slots 7" in refused
        assert client.do("DBSIZE") == 50

    @shapeless("the tool examines its source in the same way for any store")
    def test_UserWhoMayNotAskForTheMasters_GetsOnlyAPlainCopy(self, new_source, one_node):
        source = new_source(2)
        source.fill(50)
        url = source.url.replace("//", "//replica:secret@")
        for rights in ("+psync +replconf +ping", "+info +select +@read ~*"):
            for master in source.masters:
                master.client.must_all([f"ACL SETUSER replica on >secret {rights}"])
            for words in (["import", url, "--all-masters"], ["import", url, "--follow"], ["compare", url]):
                assert "+cluster" in one_node.run(*words, code=1)
                assert one_node.keys() == []
            assert "other masters are left out" in one_node.run("import", url)
            assert one_node.keys() == sorted(key.encode() for key in source.keys_of(0, 50))
            one_node.client.must("FLUSHALL")


@in_two_shards
class IntoShards:
    @pytest.fixture
    def keys(self, store):
        return [store.key_of(shard) for shard in (1, 2)]

    def test_OneShardIsAheadWhenTheToolEnds_EachGetsEveryWriteOnce(self, source, store, keys):
        a, b = keys
        restart(store[2][1], "--max-value-bytes=2048", "--max-key-bytes=100")
        source.client.must_all([["MSET", a, 0, b, 0], "SELECT 3", "SET elsewhere 0", "SELECT 0"])
        follower = follow(store, source)
        source.client.must_all(["MULTI", ["INCR", a], ["INCR", b], ["SETBIT", f"{{{b}}}", 1000000, 1],
                                ["DEL", f"{{{b}}}"], "SELECT 3", "INCR elsewhere", "EXEC"])
        assert "--max-value-bytes" in follower.finish(1)
        assert strings_of(store) == {a: "1", b: "0"}
        source.client.must_all(["INCR elsewhere", "SELECT 0", ["INCR", a]])
        restart(store[2][1])
        output = output_of(store.tool, "import", source.url, "--follow", "--switch-over")
        assert "resuming" in output
        assert strings_of(store) == {a: "2", b: "1"}
        assert store[1][1].redis(db=3).get("elsewhere") == "2"

    def test_CommandWithKeysOfTwoShards_StopsTheImportBeforeIt(self, source, store, keys):
        a, b = keys
        follower = follow(store, source)
        source.client.must_all([["SET", a, 1], ["RENAME", a, b]])
        assert re.search("RENAME .* keys of several shards", follower.finish(1))
        output_of(store[2].tool, "import", "--end")
        assert (phases_of(store), strings_of(store)) == (["none", "none"], {a: "1"})

    @pytest.mark.parametrize("way", [[1], [1, 2]], ids=["there", "there-and-back"])
    def test_SlotMovesDuringAComparisonThatMayNotHoldIt_NoSuccessIsReported(self, source, store, keys, way):
        source.client.must_all([["SET", keys[0], 1]])
        store[1][1].connect().must_all([["SET", keys[0], 1], "ACL SETUSER default -shard|hold"])
        with Proxy(source.port, b"SCAN", lambda: [store.move(slot_of(keys[1]), to) for to in way]) as line:
            assert "slots have moved" in output_of(store.tool, "compare", line.url, code=1)

    def test_RequestsThatSpanSlots_AreNamedWithTheirRemedies(self, source, store):
        follower = follow(store, source)
        source.client.must_all(["MSET {t}a 1 {t}b 2", "SELECT 1", "MSET x 1 y 2", "SELECT 0", "MSET a 1 b 2",
                                "MULTI", "INCR c", "INCR d", "EXEC", "MGET a b"])
        follower.await_log("MULTI 'c' 'd'")
        store[1][1].connect().must("SAVE")
        restart(store[1][1])
        store[1][1].await_ready()
        output = switch_over(store.tool, source)
        for advice in ("each slot: MSET 'a' 'b'.", "stays whole: MULTI 'c' 'd'.", "each slot: MGET."):
            assert advice in output

    def test_KilledAfterTheHomeShardWasOpened_TheRepetitionOpensTheOthers(self, source, store, keys):
        source.client.must_all([["SET", key, 1] for key in keys])
        follower = follow(store, source)

        def stop_others():
            follower.kill()
            store[2].kill()

        with Proxy(source.port, b"REWRITE", stop_others) as line, \
                store.tool.start("import", line.url, "--switch-over"):
            wait_until("the home shard is open", lambda: store[1][1].ask("IMPORT", "STATUS")[1] == "switched")
        store[2].launch()
        output_of(store.tool, "import", source.url, "--switch-over")
        assert [store[1][1].redis().incr(key) for key in keys] == [2, 2]


@shapeless("a shard is added after the import")
def test_ShardAddAfterAnImport_DoesNotTakeItsBatchesForSpanningRequests(holdfast, source):
    with Store(holdfast, (1, 1)) as store:
        follow(store, source)
        source.client.must_all([("SET", f"k{number}", number) for number in range(100)])
        store.tool.must("import", source.url, "--switch-over")
        store.tool.must("shard", "add", store[2].endpoints)
        assert len(store.slots()[2]) == 8192
