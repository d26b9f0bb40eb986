"""Tests which shards a keyless command, such as DBSIZE, applies to.

At the ordinary port (--listen), it must apply to the whole store or be rejected. At the port of --shard-listen, it
applies only to that shard.
"""

import pytest
from redis.crc import key_slot

from harness import Cluster, Error, wait_until
from harness.marks import shapeless
from harness.waiting import repeating

pytestmark = shapeless("the tests need keys at each shard")

CALL = "return redis.call(unpack(ARGV))"
LIBRARY = "#!lua name=any\nredis.register_function('any', function(_, args) return redis.call(unpack(args)) end)"
SWEEP = "local n = 0 for _, key in ipairs(redis.call('keys', ARGV[1])) do n = n + redis.call('del', key) end return n"

# The keyless commands that read or change data. SLOT is replaced by the slot of a key at another shard.
ON_DATA = ["dbsize", "keys *", "scan 0 count 1000", "randomkey", "flushdb", "flushall", "swapdb 1 2", "feed|list",
           "cluster|countkeysinslot SLOT", "cluster|getkeysinslot SLOT 9"]
# The lists below classify the other keyless commands. A name such as `cluster` stands for all its subcommands, except
# for those that ON_DATA lists.
SAME_AT_ALL_SHARDS = "acl command config function module"
TESTED_SEPARATELY = """client import info script session wait waitaof publish spublish pubsub subscribe psubscribe
    ssubscribe unsubscribe punsubscribe sunsubscribe"""
# These commands are tested with shards in search_test.py and clients/indexes_test.py.
ON_INDEXES = """ft._aliasaddifnx ft._aliasdelifx ft._alterifnx ft._createifnx ft._definitions ft._dropindexifx
    ft._list ft.aggregate ft.aliasadd ft.aliasdel ft.aliasupdate ft.alter ft.create ft.cursor ft.dropindex ft.info
    ft.search ft.tagvals"""
OF_THE_CONNECTION = "asking auth discard echo exec hello multi ping quit readonly readwrite reset select unwatch"
OF_THE_NODE = """bgrewriteaof bgsave cluster debug ft.config lastsave latency lolwut memory monitor raft role save shard
    shutdown slowlog time"""

WRAPPINGS = {
    "transaction": lambda client, words: exec_one(client, words),
    "once": lambda client, words: client.do("ONCE", client.must("SESSION", "OPEN"), 1, *words),
    "script": lambda client, words: client.do("EVAL", CALL, 0, *words),
    "reading script": lambda client, words: client.do("EVAL_RO", CALL, 0, *words),
    "function": lambda client, words: client.do("FCALL", "any", 0, *words),
    "script in a transaction": lambda client, words: exec_one(client, ["EVAL", CALL, 0, *words]),
}


def exec_one(client, words):
    reply = client.do_all(["MULTI", words, "EXEC"])[-1]
    return reply if isinstance(reply, Error) else reply[0]


def alone(client, words):
    reply = client.must(*words)
    while words[0] == "scan" and reply[0] != "0":
        cursor, found = client.must("scan", reply[0], *words[2:])
        reply = [cursor, reply[1] + found]
    return reply


def at_shard_port(shard):
    return shard[1].connect(port=shard[1].ports["shard"])


