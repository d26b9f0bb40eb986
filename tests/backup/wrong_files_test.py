"""Tests that the tools accept a compressed backup, and that they name the type of a file that is no backup."""

import bz2
import gzip
import lzma
import tarfile
from pathlib import Path

import pytest

from backup.commands import do, endpoints, says


@pytest.fixture
def backup(tool, shape):
    do(shape.connect(), "SET order paid")
    tool.run("backup", "backup", endpoints(shape))
    return Path("backup").read_bytes()


def test_CompressedBackup_IsReadFromAFileOrAPipe(tool, shape, backup):
    for codec in (bz2, lzma, gzip):
        Path("packed").write_bytes(packed := codec.compress(backup))
        assert tool.keys_in(None, "packed") == tool.keys_in(packed) == 1
        for damaged in (packed[:-9], packed[:40] + bytes(20) + packed[60:]):
            tool.run("verify", "-", input=damaged, code=3)
    assert b"paid" in tool.run("export", "packed").stdout
    assert tool.restored(shape, "packed").ask("GET", "order") == "paid"


def test_OtherFile_IsNamedWithItsRemedyAndIsNotCalledDamaged(tool, shape, backup):
    tool.run("export", "backup", "--format=rdb", "--output=dump")
    tool.run("export", "backup", "--output=commands")
    Path("packed").write_bytes(gzip.compress(Path("dump").read_bytes()))
    Path("typed").write_text("SET a 1\n")
    Path("sealed").write_bytes(b"age-encryption.org/v1\n" + backup)
    with tarfile.open("bundle", "w") as bundle:
        bundle.add("backup")
    segment = next(Path(shape.entry.data).glob("log/*.seg"))
    for file, remedy in {"dump": "holdfast import", "packed": "RDB file", "commands": "holdfast import",
                         "typed": "a text", "sealed": "decrypt it", "bundle": "unpack it", segment: "--data"}.items():
        for command in (["verify"], ["export"], ["restore", endpoints(shape)]):
            assert says(tool.run(*command, file, code=1), remedy)
    Path("flipped").write_bytes(b"G" + backup[1:])
    tool.run("verify", "flipped", code=3)


def test_Backup_WhereSomethingElseIsNeeded_TheRightCommandIsNamed(tool, shape, backup):
    for words, piped in ((["backup"], None), (["-"], backup), (["-"], gzip.compress(backup))):
        assert says(tool.run("import", *words, endpoints(shape), input=piped, code=1), "holdfast restore")
    assert says(tool.run("import", shape.entry.data, endpoints(shape), code=1), "--data DIR")
    assert says(tool.run("import", "s3://saved/backup", endpoints(shape), code=2), "holdfast restore")
    assert says(tool.run("log", "backup", code=1), "is a backup", "holdfast verify")
    assert says(tool.run("backup", "copy", "--data", "backup", code=1), "is a backup", "holdfast restore")
