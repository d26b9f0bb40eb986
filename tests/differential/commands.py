"""Generates random commands. GENERATORS has a generator of arguments for each command name."""

from differential import dump, hashes, lists, places, scripts, sets, sorted_sets, sorting, streams
from differential.arguments import (
    EXPIRY, EXPIRY_IF, PATTERNS, SET_EXPIRY, WORDS, bit, database, floating, integer, key, lifetime, many, maybe,
    mixed_case, moment, offset, one_of, seq, some_of, value, word)


def bitfield_type(rng):
    bits = rng.choice([1, 2, 3, 4, 5, 7, 8, 9, 16, 31, 32, 33, 62, 63, 64]) if rng.random() < 0.9 else rng.randint(-1, 70)
    return [b"%s%d" % (rng.choice([b"u", b"i", b"i", b"x" if rng.random() < 0.1 else b"u"]), bits)]


def bitfield_offset(rng):
    # After '#', offsets are small. In Redis, the product of a large one and the width overflows.
    return [b"#%d" % rng.randrange(100)] if rng.random() < 0.3 else offset(rng)


def bitfield_number(rng):
    # The smallest integer is left out. Redis saturates it to the largest, as its sum overflows.
    number = integer(rng)
    return number if number != [b"-9223372036854775808"] else [b"-1"]


BITFIELD_GET = seq(word("GET"), bitfield_type, bitfield_offset)
BITFIELD = many(one_of(
    BITFIELD_GET, seq(word("SET"), bitfield_type, bitfield_offset, bitfield_number),
    seq(word("INCRBY"), bitfield_type, bitfield_offset, integer),
    seq(word("OVERFLOW"), one_of(word("WRAP"), word("SAT"), word("FAIL"), value))), 0, 4)
BIT_RANGE = maybe(integer, maybe(integer, maybe(one_of(word("BYTE"), word("BIT"), value))))


def restored(rng):
    return [dump.payload(rng, value(rng)[0])]


