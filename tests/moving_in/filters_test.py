"""Tests the options that restrict an import to some of the source's keys."""

import os
import re
import struct

from harness import wait_until
from moving_in.formats import GREETING, encoded, module_id, snapshot, string
from moving_in.workload import LATER, LIBRARY


class Filters:
    def test_SourceDatabase_TakesOnlyItsKeysAndCommands(self, target, client):
        module = b"\7" + string(b"document") + module_id("ReJSON-RL") + b"\0"
        client.must_all(["SET live 1"])
        target.load(snapshot(GREETING, b"\xfe\2\0\1a\1v\xfe\x3f", module) + encoded(
            "SET other 1", "CF.ADD filter x", "SWAPDB 0 1", "SELECT 2", "COPY a copy DB 0", "COPY a b", "MOVE a 0",
            "SELECT 0", "FLUSHDB", "MULTI", "SET other 2", "SELECT 2", "SET c 1", "EXEC"), "--source-database=2")
        assert [target.keys(number) for number in range(3)] == [[b"live"], [], [b"b", b"c"]]
        target.load(encoded("FLUSHALL"), "--source-database=2")
        assert [target.keys(0), target.keys(2)] == [[b"live"], []]

    def test_SourceDatabase_IsFollowedAlsoAfterARestartOfTheTool(self, target, source):
        source.client.must_all(["SET other 1", "SELECT 2", "SET a 1"])
        follow = ("import", source.url, "--follow", "--source-database=2")
        with target.start(*follow) as tool:
            tool.await_log("following")
            source.client.must_all(["SET b 1", "SELECT 5", "SET other 2"])
            wait_until("the cluster has all", lambda: source.client.do("WAIT", 1, 100) == 1)
        source.client.must_all(["SET other 3", "SELECT 2", "SET c 1"])
        with target.start(*follow):
            wait_until("the last key", lambda: b"c" in target.keys(2))
        assert [target.keys(number) for number in (0, 2, 5)] == [[], [b"a", b"b", b"c"], []]

    def test_SourceDatabase_DataFromAnotherOneImportsNothing(self, target):
        for command in ("SWAPDB 1 0", "MOVE a 0", "COPY a b DB 0"):
            output = target.refused(encoded("SET a 1", "SELECT 1", command), "--source-database=0")
            assert "another database" in output

    def test_OnlyMissing_LeavesLiveKeysAndRebuildsTheOthersWhole(self, target, client):
        for prefix in ("live", "lost"):
            client.must_all([f"SET {prefix}:text old", ["RPUSH", f"{prefix}:list", *range(2000)],
                             f"PEXPIREAT {prefix}:list {LATER}", f"XADD {prefix}:stream 1-1 a b",
                             f"XGROUP CREATE {prefix}:stream group 0"])
        exported = target.shape.tool.must("export", binary=True)
        client.must_all(["FLUSHALL"])
        target.set("live:text live:list live:stream", "new")
        for kept in (3, 6):
            output = target.load(exported, "--only-missing")
            assert sum(map(int, re.findall(r"(\d+) keys exist already", output))) == kept
            named = re.findall("left as it is: (.*)", output)
            assert len(named) == kept and {"live:text", "live:list", "live:stream"} <= set(named)
            assert target.values("live:text live:list live:stream lost:text") == [b"new", b"new", b"new", b"old"]
            assert client.do_all(["TTL live:list", "LLEN lost:list", "PEXPIRETIME lost:list", "DBSIZE"]) == [
                -1, 2000, LATER, 6]
        assert len(client.do("XINFO", "GROUPS", "lost:stream")) == 1

    def test_OnlyMissing_LargeStreamOfAFormerFeed_ComesBackWithoutAnExpiry(self, target, client):
        client.must_all(["FEED CREATE former {former}price: VALUES 1000",
                         *(["SET", "{former}price:a", os.urandom(1000)] for _ in range(60))])
        exported = target.shape.tool.must("export", binary=True)
        client.must_all(["FEED DROP former"])
        target.load(exported, "--only-missing")
        assert client.do_all(["XLEN former", "TTL former", "DBSIZE"]) == [60, -1, 2]

    def test_OnlyMissing_TakesSnapshotsButNoLogOfWrites(self, target):
        assert "--only-missing" in target.refused(encoded("SET a 1", "INCR a"), "--only-missing")
        target.set("greeting live", "new")
        long, passed = string(bytes(60000)), b"\xfc" + struct.pack("<Q", 1000)
        target.load(snapshot(GREETING, b"\0\1a\1v", b"\0\4live" + long, b"\0\4lost" + long, passed + b"\0\1b\1v"),
                    "--only-missing")
        assert target.values("greeting a live lost") == [b"new", b"v", b"new", bytes(60000)]
        assert target.keys(0) == [b"a", b"greeting", b"live", b"lost"]

    def test_OlderCopyOfAFeedsStream_IsLeftOut(self, target, client):
        client.must_all(["FEED CREATE changes {changes}price:", "SET {changes}price:a 1"])
        payload = client.do("DUMP", "changes")
        client.must_all(["SET {changes}price:b 1"])
        entries = client.do("XRANGE", "changes", "-", "+")
        for old in (encoded("SET other 1", "DEL other changes", "XADD changes 1-0 a b", "XSETID changes 1-0",
                            "XGROUP CREATE changes old 0"),
                    encoded(["RESTORE", "changes", 0, payload, "REPLACE"]),
                    snapshot(payload[:1] + string(b"changes") + payload[1:-10], GREETING, header=b"REDIS0011")):
            assert "'changes' is the stream of a feed" in target.load(old)
            assert client.do_all(["XRANGE changes - +", "XINFO GROUPS changes", "EXISTS other"]) == [
                entries, [], 0]
        assert client.do("GET", "greeting") == b"hello"
        target.load(b"XGROUP CREATE changes readers 0\n")
        assert len(client.do("XINFO", "GROUPS", "changes")) == 1


