"""Tests with the stored folders, backups, archives and names of the releases. tests/releases/record describes them."""

import contextlib
import functools
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import corpus
import offers
import workload
from cluster import HOST, Cluster, ask, wait_until
from wire import Connection, parse

binary = None  # set by tests/releases/run

HERE = pathlib.Path(__file__).resolve().parent
# What the first release offered, and what can't come back. CHANGELOG.md tells users.
WITHDRAWN = {
    # Some clients refuse a line with a field that Redis does not have.
    "leader CLIENT INFO: pending", "follower CLIENT INFO: pending",
}


@functools.cache
def offered_today():
    return offers.offered(binary)


def holdfast(*args, program=None, **options):
    return subprocess.run([program or binary, *map(str, args)], capture_output=True, text=True, timeout=120,
                          check=False, **options)


def serves(port):
    try:
        return ask(port, "EXISTS", "k").startswith(b":")
    except OSError:  # the node is starting, perhaps again in order to join
        return False


def files_in(folder):
    return {path: path.read_bytes() for path in pathlib.Path(folder).rglob("*")
            if path.is_file() and path.name != "lock"}


class WithStoredData(unittest.TestCase):
    release = None

    def stored(self, name):
        return HERE / self.release / name

    def answers(self, name):
        return json.loads(self.stored(name + ".json").read_text())

    @contextlib.contextmanager
    def stopped(self, name=None, nodes=1):
        """A cluster that is not started yet, with copies of the stored folders `name`."""
        cluster = Cluster(binary, nodes)
        try:
            for node in cluster.ports if name else ():
                folder = f"{cluster.folder}/node-{node}"
                shutil.copytree(self.stored(name) / f"node-{node}", folder)
                os.makedirs(f"{folder}/snapshot", exist_ok=True)  # git does not keep empty folders
            yield cluster
        finally:
            cluster.__exit__()

    def start(self, cluster, *nodes):
        for node in nodes:
            cluster.start(node)
        for node in nodes:
            wait_until(f"node {node} serves", lambda: serves(cluster.ports[node]))

    def expect_answers(self, cluster, answers):
        for port in cluster.ports.values():
            with Connection(port) as node:
                self.assertEqual([[command, workload.ask(node, command)] for command, _ in answers], answers)

    def expect_one_digest(self, cluster):
        def states_at_one_entry():
            states = set()
            for port in cluster.ports.values():
                with Connection(port) as node:
                    states.add(corpus.state(node))
            return states if len({index for index, _ in states}) == 1 else None

        self.assertEqual(len(wait_until("all nodes have applied the same entries", states_at_one_entry)), 1)
        # A node whose state differs would get that of the others.
        self.assertEqual(list(pathlib.Path(cluster.folder).glob("*/damaged-*")), [])


