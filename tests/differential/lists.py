"""Generates the arguments of list commands."""

from differential.arguments import INTEGERS, LISTS, key_of, many, maybe, one_of, seq, some_of, value, word

key = key_of(LISTS)
end = one_of(word("LEFT"), word("RIGHT"))


# There are only a few elements, so that commands often find the one that they search.
def element(rng):
    return [rng.choice([b"a", b"b", b"c", b"", b"1", b"-7", b"300"])] if rng.random() < 0.9 else value(rng)


# The lowest integer is left out. It overflows in Redis 7.0 where the sign is a direction.
def number(rng):
    others = [text for text in INTEGERS if text != b"-9223372036854775808"]
    return [b"%d" % rng.randint(-6, 12) if rng.random() < 0.9 else rng.choice(others)]


GENERATORS = {
    "lindex": seq(key, number),
    "linsert": seq(key, one_of(word("BEFORE"), word("AFTER"), element), element, element),
    "llen": key,
    "lmove": seq(key, key, end, end),
    "lmpop": seq(one_of(seq(word("1"), key), seq(word("2"), key, key), seq(number, key)), end,
                 maybe(word("COUNT"), number)),
    "lpop": seq(key, maybe(number)),
    "lpos": seq(key, element, some_of(seq(word("RANK"), number), seq(word("COUNT"), number),
                                      seq(word("MAXLEN"), number))),
    "lpush": seq(key, many(element, 1, 5)),
    "lpushx": seq(key, many(element, 1, 3)),
    "lrange": seq(key, number, number),
    "lrem": seq(key, number, element),
    "lset": seq(key, number, element),
    "ltrim": seq(key, number, number),
    "rpop": seq(key, maybe(number)),
    "rpoplpush": seq(key, key),
    "rpush": seq(key, many(element, 1, 5)),
    "rpushx": seq(key, many(element, 1, 3)),
}
