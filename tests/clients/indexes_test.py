"""Tests the lifecycle of search indexes, and which writes are visible to a search."""

import itertools
import socket

import pytest

from harness import Error, wait_until
from harness.marks import not_in, started_with

CREATE = "FT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC t TAG"


def found(client, query="*", index="i"):
    count, *keys = client.must("FT.SEARCH", index, query, "NOCONTENT", "LIMIT", 0, 5000)
    assert count == len(keys)
    return keys


def fill(client, count):
    client.must_all([f"HSET d:{n} n {n} t x" for n in range(count)])
    return sorted(f"d:{n}" for n in range(count))


class Definitions:
    @pytest.mark.parametrize("db", [0, 2])
    def test_CreateAliasAlterDrop_HoldAtEveryNode(self, shape, db):
        client = shape.connect(db=db)
        client.must_all(["HSET d:1 n 1 colour red", "HSET other n 1", CREATE, "FT.ALIASADD a i",
                         "FT.ALTER a SCHEMA ADD colour TAG"])
        for node in shape.nodes:
            assert found(node.connect(db=db), "@colour:{red}", "a") == ["d:1"]
        assert shape.ask("FT._LIST", db=1) == []
        assert client.do_all([CREATE, "FT.ALIASADD a i", "FT.ALIASDEL i", "FT._LIST"]) == [
            "Index already exists", "Alias already exists", "Alias does not exist", ["i"]]
        commands = client.must("FT._DEFINITIONS")
        assert client.do_all(["FT.DROPINDEX i", "FT.SEARCH a *", "FT.INFO i", "FT.DROPINDEX i DD", "EXISTS d:1"]) == [
            "OK", "a: no such index", "Unknown index name", "Unknown index name", 1]
        client.must_all(commands)
        assert found(client, "@colour:{red}", "a") == ["d:1"]

    def test_Flush_DropsTheIndexesOfItsDatabases(self, shape):
        client, other = shape.connect(), shape.connect(db=1)
        other.must_all([CREATE])
        assert client.do_all([CREATE, "FLUSHDB", "FT._LIST", "FT.SEARCH i *", CREATE]) == [
            "OK", "OK", [], "i: no such index", "OK"]
        assert other.do_all(["FT._LIST", "FLUSHALL", "FT._LIST"]) == [["i"], "OK", []]
        assert client.do("FT.INFO", "i") == "Unknown index name"

    @not_in("moving", reason="moves write to the log")
    def test_RepeatedCreation_WritesNothing(self, shape):
        client, home = shape.connect(), shape.clusters[0].leader().connect()
        client.must_all([CREATE, "FT.INFO i"])
        before = int(home.info("raft")["raft_last_index"])
        assert {client.do(*CREATE.split()) for _ in range(100)} == {"Index already exists"}
        assert int(home.info("raft")["raft_last_index"]) - before < 50

    @pytest.mark.parametrize("db", [0, 2])
    def test_DropWithDocuments_DeletesOnlyThoseOfTheIndex(self, shape, db):
        client = shape.connect(db=db)
        fill(client, 1100)
        client.must_all(["SET d:string 1", "HSET d:failed n word", "HSET other n 1", CREATE])
        assert client.do_all(["HSET d:last n 1", "FT.DROPINDEX i DD", "HSET d:new n 1", "FT._LIST"]) == [1, "OK", 1, []]
        assert sorted(client.must("KEYS", "*")) == ["d:failed", "d:new", "d:string", "other"]

    def test_TransactionsAndScripts_RefuseSearches(self, shape):
        client = shape.connect(db=shape.whole_db)
        assert client.do_all(["MULTI", CREATE, "HSET d:1 n 1", "EXEC"])[-1] == ["OK", 1]
        assert "EXECABORT" in client.do_all(["MULTI", "FT.SEARCH i *", "EXEC"])[-1]
        assert "several steps" in client.do_all(["MULTI", "FT.DROPINDEX i DD", "EXEC"])[-1][0]
        assert "not allowed" in client.do("EVAL", "return redis.call('FT.SEARCH', 'i', '*')", 0)
        assert found(client) == ["d:1"]


