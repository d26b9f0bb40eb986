"""Tests `holdfast local` and `holdfast demo`, the two commands that start nodes as child processes."""

import os
import re
import signal
import time
from pathlib import Path

import pytest

from admin.chores import expect
from harness import wait_until
from harness.marks import shapeless

pytestmark = shapeless("the command starts its own nodes")


def printed(local, pattern):
    return re.findall(pattern, local.log())[0]


def process_of(local, id):
    return int(printed(local, rf"node {id} .* process (\d+)"))


class Local:
    @pytest.fixture
    def start(self, holdfast, cleanup, tmp_path):
        def start(*options):
            """Starts `holdfast local`. Returns its process, and a Program that connects to its nodes.

            HOLDFAST_JOIN has an invalid value, so that the nodes fail to start if they inherit the variable.
            """
            local = cleanup.enter_context(holdfast.having(HOLDFAST_JOIN="nonsense").start(
                "local", "--port", 0, "--data", tmp_path / "store", *options))
            local.await_log("Ctrl-C")
            return local, holdfast.having(HOLDFAST_ENDPOINTS=printed(local, r"HOLDFAST_ENDPOINTS=(\S+)"))

        return start

    def test_StoppedAndStartedAgain_HasItsData(self, start, holdfast, tmp_path):
        local, tool = start()
        assert tool.must("put", "k", "v") == "OK\n"
        expect(holdfast.run("local", "--port", 0, "--data", tmp_path / "store"), 1, "another `holdfast local` uses")
        taken = printed(local, r"redis-cli -p (\d+)")
        expect(holdfast.run("local", "--port", taken, "--data", tmp_path / "other"), 1, f"port {taken}")
        assert not (tmp_path / "other").exists()
        local.popen.send_signal(signal.SIGINT)
        local.finish()

        local, tool = start("--password", "p@ss", "--", "--maxmemory", "1gb")
        assert "the data that was in" in local.log()
        url = "redis://:p%40ss@" + printed(local, r"redis://(\S+)")
        assert holdfast.must("get", "k", "--timeout", "1m", "--endpoints", url) == "v"
        assert tool.run("get", "k").returncode == 1
        assert local.stop() == 0

    def test_Killed_LeavesNoServer(self, start):
        def has_ended(id):
            """Tells whether the node has exited: its /proc/PID/cmdline is missing or, for a zombie, empty."""
            try:
                return not Path(f"/proc/{process_of(local, id)}/cmdline").read_bytes()
            except OSError:
                return True

        local, _ = start()
        local.kill()
        wait_until("the servers end", lambda: all(map(has_ended, (1, 2, 3))))

    def test_NodeDies_IsReportedAndTheOthersGoOn(self, start):
        local, tool = start()
        os.kill(process_of(local, 1), signal.SIGKILL)
        local.await_log("Node 1 runs again")
        os.kill(process_of(local, 2), signal.SIGALRM)
        local.await_log("node 2 has failed")
        assert tool.must("put", "k", "v") == "OK\n"
        assert local.stop() == 1

    def test_NodesCannotStart_TheirReasonIsShown(self, holdfast, tmp_path):
        done = holdfast.run("local", "--port", 0, "--data", tmp_path / "store", "--", "--maxmemory", "huge")
        expect(done, 1, "'huge' is not a size")


class Demo:
    PASSED = "demo: 11 of 11 steps passed\n"

    def test_Interrupted_LeavesNothingBehind(self, holdfast, tmp_path):
        for step in range(14):
            with holdfast.having(TMPDIR=tmp_path).start("demo", start_new_session=True) as demo:
                time.sleep(0.005 * 1.5**step)  # varies the delay before the signal, up to a second
                os.killpg(demo.popen.pid, signal.SIGINT)  # as Ctrl-C does
                assert demo.wait() in (-signal.SIGINT, 128 + signal.SIGINT) or self.PASSED in demo.log()
            assert os.listdir(tmp_path) == [], step

    @pytest.mark.long
    def test_RunToItsEnd_PassesAndLeavesNothingBehind(self, holdfast, tmp_path):
        expect(holdfast.having(TMPDIR=tmp_path).run("demo", timeout=None), 0, self.PASSED)
        assert os.listdir(tmp_path) == []

    def test_NoTemporaryFolder_SaysSo(self, holdfast, tmp_path):
        (tmp_path / "file").touch()
        expect(holdfast.having(TMPDIR=tmp_path / "file").run("demo"), 1, "$TMPDIR")
