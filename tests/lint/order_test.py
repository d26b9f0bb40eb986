"""Tests the order in which scripts/test runs its stages. The scripts that it calls are stubs that record each call."""

import shutil
import subprocess

import pytest

from harness import ROOT
from harness.marks import shapeless

pytestmark = shapeless("no server runs")
TEXT_CHECKS = ["check-docs", "check-format", "check-layers", "lint --no-tidy", "mutants check"]


@pytest.fixture
def run_tier(tmp_path):
    """Returns a function that runs scripts/test in a directory without sources, where each build fails at once."""
    def run(tier, failing=""):
        (tmp_path / "tests").mkdir()
        shutil.copytree(ROOT / "scripts/testing", tmp_path / "scripts/testing")
        shutil.copy(ROOT / "scripts/test", tmp_path / "scripts")
        for name in ("setup", "lint", "check-docs", "check-format", "check-layers", "check-release", "mutants"):
            script = tmp_path / "scripts" / name
            script.write_text(f'#!/bin/sh\necho {name} "$@" >>calls\nexit {int(name == failing)}\n')
            script.chmod(0o755)
        done = subprocess.run([tmp_path / "scripts/test", tier], capture_output=True, text=True)
        return done, (tmp_path / "calls").read_text().splitlines()

    return run


@pytest.mark.parametrize("tier, failing", [("--ci", "lint"), ("--full", "check-docs"), ("--long", "check-format")])
def test_CheckOfTextFails_NothingElseRuns(run_tier, tier, failing):
    done, (first, *others) = run_tier(tier, failing)
    assert (done.returncode, done.stdout.splitlines()[-1]) == (1, "4 passed, 1 failed")
    assert (first, sorted(others)) == ("setup --text-checks", TEXT_CHECKS)


def test_ChecksOfTextPass_TheOtherStagesFollowAndNoneIsRepeated(run_tier):
    done, (_, *checks, setup, last) = run_tier("--ci")
    assert sorted(checks) == TEXT_CHECKS
    assert {"setup", "--tests", "--lint"} <= set(setup.split())
    assert "build the programs: FAILED" in done.stdout
    assert last == "lint --tidy"
