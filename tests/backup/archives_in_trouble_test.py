"""Tests an archive at its size limit, on a full disk, and with wrong clocks."""

import contextlib
import os
import shutil
import subprocess
import time

from backup.archive import Archive
from backup.commands import do, reports_in
from harness import wait_until

MONTH_S = 30 * 86400


def make_three_bases(archive):
    """Fills the archive with three base backups, and leaves the archiver running.

    The short --keep=6s makes base backups frequent. The restart with --keep=1d then prevents their expiry.
    """
    client = archive.shape.connect()
    archive.follow("--keep=6s")
    wait_until("three base backups", lambda: do(client, "INCR n") and len(archive.bases()) >= 3)
    archive.stop()
    archive.begin("--keep=1d")
    archive.await_warning("keeps the last 1d")
    archive.stop()


class ArchivesInTrouble:
    def test_LimitOfSize_IsKeptRememberedAndNamed(self, tool, shape, archive):
        def is_small():
            with contextlib.suppress(FileNotFoundError):
                return sum(path.stat().st_size for path in archive.part.iterdir()) <= 1 << 20

        client = shape.connect()
        tool.run(*archive.command, "--max-size=100", code=2)
        archive.begin("--max-size=1mb")
        archive.stop()
        archive.follow()
        for _ in range(30):
            client.must("SET", "k", os.urandom(60_000))
            archive.catch_up()
        archive.archiver.await_log("--max-size 1mb shortens --keep 7d")
        wait_until("an archive within its limit", is_small)
        client.must("SET", "large", os.urandom(2 << 20))
        archive.archiver.await_log("too small")
        archive.stop()
        assert archive.keys_at() == 2

    def test_DiskIsFullAtTheStart_OldFilesGoAndItContinuesWhenThereIsRoom(self, shape, archive, faulty, faults):
        make_three_bases(archive)
        oldest = archive.bases()[0]
        faults["full"] = 1
        do(shape.connect(), "SET later 1")
        archive.follow("--keep=1s", program=faulty)
        archive.await_warning("the disk is full")
        wait_until("pruning", lambda: not oldest.exists())
        assert archive.keys_at() == 1
        faults["full"] = 0
        archive.await_warning("room again")
        assert archive.catch_up() == []
        archive.stop()
        assert archive.keys_at() == 2

    def test_AllClocksJumpAhead_NothingIsClaimedOrRemoved(self, tool, new_shape, faulty, faults):
        shape = new_shape(program=faulty)
        shape.start()
        archive = Archive(tool, shape)
        make_three_bases(archive)
        bases, end_ms = archive.bases(), archive.end_ms()
        faults["clock"] = MONTH_S
        for cluster in shape.clusters:
            cluster.leader().await_log("ahead of the cluster time")
        archive.follow(program=faulty)
        archive.await_warning("s ahead of the cluster time")
        archive.stop()
        for report in reports_in(faulty.must("verify", "archive", "--json")):
            assert end_ms < report["ranges"][-1]["to_ms"] < 1000 * (time.time() + 600)
        assert archive.bases() == bases

    def test_ClockOfTheArchiverIsBehind_TheEndIsTheClusterTime(self, archive, faulty, faults):
        faults["clock"] = -MONTH_S
        archive.follow(program=faulty)
        archive.catch_up()
        archive.await_warning("s behind the cluster time")
        end_ms = archive.end_ms()
        wait_until("a later end", lambda: archive.end_ms() > end_ms)

    def test_FilesAreRemovedWhileTheyAreRead_TheReaderComesToItsEnd(self, holdfast, shape, archive):
        archive.begin("--max-size=1mb")
        bases = archive.bases()
        # Write enough to trigger a new base backup. The output of `holdfast log` then also exceeds the pipe buffer, so
        # that the command is still running when the archive is deleted below.
        shape.connect().must_all([["SET", "k", os.urandom(100)] for _ in range(3000)])
        wait_until("a new log file", lambda: archive.bases()[-1] != bases[-1])
        do(shape.connect(), "SET last 1")
        archive.stop()
        with holdfast.start("log", archive.part, stdout=subprocess.PIPE) as reader, reader.popen.stdout as lines:
            lines.readline()
            shutil.rmtree("archive")
            assert b'"last"' in lines.read()
            reader.finish()
