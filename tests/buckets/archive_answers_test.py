"""Tests how the archiver reads the answers of servers that are unusual, full or behind a proxy."""

import pytest

from backup.commands import endpoints, says
from buckets.chores import ARCHIVE, BACKUP, HEAD, Archive, fill
from buckets.stand_in import Object, error
from harness import wait_until
from harness.marks import WITH_SHARDS, not_in

FULL = [error(507, "XMinioStorageFull"), error(400, "XMinioAdminBucketQuotaExceeded"), error(403, "QuotaExceeded")]


@not_in("follower", *WITH_SHARDS, reason="it is about the bucket")
class OneNode:
    def test_ServerTakesConditionsOnlyWithoutQuotes_TheArchiveWorks(self, tool, s3, shape):
        s3.matches = lambda given, etag: given == etag.strip('"')
        fill(shape, 400)  # a reader needs several ranges, whose conditions must have quotes
        archive = Archive(tool, shape)
        for key in "ab":
            archive.begin()
            archive.write(key)
            assert archive.archiver.stop() == 0
        assert archive.keys_at() == 402

    @pytest.mark.parametrize("refusal", [None, error(501, "NotImplemented"), error(400, "InvalidArgument")])
    def test_ServerLacksConditions_OnlyTheArchiverRefusesIt(self, tool, s3, shape, refusal):
        def lack_conditions(request):
            if request.operation != "put" or not {"if-match", "if-none-match"} & set(request.headers):
                return None
            if not refusal:
                s3.objects[request.key] = Object(request.body)
            return refusal or (200, {"ETag": s3.objects[request.key].etag}, "")

        s3.fault = lack_conditions
        assert "needs conditional writes" in Archive(tool, shape).follow().finish(1)
        assert s3.names() == []
        tool.run("backup", BACKUP, endpoints(shape))
        assert says(tool.run("backup", BACKUP, endpoints(shape), code=1), "already exists")

    def test_ServerFailsEveryCondition_TheArchiverSaysSo(self, tool, s3, shape):
        s3.matches = lambda given, etag: False
        assert "although its header if-match is right" in Archive(tool, shape).follow().finish(1)

    def test_WriteFailsWithoutASecondArchiver_NoneIsNamed(self, tool, s3, shape):
        def execute_twice(request):
            s3.execute(request)

        def copy_in_place(_):
            s3.objects[HEAD] = Object(s3.objects[HEAD].body)

        def remove(_):
            del s3.objects[HEAD]

        archive = Archive(tool, shape)
        archive.begin()
        faults = [lambda _: error(412, "PreconditionFailed"), lambda _: error(404, "NoSuchKey"),
                  lambda _: error(404, "NoSuchBucket"), lambda _: (404, {}, "404 page not found"),
                  execute_twice, copy_in_place, remove]
        s3.fault = lambda request: request.method == "PUT" and request.key == HEAD and faults and faults.pop()(request)
        written = 0
        while faults:
            archive.write(f"key{(written := written + 1)}")
        assert archive.archiver.stop() == 0
        assert "was removed" in archive.archiver.log() and "another" not in archive.archiver.log()
        assert archive.keys_at() == written

    # Kills: a reader that reports the entries missing after a pruned file (seed 10400788 of the workload bucket).
    def test_PrunedLogFileArrivesAgain_ItIsNoDamage(self, tool, s3, shape):
        removed = {}

        def note_removal(request):
            if request.operation == "delete" and "/log-" in request.key and request.key in s3.objects:
                removed[request.key] = s3.objects[request.key]

        s3.fault = note_removal
        archive = Archive(tool, shape)
        archive.begin("--keep=1s", "--sync-interval=100ms")
        wait_until("several removals", lambda: shape.ask("INCR", "n") and len(removed) > 2)
        assert archive.archiver.stop() == 0
        s3.objects[min(removed)] = removed[min(removed)]
        assert says(tool.run("verify", ARCHIVE), "undamaged")

    def test_BucketFillsUpWhileRunning_ExpiredObjectsGo(self, tool, s3, shape):
        archive = Archive(tool, shape)
        archive.begin("--keep=12s")
        oldest = s3.names("/base-")[0]
        wait_until("a second base backup", lambda: shape.ask("INCR", "n") and s3.names("/base-")[-1] != oldest)
        s3.fault = lambda request: request.method == "PUT" and FULL[len(s3.requests) % len(FULL)]
        archive.archiver.await_log("the bucket is full")
        wait_until("the removal", lambda: oldest not in s3.objects)
        tool.run("verify", ARCHIVE)
        s3.fault = lambda _: None
        archive.write("later")
        assert archive.keys_at() == 2


@pytest.mark.parametrize("end", ["stop", "kill"])
@not_in("follower", "moving", reason="it is about the bucket")
def test_BucketIsFullAtTheStart_ItIsPrunedAndTheArchiveGoesOn(tool, s3, shape, end):
    archive = Archive(tool, shape)
    s3.fault = lambda request: request.operation == "delete" and error(403, "AccessDenied")
    archive.begin("--keep=1s", "--sync-interval=100ms")
    wait_until("many objects", lambda: shape.ask("INCR", "n") and len(s3.names("/log-")) > 20)
    getattr(archive.archiver, end)()
    s3.fault = lambda request: request.method == "PUT" and FULL[-1]
    archive.follow()
    wait_until("the removals", lambda: len(s3.names("/base-")) == len(shape.clusters) and len(s3.names("/log-")) < 6)
    tool.run("verify", ARCHIVE)
    archive.archiver.await_log("the bucket is full")
    s3.fault = lambda _: None
    archive.write("later")
    assert archive.keys_at() == 2
