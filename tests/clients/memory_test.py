"""Tests memory limits, eviction, expiry and blocking commands on real servers, without measuring durations."""

import pytest

from clients.steps import executing_node, fills_one_shard, refused, total
from harness import Cluster, Error, Node, wait_until
from harness.marks import fills_memory, not_in, shapeless, started_with

MIB = 1 << 20
RUNAWAY = "local text, all = ('x'):rep(1e5), {} while true do all[#all + 1] = text .. #all end"

counts_log_entries = not_in("moving", reason="it counts the entries of a log, to which moves add their own")


def write_keys(client, prefix, count, size):
    """Writes `count` keys of `size` bytes each, and returns how many writes were accepted."""
    script = "return redis.call('set', KEYS[1], ('v'):rep(ARGV[1]))"
    accepted = 0
    for first in range(0, count, 100):
        pipeline = client.pipeline(transaction=False)
        for number in range(first, min(first + 100, count)):
            pipeline.eval(script, 1, f"{prefix}{number}", size)
        accepted += pipeline.execute(raise_on_error=False).count("OK")
    return accepted


def used_memory(node):
    return int(node.info("memory")["used_memory"])


def await_newest_rules(node):
    wait_until("the newest rules", lambda: node.ask("EVAL", "return redis.REDIS_VERSION", 0) == "7.4.0")


@pytest.fixture
def start_node(holdfast, cleanup):
    def start(*options, **setup):
        [node] = cleanup.enter_context(Cluster(holdfast, 1, options, **setup))
        await_newest_rules(node)
        return node

    return start


@fills_one_shard
@started_with(sizes=(1, 1, 1))
class Limits:
    @started_with("--maxmemory=32mb")
    def test_SmallMaxmemory_IsMostlyForTheData(self, shape):
        assert write_keys(shape.redis(), "page:", 3300, 10_000) > 2600
        # Poll, because on a slow machine a snapshot may be in progress, and its buffers count as used memory.
        wait_until("the memory to be near its limit", lambda: used_memory(executing_node(shape)) < 34 * MIB)

    @started_with("--maxmemory=32mb", "--maxmemory-policy=volatile-lru")
    def test_VolatilePolicy_KeepsALockWhileTheDataFits(self, shape):
        client = shape.redis()
        assert write_keys(client, "lasting:", 2950, 10_000) == 2950
        for attempt in range(20):
            assert bool(client.set("lock", attempt, nx=True, ex=600)) == (attempt == 0)
        assert total(shape, "evicted_keys") == 0

    @started_with("--memory-limit=256mb", "--request-timeout=10m")
    @fills_memory
    def test_MemoryLimit_HoldsAgainstScriptsRepliesAndUndo(self, shape):
        client = shape.redis()
        settings = client.config_get("max*")
        assert (settings["maxmemory"], settings["max-value-bytes"]) == (str(80 * MIB), str(4 * MIB))
        assert write_keys(client, "{k}", 100, MIB - 100) < 80
        rewrite = "for i = 0, 60 do redis.call('set', '{k}' .. i, ('w'):rep(2 ^ 20 - 100)) end"
        for command, error in ((("EVAL", RUNAWAY, 1, "k"), "memory-limit"),
                               (("EVAL_RO", RUNAWAY, 1, "k"), "memory-limit"),
                               (("EVAL", rewrite, 0), "maxmemory"), (("MGET", *["{k}0"] * 300), "reply"),
                               (("CONFIG", "SET", "maxmemory", "200mb"), "at most 80mb")):
            with refused(error):
                client.execute_command(*command)
        for reader in [shape.connect() for _ in range(100)]:
            reader.send("MGET", *(f"{{k}}{number}" for number in range(1, 8)))
        wait_until("slow readers to be closed", lambda: total(shape, "evicted_clients") > 50)
        assert max(node.resident_bytes(peak=True) for node in shape.nodes) < 256 * MIB

    @started_with("--maxmemory=32mb", "--maxmemory-policy=allkeys-lru")
    def test_BuffersOfAFollower_EvictNothing(self, shape):
        leader = shape.cluster.leader().redis()
        assert write_keys(leader, "{k}", 13, 2 * MIB - 100) == 13
        for _ in range(10):
            shape.connect().send("MGET", *(f"{{k}}{number}" for number in range(1, 7)))
        wait_until("the buffers to fill", lambda: used_memory(shape.entry) > 64 * MIB)
        assert write_keys(shape.redis(), "small", 500, 10) == 500
        assert leader.dbsize() == 513


