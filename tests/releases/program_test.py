"""Tests how `holdfast` reports versions and formats."""

import re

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
