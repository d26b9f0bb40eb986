"""Tests that a backup in an S3 bucket is either complete or absent."""

import gzip
import itertools
import threading

import pytest

from backup.commands import endpoints, says
from buckets.chores import BACKUP, fill
from buckets.stand_in import Object, error
from harness.marks import WITH_SHARDS, not_in

KEY = BACKUP.removeprefix("s3://saved/")
ONE_SHAPE = not_in("follower", *WITH_SHARDS, reason="it is about the bucket")


def hold_third_part(s3):
    """Blocks part 3 of a multipart upload. Returns two events: one is set when the part arrives, one releases it."""
    arrived, released = threading.Event(), threading.Event()

    def hold(request):
        if request.query.get("partNumber") == "3" and not arrived.is_set():
            arrived.set()
            released.wait(120)

    s3.fault = hold
    return arrived, released


def test_Backup_IsVerifiedExportedAndRestoredWithoutAFile(tool, s3, shape, new_shape, tmp_path):
    fill(shape)
    assert says(tool.run("backup", BACKUP, endpoints(shape)), BACKUP, "100 keys")
    assert s3.names() == [KEY] and s3.count("part") > 3 and not s3.uploads
    assert tool.keys_in(None, BACKUP) == 100
    (tmp_path / "copy").write_bytes(s3.objects[KEY].body)
    tool.run("export", BACKUP, "--output", "s3://saved/commands")
    assert s3.objects["commands"].body == tool.run("export", "copy").stdout
    target = new_shape()
    target.start()
    with target.at_rest():
        tool.run("restore", BACKUP, endpoints(target))
    for restored in (target, tool.restored(shape, BACKUP)):
        assert restored.connect().must("GET", "key7") == shape.connect().must("GET", "key7")


@ONE_SHAPE
class OneNode:
    @pytest.fixture(autouse=True)
    def filled(self, shape):
        fill(shape)

    def test_ObjectExistsOrAppearsMeanwhile_ItStaysUnlessForced(self, tool, s3, shape):
        s3.fault = lambda request: request.operation == "part" and s3.objects.update({KEY: Object(b"theirs")})
        for _ in range(2):
            assert says(tool.run("backup", BACKUP, endpoints(shape), code=1), "already exists", "--force")
            assert s3.objects[KEY].body == b"theirs" and not s3.uploads and s3.count("begin") == 1
        tool.run("backup", BACKUP, endpoints(shape), "--force")
        assert tool.keys_in(None, BACKUP) == 100

    def test_EachRequestFailsOnceInEachWay_TheBackupIsMade(self, tool, s3, shape):
        def lose_answer(request):
            s3.execute(request)
            return s3.DROP

        ways = [lambda _: error(503, "SlowDown"), lambda _: error(200, "InternalError"), lambda _: (200, {}, " "),
                lambda _: error(409, "ConditionalRequestConflict"), lose_answer, lambda _: None]
        turns = {name: itertools.cycle(ways) for name in ("begin", "complete", "put")}
        s3.fault = lambda request: request.operation in turns and next(turns[request.operation])(request)
        tool.run("backup", BACKUP, endpoints(shape))
        tool.run("backup", "s3://saved/small", endpoints(shape), env={"HOLDFAST_TEST_PART_BYTES": None})
        assert s3.count("complete") == s3.count("put") == len(ways)
        assert tool.keys_in(None, BACKUP) == tool.keys_in(None, "s3://saved/small") == 100

    def test_CompletionIsRefusedWithStatus200_NothingCountsAsSaved(self, tool, s3, shape):
        s3.fault = lambda request: request.operation == "complete" and error(200, "InvalidPart")
        assert says(tool.run("backup", BACKUP, endpoints(shape), code=1), "InvalidPart")
        assert not s3.objects and not s3.uploads
        assert "backup_last_save_time:0\r" in shape.ask("INFO", "persistence")

    @pytest.mark.parametrize("is_killed", [True, False])
    def test_CommandIsEndedDuringTheUpload_NoObjectIsLeft(self, tool, s3, shape, is_killed):
        arrived, released = hold_third_part(s3)
        with tool.program.start("backup", BACKUP, endpoints(shape)) as command:
            assert arrived.wait(120)
            if is_killed:
                command.kill()
            else:
                assert command.stop() == 1
        released.set()
        assert not s3.objects and len(s3.uploads) == is_killed
        assert says(tool.run("verify", BACKUP, code=1), "no such object")

    def test_UserMayOnlyWriteOrOnlyRead_ThatSuffices(self, tool, s3, shape):
        s3.fault = lambda request: request.method == "GET" and error(403, "AccessDenied")
        tool.run("backup", BACKUP, endpoints(shape))
        assert says(tool.run("backup", BACKUP, endpoints(shape), code=1), "already exists")
        s3.fault = lambda request: request.operation != "get" and error(403, "AccessDenied")
        assert tool.keys_in(None, BACKUP) == 100

    def test_ServerKnowsNoConditions_ItStillTakesBackups(self, tool, s3, shape):
        s3.fault = lambda request: "if-none-match" in request.headers and error(501, "NotImplemented")
        tool.run("backup", BACKUP, endpoints(shape))
        assert tool.keys_in(None, BACKUP) == 100

    def test_ObjectIsDamagedPackedOrReplacedWhileRead_EachIsToldApart(self, tool, s3, shape, tmp_path):
        fill(shape, 600)
        tool.run("backup", BACKUP, endpoints(shape))
        sound = s3.objects[KEY].body
        s3.objects.update(cut=Object(sound[:-1]), empty=Object(b""), packed=Object(gzip.compress(sound)))
        for name in ("cut", "empty"):
            tool.run("verify", f"s3://saved/{name}", code=3)
        assert says(tool.run("verify", "s3://saved/packed", env={"TMPDIR": tmp_path}), "undamaged")
        s3.fault = lambda request: "if-match" in request.headers and s3.objects.update({KEY: Object(sound)})
        assert says(tool.run("verify", BACKUP, code=1), "replaced while it was being read")

    def test_PathIsAFolder_NoCommandTakesItForABackup(self, tool, s3, shape):
        tool.run("backup", BACKUP, endpoints(shape))
        for path in ("s3://saved", "s3://saved/daily/"):
            assert says(tool.run("backup", path, endpoints(shape), code=1), "is a folder")
            assert says(tool.run("verify", path, code=1), "is a folder")
        assert says(tool.run("backup", "--follow", "s3://saved/daily", endpoints(shape), code=1), "is no archive")
        assert says(tool.run("backup", "--follow", BACKUP, endpoints(shape), code=1), "is a file")
        assert says(tool.run("log", "s3://saved/nothing", code=1), "has no archive")
        assert says(tool.run("restore", BACKUP, "--id=1", "--data=s3://saved/node", code=2), "on a disk")
        assert s3.names() == [KEY]


@not_in("single", "moving", reason="another node of the same shard must be there")
def test_NodeDiesDuringTheUpload_AnotherOneSendsItsPartAgain(tool, s3, shape):
    fill(shape, 100, 80_000)
    arrived, released = hold_third_part(s3)
    with tool.program.having(HOLDFAST_TEST_PART_BYTES=200_000).start("backup", BACKUP, endpoints(shape)) as command:
        assert arrived.wait(120)
        next(node for node in shape.cluster if f"at {node.address} " in command.log()).kill()
        released.set()
        command.finish()
    assert sum(request.query.get("partNumber") == "3" for request in s3.requests) > 1
    assert tool.keys_in(None, BACKUP) == 100
