"""Imports the files of a real server, and files that are written here byte by byte."""

import bz2
import contextlib
import glob
import gzip
import lzma
import os
import re
import resource
import select
import signal
import socket
import struct
import subprocess
import tempfile
import time
import unittest

from servers import Client, Cluster, Redis, Tool, contents, encoded, suspend, wait_until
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

    def test_LengthAboveAnyLimit_IsDamageBeforeItsBytesAreRead(self):
        huge = b"\x81" + struct.pack(">Q", 9 << 30)
        for part in (b"\0" + huge, b"\1\1l\1" + huge, b"\x10\1h" + huge, b"\0\1s\xc3" + huge + huge):
            output = self.refused(snapshot(part), "--allow-truncated")
            self.assertIn(f"damaged before offset {9 + len(part)}", output)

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


class Damage(Files):
    COMMANDS = encoded("SELECT 0", "RPUSH words del flushall", "SET last 1")

    def assert_unharmed(self, output):
        self.assertIn("offset", output)
        self.assertEqual(self.node.do("KEYS *"), [b"live"], output)

    def setUp(self):
        super().setUp()
        self.node.must(["SET live 1"])

    def test_AnyMarkCountOrLength_ChangesNothing(self):
        preamble = snapshot(GREETING)
        for head in (b"", b"#TS:1\r\n", b"# a comment\n", preamble):
            for old, new in ((b"*2", b"+2"), (b"*2", b"#2"), (b"*2", b"*0"), (b"*4", b"*5"), (b"*4", b"*3"),
                             (b"$5", b"$14"), (b"*3", b"*4")):
                with self.subTest(head=head, new=new):
                    damaged = head + self.COMMANDS.replace(old, new, 1)
                    self.assert_unharmed(self.load(damaged, "--skip-unsupported", code=1))
        self.assert_unharmed(self.load(b"?TS:1\r\n" + self.COMMANDS, code=1))

    def test_LineOfTextInAFileOfAManifest_ChangesNothing(self):
        files = {"a.manifest": b"file base seq 1 type b\nfile more seq 1 type i\n", "base": self.COMMANDS,
                 "more": b"flushall\r\n"}
        for name, content in files.items():
            with open(f"{self.folder}/{name}", "wb") as file:
                file.write(content)
        self.assert_unharmed(Tool(cluster, "import", self.folder).finish(1))

    def test_HeaderOfASnapshot_IsNotTakenForCommands(self):
        aux = b"\xfa" + string(b"redis-ver") + string(b"\nflushall\n")
        self.assert_unharmed(self.load(snapshot(aux, header=b"RFDIS0011"), code=1))

    def test_ValueInASnapshotWithoutAChecksum_ChangesNothing(self):
        for value in (b"\0\1k\xc3\2\x20\0a", b"\x10\1k" + string(b"no listpack")):
            self.assert_unharmed(self.load(snapshot(GREETING, value), code=1))

    def test_ChecksumOfCompressedTypedCommands_IsVerifiedFirst(self):
        packed = gzip.compress(b"SET a 1\n" * 50000)
        self.assert_unharmed(self.load(packed[:-8] + bytes(4) + packed[-4:], code=1))

    def test_EmptySnapshot_IsRefusedUnlikeAnEmptyExport(self):
        for name, data in (("dump.rdb", b""), ("dump.rdb", b"REDI"), ("dump.rdb.gz", gzip.compress(b""))):
            with open(f"{self.folder}/{name}", "wb") as file:
                file.write(data)
            self.assert_unharmed(Tool(cluster, "import", file.name, "--allow-truncated").finish(1))
        self.assertIn("the input is empty", self.load(b""))

    def test_HugeLength_IsNotHeldInMemory(self):
        rest = gzip.compress(b"x" * 2**20) * 150
        length = b"\x80" + struct.pack(">I", 400 << 20)
        for head in (b"*2\r\n$3\r\nGET\r\n$400000000\r\n", b"REDIS0011\0" + length, b"REDIS0011\0\1k" + length):
            with open(f"{self.folder}/input", "wb") as file:
                file.write(gzip.compress(head) + rest)
            with self.subTest(head), Tool(cluster, "import", file.name) as tool:
                _, status, usage = os.wait4(tool.process.pid, 0)
                self.assertEqual(os.waitstatus_to_exitcode(status), 1)
                self.assert_unharmed(tool.output())
                # The peak of a child includes the memory of this process, which it had before exec().
                own_kb = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
                self.assertLess(usage.ru_maxrss, max(own_kb + 10_000, 140_000))
        self.assert_unharmed(Tool(cluster, "import", stdin=b"*2\r\n$3\r\nGET\r\n$9000000000\r\n").finish(1))

    def test_ZerosAfterTheLastCommand_AreACut(self):
        self.load(encoded("SET a 1") + bytes(3 << 20), "--allow-truncated")
        self.assertEqual(self.node.do("GET a"), b"1")

    def test_ControlCharactersInAnError_AreShownAsText(self):
        output = self.load(b"NOSUCH \x1b[2J\x07\n", code=1)
        self.assertIn(r"\x1b[2J\x07", output)


