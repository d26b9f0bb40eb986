"""Tests that the features common to all key types also work for JSON documents and Bloom filters."""

import json
import subprocess

from backup.commands import Commands
from clients.steps import fills_one_shard, subscribe
from harness import wait_until
from harness.marks import not_in, started_with
from monitoring.doctor import keeper
from monitoring.watching import get

DOCUMENT, FILTER = KEYS = "{k}:document", "{k}:filter"
CREATE = [["JSON.SET", DOCUMENT, "$", '{"n":0}'], ["BF.ADD", FILTER, "first"]]
CHANGE = [["JSON.NUMINCRBY", DOCUMENT, "$.n", 1], ["BF.ADD", FILTER, "second"]]
# These commands make the values so large that a snapshot has to split them.
ENLARGE = [["JSON.SET", DOCUMENT, "$.rows", json.dumps([f"{n:0300}" for n in range(1000)])], ["DEL", FILTER],
           ["BF.INSERT", FILTER, "CAPACITY", 20, "EXPANSION", 20000, "ITEMS", *range(200)]]
SCRIPT = "local n, new = redis.call('json.numincrby', KEYS[1], '.n', 1), redis.call('bf.add', KEYS[2], ARGV[1]) "


def dumps(server):
    return [server.ask("DUMP", key, binary=True) for key in KEYS]


def test_CommandsForAllTypes_CopyRenameAndExpireThem(shape):
    client = shape.connect()
    client.must_all(CREATE)
    assert sorted(module[1] for module in client.must("MODULE", "LIST")) == ["ReJSON", "bf", "search"]
    for key, kind, change in zip(KEYS, ("ReJSON-RL", "MBbloom--"), CHANGE):
        assert list(shape.redis().scan_iter(count=100000, _type=kind)) == [key]
        payload = client.must("DUMP", key)
        client.must_all([["COPY", key, "{k}copy"], ["EXPIRE", key, 9999], change, "RENAME {k}copy {k}renamed",
                         ["RESTORE", "{k}restored", 0, payload, "REPLACE"]])
        shape.await_move()
        assert client.do_all(["DUMP {k}renamed", "DUMP {k}restored", f"TYPE {key}"]) == [payload, payload, kind]
        assert client.do("DUMP", key) != payload
        assert client.do("TTL", key) > 0 and client.do("MEMORY", "USAGE", key) > 0
        for command in ("GET", "HLEN", "LPOP", "SORT", "SUNION", "PFCOUNT", "XLEN"):
            assert client.do(command, key).startswith("WRONGTYPE")
        client.must_all([["PEXPIRE", key, 1], "SET {k}renamed text", "UNLINK {k}restored"])
        wait_until("the key expires", lambda: client.do("EXISTS", key) == 0)
    assert client.do_all([["JSON.GET", DOCUMENT], ["BF.EXISTS", FILTER, "first"]]) == [None, 0]


def test_TransactionsAndScripts_AreWatchedAndUndone(shape):
    client = shape.connect()
    assert client.must_all(["MULTI", *CREATE, "EXEC"])[-1] == ["OK", 1]
    for key, change in zip(KEYS, CHANGE):
        client.must("WATCH", key)
        shape.connect().must(*change)
        assert client.must_all(["MULTI", ["DEL", key], "EXEC"])[-1] is None
    shape.await_move()
    for n, is_new in (("2", 1), ("3", 0)):
        assert client.do("EVAL", SCRIPT + "return {n, new}", 2, *KEYS, "third") == [n, is_new]
    before = dumps(shape)
    client.must("CONFIG", "SET", "max-work-ms", 20)
    endless = ["EVAL", SCRIPT + "while true do end", 2, *KEYS, "fourth"]
    assert "max-work-ms" in client.do(*endless)
    assert client.do_all(["MULTI", *ENLARGE, endless, "EXEC"])[-1].startswith("EXECABORT")
    assert "read-only" in client.do("EVAL_RO", *endless[1:])
    assert dumps(shape) == before


def test_Permissions_FollowCategoriesAndKeys(shape):
    shape.connect().must_all(CREATE)
    commands = [["JSON.GET", DOCUMENT], ["BF.EXISTS", FILTER, "a"], *CHANGE, ["JSON.MGET", DOCUMENT, "{k}secret", "$"],
                ["JSON.MSET", DOCUMENT, "$.n", 1, "{k}secret", "$", 1]]
    for rules, allowed in (("~* +@json", "JSON.GET JSON.NUMINCRBY JSON.MGET JSON.MSET"),
                           ("~* +@bloom -@write", "BF.EXISTS"), ("~* +@all -@json -bf.exists", "BF.ADD"),
                           ("%R~* +@all", "JSON.GET BF.EXISTS JSON.MGET"),
                           ("~{k}:* +@read +@write", "JSON.GET BF.EXISTS JSON.NUMINCRBY BF.ADD")):
        assert shape.ask("ACL", "SETUSER", "app", "reset", "on", ">pw", *rules.split()) == "OK"
        replies = shape.connect(username="app", password="pw").do_all(commands)
        assert [words[0] for words, reply in zip(commands, replies) if "NOPERM" not in str(reply)] == allowed.split()