class TheCommandTable:
    def test_EachCommandWithoutKeys_HasAKnownScope(self, store):
        """Fails if a keyless command is in none of the lists at the top of this file.

        Commands with keys need no entry, because tests/differential covers their forwarding.
        """
        rows = [row for top in store[2][1].ask("COMMAND") for row in top[9] or [top]]
        keyless = {row[0] for row in rows if not row[3] and "movablekeys" not in row[2] and "|help" not in row[0]}
        others = " ".join([SAME_AT_ALL_SHARDS, TESTED_SEPARATELY, ON_INDEXES, OF_THE_CONNECTION, OF_THE_NODE]).split()
        on_data = {line.split()[0] for line in ON_DATA}
        assert on_data <= keyless
        assert {name for name in keyless - on_data if name.partition("|")[0] not in others} == set()

    @pytest.mark.parametrize("database", [0, 1])
    def test_CommandOnData_ActsAsInOneClusterOrIsRefused(self, holdfast, cleanup, store, keys, database):
        single = cleanup.enter_context(Cluster(holdfast, 1))
        ours, theirs = store[2][1].connect(), single[1].connect()
        ours.must("CLUSTER", "NODES")
        for client in (ours, theirs):
            client.must("FUNCTION", "LOAD", LIBRARY)

        def outcome(client, way, words):
            client.must_all(["FLUSHALL", "SELECT 0", ["SET", keys[3], 0], "SELECT 1", ["SET", keys[3], 1],
                             ["SELECT", database]])
            return way(client, words), client.must_all(["SELECT 0", "KEYS *", "SELECT 1", "KEYS *"])

        untouched = outcome(theirs, alone, ["ping"])[1]
        for line in ON_DATA:
            words = line.replace("|", " ").replace("SLOT", str(key_slot(keys[3].encode()))).split()
            assert outcome(ours, alone, words) == outcome(theirs, alone, words), line
            for name, way in WRAPPINGS.items():
                reply, left = outcome(ours, way, words)
                wanted = (reply, untouched) if isinstance(reply, Error) else outcome(theirs, way, words)
                assert (reply, left) == wanted, f"{line} in a {name}"

    def test_FeedList_HasAllShardsInAnyDatabase(self, store, keys):
        for key in keys.values():
            store[1][1].connect().must("FEED", "CREATE", f"{{{key}}}feed", f"{{{key}}}:")
        assert [len(store[2][1].ask("FEED", "LIST", db=database)) for database in (0, 1)] == [3, 3]

    def test_Info_ListsAllDatabasesWhileTheirShardIsDown(self, store, keys):
        store[2][1].connect().must_all([["SET", keys[2], 1], ["SET", keys[3], 1], "SELECT 5", "SET k 1"])
        assert list(store[1][1].info("keyspace")) == ["db0", "db5"]
        store[1].kill()
        listed = store[2][1].info("keyspace")
        assert (listed["db0"][:7], listed["db5"][:7]) == ("keys=1,", "keys=0,")
        assert list(at_shard_port(store[2]).info("keyspace")) == ["db0"]

    def test_PlainInfo_ListsNoEmptyDatabase(self, store, keys):
        """Datadog's Redis integration divides by the key count of each listed database, so the count must not be 0."""
        store[2][1].connect().must("SET", keys[2], 1)
        for sections in ([], ["all"]):
            assert [[name for name in store[shard][1].info(*sections) if name.startswith("db")]
                    for shard in (1, 2, 3)] == [[], ["db0"], []]

    def test_Session_IsDescribedAndClosedAtAllShards(self, store, keys):
        client = store[2][1].connect()
        session = client.must("SESSION", "OPEN")
        client.must_all([["ONCE", session, number, "INCR", key] for number, key in keys.items()])
        assert client.must("SESSION", "INFO", session)[4:6] == ["replies", 3]
        assert at_shard_port(store[2]).must("SESSION", "INFO", session)[4:6] == ["replies", 1]
        far = client.must("SESSION", "OPEN", keys[3])
        client.must("SESSION", "CLOSE", far)
        assert client.do("ONCE", far, 1, "INCR", keys[3]).startswith("NOSESSION")
        assert client.do("SESSION", "CLOSE", far).startswith("NOSESSION")

    def test_Wait_CountsTheShardThatHasTheWrite(self, new_store):
        store = new_store(1, 3)
        store.new_shard(2).start()
        client = store.join()[1].leader().connect()
        assert client.must_all([["SET", store.key_of(1), 1], "WAIT 2 0"])[1] == 2
        assert client.must_all([["SET", store.key_of(2), 1], "WAIT 2 0", "WAITAOF 1 2 0"])[1:] == [0, [1, 0]]

    def test_ImportEnd_NeedsAChosenShard(self, store):
        assert "only one shard" in store[2][1].ask("IMPORT", "END")
        assert at_shard_port(store[2]).do("IMPORT", "END") == 0