class Freshness:
    def test_Pipeline_EachSearchSeesExactlyTheWritesBeforeIt(self, shape):
        commands = [command for n in range(40) for command in (f"HSET d:{n} n 1", "FT.SEARCH i * LIMIT 0 0")]
        assert shape.connect().must_all([CREATE, *commands])[2::2] == [[n + 1] for n in range(40)]

    def test_EveryKindOfChange_IsSeenAtAnotherNode(self, shape):
        writer, reader = shape.connect(), shape.nodes[-1].connect()
        writer.must_all([CREATE])
        for change, names in [("HSET d:{k}a t x n 1", "a"), ("COPY d:{k}a d:{k}b", "ab"),
                              ("RENAME d:{k}a d:{k}c", "bc"), ("COPY d:{k}b d:{k}d", "bcd"),
                              ("COPY d:{k}b d:{k}e", "bcde"), ("SET d:{k}b text", "cde"),
                              ("HSET d:{k}c n word", "de"), ("HDEL d:{k}c n", "cde"), ("RENAME d:{k}c {k}out", "de")]:
            writer.must_all([change])
            assert found(reader, "@t:{x}") == ["d:{k}" + name for name in names], change
        writer.must_all(["PEXPIRE d:{k}d 20", "HPEXPIRE d:{k}e 20 FIELDS 1 t"])
        wait_until("the expiry", lambda: writer.do_all(["EXISTS d:{k}d", "HEXISTS d:{k}e t"]) == [0, 0])
        assert (found(reader, "@t:{x}"), found(reader)) == ([], ["d:{k}e"])

    def test_SwappedDatabases_KeepTheirDefinitions(self, shape):
        client = shape.connect(db=1)
        client.must_all([CREATE, "HSET d:1 n 1", "HSET d:2 n 1", "MOVE d:2 2"])
        assert found(client) == ["d:1"]
        client.must("SWAPDB", 1, 2)
        assert found(client) == ["d:2"]

    def test_RestartFromSnapshots_FirstAnswerIsComplete(self, shape, cleanup):
        cleanup.enter_context(shape.at_rest())
        keys = fill(shape.connect(), 1500)
        shape.connect().must_all([CREATE, "FT.ALIASADD a i"])
        for node in shape.nodes:
            node.connect().must("SAVE")
        for node in shape.nodes:
            node.kill()
        shape.start()
        shape.entry.await_answer("DBSIZE")
        assert found(shape.connect(), index="a") == keys

    def test_LeaderIsKilled_EveryNodeFindsTheAcknowledgedWrites(self, shape, cleanup):
        cleanup.enter_context(shape.at_rest())
        shape.connect().must_all([CREATE])
        keys = fill(shape.connect(), 100)
        leader = shape.cluster.leader()
        leader.kill()
        leader.start()
        for node in shape.nodes:
            node.await_answer("DBSIZE")
            assert found(node.connect(), "@t:{x}") == keys


