"""Tests how a node's peer port (--peer-listen) handles connections from non-members, and damaged messages."""

import collections
import contextlib
import re

import pytest

from admin import peer_protocol
from admin.chores import await_equal_replicas, needs_others
from harness import HOST, ROOT, free_port, wait_until, wire

pytestmark = needs_others

VERSION = int(re.findall(r"kVersion = (\d+)", (ROOT / "src/wire/messages.hpp").read_text())[0])
# The term of the messages that the tests send. A node adopts the term of a message that it accepts, and real elections
# never get this high. So a node that has this term must have accepted a test's message.
LATER_TERM = 1_000_000
# An AppendEntries request. Its index is beyond the end of the log, so that it contradicts no committed entry.
MESSAGE = peer_protocol.append_request(LATER_TERM, 1_000_000, b"payload")


class Pretender:
    """Kills one follower, and connects to the other follower, `node`, with the identity of the dead one."""

    def __init__(self, shape):
        self.leader, self.node, self.dead = shape.cluster.leader_first()
        self.dead.kill()
        self.nowhere = f"{HOST}:{free_port()}"
        self.fields = {"version": VERSION, "sender": self.dead.id, "receiver": self.node.id}
        with self.connect() as connection:
            connection.socket.sendall(peer_protocol.hello(**self.fields, client_address=self.nowhere))
            self.fields = peer_protocol.read_hello(connection.file)

    def connect(self):
        return wire.Connection(self.node.ports["peer"])

    @contextlib.contextmanager
    def greeting(self, message=b"", is_answered=True, **fields):
        """Connects to `node`, sends the handshake ("hello") followed by `message`, and yields the connection.

        If `is_answered`, it reads the node's handshake before it yields.
        """
        with self.connect() as connection:
            hello = peer_protocol.hello(**self.fields | fields, client_address=self.nowhere)
            connection.socket.sendall(hello + message)
            if is_answered:
                peer_protocol.read_hello(connection.file)
            yield connection

    def assert_service(self):
        assert self.node.connect().do_all(["SET k v", "GET k"]) == ["OK", "v"]

    def assert_unharmed(self):
        self.assert_service()
        assert self.node.status()["term"] < LATER_TERM


def read_until_closed(connection):
    with contextlib.suppress(ConnectionResetError):
        return connection.file.read()
    return b""


@pytest.fixture
def peer(shape, cleanup):
    cleanup.enter_context(shape.at_rest())
    return Pretender(shape)


def test_HealthyStart_NoMemberIsReportedAsANonMember(shape):
    """A node must load the member list before it accepts peers, or it would log a member as "not a member"."""
    assert [node for node in shape.nodes if "not a member" in node.log()] == []


def test_RedisClient_IsToldThatThePortIsWrong(peer):
    assert "this port is for connections between Holdfast nodes" in peer.node.ask("PING", port=peer.node.ports["peer"])
    peer.node.await_log("it does not speak the peer protocol")
    peer.assert_service()


def test_NodeOfAnotherClusterOrVersion_IsRefusedAndBothSidesCanSayWhy(peer):
    for field, reason in (("cluster", "it belongs to another cluster"),
                          ("version", "another version of the peer protocol")):
        with peer.greeting(**{field: peer.fields[field] + 1}) as connection:
            assert read_until_closed(connection) == b""
        peer.node.await_log(reason)
        peer.assert_service()


def test_NodeOfAnOlderRelease_IsRefusedWithTheWaysToUpgrade(peer):
    with peer.greeting(rules=8) as connection:
        assert read_until_closed(connection) == b""
    peer.node.await_log("it runs a release of Holdfast before 0.7.0. Upgrade the nodes one by one to 0.7.0 first")
    peer.assert_service()


def test_NonMember_IsAcceptedAndItsPreVoteRequestChangesNothing(peer):
    """A node must accept connections from non-members, and apply the normal Raft rules to their messages.

    The sender may be about to join, or may be a new member that this node has not heard of yet.
    """
    with peer.greeting(peer_protocol.pre_vote_request(LATER_TERM), sender=9, peer_address=peer.nowhere):
        peer.node.await_log(f"node 9 at {peer.nowhere}, which is not a member")
        peer.assert_unharmed()


def test_NodeWithTheIdOfAnother_IsRefused(peer):
    peer.assert_service()  # ensures that the real leader is connected before the test claims its id
    for id in (peer.node.id, peer.leader.id):
        with peer.greeting(MESSAGE, is_answered=False, sender=id, peer_address=peer.nowhere) as connection:
            read_until_closed(connection)
        peer.node.await_log(f"it says that it is node {id}")
    peer.assert_unharmed()


def test_IntactMessage_IsAccepted(peer):
    peer.assert_service()  # so that the node has committed entries when MESSAGE arrives
    with peer.greeting(MESSAGE):
        wait_until("the later term", lambda: peer.node.status()["term"] >= LATER_TERM)
    peer.assert_service()


def test_MessageIsCutOffAtAnyByte_ChangesNothing(peer):
    for size in range(len(MESSAGE)):
        with peer.greeting(MESSAGE[:size]):
            pass
    peer.assert_unharmed()


def test_AnyByteOfAMessageIsChanged_ItIsDroppedWithItsConnection(peer):
    for at, byte in enumerate(MESSAGE):
        with peer.greeting(MESSAGE[:at] + bytes([byte ^ 0x20]) + MESSAGE[at + 1:]) as connection:
            # Expect the node to close the connection, unless the changed byte is in a length field. A larger length may
            # make the node wait for more bytes.
            if at >= peer_protocol.LENGTHS_BYTES:
                assert read_until_closed(connection) == b"", at
    peer.assert_unharmed()


def test_ManySilentConnections_DoNotKeepTheRealPeerOut(shape, peer, cleanup):
    silent = collections.deque(cleanup.enter_context(wire.Connection(peer.leader.ports["peer"])) for _ in range(400))

    def hears_the_leader():
        """Tells whether the restarted node knows a leader.

        Each call also replaces the oldest silent connection with a new one. Otherwise the leader would time them all
        out, and they would no longer be in the node's way.
        """
        silent.popleft().__exit__()
        silent.append(cleanup.enter_context(wire.Connection(peer.leader.ports["peer"])))
        return peer.dead.status().get("leader")

    peer.dead.start()
    wait_until(f"{peer.dead} hears the leader", hears_the_leader)
    await_equal_replicas(shape)
    peer.assert_service()