class Sending(Files):
    @contextlib.contextmanager
    def piped(self, target, *options):
        path = f"{self.folder}/pipe"
        os.mkfifo(path)
        with Tool(target, "import", path, *options) as tool, open(path, "wb", buffering=0) as pipe:
            yield tool, pipe
        os.remove(path)

    def test_LeaderHangsOrDies_EachCommandIsExecutedOnceAndInOrder(self):
        parts = [encoded(*(f"RPUSH list {number}" for number in range(first, first + 1500)))
                 for first in (0, 1500, 3000)]
        with Cluster(cluster.binary) as three, self.piped(three) as (tool, pipe):
            def await_length(length):
                with Client(three.ports[three.leader_and_follower()[1]]) as client:
                    wait_until("the commands", lambda: client.do("LLEN list") == length, 120)

            pipe.write(parts[0])
            await_length(1500)
            leader = three.leader()
            hung = three.processes.pop(leader)
            suspend(hung)
            try:
                pipe.write(parts[1])
                await_length(3000)
            finally:
                hung.send_signal(signal.SIGCONT)
                three.processes[leader] = hung
            leader = three.leader()
            pipe.write(parts[2])
            three.kill(leader)
            pipe.close()
            self.assertIn("4500 commands answered", tool.finish())
            with Client(three.ports[three.leader()]) as client:
                self.assertEqual(client.do("LRANGE list 0 -1"), [b"%d" % number for number in range(4500)])

    def import_and_lose_a_reply(self, *options):
        """Imports through a relay that closes both connections when the node has executed INCR."""
        with open(f"{self.folder}/input", "wb") as file:
            file.write(b"SET text x\nINCR text\nINCR n\n")
        with socket.create_server(("127.0.0.1", 0)) as listener:
            endpoint = "127.0.0.1:%d" % listener.getsockname()[1]
            tool = self.enterContext(subprocess.Popen(
                [cluster.binary, "import", file.name, "--endpoints", endpoint, *options], stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT, text=True))
            other = {}
            while self.node.do("GET n") is None and tool.poll() is None:
                for ready in select.select([listener, *other], [], [], 0.1)[0]:
                    if ready is listener:
                        near, far = listener.accept()[0], socket.create_connection(("127.0.0.1", cluster.ports[1]))
                        other.update({self.enterContext(near): self.enterContext(far), far: near})
                    elif not (data := ready.recv(65536)):
                        del other[ready]
                    else:
                        other[ready].sendall(data)
                        if b"INCR" in data and b"*" in data:
                            wait_until("the execution", lambda: self.node.do("GET n"))
                            break
            for connection in other:
                connection.close()
        output = tool.communicate()[0]
        self.assertEqual(self.node.do("GET n"), b"1")
        return tool.returncode, output

    def test_ReplyIsLost_TheStepIsRepeatedAndItsErrorsAreNamed(self):
        code, output = self.import_and_lose_a_reply()
        self.assertEqual(code, 1, output)
        self.assertRegex(output, r"(?s)command 2 at offset 11: ERR value.*3 commands answered in .* 1 errors")

    def test_ReplyIsLostWithoutASession_TheOutcomeIsUnknown(self):
        self.node.must(["ACL SETUSER bare on >secret ~* +@all -session"])
        code, output = self.import_and_lose_a_reply("--user=bare", "--password=secret")
        self.assertEqual(code, 4, output)
        self.assertIn("3 commands, beginning with command 1 at offset 0, may or may not", output)

    def test_RefusedCommands_AreNamedWhileTheOthersGoOn(self):
        typed = [b"INCR n", b"NOSUCH", b"SET " + b"k" * 2000 + b" 1", b"INCR n", b"SETRANGE long 100000000 x", b"PING",
                 b"MULTI", b"INCR n", b"GET", b"EXEC", b"SUBSCRIBE news", b"INCR n", b"QUIT"]
        output = self.load(b"\n".join(typed + [b"INCR m"] * 2500), code=1)
        self.assertEqual(sorted(map(int, re.findall(r"command (\d+) at", output))), [2, 3, 5, 9, 10, 11], output)
        self.assertEqual(self.node.do("MGET n m"), [b"3", b"2500"])

    def test_WatchAndAuth_HoldForTheLaterCommands(self):
        self.node.must(["ACL SETUSER narrow on >secret ~a +@write"])
        output = self.load(b"WATCH a\nSET a 1\nMULTI\nSET a 2\nEXEC\nAUTH narrow secret\nINCR a\nINCR b\n", code=1)
        self.assertRegex(output, r"(?s)command 5 .*watched key changed.*command 8 .*NOPERM")
        self.assertEqual(self.node.do("MGET a b"), [b"2", None])

    def test_SessionHasExpired_ANewOneIsOpened(self):
        first = self.node.do("SESSION OPEN")
        with self.piped(cluster) as (tool, pipe):
            pipe.write(b"INCR n\n")
            wait_until("the command", lambda: self.node.do("GET n"))
            ids = range(first + 1024, self.node.do("SESSION OPEN"), 1024)
            self.assertIn(b"+OK", self.node.do_all([["SESSION", "CLOSE", number] for number in ids]))
            pipe.write(b"INCR n\n")
            pipe.close()
            tool.finish()
        self.assertEqual(self.node.do("GET n"), b"2")

    def test_Interrupted_TheDeadlinesAreReleased(self):
        with self.piped(cluster) as (tool, pipe):
            pipe.write(encoded(f"SET a 1 PXAT {LATER}"))
            wait_until("the key", lambda: self.node.do("PEXPIRETIME a") > LATER)
            tool.process.send_signal(signal.SIGINT)
            self.assertIn("interrupted", tool.finish(1))
        self.assertEqual(self.node.do("PEXPIRETIME a"), LATER)

    def test_InterruptedWhileANamedPipeHasNoWriter_Ends(self):
        def has_opened_it():
            with contextlib.suppress(OSError):  # a descriptor may be closed meanwhile
                return any(os.readlink(link) == path for link in glob.glob(f"/proc/{tool.process.pid}/fd/*"))

        path = os.path.realpath(f"{self.folder}/pipe")
        os.mkfifo(path)
        with Tool(cluster, "import", path) as tool:
            wait_until("the tool has opened the pipe", has_opened_it)
            tool.process.send_signal(signal.SIGINT)
            self.assertIn("interrupted", tool.finish(1))

    def test_ClusterEvictsKeys_TheImportFails(self):
        with Cluster(cluster.binary, 1, ["--caches=prefix=c: budget=1mb"]) as small:
            values = [["SET", f"c:{number}", os.urandom(10_000)] for number in range(200)]
            Tool(small, "import", stdin=encoded(*values[:10])).finish()
            self.assertIn("evict", Tool(small, "import", stdin=encoded(*values)).finish(1))
            Tool(small, "import", stdin=encoded("FLUSHALL", *values[:10])).finish()