class Clients:
    def test_User_NeedsAllPrefixesOfTheIndex(self, shape):
        admin = shape.connect()
        admin.must_all([CREATE, "FT.CREATE wide PREFIX 2 d: e: SCHEMA t TAG", "FT.ALIASADD w wide", "HSET d:1 n 1",
                        "ACL SETUSER ann on >secret %R~d:* ~e:1* +@all (~* +ping)"])
        ann = shape.connect(username="ann", password="secret")
        assert found(ann) == ["d:1"]
        for command in ["FT.SEARCH w *", "FT.AGGREGATE wide *", "FT.INFO wide", "FT.TAGVALS wide t",
                        "FT.DROPINDEX i DD", "FT.CREATE all SCHEMA t TAG", "FT.ALIASUPDATE w i", "FT.ALIASDEL w",
                        "FT.ALTER wide SCHEMA ADD u TAG", "FT.DROPINDEX wide"]:
            assert ann.do(*command.split()).startswith("NOPERM"), command
        assert [words[1] for words in ann.must("FT._DEFINITIONS")] == ["i"]
        admin.must("ACL", "SETUSER", "ann", "~d:*")
        assert ann.do_all(["FT.DROPINDEX i DD", "EXISTS d:1"]) == ["OK", 0]

    def test_UserWithoutDangerous_DropsIndexesButNoDocuments(self, shape):
        admin = shape.connect()
        admin.must_all([CREATE, "HSET d:1 n 1", "ACL SETUSER ann on >secret ~* +@all -@dangerous"])
        ann = shape.connect(username="ann", password="secret")
        assert ann.do("FT.DROPINDEX", "i", "DD").startswith("NOPERM")
        assert ann.do_all(["FT.DROPINDEX i", "EXISTS d:1", CREATE]) == ["OK", 1, "OK"]
        admin.must("ACL", "SETUSER", "ann", "+ft.dropindex")
        assert ann.do_all(["FT.DROPINDEX i DD", "EXISTS d:1"]) == ["OK", 0]

    def test_PathsWithoutADotOrWithAPattern_AreIndexed(self, shape):
        client = shape.connect()
        client.must_all([("FT.CREATE", "i", "ON", "JSON", "SCHEMA", "$t", "AS", "t", "TAG",
                          '$.l[?(@ =~ "^a")]', "AS", "l", "TAG"),
                         ("JSON.SET", "d", "$", '{"t":"x","l":["ab","ba"]}')])
        assert [found(client, query) for query in ("@t:{x}", "@l:{ab}", "@l:{ba}")] == [["d"], ["d"], []]

    @pytest.mark.parametrize("db", [0, 2])
    def test_Resp3_HasMapsExceptForGlide(self, shape, db):
        shape.connect(db=db).must_all([CREATE])
        for library, reply in [("other", b"%"), ("GlideJS", b"*1\r\n:0")]:
            with socket.create_connection(("127.0.0.1", shape.entry.port)) as raw:
                raw.sendall(f"HELLO 3\r\nSELECT {db}\r\nCLIENT SETINFO LIB-NAME {library}\r\n"
                            "FT.SEARCH i *\r\nQUIT\r\n".encode())
                assert b"+OK\r\n+OK\r\n" + reply in raw.makefile("rb").read()


def pairs(row):
    return dict(zip(row[::2], row[1::2]))


class Pages:
    @pytest.mark.parametrize("db", [0, 2])
    def test_Cursor_IsReadAtAnyNode(self, shape, db):
        client = shape.connect(db=db)
        keys = fill(client, 25)
        client.must_all([CREATE])
        (total, *rows), cursor = client.must(*"FT.AGGREGATE i * LOAD 2 @__key @n WITHCURSOR COUNT 4".split())
        assert (total, len(rows)) == (25, 4) and 0 < cursor < 2**53
        assert shape.ask("FT.CURSOR", "READ", "i", cursor, db=1).startswith("Cursor not found")
        client.must("DEL", keys.pop())
        readers, more = itertools.cycle([node.connect(db=db) for node in shape.nodes]), cursor
        while more:
            (_, *page), more = next(readers).must("FT.CURSOR", "READ", "i", cursor, "COUNT", 3)
            assert len(page) <= 3 and more in (0, cursor)
            rows += page
        assert [pairs(row) for row in rows] == [{"__key": key, "n": key[2:]} for key in keys]
        assert client.do("FT.CURSOR", "READ", "i", cursor).startswith("Cursor not found")

    def test_Cursor_EndsByDelOrWhenIdle(self, shape):
        client, other = shape.connect(), shape.nodes[-1].connect()
        fill(client, 3)
        client.must_all([CREATE, "ACL SETUSER ann on >secret ~* +@all"])
        opening = "FT.AGGREGATE i * LOAD 1 @__key WITHCURSOR COUNT 1 MAXIDLE".split()
        idle, closed = client.must(*opening, 1)[1], client.must(*opening, 200_000)[1]
        assert "not exist" in shape.ask("FT.CURSOR", "DEL", "i", closed, username="ann", password="secret")
        assert other.do_all([f"FT.CURSOR DEL i {closed}"] * 2 + ["FT.CURSOR READ i x", "FT.CURSOR SEEK i 1"]) == [
            "OK", "Cursor does not exist", "Bad cursor ID", "ERR syntax error"]
        client.must("SET", "clock", 1, "PX", 20)
        wait_until("some time has passed", lambda: client.do("EXISTS", "clock") == 0)
        assert other.do("FT.CURSOR", "READ", "i", idle).startswith("Cursor not found")

    @started_with("--memory-limit=256mb")
    def test_LatePageAndCursor_NeedNoRoomForEarlierDocuments(self, shape):
        client = shape.connect()
        client.must_all([CREATE])
        for first in range(0, 1500, 100):
            client.must_all([("HSET", f"d:{n}", "n", n, "pad", "x" * 12_000) for n in range(first, first + 100)])
        assert "too large" in client.do(*"FT.SEARCH i * LIMIT 0 1500".split())
        last = ["n", "1499", "pad", "x" * 12_000]
        assert client.do_all(["FT.SEARCH i * SORTBY n LIMIT 1499 9", "PING",
                              "FT.AGGREGATE i * LOAD * SORTBY 1 @n LIMIT 1499 9"]) == [
            [1500, "d:1499", last], "PONG", [1500, last]]
        page, _ = client.must(*"FT.AGGREGATE i * LOAD * SORTBY 2 @n DESC MAX 1500 WITHCURSOR COUNT 1".split())
        assert page == [1500, last]


