"""Generates the arguments of stream commands.

The ids of entries do not depend on the time, because the servers' clocks differ. Consumers ask for entries that are
idle for any time, or for longer than the test takes; XCLAIM makes some entries as old as that.
"""

from differential.arguments import STREAMS, integer, key_of, many, maybe, one_of, seq, some_of, word

key = key_of(STREAMS)

idle = one_of(word("0"), word("0"), word("-1"), word("500000000"))


def group(rng):
    return [rng.choice([b"g", b"g", b"g", b"g", b"h"])]


def consumer(rng):
    return [rng.choice([b"ann", b"bob", b"christopher"])]


# Values are short. In Redis, the number of entries that "~" removes depends on their size.
def text(rng):
    return [bytes(rng.choice(b"abc1") for _ in range(rng.randrange(4)))]


# There are few different ids, so that many of them exist.
def id(rng):
    if rng.random() < 0.95:
        return [b"4-%d" % rng.randrange(24)]
    return [rng.choice([b"0", b"3", b"4", b"0-0", b"004-1", b"-", b"x", b"5-",
                        b"18446744073709551615-18446744073709551614"])]


def new_id(rng):
    return [rng.choice([b"4-*"] * 20 + [b"1-*", b"4-5", b"4-9", b"0-*", b"0-0", b"4"])]


# Only some groups are removed, and most begin with the first entry.
def group_to_remove(rng):
    return [b"h"] if rng.random() < 0.9 else group(rng)


start = one_of(word("0"), word("0"), word("0"), word("$"), id)


def range_end(rng):
    return [rng.choice([b"-", b"+", b"(3", b"(4-2", b"(1-1", b"(", b"(0-0"])] if rng.random() < 0.5 else id(rng)


def small(rng):
    return [b"%d" % rng.randint(0, 9)] if rng.random() < 0.95 else integer(rng)


# Not below the ids that XDEL and MAXDELETEDID get, because Redis 7.0 does not check that. Rarely the highest id, because
# XADD fails after that.
def last_id(rng):
    return [b"4-%d" % rng.randint(24, 30)] if rng.random() < 0.98 else [b"18446744073709551615-18446744073709551615"]


def deleted_id(rng):
    return [b"4-%d" % rng.randrange(24)]


def number(rng):
    return [b"%d" % rng.randint(0, 30)]


TRIMMING = seq(one_of(seq(word("MAXLEN"), maybe(one_of(word("~"), word("="))), small),
                      seq(word("MINID"), maybe(one_of(word("~"), word("="))), id)),
               maybe(one_of(word("LIMIT 0"), seq(word("LIMIT"), small), seq(word("LIMIT"), small), word("MAXLEN 5"))))
COUNT = maybe(word("COUNT"), small)


def streams(last_read):
    def draw(rng):
        keys = rng.sample(STREAMS, rng.choice([1, 1, 2, 3])) if rng.random() < 0.95 else key(rng)
        return [b"STREAMS"] + keys + [last_read(rng)[0] for _ in keys]
    return draw


GENERATORS = {
    "xack": seq(key, group, many(id, 1, 9)),
    "xadd": seq(key, maybe(one_of(word("NOMKSTREAM"), TRIMMING)), new_id, many(seq(text, text), 1, 3)),
    "xautoclaim": seq(key, group, consumer, idle, one_of(word("0"), range_end),
                      some_of(seq(word("COUNT"), small), word("JUSTID"))),
    "xclaim": seq(key, group, consumer, idle, many(id, 1, 9),
                  some_of(word("FORCE"), word("JUSTID"), seq(word("RETRYCOUNT"), small), seq(word("LASTID"), id),
                          seq(word("IDLE"), word("1000000000")), seq(word("TIME"), word("0")))),
    "xdel": seq(key, many(id, 1, 3)),
    "xgroup|create": seq(key, group, start, maybe(word("MKSTREAM")), maybe(word("ENTRIESREAD"), small)),
    "xgroup|createconsumer": seq(key, group, consumer),
    "xgroup|delconsumer": seq(key, group, consumer),
    "xgroup|destroy": seq(key, group_to_remove),
    "xgroup|setid": seq(key, group, start, maybe(word("ENTRIESREAD"), small)),
    "xinfo|consumers": seq(key, group),
    "xinfo|groups": key,
    "xinfo|stream": seq(key, maybe(word("FULL"), maybe(word("COUNT"), small))),
    "xlen": key,
    "xpending": seq(key, group, maybe(maybe(word("IDLE"), idle), range_end, range_end, small, maybe(consumer))),
    "xrange": seq(key, range_end, range_end, COUNT),
    "xread": seq(COUNT, streams(one_of(id, word("0"), word("$")))),
    "xreadgroup": seq(word("GROUP"), group, consumer, COUNT, maybe(word("NOACK")),
                      streams(one_of(word(">"), word(">"), word("0"), id))),
    "xrevrange": seq(key, range_end, range_end, COUNT),
    "xsetid": seq(key, last_id, some_of(seq(word("ENTRIESADDED"), number), seq(word("MAXDELETEDID"), deleted_id))),
    "xtrim": seq(key, TRIMMING),
}


def has_same_fields(redis, holdfast):
    """Whether two replies of XINFO agree in the fields that Holdfast has, apart from times and radix trees."""
    if not isinstance(redis, list) or not isinstance(holdfast, list):
        return redis == holdfast or all(isinstance(time, int) and time > 10 ** 11 for time in (redis, holdfast))
    if holdfast[:1] not in ([b"name"], [b"length"]):
        return len(redis) == len(holdfast) and all(map(has_same_fields, redis, holdfast))
    there, here = (dict(zip(reply[::2], reply[1::2])) for reply in (redis, holdfast))
    return all(name in there and (name in MEASURED or has_same_fields(there[name], here[name])) for name in here)


MEASURED = {b"idle", b"inactive", b"radix-tree-keys", b"radix-tree-nodes"}
# Redis 7.0 has no "inactive" and "active-time", and does not add a consumer before it gets an entry. It
# miscounts what a group has read if entries were deleted.
IGNORED = MEASURED | {b"seen-time", b"active-time", b"entries-read", b"lag"}


def description(reply):
    """Returns a reply of XINFO without times and without consumers that have no pending entries."""
    if isinstance(reply, int) and reply > 10 ** 11:
        return "a time"
    if not isinstance(reply, list):
        return reply
    if reply[:1] not in ([b"name"], [b"length"]):
        return [item for item in map(description, reply) if item != "unused"]
    fields = dict(zip(reply[::2], map(description, reply[1::2])))
    is_consumer = b"idle" in fields or b"seen-time" in fields
    if is_consumer and fields.get(b"pel-count", fields[b"pending"]) == 0:
        return "unused"
    return {name: field for name, field in fields.items()
            if name not in IGNORED and not (name == b"consumers" and isinstance(field, int))}


def without_idle_times(rows):
    """Returns a reply of XPENDING in which idle times only tell whether they are longer than the test takes."""
    return [row[:2] + [row[2] > 10 ** 8] + row[3:] if isinstance(row, list) and len(row) == 4 else row for row in rows]