class EachRelease(WithStoredData):
    maxDiff = None

    def test_names_that_were_offered_are_all_there(self):
        names = set(self.stored("offers.txt").read_text().splitlines())
        self.assertEqual(sorted(names - offered_today() - WITHDRAWN), [])

    def test_folder_of_one_node_opens_whole_and_takes_writes(self):
        with self.stopped("one") as cluster:
            for value in ("first start", "second start"):
                self.start(cluster, 1)
                self.expect_answers(cluster, self.answers("one"))
                self.assertEqual(ask(cluster.ports[1], "SET", "undecided", value), b"+OK\r\n")
                cluster.kill_all()

    def test_old_leader_starts_last_and_its_uncommitted_write_is_dropped(self):
        with self.stopped("three", nodes=3) as cluster:
            self.start(cluster, 2, 3)
            self.start(cluster, 1)
            self.expect_answers(cluster, [*self.answers("three"), [["GET", "undecided"], "$3\r\nold\r\n"]])
            self.expect_one_digest(cluster)

    def test_old_leader_is_elected_again_and_its_uncommitted_write_is_committed(self):
        with self.stopped("three", nodes=3) as cluster:
            self.start(cluster, 1, 2)
            self.start(cluster, 3)
            self.expect_answers(cluster, [*self.answers("three"), [["GET", "undecided"], "$3\r\nnew\r\n"]])
            self.expect_one_digest(cluster)

    def test_node_that_loses_its_disk_afterwards_joins_again(self):
        with self.stopped("three", nodes=3) as cluster:
            self.start(cluster, 1, 2, 3)
            cluster.kill(2)
            shutil.rmtree(f"{cluster.folder}/node-2")
            self.start(cluster, 2)
            self.expect_answers(cluster, self.answers("three"))
            self.expect_one_digest(cluster)

    def test_backup_is_verified(self):
        verified = holdfast("verify", self.stored("backup"), "--json")
        self.assertEqual(verified.returncode, 0, verified.stderr)
        summary = json.loads(verified.stdout)
        self.assertEqual(summary["sessions"], 4)
        self.assertGreater(summary["keys"], 40)

    def test_backup_is_restored_whole(self):
        with self.stopped() as cluster:
            restored = holdfast("restore", self.stored("backup"), "--id=1", f"--data={cluster.folder}/node-1")
            self.assertEqual(restored.returncode, 0, restored.stderr)
            self.start(cluster, 1)
            self.expect_answers(cluster, self.answers("one"))
            self.assertEqual(ask(cluster.ports[1], "SET", "first write", "v"), b"+OK\r\n")
            self.assertGreater(int(ask(cluster.ports[1], "REVISION", "first write")[1:]), 2**40)

    def test_backup_is_exported_with_values_and_expiries(self):
        with Cluster(binary, nodes=1) as cluster:
            commands = f"{cluster.folder}/commands"
            with open(commands, "wb") as file:
                subprocess.run([binary, "export", self.stored("backup")], stdout=file, stderr=subprocess.DEVNULL,
                               check=True)
            imported = holdfast("import", commands, f"--endpoints={HOST}:{cluster.ports[1]}")
            self.assertEqual(imported.returncode, 0, imported.stderr)
            self.expect_answers(cluster, [answer for answer in self.answers("one")
                                          if answer[0][0] in ("DBSIZE", "MGET", "PEXPIRETIME")])

    def test_log_is_printed_and_stays_as_it_is(self):
        with self.stopped("three", nodes=3) as cluster:
            before = files_in(cluster.folder)
            printed = holdfast("log", f"{cluster.folder}/node-1")
            self.assertEqual(printed.returncode, 0, printed.stderr)
            self.assertIn('"SET" "undecided" "new"', printed.stdout)
            self.assertIn("(becomes a voter)", printed.stdout)
            self.assertEqual(files_in(cluster.folder), before)

    def test_log_as_json_names_the_cluster_in_each_segment(self):
        def clusters(folder):
            lines = map(json.loads, holdfast("log", folder, "--json").stdout.splitlines())
            return {line["cluster"] for line in lines if line["type"] == "segment"}

        for name, nodes in (("one", 1), ("three", 3)):
            with self.stopped(name, nodes) as cluster:
                folders = [f"{cluster.folder}/node-{node}" for node in cluster.ports]
                before = list(map(clusters, folders))
                self.start(cluster, *cluster.ports)
                cluster.kill_all()
                self.assertEqual(before + list(map(clusters, folders)), [before[0]] * 2 * nodes)
                self.assertEqual(len(before[0] - {0}), 1)


class SinceThirdRelease(WithStoredData):
    """It brought archives, feeds, caches and imports that follow a Redis."""

    maxDiff = None

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.archive = shutil.copytree(self.stored("archive"), self.folder / "archive")
        self.moment = self.answers("moment")

    @contextlib.contextmanager
    def restored(self, *source):
        with self.stopped() as cluster:
            restored = holdfast("restore", *source, "--id=1", f"--data={cluster.folder}/node-1")
            self.assertEqual(restored.returncode, 0, restored.stderr)
            self.start(cluster, 1)
            yield cluster

    def expect_whole_archive(self):
        verified = holdfast("verify", self.archive, "--json")
        self.assertEqual(verified.returncode, 0, verified.stderr)
        summary = json.loads(verified.stdout)
        self.assertFalse(summary["gaps"])
        self.assertEqual(len(summary["ranges"]), 1)

    def expect_feed_and_import(self, cluster):
        with Connection(cluster.ports[1]) as node:
            fields = parse(node.ask("IMPORT", "STATUS"))
            state = dict(zip(fields[::2], fields[1::2]))
            self.assertEqual((state[b"phase"], len(state[b"replication-id"])), (b"switched", 40))
            workload.send(node, workload.split("SELECT 1", "SET config:later value"))
            [(number, entry)] = parse(node.ask("XREVRANGE", "changes", "+", "-", "COUNT", "1"))
            self.assertGreater(int(number.split(b"-")[0]), 3)
            self.assertLessEqual({b"config:later", b"value"}, set(entry[1::2]))

    def test_feed_goes_on_and_import_stays_switched_over(self):
        with self.stopped("three", nodes=3) as cluster:
            self.start(cluster, 1, 2, 3)
            self.expect_feed_and_import(cluster)
        with self.restored(self.stored("backup")) as cluster:
            self.expect_feed_and_import(cluster)

    def test_archive_is_verified_and_searched_and_stays_as_it_is(self):
        before = files_in(self.archive)
        self.expect_whole_archive()
        self.assertIn(f"--until {self.moment['index']} ", holdfast("log", self.archive, "--command=FLUSHALL").stdout)
        self.assertEqual(files_in(self.archive), before)

    def test_archive_is_restored_to_an_index_and_to_a_time(self):
        for until in (self.moment["index"], f"@{self.moment['unix_ms']}"):
            with self.restored(self.archive, f"--until={until}") as cluster:
                self.expect_answers(cluster, self.answers("archived"))
                self.expect_feed_and_import(cluster)

    def test_archive_is_continued_without_a_gap_and_keeps_its_moments(self):
        with self.stopped("archived") as cluster:
            self.start(cluster, 1)
            follow = [binary, "backup", "--follow", self.archive, f"--endpoints={HOST}:{cluster.ports[1]}"]
            with subprocess.Popen(follow, stderr=subprocess.PIPE, text=True) as archiver:
                try:
                    self.assertEqual(ask(cluster.ports[1], "SET", "upgraded", "v"), b"+OK\r\n")
                    # The key alone would also find the archive's old FLUSHALL.
                    search = ["log", self.archive, "--command=SET", "--key=upgraded"]
                    wait_until("the write is archived",
                               lambda: archiver.poll() is not None or holdfast(*search).returncode == 0)
                finally:
                    archiver.terminate()
                said = archiver.stderr.read()
            self.assertEqual(archiver.returncode, 0, said)
        self.expect_whole_archive()
        with self.restored(self.archive) as cluster, Connection(cluster.ports[1]) as node:
            self.assertEqual(sorted(parse(node.ask("KEYS", "*"))), [b"unarchived", b"upgraded"])
        with self.restored(self.archive, f"--until={self.moment['index']}") as cluster:
            self.expect_answers(cluster, self.answers("archived"))


