"""The data that tests/releases/record stores, and the commands ("questions") whose replies verify that data."""

import itertools
import json
import re

from harness import Client, Node, Store, wait_until, wire

Command = list[str]  # each character stands for one byte

YEAR_2100_MS = "4102444800000"
# A DUMP payload from Valkey 9, which has RDB version 80. RESTORE in the first release rejected it.
NEWER_DUMP = "\x00\x01vP\x00\x5e\x22\x07\x23\x87\x6a\xed\x3a"
TAGS = ("{b}", "{a}")  # hash tags that belong to shards 1 and 2
MOVING = range(4096)  # the slots that move from shard 1 to shard 2, including the slot of TAGS[0]
# Maps each recorded phase of a slot move to what move_entries() returns in that phase, for shards 1 and 2.
PHASES = {"copying": ("start", "stage"), "released": ("release", "seal")}


def move_entries(store: Store) -> tuple[str, ...]:
    """Returns how far a slot move has got at each shard, as the name of the last `|move-*` entry in its log.

    `|move-freeze` is ignored: that entry may be rejected when it is applied, so it proves no progress.
    """
    pattern = r"\|move-(start|release|abort|done|begin|stage|seal|activate|drop)"
    return tuple("".join(re.findall(pattern, store.program.must("log", node.data))[-1:]) for node in store.nodes)


def as_bytes(command: Command) -> list[bytes]:
    return [word.encode("latin-1") for word in command]


def answers(node: Node, questions: list[Command]) -> list[list]:
    """Sends each command in `questions`, and returns pairs of the command and its raw reply."""
    with wire.Connection(node.port) as connection:
        return [[question, connection.ask(*as_bytes(question)).decode("latin-1")] for question in questions]


def send(node: Client, commands: list[Command]) -> None:
    for command in commands:
        node.must(*as_bytes(command))


def split(*lines: str) -> list[Command]:
    return [line.split(" ") for line in lines]


def write_strings(node: Client, part: int) -> None:
    """Writes batch number `part` of the string keys. Each batch adds keys, and changes some keys of earlier batches."""
    send(node, [["SET", f"key:{part}:{number}", f"value {number} " * 40] for number in range(8)])
    send(node, [["SET", f"binary:{part}\x00\xff", "\r\n\x00\xfe"], ["SET", f"empty:{part}", ""]])
    send(node, split(f"SET expiring:{part} v PXAT {YEAR_2100_MS}", f"SET expired:{part} v PXAT 1",
                     f"APPEND appended {part}", "INCR counter", "INCRBYFLOAT float 0.1",
                     "SETBIT bits 9 1", "BITFIELD bits SET u4 0 0", f"DEL key:{part - 1}:0",
                     f"SET brief:{part} v PX 1", "WATCH missing",
                     "MULTI", f"COPY key:{part}:1 copy REPLACE", f"RENAME key:{part}:2 renamed", "EXEC"))
    wait_until("an expiry", lambda: not node.must("EXISTS", f"brief:{part}"))


def write_what_has_changed(node: Client) -> None:
    """Sends commands whose behavior changed after the first release, to test that old logs still replay the old way."""
    node.do(*as_bytes(["RESTORE", "restored", "0", NEWER_DUMP]))
    send(node, split("SET taken v", "SETRANGE large 8000000 x", "MULTI", *["GET large"] * 9, "GETDEL taken"))
    node.do("EXEC")
    send(node, split("DEL large"))


def write_in_session(node: Client) -> list[Command]:
    """Sends ONCE requests in a new session, which records their replies. Returns the requests."""
    session = node.must("SESSION", "OPEN")
    requests = split(f"ONCE {session} 1 INCR counter", f"ONCE {session} 2 APPEND appended !",
                     "MULTI", "INCR counter", "MEMORY USAGE counter", "RANDOMKEY", "RANDOMKEY",
                     "SCAN 0 COUNT 1000 TYPE ", f"ONCE {session} 3 EXEC",
                     f"ONCE {session} 4 JSON.NUMINCRBY lamp:1 $.watts 1")  # this reply differs in RESP2 and RESP3
    send(node, requests)
    return requests


