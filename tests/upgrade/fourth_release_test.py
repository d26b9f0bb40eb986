"""Tests upgrading a sharded store from 0.4.0.

That release forwards requests between shards by a different mechanism, so its shards can't run together with shards of
this version.
"""

import pytest

from harness import Store
from harness.marks import shapeless
from upgrade import earlier
from upgrade.versions import await_newest_rules, change_version, may_build, program_of, restart, rules

pytestmark = [may_build, shapeless("the shards run different versions")]


@pytest.fixture
def old():
    return program_of(earlier.FOURTH_RELEASE)


@pytest.fixture
def fifth():
    return program_of(earlier.FIFTH_RELEASE)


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


def expect_refusal(node, holdfast):
    before = node.program
    restart(node, holdfast)
    log = node.finish(code=1)
    assert "0.5.0 first" in log and "all nodes at once" in log
    node.program = before
    node.start()


@pytest.mark.parametrize("shard", [1, 2])
def test_new_node_refuses_and_names_the_two_ways(store, holdfast, shard):
    before = rules(store.nodes)
    expect_refusal(store[shard][1], holdfast)
    expect_keys(store, store.nodes)
    assert rules(store.nodes) == before


def test_way_through_the_fifth_release_is_open_when_all_nodes_have_it(store, fifth, holdfast):
    for node in store.nodes[:-1]:
        change_version(node, fifth)
    expect_refusal(store[1][1], holdfast)
    change_version(store.nodes[-1], fifth)
    await_newest_rules(store.nodes)
    for node in store.nodes:
        change_version(node, holdfast)
    await_newest_rules(store.nodes)
    expect_keys(store, store.nodes)


def test_all_at_once_but_one_node_is_missing_so_the_store_serves_and_can_go_back(store, old, holdfast):
    before, present = rules(store.nodes), store.nodes[:-1]
    restart_at_once(store, holdfast, present)
    expect_keys(store, present)
    assert "as soon as all nodes" in store[1][1].ask("FT.CREATE", "i", "SCHEMA", "n", "NUMERIC")
    restart_at_once(store, old, store.nodes)
    expect_keys(store, store.nodes)
    assert rules(store.nodes) == before


def test_all_at_once_and_then_an_index_finds_the_old_keys(store, holdfast):
    restart_at_once(store, holdfast, store.nodes)
    store[1][1].await_answer("FT.CREATE", "i", "SCHEMA", "n", "NUMERIC")
    await_newest_rules(store.nodes)
    store[2][1].await_answer("FT._LIST")
    assert store[2][1].ask("FT.SEARCH", "i", "*", "LIMIT", 0, 0) == [2]
    expect_keys(store, store.nodes)


@pytest.mark.parametrize("shard", [1, 2])
def test_shard_add_refuses_an_old_node_until_it_is_upgraded(old, holdfast, cleanup, shard):
    store = cleanup.enter_context(Store(old, (3, 1)))
    last = store[shard][1]
    for node in store.nodes:
        if node is not last:
            restart(node, holdfast)
            store.start()
    holdfast.must("wait", "--all", "--endpoints", store[1].endpoints)
    command = ("shard", "add", store[2].endpoints, "--endpoints", store[1].endpoints)
    refused = holdfast.run(*command)
    assert refused.returncode == 1 and f"{last.address} runs 0.4.0" in refused.stderr
    assert [len(node.ask("SHARD", "STATUS")) for node in store.nodes] == [1] * 4
    restart(last, holdfast)
    store.start()
    await_newest_rules(store.nodes)
    holdfast.must(*command)
