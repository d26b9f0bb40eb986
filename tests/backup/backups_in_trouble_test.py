"""Tests failures that happen while `holdfast backup` fetches a snapshot from a node."""

import os
import re
from pathlib import Path

import pytest

from backup.commands import do, endpoints, kill
from backup.lines import Lines
from harness.marks import PLAIN, WITH_SHARDS, not_in

NO_FOLDER = {"TMPDIR": "missing"}
streams = not_in(*WITH_SHARDS, reason="a backup of shards needs a temporary folder")
needs_another_node = not_in("single", reason="there is no other node")


@pytest.fixture
def lines(new_shape, cleanup):
    """Starts a store with 80 keys of 100 kB, and returns the proxies in front of it.

    All keys are at `shape.cluster`, and no slots move.
    """
    shape = new_shape()
    made = cleanup.enter_context(Lines(shape))
    shape.start()
    shape.connect().must_all([["SET", key, os.urandom(100_000)] for key in range(80)])
    shape.await_move()
    cleanup.enter_context(shape.at_rest())
    return made


def replace_snapshot(node):
    do(node.connect(), *["INCR later", "RAFT SNAPSHOT"] * 3)


def snapshots_of(node):
    return sorted((node.data / "snapshot").iterdir())


class HangingDisk:
    @pytest.mark.long
    @needs_another_node
    def test_SnapshotIsNeverWritten_AnotherNodeGivesTheBackup(self, tool, new_shape, faulty, faults):
        shape = new_shape()
        for node in shape.cluster:
            node.program = faulty
        shape.start()
        do(shape.connect(), "SET k v")
        faults["hang"] = 1
        # The first node that is asked for a snapshot hangs. The tool must move on to another node after the short
        # timeout that it uses for first attempts, and not wait for its full timeout of an hour.
        done = tool.run("backup", "file", endpoints(shape))
        assert faults["hang"] == 0
        asked = re.findall(r"fetching a snapshot from node \d at (\S+)", done.stderr)
        assert sum(node.address in asked for node in shape.cluster) > 1
        assert tool.keys_in(None, "file") == 1


class BackupsInTrouble:
    def test_NodeMakesNewSnapshotsMeanwhile_TheFirstOneArrivesAndIsThenRemoved(self, tool, lines):
        line = lines.endpoints((10_000, replace_snapshot), (1_000_000, replace_snapshot))
        assert tool.keys_in(tool.run("backup", "-", line).stdout) == 80
        oldest = snapshots_of(lines.sender)[0]
        replace_snapshot(lines.sender)
        assert not oldest.exists()

    @streams
    def test_NoTemporaryFolder_StreamsAndContinuesOnANewConnection(self, tool, lines):
        line = lines.endpoints((3_000_000, lambda node: replace_snapshot(node) or True))
        done = tool.run("backup", "-", line, env=NO_FOLDER)
        assert "to continue after" in done.stderr
        assert tool.keys_in(done.stdout) == 80
        kill(lines.shape)
        assert tool.keys_in(tool.run("backup", "-", "--data", lines.sender.data, env=NO_FOLDER).stdout) == 81

    @not_in(*PLAIN, reason="the backup of one cluster needs no temporary folder")
    def test_NoTemporaryFolderForShards_NothingIsWritten(self, tool, shape):
        done = tool.run("backup", "-", endpoints(shape), env=NO_FOLDER, code=1)
        assert done.stdout == b""
        assert "temporary" in done.stderr

    @streams
    def test_SnapshotIsDamagedOnTheNode_NoStreamLooksComplete(self, tool, lines):
        def damage(node):
            if lines.shape.is_cold:  # most values are in cold files, and each has 100 kB
                places = [(path, at) for path in node.data.glob("cold/*")
                          for at in range(0, path.stat().st_size, 50_000)]
            else:
                places = [(snapshots_of(node)[-1], 7_000_000)]
            for path, at in places:
                with open(path, "r+b") as file:
                    file.seek(at)
                    file.write(b"damaged")

        # Damage to all cold files takes effect at once, so it must wait until the output has begun.
        sent_bytes = 2_000_000 if lines.shape.is_cold else 10_000
        done = tool.run("backup", "-", lines.endpoints((sent_bytes, damage)), code=1, env=NO_FOLDER)
        assert "cut off" in done.stderr
        assert b"damaged" not in done.stdout
        tool.run("verify", "-", input=done.stdout, code=3)

    @needs_another_node
    def test_NodeHangsWhileItSends_AnotherOneGivesTheBackup(self, tool, lines):
        done = tool.run("backup", "-", lines.endpoints((10_000, lambda node: node.suspend())))
        assert tool.keys_in(done.stdout) == 80
        assert "it hangs" in done.stderr

    def test_SecondBackupToTheSameFile_IsRefusedWhileTheFirstRuns(self, tool, lines):
        second = []
        again = ("backup", "file", "--force", endpoints(lines.shape))
        tool.run("backup", "file", lines.endpoints((100_000, lambda _: second.append(tool.run(*again, code=None)))))
        assert (second[0].returncode, "another" in second[0].stderr) == (1, True)
        good = Path("file").read_bytes()
        assert tool.keys_in(good) == 80
        kill(lines.shape)
        tool.run(*again, code=1)
        assert Path("file").read_bytes() == good
        assert os.listdir() == ["file"]
