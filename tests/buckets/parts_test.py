"""Tests that all parts of an upload but the last have one size, and that there are never too many."""

import os

import pytest

from backup.commands import endpoints, says
from buckets.chores import BACKUP, Archive, fill
from harness import Cluster, Store
from harness.marks import shapeless

PART_BYTES, PARTS_MAX = 2000, 8
AGAIN = "beginning again with parts of"


@pytest.fixture
def tool(tool_for, s3):
    return tool_for(s3, HOLDFAST_TEST_PART_BYTES=PART_BYTES, HOLDFAST_TEST_PARTS_MAX=PARTS_MAX)


def checked_part_sizes(s3):
    """Checks the parts of all uploads, including aborted ones, and returns the size of each upload's first part."""
    uploads = {}
    for request in s3.requests:
        if request.operation == "part":
            uploads.setdefault(request.query["uploadId"], {})[request.query["partNumber"]] = len(request.body)
    for parts in uploads.values():
        *others, last = parts.values()
        assert len(parts) <= PARTS_MAX and set(others) <= {parts["1"]} and 0 < last <= parts["1"], parts
    assert not s3.uploads
    return [parts["1"] for parts in uploads.values()]


def test_StoreGrows_EachKindOfUploadGetsLargerPartsAtOnce(tool, s3, shape):
    fill(shape)
    assert not says(tool.run("backup", BACKUP, endpoints(shape)), AGAIN) or shape.name == "moving"
    assert not says(tool.run("export", BACKUP, "--output=s3://saved/export"), AGAIN)
    archive = Archive(tool, shape)
    archive.follow()
    archive.catch_up()
    assert archive.archiver.stop() == 0
    assert archive.keys_at() == tool.keys_in(None, BACKUP) == 100
    assert sum(size > PART_BYTES for size in checked_part_sizes(s3)) >= 4


@shapeless("it is about the bucket")
def test_SmallStore_KeepsTheSmallestParts(tool, s3, holdfast):
    with Cluster(holdfast, 1) as cluster:
        fill(cluster[1], keys=10)
        tool.run("backup", BACKUP, "--endpoints", cluster.endpoints)
    assert checked_part_sizes(s3) == [PART_BYTES]


@shapeless("it chooses the sizes of the shards")
@pytest.mark.parametrize("first_bytes, uploads", [(1, 1), (30_000, 2)])
def test_LaterShardIsMuchLarger_UploadBeginsAgainIfAPartWasSent(tool, s3, holdfast, first_bytes, uploads):
    with Store(holdfast, (1, 1)) as store:
        store.join()
        for shard, size in ((2, first_bytes), (1, 300_000)):
            store[shard][1].connect().must("SET", store.key_of(shard), os.urandom(size))
        done = tool.run("backup", BACKUP, "--endpoints", store[1].endpoints, env={"HOLDFAST_TEST_PART_BYTES": 20_000})
    assert done.stderr.count(AGAIN) == uploads - 1 and done.stderr.count("fetching a snapshot") == 2 * uploads
    assert len(checked_part_sizes(s3)) == uploads and tool.keys_in(None, BACKUP) == 2


@shapeless("it is about the bucket")
@pytest.mark.parametrize("kind", [[], ["--format=rdb"]], ids=["commands", "rdb"])
def test_ExportIsFarLargerThanEstimated_BeginsAgainAndHasTheSameBytes(tool, s3, holdfast, kind):
    with Cluster(holdfast, 1) as cluster:
        client = cluster[1].connect(db=1)
        fill(cluster[1], keys=1)
        client.must_all([["XADD", "s" * 5000, "*", "f", "v"]] * 300)
        client.must_all([["SCRIPT", "LOAD", f"return {n} --" + "x" * 100_000] for n in range(3)])
        tool.run("backup", "file", "--endpoints", cluster.endpoints)
    done = tool.run("export", "file", *kind, "--output=s3://saved/export", env={"HOLDFAST_TEST_PART_BYTES": 100})
    assert says(done, AGAIN, "exported 2 keys") and len(checked_part_sizes(s3)) > 1
    assert s3.objects["export"].body == tool.run("export", "file", *kind).stdout
