"""Tests that a client id identifies the same connection at every node of the store."""

import pytest

from clients.steps import await_waiting, needs_other_nodes, read_until_closed
from harness import wait_until
from harness.marks import started_with


def with_id(node, **options):
    client = node.connect(**options)
    return client, client.must("CLIENT", "ID")


def listed(client, *ids):
    return {int(line.split()[0].removeprefix("id=")) for line in client.must("CLIENT", "LIST", "ID", *ids).splitlines()}


@started_with(listeners=["sentinel", "replica"])
def test_IdsOfAllPorts_DifferAndAreExactAsDoubles(shape):
    """Each port assigns consecutive client ids from a range of 2**31 numbers. No two ports may share a range."""
    ranges = []
    for node in shape.nodes:
        for port in (node.port, node.ports["sentinel"]):
            client, number = with_id(node, port=port)
            assert client.must("HELLO", 2)[7] == number and client.must("CLIENT", "INFO").startswith(f"id={number} ")
            assert 0 < number < 2**53
            ranges.append(number >> 31)
    assert len(set(ranges)) == len(ranges)


@needs_other_nodes
class ConnectionOfAnotherNode:
    @pytest.fixture
    def other(self, shape):
        """A follower other than `shape.entry`. With shards, it is also in a different shard."""
        node = next(node for node in shape.cluster.followers() if node is not shape.entry)
        number = with_id(node)[1]
        wait_until("the entry to reach the node", lambda: shape.ask("CLIENT", "UNBLOCK", number) == 0)
        return node

    def test_ListAndKill_ReachItBesideAnOwnOne(self, shape, other):
        (far, far_id), (near, near_id), spared = with_id(other), with_id(shape.entry), other.connect()
        operator = shape.connect()
        # CLUSTER SLOTS makes the node treat `operator` as a cluster client. Such a client normally lists only the
        # connections of its own node, but with explicit ids it must still reach those of other nodes.
        operator.must("CLUSTER", "SLOTS")
        assert listed(operator, far_id, near_id) == {far_id, near_id}
        assert operator.must("CLIENT", "KILL", "ID", near_id, far_id) == 2
        assert (read_until_closed(far), read_until_closed(near), spared.do("PING")) == ([], [], "PONG")
        assert operator.must("CLIENT", "KILL", "ID", far_id) == 0

    def test_Unblock_EndsItsWait(self, shape, other):
        far, far_id = with_id(other)
        far.send("BLPOP", "queue", 0)
        await_waiting(shape)
        wait_until("the client to be unblocked", lambda: shape.ask("CLIENT", "UNBLOCK", far_id, "ERROR") == 1)
        assert far.read().startswith("UNBLOCKED")

    def test_Redirect_IsRefused(self, shape, other):
        refusal = shape.ask("CLIENT", "TRACKING", "ON", "REDIRECT", with_id(other)[1])
        assert refusal.startswith("ERR The client ID you want redirect to does not exist")
        assert f"belongs to node {other.id}" + " of shard 3" * shape.has_shards + "." in refusal

    @pytest.mark.parametrize("words", ["UNBLOCK", "KILL ID", "LIST ID"])
    def test_InATransactionOrWhileItsNodeIsDown_IsRefused(self, shape, other, words):
        far, far_id = with_id(other)
        command, refusal = f"CLIENT {words} {far_id}", f"ERR the client ID belongs to node {other.id}"
        assert shape.connect().do_all(["MULTI", command, "EXEC"])[2][0].startswith(refusal)
        assert far.do("PING") == "PONG"
        other.kill()
        wait_until("the refusal", lambda: shape.ask(*command.split()).startswith(refusal))

    @started_with("--request-timeout=8s")
    def test_WhoseNodeIsSilent_IsNotCalledMissing(self, shape, other):
        far_id = with_id(other)[1]
        other.suspend()
        assert shape.ask("CLIENT", "KILL", "ID", far_id).startswith("ERR the ")
