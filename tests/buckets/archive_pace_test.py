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
