"""Tests that `holdfast import FILE` brings all keys of the file into the store."""

import glob
import os
import re
import struct
import time

import pytest

from harness import wait_until
from moving_in.formats import GREETING, encoded, snapshot, string
from moving_in.servers import Source
from moving_in.target import VALUE_BYTES
from moving_in.workload import LATER, fill


class OfAServer:
    def test_Snapshot_GivesTheSameKeys(self, target, source):
        fill(source)
        source.client.must_all(["XDEL large-stream 7-0", "SAVE"])
        target.run("import", f"{source.folder}/dump.rdb")
        target.assert_like(source, more_keys_than=30)
        assert " 0 differences" in target.run("compare", source.url)

    @pytest.mark.parametrize("preamble", ["yes", "no"])
    def test_AppendOnlyFiles_GiveWhatTheServerLoadsFromThem(self, target, program, preamble):
        options = ["--appendonly", "yes", "--aof-use-rdb-preamble", preamble]
        with Source(program, *options) as source:
            source.client.do("CONFIG", "SET", "aof-timestamp-enabled", "yes")
            whole_db = target.shape.whole_db
            fill(source, db=whole_db, whole_db=whole_db)
            source.client.must_all(["BGREWRITEAOF"])
            wait_until("the rewrite", lambda: source.info().get("aof_rewrite_in_progress") == "0")
            source.client.must_all([f"SWAPDB {whole_db} 9"])
            fill(source, 3000, whole_db=whole_db)
            source.client.must_all(["CONFIG SET appendfsync always", "SET last 1"])
            source.kill()
            source.start()
            [path] = glob.glob(f"{source.folder}/appendonly*")
            target.run("import", path)
            target.assert_like(source, more_keys_than=30)

    def test_UserWithoutTheCommandImport_GetsTheSameKeys(self, target, client, source):
        client.must_all(["ACL SETUSER plain on >secret ~* +@all -import"])
        fill(source)
        source.client.must_all(["SAVE"])
        target.run("import", f"{source.folder}/dump.rdb", "--user=plain", "--password=secret")
        target.assert_like(source, more_keys_than=30)


class Expiries:
    def test_PassedDeadlines_TakeEffectWhenTheInputHasEnded(self, target, client):
        past = int(time.time() * 1000) - 1000
        expiring_hash = b"\x18" + string(b"h") + struct.pack("<Q", past) + b"\2\1\1a\0011\1\1b\0011"
        # Selects the source database for COPY and MOVE below. With shards, they can't take a key out of database 0.
        whole = f"SELECT {target.shape.whole_db}"
        commands = encoded(
            "PERSIST greeting", "HPERSIST h FIELDS 1 a", f"SET login in PXAT {past}", f"PEXPIREAT login {LATER} GT",
            whole, "INCR hits", f"EXPIREAT hits {past // 1000}", "INCR hits", "COPY hits kept DB 2", "RENAME hits gone",
            f"SET moved 1 PXAT {LATER}", "MOVE moved 4", "SWAPDB 4 3", "SELECT 0",
            f"HSETEX g PXAT {past} FIELDS 2 a 1 b 1", f"HPEXPIREAT g {LATER} FIELDS 1 a", "SET brief 1 PX 1",
            "SELECT 2", "PERSIST kept")
        target.load(snapshot(b"\xfc" + struct.pack("<Q", past), GREETING, expiring_hash) + commands)
        assert client.do_all(["TTL greeting", "HGETALL h", "PEXPIRETIME login", "HPEXPIRETIME g FIELDS 2 a b"]) == [
            -1, [b"a", b"1"], LATER, [LATER, -2]]
        assert client.must_all([whole, "EXISTS hits gone", "SELECT 2", "GET kept", "SELECT 3", "PEXPIRETIME moved",
                                "SELECT 0"])[1::2] == [0, b"2", LATER]
        wait_until("the key with a time to live expires", lambda: client.do("EXISTS", "brief") == 0)

    def test_ToolThatWasKilled_EndReleasesTheDeadlines(self, target, client):
        with target.piped() as (tool, pipe):
            pipe.write(encoded(f"SET a 1 PXAT {LATER}"))
            wait_until("the key", lambda: client.do("PEXPIRETIME", "a") > LATER)
            client.must_all(["SET others 1 PX 1"])
            wait_until("keys of other clients expire", lambda: client.do("EXISTS", "others") == 0)
            tool.kill()
        target.run("import", "--end")
        assert client.do("PEXPIRETIME", "a") == LATER


class LimitsAndErrors:
    def test_CutOff_NeedsTheOptionAndKeepsTransactionsWhole(self, target, client):
        data = encoded("INCR a", "MULTI", "INCR b", "INCR c", "EXEC")
        for cut in (data[:-2], data[:-len(encoded("EXEC"))], data[:25], data[:21] + bytes(100)):
            client.must_all(["FLUSHALL"])
            assert "offset 21" in target.refused(cut)
            target.load(cut, "--allow-truncated")
            assert target.values("a b c") == [b"1", None, None]
        client.must_all(["FLUSHALL"])
        cut = snapshot(GREETING, b"\0" + string(b"half") + string(bytes(60000)))[:50000]
        assert "offset 50000" in target.refused(cut)
        target.load(cut, "--allow-truncated")
        assert client.do("KEYS", "*") == [b"greeting"]

    def test_AboveALimit_NamesTheSettingAndImportsNothing(self, target):
        long = bytes(VALUE_BYTES + 1)
        for setting, part, command in (("--max-value-bytes", b"\0\1k" + string(long), ["SET", "k", long]),
                                       ("--max-key-bytes", b"\0" + string(long[:2000]) + b"\1v", ["INCR", long[:2000]]),
                                       ("--databases", b"\xfe\x10" + GREETING, "SELECT 16")):
            assert setting in target.refused(snapshot(GREETING, part))
            assert setting in target.refused(encoded("SET a 1", command))

    def test_ElementsOfTheLargestSize_Arrive(self, target, client):
        longest = os.urandom(VALUE_BYTES)
        target.load(snapshot(b"\0\1s" + string(longest), b"\1\1l\3\1a" + string(longest) + b"\1b"))
        assert client.do_all(["GET s", "LRANGE l 0 -1"]) == [longest, [b"a", longest, b"b"]]

    def test_ErrorInATransaction_NamesItsCommand(self, target, client):
        typed = b"# don't\nSET a x\nMULTI\nSELECT 1\nSET b 1\nSELECT 0\nINCR a\nSELECT 1\nEXEC\nINCR b\n"
        output = target.load(typed, code=1)
        assert re.search(r"command 6 at offset 48: ERR value is not an integer", output)
        assert client.do_all(["SELECT 1", "GET b"])[1] == b"2"
