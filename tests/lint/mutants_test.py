"""Tests scripts/mutants, which plants bugs in the code, on a small source tree that defines one such bug."""

import shutil
import subprocess

import pytest

from harness import ROOT
from harness.marks import shapeless

pytestmark = shapeless("no server runs")
SOURCE = "bool grants() {\n  return is_free &&\n         is_current;\n}\n"
EDIT = "[[any-vote]]\nfile = 'raft/vote.cpp'\ntext = 'is_free && is_current'\n"
MUTANT = EDIT + "append = '|| PLANTED'\n"


@pytest.fixture
def mutants(tmp_path):
    (tmp_path / "scripts").mkdir()
    shutil.copy(ROOT / "scripts/mutants", tmp_path / "scripts")

    def run(*args, source=SOURCE, table=MUTANT):
        files = {"lab/commands/planted_bugs.hpp": '{"any-vote", "each vote is granted"},',
                 "src/raft/vote.cpp": source, "lab/mutants/raft.toml": table}
        for name, text in files.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(text)
        return subprocess.run(["scripts/mutants", *args], cwd=tmp_path, capture_output=True, text=True)

    return run


@pytest.mark.parametrize("action, expected", [
    ("append = '|| PLANTED'", 'is_free && is_current || planted(Bug("any-vote"))'),
    ("prepend = 'PLANTED ||'", 'planted(Bug("any-vote")) || is_free && is_current'),
    ("replace = 'PLANTED'", 'planted(Bug("any-vote"))'),
], ids=["append", "prepend", "replace"])
def test_Apply_ChangesOnlyTheCopyAndKeepsItsLineNumbers(mutants, tmp_path, action, expected):
    assert mutants("apply", "build", table=EDIT + action).returncode == 0
    copy = (tmp_path / "build/mutated/src/raft/vote.cpp").read_text().split("#line 1\n")[1]
    assert "".join(f"return {expected};".split()) in "".join(copy.split())
    assert copy.count("\n") == SOURCE.count("\n")
    assert (tmp_path / "src/raft/vote.cpp").read_text() == SOURCE


def test_ApplyAgain_KeepsUnchangedFilesAndRemovesDeletedOnes(mutants, tmp_path):
    mutants("apply", "build")
    folder = tmp_path / "build/mutated/src/raft"
    written = (folder / "vote.cpp").stat().st_mtime_ns
    (folder / "deleted.cpp").touch()
    assert mutants("apply", "build").returncode == 0
    assert {file.name: file.stat().st_mtime_ns for file in folder.iterdir()} == {"vote.cpp": written}


@pytest.mark.parametrize("change, message", [
    ({"source": SOURCE.replace("is_free", "may_vote")}, "any-vote: src/raft/vote.cpp contains this text 0 times"),
    ({"source": 2 * SOURCE}, "contains this text 2 times"),
    ({"table": MUTANT.replace("vote.cpp", "moved.cpp")}, "src/raft/moved.cpp does not exist"),
    ({"table": MUTANT.replace("any-vote", "other")}, "has no bug of this name"),
    ({"table": ""}, "no mutant for any-vote"),
    ({"table": EDIT}, "one of prepend, replace, append"),
    ({"table": 2 * (EDIT + "replace = 'PLANTED'\n")}, "overlap"),
    ({"table": "[[any-vote"}, "lab/mutants/raft.toml: "),
])
def test_MutantDoesNotApply_TheCheckFailsAndSaysWhy(mutants, change, message):
    done = mutants("check", **change)
    assert done.returncode == 1
    assert message in done.stderr
