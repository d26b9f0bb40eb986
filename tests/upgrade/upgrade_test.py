"""Tests with earlier versions of Holdfast, and this one, whose program is `new`."""

import functools
import os
import random
import shutil
import signal
import subprocess
import unittest

import commands
import corpus
import load
from cluster import HOST, Cluster, ask, free_ports, wait_until
from wire import Connection, parse

first = second = new = None  # set by tests/upgrade/run; `first` and `second` are the programs of these releases

OTHER_PROTOCOL = "another version of the peer protocol"
STATE_DIFFERS = "the data of this node differs"


class Mixed(Cluster):
    """A cluster whose nodes can run different versions."""

    def log(self, node):
        with open(os.path.join(self.folder, f"{node}.log")) as file:
            return file.read()

    def stop(self, node):
        process = self.processes.pop(node)
        process.send_signal(signal.SIGTERM)
        process.wait(timeout=30)

    def change_version(self, node, binary, *options):
        self.stop(node)
        self.binary = binary
        self.start(node, *options)
        self.wait_for(node)

    def serves(self, node):
        """Whether the node answers a read, for which it needs all that the others have."""
        try:
            return ask(self.ports[node], "EXISTS", "k").startswith(b":")
        except OSError:
            return False

    def wait_for(self, node):
        wait_until(f"node {node} serves", lambda: self.serves(node), 60)

    def rules(self, field="rules"):
        """Returns a field of RAFT STATUS for each node."""
        values = []
        for port in self.ports.values():
            with Connection(port) as connection:
                values.append(corpus.status(connection)[field])
        return values

    def wait_for_newest_rules(self):
        wait_until("the newest rules are in force",
                   lambda: self.rules() == self.rules("rules_known"), 60)


class NewShard(Cluster):
    """One node, which answers no read until it is added."""

    def find_leader(self):
        try:
            return 1 if b"raft_role:leader" in ask(self.ports[1], "INFO", "raft") else None
        except OSError:
            return None


@functools.cache
def can_work_together(old):
    """Whether the two versions can form a cluster."""
    with Mixed(old, nodes=2) as cluster:
        cluster.stop(2)
        cluster.binary = new
        cluster.start(2)
        refused = lambda: OTHER_PROTOCOL in cluster.log(1) + cluster.log(2)
        wait_until("the nodes have met", lambda: refused() or cluster.find_leader(), 60)
        return not refused()


class Upgrade(unittest.TestCase):
    old = None  # the earlier program; tests/upgrade/run makes a class for each

    def setUp(self):
        if not can_work_together(self.old):
            self.skipTest("the versions speak different peer protocols")

    def check(self, cluster, writers):
        for node in cluster.ports:
            self.assertEqual(writers.lost(cluster.ports[node]), [], f"node {node}")
            self.assertNotIn(STATE_DIFFERS, cluster.log(node))
        self.assertGreater(min(writers.acknowledged), 0)

    def test_rolling_upgrade_under_load_loses_no_write_and_gives_no_error(self):
        with Mixed(self.old) as cluster:
            with load.Load(cluster.ports.values()) as writers:
                for node in cluster.ports:
                    cluster.change_version(node, new)
                cluster.wait_for_newest_rules()
            self.check(cluster, writers)
            self.assertEqual(writers.errors, [])

    def test_upgraded_cluster_gets_a_second_shard(self):
        keys = [f"key{number}" for number in range(200)]
        *ports, shard_port = free_ports(4)
        with Mixed(self.old) as cluster, NewShard(new, 1, ("--shard=2", f"--shard-listen={HOST}:{shard_port}")) as added:
            for key in keys:
                wait_until("it is written", lambda: ask(cluster.ports[1], "SET", key, key) == b"+OK\r\n")
            for node, port in zip(cluster.ports, ports):
                cluster.change_version(node, new, f"--shard-listen={HOST}:{port}")
            cluster.wait_for_newest_rules()
            subprocess.run([new, "shard", "add", f"{HOST}:{added.ports[1]}",
                            "--endpoints", f"{HOST}:{cluster.ports[1]}"], check=True)
            found = [[key for key in keys if key.encode() in ask(port, "GET", key)]
                     for port in (cluster.ports[1], added.ports[1], shard_port)]
            self.assertEqual(found[:2], [keys, keys])
            self.assertIn(len(found[2]), range(50, 150))

    def test_downgrade_while_an_old_node_is_left_loses_no_write(self):
        with Mixed(self.old) as cluster:
            cluster.wait_for_newest_rules()
            before = cluster.rules()
            with load.Load(cluster.ports.values()) as writers:
                for node in (1, 2):
                    cluster.change_version(node, new)
                self.assertEqual(cluster.rules(), before)
                for node in (1, 2):
                    cluster.change_version(node, self.old)
            self.check(cluster, writers)

    def test_last_old_node_that_loses_its_disk_joins_again_under_its_rules(self):
        with Mixed(self.old) as cluster:
            cluster.wait_for_newest_rules()
            before = cluster.rules()
            for node in (1, 2):
                cluster.change_version(node, new)
            cluster.stop(3)
            shutil.rmtree(os.path.join(cluster.folder, "node-3"))
            cluster.binary = self.old
            cluster.start(3)
            cluster.wait_for(3)
            self.assertEqual(cluster.rules(), before)

    def test_downgrade_after_new_rules_are_in_force_is_refused(self):
        with Mixed(new) as cluster:
            cluster.wait_for_newest_rules()
            cluster.stop(1)
            cluster.binary = self.old
            cluster.start(1)
            process = cluster.processes[1]
            wait_until("node 1 serves or ends",
                       lambda: process.poll() is not None or cluster.serves(1), 60)
            if process.poll() is None:
                self.assertEqual(cluster.rules(), cluster.rules("rules_known"))
                self.skipTest("both versions know the same rules")
            del cluster.processes[1]
            self.assertEqual(process.returncode, 1)
            self.assertIn("start this node with the version that the other nodes run", cluster.log(1))
            cluster.binary = new
            cluster.start(1)
            cluster.wait_for(1)

    def test_both_versions_execute_commands_alike(self):
        """If this fails, a command has changed without a new version of the rules: see CONTRIBUTING.md."""
        with Mixed(self.old, nodes=2, options=["--max-value-bytes=1048576"]) as cluster:
            cluster.wait_for_newest_rules()
            released_rules = cluster.rules()
            cluster.change_version(2, new)
            self.assertIsNone(corpus.first_difference(list(cluster.ports.values()), 50_000, seed=1))
            self.assertEqual(cluster.rules(), released_rules)


