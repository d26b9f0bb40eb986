"""Tests the sentinel port with real clients: what it tells, whom it lets in, and failovers."""

import subprocess
import unittest

import redis
from redis.sentinel import Sentinel

from cluster import HOST, ask, wait_until
from sentinels import HERE, SentinelCluster, Writer, call

cluster = None  # set by `run`; only names the program


def fields(entry):
    return dict(zip(entry[::2], entry[1::2]))


def master_port(sentinel_port, name="mymaster"):
    address = call(sentinel_port, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", name)
    return int(address[1]) if isinstance(address, list) else None


def is_closed(connection):
    """Reads until the server closes the connection. Returns the messages before that."""
    messages = []
    try:
        while True:
            messages.append(connection.read_response())
    except redis.ConnectionError:
        return messages


class Failover(unittest.TestCase):
    def setUp(self):
        self.servers = self.enterContext(SentinelCluster(cluster.binary, ["--enable-fault-injection"]))

    def start_writers(self, *libraries):
        """The sentinel of the leader comes first, so the clients lose it together with their master."""
        nodes = [self.servers.leader(), *self.servers.followers()]
        writers = [Writer(library, [self.servers.sentinels[node] for node in nodes], library) for library in libraries]
        for writer in writers:
            self.addCleanup(writer.stop)
        for writer in writers:
            writer.wait_for_writes()
        return writers

    def expect_to_go_on(self, writers, node):
        for writer in writers:
            writer.wait_for_writes(50)
            writer.stop()
            self.assertEqual(writer.lost(self.servers.ports[node]), set())

    def subscribe(self, port, *words):
        connection = redis.Connection(HOST, port, decode_responses=True, socket_timeout=60)
        self.addCleanup(connection.disconnect)
        connection.send_command(*words)
        connection.read_response()
        return connection

    def test_leader_killed_clients_go_on_and_every_sentinel_announces_it(self):
        writers = self.start_writers("redis-py", "ioredis", "node-redis")
        listeners = {node: self.subscribe(port, "SUBSCRIBE", "+switch-master")
                     for node, port in self.servers.sentinels.items()}
        leader, follower = self.servers.leader_and_follower()
        self.servers.kill(leader)
        self.expect_to_go_on(writers, follower)
        survivors = {str(self.servers.ports[node]) for node in self.servers.processes}
        for node in self.servers.processes:
            words = [""] * 5
            while words[2] != str(self.servers.ports[leader]):
                words = listeners[node].read_response()[2].split()
            self.assertEqual((words[0], words[4] in survivors), ("mymaster", True))
        replicas = map(fields, call(self.servers.sentinels[follower], "SENTINEL", "REPLICAS", "mymaster"))
        self.assertIn((str(self.servers.ports[leader]), "s_down,slave,disconnected"),
                      [(replica["port"], replica["flags"]) for replica in replicas])
        slots = call(self.servers.ports[follower], "CLUSTER", "SLOTS")
        self.assertNotIn(self.servers.ports[leader], [node[1] for node in slots[0][2:]])
        self.assertIn("slave,fail", call(self.servers.ports[follower], "CLUSTER", "NODES"))

    def test_leader_cut_off_it_says_so_and_clients_go_elsewhere(self):
        writers = self.start_writers("redis-py", "ioredis")
        leader, follower = self.servers.leader_and_follower()
        port = self.servers.ports[leader]
        subscriber = self.subscribe(port, "SUBSCRIBE", "news")
        idle = self.subscribe(port, "GET", "k")
        cache = self.subscribe(port, "CLIENT", "ID")
        cache.send_command("CLIENT", "ID")
        redirect = cache.read_response()
        cache.send_command("SUBSCRIBE", "__redis__:invalidate")
        cache.read_response()
        self.subscribe(port, "CLIENT", "TRACKING", "ON", "REDIRECT", redirect)
        self.assertEqual(call(port, "RAFT", "CUT", *(node for node in self.servers.ports if node != leader)), "OK")

        self.assertEqual((is_closed(subscriber), is_closed(idle)), ([], []))
        self.assertEqual(is_closed(cache)[:1], [["message", "__redis__:invalidate", None]])
        self.assertTrue(ask(port, "PING").startswith(b"-MASTERDOWN"))
        self.assertIn(b"role:slave", ask(port, "INFO", "replication"))
        self.assertNotIn(b"master", ask(port, "CLUSTER", "NODES"))
        sentinel = self.servers.sentinels[leader]
        self.assertEqual(ask(sentinel, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"), b"*-1\r\n")
        self.assertEqual(ask(sentinel, "SENTINEL", "MASTERS"), b"*0\r\n")
        self.expect_to_go_on(writers, follower)

        self.assertEqual(ask(port, "RAFT", "HEAL"), b"+OK\r\n")
        wait_until("the node to serve again", lambda: ask(port, "PING") == b"+PONG\r\n")
        wait_until("a master", lambda: master_port(sentinel) in self.servers.ports.values())


class Port(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.servers = SentinelCluster(cluster.binary, ["--sentinel-name=shop"], replica_ports=True)
        cls.enterClassContext(cls.servers)
        cls.enterClassContext(cls.servers.steady())
        cls.addresses = [(HOST, port) for port in cls.servers.sentinels.values()]

    def wait_for_replicas(self):
        wait_until("two replicas", lambda: all(len(Sentinel([a]).discover_slaves("shop")) == 2 for a in self.addresses))

    def test_all_sentinels_name_the_leader_and_each_other(self):
        leader = self.servers.ports[self.servers.leader()]
        for node, port in self.servers.sentinels.items():
            wait_until("the leader's name", lambda: master_port(port, "shop") == leader)
            self.assertIsNone(master_port(port, "mymaster"))
            others = {int(fields(entry)["port"]) for entry in call(port, "SENTINEL", "SENTINELS", "shop")}
            self.assertEqual(others, set(self.servers.sentinels.values()) - {self.servers.sentinels[node]})
            self.assertEqual(call(port, "ROLE"), ["sentinel", ["shop"]])
            self.assertIn("redis_mode:sentinel", call(port, "INFO"))

    def test_readers_of_replicas_find_one_and_the_main_port_stays_a_master(self):
        self.wait_for_replicas()
        sentinel = Sentinel(self.addresses)
        sentinel.master_for("shop").set("price", 7)
        replica = sentinel.slave_for("shop")
        self.assertEqual((replica.get("price"), replica.info()["role"]), (b"7", "slave"))
        script = ('const { Redis } = await import("ioredis");'
                  f'const client = new Redis({{ sentinels: [{{ host: "{HOST}", port: {self.addresses[0][1]} }}],'
                  '  name: "shop", role: "slave" });'
                  'console.log(await client.get("price")); process.exit(0);')
        self.assertEqual(subprocess.check_output(["node", "--input-type=module", "-e", script], cwd=HERE, timeout=120),
                         b"7\n")
        self.assertEqual({call(port, "ROLE")[0] for port in self.servers.ports.values()}, {"master"})

    def test_failover_asked_of_a_follower_moves_the_leadership(self):
        self.wait_for_replicas()
        leader, follower = self.servers.leader_and_follower()
        self.assertEqual(call(self.servers.sentinels[follower], "SENTINEL", "FAILOVER", "shop"), "OK")
        wait_until("another leader", lambda: self.servers.leader() != leader)
