"""The data that tests/releases/record stores, and the questions by which it is recognized."""

import re

from harness import Client, Node, Store, wait_until, wire

Command = list[str]  # each character stands for one byte

YEAR_2100_MS = "4102444800000"
# A string from DUMP of Valkey 9, with version 80. The first release refused it.
NEWER_DUMP = "\x00\x01vP\x00\x5e\x22\x07\x23\x87\x6a\xed\x3a"
TAGS = ("{b}", "{a}")  # of shards 1 and 2
MOVING = range(4096)  # the slots that go from shard 1 to shard 2; they include the first tag
PHASES = {"copying": ("start", "stage"), "released": ("release", "seal")}  # see move_entries()


def move_entries(store: Store) -> tuple[str, ...]:
    """Returns the last entry of a move in the log of each shard. A freeze may be refused, and does not count."""
    pattern = r"\|move-(start|release|abort|done|begin|stage|seal|activate|drop)"
    return tuple("".join(re.findall(pattern, store.program.must("log", node.data))[-1:]) for node in store.nodes)


def as_bytes(command: Command) -> list[bytes]:
    return [word.encode("latin-1") for word in command]


def answers(node: Node, questions: list[Command]) -> list[list]:
    """Returns each question with the bytes of its reply."""
    with wire.Connection(node.port) as connection:
        return [[question, connection.ask(*as_bytes(question)).decode("latin-1")] for question in questions]


def send(node: Client, commands: list[Command]) -> None:
    for command in commands:
        node.must(*as_bytes(command))


def split(*lines: str) -> list[Command]:
    return [line.split(" ") for line in lines]


def write_strings(node: Client, part: int) -> None:
    """Each part adds keys, and changes those of the parts before."""
    send(node, [["SET", f"key:{part}:{number}", f"value {number} " * 40] for number in range(8)])
    send(node, [["SET", f"binary:{part}\x00\xff", "\r\n\x00\xfe"], ["SET", f"empty:{part}", ""]])
    send(node, split(f"SET expiring:{part} v PXAT {YEAR_2100_MS}", f"SET expired:{part} v PXAT 1",
                     f"APPEND appended {part}", "INCR counter", "INCRBYFLOAT float 0.1",
                     "SETBIT bits 9 1", "BITFIELD bits SET u4 0 0", f"DEL key:{part - 1}:0",
                     f"SET brief:{part} v PX 1", "WATCH missing",
                     "MULTI", f"COPY key:{part}:1 copy REPLACE", f"RENAME key:{part}:2 renamed", "EXEC"))
    wait_until("an expiry", lambda: not node.must("EXISTS", f"brief:{part}"))


def write_what_has_changed(node: Client) -> None:
    """Commands that the first release executed in another way than any later one."""
    node.do(*as_bytes(["RESTORE", "restored", "0", NEWER_DUMP]))
    send(node, split("SET taken v", "SETRANGE large 8000000 x", "MULTI", *["GET large"] * 9, "GETDEL taken"))
    node.do("EXEC")
    send(node, split("DEL large"))


def write_in_session(node: Client) -> list[Command]:
    """Returns the requests, whose replies the session keeps."""
    session = node.must("SESSION", "OPEN")
    requests = split(f"ONCE {session} 1 INCR counter", f"ONCE {session} 2 APPEND appended !",
                     "MULTI", "INCR counter", "MEMORY USAGE counter", "RANDOMKEY", "RANDOMKEY",
                     "SCAN 0 COUNT 1000 TYPE ", f"ONCE {session} 3 EXEC")
    send(node, requests)
    return requests


def write_other_types(node: Client) -> list[Command]:
    """Returns the questions about what it has written."""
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
    """Returns the questions about a document, a filter, an index and its alias."""
    send(node, split("FT.CREATE lamps ON JSON PREFIX 1 lamp: SCHEMA $.name AS name TEXT", "FT.ALIASADD stock lamps",
                     'JSON.SET lamp:1 $ {"name":"reading","watts":7.5}', "BF.RESERVE sold 0.01 2",
                     "BF.MADD sold a b c"))
    return split("JSON.GET lamp:1", "BF.MEXISTS sold a b c d", "FT._DEFINITIONS", "FT.SEARCH stock read")


def write_feed_and_cache(node: Client) -> list[Command]:
    """Returns the questions about them."""
    pages = [f"page:{number}" for number in range(12)]
    send(node, split("SELECT 1", "FEED CREATE changes config: VALUES 100", "SET config:color blue",
                     "HSET config:sizes small 1", "DEL config:color",
                     "FEED CREATE bounded note: MAXBYTES 1024 VALUES 400",
                     *(f"SET note:{number} {'n' * 300}" for number in range(8))))
    send(node, [["CONFIG", "SET", "caches", "db=1 prefix=page: budget=2kb policy=lfu"],
                *(["SET", page, "text " * 60] for page in pages)])
    wait_until("an eviction", lambda: node.must("EXISTS", *pages) < len(pages))
    # With this budget, no version has a reason to evict the remaining pages.
    send(node, [["CONFIG", "SET", "caches", "db=1 prefix=page: budget=1mb policy=lfu"], ["SELECT", "0"]])
    return split("CONFIG GET caches", "SELECT 1", "XRANGE changes 1 3", *(f"STRLEN {page}" for page in pages),
                 "XRANGE bounded 1 8", "SELECT 0")


def write_in_slot(node: Client, tag: str) -> list[Command]:
    """Writes what moves along with a slot, and returns the questions about it."""
    session = node.must("SESSION", "OPEN")
    requests = split(f"ONCE {session} 1 INCR {tag}counter", "MULTI", f"RPUSH {tag}list a b", f"ONCE {session} 2 EXEC")
    send(node, split(f"FEED CREATE {tag}changes {tag}config: VALUES 100", f"SET {tag}config:color blue",
                     *(f"SET {tag}key:{number} {number} PXAT {YEAR_2100_MS}" for number in range(8)),
                     "PUBLISH news text", f"SPUBLISH {tag}news text") + requests)
    return requests + split(f"LRANGE {tag}list 0 -1", f"XRANGE {tag}changes 1 2")


def questions_about_keys(node: Client, left_out: str) -> list[Command]:
    keys = sorted(key.decode("latin-1") for key in node.must("KEYS", "*"))
    return [["DBSIZE"]] + [[name, key] for key in keys if key != left_out
                           for name in ("MGET", "PEXPIRETIME", "REVISION")]
