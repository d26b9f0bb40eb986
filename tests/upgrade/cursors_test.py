"""Reads search cursors in a store whose nodes have different versions."""

import itertools

import pytest

from harness import Store
from harness.marks import shapeless
from upgrade.versions import change_version, may_build

pytestmark = [may_build, shapeless("the shards have different versions")]


@pytest.mark.parametrize("upgraded", [1, 2])
def test_CursorIsOpenedAndReadAtBothVersions_HasAllRows(old, holdfast, cleanup, upgraded):
    store = cleanup.enter_context(Store(old, (1, 1))).join()
    change_version(store[upgraded][1], holdfast)
    for db in (0, 2):
        clients = [node.connect(db=db) for node in store.nodes]
        for node in store.nodes:
            node.await_answer("KEYS", "none")
        clients[0].must_all(["FT.CREATE i SCHEMA n NUMERIC", *(f"HSET d:{n} n {n} title t{n}" for n in range(9))])
        for opener in clients:
            (_, *rows), cursor = opener.must(*"FT.AGGREGATE i * LOAD * SORTBY 1 @n WITHCURSOR COUNT 2".split())
            readers = itertools.cycle(clients)
            while cursor:
                reader = next(readers)
                reader.must("FT.INFO", "i")
                (_, *page), cursor = reader.must("FT.CURSOR", "READ", "i", cursor)
                rows += page
            assert rows == [["n", str(n), "title", f"t{n}"] for n in range(9)]
