"""Tests writing backups to stdout and reading them from stdin."""

import os
import pty
from pathlib import Path

import pytest

from backup.commands import endpoints, kill, shard_option


@pytest.fixture(autouse=True)
def value(shape):
    stored = os.urandom(3 << 20)  # more than a pipe holds
    shape.connect().must("SET", "k", stored)
    return stored


class Pipes:
    def test_BackupThroughPipes_IsVerifiedRestoredAndExported(self, tool, shape, value, tmp_path):
        temporary = {"TMPDIR": tmp_path}
        backup = tool.run("backup", "-", endpoints(shape), env=temporary).stdout
        for name in ("-", "/dev/stdin"):
            assert tool.keys_in(backup, name) == 1
        for output in ((), ("-o", "-"), ("-o", "/dev/fd/1")):
            assert tool.run("export", "-", *output, input=backup, env=temporary).stdout.count(value) == 1
        assert tool.run("export", "-", endpoints(shape)).stdout.count(value) == 1
        assert tool.restored(shape, "-", input=backup).ask("GET", "k", binary=True) == value
        assert os.listdir() == []

    def test_StreamThatIsCutOff_IsRefusedAndNothingIsWritten(self, tool, shape):
        backup = tool.run("backup", "-", endpoints(shape)).stdout
        for stream in (b"", backup[:len(backup) // 2], backup[:-1], b"x" * 100_000):
            for command in (["verify"], ["export"], ["restore", "--id=1", "--data=new", *shard_option(shape)]):
                done = tool.run(*command, "-", input=stream, code=3)
                assert "stdin at offset" in done.stderr
                assert done.stdout == b""
        assert os.listdir() == []

    def test_OutputThatTakesNoData_IsAFailure(self, tool, shape, cleanup):
        reading, writing = os.pipe()
        os.close(reading)
        terminals = pty.openpty()
        for descriptor in (writing, *terminals):
            cleanup.callback(os.close, descriptor)
        for command in (["backup", "-"], ["export"]):
            assert "Broken pipe" in tool.run(*command, endpoints(shape), stdout=writing, code=1).stderr
        backup = ("backup", "-", endpoints(shape))
        assert "terminal" in tool.run(*backup, stdout=terminals[1], code=1).stderr
        assert "closed" in tool.run(*backup, preexec_fn=lambda: os.close(1), code=1).stderr
        assert "terminal" in tool.run("verify", "-", stdin=terminals[1], code=1).stderr
        kill(shape)
        assert tool.run(*backup, code=1).stdout == b""

    def test_NamedPipeAsTheFile_IsWrittenToAndNotReplaced(self, tool, shape, holdfast):
        os.mkfifo("pipe")
        with holdfast.start("verify", "pipe") as verify:
            tool.run("backup", "pipe", "--force", endpoints(shape))
            verify.finish()
        assert Path("pipe").is_fifo()
