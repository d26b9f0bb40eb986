"""Tests which files scripts/lint gives to which linter. No linter runs."""

import shutil
import subprocess

import pytest

from harness import ROOT
from harness.marks import shapeless

pytestmark = shapeless("no server runs")
SCRIPTS = ROOT / "scripts"


class Selection:
    """Each test gets a new Git repository without commits. It contains a git-ignored copy of scripts/."""

    @pytest.fixture(autouse=True)
    def repository(self, tmp_path):
        self.root = tmp_path
        subprocess.run(["git", "init", "-q", self.root], check=True)
        shutil.copytree(SCRIPTS, self.root / "scripts", ignore=shutil.ignore_patterns("node_modules"))
        self.write({".gitignore": "/scripts/\n/build/\n"})
        self.exempt()

    def write(self, files):
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)

    def exempt(self, *names):
        self.write({"scripts/linters/exempt.txt": "\n".join(["# A comment.", *names])})

    def lint(self, *args, folder="."):
        return subprocess.run([self.root / "scripts/lint", "--list", *args], cwd=self.root / folder,
                              capture_output=True, text=True)

    def chosen(self, *args, **options):
        done = self.lint(*args, **options)
        assert done.returncode == 0, done.stderr
        return dict(line.split(": ") for line in done.stdout.splitlines())

    def test_FileEnding_ChoosesTheLinters(self):
        wanted = {"a.cpp": "clang-tidy", "a.hpp": "clang-tidy", "tests/a.cpp": "clang-tidy", "a.py": "flake8 mypy",
                  "tests/a.py": "flake8", "a b.sh": "shellcheck", "a.js": "eslint", "a.mjs": "eslint"}
        self.write(dict.fromkeys([*wanted, "a.md", "build/a.cpp"], ""))
        assert self.chosen() == wanted

    def test_NoFileEnding_FirstLineChoosesTheLinters(self):
        self.write({"a": "#!/usr/bin/env bash\n", "b": "#!/bin/sh -e\n", "c": "#!/usr/bin/python3 -B\n",
                    "d": "#!/usr/bin/env node\n", "e": "#!/usr/bin/fish\n", "f": "text\n#!/bin/sh\n"})
        assert self.chosen() == {"a": "shellcheck", "b": "shellcheck", "c": "flake8 mypy", "d": "eslint"}

    def test_ExemptFile_IsLeftOutEvenIfNamed(self):
        self.write({"old.cpp": "", "new/old.cpp": ""})
        self.exempt("old.cpp")
        assert list(self.chosen()) == ["new/old.cpp"]
        assert self.chosen("old.cpp") == {}

    def test_Paths_CountFromTheCurrentFolder(self):
        self.write(dict.fromkeys(["src/kv/a.cpp", "src/kv2/a.cpp", "src/b.cpp", "src/c.cpp"], ""))
        assert list(self.chosen("kv", "b.cpp", folder="src")) == ["src/b.cpp", "src/kv/a.cpp"]

    def test_TidyAndNoTidy_DivideTheFiles(self):
        self.write(dict.fromkeys(["a.cpp", "a.js", "a.py", "a.sh"], ""))
        assert list(self.chosen("--tidy")) == ["a.cpp"]
        assert list(self.chosen("--no-tidy")) == ["a.js", "a.py", "a.sh"]

    def test_MissingFileOrWrongOption_IsAnError(self):
        runs = {name: self.lint(name) for name in ("typo.cpp", "..", "--fix")}
        self.exempt("moved.cpp")
        runs["moved.cpp"] = self.lint()
        for name, done in runs.items():
            assert done.returncode == 2
            assert name in done.stderr
