"""Opens the cold files of earlier releases, and backups that were made from them. See tests/releases/record."""

import shutil

import pytest

from harness import wait_until
from harness.marks import shapeless
from releases.stored import (continue_archive, expect_answers, expect_one_digest, expect_whole_archive, releases_with,
                             serve)
from releases.workload import cold_keys

pytestmark = [shapeless("the servers are arranged as those of the release were"),
              pytest.mark.parametrize("release", releases_with("cold"))]
TIERING = "--data-tiering=yes"


def test_ColdFolderIsOpened_ItsValuesAreReadFromTheFiles(stored):
    (node,) = stored.cluster("cold/one", TIERING)
    for _ in range(2):
        serve(node)
        expect_answers([node], stored.read("cold/one"))
        assert cold_keys(node) > 0
        node.connect().must("RAFT", "SNAPSHOT")
        node.kill()


def test_TieringIsTurnedOffInAColdFolder_AllValuesReturnToMemory(stored):
    (node,) = stored.cluster("cold/one", TIERING)
    serve(node)
    node.await_answer("CONFIG", "SET", "data-tiering", "no")
    wait_until("no value is cold", lambda: cold_keys(node) == 0)
    expect_answers([node], stored.read("cold/one"))


def test_ColdFoldersOfThreeNodes_AgreeAlsoWithANodeThatJoinsAgain(stored):
    cluster = stored.cluster("cold/three", TIERING)
    serve(*cluster)
    expect_answers(cluster, stored.read("cold/three"))
    expect_one_digest(cluster)
    cluster[2].wipe()
    serve(cluster[2])
    expect_answers(cluster, stored.read("cold/three"))
    expect_one_digest(cluster)


@pytest.mark.parametrize("source", ["backup", "archive"])
def test_SavedColdValues_AreRestoredWhole(stored, source):
    expect_answers(stored.restored(stored / "cold" / source), stored.read("cold/one"))


def test_ArchiveOfAColdFolder_IsContinuedWithoutAGap(stored, holdfast, tmp_path):
    archive = shutil.copytree(stored / "cold/archive", tmp_path / "archive")
    cluster = stored.cluster("cold/one", TIERING)
    serve(*cluster)
    continue_archive(cluster.tool, archive, {"upgraded": archive})
    expect_whole_archive(holdfast, archive)
    (node,) = stored.restored(archive)
    assert node.ask("GETDEL", "upgraded") == "v"
    expect_answers([node], stored.read("cold/one"))
