"""Tests that search cursors take little memory, are counted, and never end early without an error."""

import random
import uuid

import pytest

from harness import wire
from harness.marks import not_in, started_with

CREATE = "FT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC"


def pairs(row):
    return dict(zip(row[::2], row[1::2]))


def open_cursor(client, index="i"):
    """Stores 20 documents, and returns a cursor of which the first two rows were read."""
    client.must_all([f"HSET d:{n:02} n {n} title t{n}" for n in range(20)])
    return client.must("FT.AGGREGATE", index, "*", "LOAD", 1, "@title", "WITHCURSOR", "COUNT", 2)[1]


def rest_of(client, cursor, *options):
    rows = []
    while cursor:
        (_, *page), cursor = client.must("FT.CURSOR", "READ", "i", cursor, *options)
        assert page or not cursor
        rows += page
    return rows


def titles(numbers):
    return [["title", f"t{n}"] for n in numbers]


def counts(client, index):
    stats = pairs(pairs(client.must("FT.INFO", index))["cursor_stats"])
    return stats["global_total"], stats["index_total"]


@pytest.mark.parametrize("db", [0, 2])
@pytest.mark.parametrize("change", [
    ["FT.CREATE next PREFIX 1 e: SCHEMA n NUMERIC", "FT.ALIASUPDATE a next"], ["FT.ALIASDEL a"],
    ["FT.DROPINDEX i", CREATE], ["FT.ALTER i SCHEMA ADD colour TAG", "FT.INFO i"]], ids=lambda change: change[0][3:12])
def test_IndexStillHasTheDocuments_CursorGoesOn(shape, db, change):
    client = shape.connect(db=db)
    client.must_all([CREATE, "FT.ALIASADD a i"])
    cursor = open_cursor(client, "a")
    client.must_all(change)
    assert rest_of(shape.nodes[-1].connect(db=db), cursor) == titles(range(2, 20))


@pytest.mark.parametrize("db", [0, 2])
def test_IndexNoLongerHasTheDocuments_CursorGivesAnError(shape, db):
    client = shape.connect(db=db)
    other = "FT.CREATE next PREFIX 1 e: SCHEMA n NUMERIC"
    for change, error in [
            (["FT.DROPINDEX i"], "no such index"), (["FLUSHDB"], "no such index"),
            (["FT.DROPINDEX i", "FT.CREATE i PREFIX 1 e: SCHEMA n NUMERIC"], "index of the cursor was replaced"),
            (["FT.DROPINDEX i", other, "FT.ALIASADD i next"], "index of the cursor was replaced"),
            (["FT.ALTER i SCHEMA ADD title NUMERIC", "FT.INFO i"], "FT.ALTER has left documents"),
            *([(["SWAPDB 2 3"], "database of the cursor was replaced")] if db else [])]:
        client.must_all(["FLUSHDB", CREATE])
        cursor = open_cursor(client)
        client.must_all(change)
        assert error in client.do("FT.CURSOR", "READ", "i", cursor), change


def test_DocumentsOfWholePagesAreGone_NoPageIsEmptyBeforeTheEnd(shape):
    client = shape.connect()
    client.must_all([CREATE])
    cursor, in_resp3 = open_cursor(client), open_cursor(client)
    client.must_all([f"DEL d:{n:02}" for n in [*range(2, 11), *range(15, 20)]])
    assert rest_of(client, cursor) == titles(range(11, 15))
    with wire.Connection(shape.entry.port) as reader:
        assert b"t11" in reader.ask_all([("HELLO", 3), ("FT.CURSOR", "READ", "i", in_resp3)])[1]


@pytest.mark.parametrize("db", [0, 2])
def test_Info_CountsTheCursorsOfItsNode(shape, db):
    client = shape.connect(db=db)
    client.must_all([CREATE, "FT.ALIASADD a i", "FT.CREATE other SCHEMA n NUMERIC"])
    closed, read, _ = open_cursor(client, "a"), open_cursor(client), open_cursor(client, "other")
    assert [counts(client, index) for index in ("i", "a", "other")] == [(3, 2), (3, 2), (3, 1)]
    client.must("FT.CURSOR", "DEL", "i", closed)
    rest_of(client, read)
    assert counts(client, "i") == (1, 0)


@started_with("--memory-limit=128mb")
def test_FirstPageFails_CursorDoesNotStayOpen(shape):
    client = shape.connect()
    client.must_all([CREATE, *(("HSET", f"d:{{a}}{n}", "pad", "x" * 100_000) for n in range(15))])
    for first in (15, 30, 45):
        client.must_all([("HSET", f"d:{{a}}{n}", "pad", "x" * 100_000) for n in range(first, first + 15)])
    assert "too large" in client.do(*"FT.AGGREGATE i * LOAD * WITHCURSOR".split())
    assert counts(client, "i") == (0, 0)


@started_with("--memory-limit=256mb")
@not_in("moving", reason="moves only make it slow")
def test_HundredCursorsWithDifferentQueries_FitAndKeepTheirRows(shape):
    client, chance, count = shape.connect(), random.Random(1), 25_000
    keys = [f"d:{uuid.UUID(int=chance.getrandbits(128))}" for _ in range(count)]
    client.must_all([CREATE])
    for first in range(0, count, 1000):
        client.must_all([("HSET", keys[n], "n", n) for n in range(first, first + 1000)])
    steps = ["LOAD *", f"LOAD 1 @__key SORTBY 1 @n MAX {count}", "LOAD 1 @__key APPLY @n*{} AS m"]
    cursors = []
    for number in range(100):
        client.must("DEL", keys[-1 - number])
        cursors.append(client.must("FT.AGGREGATE", "i", f"@n:[{50 * number} +inf]",
                                   *steps[number % 3].format(number).split(), "WITHCURSOR", "COUNT", 1)[1])
    assert counts(client, "i") == (100, 100)
    client.must_all([("FT.CURSOR", "DEL", "i", cursor) for cursor in cursors[:97]])
    rows = rest_of(client, cursors[97], "COUNT", 5000)
    assert rows == [["__key", keys[n], "n", str(n)] for n in range(50 * 97 + 1, count - 98)]