class Scripts:
    @pytest.fixture
    def filled(self, store):
        store[1][1].connect().must_all([("SET", f"item{number}", 1) for number in range(60)])
        return store

    def test_SearchAtListen_NeedsAHashTag(self, store, keys):
        client, tag = store[1][1].connect(), f"{{{keys[3]}}}"
        client.must("MSET", tag + "a", 1, tag + "b", 2)
        for pattern in ("*", "{*}a", "?" + tag):
            hidden = "redis.call('del', KEYS[1]) redis.pcall('keys', ARGV[1])"
            assert "covers all shards" in client.do("EVAL", hidden, 1, tag + "a", pattern)
        assert client.must("EVAL", CALL, 0, "scan", 0, "match", tag + "a*", "count", 1000) == ["0", [tag + "a"]]
        assert client.must("EVAL", SWEEP, 0, tag + "*") == 2

    def test_ChosenShard_OffersAllItsSlots(self, filled):
        chosen = filled[3][1].connect()
        chosen.must("SHARD", "ONLY")
        assert chosen.do("EVAL", "#!lua\n" + SWEEP, 0, "*").startswith("CROSSSLOT")
        assert sum([at_shard_port(filled[1]).must("EVAL", SWEEP, 0, "*"),
                    exec_one(at_shard_port(filled[2]), ["EVAL", SWEEP, 0, "*"]),
                    chosen.must("EVAL", "#!lua flags=allow-cross-slot-keys\n" + SWEEP, 0, "*")]) == 60

    def test_KeyOfAnotherShard_UndoesTheScript(self, store, keys):
        client, script = at_shard_port(store[1]), "for _, key in ipairs(ARGV) do redis.call('set', key, 1) end"
        assert client.do("EVAL", script, 0, keys[1], keys[2]).startswith("CROSSSLOT")
        assert client.do("EVAL", script, 0, keys[2]).startswith("MOVED")
        assert client.do("EVAL", script, 2, keys[1], store.key_of(1, "other")).startswith("CROSSSLOT")
        assert store[1][1].ask("DBSIZE") == 0

    def test_RecordedReply_MovesWithAnyOfItsSlots(self, store, keys):
        client, other = at_shard_port(store[1]), store.key_of(1, "other")
        script = "return redis.call('incr', ARGV[1]) + redis.call('incr', ARGV[2])"
        request = ["ONCE", client.must("SESSION", "OPEN"), 1, "EVAL", script, 0, keys[1], other]
        assert client.must(*request) == 2
        store.move(key_slot(other.encode()), 2)
        assert [client.must(*request), at_shard_port(store[2]).must(*request)] == [2, 2]

    def test_SlotsMove_EachRunIsWholeOrRefused(self, filled):
        client, counts = at_shard_port(filled[1]), {f"item{number}": 1 for number in range(60)}
        script = "local all = redis.call('keys', '*') for _, k in ipairs(all) do redis.call('incr', k) end return all"

        def count():
            reply = client.do("EVAL", script, 0)
            assert not isinstance(reply, Error) or reply.startswith("TRYAGAIN")
            for key in [] if isinstance(reply, Error) else reply:
                counts[key] += 1

        with repeating(count, 0.002):
            for shard in (2, 1):
                filled.move("0-3000", shard)
        assert {key: int(filled[3][1].ask("GET", key)) for key in counts} == counts


class Advice:
    def test_CrossSlot_SaysWhetherSplittingHelps(self, store, keys):
        client = store[2][1].connect()
        assert "cross-slot-commands split would serve" in client.do("MGET", keys[1], keys[3])
        assert "does not help" in client.do("RENAME", keys[1], keys[3])
        assert "does not help" in client.do_all(["MULTI", ["DEL", keys[1], keys[3]], "EXEC"])[1]

    def test_SecondShard_IsAddedOnceTheRequestsAreSplit(self, new_store):
        store = new_store(2)
        store[1][1].connect().must("MGET", "a", "b")
        wait_until("the advice", lambda: "cross-slot-commands" in store.tool.run("doctor").stdout)
        assert "each slot: MGET 'a' 'b'" in store.tool.run("shard", "add", store[2].endpoints).stderr
        store[1][1].connect().must("CONFIG", "SET", "cross-slot-commands", "split")
        wait_until("its end", lambda: "cross-slot-commands" not in store.tool.run("doctor").stdout)
        assert store.join()[2][1].ask("MGET", "a", "b") == [None, None]

    def test_AtomicRequests_StopASecondShardInSpiteOfSplit(self, new_store):
        store = new_store(2, options=["--cross-slot-commands=split"])
        store[1][1].connect().must_all(["DEL a b", "SUNION a b", "MULTI", "DBSIZE", "EXEC"])
        wait_until("the advice", lambda: "DBSIZE" in store.tool.run("doctor").stdout)
        refusal = store.tool.run("shard", "add", store[2].endpoints).stderr
        assert "stays whole: SUNION 'a' 'b', MULTI with DBSIZE" in refusal and "DEL" not in refusal


def test_Ipv6Address_IsWrittenAsInRedisCluster(store, keys):
    node, port = store[2][1], store[2][1].ports["shard"]
    node.stop()
    node.start(f"--advertise-shard=[::1]:{port}")
    wait_until("the new address", lambda: f" ::1:{port}@" in store[1][1].ask("CLUSTER", "NODES"))
    assert at_shard_port(store[1]).do("GET", keys[2]).endswith(f" ::1:{port}")
    as_clerk = store[1][1].connect().do_all(["RAFT ID", "CLUSTER SLOTS", ["GET", keys[2]]])
    assert as_clerk[-1].endswith(f" [::1]:{port}")
