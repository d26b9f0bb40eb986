"""Tests that an archiver notices what happens to its archive, and then heals it or lets all shards warn."""

import os
import shutil
from collections import abc
from pathlib import Path

import pytest

from backup.commands import Commands
from buckets.chores import Archive, archive_status
from buckets.stand_in import Object, StandIn, error
from harness import Shape, wait_until
from harness.marks import WITH_SHARDS, not_in, started_with
from monitoring.doctor import await_problem


def await_restore(archive: Archive, key: str) -> None:
    """Sets a key, and waits until the archive's end can be restored and has that key."""
    def has_key() -> bool:
        assert archive.archiver.is_running(), archive.archiver.log()
        saved = archive.tool.run("backup", "end", "--force", "--data", archive.url, code=None)
        return saved.returncode == 0 and key.encode() in archive.tool.run("export", "end").stdout

    archive.shape.ask("SET", key, 1)
    wait_until(f"a restorable {key}", has_key)


def point_at(link: str, folder: str) -> None:
    os.symlink(folder, "next")
    os.replace("next", link)


def last_folder(shape: Shape) -> Path:
    return Path(f"archive/shard-{len(shape.clusters)}" if shape.has_shards else "archive")


def newest(shape: Shape, pattern: str) -> Path:
    return max(last_folder(shape).glob(pattern))


MISHAPS: dict[str, abc.Callable[[Shape], None]] = {
    "base is cut off": lambda shape: os.truncate(newest(shape, "base-*"), 100),
    "log is cut off": lambda shape: os.truncate(newest(shape, "log-*.entries"), 60),
    "log is removed": lambda shape: newest(shape, "log-*.entries").unlink(),
    "head is removed": lambda shape: newest(shape, "archive").unlink(),
    "folder is switched to an older copy": lambda _: point_at("archive", "older"),
    "folder is switched to an empty one": lambda _: point_at("archive", "empty"),
}


@not_in("follower", "moving", reason="it is about the archive")
@started_with("--archive-max-lag=5")
class InAFolder:
    @pytest.fixture
    def archive(self, tool: Commands, shape: Shape) -> Archive:
        for name in ("first", "empty"):
            os.mkdir(name)
        point_at("archive", "first")
        made = Archive(tool, shape, "archive")
        assert made.begin().stop() == 0
        shutil.copytree("first", "older")
        made.begin()
        await_restore(made, "before")
        return made

    @pytest.mark.parametrize("mishap", MISHAPS)
    def test_Mishap_TheArchiveHeals(self, archive: Archive, shape: Shape, mishap: str) -> None:
        MISHAPS[mishap](shape)
        await_restore(archive, "after")
        wait_until("health", lambda: archive_status(shape) == {"ok"})
        assert archive.archiver.stop() == 0
        for sound in ("first", "archive") if "switched" in mishap else ():
            archive.tool.run("verify", sound)

    def test_FolderIsGone_AllShardsWarnUntilItIsBack(self, archive: Archive, shape: Shape) -> None:
        os.rename("first", "away")
        wait_until("the warning", lambda: archive_status(shape) == {"failing"})
        archive.archiver.await_log("no recent moment can be restored from archive")
        os.rename("away", "first")
        await_restore(archive, "after")
        archive.tool.run("verify", "archive")
        wait_until("health", lambda: archive_status(shape) == {"ok"})

    def test_FolderIsSwitchedToAnotherStoresArchive_ThatStaysAsItIs(
            self, archive: Archive, new_shape: abc.Callable[[], Shape]) -> None:
        def contents() -> dict[Path, bytes]:
            return {path: path.read_bytes() for path in Path("other").rglob("*")
                    if path.is_file() and path.suffix != ".lock"}

        other = new_shape()
        other.start()
        assert Archive(archive.tool, other, "other").begin().stop() == 0
        before = contents()
        point_at("archive", "other")
        assert "the archive belongs to cluster" in archive.archiver.finish(1)
        assert contents() == before


@not_in("single", "follower", "moving", reason="it needs a shard's folder")
@started_with("--archive-max-lag=5")
def test_LogOfOneShardIsNotSaved_AllShardsWarn(tool: Commands, s3: StandIn, shape: Shape) -> None:
    archive = Archive(tool, shape)
    archive.begin()
    s3.fault = lambda request: "/shard-3/" in request.key and error(503, "SlowDown")
    wait_until("the warning", lambda: archive_status(shape) == {"failing"})
    archive.archiver.await_log("the log of shard 3 lacks the newest entries")
    s3.fault = lambda _: None
    wait_until("health", lambda: archive_status(shape) == {"ok"})


@not_in("follower", *WITH_SHARDS, reason="it is about the bucket")
@started_with("--archive-max-lag=5")
@pytest.mark.parametrize("is_removed", [True, False])
def test_MiddleLogObjectIsLost_TheDoctorWarnsUntilANewBaseIsMade(
        tool: Commands, s3: StandIn, shape: Shape, is_removed: bool) -> None:
    archive = Archive(tool, shape)
    archive.begin()
    while len(s3.names("/log-")) < 8:
        shape.ask("SET", "large", os.urandom(1 << 20))
        archive.catch_up()
    wait_until("a listing of only the needed log", lambda: any("start-after" in one.query for one in s3.requests))
    s3.fault = lambda request: request.method != "GET" and "/base-" in request.key and error(403, "AccessDenied")
    name = s3.names("/log-")[3]
    if is_removed:
        del s3.objects[name]
    else:
        s3.objects[name] = Object(s3.objects[name].body[:-1])
    archive.archiver.await_log(f"{name} was removed or changed")
    await_problem(shape, "archive")
    archive.archiver.kill()
    s3.fault = lambda _: None
    archive.follow()
    await_restore(archive, "after")