def write_runaway(node: Client) -> list[Command]:
    """Calls an endless script with ONCE until it is throttled, and returns the request that was rejected.

    The session has recorded the error, so repeating that request gives the same reply even after the throttling has
    ended.
    """
    session = node.must("SESSION", "OPEN")
    send(node, [["CONFIG", "SET", "max-work-ms", "20"], ["EVAL", "for i = 1, 200000 do end", "1", "proven"]])
    requests = [["ONCE", str(session), str(number), "EVAL", "while true do end", "1", "runaway"]
                for number in range(1, 5)]
    errors = node.do_all(requests)
    assert ["throttled" in error for error in errors] == [False, False, False, True], errors
    return [requests[-1], ["CONFIG", "GET", "max-work-ms"]]


def write_other_types(node: Client) -> list[Command]:
    """Writes collections, a stream, a user and scripts. Returns the commands that verify them."""
    send(node, split("RPUSH list a b c", "HSET hash f 1 g 2", "SADD set 1 2 3", "ZADD sorted 1.5 a 2 b",
                     f"HPEXPIREAT hash {YEAR_2100_MS} FIELDS 1 f", "XADD stream 1-1 f v",
                     "XGROUP CREATE stream group 0", "XREADGROUP GROUP group reader STREAMS stream >",
                     "SELECT 1", "SET other v", "SELECT 0", "ACL SETUSER app on >secret ~app:* +get"))
    script = node.must("SCRIPT", "LOAD", "return 7").decode()
    send(node, [["EVAL", "return redis.call('SET', KEYS[1], 1 / 3)", "1", "scripted"],
                ["FUNCTION", "LOAD", "#!lua name=library\nredis.register_function('f', function() return 8 end)"]])
    return split("LRANGE list 0 -1", "HGETALL hash", "HPEXPIRETIME hash FIELDS 2 f g", "SMEMBERS set",
                 "ZRANGE sorted 0 -1 WITHSCORES", "XRANGE stream - +", "XPENDING stream group",
                 "SELECT 1", "GET other", "SELECT 0", "ACL LIST", f"EVALSHA {script} 0", "FCALL f 0")


def write_documents(node: Client) -> list[Command]:
    """Writes a document, filters, indexes with each field type, and an alias. Returns commands that verify them."""
    send(node, split("FT.CREATE lamps ON JSON PREFIX 1 lamp: SCHEMA $.name AS name TEXT", "FT.ALIASADD stock lamps",
                     'JSON.SET lamp:1 $ {"name":"reading","watts":7.5}', "BF.RESERVE sold 0.01 2",
                     "BF.MADD sold a b c", "BF.RESERVE fixed 0.001 10 NONSCALING", "BF.ADD fixed a",
                     "FT.CREATE shops PREFIX 1 shop: SCORE 0.5 STOPWORDS 1 old SCHEMA name TEXT WEIGHT 2 NOSTEM "
                     "kind TAG SEPARATOR ; CASESENSITIVE INDEXMISSING staff NUMERIC SORTABLE place GEO",
                     "FT.ALTER shops SCHEMA ADD taste VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2",
                     "HSET shop:1 name corner kind Food;Tea staff 3 place 8.5,47.4 taste AAAABBBB",
                     "HSET shop:2 name old staff 9 place 2.3,48.9 taste BBBBAAAA"))
    queries = ("corner", "old", "@kind:{Tea}", "ismissing(@kind)", "@staff:[5 10]", "@place:[8.5 47.4 1 km]",
               "*=>[KNN 1 @taste $near]")
    options = "NOCONTENT PARAMS 2 near BBBBAAAA DIALECT 2".split()
    return [*split("JSON.GET lamp:1", "BF.MEXISTS sold a b c d", "BF.INFO fixed", "BF.MEXISTS fixed a b",
                   "FT._DEFINITIONS", "FT.SEARCH stock read"),
            *(["FT.SEARCH", "shops", query, *options] for query in queries)]


