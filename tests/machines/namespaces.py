"""Runs a test in namespaces of its own, where it may change the network and the mounts."""

import os
import shutil
import subprocess
import sys

import pytest

from harness import ROOT, Process

# When the first process of these namespaces ends, the kernel removes all their processes and networks.
UNSHARE = ["unshare", "--net", "--pid", "--mount-proc", "--kill-child"]
INSIDE = "TEST_IS_IN_NAMESPACES"


def needs(*programs):
    missing = [program for program in programs if not shutil.which(program)]
    return pytest.mark.skipif(bool(missing), reason=f"needs {', '.join(missing)}")


def isolated(test):
    """A decorator that runs a test and its fixtures in a child pytest process, inside new Linux namespaces."""
    def from_outside(request, holdfast, tmp_path):
        unshare = UNSHARE if os.geteuid() == 0 else [*UNSHARE, "--map-root-user"]
        if subprocess.run([*unshare, "true"]).returncode != 0:
            pytest.skip("needs the right to make namespaces")
        words = [*unshare, sys.executable, "-m", "pytest", "-c", ROOT / "tests/pytest.ini", "--timeout=0",
                 f"{request.path}::{test.__name__}", f"--binary={holdfast}", f"--basetemp={tmp_path}"]
        with Process(words, env={**os.environ, INSIDE: "1"}) as inner:
            inner.wait(None)
        if not inner.log().endswith(": 1 passed, 0 failed, 0 skipped\n"):
            pytest.fail(inner.log(), pytrace=False)

    return test if INSIDE in os.environ else from_outside
