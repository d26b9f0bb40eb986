"""Tests how often the archiver writes to a bucket, and that rare writes cost no safety."""

import itertools
import time

import pytest

from buckets.chores import ARCHIVE, HEAD, Archive, archive_status
from buckets.stand_in import error
from harness import wait_until
from harness.marks import WITH_SHARDS, not_in, started_with


def await_idleness(s3, looks=3):
    """Waits until the archiver has looked for a knock that often without a write in between."""
    def is_idle():
        reads = itertools.takewhile(lambda request: request.method != "PUT", s3.requests[begin:][::-1])
        return sum(request.key == HEAD + ".tmp" for request in reads) >= looks

    begin = len(s3.requests)
    wait_until("an idle archiver", is_idle)


@not_in("follower", "moving", reason="moves are writes")
class Idle:
    @started_with("--archive-max-lag=6")
    def test_NobodyWrites_FewObjectsAreWrittenAndAnOutageIsNoticed(self, tool, s3, shape):
        archive = Archive(tool, shape)
        archive.begin("--max-stall=8s")
        await_idleness(s3)
        begin, puts = time.monotonic(), s3.count("put")
        wait_until("two saves", lambda: s3.count("put") >= puts + 2 * len(shape.clusters))
        assert time.monotonic() - begin > 10
        assert archive_status(shape) == {"ok"}
        await_idleness(s3)
        assert archive.keys_at("--until", time.strftime("%FT%TZ", time.gmtime())) == 0
        s3.fault = lambda _: error(503, "SlowDown")
        assert "SlowDown" in archive.archiver.finish(1)
        wait_until("the warning", lambda: archive_status(shape) == {"failing"})

    @pytest.mark.parametrize("interval", ["1s", "1h"])
    def test_SecondArchiverHasAShorterKeep_ItGoesAndRemovesNothing(self, tool, s3, shape, interval):
        archive = Archive(tool, shape)
        # S3 may hide that an object is missing from a user who may not list the whole bucket.
        s3.fault = lambda request: (request.operation == "get" and request.key not in s3.objects
                                    and error(403, "AccessDenied"))
        first = archive.begin("--sync-interval", interval)
        await_idleness(s3)
        names = s3.names("/(base|log)-")
        assert "another `holdfast backup --follow`" in archive.follow("--keep=1s").finish(1)
        assert s3.names("/(base|log)-") == names
        assert first.stop() == 0

    def test_ArchiverDiesAfterAWriteToOneShard_AllShardsHaveThatMoment(self, tool, s3, shape):
        archive = Archive(tool, shape)
        archive.begin()
        await_idleness(s3)
        archive.write("first")
        until = archive.write("mistake")
        await_idleness(s3)
        archive.archiver.kill()
        assert archive.keys_at("--until", until) == 1


@not_in("follower", *WITH_SHARDS, reason="it is about the archiver")
@started_with("--archive-max-lag=6")
def test_IntervalIsLong_WritesWaitUntilTheClusterIsLostAndAllStaysHealthy(tool, s3, shape):
    archive = Archive(tool, shape)
    for wrong in ("0", "2h", "5"):
        tool.run("backup", "--follow", ARCHIVE, "--sync-interval", wrong, code=2)
    archive.begin("--sync-interval=1h", "--max-stall=6s")
    await_idleness(s3)
    archive.write("first")
    shape.ask("SET", "second", 1)
    await_idleness(s3, looks=9)
    assert archive_status(shape) == {"ok"}
    assert int(shape.entry.info("persistence")["archive_last_index"]) < shape.entry.status()["commit_index"]
    assert archive.keys_at() == 1
    shape.cluster.kill()
    assert "has not advanced" in archive.archiver.finish(1)
    assert archive.keys_at() == 2


@not_in("single", "follower", "moving", reason="it needs idle shards")
def test_IdleShardsSaveAtDifferentSpeeds_NoneSavesTwice(tool, s3, shape):
    saves = []

    def delay_first_save(request):
        if request.method == "PUT" and request.key.endswith("/archive"):
            saves.append((request.key, time.monotonic()))
            time.sleep(2 if len(saves) == 1 else 0)

    Archive(tool, shape).begin()
    await_idleness(s3)
    s3.fault = delay_first_save
    wait_until("a second save of a shard", lambda: len(saves) > len(shape.clusters))
    for (key, earlier), (next_key, later) in itertools.pairwise(sorted(saves)):
        assert key != next_key or later - earlier > 8


@not_in("single", "follower", "moving", reason="it needs idle shards")
def test_OneIdleShardHasNotSavedYet_ThatIsNoGap(tool, s3, shape):
    archiver = Archive(tool, shape).begin()
    await_idleness(s3)
    s3.fault = lambda request: request.method == "PUT" and request.key != HEAD and error(503, "SlowDown")
    head = s3.objects[HEAD]
    wait_until("a save of the first shard", lambda: s3.objects[HEAD] is not head)
    archiver.kill()
    assert b"gap" not in tool.run("verify", ARCHIVE).stdout


@not_in("follower", *WITH_SHARDS, reason="it is about the archiver")
class SecondArchiver:
    def test_BucketIsSlow_TheFirstStays(self, tool, s3, shape):
        archive = Archive(tool, shape)
        first = archive.begin("--sync-interval=1h")
        await_idleness(s3)
        s3.fault = lambda request: time.sleep(1.5 if request.key.startswith(HEAD) else 0)
        second = archive.follow()
        wait_until("a decision", lambda: not second.is_running() or "keeps the last" in second.log())
        assert "another `holdfast backup --follow`" in second.log()
        s3.fault = lambda _: None
        assert first.stop() == 0

    @started_with(steady=False)
    def test_ClusterIsDown_TheFirstStays(self, tool, s3, shape):
        archive = Archive(tool, shape)
        first = archive.begin("--sync-interval=1h")
        await_idleness(s3)
        shape.cluster.kill()
        second = archive.follow("--keep=1h")
        second.await_log("refused")
        shape.cluster.start()
        wait_until("a decision", lambda: not (first.is_running() and second.is_running()))
        assert first.stop() == 0
        assert "another `holdfast backup --follow`" in second.finish(1)


# Kills: a second listing, in which the new folder passes for an earlier log (seed 10400158 of the workload bucket).
@not_in("single", "follower", "moving", reason="it needs a shard's folder")
def test_AnotherArchiverCreatesAShardsFolderAfterTheListing_TheShardGetsNoSecondLog(tool, s3, shape):
    def create_folder(request):
        if request.query.get("prefix", "").endswith("/shard-3/"):
            s3.objects.update(hidden)
            hidden.clear()

    archive = Archive(tool, shape)
    assert archive.begin().stop() == 0
    hidden = {name: s3.objects.pop(name) for name in s3.names("/shard-3/")}
    s3.fault = create_folder
    archive.begin()
    archive.write("key")
    assert not hidden and s3.names("/shard-3-") == []
    assert archive.keys_at() == 1
