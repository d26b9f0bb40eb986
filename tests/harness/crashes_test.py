"""Tests that a test fails if one of its servers crashes, even if all its assertions hold."""

import subprocess
import sys

import pytest

from harness import ROOT
from harness.marks import shapeless

TESTS = '''
import os
import signal

import pytest

from harness import Cluster

pytestmark = pytest.mark.shapeless("it needs a follower")


@pytest.fixture
def cluster(holdfast):
    with Cluster(holdfast) as made:
        made.followers()[0].wrapper = ["sh", "-c", 'echo "CHECK failed: planted"; exec "$@"', "sh"]
        yield made
        assert made.leader().ask("SET", "k", "v") == "OK"


def end(node, how):
    node.popen.send_signal(how)
    os.waitid(os.P_PID, node.popen.pid, os.WEXITED | os.WNOWAIT)


def test_aborts(cluster):
    end(cluster.followers()[-1], signal.SIGABRT)


def test_exits_and_is_started_again(cluster):
    follower = cluster.followers()[-1]
    end(follower, signal.SIGKILL)
    follower.start()


def test_logs_a_bug(cluster):
    follower = next(node for node in cluster if node.wrapper)
    follower.kill()
    cluster.start()


def test_is_killed_by_the_test(cluster):
    cluster.followers()[-1].kill()
'''


@shapeless("it runs other tests")
def test_FollowerCrashesUnnoticed_TheTestFails(holdfast, tmp_path):
    (tmp_path / "planted_test.py").write_text(TESTS)
    done = subprocess.run([sys.executable, "-m", "pytest", "-p", "harness.plugin", f"--binary={holdfast}", "-rE",
                           f"--basetemp={tmp_path}/base", tmp_path], cwd=ROOT / "tests", capture_output=True, text=True)
    assert done.returncode == pytest.ExitCode.TESTS_FAILED
    assert done.stdout.endswith("tests: 1 passed, 3 failed, 0 skipped\n"), done.stdout
    for finding in ("has crashed with SIGABRT", "has ended by itself, with exit code -9", "CHECK failed: planted"):
        assert finding in done.stdout
