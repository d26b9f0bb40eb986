"""Workloads for the Redis that the tests import from.

They create keys of all types and encodings, and put most forms of write commands into its AOF and replication stream.
"""

import contextlib
import random
from typing import Any, Iterator

from harness import repeating, wait_until
from moving_in.servers import Source

UNREPLICATED_SET = "redis.set_repl(redis.REPL_NONE) return redis.call('SET', KEYS[1], 1)"
LATER = 4_102_444_800_000  # the year 2100
LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)"
SCRIPT = """redis.call('INCR', KEYS[1]); redis.call('RPUSH', KEYS[2], ARGV[1]); redis.call('LTRIM', KEYS[2], -50, -1)
            redis.call('PEXPIRE', KEYS[2], 100000000)"""

# Write commands in many forms, separated by `|`. Older servers reject some of them, and fill() ignores those errors.
FORMS = """
SET text hello | SET number -70000 | SET max 9223372036854775807 | SETEX soon 100000 v | PSETEX sooner 100000000 v
SET px v PX 100000000 | SET px w KEEPTTL | GETEX px EX 200000 | EXPIRE px 300000 GT | INCRBYFLOAT float 1.5
APPEND text ! | SETRANGE text 20 x | SETBIT bits 100000 1 | BITOP NOT inverse bits | BITFIELD field SET u8 0 7
MSETEX 2 m1 1 m2 2 NX EX 100000 | SET m1 3 IFEQ 1 GET EX 200000 | DELEX m2 IFEQ 2 | INCREX counted BYINT 2 EX 100000
PFADD sketch a b c | PFCOUNT sketch | PFMERGE merged sketch | GEOADD places 13.4 52.5 berlin
RPUSH list a 1 -5 300000 b | LMOVE list other LEFT RIGHT | BRPOPLPUSH list other 0 | SORT other ALPHA STORE sorted
SADD integers 1 2 70000 5000000000 | SADD words a b c d e | SPOP words 2 | SUNIONSTORE both words integers
ZADD scores 1.5 a -inf b inf c 1e-300 d | ZUNIONSTORE tiny 1 scores WEIGHTS 1e-20 | BZPOPMIN scores 0
ZUNIONSTORE counts 2 scores words AGGREGATE COUNT
HSET hash a 1 b 2 c 3 d 4 | HINCRBYFLOAT hash a 1.5 | HEXPIRE hash 100000 NX FIELDS 1 a
HEXPIRE hash 200000 FIELDS 1 a GT
HSETEX hash FNX EX 100000 FIELDS 1 z 1 | HINCRBYFLOAT hash b 1 | HGETEX hash EX 100000 FIELDS 1 b
HGETDEL hash FIELDS 1 c
XADD s 1-1 a 1 | XADD s 2-1 a 2 b 3 | XADD s 3-1 a 1 | XADD s MAXLEN ~ 100 LIMIT 10 4-1 a 1 | XADD s 5-1 a 1
XGROUP CREATE s g 0 | XREADGROUP GROUP g c COUNT 4 STREAMS s > | XREADGROUP GROUP g d NOACK STREAMS s > | XACK s g 1-1
XCLAIM s g e 0 2-1 | XNACK s g SILENT IDS 1 3-1 | XNACK s g FATAL IDS 1 4-1 | XTRIM s MINID ~ 1 LIMIT 1000 | XDEL s 5-1
XADD far 1-1 a 1 | XADD far 18446744073709551614-0 a 2 | XGROUP CREATE empty g $ MKSTREAM
RENAME soon renamed | SELECT {whole_db} | HSETNX hash a 1 | SET sooner v PX 100000000 NX
COPY hash copied DB 3 | MOVE sooner 2 | SELECT 5 | SET five 5 EX 100000 | SELECT {db} | SWAPDB 5 6
MULTI | INCR first | SELECT 7 | INCR second | EXEC | INCR third | SELECT {db}
"""


