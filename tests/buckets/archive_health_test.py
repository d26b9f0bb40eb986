"""Tests that an archive counts as healthy only if a recent moment can be restored."""

import select
import socket
import threading
import time

import pytest

from backup.commands import Commands
from buckets.chores import ARCHIVE, HEAD, Archive, archive_status, fill
from buckets.stand_in import error
from harness import wait_until
from harness.marks import WITH_SHARDS, not_in, started_with
from monitoring.doctor import await_problem
from monitoring.watching import metrics

TOO_LARGE = 413, {}, "<html>Request Entity Too Large</html>"


@pytest.fixture
def manager(shape):
    """Stands in for the socket on which systemd waits for READY=1."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as made:
        made.bind(f"{shape.cluster.folder}/notify")
        made.settimeout(120)
        yield made


@pytest.fixture
def archive(tool, shape, manager):
    return Archive(Commands(tool.program.having(NOTIFY_SOCKET=manager.getsockname()), tool.cleanup), shape)


def drop_the_log(shape):
    """Makes the only node forget its archiver and drop its log, so that the archive gets a gap."""
    shape.cluster.kill()
    shape.start()
    shape.entry.await_answer("EXISTS", "key")
    for _ in range(5):  # exceeds the 16 MiB of log that a node retains after compaction
        shape.ask("SET", "key", b"x" * (5 << 20))
    shape.ask("RAFT", "SNAPSHOT")


def is_ready(manager):
    return bool(select.select([manager], [], [], 0)[0])


@not_in("moving", reason="the keys must stay in one shard")
@started_with("--archive-max-lag=5", listeners=["http"], steady=False)
def test_BaseFailsAfterSomeBytes_AllSignsSaySoThroughRestarts(archive, manager, s3, shape):
    fill(shape)
    s3.fault = lambda request: request.query.get("partNumber") == "3" and TOO_LARGE
    wait_until("three attempts", lambda: "lacks a base" in archive.follow("--max-stall=6s").finish(1)
               and s3.count("abort") >= 3)
    await_problem(shape, "archive", "lacks a base backup")
    for node in shape.cluster:
        node.kill()
    shape.cluster.start()
    attempts = s3.count("abort")
    archive.follow()
    wait_until("further attempts", lambda: s3.count("abort") >= attempts + 2)
    for node in shape.cluster:
        assert node.info("persistence")["archive_status"] == "failing"
        assert metrics(node)["holdfast_archive_timestamp_seconds"] == 0
    wait_until("the alert's metric", lambda: any(
        value for name, value in metrics(shape.cluster.leader()).items() if 'check="archive"' in name))
    assert not is_ready(manager)
    s3.fault = lambda _: None
    assert manager.recv(100) == b"READY=1"
    archive.tool.run("verify", ARCHIVE)
    wait_until("health", lambda: archive_status(shape) == {"ok"})


@not_in("single", "follower", "moving", reason="it needs a shard's folder")
@started_with("--archive-max-lag=1")
def test_FolderOfAShardIsRefused_ThatShardWarns(archive, manager, s3, shape):
    s3.fault = lambda request: request.method == "PUT" and "/shard-3/" in request.key and error(403, "AccessDenied")
    assert "AccessDenied" in archive.follow().finish(1)
    wait_until("the warning", lambda: shape.cluster.leader().info("persistence")["archive_status"] == "failing")
    assert not is_ready(manager)


@not_in("follower", *WITH_SHARDS, reason="it is about the archiver")
@started_with("--archive-max-lag=5")
class OneNode:
    def test_FirstBaseIsSlow_ThatIsNoFailure(self, archive, manager, s3, shape):
        seen = []

        def delay_part(request):
            if request.operation == "part":
                time.sleep(0.5)
                seen.append((*archive_status(shape), is_ready(manager)))

        fill(shape, 400)
        s3.fault = delay_part
        archive.follow("--max-stall=5s")
        assert manager.recv(100) == b"READY=1"
        assert seen[-1] == ("starting", False) and ("failing", False) not in seen
        assert archive.keys_at() == 400

    def test_FirstBaseHangs_ThatIsAFailure(self, archive, s3, shape, cleanup):
        end = threading.Event()
        cleanup.callback(end.set)
        s3.fault = lambda request: "/base-" in request.key and end.wait() and s3.DROP
        assert "lacks a base backup" in archive.follow("--max-stall=5s").finish(1)
        await_problem(shape, "archive", "lacks a base backup")

    def test_LaterBasesFail_ItIsHealthyUntilTheLastOneIsRemoved(self, archive, s3, shape):
        archive.begin("--keep=4s")
        s3.fault = lambda request: request.method == "PUT" and "/base-" in request.key and TOO_LARGE
        archive.write("key")
        wait_until("failures", lambda: archive.archiver.log().count("no base backup was made") >= 4)
        assert archive_status(shape) == {"ok"}
        for name in s3.names("/base-"):
            del s3.objects[name]
        await_problem(shape, "archive", "lacks a base backup")
        s3.fault = lambda _: None
        wait_until("health", lambda: archive_status(shape) == {"ok"})
        assert archive.keys_at() == 1

    def test_NoBaseFollowsAGap_TheNodeCountsNoEntryOfTheGap(self, archive, s3, shape):
        assert archive.begin().stop() == 0
        last = shape.entry.status()["commit_index"]
        drop_the_log(shape)
        shape.ask("RAFT", "ENTRIES", last + 1)  # the node now waits for an archiver to pass its newest entry
        shape.ask("DEL", "key")
        s3.fault = lambda request: request.method != "GET" and "/base-" in request.key and error(403, "AccessDenied")
        archive.follow().await_log("gap in the archive")
        assert int(shape.entry.info("persistence")["archive_last_index"]) <= last

    # Kills: a stop that goes on with the state of an interrupted write (seed 10400591 of the workload bucket).
    def test_SignalComesWhileAGapIsWritten_TheStopStillMakesABase(self, archive, s3, shape):
        steps = []

        def interrupt_second_knock(request):
            if request.key == HEAD + ".tmp" and request.method == "DELETE" and not steps:
                steps.append("has knocked")
            elif request.operation == "list" and len(steps) == 1:
                steps.append("is delayed")
                time.sleep(1.5)  # a first write that had to wait knocks again
            elif request.key == HEAD + ".tmp" and request.method == "PUT" and len(steps) == 2:
                steps.append("is interrupted")
                archive.archiver.terminate()

        archive.begin().kill()
        drop_the_log(shape)
        s3.fault = interrupt_second_knock
        said = archive.follow().finish()
        assert len(steps) == 3 and "gap in the archive" in said and "made a base backup of 1 keys" in said
        assert archive.keys_at() == 1

    def test_BaseIsRemovedFromAFolder_ANewOneIsMade(self, tool, shape, tmp_path):
        archiver = Archive(tool, shape, "folder").begin()
        next(tmp_path.glob("folder/base-*")).unlink()
        archiver.await_log("was removed")
        wait_until("a new base backup", lambda: tool.run("verify", "folder", code=None).returncode == 0)