GENERATORS = {
    "append": seq(key, value),
    "bitcount": seq(key, BIT_RANGE),
    "bitfield": seq(key, BITFIELD),
    "bitfield_ro": seq(key, one_of(many(BITFIELD_GET, 0, 3), BITFIELD)),
    "bitop": seq(one_of(word("AND"), word("OR"), word("XOR"), word("NOT"), value), key, many(key, 1, 3)),
    "bitpos": seq(key, bit, BIT_RANGE),
    "copy": seq(key, key, some_of(word("REPLACE"), seq(word("DB"), database))),
    "dbsize": seq(),
    "decr": key,
    "decrby": seq(key, integer),
    "del": many(key, 1, 3),
    "dump": key,
    "eval": scripts.call,
    "eval_ro": scripts.call,
    "evalsha": scripts.call_by_sha1,
    "evalsha_ro": scripts.call_by_sha1,
    "exists": many(key, 1, 4),
    "expire": seq(key, lifetime(1000), EXPIRY_IF),
    "expireat": seq(key, moment(1000), EXPIRY_IF),
    "expiretime": key,
    "fcall": seq(scripts.function, one_of(seq(word("1"), key), integer), maybe(value)),
    "fcall_ro": seq(scripts.function, one_of(seq(word("1"), key), integer), maybe(value)),
    "flushall": one_of(word("SYNC"), word("ASYNC"), word("NOW")),
    "flushdb": one_of(seq(), word("SYNC"), word("ASYNC")),
    "function|delete": scripts.library_name,
    "function|flush": one_of(seq(), word("SYNC"), word("ASYNC"), word("NOW")),
    "function|list": some_of(word("WITHCODE"), seq(word("LIBRARYNAME"), lambda rng: [rng.choice(PATTERNS)])),
    "function|load": seq(maybe(word("REPLACE")), scripts.library),
    "function|stats": seq(),
    "get": key,
    "getbit": seq(key, offset),
    "getdel": key,
    "getex": seq(key, some_of(word("PERSIST"), one_of(*EXPIRY))),
    "getrange": seq(key, integer, integer),
    "getset": seq(key, value),
    "incr": key,
    "incrby": seq(key, integer),
    "incrbyfloat": seq(key, floating),
    "keys": lambda rng: [rng.choice(PATTERNS)],
    "lcs": seq(key, key, some_of(word("LEN"), word("IDX"), word("WITHMATCHLEN"), seq(word("MINMATCHLEN"), integer))),
    "memory|usage": seq(key, maybe(word("SAMPLES"), integer)),
    "mget": many(key, 1, 4),
    "move": seq(key, database),
    "mset": many(seq(key, value), 1, 3),
    "msetnx": many(seq(key, value), 1, 2),
    "object|encoding": key,
    "object|freq": key,
    "object|idletime": key,
    "object|refcount": key,
    "persist": key,
    "pexpire": seq(key, lifetime(1), EXPIRY_IF),
    "pexpireat": seq(key, moment(1), EXPIRY_IF),
    "pexpiretime": key,
    "psetex": seq(key, lifetime(1), value),
    "pttl": key,
    "publish": seq(key, value),
    "randomkey": seq(),
    "rename": seq(key, key),
    "renamenx": seq(key, key),
    "restore": seq(key, one_of(word("0"), word("5000000"), lambda rng: [rng.choice([b"-1", b"", b"x", b"1.5"])]), restored,
                   some_of(word("REPLACE"), word("REPLACE"), word("ABSTTL"), seq(word("IDLETIME"), integer),
                           seq(word("FREQ"), integer))),
    "scan": seq(one_of(word("0"), word("0"), value),
                some_of(seq(word("MATCH"), lambda rng: [rng.choice(PATTERNS)]), seq(word("COUNT"), integer),
                        seq(word("TYPE"), one_of(word("string"), value)))),
    "script|exists": many(scripts.sha1, 1, 3),
    "script|flush": one_of(seq(), word("SYNC"), word("ASYNC"), word("NOW")),
    "script|load": lambda rng: scripts.call(rng)[:1],
    "select": database,
    "set": seq(key, value, some_of(word("NX"), word("XX"), word("GET"), word("KEEPTTL"), one_of(*SET_EXPIRY))),
    "setbit": seq(key, offset, bit),
    "setex": seq(key, lifetime(1000), value),
    "setnx": seq(key, value),
    "setrange": seq(key, offset, value),
    "spublish": seq(key, value),
    "strlen": key,
    "substr": seq(key, integer, integer),
    "swapdb": seq(database, database),
    "touch": many(key, 1, 3),
    "ttl": key,
    "type": key,
    "unlink": many(key, 1, 3),
} | (hashes.GENERATORS | lists.GENERATORS | places.GENERATORS | sets.GENERATORS | sorted_sets.GENERATORS |
     sorting.GENERATORS | streams.GENERATORS)


# The commands for each type of collections, and those of them that make collections larger.
TYPES = [(hashes.GENERATORS, ["hset"]), (lists.GENERATORS, ["rpush"]), (places.GENERATORS, ["geoadd", "pfadd"]),
         (sets.GENERATORS, ["sadd"]), (sorted_sets.GENERATORS, ["zadd"]),
         (streams.GENERATORS, ["xadd", "xgroup|create", "xreadgroup"])]


def names_for_batch(rng, names):
    """Returns all names, or only those of one type of collections, so that these become larger."""
    if rng.random() < 0.5:
        return names
    generators, adding = rng.choice(TYPES)
    return [name for name in names if name in generators] + 5 * adding


def random_command(rng, names, generators=GENERATORS):
    # Values grow over time, so FLUSHALL is sent now and then.
    name = rng.choice(names) if rng.random() < 0.995 else "flushall"
    args = [mixed_case(rng, part.upper().encode()) for part in name.split("|")]
    args += (generators.get(name) or GENERATORS[name])(rng)
    wrong = rng.randrange(40)
    if wrong == 0:
        args = args[:-1] if len(args) > 1 else args
    elif wrong == 1:
        args.append(rng.choice(WORDS))
    elif wrong == 2 and len(args) > 1 and sorted_sets.BY_NAME not in args:
        args[rng.randrange(1, len(args))] = rng.choice([rng.randbytes(9), b"-1", b"99999999999999999999"])
    return args