def write_tuned_index(node: Client) -> list[Command]:
    """Creates an index with non-default options, and a JSON object from which a regex filter deletes some members.

    Returns the commands that verify them.
    """
    wide = {f"name{number}": {"kind": f"k{number}"} for number in range(300)}
    send(node, [*split("FT.CREATE houses PREFIX 1 house: LANGUAGE german NOOFFSETS NOFREQS SCHEMA "
                       "text TEXT WITHSUFFIXTRIE rank NUMERIC SORTABLE NOINDEX",
                       "HSET house:1 text Gebirge rank 2", "HSET house:2 text Gebirgen rank 1"),
                ["JSON.SET", "wide", "$", json.dumps(wide)], ["JSON.DEL", "wide", '$[?(@.kind =~ "^k1.*")]']])
    return split("FT.SEARCH houses gebirges SORTBY rank NOCONTENT", "JSON.OBJLEN wide", "JSON.GET wide $.name299")


def write_by_new_rules(node: Client) -> list[Command]:
    """Stores results that depend on rules 9: random choices, and a pattern with many alternatives.

    Returns the commands that verify them.
    """
    names = "|".join(f"k{number}" for number in range(200, 260))
    send(node, [["SADD", "lots", *map(str, range(50))], ["SPOP", "lots", "25"],
                ["EVAL", "return redis.call('SET', KEYS[1], math.random(1000000))", "1", "drawn"],
                ["JSON.DEL", "wide", f'$[?(@.kind =~ "^({names})$")]']])
    return split("SORT lots", "JSON.OBJLEN wide")


def write_feed_and_cache(node: Client) -> list[Command]:
    """Writes change feeds and overflows a cache. Returns the commands that verify them."""
    pages = [f"page:{number}" for number in range(12)]
    send(node, split("SELECT 1", "FEED CREATE changes config: VALUES 100", "SET config:color blue",
                     "HSET config:sizes small 1", "DEL config:color",
                     "FEED CREATE bounded note: MAXBYTES 1024 VALUES 400",
                     *(f"SET note:{number} {'n' * 300}" for number in range(8))))
    send(node, [["CONFIG", "SET", "caches", "db=1 prefix=page: budget=2kb policy=lfu"],
                *(["SET", page, "text " * 60] for page in pages)])
    wait_until("an eviction", lambda: node.must("EXISTS", *pages) < len(pages))
    # Raise the budget, so that no later version evicts the remaining pages when it opens the recorded data.
    send(node, [["CONFIG", "SET", "caches", "db=1 prefix=page: budget=1mb policy=lfu"], ["SELECT", "0"]])
    return split("CONFIG GET caches", "SELECT 1", "XRANGE changes 1 3", *(f"STRLEN {page}" for page in pages),
                 "XRANGE bounded 1 8", "SELECT 0")


def write_in_slot(node: Client, tag: str) -> list[Command]:
    """Writes keys, a feed and session replies, which all move with their slot. Returns commands that verify them."""
    session = node.must("SESSION", "OPEN")
    requests = split(f"ONCE {session} 1 INCR {tag}counter", "MULTI", f"RPUSH {tag}list a b", f"ONCE {session} 2 EXEC")
    send(node, split(f"FEED CREATE {tag}changes {tag}config: VALUES 100", f"SET {tag}config:color blue",
                     *(f"SET {tag}key:{number} {number} PXAT {YEAR_2100_MS}" for number in range(8)),
                     "PUBLISH news text", f"SPUBLISH {tag}news text") + requests)
    script = node.must("SCRIPT", "LOAD", "return redis.call('INCR', KEYS[1])").decode()
    send(node, split("MULTI", f"EVALSHA {script} 1 {tag}scripted", "EXEC"))
    return requests + split(f"LRANGE {tag}list 0 -1", f"XRANGE {tag}changes 1 2")


def write_for_all_shards(node: Client) -> list[Command]:
    """Creates an index and changes settings; both are copied to all shards. Returns commands that verify them."""
    send(node, split("CONFIG SET cross-slot-commands split", "CONFIG SET runaway-script-guard no",
                     "CONFIG SET read-mode local",
                     "FT.CREATE counts PREFIX 2 {a}count {b}count SCHEMA n NUMERIC", "FT.ALIASADD tally counts",
                     "HSET {a}count n 1", "HSET {b}count n 2"))
    return split("CONFIG GET cross-slot-commands", "CONFIG GET runaway-script-guard", "CONFIG GET read-mode",
                 "MGET {a}key:1 {b}key:2", "FT.SEARCH tally * SORTBY n")


