"""Steps shared by several tests. Each works in every server topology of harness/shapes.py."""

import contextlib
import itertools

import pytest
import redis

from harness import wait_until
from harness.marks import not_in

needs_other_nodes = not_in("single", reason="there is no other node")
fills_one_shard = not_in("moving", reason="maxmemory holds for each shard, and the test fills that of one")


def refused(pattern):
    return pytest.raises(redis.ResponseError, match=pattern)


def three_nodes(shape):
    """Returns three nodes: `shape.entry`, the leader of `shape.cluster`, and one more.

    In the shape `single`, all three are the same node.
    """
    nodes = dict.fromkeys([shape.entry, shape.cluster.leader(), *shape.nodes])
    return list(itertools.islice(itertools.cycle(nodes), 3))


def executing_node(shape):
    """Returns the node that executes reads sent to `shape.entry`. Writes are subject to that node's memory limit.

    The result is valid only while no slot moves.
    """
    return shape.cluster.leader() if shape.has_shards else shape.entry


def cluster_port(node):
    """Returns the port that the node advertises to cluster-mode clients."""
    return node.ports.get("shard", node.port)


def total(shape, field):
    """Adds up a field of INFO over all running nodes."""
    return sum(int(node.info()[field]) for node in shape.nodes if node.is_awake())


def await_waiting(shape, count=1):
    """Waits until `count` clients are blocked in the whole store. Each is counted at the shard that owns its key."""
    wait_until(f"{count} clients wait", lambda: total(shape, "blocked_clients") == count)


def kill_leader(shape):
    """Kills the leader of `shape.cluster`, the cluster that stores the keys.

    With shards, waits until `shape.entry` has noticed, because a write forwarded to a dead node would get UNKNOWN.
    """
    shape.cluster.leader().kill()
    if shape.has_shards:
        shape.entry.await_answer("DBSIZE")


def open_session(shape):
    # Pause slot moves, because a session that is opened during a move is not valid for the moving slots.
    with shape.at_rest():
        return shape.connect().must("SESSION", "OPEN")


def subscribe(node, *words, **options):
    """Opens a connection, sends the command `words` (such as SUBSCRIBE), reads one reply, and returns the client."""
    client = node.connect(**options)
    client.must(*words)
    return client


def read_until_closed(client):
    """Returns the messages that arrive before the server closes the connection."""
    messages = []
    with contextlib.suppress(ConnectionError):
        while True:
            messages.append(client.read())
    return messages
