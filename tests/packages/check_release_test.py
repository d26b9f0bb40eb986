#!/usr/bin/python3 -B
"""Tests how scripts/check-release chooses and resumes its parts. Stand-ins replace the slow checks."""

import os
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

SCRIPT = Path(__file__).resolve().parents[2] / "scripts/check-release"
# It notes its call, and executes the shell command in the variable with its own name.
STAND_IN = '#!/bin/bash\nname=${0##*/}\necho "$name" >>build/calls\neval "${!name:-}"\n'


class CheckRelease(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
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
        """Returns the stand-ins that were called. `self.said` gets the output."""
        calls = self.root / "build/calls"
        calls.write_text("")
        done = subprocess.run([self.script, *args], env=os.environ | behavior, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=120)
        self.said = done.stdout
        self.assertEqual(done.returncode, code, self.said)
        return calls.read_text().split()

    def test_PartFails_LaterOnesRunAndOnlyItIsRepeated(self):
        self.assertEqual(self.check("clang", "fuzz", code=1, build="echo $((6 * 7)) errors; false"),
                         ["setup", "build", "setup", "fuzz"])
        self.assertRegex(self.said, r"(?s)\n42 errors\n.*\ncheck-release: 1 passed, 1 failed, \d+ not run\n$")
        self.assertEqual(self.check("clang", "fuzz"), ["setup", "build", "run"])
        self.assertEqual(self.check("clang", "fuzz"), [])
        self.assertIn("2 passed, 0 failed", self.said)

    def test_NoPartIsNamed_AllAreTried(self):
        self.check(code=1)
        self.assertIn(" failed, 0 not run\n", self.said)

    def test_AnotherCommitOrAgain_RepeatsWhatHasPassed(self):
        self.check("fuzz")
        self.assertIn("fuzz", self.check("fuzz", "--again", code=1, fuzz="false"))
        self.assertIn("fuzz", self.check("fuzz"))
        self.commit()
        self.assertEqual(self.check("--list"), [])
        self.assertIn("0 passed, 0 failed", self.said)
        self.assertIn("fuzz", self.check("fuzz"))

    def test_FilesDifferFromTheCommit_NothingIsRecorded(self):
        self.check("fuzz", code=2, fuzz="touch new.cpp")
        self.assertEqual(self.check("fuzz", code=2), [])
        (self.root / "new.cpp").unlink()
        self.assertIn("fuzz", self.check("fuzz"))

    def test_UnknownPart_IsRefusedBeforeAnyRuns(self):
        self.assertEqual(self.check("fuzz", "fuss", code=2), [])
        self.assertIn("no part 'fuss'", self.said)

    def test_Interrupted_EndsThePartAndResumesThere(self):
        os.mkfifo(self.root / "build/alive")
        behavior = {"fuzz": "exec sleep 600 >build/alive"}
        with subprocess.Popen([self.script, "clang", "fuzz"], env=os.environ | behavior,
                              stdout=subprocess.DEVNULL) as process, open(self.root / "build/alive") as alive:
            process.terminate()
            self.assertEqual(alive.read(), "")  # the pipe ends with the stand-in
        self.assertEqual(process.returncode, 128 + signal.SIGTERM)
        self.assertEqual(self.check("clang", "fuzz"), ["setup", "fuzz"])


if __name__ == "__main__":
    unittest.main()
