"""Tests this version against the stored data of all releases, and against the manual of the last one.

tests/releases/record describes the recorded files.
"""

import json
import shutil

import pytest

from harness import wait_until
from harness.marks import shapeless
from releases import offers
from releases.stored import (RELEASES, continue_archive, expect_answers, expect_one_digest, expect_whole_archive,
                             fields, files_in, releases_with, serve)

as_recorded = shapeless("the servers are arranged as those of the release were")


@shapeless("the names are those of a cluster and of a store with shards")
def test_names_in_the_manual_of_the_last_release_are_all_there(holdfast):
    assert sorted(set(offers.PROMISED.read_text().splitlines()) - offers.offered(holdfast)) == []


@pytest.mark.parametrize("release, backup, answers", [
    *((release, "backup", "one") for release in RELEASES),
    *((release, "shards/backup", "shards/settled") for release in releases_with("shards"))])
def test_backup_is_exported_with_values_and_expiries(stored, backup, answers, shape, holdfast, tmp_path):
    (tmp_path / "commands").write_bytes(holdfast.must("export", stored / backup, binary=True))
    shape.tool.must("import", tmp_path / "commands")
    shape.await_move()
    expect_answers([shape.entry], [answer for answer in stored.read(answers)
                                   if answer[0][0] in ("DBSIZE", "MGET", "PEXPIRETIME") and len(answer[0]) <= 2])


@as_recorded
@pytest.mark.parametrize("release", RELEASES)
class EachRelease:
    def test_folder_of_one_node_opens_whole_and_takes_writes(self, stored):
        cluster = stored.cluster("one")
        for value in ("first start", "second start"):
            serve(*cluster)
            expect_answers(cluster, stored.read("one"))
            assert cluster[1].ask("SET", "undecided", value) == "OK"
            cluster.kill()

    def test_old_leader_starts_last_and_its_uncommitted_write_is_dropped(self, stored):
        cluster = stored.cluster("three")
        serve(cluster[2], cluster[3])
        serve(cluster[1])
        expect_answers(cluster, [*stored.read("three"), [["GET", "undecided"], "$3\r\nold\r\n"]])
        expect_one_digest(cluster)

    def test_only_a_quorum_starts_and_serves_by_the_rules_of_the_last_release(self, stored):
        _, *quorum = stored.cluster("three")
        serve(*quorum)
        expect_answers(quorum, stored.read("three"))
        assert quorum[0].ask("JSON.SET", "document", "$", "[1]") == "OK"
        assert quorum[0].status()["rules"] >= 9

    def test_old_leader_is_elected_again_and_its_uncommitted_write_is_committed(self, stored):
        cluster = stored.cluster("three")
        serve(cluster[1], cluster[2])
        serve(cluster[3])
        expect_answers(cluster, [*stored.read("three"), [["GET", "undecided"], "$3\r\nnew\r\n"]])
        expect_one_digest(cluster)

    def test_node_that_loses_its_disk_afterwards_joins_again(self, stored):
        cluster = stored.cluster("three")
        serve(*cluster)
        cluster[2].wipe()
        serve(cluster[2])
        expect_answers(cluster, stored.read("three"))
        expect_one_digest(cluster)

    def test_backup_is_verified(self, stored, holdfast):
        summary = json.loads(holdfast.must("verify", stored / "backup", "--json"))
        assert summary["sessions"] == len({question[1] for question, _ in stored.read("one") if question[0] == "ONCE"})
        assert summary["keys"] > 40

    def test_backup_is_restored_whole(self, stored):
        (node,) = stored.restored(stored / "backup")
        expect_answers([node], stored.read("one"))
        assert node.ask("SET", "first write", "v") == "OK"
        assert 2**40 < node.ask("REVISION", "first write") < 10**14

    def test_log_is_printed_and_stays_as_it_is(self, stored, holdfast):
        cluster = stored.cluster("three")
        before = files_in(cluster.folder)
        printed = holdfast.must("log", cluster[1].data)
        assert '"SET" "undecided" "new"' in printed
        assert "(becomes a voter)" in printed
        assert files_in(cluster.folder) == before


def expect_feed_and_import(cluster):
    state = fields(cluster[1].ask("IMPORT", "STATUS"))
    assert (state["phase"], len(state["replication-id"])) == ("switched", 40)
    _, [(number, entry)] = cluster[1].connect(db=1).must_all(
        ["SET config:later value", "XREVRANGE changes + - COUNT 1"])
    assert int(number.split("-")[0]) > 3
    assert {"config:later", "value"} <= set(entry[1::2])


