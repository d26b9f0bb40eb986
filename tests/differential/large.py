"""Compares the replies of Holdfast and Redis for large inputs, of the sizes that occur in production.

Each test case is a generator that takes the number of elements, and yields batches of commands. A whole batch is sent
before any of its replies is read.
"""

import random
import struct

MEGABYTE = 1 << 20
PIPELINE_BYTES = 100 * MEGABYTE


def words(text, *more):
    return [*text.encode().split(), *more]


def names(count):
    return [b"element:%d" % number for number in range(count)]


def in_parts(command, items, size=10_000):
    return [words(command, *items[begin:begin + size]) for begin in range(0, len(items), size)]


def lists(count):
    yield [words("RPUSH {t}list", *names(count))]
    yield [words(text) for text in (
        "LRANGE {t}list 0 -1", f"LINDEX {{t}}list {count // 2}", f"LPOS {{t}}list element:{count - 1}",
        f"LINSERT {{t}}list BEFORE element:{count // 2} new", "LREM {t}list -1 element:1", "COPY {t}list {t}copy",
        "SORT {t}list ALPHA DESC STORE {t}sorted", "LRANGE {t}sorted 0 99", f"LPOP {{t}}list {count // 2}",
        "LTRIM {t}copy 10 20", "LRANGE {t}copy 0 -1", "LLEN {t}list")]


def hashes(count):
    yield in_parts("HSET hash", [text for name in names(count) for text in (name, name[8:])])
    yield [words("HGETALL hash"), words("HMGET hash", *names(count)[::3]), words("HDEL hash", *names(count)[::2]),
           words("HKEYS hash"), words("HLEN hash")]


def sets(count):
    yield in_parts("SADD {t}all", names(count)) + in_parts("SADD {t}some", names(2 * count)[::3])
    yield [words(text) for text in (
        "SINTER {t}all {t}some", "SINTERCARD 2 {t}all {t}some", "SUNIONSTORE {t}union {t}all {t}some",
        "SDIFFSTORE {t}rest {t}union {t}some", "SMEMBERS {t}rest", "DEL {t}all {t}some {t}union")]


def sorted_sets(count):
    dice = random.Random(1)
    scores = [lambda: dice.randrange(1000), dice.random, lambda: 1.7e9 + dice.random(), lambda: dice.getrandbits(63),
              lambda: struct.unpack("d", struct.pack("Q", dice.randrange(0x7FE << 52)))[0]]
    yield in_parts("ZADD {t}scores",
                   [text for name in names(count) for text in (b"%r" % dice.choice(scores)(), name)])
    yield [words(text) for text in (
        "ZRANGE {t}scores 0 -1 WITHSCORES", "ZCOUNT {t}scores 1 1e10", f"ZRANK {{t}}scores element:{count // 2}",
        f"ZRANGESTORE {{t}}half {{t}}scores 0 {count // 2}", "ZUNIONSTORE {t}sum 2 {t}scores {t}half",
        "ZINTERSTORE {t}both 2 {t}sum {t}half", "ZREMRANGEBYSCORE {t}scores 0 500", "ZPOPMAX {t}both 1000",
        "ZDIFFSTORE {t}rest 2 {t}sum {t}scores")]


def streams(count):
    yield [[b"XADD", b"stream", b"1-*", b"job", name] for name in names(count)]
    yield [words(text) for text in (
        "XGROUP CREATE stream g 0", f"XREADGROUP GROUP g ann COUNT {count // 2} STREAMS stream >",
        f"XAUTOCLAIM stream g bob 0 0 COUNT {count // 4} JUSTID", "XPENDING stream g", "XINFO GROUPS stream",
        "XTRIM stream MAXLEN ~ 1000", "XTRIM stream MAXLEN ~ 1050 LIMIT 0", "XGROUP DELCONSUMER stream g ann",
        "XREVRANGE stream + -")]


