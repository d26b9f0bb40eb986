"""Exports a store to a real Redis or Valkey, and imports the exports again."""

import os
import re
import subprocess

from harness.marks import shapeless
from moving_in.contents import named
from moving_in.servers import Source
from moving_in.workload import LATER, LIBRARY


def stream_details(client, key):
    """Returns the counters and the consumers of a stream, which `holdfast compare` does not look at."""
    stream = named(client.do("XINFO", "STREAM", key, "FULL", "COUNT", 0))
    groups = [(group[b"name"], group[b"entries-read"], group[b"pending"],
               [(one[b"name"], one[b"seen-time"], one[b"pending"]) for one in map(named, group[b"consumers"])])
              for group in map(named, stream[b"groups"])]
    counters = (b"length", b"max-deleted-entry-id", b"entries-added", b"recorded-first-entry-id")
    return [stream[name] for name in counters], groups


def large_collections():
    """Returns commands that create values so large that a backup has to split them."""
    commands = []
    for at in range(0, 3000, 100):
        words = [f"{i:0200}" for i in range(at, at + 100)]
        pairs = [word for name in words for word in (int(name), name)]
        commands += [["RPUSH", "long-list", *words], ["SADD", "long-set", *words], ["ZADD", "long-zset", *pairs],
                     ["HSET", "long-hash", *pairs]]
        commands += [["XADD", "long-stream", f"{int(word) + 1}-0", f"f{int(word) % 3}", word] for word in words]
    return commands + [
        "PEXPIRE long-set 100000000", "XGROUP CREATE long-stream g 0", "XGROUP CREATE long-stream h 0",
        f"XREADGROUP GROUP g {'c' * 200} STREAMS long-stream >", "XREADGROUP GROUP h d COUNT 9 STREAMS long-stream >",
        "XGROUP CREATECONSUMER long-stream h idle", "XDEL long-stream 5-0", "XTRIM long-stream MINID 3"]


SMALL = [["SET", b"\0\r\n\xff", b""], "SET number -70000", f"SET soon v PXAT {LATER}", "PFADD sketch a b",
         "RPUSH list a 1 300000", "SADD integers 1 2", "SADD words a b", "ZADD scores -inf a 1e-300 b inf c",
         "HSET hash a 1 b 2", "XGROUP CREATE empty g $ MKSTREAM", "XADD far 1-1 a 1 a 2",
         "XADD far 18446744073709551614-0 b 2", "XADD emptied 1-1 a 1", "XGROUP CREATE emptied g 0",
         "XREADGROUP GROUP g c STREAMS emptied >", "XTRIM emptied MAXLEN 0", "SELECT 15", "SET number 15", "SELECT 0",
         ["FUNCTION", "LOAD", LIBRARY]]


def file_of(target):
    return target.folder / "dump.rdb"


def export(target, *options, code=0):
    return target.run("export", "-o", file_of(target), *options, code=code)


def loaded(target, program):
    """Starts a Redis or Valkey that loads the exported file from `target.folder`."""
    return target.enter_context(Source(program, "--dir", target.folder, "--sanitize-dump-payload", "yes"))


def assert_equal(target, server):
    assert " 0 differences" in target.run("compare", server.url)
    target.assert_like(server)


def assert_importable(target, server):
    target.client.must_all(["FLUSHALL", "FUNCTION FLUSH", "SCRIPT FLUSH"])
    target.run("import", file_of(target))
    assert_equal(target, server)


def name_of(server):
    if valkey := server.info().get("valkey_version"):
        return "valkey-9.0" if valkey.startswith("9.0") else "valkey-9.1"
    return "redis-" + ("8.8" if server.version >= (8, 8) else "7.4" if server.version >= (7, 4) else "7.0")


def pipe(target, server):
    with open(file_of(target), "rb") as file:
        return subprocess.run(["redis-cli", "-p", str(server.port), "--pipe"], stdin=file).returncode