def write_large_keys(node: Client, tag: str) -> list[Command]:
    """Writes a large key of each type, and returns the commands that verify the keys.

    If a key of this size changes during a slot move, the move sends only the change, and not the whole value again.
    """
    words = [f"{number:03}{'.' * 30}" for number in range(200)]
    pairs = [item for number, word in enumerate(words) for item in (str(number), word)]
    key = f"{tag}large:"
    send(node, [["SET", key + "string", "".join(words)], ["RPUSH", key + "list", *words], ["SADD", key + "set", *words],
                ["HSET", key + "hash", *pairs], ["ZADD", key + "sorted", *pairs], ["XADD", key + "stream", "1", *pairs],
                ["JSON.SET", key + "json", "$", json.dumps(words)], ["BF.RESERVE", key + "filter", "0.01", "5000"]])
    return split(f"LRANGE {key}list -2 -1", f"SMISMEMBER {key}set new {words[0]} {words[1]}", f"HMGET {key}hash 0 new",
                 f"ZRANGE {key}sorted 0 1", f"XLEN {key}stream", f"JSON.GET {key}json $[0:2]",
                 f"BF.MEXISTS {key}filter new other")


def change_large_keys(node: Client, tag: str) -> None:
    key = f"{tag}large:"
    node.must_all([f"SETRANGE {key}string 300 new", f"RPUSH {key}list new", f"SADD {key}set new",
                   f"SREM {key}set 000{'.' * 30}", f"HSET {key}hash new v", f"ZADD {key}sorted -1 new",
                   f"XADD {key}stream 2 new v", f'JSON.SET {key}json $[1] "new"', f"BF.ADD {key}filter new"])


def cold_keys(node: Node) -> int:
    return int(node.info("memory").get("cold_keys", 0))


def write_cold_values(node: Node) -> list[Command]:
    """Writes keys of each type until two of them are cold. Returns the commands that verify the keys.

    The node must have `cool-at-once`, with which it keeps a random quarter of the keys in memory.
    """
    text = "text" * 50
    writes_and_reads = {
        "string": (f"SET @ {text} PXAT {YEAR_2100_MS}", "STRLEN @"),
        "list": (f"RPUSH @ a {text} 3", "LRANGE @ 0 -1"),
        "set": (f"SADD @ a {text} 3", f"SMISMEMBER @ a {text} 3 new"),
        "hash": (f"HSET @ f {text} g 2", "HMGET @ f g new"),
        "sorted": (f"ZADD @ 1.5 {text} 2 b", "ZRANGE @ 0 -1 WITHSCORES"),
        "stream": (f"XADD @ 1-1 f {text}", "XRANGE @ - +"),
        "json": (f'JSON.SET @ $ {{"name":"{text}","watts":7.5}}', "JSON.GET @"),
        "filter": ("BF.MADD @ a b", "BF.MEXISTS @ a b new")}
    client, questions = node.connect(), []
    for kind, lines in writes_and_reads.items():
        before = cold_keys(node)
        for number in itertools.count():
            write, read = split(*(line.replace("@", f"cold:{kind}:{number}") for line in lines))
            send(client, [write, read])  # the node answers the read only when it has cooled the value
            questions.append(read)
            if number >= 3 and cold_keys(node) >= before + 2:
                break
    return questions


def change_cold_values(node: Client) -> None:
    """Changes the first key of each type of write_cold_values(), so that a replay of the log needs cold files."""
    send(node, split("APPEND cold:string:0 new", "RPUSH cold:list:0 new", "SADD cold:set:0 new",
                     "HSET cold:hash:0 new v", "ZADD cold:sorted:0 -1 new", "XADD cold:stream:0 2-1 new v",
                     "JSON.NUMINCRBY cold:json:0 $.watts 1", "BF.ADD cold:filter:0 new",
                     "RENAME cold:string:1 cold:renamed", "COPY cold:list:1 cold:copy", "DEL cold:set:1"))


def questions_about_keys(node: Client, left_out: str) -> list[Command]:
    keys = sorted(key.decode("latin-1") for key in node.must("KEYS", "*"))
    return [["DBSIZE"]] + [[name, key] for key in keys if key != left_out
                           for name in ("MGET", "PEXPIRETIME", "REVISION")]
