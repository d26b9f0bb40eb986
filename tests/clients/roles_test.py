"""Tests that StackExchange.Redis would notice when a node's role changes. The tests imitate that library.

The library sends no writes to a node that has reported itself as a replica. It asks for the role again only on a new
connection, or after a message on its Pub/Sub channel. So a node that becomes a master has to cause one of these.
"""

import pytest

from clients.steps import await_waiting, cluster_port, needs_other_nodes, read_until_closed, subscribe
from harness import wait_until
from harness.marks import started_with

CHANNEL = "__Booksleeve_MasterChanged"
NEWS = ["message", CHANNEL, "*"]
LIBRARY = "CLIENT SETINFO lib-name SE.Redis"
QUESTIONS = ["CONFIG GET replica-read-only", "SENTINEL MASTERS", "INFO replication", "INFO server", "CLUSTER NODES",
             "GET __Booksleeve_TieBreak", "ECHO tracer"]

pytestmark = needs_other_nodes


def ask_for_role(client):
    client.do_all(QUESTIONS)
    return client.info("replication")["role"]


def misled(node, port, *first):
    """Connects, sends the commands `first`, and returns the connection once the node claims to be a replica."""
    client = node.connect(port=port)
    client.must_all(first)
    wait_until("a replica", lambda: ask_for_role(client) == "slave")
    return client


def make_leader(shape, node):
    shape.cluster.tool.must("transfer", node.id)


@pytest.mark.parametrize("port_of", [
    pytest.param(cluster_port, id="defaults"),
    pytest.param(lambda node: node.port, id="sentinel",
                 marks=started_with("--redis-mode=standalone", listeners=["sentinel"])),
    pytest.param(lambda node: node.ports["replica"], id="replica",
                 marks=started_with("--redis-mode=standalone", listeners=["sentinel", "replica"]))])
class NewLeader:
    def test_AfterAKill_SendsAMessageAndIsAMaster(self, shape, port_of):
        leader, *followers = shape.cluster.leader_first()
        known = {node: (misled(node, port_of(node)), subscribe(node, "SUBSCRIBE", CHANNEL, port=port_of(node)))
                 for node in followers}
        leader.kill()
        commands, messages = known[shape.cluster.leader()]
        assert (messages.read(), ask_for_role(commands)) == (NEWS, "master")

    def test_AfterATransfer_ClosesOnlyTheLibrarysConnectionsAtRest(self, shape, port_of):
        node = shape.cluster.followers()[0]
        port = port_of(node)
        idle, older = misled(node, port, LIBRARY), misled(node, port, "CLIENT SETNAME host(SE.Redis-v2.6.66.47313)")
        foreign = misled(node, port, "CLIENT SETINFO lib-name ioredis")
        queuing, listening = misled(node, port, LIBRARY), misled(node, port, LIBRARY)
        queuing.must("MULTI")
        listening.must("PSUBSCRIBE", "*")
        make_leader(shape, node)
        assert (read_until_closed(idle), read_until_closed(older)) == ([], [])
        assert (foreign.do("PING"), listening.do("PING"), queuing.do("DISCARD")) == ("PONG", ["pong", ""], "OK")
        assert read_until_closed(queuing) == []


@started_with("--redis-mode=standalone", listeners=["sentinel"])
def test_ConnectionsThatWaitOrWatch_AreClosedOnlyAfterwards(shape):
    node = shape.cluster.followers()[0]
    idle, watching, waiting = (misled(node, node.port, LIBRARY) for _ in range(3))
    watching.must("WATCH", "watched")
    waiting.send("BLPOP", "queue", 0)
    await_waiting(shape)
    make_leader(shape, node)
    assert read_until_closed(idle) == []
    node.ask("RPUSH", "queue", "job")
    assert (watching.do("UNWATCH"), read_until_closed(watching)) == ("OK", [])
    assert read_until_closed(waiting) == [["queue", "job"]]


@started_with("--redis-mode=standalone", "--enable-fault-injection", steady=False)
def test_NodeThatWasCutOff_TellsTheLibraryThatItIsAMasterAgain(shape):
    node = shape.cluster.followers()[0]
    assert node.ask("RAFT", "CUT", *(other.id for other in shape.cluster if other is not node)) == "OK"
    client = node.connect()
    # Without NO-EVICT, the partitioned node would disconnect this client.
    client.must_all([LIBRARY, "CLIENT NO-EVICT ON"])
    wait_until("a replica", lambda: client.info("replication")["role"] == "slave")
    assert node.ask("RAFT", "HEAL") == "OK"
    assert read_until_closed(client) == []
    assert node.info("replication")["role"] == "master"


@started_with("--redis-mode=standalone", listeners=["sentinel", "replica"])
def test_RecommendedSettings_ShowAMasterToEverybodyAtListen(shape):
    for node in shape.nodes:
        client = node.connect()
        assert (ask_for_role(client), client.do("ROLE")[0], client.do("HELLO", 2)[11]) == ("master",) * 3
        assert client.do("SET", "k", node.id) == "OK"
