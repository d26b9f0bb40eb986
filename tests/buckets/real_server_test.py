"""Tests the backup tools against real S3-compatible servers: MinIO, SeaweedFS and Ceph."""

import hashlib
import json
import os

import pytest

from backup.commands import endpoints, says
from backup.load import Load, assert_has_each_once
from buckets.chores import ARCHIVE, BACKUP, Archive, fill
from buckets.real_servers import Ceph, Minio, SeaweedFs
from harness import Shape, wait_until
from harness.marks import shapeless

pytestmark = shapeless("each test has the store that it needs")


@pytest.fixture(params=[Minio, SeaweedFs, Ceph])
def server(request, tmp_path):
    if not os.environ.get(request.param.variable):
        pytest.skip(f"${request.param.variable} names no program")
    with request.param(os.environ[request.param.variable], tmp_path / "s3") as made:
        made.start()
        made.create_bucket()
        yield made


@pytest.fixture
def tool(tool_for, server):
    return tool_for(server)


@pytest.fixture
def three_shards(holdfast, cleanup):
    def start():
        made = cleanup.enter_context(Shape("sharded", holdfast, sizes=(1, 1, 1)))
        made.store.tool.must("shard", "rebalance")
        assert all(made.store.slots().values())
        return made

    return start


def test_ArchiverAndServerAreKilledUnderLoad_ThreeShardsComeBackToBeforeTheFlush(tool, server, three_shards):
    shape = three_shards()
    fill(shape, 300)
    archive = Archive(tool, shape)
    archive.follow()
    archive.catch_up()
    with Load(shape) as load:
        fill(shape, 300, 20_000)
        archive.archiver.kill()
        load.go_on()
        archive.follow()
        archive.catch_up()
        server.kill()
        archive.archiver.await_log("trying again")
        load.go_on()
        server.start()
        archive.archiver.await_log("answers again")
        load.go_on()
    reads = [f"GET key{n}" for n in range(300)]
    values = shape.connect(binary=True).do_all(reads)
    shape.connect().must("FLUSHALL")
    until = archive.moment_before("FLUSHALL")
    assert archive.catch_up()["gaps"] == []
    target = three_shards()
    tool.run("restore", ARCHIVE, "--until", until, endpoints(target))
    assert_has_each_once(target, load.acknowledged())
    assert target.connect(binary=True).do_all(reads) == values and {len(value) for value in values} == {20_000}


def test_BackupWithSeveralParts_IsWholeAndIsNotReplaced(tool, three_shards):
    shape = three_shards()
    fill(shape, 200, 100_000)
    tool.run("backup", BACKUP, endpoints(shape))
    assert says(tool.run("backup", BACKUP, endpoints(shape), code=1), "already exists")
    assert tool.keys_in(None, BACKUP) == 200
    assert says(tool.run("verify", BACKUP, env={"AWS_SECRET_ACCESS_KEY": "wrong"}, code=1), "SignatureDoesNotMatch")
    assert says(tool.run("verify", "s3://saved/daily", code=1), "is a folder")
    assert says(tool.run("verify", "s3://saved/none", code=1), "no such object")


def test_LaterShardOutgrowsTheParts_UploadBeginsAgain(tool, three_shards):
    shape = three_shards()
    for shard, megabytes in ((3, 6), (1, 36)):
        tag = shape.store.key_of(shard)
        shape.connect().must_all([["SET", f"{{{tag}}}{n}", os.urandom(1 << 20)] for n in range(megabytes)])
    limits = {"HOLDFAST_TEST_PART_BYTES": 5 << 20, "HOLDFAST_TEST_PARTS_MAX": 8}
    assert says(tool.run("backup", BACKUP, endpoints(shape), env=limits), "beginning again")
    assert tool.keys_in(None, BACKUP) == 42


def test_ArchiverIsOvertaken_ItEndsAndTheOtherOnePrunes(tool, holdfast, cleanup):
    shape = cleanup.enter_context(Shape("single", holdfast))
    archive = Archive(tool, shape)
    first = archive.follow()
    oldest = archive.catch_up()["ranges"][0]["from_index"]
    first.suspend()
    archive.follow("--keep=4s")
    with Load(shape):
        archive.catch_up()
        first.resume()
        assert "another `holdfast backup --follow`" in first.finish(1)
        wait_until("the pruning", lambda: archive.catch_up()["ranges"][0]["from_index"] > oldest)


@pytest.mark.parametrize("server", [Minio], indirect=True)
def test_QuotaIsUsedUp_AShorterKeepStillPrunes(tool, server, holdfast, cleanup):
    def set_quota(size):
        quota = json.dumps({"quota": size, "quotatype": "hard"})
        digest = hashlib.sha256(quota.encode()).hexdigest()
        assert server.ask("PUT", "minio/admin/v3/set-bucket-quota?bucket=saved", "-d", quota, digest=digest) == "200"

    def count_bases():
        return json.loads(tool.run("verify", ARCHIVE, "--json").stdout)["bases"]

    shape = cleanup.enter_context(Shape("single", holdfast))
    archive = Archive(tool, shape)
    archive.begin("--keep=20s")
    wait_until("a second base backup", lambda: shape.ask("INCR", "n") and count_bases() > 1)
    assert archive.archiver.stop() == 0
    set_quota(1)
    archive.follow("--keep=1s").await_log("the bucket is full")
    wait_until("the pruning", lambda: count_bases() == 1)
    set_quota(1 << 30)
    archive.write("later")
    assert archive.keys_at() == 2
