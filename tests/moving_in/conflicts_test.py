"""Tests that an import replaces nothing that the store has, unless --overwrite asks for it."""

import gzip
import struct

import pytest

from harness import wait_until
from moving_in.formats import GREETING, encoded, snapshot, string
from moving_in.workload import LATER, LIBRARY, large_values

BEGIN, END = ["ECHO", "holdfast export begins"], ["ECHO", "holdfast export ends"]
# For each key, a command that makes it and one that changes it.
KEYS = {
    "text": ("SET text 100", "DECRBY text 70"),
    "list": ("RPUSH list a b", "LMOVE list list LEFT RIGHT"),
    "set": ("SADD set a b", "SADD set c"),
    "hash": ("HSET hash a 1 b 2", "HSET hash a 3"),
    "sorted": ("ZADD sorted 1 a", "ZINCRBY sorted 1 a"),
    "stream": ("XADD stream 1-1 a b", "XGROUP CREATE stream readers 0"),
    "document": ('JSON.SET document $ {"a":1}', "JSON.NUMINCRBY document $.a 1"),
    "filter": ("BF.ADD filter a", "BF.ADD filter b")}
# The commands of an export for a list that the tool does not hold in memory at once.
LONG_LIST = ["DEL long", *(["RPUSH", "long", f"{number:030000}"] for number in range(100))]


def export(target, *options):
    return target.shape.tool.must("export", *options, binary=True)


def revisions(target):
    return {key: target.client.must("REVISION", key) for key in target.keys()}


def stored_string(name, value):
    return b"\0" + string(name) + string(value)


@pytest.fixture(params=["rdb", "export", "compressed", "unmarked"])
def saved(request, target):
    """Returns a function that saves the store in one of the formats."""
    def save():
        content = export(target, "--format=rdb") if request.param == "rdb" else export(target)
        if request.param == "unmarked":
            return content.removeprefix(encoded(BEGIN)).removesuffix(encoded(END))
        return gzip.compress(content) if request.param == "compressed" else content

    return save


class ConflictsInFiles:
    def test_KeysHaveChanged_AllAreNamedAndNothingIsImported(self, target, client, saved):
        client.must_all([*(make for make, _ in KEYS.values()), *LONG_LIST, "SET lost 1"])
        content = saved()
        client.must_all([*(change for _, change in KEYS.values()), "LPOP long", "DEL lost"])
        before = revisions(target)
        output = target.load(content, code=1)
        assert all(f"the key '{name}' has another value" in output for name in [*KEYS, "long"]), output
        assert "has 9 conflicts" in output and "--overwrite" in output and "nothing was imported" in output
        assert revisions(target) == before
        target.load(content, "--overwrite")
        assert client.do_all(["GET text", "LLEN long", "GET lost"]) == [b"100", 100, b"1"]

    def test_ValuesAreEqual_OnlyTheMissingKeysAreWritten(self, target, client, saved):
        client.must_all([*(make for make, _ in KEYS.values()), *LONG_LIST, "SET lost 1", "SADD gone 1",
                         f"PEXPIREAT text {LATER}", ["FUNCTION", "LOAD", LIBRARY]])
        content = saved()
        client.must_all(["DEL lost", "DEL gone", "HDEL hash a", "HSET hash a 1", "PERSIST text",
                         f"PEXPIREAT set {LATER}", f"HPEXPIREAT hash {LATER} FIELDS 1 b"])
        before = revisions(target)
        assert f"{len(before)} keys have the same values" in target.load(content)
        after = revisions(target)
        assert after.pop(b"lost") and after.pop(b"gone") and after == before
        assert client.do_all(["PEXPIRETIME text", "PEXPIRETIME set"]) == [-1, LATER]

    def test_LibraryHasChanged_ItStays(self, target, client, saved):
        client.must_all([["FUNCTION", "LOAD", LIBRARY], "SET lost 1"])
        content = saved()
        client.must_all([["FUNCTION", "LOAD", "REPLACE", LIBRARY.replace("return 1", "return 2")], "DEL lost"])
        assert "the library 'lib'" in target.refused(content)
        assert client.do("FCALL", "one", 0) == 2
        target.load(content, "--overwrite")
        assert client.do("FCALL", "one", 0) == 1

    def test_KeyOfTheFileHasExpired_TheNewKeyOfThatNameStays(self, target):
        target.set("greeting long", "new")
        passed = b"\xfc" + struct.pack("<Q", 1000)
        target.load(snapshot(passed + GREETING, passed + stored_string(b"long", bytes(60000)),
                             passed + stored_string(b"other", bytes(60000))))
        target.load(encoded(BEGIN, "SET greeting old PXAT 1", "DEL long", "SADD long a", "PEXPIREAT long 1", END))
        assert target.values("greeting long") == [b"new", b"new"] and len(target.keys()) == 2

    def test_OtherDatabaseHasTheName_OnlyTheTargetDatabaseCounts(self, target, client):
        client.must_all(["SELECT 3", "SET greeting new", "SELECT 0"])
        target.load(snapshot(GREETING))
        assert "'greeting' of database 3" in target.load(snapshot(GREETING), "--target-database=3", code=1)

    def test_AppendOnlyFileBeginsWithASnapshot_ThatIsCheckedToo(self, target):
        content = snapshot(GREETING) + encoded("APPEND greeting !")
        target.load(content)
        assert "--overwrite" in target.load(content, code=1)
        assert target.values("greeting") == [b"hello!"]

    def test_CommandsAreNoExport_TheyAreExecutedAsTheyAre(self, target):
        for content in (b"SET a 2\n", encoded("SET a 1", "INCR a"), encoded("SET a 1", "SET a 2"),
                        encoded("SELECT 0", "SET a 2"), encoded(BEGIN, "SET b 1", END, "SET a 2")):
            target.set("a", "other")
            target.load(content)
            assert target.values("a") == [b"2"]

    def test_ExportLacksItsEnd_NothingIsImported(self, target):
        content = encoded(BEGIN, "SET a 1", "DEL list", "RPUSH list a")
        assert "cut off" in target.refused(content)
        target.load(content, "--allow-truncated")
        assert target.keys() == [b"a"]