class FirstRelease(unittest.TestCase):
    """It speaks another peer protocol and has older formats, so all nodes are upgraded at once."""

    def upgrade(self, cluster):
        cluster.kill_all()
        cluster.binary = new
        cluster.start_all()
        cluster.wait_for_newest_rules()

    def expect_one_digest(self, cluster):
        def states_at_one_entry():
            states = set()
            for port in cluster.ports.values():
                with Connection(port) as connection:
                    states.add(corpus.state(connection))
            return states if len({index for index, _ in states}) == 1 else None

        self.assertEqual(len(wait_until("all nodes have applied the same entries", states_at_one_entry)), 1)
        for node in cluster.ports:
            self.assertNotIn(STATE_DIFFERS, cluster.log(node))

    def test_node_that_cannot_take_part_says_so_and_the_others_serve(self):
        with Mixed(first) as cluster:
            cluster.stop(1)
            cluster.binary = new
            cluster.start(1)
            wait_until("node 1 says why", lambda: OTHER_PROTOCOL in cluster.log(1), 60)
            wait_until("the others serve", lambda: ask(cluster.ports[2], "SET", "k", "v") == b"+OK\r\n")
            self.assertIsNone(cluster.processes[1].poll())

    def test_kill_under_load_with_unequal_logs_and_snapshots_loses_no_write(self):
        with Mixed(first, options=["--segment-bytes=1mb"]) as cluster:
            with load.Load(cluster.ports.values()) as writers:
                def write_more():
                    goal = sum(writers.acknowledged) + 300
                    wait_until("more writes", lambda: sum(writers.acknowledged) > goal, 60)

                for node in (1, 2):
                    write_more()
                    # The snapshot then makes the node delete the segments at the front of its log.
                    for _ in range(30):
                        ask(cluster.ports[node], "SET", "large", b"x" * 900_000)
                    self.assertEqual(ask(cluster.ports[node], "RAFT", "SNAPSHOT"), b"+OK\r\n")
                cluster.kill(cluster.followers()[0])
                write_more()
                cluster.kill_all()
            self.upgrade(cluster)
            for node in cluster.ports:
                self.assertEqual(writers.lost(cluster.ports[node]), [], f"node {node}")
            self.expect_one_digest(cluster)

    def test_random_commands_are_executed_again_as_the_first_release_did(self):
        """Node 1 has their results in a snapshot, also their replies. Node 2 executes them again."""
        dice = random.Random(1)
        options = ["--max-value-bytes=1048576", "--snapshot-log-bytes=1gb"]
        with Mixed(first, nodes=2, options=options) as cluster:
            with Connection(cluster.ports[1]) as node:
                names = corpus.known_names(node)
                for _ in range(200):
                    session = b"%d" % parse(node.ask("SESSION", "OPEN"))
                    batch = [commands.random_command(dice, names) for _ in range(100)]
                    node.ask_all(list(corpus.transactions(session, 1, batch)))
                    # The first release logged and refused commands that it did not know.
                    unknown = [commands.random_command(dice, sorted(commands.GENERATORS)) for _ in range(10)]
                    node.ask_all([[b"ONCE", session, b"%d" % n, *words] for n, words in enumerate(unknown, 101)])
                self.assertEqual(node.ask("RAFT", "SNAPSHOT"), b"+OK\r\n")
            self.upgrade(cluster)
            self.assertEqual(cluster.rules("snapshot_index")[1], 0)
            self.expect_one_digest(cluster)

    def test_converted_folder_is_refused_by_earlier_versions_and_not_called_damaged(self):
        with Mixed(first, nodes=1) as cluster:
            self.upgrade(cluster)
            cluster.stop(1)
            for cluster.binary in (first, second):
                cluster.start(1)
                self.assertEqual(cluster.processes.pop(1).wait(timeout=60), 1)
            self.assertEqual(cluster.log(1).count("has format version 4"), 2)
