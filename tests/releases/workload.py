"""The data that tests/releases/record stores, and the questions by which it is recognized."""

from cluster import wait_until
from wire import Connection, parse

Command = list[str]  # each character stands for one byte

YEAR_2100_MS = "4102444800000"
# A string from DUMP of Valkey 9, with version 80. The first release refused it.
NEWER_DUMP = "\x00\x01vP\x00\x5e\x22\x07\x23\x87\x6a\xed\x3a"


def ask(node: Connection, command: Command) -> str:
    return node.ask(*(word.encode("latin-1") for word in command)).decode("latin-1")


def send(node: Connection, commands: list[Command]) -> None:
    for command in commands:
        reply = ask(node, command)
        assert not reply.startswith("-"), f"{command}: {reply}"


def split(*lines: str) -> list[Command]:
    return [line.split(" ") for line in lines]


def knows(node: Connection, name: str) -> bool:
    return bool(parse(node.ask("COMMAND", "INFO", name))[0])


def write_strings(node: Connection, part: int) -> None:
    """Each part adds keys, and changes those of the parts before."""
    send(node, [["SET", f"key:{part}:{number}", f"value {number} " * 40] for number in range(8)])
    send(node, [["SET", f"binary:{part}\x00\xff", "\r\n\x00\xfe"], ["SET", f"empty:{part}", ""]])
    send(node, split(f"SET expiring:{part} v PXAT {YEAR_2100_MS}", f"SET expired:{part} v PXAT 1",
                     f"APPEND appended {part}", "INCR counter", "INCRBYFLOAT float 0.1",
                     "SETBIT bits 9 1", "BITFIELD bits SET u4 0 0", f"DEL key:{part - 1}:0",
                     "MULTI", f"COPY key:{part}:1 copy REPLACE", f"RENAME key:{part}:2 renamed", "EXEC"))


def write_what_has_changed(node: Connection) -> None:
    """Commands that the first release executed in another way than any later one."""
    ask(node, ["RESTORE", "restored", "0", NEWER_DUMP])
    send(node, split("SET taken v", "SETRANGE large 8000000 x", "MULTI", *["GET large"] * 9, "GETDEL taken"))
    ask(node, ["EXEC"])
    send(node, split("DEL large"))


def write_in_session(node: Connection) -> list[Command]:
    """Returns the requests, whose replies the session keeps."""
    session = parse(node.ask("SESSION", "OPEN"))
    requests = split(f"ONCE {session} 1 INCR counter", f"ONCE {session} 2 APPEND appended !",
                     "MULTI", "INCR counter", "MEMORY USAGE counter", "RANDOMKEY", "RANDOMKEY",
                     "SCAN 0 COUNT 1000 TYPE ", f"ONCE {session} 3 EXEC")
    send(node, requests)
    return requests


def write_other_types(node: Connection) -> list[Command]:
    """Returns the questions about what it has written, which is nothing in the first release."""
    if not knows(node, "xadd"):
        return []
    send(node, split("RPUSH list a b c", "HSET hash f 1 g 2", "SADD set 1 2 3", "ZADD sorted 1.5 a 2 b",
                     f"HPEXPIREAT hash {YEAR_2100_MS} FIELDS 1 f", "XADD stream 1-1 f v",
                     "XGROUP CREATE stream group 0", "XREADGROUP GROUP group reader STREAMS stream >",
                     "SELECT 1", "SET other v", "SELECT 0", "ACL SETUSER app on >secret ~app:* +get"))
    script = parse(node.ask("SCRIPT", "LOAD", "return 7")).decode()
    send(node, [["EVAL", "return redis.call('SET', KEYS[1], 1 / 3)", "1", "scripted"],
                ["FUNCTION", "LOAD", "#!lua name=library\nredis.register_function('f', function() return 8 end)"]])
    return split("LRANGE list 0 -1", "HGETALL hash", "HPEXPIRETIME hash FIELDS 2 f g", "SMEMBERS set",
                 "ZRANGE sorted 0 -1 WITHSCORES", "XRANGE stream - +", "XPENDING stream group",
                 "SELECT 1", "GET other", "SELECT 0", "ACL LIST", f"EVALSHA {script} 0", "FCALL f 0")


def write_feed_and_cache(node: Connection) -> list[Command]:
    """Returns the questions about them. They came with the third release."""
    if not knows(node, "feed"):
        return []
    pages = [f"page:{number}" for number in range(12)]
    send(node, split("SELECT 1", "FEED CREATE changes config: VALUES 100", "SET config:color blue",
                     "HSET config:sizes small 1", "DEL config:color"))
    send(node, [["CONFIG", "SET", "caches", "db=1 prefix=page: budget=2kb policy=lfu"],
                *(["SET", page, "text " * 60] for page in pages)])
    wait_until("an eviction", lambda: parse(node.ask("EXISTS", *pages)) < len(pages))
    # With this budget, no version has a reason to evict the remaining pages.
    send(node, [["CONFIG", "SET", "caches", "db=1 prefix=page: budget=1mb policy=lfu"], ["SELECT", "0"]])
    return split("CONFIG GET caches", "SELECT 1", "XRANGE changes 1 3", *(f"STRLEN {page}" for page in pages),
                 "SELECT 0")


def questions_about_keys(node: Connection, left_out: str) -> list[Command]:
    keys = sorted(key.decode("latin-1") for key in parse(node.ask("KEYS", "*")))
    return [["DBSIZE"]] + [[name, key] for key in keys if key != left_out
                           for name in ("MGET", "PEXPIRETIME", "REVISION")]
