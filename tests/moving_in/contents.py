"""Reads all keys of a server, for a comparison that does not rely on `holdfast compare`."""

from typing import Any

from harness import Client, Server, Shape
from moving_in.servers import Source


def named(reply: list[Any]) -> dict[bytes, Any]:
    return dict(zip(reply[::2], reply[1::2]))


def stream_contents(client: Client, key: bytes) -> Any:
    groups = []
    for group in map(named, client.must("XINFO", "GROUPS", key)):
        pending = client.must("XPENDING", key, group[b"name"], "-", "+", 10**6)
        deliveries = [(entry[0], entry[1], entry[3]) for entry in pending]
        groups.append((group[b"name"], group[b"last-delivered-id"], deliveries))
    last_id = named(client.must("XINFO", "STREAM", key))[b"last-generated-id"]
    return client.must("XRANGE", key, "-", "+"), last_id, groups


def value_of(client: Client, key: bytes, with_fields: bool) -> Any:
    kind = client.must("TYPE", key)
    if kind == b"string":
        value = client.must("GET", key)
        return client.must("PFCOUNT", key) if value.startswith(b"HYLL") else value
    if kind == b"ReJSON-RL":
        return client.must("JSON.GET", key)
    if kind == b"list":
        return client.must("LRANGE", key, 0, -1)
    if kind == b"set":
        return set(client.must("SMEMBERS", key))
    if kind == b"zset":
        words = client.must("ZRANGE", key, 0, -1, "WITHSCORES")
        return list(zip(words[::2], map(float, words[1::2])))
    if kind == b"hash":
        words = client.must("HGETALL", key)
        names = words[::2]
        times = []
        for at in range(0, len(names), 500):
            some = names[at:at + 500]
            times += client.must("HPEXPIRETIME", key, "FIELDS", len(some), *some) if with_fields else [-1] * len(some)
        return dict(zip(names, zip(words[1::2], times)))
    return stream_contents(client, key)


def contents(server: Server | Shape, source: Source) -> dict[Any, Any]:
    """Reads all keys of `server`, using only ordinary commands that `source` supports too."""
    found = {}
    with_fields, with_times = source.has("HPEXPIRETIME"), source.has("PEXPIRETIME")
    with server.connect(binary=True) as client:
        for database in range(16):
            client.must("SELECT", database)
            for key in client.must("KEYS", "*"):
                expiry = client.must("PEXPIRETIME", key) if with_times else client.must("PTTL", key) > 0
                found[database, key] = value_of(client, key, with_fields), expiry
    return found
