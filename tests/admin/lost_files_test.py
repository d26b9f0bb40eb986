"""Tests a running node whose files are deleted, moved or replaced, and a stopped node whose log is truncated."""

import json
import re
import shutil

import pytest

from admin.chores import await_standing, await_value, expect
from harness import Cluster, Error, repeating, wait_until
from harness.marks import shapeless
from monitoring.watching import get, metrics

pytestmark = shapeless("each test needs its own number of nodes")

NOTICED = "files of the data folder are gone"
SAVED = "saved the data in memory"


def last_segment(node):
    return max(node.data.glob("log/*.seg"))


def replace_by_copy(node):
    shutil.copytree(node.data, node.data.with_suffix(".copy"))
    node.data.rename(node.data.with_suffix(".old"))
    node.data.with_suffix(".copy").rename(node.data)


def delete_folder(node):
    """Deletes the node's data directory. Renames it first, so that the node can't add files during the deletion."""
    shutil.rmtree(node.data.rename(node.data.with_suffix(".deleted")))


MISHAPS = {
    "folder deleted": delete_folder,
    "folder moved": lambda node: node.data.rename(node.data.with_suffix(".old")),
    "folder replaced": replace_by_copy,
    "log deleted": lambda node: shutil.rmtree(node.data / "log"),
    "segment deleted": lambda node: last_segment(node).unlink(),
    "segment emptied": lambda node: last_segment(node).write_bytes(b""),
    "identity deleted": lambda node: (node.data / "identity").unlink(),
}


def restored_value(holdfast, backup, key):
    with Cluster(holdfast, 1) as new:
        new.tool.must("restore", backup)
        return new[1].ask("GET", key)


@pytest.mark.parametrize("mishap", MISHAPS)
def test_OnlyNodeLosesFiles_RefusesWritesAndItsMemoryIsSaved(holdfast, tmp_path, mishap):
    with Cluster(holdfast, 1) as cluster:
        node = cluster[1]
        node.connect().must("SET", "k", "v")
        node.suspend()  # keeps the node from changing its files while the test tampers with them
        MISHAPS[mishap](node)
        node.resume()
        node.await_log(NOTICED)
        for command in (["SET", "k", "later"], ["DEL", "k"]):
            assert str(node.ask(*command)).startswith("MISCONF files in the data folder")
        assert node.ask("GET", "k") == "v"
        node.await_log(SAVED)
        cluster.tool.must("backup", tmp_path / "backup")
    assert restored_value(holdfast, tmp_path / "backup", "k") == "v"


def test_AllFoldersAreDeletedUnderLoad_AllOutputsSaySoAndNoWriteIsLost(holdfast, tmp_path):
    with Cluster(holdfast, 3, ["--request-timeout=8s"], listeners=["http"], password="secret") as cluster:
        acknowledged = []

        def write():
            if not isinstance(reply := cluster[1].ask("INCR", "n"), Error):
                acknowledged.append(reply)

        with repeating(write):
            wait_until("some writes", lambda: acknowledged)
            for node in cluster:
                delete_folder(node)
            for node in cluster:
                node.await_log(SAVED)

        def problems():
            return [row["check"] for row in json.loads(cluster.tool.run("doctor", "--json").stdout)["problems"]]

        wait_until("the doctor names all nodes", lambda: problems().count("lost_files") == 3)
        assert "disk_full" not in problems() and "are gone" in cluster.tool.run("status").stdout
        status, body = get(cluster[1], "/readyz")[:2]
        assert status == 503 and "are gone" in body
        assert metrics(cluster[1])["holdfast_files_lost"] == 1
        cluster.tool.must("backup", tmp_path / "backup")
        assert int(restored_value(holdfast, tmp_path / "backup", "n")) >= acknowledged[-1]

        # Recovery also works without the backup, from the snapshots that the nodes have saved by themselves.
        for node in cluster:
            node.stop()
        cluster[1].start()
        assert "A data folder that was deleted" in cluster[1].finish(3)
        newest = max(cluster.folder.glob("*/snapshot/*.snap"), key=lambda path: path.name)
        assert int(restored_value(holdfast, newest, "n")) >= acknowledged[-1]


def test_LeaderLosesItsFolder_TheOthersGoOnAndItJoinsAgain(holdfast):
    with Cluster(holdfast, 3) as cluster:
        leader, other, _ = cluster.leader_first()
        delete_folder(leader)
        leader.await_log(NOTICED)
        other.await_answer("SET", "k", "v")
        assert cluster.leader() is not leader
        wait_until("a refused read", lambda: str(leader.ask("GET", "k")).startswith("MISCONF files in the data folder"))
        leader.stop()
        leader.start("--repair")
        await_value(leader, "v")
        await_standing(cluster, leader, "voter")


@pytest.mark.parametrize("pattern", ["snapshot/*.snap", "log/*.seg"])
def test_SnapshotOrOldSegmentIsDeleted_NewSnapshotEndsTheLoss(holdfast, pattern):
    with Cluster(holdfast, 1, ["--segment-bytes=1mb"]) as cluster:
        node = cluster[1]
        client = node.connect()
        while pattern.startswith("snapshot") and (node.data / "log/0000000000000001.seg").exists():
            client.must_all([["SET", "filler", "x" * 1_000_000], ["RAFT", "SNAPSHOT"]])
        for number in range(20):
            client.must("SET", f"k{number}", "x" * 300_000)
        files = sorted(node.data.glob(pattern))
        for path in files if pattern.startswith("snapshot") else files[2:3]:
            path.unlink(missing_ok=True)
        node.await_log("has all that a restart needs again")
        node.await_answer("SET", "k", "v")
        node.stop()
        cluster.start()
        assert node.ask("EXISTS", "k", *(f"k{number}" for number in range(20))) == 21


def test_FolderOfAnotherNodeTakesThePlace_NothingIsWrittenIntoIt(holdfast):
    with Cluster(holdfast, 1) as cluster, Cluster(holdfast, 1) as other:
        node = cluster[1]
        node.connect().must("SET", "k", "v")
        other.kill()
        files = sorted(path.name for path in other[1].data.rglob("*"))
        node.suspend()
        delete_folder(node)
        other[1].data.rename(node.data)
        node.resume()
        node.await_log("the data in memory is not saved")
        assert [name for name in files if not name.endswith(".tmp")] == sorted(
            path.name for path in node.data.rglob("*") if path.suffix != ".tmp")
        delete_folder(node)
        node.await_log(SAVED)


@pytest.mark.parametrize("size", [1, 3])
def test_EndOfTheLogIsLostAfterAStop_NodeSaysSoAndDoesNotStart(holdfast, tmp_path, size):
    with Cluster(holdfast, size) as cluster:
        node = cluster.leader()
        client = node.connect()
        for number in range(200):
            client.must("SET", f"order:{number}", f"<{number}>" + "x" * 200)
        node.stop()
        segment = last_segment(node)
        before = segment.read_bytes()
        end = before.index(b"<170>") // 4096 * 4096
        segment.write_bytes(damaged := before[:end].ljust(len(before), b"\0"))
        node.start()
        log = node.finish(3)
        assert "Acknowledged writes are lost" in log and segment.read_bytes() == damaged
        expect(holdfast.run("backup", tmp_path / "backup", "--data", node.data), 0, "writes are lost")
        if size == 1:
            (node.data / re.search(r"by deleting (\S+)\.", log)[1]).unlink()
        node.start(*(["--repair"] if size > 1 else []))
        node.await_answer("GET", "order:0")
        assert node.ask("EXISTS", "order:199") == int(size > 1)
