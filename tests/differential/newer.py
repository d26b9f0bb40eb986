"""Generates commands and options that Redis 7.0 does not have."""

from differential import hashes, streams
from differential.arguments import SET_EXPIRY, future, integer, key, many, maybe, one_of, seq, some_of, value, word


def counted(name, part):
    """Returns a function that draws arguments like `FIELDS 2 a b`: `name`, a count, and that many draws of `part`."""
    def draw(rng):
        count = rng.randint(1, 3)
        return [*word(name)(rng), b"%d" % count, *many(part, count, count)(rng)]
    return draw


POLICY = one_of(word("KEEPREF"), word("DELREF"), word("ACKED"), word("ACKED"))
IDS = counted("IDS", streams.id)
DELETION = one_of(IDS, seq(POLICY, IDS), seq(POLICY, IDS), seq(IDS, POLICY), seq(word("IDS"), integer, streams.id))
STREAMS = {
    **{name: streams.GENERATORS[name] for name in ("xack", "xdel", "xlen", "xpending", "xrange", "xreadgroup",
                                                   "xinfo|groups", "xinfo|stream")},
    "xackdel": seq(streams.key, streams.group, DELETION),
    "xadd": seq(streams.key, maybe(maybe(POLICY), maybe(streams.TRIMMING), maybe(POLICY)), word("4-*"), word("f v")),
    "xdelex": seq(streams.key, DELETION),
    "xgroup|create": seq(streams.key, streams.group, streams.start, word("MKSTREAM")),
    "xtrim": seq(streams.key, maybe(POLICY), streams.TRIMMING, maybe(POLICY)),
}

COMPARED = seq(one_of(word("IFEQ"), word("IFNE")), one_of(word("1"), word("2")))
STRINGS = {
    "bitop": seq(one_of(word("DIFF"), word("DIFF1"), word("ANDOR"), word("ONE")), key, many(key, 1, 4)),
    "delex": seq(key, maybe(COMPARED)),
    "digest": key,
    "get": key,
    "set": seq(key, one_of(value, word("1"), word("2"))),
}

CONDITIONS = {
    "get": key,
    "msetex": seq(one_of(seq(word("1"), key, value), seq(word("2"), key, value, key, value)),
                  some_of(one_of(word("NX"), word("XX")), one_of(word("KEEPTTL"), *SET_EXPIRY))),
    "set": seq(key, one_of(word("1"), word("2")), maybe(COMPARED), maybe(word("GET"))),
    "ttl": key,
}

FIELDS = counted("FIELDS", hashes.field)
CONDITION = maybe(one_of(word("NX"), word("XX"), word("GT"), word("LT")))
DEADLINE = one_of(seq(word("PXAT"), future(1)), seq(word("EXAT"), future(1000)))
HASHES = {
    **{name: hashes.GENERATORS[name] for name in ("hdel", "hgetall", "hincrby", "hlen", "hset")},
    "hexpireat": seq(hashes.key, one_of(future(1000), word("1")), CONDITION, FIELDS),
    "hexpiretime": seq(hashes.key, FIELDS),
    "hgetdel": seq(hashes.key, FIELDS),
    "hgetex": seq(hashes.key, maybe(one_of(word("PERSIST"), DEADLINE, word("PXAT 1"))), FIELDS),
    "hpersist": seq(hashes.key, FIELDS),
    "hpexpireat": seq(hashes.key, one_of(future(1), word("1")), CONDITION, FIELDS),
    "hpexpiretime": seq(hashes.key, FIELDS),
    "hsetex": seq(hashes.key, maybe(one_of(word("FNX"), word("FXX"))), maybe(one_of(word("KEEPTTL"), DEADLINE)),
                  counted("FIELDS", hashes.pair)),
}

# Each group is a pair: a table of command generators, and the names of commands to send more often than the rest.
GROUPS = [(STREAMS, 4 * ["xadd"] + ["xack", "xreadgroup"]), (STRINGS, ["set"]), (CONDITIONS, []), (HASHES, ["hset"])]
ALSO_IN_VALKEY = [CONDITIONS, HASHES]
