"""Tests that clients of different nodes see each other, as on one server."""

import subprocess
import unittest

import redis

from cluster import HOST, Cluster, suspend, wait_until
from sentinels import HERE, call, client

cluster = None  # set by `run`; only names the program

PUBLISH = "return redis.call('publish', ARGV[1], 'x')"


class AnyNode(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.servers = cls.enterClassContext(Cluster(cluster.binary))
        cls.ports = list(cls.servers.ports.values())

    def setUp(self):
        self.servers.start_all()
        self.assertEqual(self.holdfast("wait", "--all").returncode, 0)

    def holdfast(self, *words):
        endpoints = ",".join(f"{HOST}:{port}" for port in self.ports)
        return subprocess.run([cluster.binary, *words, "--endpoints", endpoints], capture_output=True, text=True)

    def connect(self, port, *words):
        connection = redis.Connection(HOST, port, decode_responses=True, socket_timeout=60)
        self.addCleanup(connection.disconnect)
        connection.send_command(*words)
        return connection

    def expect_everywhere(self, reply, *words):
        for node in self.servers.processes:
            wait_until(f"{reply} for {words}", lambda: call(self.servers.ports[node], *words) == reply)

    def test_subscribers_are_counted_everywhere_until_their_node_dies(self):
        for port in self.ports:
            self.connect(port, "SUBSCRIBE", "news").read_response()
        self.connect(self.ports[0], "PSUBSCRIBE", "ne*").read_response()
        self.expect_everywhere(["news", 3], "PUBSUB", "NUMSUB", "news")
        self.expect_everywhere(4, "PUBLISH", "news", "x")
        self.expect_everywhere(4, "EVAL", PUBLISH, 0, "news")
        self.expect_everywhere(1, "EVAL", "return redis.call('pubsub', 'numpat')", 0)
        in_cluster_mode = client(self.ports[1])
        in_cluster_mode.execute_command("CLUSTER", "SLOTS")
        self.assertEqual(in_cluster_mode.execute_command("PUBSUB", "NUMSUB", "news"), ["news", 1])
        self.servers.kill(1)
        self.expect_everywhere(2, "EVAL", PUBLISH, 0, "news")

    def test_ioredis_in_cluster_mode_adds_up_the_nodes_to_the_right_number(self):
        for port in self.ports:
            self.connect(port, "SUBSCRIBE", "sum").read_response()
        self.expect_everywhere(["sum", 3], "PUBSUB", "NUMSUB", "sum")
        script = ('const { Cluster } = await import("ioredis");'
                  f'const cluster = new Cluster([{{ host: "{HOST}", port: {self.ports[0]} }}]);'
                  'await cluster.get("k");'
                  'const counts = await Promise.all(cluster.nodes().map((node) => node.pubsub("NUMSUB", "sum")));'
                  'console.log(counts.reduce((sum, [, count]) => sum + count, 0)); process.exit(0);')
        wait_until("the sum", lambda: subprocess.run(
            ["node", "--input-type=module", "-e", script], cwd=HERE, timeout=120,
            stdout=subprocess.PIPE).stdout == b"3\n")

    def test_named_clients_are_listed_and_killed_from_another_node(self):
        self.assertEqual(call(self.ports[0], "ACL", "SETUSER", "ann", "on", ">secret", "+@all"), "OK")
        clients = [client(port, username="ann", password="secret", client_name=f"w{port}") for port in self.ports]

        def listed():
            lines = [dict(field.split("=", 1) for field in line.split())
                     for line in call(self.ports[0], "CLIENT", "LIST").splitlines()]
            return {line["name"]: line["id"] for line in lines if line["user"] == "ann"}

        wait_until("all names", lambda: len(set(listed().values())) == len(clients))
        self.assertEqual(call(self.ports[0], "CLIENT", "KILL", "ID", listed()[f"w{self.ports[1]}"]), 1)
        wait_until("one name less", lambda: set(listed()) == {f"w{self.ports[0]}", f"w{self.ports[2]}"})
        self.assertEqual(call(self.ports[1], "CLIENT", "KILL", "USER", "ann"), 2)
        wait_until("no names", lambda: not listed())

    def test_frozen_node_has_no_lag_of_zero_and_wait_says_so(self):
        leader, follower = self.servers.leader_and_follower()
        suspend(self.servers.processes[follower])
        self.addCleanup(self.servers.kill, follower)

        def lag_and_connected():
            rows = [line.split() for line in self.holdfast("member", "list").stdout.splitlines()]
            return [row[-2:] for row in rows if row[0] == str(follower)]

        self.ports = [self.servers.ports[leader]]
        wait_until("the node to be down", lambda: lag_and_connected()[0][1] == "no")
        self.assertNotEqual(lag_and_connected()[0][0], "0")
        waited = self.holdfast("wait", "--timeout", "0.2")
        self.assertEqual(waited.returncode, 1)
        self.assertIn("not ready in time", waited.stderr)