def test_FeedsEventsAndWatch_NameTheCommand(shape):
    client = shape.connect()
    client.must_all(["FEED CREATE {k}feed {k}: VALUES 100", "CONFIG SET notify-keyspace-events Kd"])
    events = subscribe(shape.entry, "PSUBSCRIBE", "__keyspace@0__:*")
    client.must_all([*CREATE, CREATE[1], [*CREATE[0], "NX"], *CHANGE])
    names = ["json.set", "bf.add", "json.numincrby", "bf.add"]
    assert sorted(events.read()[3] for _ in names) == sorted(names)
    shape.await_move()
    entries = [dict(zip(words[::2], words[1::2])) for _, words in client.must("XRANGE", "{k}feed", "-", "+")]
    assert [(entry["event"], entry["type"]) for entry in entries] == list(zip(names, ["ReJSON-RL", "MBbloom--"] * 2))
    assert not any("value" in entry for entry in entries)
    with shape.tool.start("watch", "{k}:", "--json", stdout=subprocess.PIPE) as watch, watch.popen.stdout as lines:
        assert [json.loads(lines.readline()).get("value") for _ in KEYS] == ['{"n":1}', None]


def test_Cache_EvictsThemByTheirSizes(shape):
    client = shape.connect()
    client.must_all([["CONFIG", "SET", "caches", "prefix={k}j budget=50kb, prefix={k}b budget=50kb"], *CREATE])
    for n in range(20):
        client.must_all([["JSON.SET", f"{{k}}j{n}", "$", json.dumps("x" * 10000)], f"BF.RESERVE {{k}}b{n} 0.01 7500"])
    shape.await_move()
    wait_until("the budgets hold", lambda: all(
        0 < client.do("EXISTS", *(f"{{k}}{kind}{n}" for n in range(20))) <= 5 for kind in "jb"))
    assert client.do("EXISTS", *KEYS) == 2


@fills_one_shard
@started_with("--maxmemory=200mb")
def test_MemoryLimit_RefusesGrowthButNoDeletion(shape):
    client = shape.connect()
    client.must_all(CREATE)
    assert client.do("BF.RESERVE", "huge", 0.01, 300_000_000).startswith("OOM")
    for node in shape.nodes:
        node.ask("CONFIG", "SET", "maxmemory", 1)
    for command in (ENLARGE[0], ["BF.ADD", "new", "a"]):
        assert client.do(*command).startswith("OOM")
    assert client.do_all([["JSON.GET", DOCUMENT], ["JSON.DEL", DOCUMENT], "DBSIZE"]) == ['{"n":0}', 1, 1]


@started_with(listeners=["http"])
def test_Page_ListsThemAmongTheLargestKeys(shape):
    shape.connect().must_all([*CREATE, *ENLARGE])
    shape.await_move()
    with shape.at_rest():
        node = keeper(shape)
        rows = wait_until("a survey", lambda: json.loads(get(node, "/keys")[1])["largest"])
    assert [(row["type"], row["bytes"] // 100_000) for row in rows] == [("MBbloom--", 6), ("ReJSON-RL", 3)]


@not_in("moving", reason="the test kills all nodes of the shard that has the keys")
def test_SnapshotAndLog_HaveThemAfterAKill(shape):
    shape.connect().must_all([*CREATE, *ENLARGE])
    shape.cluster.tool.must("snapshot")
    shape.connect().must_all(CHANGE)
    before = dumps(shape)
    shape.cluster.kill()
    shape.start()
    for node in shape.cluster:
        node.await_answer("EXISTS", *KEYS)
        assert dumps(node) == before


def test_Backup_HasThem(shape, holdfast, cleanup, tmp_path):
    shape.connect().must_all([*CREATE, *ENLARGE])
    before = dumps(shape)
    shape.await_move()
    shape.tool.must("backup", backup := tmp_path / "backup")
    commands = Commands(holdfast, cleanup)
    assert commands.keys_in(None, backup) == 2
    assert dumps(commands.restored(shape, backup, nodes=1)) == before
