"""Generates the arguments of hash commands."""

from differential.arguments import (
    HASHES, PATTERNS, floating, integer, key_of, many, maybe, one_of, seq, some_of, value, word)

key = key_of(HASHES)


# There are only a few fields, so that commands often find the one that they search. Some hashes get
# more fields than Redis stores in a compact form.
def field(rng):
    return [b"f%d" % rng.randrange(12)] if rng.random() < 0.95 else value(rng)


def number(rng):
    return [b"%d" % rng.randint(-300, 300)]


pair = seq(field, one_of(value, number, number, floating))


def pairs(rng):
    if rng.random() < 0.99:
        return many(pair, 1, 5)(rng)
    return [text for i in range(600) for text in (b"n%d" % rng.randrange(10 ** 4), b"%d" % i)]


GENERATORS = {
    "hdel": seq(key, many(field, 1, 4)),
    "hexists": seq(key, field),
    "hget": seq(key, field),
    "hgetall": key,
    "hincrby": seq(key, field, integer),
    "hincrbyfloat": seq(key, field, floating),
    "hkeys": key,
    "hlen": key,
    "hmget": seq(key, many(field, 1, 4)),
    "hmset": seq(key, pairs),
    "hrandfield": seq(key, maybe(integer, maybe(one_of(word("WITHVALUES"), value)))),
    "hscan": seq(key, one_of(word("0"), word("0"), value),
                 some_of(seq(word("MATCH"), lambda rng: [rng.choice(PATTERNS)]), seq(word("COUNT"), integer))),
    "hset": seq(key, pairs),
    "hsetnx": seq(key, pair),
    "hstrlen": seq(key, field),
    "hvals": key,
}