class RdbFiles:
    def test_AllTypes_AreEqualInTheServerAndInHoldfast(self, target, client, program):
        client.must_all(SMALL + large_collections())
        script = client.do("SCRIPT", "LOAD", "return 1")
        assert "SCRIPT LOAD" in export(target, "--format", "rdb")
        server = loaded(target, program)
        assert_equal(target, server)
        for key in ("long-stream", "empty", "emptied", "far"):
            assert stream_details(server.client, key) == stream_details(client, key), key
        assert server.client.do("FCALL", "one", 0) == 1
        assert_importable(target, server)
        assert client.do("EVALSHA", script, 0) == 1

    def test_BackupToAPipe_GivesTheSameFile(self, target, client, holdfast, tmp_path):
        client.must_all(SMALL)
        target.run("backup", f"{tmp_path}/backup")
        export(target, "--format", "rdb", f"{tmp_path}/backup")
        with open(f"{tmp_path}/backup", "rb") as backup, open(file_of(target), "rb") as file:
            piped = holdfast.run("export", "-", "--format=rdb", stdin=backup, binary=True)
            assert piped.stdout == file.read(), piped.stderr

    def test_FieldsThatExpire_NeedTheServerOrTheOptionToDropThem(self, target, client, source, program, tmp_path):
        client.must_all(large_collections())
        fields = client.do("HKEYS", "long-hash")
        client.must_all(["HSET h a 1 b 2", f"HPEXPIREAT h {LATER} FIELDS 1 a",
                         ["HPEXPIREAT", "long-hash", LATER + 5, "FIELDS", 1, fields[1500]],
                         ["HPEXPIREAT", "long-hash", LATER, "FIELDS", 1, fields[-1]]])
        for options in ((), ("--for", "redis-7.0")):
            assert "--drop-field-expiries" in export(target, "--format", "rdb", *options, code=1)
            assert os.listdir(tmp_path) == []
        times = [["HPEXPIRETIME", "long-hash", "FIELDS", 3, fields[0], fields[1500], fields[-1]],
                 "HPEXPIRETIME h FIELDS 2 a b"]
        for name in ("redis-7.4", "valkey-9.0"):
            export(target, "--format", "rdb", "--for", name)
            client.must_all(["FLUSHALL"])
            target.run("import", file_of(target))
            assert client.do_all(times) == [[-1, LATER + 5, LATER], [LATER, -1]]
        if (name := name_of(source)) != "redis-7.0":
            export(target, "--format", "rdb", "--for", name)
            assert_equal(target, loaded(target, program))
        assert "never expire" in export(target, "--format", "rdb", "--drop-field-expiries")
        assert loaded(target, program).client.do_all(["HLEN long-hash", "HMGET h a b"]) == [3000, [b"1", b"2"]]

    def test_StreamThatServersStoreDifferently_NeedsTheServer(self, target, client, source, program):
        client.must_all([["XADD", "s", "1-1", "f", "x" * 16378, "g", "y"], ["XADD", "s", "2-1", "n" * 16378, "v"]])
        assert "--for" in export(target, "--format", "rdb", code=1)
        export(target, "--format", "rdb", "--for", name_of(source))
        server = loaded(target, program)
        assert_equal(target, server)
        assert_importable(target, server)

    @shapeless("the options are checked before a node is asked")
    def test_OptionOfTheOtherFormatOrUnknownName_IsAUsageError(self, one_node):
        for options in (["--format=json"], ["--format=rdb", "--for=redis"], ["--for=redis-7.0"],
                        ["--drop-field-expiries"]):
            export(one_node, *options, code=2)


class PuttingBack:
    def test_Prefixes_BringBackOnlyTheirKeys(self, target, client):
        for form in ("commands", "rdb"):
            client.must_all(["FLUSHALL", "SELECT 3", "SADD a:2 x", "SELECT 0"])
            client.must("FUNCTION", "LOAD", "REPLACE", LIBRARY)
            target.set("a:1 a b:1 c:1", "old")
            output = export(target, "--format", form, "--prefix", "a:", "--prefix", "b")
            assert re.search("(?s)functions.*exported 3 keys", output)
            client.must_all(["FLUSHALL", "FUNCTION FLUSH"])
            target.set("a:1 c:1", "new")
            target.run("import", file_of(target), "--overwrite")
            assert target.values("a:1 a b:1 c:1") == [b"old", None, b"old", b"new"]
            assert (client.do("FUNCTION", "LIST"), target.shape.ask("SCARD", "a:2", db=3)) == ([], 1)

    def test_LiveFeed_KeepsItsEntriesAndGetsOneForTheKey(self, target, client):
        client.must("FEED", "CREATE", "{price}:changes", "{price}:")
        for options, is_piped in (((), False), ((), True), (("--prefix={price}:",), False), (("--format=rdb",), False)):
            client.must_all(["FLUSHALL", "SET {price}:tea 3"])
            assert "{price}:changes" in export(target, *options)
            client.must_all(["DEL {price}:tea", "SET {price}:coffee 4"])
            before = client.do("XRANGE", "{price}:changes", "-", "+")
            if is_piped:
                pipe(target, target.shape.entry)
            else:
                target.run("import", file_of(target))
            *kept, (_, added) = client.do("XRANGE", "{price}:changes", "-", "+")
            assert (kept, named(added)[b"key"]) == (before, b"{price}:tea")

    def test_FeedMovedToTheServer_IsAStreamWithItsGroupsUnlessItIsTemporary(self, target, client, program, cleanup):
        client.must("FEED", "CREATE", "changes", "{changes}:")
        client.must("FEED", "CREATE", "{changes}temporary", "{changes}:", "TTL", 10000)
        server = cleanup.enter_context(Source(program))
        client.must_all(["XGROUP CREATE changes g 0"])
        for price in range(2):
            client.must_all([["SET", "{changes}:tea", price], "XREADGROUP GROUP g c STREAMS changes >"])
            assert "'{changes}temporary'" in export(target)
            assert pipe(target, server) == 0
            assert stream_details(server.client, "changes") == stream_details(client, "changes")
        assert sorted(server.client.do("KEYS", "*")) == [b"changes", b"{changes}:tea"]