@shapeless("it concerns how one process counts and frees its memory, whatever way the requests take")
class OneProcess:
    def test_ManyPatterns_StayUntilTheDataNeedsTheirMemory(self, start_node):
        node = start_node("--memory-limit=256mb")
        gateway = node.connect()
        for number in range(6000):  # these subscriptions need twice as much memory as maxmemory-clients allows
            assert gateway.do("PSUBSCRIBE", f"device:{number}:*")[2] == number + 1
        assert write_keys(node.redis(), "early", 10, MIB - 100) == 10
        assert node.ask("PUBLISH", "device:5999:up", "1") == 1
        assert gateway.read()[0] == "pmessage"
        writer = node.connect()
        for number in range(42):
            writer.must("SET", f"late{number}", "v" * (MIB - 100))
        wait_until("the subscriber is closed", lambda: node.info("stats")["evicted_clients"] == "1")

    def test_AfterARestart_TheSizeOfTheStoreIsKnownAtOnce(self, start_node):
        node = start_node("--maxmemory=32mb", "--maxmemory-policy=allkeys-lru")
        node.redis().eval("for i = 1, 300000 do redis.call('set', i, 'v') end", 0)
        node.connect().must("RAFT", "SNAPSHOT")
        node.kill()
        node.start()
        node.await_answer("EXISTS", "k")
        client = node.redis()
        for batch in range(8):
            assert write_keys(client, f"page{batch}:", 30, 250_000) == 30
            assert client.info()["used_memory_data_estimate"] < 44 * MIB

    def test_ClientsOfTheSentinelPort_TakeNothingFromTheData(self, start_node):
        node = start_node("--maxmemory=12mb", listeners=["sentinel"])
        stranger = node.connect(port=node.ports["sentinel"])
        for number in range(1500):
            assert stranger.do("SUBSCRIBE", f"{number}:".ljust(3900, "x"))[0] == "subscribe"
        assert used_memory(node) > 12 * MIB
        assert node.ask("SET", "order", "paid") == "OK"

    def test_HashChangedDuringASnapshot_ItsOldVersionIsFreedWithoutAnotherWrite(self, start_node):
        node = start_node()
        client, other = node.redis(), node.connect()
        fill = "for i = 1, 10000 do redis.call('hset', 'h', i, ARGV[1]:rep(4000)) end"
        client.eval(fill, 0, "a")
        other.send("RAFT", "SNAPSHOT")
        client.eval(fill, 0, "b")
        assert not isinstance(other.read(), Error)
        wait_until("the memory of one version", lambda: used_memory(node) < 60 * MIB)

    def test_AfterChurn_ResidentMemoryComesBack(self, start_node, holdfast):
        node = start_node("--activedefrag=no")
        client = node.redis()
        for step in ("redis.call('set', i, ('v'):rep(300), 'ex', 9999)", "if i % 8 > 0 then redis.call('del', i) end"):
            for done in range(0, 300_000, 10_000):
                client.eval(f"for i = ARGV[1] + 1, ARGV[1] + 10000 do {step} end", 0, done)

        def excess_mib():
            return (node.resident_bytes() - 1.3 * used_memory(node)) / MIB

        assert excess_mib() > 60
        wait_until("the doctor to show it",
                   lambda: "unless activedefrag is no" in holdfast.run("doctor", "--endpoints", node.address).stdout)
        client.config_set("activedefrag", "yes")
        wait_until("the memory to come back", lambda: excess_mib() < 32)
        info = client.info()
        assert info["active_defrag_hits"] > 0 and info["total_active_defrag_time"] > 0
        assert 0 < info["used_memory_startup"] < info["used_memory"]
        assert client.mget(7, 8, 300000) == [None, "v" * 300, "v" * 300]