def long_values(_):
    dice = random.Random(1)
    one, other = dice.randbytes(8 * MEGABYTE), dice.randbytes(5 * MEGABYTE)
    yield [words("MSET", b"{t}one", one, b"{t}other", other), words("APPEND {t}other", one),
           words("SETRANGE {t}one 7000000", other),
           words("BITOP XOR {t}mixed {t}one {t}other"), words("BITCOUNT {t}mixed"), words("GET {t}mixed"),
           words("RPUSH list", one, other), words("LPOP list 2"), words("HSET hash field", other),
           words("HGET hash field"), words("XADD stream 1-1 field", other), words("XRANGE stream - +"),
           words("EVAL", b"return redis.sha1hex(ARGV[1] .. redis.call('get', '{t}one'))", b"0", other)]


def transaction(count):
    commands = [command for name in names(count // 2) for command in ([b"SET", name, name], [b"RPUSH", b"list", name])]
    yield [words("MULTI"), *commands, words("LRANGE list 0 -1"), words("DEL list"), words("EXEC"), words("DBSIZE")]


def transaction_of_scripts(count):
    script = b"redis.call('hset', KEYS[1], 'state', 'waiting') return redis.call('lpush', 'queue', KEYS[1])"
    yield [words("MULTI"), *([b"EVAL", script, b"1", name] for name in names(min(count, 100_000) // 5)),
           words("EXEC"), words("DBSIZE")]


def transaction_with_long_replies(_):
    yield [words("RPUSH list", bytes([number]) * MEGABYTE) for number in range(70)]
    yield [words(text) for text in ("MULTI", "LRANGE list 0 -1", "DEL list", "EXEC", "EXISTS list")]


def long_scripts(count):
    fill = b"for i = 1, ARGV[1] / 2 do redis.call('hset', 'job:' .. i, 'id', i) redis.call('rpush', 'jobs', i) end"
    drain = (b"local ids = redis.call('lrange', 'jobs', 0, -1) "
             b"for _, id in ipairs(ids) do redis.call('del', 'job:' .. id) end return ids")
    yield [words("EVAL", fill, b"0", b"%d" % count), words("DBSIZE"), words("EVAL", drain, b"0"), words("DBSIZE")]


def pipeline(_):
    size = 10_000
    yield [command for number in range(PIPELINE_BYTES // size) for key in [b"key:%d" % (number % 100)]
           for command in ([b"SET", key, b"%*d" % (size, number)], [b"GET", key])]


# This script runs a complete scan, and returns the number of distinct elements. It converts each cursor to a Lua number
# and back, to check that cursors fit in a double.
SCAN = b"""
local seen, count, cursor = {}, 0, 0
repeat
  local page = ARGV[1] == 'scan' and redis.call('scan', tostring(cursor), 'count', 100)
               or redis.call(ARGV[1], ARGV[1], cursor, 'count', 100)
  cursor = tonumber(page[1])
  for i = 1, #page[2], tonumber(ARGV[2]) do
    if not seen[page[2][i]] then seen[page[2][i]], count = true, count + 1 end
  end
until cursor == 0
return count"""


def scans(count):
    pairs = [text for name in names(min(count, 100_000) // 5) for text in (name[8:], name)]
    yield in_parts("MSET", pairs) + in_parts("HSET hscan", pairs) + in_parts("SADD sscan", pairs) + in_parts(
        "ZADD zscan", pairs)
    yield [words("EVAL", SCAN, b"0", *scan.split()) for scan in (b"scan 1", b"hscan 2", b"sscan 1", b"zscan 2")]


CASES = [lists, hashes, sets, sorted_sets, streams, scans, long_values, transaction, transaction_of_scripts,
         transaction_with_long_replies, long_scripts, pipeline]
# The cases that send cross-slot requests.
SPANNING = [scans, transaction, transaction_of_scripts, long_scripts]


def first_difference(panel, case, count):
    """Returns a description of the first wrong reply of the case, or None."""
    panel.reset()
    for batch in case(count):
        panel.await_move()
        if found := panel.first_difference(batch):
            at, replies = found
            return f"{[arg[:40] for arg in batch[at][:6]]}: {excerpts(replies)}"
        if not panel.has_same_data:
            return "the servers disagree about a write"
    return None


def excerpts(replies):
    """Returns an excerpt of each reply, around the offset at which the first and the last reply begin to differ."""
    first, *_, last = replies.values()
    at = next((i for i, (one, other) in enumerate(zip(first, last)) if one != other), 0)
    return {name: reply[max(0, at - 40):at + 200] for name, reply in replies.items()}
