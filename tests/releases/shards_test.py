"""Tests with the sharded stores that were recorded for each release. tests/releases/record describes them."""

import json
import shutil

import pytest

from harness import wait_until
from harness.marks import shapeless
from releases.stored import continue_archive, expect_answers, expect_whole_archive, fields, opened, releases_with
from releases.workload import MOVING, PHASES, TAGS, move_entries

pytestmark = [shapeless("the servers are arranged as those of the release were"),
              pytest.mark.parametrize("release", releases_with("shards"))]
HALVES = {1: set(range(8192)), 2: set(range(8192, 16384))}


@pytest.fixture
def archive(stored, tmp_path):
    return shutil.copytree(stored / "shards/archive", tmp_path / "archive")


def expect_whole(store, answers, slots=HALVES):
    assert store.slots() == slots
    expect_answers(store.nodes, answers)
    for node in store.nodes:
        state = fields(node.ask("IMPORT", "STATUS"))
        assert (state["phase"], len(state["masters"])) == ("switched", 2)
        for tag in TAGS:
            _, [(_, entry)] = node.connect().must_all(
                [f"SET {tag}config:color {node.port}", f"XREVRANGE {tag}changes + - COUNT 1"])
            assert str(node.port) in entry


def expect_restored(store, answers):
    """Checks the recorded replies. Skips the revisions of change feeds, because a restore adds an event to a feed."""
    changed = [["REVISION", f"{tag}changes"] for tag in TAGS]
    expect_whole(store, [answer for answer in answers if answer[0] not in changed])


def test_folders_open_whole_and_take_writes(stored):
    expect_whole(opened(stored.store("shards/settled")), stored.read("shards/settled"))


@pytest.mark.parametrize("shard", [1, 2])
def test_one_shard_starts_alone_and_serves_its_keys(stored, shard):
    (node,) = stored.store("shards/settled")[shard]
    key = f"{TAGS[shard - 1]}counter"
    node.start()
    node.await_answer("GET", key)
    before = int(node.ask("GET", key))
    assert node.ask("INCR", key) == before + 1
    assert node.status()["rules"] >= 9


@pytest.mark.parametrize("phase", PHASES)
def test_move_that_was_under_way_ends_by_itself(stored, phase):
    def has_ended():
        rows = [fields(row) for node in store.nodes for row in node.ask("SHARD", "MOVES")]
        return not any(row["coming"] or row["sending"] or row["lost_slots"] for row in rows)

    store = stored.store(f"shards/{phase}")
    assert move_entries(store) == PHASES[phase]
    opened(store)
    wait_until("the end of the move", has_ended)
    expect_whole(store, stored.read("shards/moved"), {1: HALVES[1] - set(MOVING), 2: HALVES[2] | set(MOVING)})


def test_backup_is_verified_and_restored_whole(stored, holdfast):
    parts = json.loads(holdfast.must("verify", stored / "shards/backup", "--json"))["shards"]
    assert [part["keys"] > 10 for part in parts] == [True, True]
    expect_restored(stored.restored_store(stored / "shards/backup"), stored.read("shards/settled"))


def test_archive_is_verified_and_restored_to_a_time(stored, archive, holdfast):
    expect_whole_archive(holdfast, archive, shards=2)
    until = f"--until=@{stored.read('shards/moment')['unix_ms']}"
    expect_restored(stored.restored_store(archive, until), stored.read("shards/archived"))


def test_archive_is_continued_without_a_gap(stored, archive, holdfast):
    writes = {f"{TAGS[0]}upgraded": archive, f"{TAGS[1]}upgraded": archive / "shard-2"}
    continue_archive(opened(stored.store("shards/settled")).tool, archive, writes)
    expect_whole_archive(holdfast, archive, shards=2)
    store = stored.restored_store(archive)
    assert [store[1][1].ask("GETDEL", key) for key in writes] == ["v", "v"]
    expect_restored(store, stored.read("shards/settled"))