def large_values(size: int) -> list[Any]:
    """Returns commands that create one key of each type. Each key gets about `size` elements of 20 bytes."""
    dice = random.Random(1)
    members = [dice.randbytes(10).hex() for _ in range(size)]
    commands: list[Any] = [
        ["SET", "large-string", dice.randbytes(10 * size)],
        ["SET", "large-compressed", b"".join(dice.randbytes(6) + bytes(6) for _ in range(size))],
        ["RPUSH", "large-list", *members], ["SADD", "large-set", *members], ["PEXPIREAT", "large-set", LATER],
        ["ZADD", "large-zset", *(word for member in members for word in (dice.random(), member))],
        ["HSET", "large-hash", *(word for member in members for word in (member, member))],
        ["XADD", "boundary", "1-1", "f", "x" * 16378],
    ]
    commands += [["XADD", "large-stream", f"{i + 1}-0", "f", members[i] * 2] for i in range(size // 2)]
    return commands + ["XGROUP CREATE large-stream g 0", "XREADGROUP GROUP g c STREAMS large-stream >"]


def fill(source: Source, size: int = 5000, db: int = 0, whole_db: int = 0) -> None:
    """Fills the source with keys, mostly in database `db`.

    Commands that copy or move keys between databases run in database `whole_db`. A sharded target rejects these
    commands in database 0, so it needs a nonzero `whole_db`.
    """
    client = source.client
    client.must("SELECT", db)
    client.must_all(large_values(size))
    client.do("HPEXPIREAT", "large-hash", LATER, "FIELDS", 1, client.do("HKEYS", "large-hash")[0])
    forms = FORMS.format(db=db, whole_db=whole_db)
    client.do_all([form for line in forms.strip().splitlines() for form in line.split("|")])
    client.must_all([["EVAL", SCRIPT, 2, "scripted", "scripted-list", "x"], ["SET", b"\0\r\n\xff", b""],
                     ["RESTORE", "restored", 100_000_000, client.do("DUMP", "hash")],
                     ["RESTORE", "restored-large", 0, client.do("DUMP", "large-zset")]])
    client.do("FUNCTION", "LOAD", LIBRARY)


def writes(dice: random.Random, count: int) -> list[Any]:
    """Returns writes whose result is wrong if one of them is lost, repeated, or sees a key expire too early."""
    commands: list[Any] = []
    for _ in range(count):
        n = dice.randrange(100)
        commands += dice.choice([
            [["INCR", f"counter{n}"]],
            [["EVAL", SCRIPT, 2, f"scripted{n}", f"scripted-list{n}", dice.random()]],
            ["MULTI", ["DECR", "debit"], ["SELECT", 1], ["INCR", "credit"], ["SELECT", 0], "EXEC"],
            [["SET", f"login{n}", 0, "PX", dice.randrange(1, 200), "NX"], ["INCR", f"login{dice.randrange(100)}"]],
            [["PERSIST", f"login{n}"]], [["PEXPIRE", f"login{n}", dice.randrange(1, 200)]],
            [["XADD", "events", "MAXLEN", "~", 200, "*", "n", n], ["HINCRBY", "totals", n, 1]],
            [["SADD", "pool", n, n + 100], "SPOP pool", ["ZINCRBY", "ranks", 0.1, n]],
        ])
    return commands


@contextlib.contextmanager
def writing(source: Source) -> Iterator[dict[str, int]]:
    """Keeps writing to `source` during the `with` block. Yields the counts of acknowledged and refused batches.

    Each batch ends by incrementing the key `acknowledged`, so a test can compare that key with the count.
    """
    counts = {"acknowledged": 0, "refused": 0}
    dice = random.Random(2)

    def write() -> None:
        reply = client.do_all([*writes(dice, 10), "INCR acknowledged"])[-1]
        counts["acknowledged" if isinstance(reply, int) else "refused"] += 1

    with source.connect() as client, repeating(write, pause_s=0.01):
        yield counts


def await_more(counts: dict[str, int], name: str) -> None:
    enough = counts[name] + 10
    wait_until(f"more writes are {name}", lambda: counts[name] >= enough)
