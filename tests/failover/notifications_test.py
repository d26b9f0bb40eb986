"""Tests --announce-moves: a node that stops or gives up the leadership first tells its clients where to reconnect."""

import pytest

from failover.steps import at_the_keys
from harness import wire
from harness.marks import started_with

pytestmark = [at_the_keys, started_with("--announce-moves")]


@pytest.fixture
def notified(cleanup):
    def connect(node):
        connection = cleanup.enter_context(wire.Connection(node.port))
        connection.ask("HELLO", 3)
        assert connection.ask("CLIENT", "MAINT_NOTIFICATIONS", "ON") == b"+OK\r\n"
        return connection

    return connect


def announced_address(connection):
    push = connection.read()
    assert push.startswith(b">4\r\n$6\r\nMOVING\r\n"), push
    return wire.parse(push)[3].decode()


def test_LeaderStops_ItsClientIsServedUntilItHasMoved(shape, notified):
    leader, *followers = shape.cluster.leader_first()
    with notified(leader) as connection:
        leader.terminate()
        target = {node.address: node for node in followers}[announced_address(connection)]
        assert connection.ask("SET", "k", "v") == b"+OK\r\n"
        assert target.ask("GET", "k") == "v"
    assert leader.wait() == 0


def test_ClientIgnoresTheNotification_TheNodeStillStops(shape, notified):
    leader, follower, _ = shape.cluster.leader_first()
    connection = notified(follower)
    assert follower.stop() == 0
    assert announced_address(connection) == leader.address
    assert connection.file.read() == b""


def test_LeadershipIsTransferred_OnlyClientsThatAskedAreToldAndAllMayStay(shape, notified):
    leader, _, target = shape.cluster.leader_first()
    connection, plain = notified(leader), leader.connect()
    assert leader.ask("RAFT", "TRANSFER", target.id) == "OK"
    assert announced_address(connection) == target.address
    assert connection.ask("SET", "k", "v") == b"+OK\r\n"
    assert plain.do("GET", "k") == "v"
