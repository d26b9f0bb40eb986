"""Exports a cluster to a real server, and puts exports back."""

import os
import subprocess
import tempfile
import unittest

from servers import Client, Redis, Tool, contents
from workload import LATER, LIBRARY

cluster = None
program = None


def named(reply):
    return dict(zip(reply[::2], reply[1::2]))


def stream_details(client, key):
    """Returns the counters and the consumers of a stream, which `holdfast compare` does not look at."""
    stream = named(client.do(["XINFO", "STREAM", key, "FULL", "COUNT", 0]))
    groups = [(group[b"name"], group[b"entries-read"], group[b"pending"],
               [(one[b"name"], one[b"seen-time"], one[b"pending"]) for one in map(named, group[b"consumers"])])
              for group in map(named, stream[b"groups"])]
    counters = (b"length", b"max-deleted-entry-id", b"entries-added", b"recorded-first-entry-id")
    return [stream[name] for name in counters], groups


def large_collections():
    """Returns commands for values that a backup holds in several pieces."""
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


class Exports(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(Client(cluster.ports[1]))
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.file = f"{self.folder}/dump.rdb"
        self.node.must(["FLUSHALL", "FUNCTION FLUSH", "SCRIPT FLUSH"])

    def export(self, *options, code=0):
        return Tool(cluster, "export", "-o", self.file, *options).finish(code)

    def loaded(self):
        """Returns a server that has loaded the file."""
        return self.enterContext(Redis(program, "--dir", self.folder, "--sanitize-dump-payload", "yes"))

    def assert_equal_to(self, server):
        self.assertIn(" 0 differences", Tool(cluster, "compare", server.url).finish())
        ours, theirs = contents(cluster.ports[1], server), contents(server.port, server)
        self.assertEqual([key for key in ours.keys() | theirs.keys() if ours.get(key) != theirs.get(key)], [])

    def assert_importable(self, server):
        self.node.must(["FLUSHALL", "FUNCTION FLUSH", "SCRIPT FLUSH"])
        Tool(cluster, "import", self.file).finish()
        self.assert_equal_to(server)


class RdbFiles(Exports):
    def name_of_the_server(self):
        with Redis(program) as server:
            if valkey := server.client.info("valkey_version", "server"):
                return "valkey-9.0" if valkey.startswith("9.0") else "valkey-9.1"
            return "redis-" + ("8.8" if server.version >= (8, 8) else "7.4" if server.version >= (7, 4) else "7.0")

    def test_AllTypes_AreEqualInTheServerAndInHoldfast(self):
        self.node.must(SMALL + large_collections())
        script = self.node.do(["SCRIPT", "LOAD", "return 1"])
        self.assertIn("SCRIPT LOAD", self.export("--format", "rdb"))
        server = self.loaded()
        self.assert_equal_to(server)
        for key in ("long-stream", "empty", "emptied", "far"):
            self.assertEqual(stream_details(server.client, key), stream_details(self.node, key), key)
        self.assertEqual(server.client.do("FCALL one 0"), 1)
        self.assert_importable(server)
        self.assertEqual(self.node.do(["EVALSHA", script, 0]), 1)

    def test_BackupToAPipe_GivesTheSameFile(self):
        self.node.must(SMALL)
        Tool(cluster, "backup", f"{self.folder}/backup").finish()
        self.export("--format", "rdb", f"{self.folder}/backup")
        with open(f"{self.folder}/backup", "rb") as backup, open(self.file, "rb") as file:
            piped = subprocess.run([cluster.binary, "export", "-", "--format=rdb"], stdin=backup, capture_output=True)
            self.assertEqual(piped.stdout, file.read(), piped.stderr)

    def test_FieldsThatExpire_NeedTheServerOrTheOptionToDropThem(self):
        self.node.must(large_collections())
        fields = self.node.do("HKEYS long-hash")
        self.node.must(["HSET h a 1 b 2", f"HPEXPIREAT h {LATER} FIELDS 1 a",
                        ["HPEXPIREAT", "long-hash", LATER + 5, "FIELDS", 1, fields[1500]],
                        ["HPEXPIREAT", "long-hash", LATER, "FIELDS", 1, fields[-1]]])
        for options in ((), ("--for", "redis-7.0")):
            self.assertIn("--drop-field-expiries", self.export("--format", "rdb", *options, code=1))
            self.assertEqual(os.listdir(self.folder), [])
        times = [["HPEXPIRETIME", "long-hash", "FIELDS", 3, fields[0], fields[1500], fields[-1]],
                 "HPEXPIRETIME h FIELDS 2 a b"]
        for name in ("redis-7.4", "valkey-9.0"):
            self.export("--format", "rdb", "--for", name)
            self.node.must(["FLUSHALL"])
            Tool(cluster, "import", self.file).finish()
            self.assertEqual(self.node.do_all(times), [[-1, LATER + 5, LATER], [LATER, -1]])
        if (name := self.name_of_the_server()) != "redis-7.0":
            self.export("--format", "rdb", "--for", name)
            self.assert_equal_to(self.loaded())
        self.assertIn("never expire", self.export("--format", "rdb", "--drop-field-expiries"))
        self.assertEqual(self.loaded().client.do_all(["HLEN long-hash", "HMGET h a b"]), [3000, [b"1", b"2"]])

    def test_StreamThatServersStoreDifferently_NeedsTheServer(self):
        self.node.must([["XADD", "s", "1-1", "f", "x" * 16378, "g", "y"], ["XADD", "s", "2-1", "n" * 16378, "v"]])
        self.assertIn("--for", self.export("--format", "rdb", code=1))
        self.export("--format", "rdb", "--for", self.name_of_the_server())
        server = self.loaded()
        self.assert_equal_to(server)
        self.assert_importable(server)

    def test_OptionOfTheOtherFormatOrUnknownName_IsAUsageError(self):
        for options in (["--format=json"], ["--format=rdb", "--for=redis"], ["--for=redis-7.0"],
                        ["--drop-field-expiries"]):
            self.export(*options, code=2)


class PuttingBack(Exports):
    def pipe(self, port):
        with open(self.file, "rb") as file:
            return subprocess.run(["redis-cli", "-p", str(port), "--pipe"], stdin=file, capture_output=True).returncode

    def create_feed(self, key, *options):
        self.node.must([["FEED", "CREATE", key, "price:", *options]])
        self.addCleanup(self.node.do, ["FEED", "DROP", key])

    def test_Prefixes_BringBackOnlyTheirKeys(self):
        for form in ("commands", "rdb"):
            self.node.must(["FLUSHALL", "MSET a:1 old a old b:1 old c:1 old", "SELECT 3", "SADD a:2 x", "SELECT 0",
                            ["FUNCTION", "LOAD", "REPLACE", LIBRARY]])
            self.assertRegex(self.export("--format", form, "--prefix", "a:", "--prefix", "b"),
                             "(?s)functions.*exported 3 keys")
            self.node.must(["FLUSHALL", "FUNCTION FLUSH", "MSET a:1 new c:1 new"])
            Tool(cluster, "import", self.file).finish()
            self.assertEqual(self.node.do_all(["MGET a:1 a b:1 c:1", "FUNCTION LIST", "SELECT 3", "SCARD a:2",
                                               "SELECT 0"]), [[b"old", None, b"old", b"new"], [], b"+OK", 1, b"+OK"])

    def test_LiveFeed_KeepsItsEntriesAndGetsOneForTheKey(self):
        self.create_feed("price:changes")
        for options, is_piped in (((), False), ((), True), (("--prefix=price:",), False), (("--format=rdb",), False)):
            with self.subTest(options=options, is_piped=is_piped):
                self.node.must(["FLUSHALL", "SET price:tea 3"])
                self.assertIn("price:changes", self.export(*options))
                self.node.must(["DEL price:tea", "SET price:coffee 4"])
                before = self.node.do("XRANGE price:changes - +")
                self.pipe(cluster.ports[1]) if is_piped else Tool(cluster, "import", self.file).finish()
                *kept, (_, added) = self.node.do("XRANGE price:changes - +")
                self.assertEqual((kept, named(added)[b"key"]), (before, b"price:tea"))

    def test_FeedMovedToTheServer_IsAStreamWithItsGroupsUnlessItIsTemporary(self):
        self.create_feed("changes")
        self.create_feed("temporary", "TTL", 10000)
        server = self.enterContext(Redis(program))
        self.node.must(["XGROUP CREATE changes g 0"])
        for price in range(2):
            self.node.must([f"SET price:tea {price}", "XREADGROUP GROUP g c STREAMS changes >"])
            self.assertIn("'temporary'", self.export())
            self.assertEqual(self.pipe(server.port), 0)
            self.assertEqual(stream_details(server.client, "changes"), stream_details(self.node, "changes"))
        self.assertEqual(sorted(server.client.do("KEYS *")), [b"changes", b"price:tea"])