class Filters(Files):
    def keys(self, database):
        return sorted(self.node.do_all([["SELECT", database], "KEYS *", "SELECT 0"])[1])

    def export(self):
        command = [cluster.binary, "export", "--endpoints", f"127.0.0.1:{cluster.ports[1]}"]
        return subprocess.run(command, capture_output=True, check=True).stdout

    def test_SourceDatabase_TakesOnlyItsKeysAndCommands(self):
        module = b"\7" + string(b"document") + module_id("ReJSON-RL") + b"\0"
        self.node.must(["SET live 1"])
        self.load(snapshot(GREETING, b"\xfe\2\0\1a\1v\xfe\x3f", module) + encoded(
            "SET other 1", "BF.ADD filter x", "SWAPDB 0 1", "SELECT 2", "COPY a copy DB 0", "COPY a b", "MOVE a 0",
            "SELECT 0", "FLUSHDB", "MULTI", "SET other 2", "SELECT 2", "SET c 1", "EXEC"), "--source-database=2")
        self.assertEqual([self.keys(number) for number in range(3)], [[b"live"], [], [b"b", b"c"]])
        self.load(encoded("FLUSHALL"), "--source-database=2")
        self.assertEqual([self.keys(0), self.keys(2)], [[b"live"], []])

    def test_SourceDatabase_IsFollowedAlsoAfterARestartOfTheTool(self):
        with Redis(program) as source:
            source.client.must(["SET other 1", "SELECT 2", "SET a 1"])
            follow = ("import", source.url, "--follow", "--source-database=2")
            self.addCleanup(self.node.must, ["IMPORT END"])
            with Tool(cluster, *follow) as tool:
                tool.await_output("following")
                source.client.must(["SET b 1", "SELECT 5", "SET other 2"])
                wait_until("the cluster has all", lambda: source.client.do("WAIT 1 100") == 1)
            source.client.must(["SET other 3", "SELECT 2", "SET c 1"])
            with Tool(cluster, *follow):
                wait_until("the last key", lambda: b"c" in self.keys(2))
            self.assertEqual([self.keys(number) for number in (0, 2, 5)], [[], [b"a", b"b", b"c"], []])

    def test_SourceDatabase_DataFromAnotherOneImportsNothing(self):
        for command in ("SWAPDB 1 0", "MOVE a 0", "COPY a b DB 0"):
            output = self.refused(encoded("SET a 1", "SELECT 1", command), "--source-database=0")
            self.assertIn("another database", output)

    def test_OnlyMissing_LeavesLiveKeysAndRebuildsTheOthersWhole(self):
        for prefix in ("live", "lost"):
            self.node.must([f"SET {prefix}:text old", ["RPUSH", f"{prefix}:list", *range(2000)],
                            f"PEXPIREAT {prefix}:list {LATER}", f"XADD {prefix}:stream 1-1 a b",
                            f"XGROUP CREATE {prefix}:stream group 0"])
        exported = self.export()
        self.node.must(["FLUSHALL", "MSET live:text new live:list new live:stream new"])
        for _ in range(2):
            self.load(exported, "--only-missing")
            self.assertEqual(self.node.do_all(["MGET live:text live:list live:stream lost:text", "TTL live:list",
                                               "LLEN lost:list", "PEXPIRETIME lost:list", "DBSIZE"]),
                             [[b"new", b"new", b"new", b"old"], -1, 2000, LATER, 6])
        self.assertEqual(len(self.node.do("XINFO GROUPS lost:stream")), 1)

    def test_OnlyMissing_LargeStreamOfAFormerFeed_ComesBackWithoutAnExpiry(self):
        self.node.must(["FEED CREATE former price: VALUES 1000",
                        *(["SET", "price:a", os.urandom(1000)] for _ in range(60))])
        exported = self.export()
        self.node.must(["FEED DROP former"])
        self.load(exported, "--only-missing")
        self.assertEqual(self.node.do_all(["XLEN former", "TTL former", "DBSIZE"]), [60, -1, 2])

    def test_OnlyMissing_TakesSnapshotsButNoLogOfWrites(self):
        self.assertIn("--only-missing", self.refused(encoded("SET a 1", "INCR a"), "--only-missing"))
        self.node.must(["MSET greeting new live new"])
        long, passed = string(bytes(60000)), b"\xfc" + struct.pack("<Q", 1000)
        self.load(snapshot(GREETING, b"\0\1a\1v", b"\0\4live" + long, b"\0\4lost" + long, passed + b"\0\1b\1v"),
                  "--only-missing")
        self.assertEqual(self.node.do("MGET greeting a live lost"), [b"new", b"v", b"new", bytes(60000)])
        self.assertEqual(self.keys(0), [b"a", b"greeting", b"live", b"lost"])

    def test_OlderCopyOfAFeedsStream_IsLeftOut(self):
        self.addCleanup(self.node.must, ["FEED DROP changes"])
        self.node.must(["FEED CREATE changes price:", "SET price:a 1"])
        payload = self.node.do("DUMP changes")
        self.node.must(["SET price:b 1"])
        entries = self.node.do("XRANGE changes - +")
        for old in (encoded("SET other 1", "DEL other changes", "XADD changes 1-0 a b", "XSETID changes 1-0",
                            "XGROUP CREATE changes old 0"),
                    encoded(["RESTORE", "changes", 0, payload, "REPLACE"]),
                    snapshot(payload[:1] + string(b"changes") + payload[1:-10], GREETING, header=b"REDIS0011")):
            self.assertIn("'changes' is the stream of a feed", self.load(old))
            self.assertEqual(self.node.do_all(["XRANGE changes - +", "XINFO GROUPS changes", "EXISTS other"]),
                             [entries, [], 0])
        self.assertEqual(self.node.do("GET greeting"), b"hello")
        self.load(b"XGROUP CREATE changes readers 0\n")
        self.assertEqual(len(self.node.do("XINFO GROUPS changes")), 1)
