"""Generates the arguments of set commands."""

from differential.arguments import PATTERNS, SETS, integer, key_of, many, maybe, one_of, seq, some_of, value, word

key = key_of(SETS)


# Some sets have only integers, and some have more members than Redis stores in a compact form.
def member(rng):
    kind = rng.randrange(20)
    if kind == 0:
        return value(rng)
    return [b"%d" % rng.randrange(40 if kind < 18 else 10 ** 5)] if kind > 3 else [b"m%d" % rng.randrange(20)]


def members(rng):
    return many(member, 1, 5 if rng.random() < 0.98 else 600)(rng)


GENERATORS = {
    "sadd": seq(key, members),
    "scard": key,
    "sdiff": many(key, 1, 3),
    "sdiffstore": seq(key, many(key, 1, 3)),
    "sinter": many(key, 1, 3),
    "sintercard": seq(one_of(seq(word("1"), key), seq(word("2"), key, key), seq(integer, key)),
                      maybe(word("LIMIT"), integer)),
    "sinterstore": seq(key, many(key, 1, 3)),
    "sismember": seq(key, member),
    "smembers": key,
    "smismember": seq(key, many(member, 1, 3)),
    "smove": seq(key, key, member),
    "srandmember": seq(key, maybe(integer)),
    "srem": seq(key, members),
    "sscan": seq(key, one_of(word("0"), word("0"), value),
                 some_of(seq(word("MATCH"), lambda rng: [rng.choice(PATTERNS)]), seq(word("COUNT"), integer))),
    "sunion": many(key, 1, 3),
    "sunionstore": seq(key, many(key, 1, 3)),
}
