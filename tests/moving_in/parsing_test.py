"""Tests that `holdfast import` reads files in rare formats, and rejects damaged files."""

import bz2
import gzip
import lzma
import os
import resource
import struct

import pytest

from harness.marks import shapeless
from moving_in.formats import GREETING, encoded, lz4_frame, module_id, snapshot, string, zstd_frame
from moving_in.workload import LATER

pytestmark = shapeless("the tool reads a file in the same way for any store")


@pytest.fixture
def target(one_node):
    return one_node


class Formats:
    def test_CompressedOrPiped_IsImported(self, target, client):
        data = snapshot(GREETING) + encoded("INCR n")
        for compress in (bytes, gzip.compress, bz2.compress, lzma.compress, zstd_frame, lz4_frame):
            client.must_all(["FLUSHALL"])
            packed = compress(data[:20]) + compress(data[20:])
            assert "--allow-truncated" in target.refused(packed[:-1])
            target.load(packed)
            target.run("import", "-", stdin=packed)
            assert target.values("greeting n") == [b"hello", b"2"]

    def test_OldAndRareEncodings_AreImported(self, target, client):
        zipmap = b"\x09" + string(b"zipmap") + string(b"\2\1a\1\2x..\1b\0\0\xff")
        text_scores = b"\3" + string(b"z") + b"\2\1a\0031.5\1b\xfe"
        empty = b"\2" + string(b"empty") + b"\0"
        in_seconds = b"\xfd" + struct.pack("<I", 2**31 - 1) + b"\xf8\5\xf9\7" + GREETING
        target.load(b"REDIS0003\xfe\0" + zipmap + text_scores + empty + in_seconds + b"\xff")
        valkey_hash = b"\x16" + string(b"v") + b"\2\1a\1x" + struct.pack("<Q", LATER) + b"\1b\1y" + b"\xff" * 8
        target.load(snapshot(b"\xf4\1\1\0", valkey_hash, header=b"VALKEY080") + b"0123456789" * 4)
        assert client.do_all(["HGETALL zipmap", "ZRANGE z 0 -1 WITHSCORES", "EXISTS empty",
                              "EXPIRETIME greeting", "HPEXPIRETIME v FIELDS 2 a b"]) == [
            [b"a", b"x", b"b", b""], [b"a", b"1.5", b"b", b"inf"], 0, 2**31 - 1, [LATER, -1]]

    def test_MarksOfRedisEnterprise_AreSkippedUnlikeUnknownOnes(self, target, client):
        for opcode in (6, 101, 200, 246):
            assert f"unknown type {opcode}" in target.refused(snapshot(bytes([opcode, 60]), GREETING),
                                                              "--allow-truncated")
        target.load(snapshot(bytes([121, 0x41, 0, 107, 60]), GREETING))
        assert client.do("GET", "greeting") == b"hello"

    def test_LinesThatEndWithCrAlone_AreCommands(self, target, client):
        for end in (b"\r", b"\r\r\n", b"\n\r"):
            text = end.join([b"# don't", b"DEL a", b"", b"RPUSH a 1", b"RPUSH a 'b c'", b"RPUSH a 3"])
            assert "4 commands" in target.load(text)
            assert "4 commands" in target.run("import", stdin=text + end)
            assert client.do("LRANGE", "a", 0, -1) == [b"1", b"b c", b"3"]
        target.load(b'SET a "1\r2"\n' + encoded(["SET", "b", "3\r4"]))
        assert target.values("a b") == [b"1\r2", b"3\r4"]
        assert "unbalanced" in target.load(b"SET a 1\rSET b it's\rSET c 1\r", "--allow-truncated", code=1)

    def test_StreamOfRedis88WithAReleasedEntry_KeepsItPending(self, target, client):
        entry_id = struct.pack(">QQ", 1, 1)
        group = string(b"g") + b"\1\1\1" + b"\1" + entry_id + bytes(8) + b"\3" + b"\0" + b"\1" + entry_id
        target.load(snapshot(b"\x1b" + string(b"s") + b"\0" + b"\0\1\1\0\0\0\0\1" + b"\1" + group + bytes(5)) + encoded(
            "XADD s MAXLEN = 5 LIMIT 10 2-1 a 1", "XNACK s g FAIL IDS 1 2-1 RETRYCOUNT 7 FORCE",
            "XNACK s g SILENT IDS 1 1-1"))
        pending = client.do("XPENDING", "s", "g", "IDLE", 1000000, "-", "+", 10)
        assert [(entry[0], entry[3]) for entry in pending] == [(b"1-1", 2), (b"2-1", 7)]

    def test_WhatHoldfastLacks_IsRefusedByNameOrSkippedAndListed(self, target, client):
        data = snapshot(b"\xf7" + module_id("searching") + b"\2\1\2\7\0",
                        b"\7" + string(b"document") + module_id("ReJSON-RL") + b"\5\2{}\4" + bytes(8) + b"\0",
                        b"\x1c" + string(b"vector") + b"\1\0\0\0\1x", GREETING) + encoded("CF.ADD filter x", "INCR n")
        for output in (target.refused(data), target.load(data, "--leave-out-unsupported")):
            for name in ("searching", "ReJSON-RL", "'document'", "array in the key 'vector'", "'CF.ADD' for 'filter'"):
                assert name in output
        assert sorted(client.do("KEYS", "*")) == [b"greeting", b"n"]

    def test_LengthAboveAnyLimit_IsDamageBeforeItsBytesAreRead(self, target):
        huge = b"\x81" + struct.pack(">Q", 9 << 30)
        for part in (b"\0" + huge, b"\1\1l\1" + huge, b"\x10\1h" + huge, b"\0\1s\xc3" + huge + huge):
            output = target.refused(snapshot(part)[:-1], "--allow-truncated")
            assert f"damaged before offset {9 + len(part)}" in output

    def test_CountOfWordsIsTooSmall_TheRestIsNotTakenForCommands(self, target):
        damaged = encoded("SET a 1", "SADD words del dbsize").replace(b"*4", b"*3")
        assert "malformed" in target.refused(damaged, "--leave-out-unsupported")

    def test_FolderWithAMissingOrCutFile_ImportsNothing(self, target, client, tmp_path):
        files = {"a.manifest": b'file old seq 1 type h\nfile "the base" seq 2 type b\n'
                 b'file more seq 2 type i startoffset 0\n',
                 "the base": encoded("SELECT 1", "SET a 1")[:-1], "more": encoded("SET b 2")}
        for cause, (name, content) in zip(("No such file", "No such file", "later files build on it"), files.items()):
            with open(f"{tmp_path}/{name}", "wb") as file:
                file.write(content)
            assert cause in target.run("import", tmp_path, "--allow-truncated", code=1)
        with open(f"{tmp_path}/the base", "ab") as file:
            file.write(b"\n")
        target.run("import", f"{tmp_path}/a.manifest")
        assert client.do_all(["KEYS *", "SELECT 1", "KEYS *"]) == [[b"b"], b"OK", [b"a"]]


