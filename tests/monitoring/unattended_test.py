"""Tests the detection of two easily missed problems: backups that have stopped, and removed nodes that come back."""

import re
import socket

import pytest

from harness import Node, wait_until
from harness.marks import shapeless, started_with
from monitoring.doctor import await_doctor, await_problem, needs_peers
from monitoring.watching import metrics


def newest(cluster, name):
    return max(int(node.info("persistence")[name]) for node in cluster)


class Backups:
    @started_with("--backup-max-age=1", listeners=["http"], steady=False)
    def test_OnlyAStoredBackupCounts_AtAllNodesAndAfterTheirRestart(self, shape, tmp_path):
        shape.tool.must("export")
        assert shape.tool.run("backup", "/dev/full").returncode != 0
        assert newest(shape.nodes, "backup_last_save_time") == 0
        shape.tool.must("backup", tmp_path / "backup")
        saved = {node: newest(shape.cluster_of(node), "backup_last_save_time") for node in shape.nodes}
        assert min(saved.values()) > 0
        wait_until("the records", lambda: all((node.data / "backups").exists() for node in shape.nodes))
        for node in shape.nodes:
            node.kill()
        shape.start()
        await_problem(shape, "backup", "The last backup was saved")
        for node in shape.nodes:
            wait_until("the time", lambda: int(metrics(node)["holdfast_backup_timestamp_seconds"]) == saved[node])
            node.ask("CONFIG", "SET", "backup-max-age", 0)
        await_doctor(shape, code=0)

    @started_with("--archive-max-lag=1")
    def test_ArchiverDies_TheDoctorNamesItsLastEntry(self, shape, tmp_path):
        with shape.clusters[0].tool.start("backup", "--follow", tmp_path / "archive"):
            wait_until("a base backup", lambda: newest(shape.cluster, "backup_last_save_time"))
            before = newest(shape.cluster, "archive_last_index")
            shape.ask("SET", "k", "v")
            wait_until("the entry", lambda: newest(shape.cluster, "archive_last_index") > before)
        await_problem(shape, "archive", "The archive ends", "with log entry")

    def test_ArchiverLosesItsCluster_WasReadyAndFails(self, shape, tmp_path, cleanup):
        manager = cleanup.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.bind(f"{shape.cluster.folder}/notify")
        manager.settimeout(60)
        tool = shape.clusters[0].tool.having(NOTIFY_SOCKET=manager.getsockname())
        with tool.start("backup", "--follow", tmp_path / "archive", "--max-stall=5s") as archiver:
            assert manager.recv(100) == b"READY=1"
            shape.cluster.kill()
            assert "has not advanced" in archiver.finish(code=1)


class Nodes:
    @needs_peers
    # Use the short default election timeout, because it must expire several times before a node notices its removal.
    @started_with(steady=False)
    def test_RemovedNodeKnowsOnlyAFollower_SaysSoAndEnds(self, shape):
        tool, removed = shape.cluster.tool_at(shape.cluster[1]), shape.cluster[3]
        removed.kill()
        new = shape.cluster.add("--join-as=learner")
        new.start()
        wait_until("the learner", lambda: new.address in tool.run("member", "list").stdout)
        tool.must("member", "replace", removed.id, new.id, new.peer_address)
        wait_until("the new node to lead", lambda: tool.run("transfer", new.id).returncode == 0)
        removed.start()
        assert "was removed from the cluster" in removed.finish()

    @shapeless("a process chooses the form of its log before it knows a cluster")
    @pytest.mark.parametrize("is_journal", (True, False))
    def test_LogInTheJournal_HasPrioritiesOnlyThere(self, holdfast, tmp_path, cleanup, is_journal):
        log = tmp_path / "log"
        output = cleanup.enter_context(log.open("w"))
        program = holdfast.having(JOURNAL_STREAM=f"{log.stat().st_dev}:{log.stat().st_ino if is_journal else 0}")
        flags = Node(program, tmp_path / "data").flags("--id=", "--maxmemory-clients=1mb")
        with program.start("server", *flags, stderr=output):
            wait_until("the start", lambda: "ready" in log.read_text())
        assert set(re.findall(r"(?m)^(<\d>)?\S+ (\w+) node=1", log.read_text())) == (
            {("<6>", "info"), ("<4>", "warning")} if is_journal else {("", "info"), ("", "warning")})


class Keys:
    def test_CommandsOnKeys_KeepToTheirDatabase(self, shape):
        for words, output in ((("put", "k", "zero"), "OK\n"), (("put", "k", "one", "--database=1"), "OK\n"),
                              (("append", "k", "!", "--database=1"), "4\n"), (("get", "k", "--database=1"), "one!"),
                              (("put", "l", "two", "--database=2"), "OK\n"),
                              (("del", "k", "l", "--database=1"), "1\n"), (("del", "k", "--database=1"), "0\n"),
                              (("get", "k"), "zero")):
            assert shape.tool.must(*words) == output, words
        assert re.findall("zero|two", shape.tool.must("export", "--database=2")) == ["two"]
        done = shape.tool.run("del", "k", "--database=16")
        assert (done.returncode, "out of range" in done.stderr) == (1, True)
