"""Tests that an archive in an S3 bucket stays consistent despite kills, outages and a second archiver."""

import os

from backup.commands import endpoints, says
from backup.load import Load, assert_has_each_once
from buckets.chores import ARCHIVE, HEAD, Archive, fill
from buckets.stand_in import Object, error
from harness import wait_until
from harness.marks import WITH_SHARDS, not_in, shapeless
from harness.store import Store
from shards import archive_test as of_shards


def test_ArchiverIsKilledAndTheBucketIsDown_TheMomentBeforeAFlushComesBack(tool, s3, shape, new_shape):
    archive = Archive(tool, shape)
    # Pause slot moves until each shard has a base backup. Moving slots to a shard that has none would leave a gap in
    # the archive.
    with shape.at_rest():
        archive.follow()
        wait_until("all base backups", lambda: archive.archiver.log().count("made a base") >= len(shape.clusters))
        archive.catch_up()
    with Load(shape) as load:
        load.go_on()
        archive.archiver.kill()
        load.go_on()
        archive.follow()
        archive.catch_up()
        s3.fault = lambda _: s3.DROP
        archive.archiver.await_log("trying again")
        load.go_on()
        s3.fault = lambda _: None
    with shape.at_rest():
        shape.connect().must("FLUSHALL")
        until = archive.moment_before("FLUSHALL")
        # A shard that has no slots now may be saved later than the others. Until then, its last moments are missing.
        wait_until("no gap is left", lambda: archive.catch_up()["gaps"] == [])
    assert archive.archiver.stop() == 0
    target = new_shape()
    target.start()
    with target.at_rest():
        tool.run("restore", ARCHIVE, "--until", until, endpoints(target))
    assert_has_each_once(target, load.acknowledged())


@not_in("follower", *WITH_SHARDS, reason="it is about the bucket")
class OneNode:
    def test_SecondArchiver_IsRefusedOrEndsTheFirst(self, tool, s3, shape):
        archive = Archive(tool, shape)
        first = archive.follow()
        archive.catch_up()

        def await_next_head(request):
            """Delays each read of the object HEAD until the first archiver has rewritten that object.

            The second archiver watches HEAD to detect a running archiver. With this delay, it is sure to see a change.
            The first archiver reads only one byte of HEAD, and must not wait for itself.
            """
            if request.operation == "get" and request.key == HEAD and request.headers["range"] != "bytes=0-0":
                etag = s3.objects[HEAD].etag
                wait_until("a new head", lambda: s3.objects[HEAD].etag != etag)

        s3.fault = await_next_head
        assert "another `holdfast backup --follow`" in archive.follow().finish(1)
        s3.fault = lambda _: None
        assert first.is_running()
        first.suspend()
        archive.follow()
        fill(shape)
        archive.catch_up()
        first.resume()
        assert "another `holdfast backup --follow`" in first.finish(1)
        archive.catch_up()
        assert archive.keys_at() == 100

    def test_ArchiverOfAnotherCluster_ChangesNothing(self, tool, s3, shape, new_shape):
        archive = Archive(tool, shape)
        archive.follow()
        archive.catch_up()
        assert archive.archiver.stop() == 0
        before, other = dict(s3.objects), new_shape()
        other.start()
        assert "the archive belongs to cluster" in Archive(tool, other).follow().finish(1)
        assert s3.objects == before

    def test_BucketStaysDown_MaxStallAndASignalEndTheArchiver(self, tool, s3, shape):
        archives = [Archive(tool, shape, f"s3://saved/{name}") for name in "ab"]
        patient = archives[0].follow()
        archives[0].catch_up()
        s3.fault = lambda _: error(503, "SlowDown")
        assert "SlowDown" in archives[1].follow("--max-stall=2s").finish(1)
        patient.await_log("trying again")
        assert patient.stop() == 1

    def test_KeepAndMaxSize_OldObjectsAreRemovedIfThatIsAllowed(self, tool, s3, shape):
        archive = Archive(tool, shape)
        s3.fault = lambda request: request.operation == "delete" and error(403, "AccessDenied")
        archive.follow("--keep=2s")
        with Load(shape):
            archive.archiver.await_log("refuses to remove")
            old = {s3.names("/base-")[0], s3.names("/log-")[0]}
            s3.fault = lambda _: None
            wait_until("the removal", lambda: not old & set(s3.names()))
        assert archive.archiver.stop() == 0
        archive.follow("--keep=1d", "--max-size=1mb")
        while "shortens --keep" not in archive.archiver.log():
            shape.ask("SET", "large", os.urandom(150_000))
            archive.catch_up()
        assert archive.keys_at() == 5

    def test_Copies_CanBeReadInTheOtherPlaceButNotContinued(self, tool, s3, shape, tmp_path):
        for place in (ARCHIVE, "folder"):
            archive = Archive(tool, shape, place)
            archive.follow()
            archive.catch_up()
            fill(shape, 100, 12_000)
            archive.catch_up()
            shape.ask("SET", "last", 1)
            assert archive.archiver.stop() == 0
        (tmp_path / "downloaded").mkdir()
        for key in s3.names():
            (tmp_path / "downloaded" / key.split("/")[1]).write_bytes(s3.objects[key].body)
        s3.objects.update({f"uploaded/{file.name}": Object(file.read_bytes()) for file in tmp_path.glob("folder/*")})
        for copy in ("downloaded", "s3://saved/uploaded/"):
            tool.run("verify", copy)
            assert archive.keys_at(place=copy) == 101
            assert "can't be continued" in Archive(tool, shape, copy).follow().finish(1)
        del s3.objects[s3.names("the archive/log-")[-1]]
        assert says(tool.run("verify", ARCHIVE, code=3), "the archive")


@shapeless("it replaces a shard")
def test_ShardIsReplacedFromTheBucket_BothOfItsLogsStay(tool, s3, cleanup, tmp_path):
    class InBucket(of_shards.Archive):
        def keys_at(self, until=None, *options):
            assert self.save(*([f"--until={until}"] if until else []), *options).returncode == 0
            return tool.keys_in(None, f"{self.folder}.backup")

    store = cleanup.enter_context(Store(tool.program, [1, 1])).join()
    of_shards.routing(store).mset_nonatomic(of_shards.DATA)
    archive = InBucket(store, "s3://saved/archive")
    archive.follow()
    of_shards.test_ShardIsReplaced_EarlierMomentsStayAndTheGapIsNamed(store, archive, tool.program, 2)
    assert len(s3.names("shard-2.*/archive$")) == 2
