"""Tests upgrading a sharded store from 0.4.0, the first release with shards."""

import pytest

from harness import Store
from harness.marks import shapeless
from releases.stored import serve
from upgrade import earlier
from upgrade.versions import WAYS_TO_UPGRADE, await_newest_rules, may_build, program_of, restart, rules

pytestmark = [may_build, shapeless("the shards run different versions")]


@pytest.fixture
def old():
    return program_of(earlier.FOURTH_RELEASE)


@pytest.fixture
def store(old, cleanup):
    store = cleanup.enter_context(Store(old, (1, 3))).join()
    store.keys = [store.key_of(shard) for shard in (1, 2)]
    store[1][1].connect().must_all([("HSET", key, "n", 1) for key in store.keys])
    return store


def restart_at_once(store, program, nodes):
    for node in store.nodes:
        node.stop()
    for node in nodes:
        node.program = program
        node.start()


def expect_keys(store, nodes):
    for node in nodes:
        for key in store.keys:
            node.await_answer("HINCRBY", key, "written", 1)
            assert node.ask("HGET", key, "n") == "1"


def test_new_shard_refuses_the_old_one_and_names_the_ways(store, holdfast):
    restart(store[1][1], holdfast)
    store[1][1].await_log(WAYS_TO_UPGRADE)
    restart_at_once(store, holdfast, store.nodes)
    expect_keys(store, store.nodes)


def test_all_at_once_but_one_node_is_missing_so_a_quorum_raises_the_rules(store, holdfast):
    *present, missing = store.nodes
    restart_at_once(store, holdfast, present)
    expect_keys(store, present)
    assert rules(present) == [9] * 3
    missing.start()
    assert "too old for its cluster" in missing.finish(code=1)
    missing.program = holdfast
    serve(missing)
    await_newest_rules(store.nodes)
    expect_keys(store, store.nodes)


def test_all_at_once_and_then_an_index_finds_the_old_keys(store, holdfast):
    restart_at_once(store, holdfast, store.nodes)
    store[1][1].await_answer("FT.CREATE", "i", "SCHEMA", "n", "NUMERIC")
    await_newest_rules(store.nodes)
    store[2][1].await_answer("FT._LIST")
    assert store[2][1].ask("FT.SEARCH", "i", "*", "LIMIT", 0, 0) == [2]
    expect_keys(store, store.nodes)