class TargetDatabase:
    def test_FileOrServer_ArrivesThereAndNowhereElse(self, target, client, source):
        assert "--source-database" in target.refused(snapshot(GREETING, b"\xfe\2\0\1a\1v"), "--target-database=3")
        assert "--source-database" in target.refused(encoded("SET a 1", "SELECT 2", "SET b 1"), "--target-database=3")
        assert "--databases" in target.refused(snapshot(GREETING), "--target-database=16")
        client.must_all(["SET live 1"])
        target.load(encoded("FLUSHALL", f"SET a 1 PXAT {LATER}", "COPY a b DB 0"), "--target-database=3")
        assert [target.keys(0), target.keys(3)] == [[b"live"], [b"a", b"b"]]
        assert target.shape.ask("PEXPIRETIME", "b", db=3) == LATER
        source.client.must_all(["SET other 1", "SELECT 2", "MSET a 1 live 2"])
        for number in (0, 4):  # the first import reads a snapshot; the second is denied PSYNC, and uses SCAN
            words = (source.url, "--source-database=2", f"--target-database={number}")
            assert "2 differences" in target.run("compare", *words, code=1)
            target.run("import", *words, "--overwrite")
            assert "2 keys compared" in target.run("compare", *words)
            assert target.keys(number) == [b"a", b"live"]
            source.client.do("ACL", "SETUSER", "default", "-psync")
        for command in ("import", "compare"):
            assert "--source-database" in target.run(command, source.url, "--target-database=5", code=1)
        assert target.keys(2) == target.keys(5) == []

    def test_Followed_TheOtherDatabasesAndTheFunctionsStay(self, target, client, source):
        client.must_all([["FUNCTION", "LOAD", LIBRARY], "SET live 1", "SELECT 3", "SET old 1"])
        source.client.must_all(["SET flushed 1"])
        words = (source.url, "--source-database=0", "--target-database=3")
        assert "database 3 of the cluster has keys" in target.run("import", *words, "--follow", code=1)
        client.must_all(["DEL old"])
        with target.start("import", *words, "--follow") as tool:
            tool.await_log("following at")
            assert target.keys(3) == [b"flushed"]
            source.client.do("FUNCTION", "FLUSH")
            source.client.must_all(["FLUSHALL", "SET a 1", "SELECT 3", "SET other 1"])
            wait_until("the cluster has all", lambda: source.client.do("WAIT", 1, 100) == 1)
        source.client.must_all(["SET other 2", "SELECT 0", "SET b 1"])
        for step in ("--follow", "--switch-over"):
            assert "--target-database 3" in target.run("import", *words[:2], step, code=1)
        assert "resuming" in target.run("import", *words, "--follow", "--switch-over")
        assert [target.keys(0), target.keys(3)] == [[b"live"], [b"a", b"b"]]
        assert client.do("FCALL", "one", 0) == 1
        target.run("compare", *words)
        assert "--target-database 3" in target.run("import", *words[:2], "--target-database=4", "--follow", code=1)
