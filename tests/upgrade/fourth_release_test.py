"""The shards of 0.4.0 know no indexes, and lack some settings that all shards share."""

import pytest

from harness import Store, wait_until
from harness.marks import shapeless
from upgrade import earlier
from upgrade.versions import await_newest_rules, change_version, may_build, program_of

pytestmark = [may_build, shapeless("the two shards run different versions")]


@pytest.fixture
def old():
    return program_of(earlier.FOURTH_RELEASE)


def test_indexes_wait_for_the_last_shard_and_then_find_old_keys(old, holdfast, cleanup):
    store = cleanup.enter_context(Store(old, (1, 1))).join()
    home, create = store[1][1], ("FT.CREATE", "i", "SCHEMA", "n", "NUMERIC")
    home.connect().must_all([f"HSET {store.key_of(shard)} n 1" for shard in (1, 2)])
    change_version(home, holdfast)
    await_newest_rules(store[1])
    home.await_answer("DBSIZE")
    assert "as soon as all nodes" in home.ask(*create)
    change_version(store[2][1], holdfast)
    home.await_answer(*create)
    store[2][1].await_answer("FT._LIST")
    assert store[2][1].ask("FT.SEARCH", "i", "*", "LIMIT", 0, 0) == [2]


def test_new_settings_do_not_stall_an_old_shard_and_reach_it_later(old, holdfast, cleanup):
    store = cleanup.enter_context(Store(old, (1, 1))).join()
    settings = {"runaway-script-guard": "no", "cross-slot-commands": "split"}
    change_version(store[1][1], holdfast)
    await_newest_rules(store[1])
    store[1][1].connect().must_all([*(("CONFIG", "SET", *setting) for setting in settings.items()), "ACL SETUSER ann"])
    assert "ann" in store[2][1].ask("ACL", "USERS")
    change_version(store[2][1], holdfast)
    for name, value in settings.items():
        wait_until(f"shard 2 has {name}", lambda: store[2][1].ask("CONFIG", "GET", name) == [name, value])
