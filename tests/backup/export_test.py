"""Tests that the commands written by `holdfast export` rebuild the same keys, both in Holdfast and in Redis."""

import subprocess

import pytest

from backup.commands import do, endpoints


def stream_with_pending(key, *then):
    return [*(f"XADD {key} {i}-0 f {i}" for i in range(1, 7)), f"XGROUP CREATE {key} g 0", f"XGROUP CREATE {key} h 0",
            f"XREADGROUP GROUP g one COUNT 2 STREAMS {key} >", f"XREADGROUP GROUP g two STREAMS {key} >",
            f"XREADGROUP GROUP h one COUNT 3 STREAMS {key} >", f"XCLAIM {key} g two 0 1-0", f"XACK {key} g 2-0",
            f"XGROUP CREATECONSUMER {key} h idle", *(command.format(key) for command in then)]


def contents_of(server):
    """Returns all keys and values of `server`, for a comparison with another server.

    It omits details that may differ between servers: the internal layout, and the timestamps of stream consumers.
    """
    def fields(reply, *names):
        found = dict(zip(reply[::2], reply[1::2]))
        return [found[name.encode()] for name in names]

    def stream(ask, key):
        *counters, groups = fields(ask("XINFO", "STREAM", key, "FULL", "COUNT", 0), "length", "last-generated-id",
                                   "max-deleted-entry-id", "entries-added", "entries", "groups")
        return counters, [(fields(group, "name", "last-delivered-id", "entries-read", "pending"),
                           [fields(consumer, "name", "pending") for consumer in fields(group, "consumers")[0]])
                          for group in groups]

    readers = {b"string": lambda ask, key: ask("GET", key), b"list": lambda ask, key: ask("LRANGE", key, 0, -1),
               b"set": lambda ask, key: sorted(ask("SMEMBERS", key)), b"stream": stream,
               b"hash": lambda ask, key: sorted(zip(*[iter(ask("HGETALL", key))] * 2)),
               b"zset": lambda ask, key: [(name, float(score)) for name, score in
                                          zip(*[iter(ask("ZRANGE", key, 0, -1, "WITHSCORES"))] * 2)]}
    contents = {"functions": do(server.connect(), "FUNCTION LIST WITHCODE")}
    for database in (0, 5):
        ask = server.connect(db=database, binary=True).must
        for key in ask("KEYS", "*"):
            contents[database, key] = readers[ask("TYPE", key)](ask, key), ask("PEXPIRETIME", key)
    return contents


@pytest.fixture
def target(new_shape):
    made = new_shape()
    made.start()
    return made


class Export:
    def test_AllTypesAndStates_AreEqualInHoldfastAndInRedis(self, tool, shape, target, redis_server):
        many = " ".join(f"{i} m{i}" for i in range(1000))
        connection = shape.connect()
        connection.must("SET", b"\0\r\n\xff", b"\r\n\0")
        connection.must("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() end)")
        do(shape.connect(db=5), "SET '' ''", "SADD set 1 2 3", "EXPIRE set 100000")
        do(connection, "SET number 12 EX 100000", "SETBIT bits 100000 1", "PFADD few a b", f"PFADD many {many}",
           "GEOADD places 13.4 52.5 berlin", f"RPUSH list '' {many}", f"SADD set {many}", f"HSET hash {many}",
           f"ZADD sorted inf a -inf b 1e-320 c 0.1 d 1e308 e {many}", "EXPIRE sorted 100000",
           "XGROUP CREATE never-used g $ MKSTREAM", "XADD empty MAXLEN 0 5-5 a b",
           "XADD twice 1-1 a b a c", "XSETID twice 9-9 ENTRIESADDED 70 MAXDELETEDID 8-8",
           *stream_with_pending("whole"),
           *stream_with_pending("trimmed", "XTRIM {} MAXLEN 2", "EXPIRE {} 100000"),
           *stream_with_pending("emptied", "XTRIM {} MAXLEN 0"),
           *stream_with_pending("deleted", "XDEL {} 3-0 6-0", "XTRIM {} MINID 2"),
           *stream_with_pending("first-deleted", "XDEL {} 1-0"),
           *stream_with_pending("set-back", "XTRIM {} MAXLEN 0", "XSETID {} 1-5", "XADD {} 2-5 a b"))
        with shape.at_rest():
            expected = contents_of(shape)
        assert do(connection, "XPENDING emptied g")[0] == 5
        shape.await_move()
        commands = tool.run("export", endpoints(shape)).stdout
        for _ in range(2):  # importing the export a second time must give the same data
            tool.run("import", "-", endpoints(target), input=commands)
            subprocess.run(["redis-cli", "-p", str(redis_server.port), "--pipe"], input=commands, check=True)
        with target.at_rest():
            assert contents_of(target) == expected
        assert contents_of(redis_server) == expected

    def test_FieldsThatExpireAndUsers_AreExportedOrNamed(self, tool, shape, target):
        times = "HPEXPIRETIME h FIELDS 2 a b"
        expected = do(shape.connect(), "ACL SETUSER ann on", "HSET h a 1 b 2", "HEXPIRE h 100000 FIELDS 1 a", times)
        shape.await_move()
        exported = tool.run("export", endpoints(shape))
        assert "users are not exported" in exported.stderr
        tool.run("import", endpoints(target), input=exported.stdout)
        assert do(target.connect(), times) == expected
