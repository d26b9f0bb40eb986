"""Imports the files of a real server, and files that are written here byte by byte."""

import bz2
import glob
import gzip
import lzma
import os
import struct
import tempfile
import time
import unittest

from servers import Client, Redis, Tool, contents, encoded, wait_until
from workload import LATER, fill

cluster = None  # one node that takes values of up to VALUE_BYTES
program = None
VALUE_BYTES = 65536


def string(data):
    return (bytes([len(data)]) if len(data) < 64 else b"\x80" + struct.pack(">I", len(data))) + data


def snapshot(*parts, header=b"REDIS0014"):
    return header + b"".join(parts) + b"\xff" + bytes(8)


def module_id(name):
    number = 0
    for letter in name:
        number = number << 6 | "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_".index(letter)
    return b"\x81" + struct.pack(">Q", number << 10)


def zstd_frame(data):
    return b"\x28\xb5\x2f\xfd\xa0" + struct.pack("<I", len(data)) + struct.pack("<I", len(data) << 3 | 1)[:3] + data


def lz4_frame(data):
    return b"\x04\x22\x4d\x18\x60\x40\x82" + struct.pack("<I", len(data) | 1 << 31) + data + bytes(4)


GREETING = b"\0" + string(b"greeting") + string(b"hello")


class Files(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(Client(cluster.ports[1]))
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.node.must(["FLUSHALL", "FUNCTION FLUSH"])

    def load(self, data, *options, code=0):
        with open(f"{self.folder}/input", "wb") as file:
            file.write(data)
        return Tool(cluster, "import", file.name, *options).finish(code)

    def refused(self, data, *options):
        output = self.load(data, *options, code=1)
        self.assertEqual(self.node.do("DBSIZE"), 0, output)
        return output

    def assert_like(self, source):
        ours, theirs = contents(cluster.ports[1], source), contents(source.port, source)
        self.assertEqual([key for key in ours.keys() | theirs.keys() if ours.get(key) != theirs.get(key)], [])
        self.assertGreater(len(ours), 30)


class OfAServer(Files):
    def test_Snapshot_GivesTheSameKeys(self):
        with Redis(program) as source:
            fill(source)
            source.client.must(["XDEL large-stream 7-0", "SAVE"])
            Tool(cluster, "import", f"{source.folder}/dump.rdb").finish()
            self.assert_like(source)
            self.assertIn(" 0 differences", Tool(cluster, "compare", source.url).finish())

    def test_AppendOnlyFiles_GiveWhatTheServerLoadsFromThem(self):
        for preamble in ("yes", "no"):
            options = ["--appendonly", "yes", "--aof-use-rdb-preamble", preamble]
            with self.subTest(preamble), Redis(program, *options) as source:
                source.client.do("CONFIG SET aof-timestamp-enabled yes")
                fill(source)
                source.client.must(["BGREWRITEAOF"])
                wait_until("the rewrite", lambda: source.client.info("aof_rewrite_in_progress") == "0")
                source.client.must(["SWAPDB 0 9"])
                fill(source, 3000)
                source.client.must(["CONFIG SET appendfsync always", "SET last 1"])
                source.kill()
                source.start()
                self.node.must(["FLUSHALL", "FUNCTION FLUSH"])
                [path] = glob.glob(f"{source.folder}/appendonly*")
                Tool(cluster, "import", path).finish()
                self.assert_like(source)

    def test_UserWithoutTheCommandImport_GetsTheSameKeys(self):
        self.node.must(["ACL SETUSER plain on >secret ~* +@all -import"])
        with Redis(program) as source:
            fill(source)
            source.client.must(["SAVE"])
            Tool(cluster, "import", f"{source.folder}/dump.rdb", "--user=plain", "--password=secret").finish()
            self.assert_like(source)


class Expiries(Files):
    def test_PassedDeadlines_TakeEffectWhenTheInputHasEnded(self):
        past = int(time.time() * 1000) - 1000
        expiring_hash = b"\x18" + string(b"h") + struct.pack("<Q", past) + b"\2\1\1a\0011\1\1b\0011"
        commands = encoded(
            "PERSIST greeting", "HPERSIST h FIELDS 1 a", f"SET login in PXAT {past}", f"PEXPIREAT login {LATER} GT",
            "INCR hits", f"EXPIREAT hits {past // 1000}", "INCR hits", "COPY hits kept DB 2", "RENAME hits gone",
            f"SET moved 1 PXAT {LATER}", "MOVE moved 1", "SWAPDB 1 3", f"HSETEX g PXAT {past} FIELDS 2 a 1 b 1",
            f"HPEXPIREAT g {LATER} FIELDS 1 a", "SET brief 1 PX 1", "SELECT 2", "PERSIST kept")
        self.load(snapshot(b"\xfc" + struct.pack("<Q", past), GREETING, expiring_hash) + commands)
        self.assertEqual(self.node.do_all(["TTL greeting", "HGETALL h", "PEXPIRETIME login", "EXISTS hits gone",
                                           "HPEXPIRETIME g FIELDS 2 a b", "SELECT 2", "GET kept", "SELECT 3",
                                           "PEXPIRETIME moved", "SELECT 0"]),
                         [-1, [b"a", b"1"], LATER, 0, [LATER, -2], b"+OK", b"2", b"+OK", LATER, b"+OK"])
        wait_until("the key with a time to live expires", lambda: self.node.do("EXISTS brief") == 0)

    def test_ToolThatWasKilled_EndReleasesTheDeadlines(self):
        path = f"{self.folder}/pipe"
        os.mkfifo(path)
        with Tool(cluster, "import", path) as tool, open(path, "wb", buffering=0) as pipe:
            pipe.write(encoded(f"SET a 1 PXAT {LATER}"))
            wait_until("the key", lambda: self.node.do("PEXPIRETIME a") > LATER)
            self.node.must(["SET others 1 PX 1"])
            wait_until("keys of other clients expire", lambda: self.node.do("EXISTS others") == 0)
            tool.process.kill()
        Tool(cluster, "import", "--end").finish()
        self.assertEqual(self.node.do("PEXPIRETIME a"), LATER)


class Formats(Files):
    def test_CompressedOrPiped_IsImported(self):
        data = snapshot(GREETING) + encoded("INCR n")
        for compress in (bytes, gzip.compress, bz2.compress, lzma.compress, zstd_frame, lz4_frame):
            with self.subTest(compress):
                self.node.must(["FLUSHALL"])
                packed = compress(data[:20]) + compress(data[20:])
                self.assertIn("--allow-truncated", self.refused(packed[:-1]))
                self.load(packed)
                Tool(cluster, "import", "-", stdin=packed).finish()
                self.assertEqual(self.node.do("MGET greeting n"), [b"hello", b"2"])

    def test_OldAndRareEncodings_AreImported(self):
        zipmap = b"\x09" + string(b"zipmap") + string(b"\2\1a\1\2x..\1b\0\0\xff")
        text_scores = b"\3" + string(b"z") + b"\2\1a\0031.5\1b\xfe"
        empty = b"\2" + string(b"empty") + b"\0"
        in_seconds = b"\xfd" + struct.pack("<I", 2**31 - 1) + b"\xf8\5\xf9\7" + GREETING
        self.load(b"REDIS0003\xfe\0" + zipmap + text_scores + empty + in_seconds + b"\xff")
        valkey_hash = b"\x16" + string(b"v") + b"\2\1a\1x" + struct.pack("<Q", LATER) + b"\1b\1y" + b"\xff" * 8
        self.load(snapshot(b"\xf4\1\1\0", valkey_hash, header=b"VALKEY080") + b"0123456789" * 4)
        self.assertEqual(self.node.do_all(["HGETALL zipmap", "ZRANGE z 0 -1 WITHSCORES", "EXISTS empty",
                                           "EXPIRETIME greeting", "HPEXPIRETIME v FIELDS 2 a b"]),
                         [[b"a", b"x", b"b", b""], [b"a", b"1.5", b"b", b"inf"], 0, 2**31 - 1, [LATER, -1]])

    def test_StreamOfRedis88WithAReleasedEntry_KeepsItPending(self):
        entry_id = struct.pack(">QQ", 1, 1)
        group = string(b"g") + b"\1\1\1" + b"\1" + entry_id + bytes(8) + b"\3" + b"\0" + b"\1" + entry_id
        self.load(snapshot(b"\x1b" + string(b"s") + b"\0" + b"\0\1\1\0\0\0\0\1" + b"\1" + group + bytes(5)) + encoded(
            "XADD s MAXLEN = 5 LIMIT 10 2-1 a 1", "XNACK s g FAIL IDS 1 2-1 RETRYCOUNT 7 FORCE",
            "XNACK s g SILENT IDS 1 1-1"))
        pending = self.node.do("XPENDING s g IDLE 1000000 - + 10")
        self.assertEqual([(entry[0], entry[3]) for entry in pending], [(b"1-1", 2), (b"2-1", 7)])

    def test_WhatHoldfastLacks_IsRefusedByNameOrSkippedAndListed(self):
        data = snapshot(b"\xf7" + module_id("searching") + b"\2\1\0",
                        b"\7" + string(b"document") + module_id("ReJSON-RL") + b"\5\2{}\4" + bytes(8) + b"\0",
                        b"\x1c" + string(b"vector") + b"\1\0\0\0\1x", GREETING) + encoded("BF.ADD filter x", "INCR n")
        for output in (self.refused(data), self.load(data, "--skip-unsupported")):
            for name in ("searching", "ReJSON-RL", "'document'", "array in the key 'vector'", "'BF.ADD' for 'filter'"):
                self.assertIn(name, output)
        self.assertEqual(sorted(self.node.do("KEYS *")), [b"greeting", b"n"])

    def test_CutOff_NeedsTheOptionAndKeepsTransactionsWhole(self):
        data = encoded("INCR a", "MULTI", "INCR b", "INCR c", "EXEC")
        for cut in (data[:-2], data[:-len(encoded("EXEC"))], data[:25], data[:21] + bytes(100)):
            self.node.must(["FLUSHALL"])
            self.assertIn("offset 21", self.refused(cut))
            self.load(cut, "--allow-truncated")
            self.assertEqual(self.node.do("MGET a b c"), [b"1", None, None])
        self.node.must(["FLUSHALL"])
        cut = snapshot(GREETING, b"\0" + string(b"half") + string(bytes(60000)))[:50000]
        self.assertIn("offset 50000", self.refused(cut))
        self.load(cut, "--allow-truncated")
        self.assertEqual(self.node.do("KEYS *"), [b"greeting"])

    def test_AboveALimit_NamesTheSettingAndImportsNothing(self):
        long = bytes(VALUE_BYTES + 1)
        for setting, part, command in (("--max-value-bytes", b"\0\1k" + string(long), ["SET", "k", long]),
                                       ("--max-key-bytes", b"\0" + string(long[:2000]) + b"\1v", ["INCR", long[:2000]]),
                                       ("--databases", b"\xfe\x10" + GREETING, "SELECT 16")):
            self.assertIn(setting, self.refused(snapshot(GREETING, part)))
            self.assertIn(setting, self.refused(encoded("SET a 1", command)))

    def test_ElementsOfTheLargestSize_Arrive(self):
        longest = os.urandom(VALUE_BYTES)
        self.load(snapshot(b"\0\1s" + string(longest), b"\1\1l\3\1a" + string(longest) + b"\1b"))
        self.assertEqual(self.node.do_all(["GET s", "LRANGE l 0 -1"]), [longest, [b"a", longest, b"b"]])

    def test_ErrorInATransaction_NamesItsCommand(self):
        typed = b"# don't\nSET a x\nMULTI\nSELECT 1\nSET b 1\nSELECT 0\nINCR a\nSELECT 1\nEXEC\nINCR b\n"
        output = self.load(typed, code=1)
        self.assertRegex(output, r"command 6 at offset 48: ERR value is not an integer")
        self.assertEqual(self.node.do_all(["SELECT 1", "GET b"])[1], b"2")

    def test_CountOfWordsIsTooSmall_TheRestIsNotTakenForCommands(self):
        damaged = encoded("SET a 1", "SADD words del dbsize").replace(b"*4", b"*3")
        self.assertIn("malformed", self.refused(damaged, "--skip-unsupported"))

    def test_FolderWithAMissingOrCutFile_ImportsNothing(self):
        files = {"a.manifest": b'file old seq 1 type h\nfile "the base" seq 2 type b\n'
                               b'file more seq 2 type i startoffset 0\n',
                 "the base": encoded("SELECT 1", "SET a 1")[:-1], "more": encoded("SET b 2")}
        for cause, (name, content) in zip(("No such file", "No such file", "later files build on it"), files.items()):
            with open(f"{self.folder}/{name}", "wb") as file:
                file.write(content)
            self.assertIn(cause, Tool(cluster, "import", self.folder, "--allow-truncated").finish(1))
        with open(f"{self.folder}/the base", "ab") as file:
            file.write(b"\n")
        Tool(cluster, "import", f"{self.folder}/a.manifest").finish()
        self.assertEqual(self.node.do_all(["KEYS *", "SELECT 1", "KEYS *"]), [[b"b"], b"+OK", [b"a"]])
