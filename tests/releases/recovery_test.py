"""Opens stores that an earlier release recorded after the loss of a shard. tests/releases/record describes them."""

import json

import pytest

from harness import free_port
from harness.marks import shapeless
from releases.stored import expect_answers, opened, releases_with
from releases.workload import TAGS

pytestmark = [shapeless("the servers are arranged as those of the release were"),
              pytest.mark.parametrize("release", releases_with("recovery"))]


def test_shard_that_was_put_back_stays_stopped(stored):
    (node,) = stored.cluster("recovery/stopped")
    node.ports["shard"] = free_port()
    node.start("--shard=2")
    node.await_answer("SCRIPT", "EXISTS", "none")
    assert "put back" in node.ask("GET", f"{TAGS[1]}counter")


def test_folders_after_a_replacement_open_whole_and_take_writes(stored):
    store = opened(stored.store("recovery/replaced"))
    expect_answers(store.nodes, stored.read("recovery/replaced"))
    for node in store.nodes:
        node.connect().must_all([f"SET {tag}upgraded v" for tag in TAGS])


@pytest.mark.parametrize("source", ["backup", "archive"])
def test_state_after_a_replacement_is_restored(stored, source):
    """Checks all recorded replies except the revisions of change feeds, which a restore changes by adding an event."""
    changed = [["REVISION", f"{tag}changes"] for tag in TAGS]
    expect_answers(stored.restored_store(stored / "recovery" / source).nodes,
                   [answer for answer in stored.read("recovery/replaced") if answer[0] not in changed])


def test_archive_names_the_shards_of_its_gaps(stored, holdfast):
    gaps = json.loads(holdfast.must("verify", stored / "recovery/archive", "--json"))["gaps"]
    assert {shard for gap in gaps for shard in gap["shards"]} == {1, 2}


def test_partial_backup_is_restored_only_on_request(stored, holdfast, tmp_path):
    assert holdfast.run("restore", stored / "recovery/partial", "--id=1", f"--data={tmp_path}/data").returncode == 1
    (node,) = stored.restored(stored / "recovery/partial", "--partial")
    assert [node.ask("GET", f"{tag}counter") for tag in TAGS] == [None, "1"]
