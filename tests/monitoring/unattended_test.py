"""What must be noticed while nobody looks: backups that stop, and nodes that return after their removal."""

import os
import pathlib
import re
import socket
import subprocess
import unittest

from slips_test import Slipping, running
from watching import HOST, Watched, free_ports, wait_until
from cluster import ask


def tool(cluster, *words, node=1):
    return subprocess.run([cluster.binary, *map(str, words), f"--endpoints={HOST}:{cluster.ports[node]}"],
                          capture_output=True, text=True)


def info(cluster, node, name):
    return int(re.search(name + r":(\d+)", ask(cluster.ports[node], "INFO", "persistence").decode())[1])


class Backups(unittest.TestCase):
    def test_OnlyAStoredBackupCounts_AtAllNodesAndAfterTheirRestart(self):
        with Slipping(2, ["--backup-max-age=1"]) as cluster:
            self.assertEqual(tool(cluster, "export").returncode, 0)
            self.assertNotEqual(tool(cluster, "backup", "/dev/full").returncode, 0)
            self.assertEqual([info(cluster, node, "backup_last_save_time") for node in (1, 2)], [0, 0])
            self.assertEqual(tool(cluster, "backup", f"{cluster.folder}/backup").returncode, 0)
            saved = max(info(cluster, node, "backup_last_save_time") for node in (1, 2))
            self.assertGreater(saved, 0)
            wait_until("the records", lambda: len(list(pathlib.Path(cluster.folder).glob("node-*/backups"))) == 2)
            cluster.kill_all()
            cluster.start_all()
            cluster.await_problem("backup", "The last backup was saved")
            for node in (1, 2):
                wait_until("the time", lambda: int(cluster.metrics(node)["holdfast_backup_timestamp_seconds"]) == saved)
                ask(cluster.ports[node], "CONFIG", "SET", "backup-max-age", 0)
            cluster.await_health()

    def test_ArchiverDies_TheDoctorNamesItsLastEntry(self):
        with Slipping(1, ["--archive-max-lag=1"]) as cluster:
            with running(cluster.binary, "backup", "--follow", f"{cluster.folder}/archive",
                         f"--endpoints={HOST}:{cluster.ports[1]}"):
                wait_until("a base backup", lambda: info(cluster, 1, "backup_last_save_time"))
                before = info(cluster, 1, "archive_last_index")
                ask(cluster.ports[1], "SET", "k", "v")
                wait_until("the entry", lambda: info(cluster, 1, "archive_last_index") > before)
            cluster.await_problem("archive", "The archive ends", "with log entry")

    def test_ArchiverLosesItsCluster_WasReadyAndFails(self):
        with Slipping(1) as cluster, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(f"{cluster.folder}/notify")
            manager.settimeout(60)
            archiver = subprocess.Popen(
                [cluster.binary, "backup", "--follow", f"{cluster.folder}/archive", "--max-stall=5s",
                 f"--endpoints={HOST}:{cluster.ports[1]}"], stderr=subprocess.PIPE, text=True,
                env={**os.environ, "NOTIFY_SOCKET": manager.getsockname()})
            self.addCleanup(archiver.kill)
            self.assertEqual(manager.recv(100), b"READY=1")
            cluster.kill(1)
            self.assertIn("has not advanced", archiver.communicate(timeout=60)[1])
            self.assertEqual(archiver.returncode, 1)


class Nodes(unittest.TestCase):
    def test_RemovedNodeKnowsOnlyAFollower_SaysSoAndEnds(self):
        with Watched(3) as cluster:
            cluster.kill(3)
            port, peer = free_ports(2)
            with running(cluster.binary, "server", "--id=4", f"--data={cluster.folder}/node-4", "--join-as=learner",
                         f"--listen={HOST}:{port}", f"--peer-listen={HOST}:{peer}",
                         f"--join={HOST}:{cluster.ports[1]}"):
                wait_until("the learner", lambda: f"{HOST}:{port}" in tool(cluster, "member", "list").stdout)
                self.assertEqual(tool(cluster, "member", "replace", 3, 4, f"{HOST}:{peer}").returncode, 0)
                self.assertEqual(tool(cluster, "transfer", 4).returncode, 0)
                cluster.start(3)
                self.assertEqual(cluster.processes[3].wait(60), 0)
                self.assertIn("was removed from the cluster", cluster.log(3))

    def test_LogInTheJournal_HasPrioritiesOnlyThere(self):
        for is_journal in (True, False):
            cluster = Watched(1, ["--maxmemory-clients=1mb"])
            self.addCleanup(cluster.__exit__)
            log = pathlib.Path(cluster.folder, "1.log")
            log.touch()
            cluster.environment["JOURNAL_STREAM"] = f"{log.stat().st_dev}:{log.stat().st_ino if is_journal else 0}"
            cluster.start(1)
            wait_until("the start", lambda: "ready" in log.read_text())
            self.assertEqual(set(re.findall(r"(?m)^(<\d>)?\S+ (\w+) node=1", log.read_text())),
                             {("<6>", "info"), ("<4>", "warning")} if is_journal else {("", "info"), ("", "warning")})


class Keys(unittest.TestCase):
    def test_CommandsOnKeys_KeepToTheirDatabase(self):
        with Watched(1) as cluster:
            for words, output in ((("put", "k", "zero"), "OK\n"), (("put", "k", "one", "--database=1"), "OK\n"),
                                  (("append", "k", "!", "--database=1"), "4\n"), (("get", "k", "--database=1"), "one!"),
                                  (("put", "l", "two", "--database=2"), "OK\n"),
                                  (("del", "k", "l", "--database=1"), "1\n"), (("del", "k", "--database=1"), "0\n"),
                                  (("get", "k"), "zero")):
                done = tool(cluster, *words)
                self.assertEqual((done.returncode, done.stdout), (0, output), words)
            self.assertEqual(re.findall("zero|two", tool(cluster, "export", "--database=2").stdout), ["two"])
            done = tool(cluster, "del", "k", "--database=16")
            self.assertEqual((done.returncode, "out of range" in done.stderr), (1, True))
