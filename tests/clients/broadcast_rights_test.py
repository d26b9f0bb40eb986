"""Tests that CLIENT TRACKING with BCAST tells a user only of the keys that it may read."""

import pytest

from harness import wire
from harness.marks import not_in

ORDERS = {"username": "orders", "password": "orders"}

pytestmark = not_in("moving", reason="each move drops the whole cache, which these tests would count")


@pytest.fixture
def admin(shape):
    client = shape.cluster.leader().connect()
    client.must_all(["ACL SETUSER orders on >orders ~{k}order:* %W~{k}log:* &* +@all (%R~{k}price:* +get)"])
    return client


def start_cache(shape, cleanup):
    cache = cleanup.enter_context(wire.Connection(shape.entry.port))
    cache.ask("HELLO", "3", "AUTH", "orders", "orders")
    assert cache.ask("CLIENT", "TRACKING", "ON", "BCAST") == b"+OK\r\n"
    return cache


def next_keys(cache):
    kind, keys = wire.parse(cache.read())
    assert kind == b"invalidate"
    return keys and [key.decode() for key in keys]


def redirected(shape, **login):
    """Returns a subscriber of the user `orders`, which gets the invalidations of a client with this login."""
    listener = shape.connect(**ORDERS)
    target = listener.must("CLIENT", "ID")
    listener.must("SUBSCRIBE", "__redis__:invalidate")
    shape.connect(**login).must("CLIENT", "TRACKING", "ON", "REDIRECT", target, "BCAST")
    return listener


def test_KeysOfOthersChange_UserHearsOnlyOfThoseThatItMayRead(shape, admin, cleanup):
    cache, listener = start_cache(shape, cleanup), redirected(shape, **ORDERS)
    admin.must("SET", "{k}session:1", 1)
    admin.must("MSET", "{k}session:2", 1, "{k}order:1", 1, "{k}log:1", 1, "{k}price:1", 1)
    assert next_keys(cache) == listener.read()[2] == ["{k}order:1", "{k}price:1"]


def test_TargetOfRedirectMayNotReadAKey_ItDropsTheWholeCache(shape, admin):
    listener = redirected(shape)
    admin.must("MSET", "{k}session:1", 1, "{k}order:1", 1)
    assert [listener.read()[2] for _ in range(2)] == [None, ["{k}order:1"]]


def test_UserLosesAPattern_CacheIsDroppedAndTheNewPatternsHold(shape, admin, cleanup):
    cache = start_cache(shape, cleanup)
    admin.must("ACL", "SETUSER", "somebody", "on")
    admin.must("SET", "{k}order:1", 1)
    assert next_keys(cache) == ["{k}order:1"]
    admin.must("ACL", "SETUSER", "orders", "resetkeys", "~{k}bill:*")
    assert next_keys(cache) is None
    admin.must("MSET", "{k}order:1", 2, "{k}bill:1", 1)
    assert next_keys(cache) == ["{k}bill:1"]
