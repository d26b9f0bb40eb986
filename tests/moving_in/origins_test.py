"""Tests that JSON commands in an append-only file are imported with the semantics of the server that wrote it.

The expected documents come from running the same commands on RedisJSON 2.4.11 and valkey-json 1.0.2.
"""

import re

import pytest

from harness.marks import shapeless
from moving_in.formats import encoded, snapshot, string
from moving_in.workload import LATER

at_one_node = shapeless("only the tool decides this")


def preamble(**versions):
    return snapshot(*(b"\xfa" + string(f"{name}-ver".encode()) + string(text.encode())
                      for name, text in versions.items()))


STACK, REDIS_8, VALKEY = preamble(redis="7.4.3"), preamble(redis="8.0.2"), preamble(valkey="9.1.0")
COMMANDS = encoded(
    'JSON.SET cart $ {"tea":1}', f"PEXPIREAT cart {LATER}", "JSON.DEL cart .tea",
    "JSON.SET queue $ [1,2]", "JSON.FORGET queue $[*]", 'JSON.SET tree $ {"a":{"a":1}}', "JSON.DEL tree $..a",
    'JSON.SET plain $ {"a":{"b":[1],"c":2}}', "JSON.DEL plain $.a.c", "JSON.NUMINCRBY plain $.a.b[0] 1",
    "JSON.SET post $ 1", f"PEXPIREAT post {LATER}", "JSON.SET post . 2",
    "JSON.SET tail $ [1,2,3]", "JSON.ARRTRIM tail $ -2 -1", "JSON.SET head $ [1,2,3]", "JSON.ARRTRIM head $ -2 1")
KEYS = "cart queue tree plain post tail head".split()
PLAIN = b'{"a":{"b":[2]}}'


def named_keys(output):
    return set(re.findall(r"'(\w+)' (?:may differ|has a number)", output))


@pytest.mark.parametrize("origin, documents, expiries", [
    (STACK, [b"{}", b"[]", b"{}", PLAIN, b"2", b"[2,3]", b"[2]"], [int(LATER), int(LATER)]),
    (VALKEY, [b"{}", b"[]", b"{}", PLAIN, b"2", b"[]", b"[1,2]"], [int(LATER), -1]),
    (REDIS_8, [None, None, None, PLAIN, b"2", b"[2,3]", b"[2]"], [-2, int(LATER)])], ids=["Stack", "Valkey", "Redis 8"])
def test_KnownOrigin_DecidesTheMeaning(target, client, origin, documents, expiries):
    assert not named_keys(target.load(origin + COMMANDS))
    assert client.do_all([["JSON.GET", key] for key in KEYS]) == documents
    assert client.do_all(["PEXPIRETIME cart", "PEXPIRETIME post"]) == expiries


@at_one_node
def test_UnknownOrigin_KeysWithAmbiguousCommandsAreNamed(one_node):
    assert named_keys(one_node.load(COMMANDS)) == set(KEYS) - {"plain"}
    assert not named_keys(one_node.load(b"JSON.SET typed $ [1]\nJSON.DEL typed $[0]\n"))


@at_one_node
def test_MeaningsThatHoldfastLacks_AreNamed(one_node):
    commands = encoded('JSON.SET login $ {"admin":true}', "JSON.CLEAR login $.*", "JSON.SET sum $ 1.5",
                       "JSON.NUMINCRBY sum $ 1.5", 'JSON.SET all $ [{"a":1},{}]', "JSON.SET all $[*].a 2",
                       "JSON.MSET short $ 0.1 long $ 98765432109876.54321",
                       'JSON.SET filter $ {"a":2}', "JSON.NUMINCRBY filter $.a[?(@>1)] 1")
    assert named_keys(one_node.load(VALKEY + commands)) == {"login", "sum", "all", "long", "filter"}
    assert named_keys(one_node.load(STACK + commands)) == {"filter"}
