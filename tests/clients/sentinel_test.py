"""Tests the sentinel port with real clients: its replies, authentication, and failovers."""

import subprocess
import sys
import time

import pytest
from redis.sentinel import Sentinel

from clients import nodejs
from clients.steps import cluster_port, needs_other_nodes, read_until_closed, subscribe
from clients.writers import Writer
from harness import HOST, ROOT, wait_until, wire
from harness.marks import shapeless, started_with

pytestmark = started_with(listeners=["sentinel"], sizes=(1, 3, 1))


@pytest.fixture
def cluster(shape):
    """The cluster whose sentinel ports the clients use. With shards, the keys are in another cluster."""
    return shape.cluster_of(shape.entry)


def ask_sentinel(node, *words):
    return node.ask(*words, port=node.ports["sentinel"])


def fields(entry):
    return dict(zip(entry[::2], entry[1::2]))


def master_port(node, name="mymaster"):
    address = ask_sentinel(node, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", name)
    return int(address[1]) if isinstance(address, list) else None


def start_writers(cluster, cleanup, *libraries):
    """Starts a Writer for each library, and waits until all of them write.

    The leader's sentinel port is listed first, so that killing the leader also takes away each client's first sentinel.
    """
    ports = [node.ports["sentinel"] for node in cluster.leader_first()]
    writers = [cleanup.enter_context(Writer(library, ports)) for library in libraries]
    for writer in writers:
        writer.wait_for_writes()
    return writers


def expect_to_go_on(writers, node):
    for writer in writers:
        writer.wait_for_writes(50)
        writer.kill()
        assert writer.lost(node.port) == set()


def await_replicas(cluster):
    """Waits until every sentinel reports two replicas, and returns the addresses of the sentinels."""
    addresses = [(HOST, node.ports["sentinel"]) for node in cluster]
    wait_until("two replicas", lambda: all(len(Sentinel([one]).discover_slaves("shop")) == 2 for one in addresses))
    return addresses


@needs_other_nodes
class Failover:
    def test_leader_killed_clients_go_on_and_every_sentinel_announces_it(self, cluster, cleanup):
        writers = start_writers(cluster, cleanup, "redis-py", "ioredis", "node-redis")
        leader, *survivors = cluster.leader_first()
        listeners = [subscribe(node, "SUBSCRIBE", "+switch-master", port=node.ports["sentinel"]) for node in survivors]
        leader.kill()
        follower = survivors[0]
        expect_to_go_on(writers, follower)
        for listener in listeners:
            words = [""] * 5
            while words[2] != str(leader.port):
                words = listener.read()[2].split()
            assert words[0] == "mymaster" and int(words[4]) in [node.port for node in survivors]
        replicas = map(fields, ask_sentinel(follower, "SENTINEL", "REPLICAS", "mymaster"))
        assert (str(leader.port), "s_down,slave,disconnected") in [(one["port"], one["flags"]) for one in replicas]
        assert cluster_port(leader) not in [node[1] for slots in follower.ask("CLUSTER", "SLOTS") for node in slots[2:]]
        assert "slave,fail" in follower.ask("CLUSTER", "NODES")

    def test_leader_killed_ioredis_has_time_to_reconnect_before_it_hears_of_it(self, cluster):
        leader, follower, _ = cluster.leader_first()
        wait_until("the leader's name", lambda: master_port(follower) == leader.port)
        listener = follower.connect(port=follower.ports["sentinel"])
        listener.must_all(["CLIENT SETINFO LIB-NAME ioredis", "SUBSCRIBE +switch-master"])
        begin = time.monotonic()
        leader.kill()
        assert listener.read()[2].split()[2] == str(leader.port)
        assert time.monotonic() - begin >= 2

    @started_with("--enable-fault-injection", steady=False)
    def test_leader_cut_off_it_says_so_and_clients_go_elsewhere(self, shape, cluster, cleanup):
        writers = start_writers(cluster, cleanup, "redis-py", "ioredis")
        leader, *others = cluster.leader_first()
        subscriber, idle = subscribe(leader, "SUBSCRIBE", "news"), subscribe(leader, "GET", "k")
        cache = leader.connect()
        redirect, _ = cache.must_all(["CLIENT ID", "SUBSCRIBE __redis__:invalidate"])
        subscribe(leader, "CLIENT", "TRACKING", "ON", "REDIRECT", redirect)
        assert leader.ask("RAFT", "CUT", *(node.id for node in others)) == "OK"

        assert (read_until_closed(subscriber), read_until_closed(idle)) == ([], [])
        assert read_until_closed(cache)[:1] == [["message", "__redis__:invalidate", None]]
        assert leader.ask("PING").startswith("MASTERDOWN")
        assert leader.info("replication")["role"] == "slave"
        assert leader.ask("CLUSTER", "NODES").count("master") == len(shape.clusters) - 1
        with wire.Connection(leader.ports["sentinel"]) as sentinel:
            assert sentinel.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster") == b"*-1\r\n"
        assert ask_sentinel(leader, "SENTINEL", "MASTERS") == []
        expect_to_go_on(writers, others[0])

        assert leader.ask("RAFT", "HEAL") == "OK"
        leader.await_ready()
        wait_until("a master", lambda: master_port(leader) in [node.port for node in cluster])


@started_with("--sentinel-name=shop", listeners=["sentinel", "replica"])
class Port:
    def test_all_sentinels_name_the_leader_and_each_other(self, cluster):
        leader = cluster.leader()
        for node in cluster:
            wait_until("the leader's name", lambda: master_port(node, "shop") == leader.port)
            assert master_port(node, "mymaster") is None
            others = {other.ports["sentinel"] for other in cluster if other is not node}
            wait_until("the other sentinels", lambda: others == {
                int(fields(entry)["port"]) for entry in ask_sentinel(node, "SENTINEL", "SENTINELS", "shop")})
            assert ask_sentinel(node, "ROLE") == ["sentinel", ["shop"]]
            assert "redis_mode:sentinel" in ask_sentinel(node, "INFO")

    def test_handshakes_of_libraries_are_accepted(self, shape):
        for handshake in (
                ["HELLO 3 AUTH default any SETNAME app", "CLIENT TRACKING ON OPTIN", "CLIENT CACHING YES",
                 "CLIENT NO-TOUCH ON", "CLIENT NO-EVICT ON", "CLIENT SETINFO LIB-NAME rueidis", "UNSUBSCRIBE +slave"],
                ["HELLO 3", "CLIENT TRACKING ON BCAST PREFIX a NOLOOP", "CLIENT TRACKINGINFO", "CLIENT GETREDIR",
                 "CLIENT TRACKING OFF"],
                ["CLIENT SETNAME app", "CLIENT ID", "SENTINEL MASTERS", "INFO replication", "INFO server", "ROLE"],
                ["COMMAND", "COMMAND DOCS", "COMMAND COUNT", "COMMAND HELP", "ACL WHOAMI", "CLIENT INFO"]):
            with wire.Connection(shape.entry.ports["sentinel"]) as sentinel:
                for command in handshake:
                    assert not sentinel.ask(*command.split()).startswith(b"-"), command

    def test_command_describes_only_the_commands_of_the_port(self, shape):
        names = ask_sentinel(shape.entry, "COMMAND", "LIST")
        assert {"sentinel|masters", "client|tracking"} <= set(names) and not {"get", "client|kill"} & set(names)
        unknown, acl = ask_sentinel(shape.entry, "COMMAND", "INFO", "get", "acl")
        assert (unknown, [entry[0] for entry in acl[-1]]) == (None, ["acl|help", "acl|whoami"])
        assert ask_sentinel(shape.entry, "COMMAND", "COUNT") == sum("|" not in name for name in names)

    @needs_other_nodes
    def test_readers_of_replicas_find_one_and_the_main_port_stays_a_master(self, cluster):
        addresses = await_replicas(cluster)
        sentinel = Sentinel(addresses)
        sentinel.master_for("shop").set("price", 7)
        replica = sentinel.slave_for("shop")
        assert (replica.get("price"), replica.info()["role"]) == (b"7", "slave")
        script = ('const { Redis } = await import("ioredis");'
                  f'const client = new Redis({{ sentinels: [{{ host: "{HOST}", port: {addresses[0][1]} }}],'
                  '  name: "shop", role: "slave" });'
                  'console.log(await client.get("price")); process.exit(0);')
        assert nodejs.evaluate(script) == "7\n"
        assert {node.ask("ROLE")[0] for node in cluster} == {"master"}

    @needs_other_nodes
    def test_failover_asked_of_a_follower_moves_the_leadership(self, cluster):
        await_replicas(cluster)
        leader, follower, _ = cluster.leader_first()
        assert ask_sentinel(follower, "SENTINEL", "FAILOVER", "shop") == "OK"
        wait_until("another leader", lambda: cluster.leader() is not leader)


@shapeless("the nodes run in a private network")
def test_NodesOnAllInterfaces_AreNamedByTheirHosts(holdfast):
    private = ["unshare", "--map-root-user", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
    if subprocess.run([*private, "true"]).returncode != 0:
        pytest.skip("unshare --net is not allowed")
    subprocess.run([*private, sys.executable, "-B", "-m", "clients.all_interfaces", holdfast], cwd=ROOT / "tests",
                   check=True)