class ConflictsInStreams:
    def test_Pipe_StopsAtTheFirstConflict(self, target):
        target.set("equal newer", "new")
        content = encoded(BEGIN, "SET first 1", "SET equal new", "DEL newer", "SADD newer old", "SET last 1", END)
        output = target.run("import", "-", stdin=content, code=1)
        assert "'newer'" in output and "--overwrite" in output
        assert target.values("first newer last") == [b"1", b"new", None]

    @pytest.mark.parametrize("is_hosted", [False, True])
    def test_ServerIsCopiedAgain_NewerKeysStay(self, target, client, source, is_hosted):
        source.client.must_all(["SET balance 100", "SADD set 1 2", "PFADD sketch a", *large_values(3000)])
        if is_hosted:
            source.client.must("ACL", "SETUSER", "default", "-psync")
        for _ in range(2):
            target.run("import", source.url)
        client.must("DECRBY", "balance", 70)
        assert "'balance'" in target.run("import", source.url, code=1)
        assert target.values("balance") == [b"30"]
        target.run("import", source.url, "--overwrite")
        target.assert_like(source)

    @pytest.mark.parametrize("is_equal", [False, True])
    @pytest.mark.parametrize("commands", [["SET long 1"], ["DEL long", "RPUSH long 1"], LONG_LIST],
                             ids=["string", "small", "large"])
    def test_ClientCreatesTheKeyDuringTheImport_ItIsNotReplaced(self, target, client, commands, is_equal):
        with target.piped() as (tool, pipe):
            pipe.write(encoded(BEGIN, "SET first 1"))
            target.await_value("first", b"1")
            client.must_all(commands if is_equal else ["SET long new"])
            before = revisions(target)
            pipe.write(encoded(*commands, END))
            pipe.close()
            assert ("'long' has another value" in tool.finish(0 if is_equal else 1)) != is_equal
        assert revisions(target) == before

    def test_ToolIsKilledWithinALargeKey_ItCanBeRunAgain(self, target, client):
        first = f"SET first 1 PXAT {LATER}"
        with target.piped() as (tool, pipe):
            pipe.write(encoded(BEGIN, first, *LONG_LIST[:-1]))
            wait_until("a part of the list", lambda: len(target.keys()) == 2)
            tool.kill()
        assert client.do("EXISTS", "long") == 0
        target.load(encoded(BEGIN, first, *LONG_LIST, END))
        assert target.keys() == [b"first", b"long"]
        assert client.do_all(["LLEN long", "PEXPIRETIME first"]) == [100, LATER]

    def test_PipeEndsWithinALargeKey_ThatKeyIsLeftOut(self, target):
        assert "cut off" in target.run("import", "-", stdin=encoded(BEGIN, "SET a 1", *LONG_LIST), code=1)
        assert target.keys() == [b"a"]

    def test_PartOfALargeKeyFails_ThatKeyIsLeftOut(self, target):
        assert "'long' is left out" in target.load(encoded(BEGIN, *LONG_LIST, "SADD long x", "SET a 1", END), code=1)
        assert target.keys() == [b"a"]


@pytest.mark.parametrize("rules", [["~app:*", "+@all"], ["~*", "+@all", "-import"], ["~*", "+@all", "-import|insert"]])
def test_UserIsRestricted_ItImportsButReplacesNothing(target, client, rules):
    client.must("ACL", "SETUSER", "app", "on", ">secret", *rules)
    login = ("--user=app", "--password=secret")
    content = encoded(BEGIN, "SET app:text 1", "DEL app:set", "SADD app:set a", END)
    for _ in range(2):
        target.load(content, *login)
    client.must("SADD", "app:set", "b")
    assert "'app:set'" in target.load(content, *login, code=1)
    assert target.keys() == [b"app:set", b"app:text"] and client.do("SCARD", "app:set") == 2
