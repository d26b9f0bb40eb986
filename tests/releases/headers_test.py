"""Tests that a program written for the headers of an earlier release compiles with the current headers."""

import subprocess

import pytest

from harness import ROOT
from harness.marks import shapeless
from releases import headers
from releases.stored import HERE, releases_with


@shapeless("no server runs")
@pytest.mark.parametrize("release", releases_with("headers.txt"))
def test_program_with_all_public_names_compiles(release, tmp_path):
    headers.install(ROOT, tmp_path)
    done = subprocess.run(["c++", "-std=c++23", "-fsyntax-only", "-w", f"-I{tmp_path}", "-xc++",
                           HERE / release / "headers.txt"], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
