"""Generates the arguments of commands for sorted sets."""

from differential.arguments import (
    INTEGERS, PATTERNS, SETS, SORTED_SETS, Key, floating, integer, key_of, many, maybe, one_of, seq, some_of, value,
    word)

key = key_of(SORTED_SETS)


# There are only a few members, so that commands often find the one that they search. Some sorted
# sets get more members than Redis stores in a compact form.
def member(rng):
    return [b"m%d" % rng.randrange(20)] if rng.random() < 0.95 else value(rng)


def score(rng):
    kind = rng.randrange(10)
    if kind == 0:
        return floating(rng)
    if kind == 1:
        return [rng.choice([b"inf", b"-inf", b"0", b"-0", b"9007199254740993", b"1e-7", b"123456789e12"])]
    return [b"%d" % rng.randint(-5, 5) if kind < 7 else b"%.2f" % rng.uniform(-5, 5)]


def pairs(rng):
    if rng.random() < 0.99:
        return many(seq(score, member), 1, 5)(rng)
    return [text for _ in range(300) for text in (b"%d" % rng.randint(-50, 50), b"n%d" % rng.randrange(10 ** 4))]


def rank(rng):
    return [b"%d" % rng.randint(-8, 12) if rng.random() < 0.95 else rng.choice(INTEGERS)]


def border(rng):
    return [(b"(" if rng.random() < 0.3 else b"") + score(rng)[0]]


# Only members with equal scores have an order by name. All members of this key have the score 0.
BY_NAME = Key(b"znames")


def named(_):
    return [BY_NAME]


def name_border(rng):
    if rng.random() < 0.3:
        return [rng.choice([b"-", b"+", b"", b"m1", b"(", b"["])]
    return [rng.choice([b"(", b"["]) + member(rng)[0]]


LIMIT = seq(word("LIMIT"), rank, rank)
WITH_SCORES = word("WITHSCORES")
sources = one_of(seq(word("1"), key), seq(word("2"), key, key), seq(word("3"), key, key_of(SETS), key), seq(integer, key))
combined = some_of(seq(word("WEIGHTS"), many(score, 1, 3)),
                   seq(word("AGGREGATE"), one_of(word("SUM"), word("MIN"), word("MAX"), value)))
selected = one_of(
    seq(key, rank, rank, some_of(word("REV"), LIMIT)),
    seq(key, border, border, word("BYSCORE"), some_of(word("REV"), LIMIT)),
    seq(named, name_border, name_border, word("BYLEX"), some_of(word("REV"), LIMIT)))
addition = one_of(
    seq(key, some_of(word("NX"), word("XX"), word("GT"), word("LT"), word("CH"), word("INCR")), pairs),
    seq(key, pairs),
    seq(named, many(seq(word("0"), member), 1, 5)))

GENERATORS = {
    "zadd": addition,
    "zcard": key,
    "zcount": seq(key, border, border),
    "zdiff": seq(sources, maybe(WITH_SCORES)),
    "zdiffstore": seq(key, sources),
    "zincrby": seq(key, score, member),
    "zinter": seq(sources, combined, maybe(WITH_SCORES)),
    "zintercard": seq(sources, maybe(word("LIMIT"), rank)),
    "zinterstore": seq(key, sources, combined),
    "zlexcount": seq(named, name_border, name_border),
    "zmpop": seq(sources, one_of(word("MIN"), word("MAX"), value), maybe(word("COUNT"), rank)),
    "zmscore": seq(key, many(member, 1, 4)),
    "zpopmax": seq(key, maybe(rank)),
    "zpopmin": seq(key, maybe(rank)),
    "zrandmember": seq(key, maybe(integer, maybe(one_of(WITH_SCORES, value)))),
    "zrange": seq(selected, maybe(WITH_SCORES)),
    "zrangebylex": seq(named, name_border, name_border, maybe(LIMIT)),
    "zrangebyscore": seq(key, border, border, some_of(WITH_SCORES, LIMIT)),
    "zrangestore": seq(key, selected),
    "zrank": seq(key, member),
    "zrem": seq(key, many(member, 1, 4)),
    "zremrangebylex": seq(named, name_border, name_border),
    "zremrangebyrank": seq(key, rank, rank),
    "zremrangebyscore": seq(key, border, border),
    "zrevrange": seq(key, rank, rank, maybe(WITH_SCORES)),
    "zrevrangebylex": seq(named, name_border, name_border, maybe(LIMIT)),
    "zrevrangebyscore": seq(key, border, border, some_of(WITH_SCORES, LIMIT)),
    "zrevrank": seq(key, member),
    "zscan": seq(key, one_of(word("0"), word("0"), value),
                 some_of(seq(word("MATCH"), lambda rng: [rng.choice(PATTERNS)]), seq(word("COUNT"), integer))),
    "zscore": seq(key, member),
    "zunion": seq(sources, combined, maybe(WITH_SCORES)),
    "zunionstore": seq(key, sources, combined),
}
