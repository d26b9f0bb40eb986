"""Generates the arguments of geo commands and of HyperLogLog commands."""

from differential.arguments import KEYS, as_keys, floating, many, maybe, one_of, seq, some_of, value, word

PLACES = as_keys(b"g1", b"g2")
COUNTERS = as_keys(b"p1", b"p2", b"p3")


def key(rng):
    return [rng.choice(PLACES) if rng.random() < 0.97 else rng.choice(KEYS)]


def member(rng):
    return [b"m%d" % rng.randrange(40)] if rng.random() < 0.97 else value(rng)


# Most places are near each other, and some are at the edges of the map.
def place(rng):
    kind = rng.randrange(20)
    if kind == 0:
        return floating(rng) + floating(rng)
    if kind == 1:
        return [rng.choice([b"180", b"-180", b"179.9999"]), rng.choice([b"85.05112878", b"-85.05112878", b"-85"])]
    if kind < 8:
        return [b"%.9f" % rng.uniform(-180, 180), b"%.9f" % rng.uniform(-85, 85)]
    return [b"%.9f" % rng.uniform(10, 20), b"%.9f" % rng.uniform(30, 40)]


def length(rng):
    return [b"%.3f" % (10 ** rng.uniform(-1, 4)) if rng.random() < 0.95 else floating(rng)[0]]


unit = one_of(word("M"), word("KM"), word("KM"), word("KM"), word("FT"), word("MI"), word("MI"))
COUNT = seq(word("COUNT"), lambda rng: [b"%d" % rng.randint(-1, 9)], maybe(word("ANY")))
ORDER = one_of(word("ASC"), word("DESC"))
SHOWN = (word("WITHCOORD"), word("WITHDIST"), word("WITHHASH"))
STORE = one_of(word("STORE"), word("STOREDIST"))
area = seq(one_of(seq(word("FROMMEMBER"), member), seq(word("FROMLONLAT"), place)),
           one_of(seq(word("BYRADIUS"), length, unit), seq(word("BYBOX"), length, length, unit)))


def counter(rng):
    return [rng.choice(COUNTERS) if rng.random() < 0.98 else rng.choice(KEYS)]


def element(rng):
    return [b"%d" % rng.randrange(10 ** 6)] if rng.random() < 0.9 else value(rng)


def elements(rng):
    return many(element, 0, 8 if rng.random() < 0.95 else 2000)(rng)


GENERATORS = {
    "geoadd": seq(key, some_of(word("NX"), word("XX"), word("CH")), many(seq(place, member), 1, 8)),
    "geodist": seq(key, member, member, maybe(unit)),
    "geohash": seq(key, many(member, 0, 3)),
    "geopos": seq(key, many(member, 0, 3)),
    "georadius": seq(key, place, length, unit, one_of(some_of(*SHOWN, COUNT, ORDER), seq(STORE, key))),
    "georadius_ro": seq(key, place, length, unit, some_of(*SHOWN, COUNT, ORDER)),
    "georadiusbymember": seq(key, member, length, unit, one_of(some_of(*SHOWN, COUNT, ORDER), seq(STORE, key))),
    "georadiusbymember_ro": seq(key, member, length, unit, some_of(*SHOWN, COUNT, ORDER)),
    "geosearch": seq(key, area, some_of(*SHOWN, COUNT, ORDER)),
    "geosearchstore": seq(key, key, area, some_of(COUNT, ORDER, word("STOREDIST"))),
    "pfadd": seq(counter, elements),
    "pfcount": many(counter, 1, 3),
    "pfmerge": many(counter, 1, 3),
}
