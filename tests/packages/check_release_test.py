"""Tests how scripts/check-release selects its checks and resumes an interrupted run. Stubs replace the slow checks."""

import os
import re
import shutil
import signal
import subprocess

import pytest

from harness import ROOT
from harness.marks import shapeless

pytestmark = shapeless("no server runs")
SCRIPT = ROOT / "scripts/check-release"
# A stub script that records its call. A test sets its behavior through the environment: for example, the stub named
# `fuzz` runs the shell command in $fuzz.
STAND_IN = '#!/bin/bash\nname=${0##*/}\necho "$name" >>build/calls\neval "${!name:-}"\n'


class CheckRelease:
    @pytest.fixture(autouse=True)
    def repository(self, tmp_path):
        self.root = tmp_path
        for name in ("scripts/setup", "scripts/build", "scripts/fuzz", "tests/clients/run"):
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(STAND_IN)
            (self.root / name).chmod(0o755)
        self.script = shutil.copy(SCRIPT, self.root / "scripts")
        (self.root / ".gitignore").write_text("/build/\n")
        (self.root / "build").mkdir()
        self.git("init", "-q")
        self.commit()

    def git(self, *args):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@localhost", *args], cwd=self.root,
                       check=True)

    def commit(self):
        self.git("add", ".")
        self.git("commit", "-q", "--allow-empty", "-m", "a change")

    def check(self, *args, code=0, **behavior):
        """Runs check-release, stores its output in `self.said`, and returns the names of the stubs that it called."""
        calls = self.root / "build/calls"
        calls.write_text("")
        done = subprocess.run([self.script, *args], env=os.environ | behavior, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=120)
        self.said = done.stdout
        assert done.returncode == code, self.said
        return calls.read_text().split()

    def test_PartFails_LaterOnesRunAndOnlyItIsRepeated(self):
        called = self.check("clang", "fuzz", code=1, build="echo $((6 * 7)) errors; false")
        assert called == ["setup", "build", "setup", "fuzz"]
        assert re.search(r"(?s)\n42 errors\n.*\ncheck-release: 1 passed, 1 failed, \d+ not run\n$", self.said)
        assert self.check("clang", "fuzz") == ["setup", "build", "run"]
        assert self.check("clang", "fuzz") == []
        assert "2 passed, 0 failed" in self.said

    def test_NoPartIsNamed_AllAreTried(self):
        self.check(code=1)
        assert " failed, 0 not run\n" in self.said

    def test_ChangedInputOrAgain_RepeatsWhatHasPassed(self):
        self.check("fuzz")
        assert "fuzz" in self.check("fuzz", "--again", code=1, fuzz="false")
        assert "fuzz" in self.check("fuzz")
        (self.root / "README.md").write_text("A sentence.")
        self.commit()
        assert self.check("fuzz") == []
        (self.root / "CMakeLists.txt").write_text("# a change")
        self.commit()
        assert self.check("--list") == []
        assert "0 passed, 0 failed" in self.said
        assert "fuzz" in self.check("fuzz")

    def test_FilesDifferFromTheCommit_NothingIsRecorded(self):
        self.check("fuzz", code=2, fuzz="touch new.cpp")
        assert self.check("fuzz", code=2) == []
        (self.root / "new.cpp").unlink()
        assert "fuzz" in self.check("fuzz")

    def test_UnknownPart_IsRefusedBeforeAnyRuns(self):
        assert self.check("fuzz", "fuss", code=2) == []
        assert "no part 'fuss'" in self.said

    def test_Interrupted_EndsThePartAndResumesThere(self):
        os.mkfifo(self.root / "build/alive")
        behavior = {"fuzz": "exec sleep 600 >build/alive"}
        with subprocess.Popen([self.script, "clang", "fuzz"], env=os.environ | behavior,
                              stdout=subprocess.DEVNULL) as process, open(self.root / "build/alive") as alive:
            process.terminate()
            assert alive.read() == ""  # end of file shows that the stub has exited
        assert process.returncode == 128 + signal.SIGTERM
        assert self.check("clang", "fuzz") == ["setup", "fuzz"]
