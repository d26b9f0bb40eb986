"""Tests importing and exporting files of Redis commands, including the counts and file offsets that are reported."""

import re

from harness import HOST, free_port, wait_until
from harness.marks import WITH_SHARDS, not_in
from moving_in.formats import encoded
from moving_in.servers import Source
from moving_in.target import output_of


def totals(output):
    """Returns the numbers of answered commands and of errors in an import's output, summed over all shards."""
    lines = re.findall(r"(\d+) commands answered in .*, (\d+) errors", output)
    return sum(int(answered) for answered, _ in lines), sum(int(errors) for _, errors in lines)


class Imports:
    def test_LinesAndProtocol_AreExecutedInOrder(self, target):
        assert totals(target.load(b'SET a 1\r\n\n*2\r\n$4\r\nINCR\r\n$1\r\na\r\nAPPEND a "\\x21 "')) == (3, 0)
        assert target.values("a") == [b"2! "]

    def test_ErrorReplies_AreCountedAndPrintedWithTheirOffset(self, target):
        output = target.load(b"SET a x\nNOSUCH\nINCR a\nSET b y\n", code=1)
        assert totals(output) == (4, 2)
        assert "command 2 at offset 8: ERR unknown command" in output
        assert "command 3 at offset 15: ERR value is not an integer" in output
        assert target.values("b") == [b"y"]

    def test_ManyErrors_AreNotAllPrinted(self, target):
        output = target.load(b"".join(b"NOSUCH %d\n" % number for number in range(500)), code=1)
        assert totals(output) == (500, 500) and len(output) < 3000

    def test_InputIsCutOffOrMalformed_StopsTheImportWithTheOffset(self, target):
        output = target.load(b"SET a 1\n*2\r\n$3\r\nGET\r\n$5\r\nab", code=1)
        assert "the input ends within command 2, which begins at offset 8" in output
        assert target.values("a") == [b"1"]
        assert "command 2 at offset 8 is malformed" in target.load(b"SET a 2\n*x\r\n", code=1)
        assert "can't be imported" in target.load(b"CLIENT REPLY OFF\nSET a 3\n", code=1)
        assert target.values("a") == [b"3"]
        assert "No such file" in target.run("import", target.folder / "none", code=1)
        assert "nothing was sent" in target.run("import", "--endpoints", f"{HOST}:{free_port()}", code=1)

    def test_DatabaseThatTheServerLacks_StopsTheImport(self, target, client):
        """Guards against a bug in which a key of the missing database is written to another database."""
        output = target.load(b"SET a 1\nSELECT 16\nSET b 2\n", code=1)
        assert "command 2 at offset 8 selects a database that the server does not have" in output
        assert client.do("DBSIZE") == 1

    def test_LargeReplies_DoNotBlockSending(self, new_target):
        """The import must read replies while it sends, because the server stops reading when large replies pile up."""
        target = new_target()
        target.set("large", "x" * 200_000)
        assert totals(target.load(b"".join(b"GET large\nSET k%d v\n" % n for n in range(500)))) == (1000, 0)

    @not_in("single", *WITH_SHARDS, reason="it needs an entry whose own cluster loses its majority")
    def test_ClusterHasNoLeader_RefusedCommandsAreSentAgain(self, new_target):
        """Guards against a bug in which the import gives up when the cluster briefly has no leader."""
        target = new_target("--request-timeout=5s", steady=False)
        cluster = target.shape.cluster
        survivor, *others = cluster.leader_first()
        for node in others:
            node.kill()
        # Wait until the survivor steps down. As leader it would propose the writes, leaving their outcome unknown.
        wait_until("it leads no more", lambda: survivor.status()["leader"] == 0)
        (file := target.folder / "input").write_bytes(b"".join(b"SET k%d v\n" % number for number in range(200)))
        with cluster.tool_at(survivor).start("import", file) as tool:
            tool.await_log("waiting for")
            cluster.start()
            assert totals(tool.finish()) == (200, 0)
        wait_until("the keys", lambda: survivor.ask("DBSIZE") == 200)

    def test_AppendOnlyFilesOneByOne_GiveWhatTheServerHas(self, target, program):
        options = ("--appendonly", "yes", "--appendfsync", "always", "--aof-use-rdb-preamble", "no")
        with Source(program, *options) as source:
            source.client.must_all(["SET more !", "FLUSHALL", "SET last one"])
            for file in sorted(source.folder.rglob("*.aof")):
                target.run("import", file)
        assert (target.keys(), target.values("last")) == ([b"last"], [b"one"])


class Exports:
    def test_BinaryKeysInSeveralDatabases_AreImportedUnchanged(self, target, new_target):
        binary = b"\0\r\n\xff\"' $"
        commands = [["SET", b"k%d" % number + binary, binary + b"%d" % number] for number in range(2000)]
        target.load(encoded(*commands, ["SET", "empty", ""], "SELECT 3", "SET k three", "SELECT 15", "SET k fifteen"))
        file = target.folder / "exported"
        assert "2003 keys" in target.run("export", "-o", file)
        assert not file.with_suffix(".part").exists()
        other = new_target()
        answered, errors = totals(output_of(other.shape.tool, "import", file))
        assert errors == 0 and (answered == 2005 or other.shape.has_shards), "shards need further SELECTs"
        assert other.client.do_all(["DBSIZE", ["GET", b"k7" + binary], "GET empty"]) == [2001, binary + b"7", b""]
        for db, value in ((3, "three"), (15, "fifteen")):
            assert other.shape.connect(db=db).do_all(["GET k", "DBSIZE"]) == [value, 1]