@shapeless("no server runs")
def test_MemoryLimit_NamesSettingsThatDoNotFit(holdfast, tmp_path):
    for options, code, text in ((["--memory-limit=auto"], 0, ""), (["--memory-limit=256"], 2, "at least 128mb"),
                                (["--memory-limit=1gb", "--maxmemory=1gb"], 2, "at most 457mb"),
                                (["--memory-limit=1gb", "--maxmemory-clients=1gb"], 2, "leaves no room")):
        node = Node(holdfast, tmp_path / "new", options=options)
        node.start("--check", "--id=")
        assert text in node.finish(code)


@counts_log_entries
def test_WaitsThatTimeOut_WriteNothing(shape):
    leader = shape.cluster.leader()
    shape.connect().must_all(["XGROUP CREATE stream group $ MKSTREAM", "XGROUP CREATECONSUMER stream group worker"])
    before = leader.status()["last_index"]
    for client in [leader.redis(), shape.redis()] * 10:
        assert client.brpop(["a", "{a}b"], 0.01) is None
        assert client.blmove("a", "{a}b", 0.01) is None
        assert client.bzpopmin("z", 0.01) is None
        assert not client.xreadgroup("group", "worker", {"stream": ">"}, block=10)
    # The 80 commands must not add a log entry each. A few entries are allowed, because nodes log their settings, and on
    # a slow machine XREADGROUP may log an update of the consumer's seen-time.
    assert leader.status()["last_index"] - before < 8


def test_Wait_SeesWhatAnotherNodeHasAcknowledged(shape):
    client, leader = shape.redis(), shape.cluster.leader().redis()
    for number in range(50):
        leader.rpush("jobs", number)
        assert client.blpop("jobs", 0.001) == ("jobs", str(number))
        leader.set(f"text{number}", "v")
        with refused("WRONGTYPE"):
            client.blpop(f"text{number}", 0)


def test_Read_NeverSeesAKeyThatIsDue(shape):
    client, leader = shape.redis(), shape.cluster.leader().redis()
    for _ in range(300):
        leader.set("brief", "v", px=2)
        # PTTL must go from a positive value straight to -2 (no such key). PTTL uses the leader's clock, so 0 would mean
        # that the key has expired but is still visible.
        while (left := client.pttl("brief")) != -2:
            assert left > 0


@counts_log_entries
def test_ExpiriesOfUnreadKeys_ShareEntries(shape):
    leader = shape.cluster.leader()
    shape.redis().eval("for i = 1, 1000 do redis.call('set', '{k}' .. i, 'v', 'px', 200 + i) end", 0)
    before = leader.status()["last_index"]
    wait_until("all keys to expire", lambda: all("keys=0," in line for line in leader.info("keyspace").values()))
    assert leader.status()["last_index"] - before < 40


@not_in("moving", reason="each move empties the caches of clients")
def test_ManyKeysExpire_CachesHearOfTheirOwnKeysOnly(shape):
    client, listener, reader = shape.redis(), shape.connect(), shape.connect()
    listener_id, _ = listener.must_all(["CLIENT ID", "SUBSCRIBE __redis__:invalidate"])
    reader.must("CLIENT", "TRACKING", "ON", "REDIRECT", listener_id)
    client.mset({"config": "blue", "{config}rate:5000": "1"})
    reader.must("MGET", "config")
    client.eval("for i = 1, 5000 do redis.call('set', '{config}rate:' .. i, 1, 'px', 1) end", 0)
    wait_until("the keys to expire", lambda: client.dbsize() == 1)
    client.set("config", "green")
    assert listener.read()[2] == ["config"]