class FirstRelease(WithStoredData):
    release = "4d25288"

    def test_backup_of_a_folder_does_not_convert_it(self):
        with self.stopped("one") as cluster:
            before = files_in(cluster.folder)
            refused = holdfast("backup", f"{cluster.folder}/backup", f"--data={cluster.folder}/node-1")
            self.assertEqual(refused.returncode, 1)
            self.assertIn("Start `holdfast server` once", refused.stderr)
            self.assertEqual(files_in(cluster.folder), before)

    def test_log_that_is_a_link_to_another_place_stays_there(self):
        with self.stopped("one") as cluster:
            log = pathlib.Path(cluster.folder, "node-1", "log")
            log.symlink_to(log.rename(f"{cluster.folder}/elsewhere"))
            self.start(cluster, 1)
            self.expect_answers(cluster, self.answers("one"))
            self.assertTrue(log.is_symlink())
            self.assertIn("converting segment 2 of", pathlib.Path(cluster.folder, "1.log").read_text())


class Program(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_version_names_the_commit_and_the_formats(self):
        self.assertRegex(holdfast("--version").stdout,
                         r"^holdfast \d+\.\d+\.\d+\ncommit: ([0-9a-f]{7,}(-modified)?|unknown)\n"
                         r"data folder formats: 2 to \d+\n(.+\n)+rules: 1 to \d+\n")

    def test_backup_of_a_newer_format_is_not_called_damaged(self):
        (self.folder / "backup").write_bytes(b"HOLDSNAP\x63\0\0\0" + bytes(range(200)))
        refused = holdfast("verify", self.folder / "backup")
        self.assertEqual(refused.returncode, 1)
        self.assertIn("newer version of Holdfast", refused.stderr)
        self.assertNotIn("damaged", refused.stderr)

    def test_sim_runs_a_scenario_by_its_name(self):
        self.assertIn("InitialElection", holdfast("sim", "--list").stdout)
        passed = holdfast("sim", "--scenario=InitialElection", "--seed=3")
        self.assertEqual(passed.returncode, 0)
        self.assertIn("InitialElection passed with seed 3", passed.stdout)
        self.assertEqual(holdfast("sim", "--scenario=Unknown").returncode, 2)

    def test_check_of_a_missing_file_has_the_exit_code_of_the_first_release(self):
        refused = holdfast("check", self.folder / "missing")
        self.assertEqual(refused.returncode, 3)
        self.assertIn(str(self.folder / "missing"), refused.stderr)

    def test_sim_without_the_lab_says_how_to_get_it(self):
        alone = shutil.copy(binary, self.folder)
        refused = holdfast("sim", program=alone, env={"PATH": str(self.folder)})
        self.assertEqual(refused.returncode, 2)
        self.assertIn("scripts/build release holdfast-lab", refused.stderr)
        self.assertEqual(holdfast("sim", "--list", program=alone, env={"PATH": os.path.dirname(binary)}).returncode, 0)
