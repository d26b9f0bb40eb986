"""Tests that search indexes and their aliases survive restores, and are copied to new and replacement shards."""

import json

import pytest

from backup.commands import do
from harness import Cluster, repeating
from harness.marks import shapeless
from shards.archive_test import Archive
from shards.disasters_test import lose, restored

pytestmark = shapeless("the tests restore one shape into another")


def indexed(store):
    do(store[1][1].connect(), "FT.CREATE items ON JSON PREFIX 1 item: SCHEMA $.other TAG", "FT.ALIASADD current items",
       "FT.ALTER items SCHEMA ADD $.n AS n NUMERIC", *(f"""JSON.SET item:{n} $ '{{"n":{n}}}'""" for n in range(30)),
       "SELECT 3", "FT.CREATE items SCHEMA color TAG", "HSET ball color red")
    return store


def expect_searches(nodes, alias="current"):
    for client in (node.connect() for node in nodes):
        assert do(client, f"FT.SEARCH {alias} '@n:[10 99]' NOCONTENT SORTBY n LIMIT 0 1") == [20, "item:10"]
        assert do(client, "SELECT 3", "FT.SEARCH items @color:{red} NOCONTENT") == [1, "ball"]


@pytest.mark.parametrize("shards", [1, 2])
def test_Backup_HasThemForEachKindOfRestore(new_store, holdfast, cleanup, tmp_path, shards):
    indexed(new_store(shards).join()).tool.must("backup", backup := tmp_path / "backup")
    assert holdfast.must("verify", backup).count("indexes       2\n") == shards
    assert holdfast.must("verify", backup, "--json").count('"search_indexes":2') == shards
    expect_searches(new_store(shards, restore=[backup]).join().nodes)
    merged = cleanup.push(Cluster(holdfast, 1))
    holdfast.must("restore", backup, "--id=1", "--data", merged[1].data)
    merged.start()
    expect_searches(merged)
    running = new_store(3 - shards).join()
    do(running[1][1].connect(), "FT.CREATE own SCHEMA n TAG")
    assert "indexes" in running.tool.run("restore", backup).stderr
    do(running[1][1].connect(), "FT.DROPINDEX own")
    done = running.tool.run("restore", backup)
    assert done.returncode == 0 and "2 search indexes" in done.stderr, done.stderr
    expect_searches(running.nodes)


@pytest.mark.parametrize("accident", ["FLUSHALL", "FT.DROPINDEX items DD"])
def test_Archive_HasThemBeforeAnAccident(new_store, tmp_path, accident):
    archive = Archive(new_store(2).join(), tmp_path / "archive")
    archive.follow()
    indexed(archive.store)
    before_ms = archive.catch_up()
    do(archive.store[2][1].connect(), accident)
    archive.catch_up()
    running = new_store(1)
    running.tool.must("restore", archive.folder, f"--until=@{before_ms}")
    expect_searches(running.nodes)


def test_NewShard_GetsThem(new_store):
    store = indexed(new_store(2))
    expect_searches(store.join().nodes)
    store.tool.must("shard", "remove", 2)
    expect_searches(store[1])


def test_BusyDocumentAndFilter_LeaveTheirShardAndAreAlwaysFound(new_store):
    store = new_store(2).join()
    client, document = store[1][1].connect(), store.key_of(2)
    seen, rounds = f"{{{document}}}seen", [0]
    do(client, "FT.CREATE sums ON JSON SCHEMA $.n AS n NUMERIC", f"BF.RESERVE {seen} 0.0001 2000000",
       f"BF.ADD {seen} 0")
    client.must("JSON.SET", document, "$", json.dumps({"lines": [], "n": 0}))
    for _ in range(10):
        client.must("JSON.ARRAPPEND", document, "$.lines", *[json.dumps("x" * 1000)] * 500)

    def change():
        rounds.append(n := len(rounds))
        do(client, f"JSON.NUMINCRBY {document} $.n 1", f"JSON.ARRINSERT {document} $.lines 0 {n}", f"BF.ADD {seen} {n}")
        assert do(client, f"FT.SEARCH sums '@n:[{n} {n}]' NOCONTENT") == [1, document]

    with repeating(change, 0.01):
        store.tool.must("shard", "remove", 2)
    lines = rounds[:0:-1] + ["x" * 1000] * 5000
    assert json.loads(client.must("JSON.GET", document)) == {"lines": lines, "n": rounds[-1]}
    assert all(client.must("BF.MEXISTS", seen, *rounds))


@pytest.mark.parametrize("lost, other", [(1, 2), (2, 1)])
def test_ReplacedShard_GetsThoseOfTheStore(new_store, tmp_path, lost, other):
    store = indexed(new_store(2).join())
    store.tool.must("backup", tmp_path / "backup")
    do(store[1][1].connect(), "FT.DROPINDEX items", "FT.CREATE newer ON JSON SCHEMA $.n AS n NUMERIC",
       "FT.ALIASADD later newer")
    lose(store, lost)
    store[other].tool.must("shard", "replace", restored(store, lost, tmp_path / "backup").endpoints)
    expect_searches(store.nodes, "later")
    assert store[lost][1].ask("FT._LIST") == ["newer"]