@as_recorded
@pytest.mark.parametrize("release", releases_with("archive"))
class SinceThirdRelease:
    """Tests what the third release added: archives, change feeds, caches and `holdfast import --follow`."""

    @pytest.fixture
    def archive(self, stored, tmp_path):
        return shutil.copytree(stored / "archive", tmp_path / "archive")

    def test_feed_goes_on_and_import_stays_switched_over(self, stored):
        cluster = stored.cluster("three")
        serve(*cluster)
        expect_feed_and_import(cluster)
        expect_feed_and_import(stored.restored(stored / "backup"))

    def test_archive_is_verified_and_searched_and_stays_as_it_is(self, stored, archive, holdfast):
        before = files_in(archive)
        expect_whole_archive(holdfast, archive)
        assert f"--until {stored.read('moment')['index']} " in holdfast.must("log", archive, "--command=FLUSHALL")
        assert files_in(archive) == before

    def test_archive_is_restored_to_an_index_and_to_a_time(self, stored, archive):
        moment = stored.read("moment")
        for until in (moment["index"], f"@{moment['unix_ms']}"):
            cluster = stored.restored(archive, f"--until={until}")
            expect_answers(cluster, stored.read("archived"))
            expect_feed_and_import(cluster)

    def test_archive_is_continued_without_a_gap_and_keeps_its_moments(self, stored, archive, holdfast):
        cluster = stored.cluster("archived")
        serve(*cluster)
        continue_archive(cluster.tool, archive, {"upgraded": archive})
        expect_whole_archive(holdfast, archive)
        assert sorted(stored.restored(archive)[1].ask("KEYS", "*")) == ["unarchived", "upgraded"]
        expect_answers(stored.restored(archive, f"--until={stored.read('moment')['index']}"), stored.read("archived"))


@as_recorded
@pytest.mark.parametrize("release", releases_with("restored"))
class SinceFourthRelease:
    """Tests what the fourth release added to the stored data.

    A restored store never reuses a revision number, and a store records where its imports and settings came from.
    """

    def test_restored_folder_keeps_its_numbers(self, stored):
        (node,) = stored.cluster("restored")
        serve(node)
        expect_answers([node], stored.read("restored"))
        assert node.ask("SET", "next", "v") == "OK"
        assert node.ask("REVISION", "next") == node.ask("REVISION", "renumbered") + 1 > 2**40

    def test_earlier_import_is_remembered(self, stored):
        cluster = stored.cluster("three")
        serve(*cluster)
        for node in cluster:
            assert len(fields(node.ask("IMPORT", "STATUS"))["earlier-sources"]) == 1

    def test_declared_setting_ends_when_no_node_has_its_flag(self, stored):
        """The recorded nodes ran with --notify-keyspace-events. Without the flag, the default must apply again.

        This works only if the stored data says that the value came from a flag, because a value from CONFIG SET
        persists.
        """
        cluster = stored.cluster("three")
        serve(*cluster)
        wait_until("the default", lambda: cluster[2].ask("CONFIG", "GET", "notify-keyspace-events")[1] == "")


@as_recorded
@pytest.mark.parametrize("release", releases_with("refilled"))
class SinceFifthRelease:
    """Tests what the fifth release added: restores into a running store, log file reuse, and --target-database."""

    def test_folder_of_a_restore_into_a_running_node_opens_whole(self, stored):
        (node,) = stored.cluster("refilled")
        serve(node)
        expect_answers([node], stored.read("refilled"))
        assert node.ask("SET", "next", "v") == "OK"
        assert 2**40 < node.ask("REVISION", "next") < 10**14

    def test_old_records_of_a_reused_log_file_are_ignored(self, stored):
        (node,) = stored.cluster("reused")
        serve(node)
        expect_answers([node], stored.read("reused"))

    def test_import_keeps_its_target_and_its_examples(self, stored):
        cluster = stored.cluster("three")
        serve(*cluster)
        for node in [*cluster, *stored.restored(stored / "backup")]:
            state = fields(node.ask("IMPORT", "STATUS"))
            assert [state[name] for name in ("into-database", "spanning-splittable", "spanning-atomic")] == [
                2, "MSET", "RENAME"]


@as_recorded
@pytest.mark.parametrize("release", ["4d25288"])
class FirstRelease:
    def test_backup_of_a_folder_does_not_convert_it(self, stored, holdfast):
        cluster = stored.cluster("one")
        before = files_in(cluster.folder)
        refused = holdfast.run("backup", cluster.folder / "backup", f"--data={cluster[1].data}")
        assert refused.returncode == 1
        assert "Start `holdfast server` once" in refused.stderr
        assert files_in(cluster.folder) == before

    def test_log_that_is_a_link_to_another_place_stays_there(self, stored):
        cluster = stored.cluster("one")
        log = cluster[1].data / "log"
        log.symlink_to(log.rename(cluster.folder / "elsewhere"))
        serve(*cluster)
        expect_answers(cluster, stored.read("one"))
        assert log.is_symlink()
        assert "converting segment 2 of" in cluster[1].log()
