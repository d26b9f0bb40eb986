"""Tests how `holdfast` reports versions, and that the commands of the first release still work."""

import re
import shutil

from harness import Program
from harness.marks import shapeless

pytestmark = shapeless("no server runs")


def test_version_names_the_commit_and_the_formats(holdfast):
    assert re.search(r"^holdfast \d+\.\d+\.\d+\ncommit: ([0-9a-f]{7,}(-modified)?|unknown)\n"
                     r"data folder formats: 2 to \d+\n(.+\n)+rules: 1 to \d+\n", holdfast.run("--version").stdout)


def test_backup_of_a_newer_format_is_not_called_damaged(holdfast, tmp_path):
    (tmp_path / "backup").write_bytes(b"HOLDSNAP\x63\0\0\0" + bytes(range(200)))
    refused = holdfast.run("verify", tmp_path / "backup")
    assert refused.returncode == 1
    assert "newer version of Holdfast" in refused.stderr
    assert "damaged" not in refused.stderr


def test_sim_runs_a_scenario_by_its_name(holdfast):
    assert "InitialElection" in holdfast.run("sim", "--list").stdout
    passed = holdfast.run("sim", "--scenario=InitialElection", "--seed=3")
    assert passed.returncode == 0
    assert "InitialElection passed with seed 3" in passed.stdout
    assert holdfast.run("sim", "--scenario=Unknown").returncode == 2


def test_check_of_a_missing_file_has_the_exit_code_of_the_first_release(holdfast, tmp_path):
    refused = holdfast.run("check", tmp_path / "missing")
    assert refused.returncode == 3
    assert str(tmp_path / "missing") in refused.stderr


def test_sim_without_the_lab_says_how_to_get_it(holdfast, tmp_path):
    alone = Program(shutil.copy(holdfast, tmp_path))
    refused = alone.having(PATH=tmp_path).run("sim")
    assert refused.returncode == 2
    assert "scripts/build release holdfast-lab" in refused.stderr
    assert alone.having(PATH=holdfast.path.parent).run("sim", "--list").returncode == 0
