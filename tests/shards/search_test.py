"""Searches in a store whose documents are spread over its shards."""

import pytest

from harness import Client, Store
from harness.marks import shapeless
from harness.waiting import repeating

pytestmark = shapeless("all shards need keys")

COUNT = 200
SEARCH = ("FT.SEARCH", "i", "*", "NOCONTENT", "SORTBY", "n", "LIMIT", 0, 1000)
ALL = [COUNT, *(f"d:{n}" for n in range(COUNT))]


@pytest.fixture
def store(holdfast, cleanup):
    """Three shards, with an index that was created before shards 2 and 3 were added."""
    store = cleanup.enter_context(Store(holdfast))
    store[1][1].await_answer("DBSIZE")
    store[1][1].connect().must_all(["FT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC t TAG",
                                    *(f"HSET d:{n} n {n} t t{n % 2}" for n in range(COUNT))])
    return store.join()


def test_every_port_answers_for_the_whole_store(store):
    for node in store.nodes:
        for client in (node.connect(), Client(node.ports["shard"])):
            assert client.do_all(["DBSIZE", SEARCH, "DBSIZE"])[1] == ALL
            assert client.do(*SEARCH[:-2], 50, 2) == [COUNT, "d:50", "d:51"]
            assert sorted(client.do("FT.TAGVALS", "i", "t")) == ["t0", "t1"]
            assert client.do(*"FT.AGGREGATE i * GROUPBY 0 REDUCE COUNT 0 AS c".split()) == [1, ["c", str(COUNT)]]
            info = client.do("FT.INFO", "i")
            assert int(info[info.index("num_docs") + 1]) == COUNT
    assert client.do_all(["FT.CREATE i SCHEMA t TAG", "FT.DROPINDEX i DD"]) == ["Index already exists", "OK"]
    assert store[1][1].ask("DBSIZE") == 0


def test_long_merges_keep_their_places_in_a_pipeline(store):
    padding = "x" * 5000
    store[1][1].connect().must_all([("HSET", key, "padding", padding) for key in ALL[1:]])
    long = "FT.SEARCH i * SORTBY n RETURN 1 padding LIMIT 0 1000"
    whole = [COUNT, *(item for key in ALL[1:] for item in (key, ["padding", padding]))]
    for client in (store[2][1].connect(), Client(store[3][1].ports["shard"])):
        assert client.do_all([long, long, "PING", SEARCH, long]) == [whole, whole, "PONG", ALL, whole]
    assert store[2][1].connect().do_all([long, "DEL d:0", "FT.SEARCH i * LIMIT 0 0"]) == [whole, 1, [COUNT - 1]]


def test_moving_keys_are_found_once(store):
    client, replies = store[2][1].connect(), []
    with repeating(lambda: replies.append(client.do(*SEARCH))):
        for target in (3, 1, 2):
            store.move("0-16383", target)
    assert replies and [reply for reply in replies if reply != ALL] == []


def test_a_shard_that_is_down_is_an_error(store):
    client = store[2][1].connect()
    store[3].kill()
    assert client.do(*SEARCH).startswith("CLUSTERDOWN")
    store[3].start()
    store[2][1].await_answer("DBSIZE")
    assert client.do(*SEARCH) == ALL