@pytest.mark.parametrize("in_transactions", [False, True])
@not_in("moving", reason="the documents are counted at one shard")
def test_writers_wait_for_an_index_that_is_behind(shape, in_transactions):
    client, count = shape.connect(), 24
    client.must_all(["FT.CREATE i PREFIX 1 d: SCHEMA t TEXT", "FT.INFO i"])
    text = " ".join(f"word{n:015}" for n in range(5000))  # 100 KB
    writes = [("HSET", f"d:{n}", "t", text) for n in range(count)]
    client.must_all([word for write in writes for word in (["MULTI", write, "EXEC"] if in_transactions else [write])])
    states = [dict(pair.split("=") for pair in node.connect().info("search")["index0"].split(","))
              for node in shape.cluster]
    assert max(int(state["documents"]) for state in states) >= count - 7
    assert len(found(client, "word000000000004999")) == count


def with_long_tags(n):
    return "HSET", f"d:{n}", "t", ",".join(f"{n}x{tag}".ljust(200, "y") for tag in range(50))


@started_with("--maxmemory=16mb")
@not_in("moving", reason="a full shard takes no slots")
def test_full_store_still_searches_and_drops_documents(shape):
    client = shape.connect()
    client.must_all([CREATE])
    stored = next(n for n in range(5000) if isinstance(client.do(*with_long_tags(n)), Error))
    assert len(found(client)) == stored > 0
    assert client.do_all([CREATE, "FT.DROPINDEX i DD", "DBSIZE"]) == ["Index already exists", "OK", 0]


@started_with("--maxmemory=16mb")
@not_in("moving", reason="a full shard takes no slots")
def test_evicted_documents_leave_the_index(shape):
    client = shape.connect()
    client.must_all([CREATE, "CONFIG SET maxmemory-policy allkeys-lru"])
    for n in range(1200):
        client.must(*with_long_tags(n))
    before, indexed, after = set(client.must("KEYS", "*")), set(found(client)), set(client.must("KEYS", "*"))
    assert before >= indexed >= after and 200 < len(after) < 1200


@pytest.mark.long
@started_with("--memory-limit=128mb")
@not_in("follower", "sharded", "moving", reason="each node decides by its own memory")
def test_index_beyond_the_memory_limit_fails_alone_and_returns(shape):
    client = shape.connect()
    for n in range(1500):
        client.must("HSET", f"d:{n}", "n", n, "t", ",".join(f"{n}x{tag}" * 8 for tag in range(100)))
    client.must_all(["FT.CREATE small PREFIX 1 d: SCHEMA n NUMERIC", "FT.INFO small"])
    client.must("FT.CREATE", "i", "SCHEMA", *(word for n in range(24) for word in ("t", "AS", f"t{n}", "TAG")))
    shape.entry.await_log("the index 'i' of database 0 does not fit")
    assert client.do("FT.SEARCH", "i", "*").startswith("OOM")
    assert len(found(client, index="small")) == 1500
    client.must("DEL", *(f"d:{n}" for n in range(1, 1500)))
    wait_until("the index", lambda: not isinstance(client.do("FT.INFO", "i"), Error))
    assert found(client) == ["d:0"]
