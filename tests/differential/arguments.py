"""The parts from which the arguments of random commands are made."""

import time


class Key(bytes):
    """An argument that names a key."""


def as_keys(*names):
    return [Key(name) for name in names]


def tagged(command):
    """Returns the command with all its keys in one slot."""
    return [b"{t}" + arg if isinstance(arg, Key) else arg for arg in command]


KEYS = as_keys(b"a", b"b", b"c", b"{t}1", b"", bytes([0, 255, 13, 10, 42]))
INTEGERS = [
    b"0", b"1", b"-1", b"2", b"7", b"8", b"10", b"63", b"64", b"-8", b"-100", b"100", b"1000",
    b"9223372036854775807", b"-9223372036854775808", b"9223372036854775808", b"4294967295",
    b"-9223372036854775809", b"2147483648", b"18446744073709551615", b"99999999999999999999",
    b"01", b"+1", b"-0", b" 1", b"1 ", b"", b"x", b"1.5", b"0x10", b"1e3", b"1\0"]
NOT_SOON = [text for text in INTEGERS if not text.isdigit() or len(text) > 9]
FLOATS = [
    b"0", b"1", b"-1", b"1.5", b"-0.1", b"0.1", b"3.0e3", b"1e-10", b"-1e-30", b"1e17", b"1e300",
    b"-5e4000", b"5e4931", b"1e5000", b"inf", b"-inf", b"+inf", b"infinity", b"nan", b"1e400",
    b"0x10", b"0x1p3", b"5.", b".5", b"-.5", b"+1", b" 1", b"1 ", b"", b"x", b"1.5x", b"1,5",
    b"00.5", b"3.14159265358979323846", b"9223372036854775807", b"17179869184.123456789", b"1\0"]
PATTERNS = [
    b"*", b"?", b"", b"a", b"[a-c]", b"[^a]", b"{t}*", b"*1", b"[", b"[a", b"\\", b"\\a", b"**a",
    b"[]a]", b"[c-a]", b"[a-]", b"\\*", b"*\xff*", b"[\\a]", b"A", b"??*", b"[^", b"*?*?"]
WORDS = [
    b"NX", b"XX", b"GT", b"LT", b"GET", b"KEEPTTL", b"PERSIST", b"EX", b"PX", b"EXAT", b"PXAT",
    b"REPLACE", b"DB", b"MATCH", b"COUNT", b"TYPE", b"LEN", b"IDX", b"BYTE", b"BIT", b"ABSTTL"]


def mixed_case(rng, word):
    return word if rng.random() < 0.8 else word.lower() if rng.random() < 0.5 else word.title()


# Each type of collections has some keys of its own, and its commands use these most of the time. So they rarely find
# another type.
LISTS = as_keys(b"l1", b"l2", b"l3")
SETS = as_keys(b"s1", b"s2", b"s3")
SORTED_SETS = as_keys(b"z1", b"z2", b"z3")
HASHES = as_keys(b"h1", b"h2", b"h3")
STREAMS = as_keys(b"x1", b"x2", b"x3")


def key(rng):
    return [rng.choice(KEYS if rng.random() < 0.9 else LISTS + SETS + SORTED_SETS + HASHES + STREAMS)]


def key_of(own_keys):
    return lambda rng: [rng.choice(own_keys)] if rng.random() < 0.95 else key(rng)


def integer(rng):
    small = rng.random() < 0.6
    return [str(rng.randint(-20, 200)).encode() if small else rng.choice(INTEGERS)]


# Both servers have DATABASES databases.
DATABASES = 3


def database(rng):
    return [b"%d" % rng.randrange(DATABASES)] if rng.random() < 0.9 else integer(rng)


def floating(rng):
    return [rng.choice(FLOATS) if rng.random() < 0.6 else b"%.*f" % (rng.randrange(18), rng.uniform(-99, 99))]


def value(rng):
    kind = rng.randrange(8)
    if kind == 0:
        return integer(rng)
    if kind == 1:
        return floating(rng)
    if kind == 2:
        return [str(rng.randint(-300, 300)).encode()]
    if kind == 3:
        return [rng.randbytes(rng.choice([0, 1, 8, 11, 44, 45, 100, 5000]))]
    if kind == 4:
        return [bytes([rng.choice([0, 255])]) * rng.choice([1, 3, 8, 9, 40, 4096])]
    return [bytes(rng.choice(b"abcd") for _ in range(rng.randrange(24)))]


def offset(rng):
    far = rng.random() < 0.05
    return [str(rng.choice([1 << 19, 1048000, 1048576, 8388000, 8388608, (1 << 32) - 1, 1 << 32, 1 << 40])).encode()
            ] if far else [str(rng.randrange(300)).encode()] if rng.random() < 0.8 else integer(rng)


def bit(rng):
    return [rng.choice([b"0", b"1"]) if rng.random() < 0.9 else integer(rng)[0]]


def word(text):
    return lambda rng: [mixed_case(rng, part) for part in text.encode().split()]


def seq(*parts):
    return lambda rng: [arg for part in parts for arg in (part(rng))]


def maybe(*parts):
    return lambda rng: seq(*parts)(rng) if rng.random() < 0.4 else []


def one_of(*parts):
    return lambda rng: rng.choice(parts)(rng)


def many(part, least, most):
    return lambda rng: [arg for _ in range(rng.randint(least, most)) for arg in part(rng)]


def some_of(*parts):
    """Draws up to three of the parts in any order, and rarely one of them twice."""
    def draw(rng):
        chosen = rng.sample(parts, min(len(parts), rng.choice([0, 0, 1, 1, 2, 3])))
        if chosen and rng.random() < 0.05:
            chosen.append(chosen[0])
        return [arg for part in chosen for arg in part(rng)]
    return draw


# Keys never expire during the test, because the servers' clocks differ. For the same reason, two
# expiry times are rarely equal: GT and LT would give different results.
def lifetime(unit_ms):
    def draw(rng):
        far = rng.choice([100, 5000, 10 ** 7, 10 ** 12]) * 1000 + rng.randrange(50_000)
        now = int(time.time() * 1000) if rng.random() < 0.2 else 0
        return [str((now + far) // unit_ms).encode() if rng.random() < 0.7 else
                str(rng.choice([-1, 0, -10 ** 9])).encode() if rng.random() < 0.5 else rng.choice(NOT_SOON)]
    return draw


def future(unit_ms):
    def draw(rng):
        far = rng.choice([2 * 10 ** 6, 3 * 10 ** 8, 7 * 10 ** 12]) + rng.randrange(1000)
        return [str((int(time.time() * 1000) + far) // unit_ms).encode()
                if rng.random() < 0.9 else rng.choice([b"0", b"-1", b"x", b"9223372036854775807"])]
    return draw


def moment(unit_ms):
    return one_of(future(unit_ms), future(unit_ms), integer,
                  lambda rng: [str(int(time.time() * 1000 - rng.choice([10 ** 7, 5000])) // unit_ms).encode()])


EXPIRY = (seq(word("EX"), lifetime(1000)), seq(word("PX"), lifetime(1)),
          seq(word("EXAT"), moment(1000)), seq(word("PXAT"), moment(1)))
# SET gets no expiry time in the past: Redis would create a key that DBSIZE counts for a while.
SET_EXPIRY = (*EXPIRY[:2], seq(word("EXAT"), future(1000)), seq(word("PXAT"), future(1)))
EXPIRY_IF = some_of(word("NX"), word("XX"), word("GT"), word("LT"))
