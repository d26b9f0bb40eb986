"""Kills `holdfast backup` and `restore` at many different moments, and checks what they leave behind."""

import contextlib
import itertools
import os
import signal
import subprocess
from pathlib import Path

import pytest

from backup.commands import endpoints, says, shard_option
from harness import HOST, free_port, wait_until
from harness.marks import started_with

pytestmark = started_with(sizes=(1, 1, 1))


@pytest.fixture(autouse=True)
def keys(shape, cleanup):
    """Fills the store with incompressible values, so that `backup` and `restore` run long enough to be killed."""
    shape.connect().must_all([["SET", key, os.urandom(40_000)] for key in range(100)])
    cleanup.enter_context(shape.at_rest())


def is_killed(process, after_s):
    """Kills the process after `after_s` seconds. Returns False if it had already finished."""
    with process, contextlib.suppress(subprocess.TimeoutExpired):
        process.popen.wait(after_s)
    assert process.wait() in (0, -signal.SIGKILL), process.log()
    return process.wait() != 0


def kill_later_and_later(attempt):
    """Calls `attempt(delay)` with growing delays, to spread kills over the whole run of a command.

    `attempt` must start the command, and kill it after the delay. If the command finishes first, `attempt` must return
    False, which ends the series. The series is repeated until at least two kills have hit a running command.
    """
    kills = []

    def series():
        after_s = 0
        while attempt(after_s):
            kills.append(after_s)
            after_s += after_s / 4 + 0.004
        return len(kills) > 1

    wait_until("kills before the command has ended", series)


class KilledTools:
    def test_BackupIsKilled_TheFileIsCompleteOrAbsent(self, tool, shape, holdfast, tmp_path):
        def attempt(after_s):
            backup = holdfast.having(TMPDIR=tmp_path).start("backup", "--force", "file", endpoints(shape))
            was_killed = is_killed(backup, after_s)
            assert not Path("file").exists() or tool.keys_in(None, "file") == 100
            return was_killed

        kill_later_and_later(attempt)
        assert tool.keys_in(None, "file") == 100

    def test_RestoreIsKilled_TheFolderIsCompleteOrRefused(self, tool, shape, holdfast):
        assert says(tool.run("backup", "file", endpoints(shape)), "100 keys")
        node = ("--id=1", f"--cluster=1={HOST}:{free_port()}", *shard_option(shape))
        folders = (Path(f"data-{number}") for number in itertools.count())

        def attempt(after_s):
            folder = next(folders)
            restore = ("restore", "file", *node, "--data", folder)
            if not is_killed(holdfast.start(*restore), after_s):
                return False
            if list(folder.glob("snapshot/*")) and not (folder / "identity").exists():
                server = ("server", *node, f"--listen={HOST}:0", f"--peer-listen={HOST}:0", "--data", folder,
                          *[f"--shard-listen={HOST}:0"] * shape.has_shards)
                assert says(tool.run(*server, code=3), "the file `identity` is missing")
                assert says(tool.run(*restore, code=1), "is not empty")
            return True

        kill_later_and_later(attempt)