class Damage:
    COMMANDS = encoded("SELECT 0", "RPUSH words del flushall", "SET last 1")

    def assert_unharmed(self, client, output):
        assert "offset" in output
        assert client.do("KEYS", "*") == [b"live"], output

    @pytest.fixture(autouse=True)
    def live_key(self, client):
        client.must_all(["SET live 1"])

    def test_AnyMarkCountOrLength_ChangesNothing(self, target, client):
        preamble = snapshot(GREETING)
        for head in (b"", b"#TS:1\r\n", b"# a comment\n", preamble):
            for old, new in ((b"*2", b"+2"), (b"*2", b"#2"), (b"*2", b"*0"), (b"*4", b"*5"), (b"*4", b"*3"),
                             (b"$5", b"$14"), (b"*3", b"*4")):
                damaged = head + self.COMMANDS.replace(old, new, 1)
                self.assert_unharmed(client, target.load(damaged, "--leave-out-unsupported", code=1))
        self.assert_unharmed(client, target.load(b"?TS:1\r\n" + self.COMMANDS, code=1))

    def test_LengthBeyondTheEndOfAWholeFile_IsNotTakenForACut(self, target, client):
        swallowing = snapshot(GREETING, b"\0\1k\x7f\0v", GREETING)[:-8] + b"checksum"
        commands = self.COMMANDS.replace(b"$8", b"$8000000")
        for damaged in (swallowing, swallowing + b"0123456789" * 4, swallowing + self.COMMANDS, commands,
                        commands + encoded(["SET", "long", "x" * 600_000]), gzip.compress(commands),
                        snapshot(GREETING)[:-12] + bytes(100)):
            output = target.load(damaged, "--allow-truncated", code=1)
            assert "damaged" in output
            self.assert_unharmed(client, output)
        assert "head -c 25" in target.load(swallowing, code=1)
        target.load(swallowing[:25], "--allow-truncated")
        assert client.do("GET", "greeting") == b"hello"

    def test_CompressedFileWithAWrongChecksumOrADamagedSecondMember_ChangesNothing(self, target, client):
        stored = gzip.compress(self.COMMANDS, compresslevel=0)
        for damaged in (stored.replace(b"last", b"lost"), stored + b"x" + stored[1:]):
            self.assert_unharmed(client, target.load(damaged, "--allow-truncated", code=1))

    def test_TwoSnapshotsInOneFile_ChangeNothing(self, target, client):
        self.assert_unharmed(client, target.load(snapshot(GREETING) * 2, code=1))

    def test_LineOfTextInAFileOfAManifest_ChangesNothing(self, target, client, tmp_path):
        files = {"a.manifest": b"file base seq 1 type b\nfile more seq 1 type i\n", "base": self.COMMANDS,
                 "more": b"flushall\r\n"}
        for name, content in files.items():
            with open(f"{tmp_path}/{name}", "wb") as file:
                file.write(content)
        self.assert_unharmed(client, target.run("import", tmp_path, code=1))

    def test_HeaderOfASnapshot_IsNotTakenForCommands(self, target, client):
        aux = b"\xfa" + string(b"redis-ver") + string(b"\nflushall\n")
        self.assert_unharmed(client, target.load(snapshot(aux, header=b"RFDIS0011"), code=1))

    def test_ValueInASnapshotWithoutAChecksum_ChangesNothing(self, target, client):
        for value in (b"\0\1k\xc3\2\x20\0a", b"\x10\1k" + string(b"no listpack")):
            self.assert_unharmed(client, target.load(snapshot(GREETING, value), code=1))

    def test_ChecksumOfCompressedTypedCommands_IsVerifiedFirst(self, target, client):
        packed = gzip.compress(b"SET a 1\n" * 50000)
        self.assert_unharmed(client, target.load(packed[:-8] + bytes(4) + packed[-4:], code=1))

    def test_EmptySnapshot_IsRefusedUnlikeAnEmptyExport(self, target, client, tmp_path):
        for name, data in (("dump.rdb", b""), ("dump.rdb", b"REDI"), ("dump.rdb.gz", gzip.compress(b""))):
            with open(f"{tmp_path}/{name}", "wb") as file:
                file.write(data)
            self.assert_unharmed(client, target.run("import", file.name, "--allow-truncated", code=1))
        assert "the input is empty" in target.load(b"")

    def test_HugeLength_IsNotHeldInMemory(self, target, client, tmp_path):
        rest = gzip.compress(b"x" * 2**20) * 150
        length = b"\x80" + struct.pack(">I", 400 << 20)
        for head in (b"*2\r\n$3\r\nGET\r\n$400000000\r\n", b"REDIS0011\0" + length, b"REDIS0011\0\1k" + length):
            with open(f"{tmp_path}/input", "wb") as file:
                file.write(gzip.compress(head) + rest)
            with target.start("import", file.name) as tool:
                _, status, usage = os.wait4(tool.popen.pid, 0)
                assert os.waitstatus_to_exitcode(status) == 1
                self.assert_unharmed(client, tool.log())
                # A child's peak RSS includes the memory inherited from this process before exec(), so allow for that.
                own_kb = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
                assert usage.ru_maxrss < max(own_kb + 10_000, 140_000)
        self.assert_unharmed(client, target.run("import", stdin=b"*2\r\n$3\r\nGET\r\n$9000000000\r\n", code=1))

    def test_ZerosAfterTheLastCommand_AreACut(self, target, client):
        target.load(encoded("SET a 1") + bytes(3 << 20), "--allow-truncated")
        assert client.do("GET", "a") == b"1"

    def test_ControlCharactersInAnError_AreShownAsText(self, target):
        output = target.load(b"CLIENT \x1b[2J\x07\n", code=1)
        assert r"\x1b[2J\x07" in output
