"""Tests that nodes keep serving other clients when one client sends bad input or does not read its replies."""

import contextlib
import random
import resource
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import HOST, encode, wait_until, wire
from harness.marks import not_in, started_with
from harness.waiting import PATIENCE_S

MANY_CLIENTS = 10_000


@pytest.fixture(autouse=True)
def others_are_served(shape):
    yield
    for node in shape.nodes:
        assert node.connect().do_all(["SET still serving", "GET still"]) == ["OK", "serving"]


def send_and_close(node, data):
    with socket.create_connection((HOST, node.port)) as connection, contextlib.suppress(ConnectionError):
        connection.sendall(data)


def await_alone(client):
    wait_until("the node has no other client", lambda: client.info("clients")["connected_clients"] == "1")


def test_CommandThatHoldfastLacks_IsLoggedOnce(shape):
    """An unsupported command is logged only once, so that a client can't fill the disk by repeating it.

    Log messages are written in the background, but in order. So once PSYNC appears, all FAILOVER lines are there too.
    """
    for reply in shape.connect().do_all(["FAILOVER", "FAILOVER", "FAILOVER", "PSYNC"]):
        assert reply.startswith("ERR unknown command")
    shape.entry.await_log("asked for PSYNC")
    assert shape.entry.log().count("asked for FAILOVER") == 1


def test_ProtocolErrors_AreAnsweredThenTheConnectionIsClosed(shape):
    for request, error in ((b"*1\r\n$9223372036854775808\r\n", b"invalid bulk length"),
                           (b"*1\r\n$-5\r\n", b"invalid bulk length"),
                           (b"*99999999999999\r\n", b"invalid multibulk length"),
                           (b"*1\r\nxyz\r\n", b"expected '$', got 'x'"),
                           (b'SET "a\r\n', b"unbalanced quotes in request"),
                           (b"a" * (1 << 20), b"too big inline request")):
        with wire.Connection(shape.entry.port) as connection:
            with contextlib.suppress(ConnectionError):
                connection.socket.sendall(request)
            assert connection.read() == b"-ERR Protocol error: " + error + b"\r\n"
            with contextlib.suppress(ConnectionResetError):
                assert connection.file.read() == b""


def test_RandomBytesOrAnIncompleteRequest_AffectNoOtherClient(shape):
    generator = random.Random(1)
    noise = [generator.randbytes(generator.randrange(2000)) for _ in range(200)]
    for number, data in enumerate(noise + [b"*3\r\n$3\r\nSET\r\n$1\r\nhalf"] * 50):
        send_and_close(shape.nodes[number % len(shape.nodes)], data)


def test_MsetOfAMillionKeys_IsRefusedAndTheConnectionGoesOn(shape):
    pairs = b"".join(b"$9\r\n{m}%06d\r\n$1\r\nv\r\n" % number for number in range(1_000_000))
    with wire.Connection(shape.entry.port) as connection:
        connection.socket.sendall(b"*2000001\r\n$4\r\nMSET\r\n" + pairs)
        assert connection.read() == b"-ERR command has more arguments than the limit of 1048576\r\n"
        assert connection.ask("EXISTS", "{m}000000", "{m}999999") == b":0\r\n"


@started_with("--max-clients=200")
def test_ClientsOverTheMaximum_GetAnError(shape):
    with shape.at_rest():
        clients = [shape.connect()]
        await_alone(clients[0])
        for _ in range(199):
            clients.append(shape.connect())
            assert clients[-1].do("PING") == "PONG"
        with shape.connect() as refused:
            assert refused.do("PING") == "PONG", "a few more places are kept for operators"
            assert refused.do("GET", "k") == "ERR max number of clients reached"
        assert clients[0].do("PING") == "PONG"
        for client in clients:
            client.close()
        wait_until("room for clients", lambda: shape.ask("SET", "k", "v") == "OK")


@pytest.mark.skipif(resource.getrlimit(resource.RLIMIT_NOFILE)[1] < MANY_CLIENTS + 1000,
                    reason="the hard limit of open files is low; raise it with ulimit -Hn")
def test_TenThousandConnections_AreAllServed(shape):
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    with shape.at_rest(), contextlib.ExitStack() as cleanup:
        cleanup.callback(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
        resource.setrlimit(resource.RLIMIT_NOFILE, (limits[1], limits[1]))
        first = cleanup.enter_context(shape.connect())
        await_alone(first)
        others = [cleanup.enter_context(wire.Connection(shape.entry.port)) for _ in range(MANY_CLIENTS - 1)]
        for connection in others:
            connection.socket.sendall(b"INCR n\r\n")
        replies = [first.do("INCR", "n"), *(wire.parse(connection.read()) for connection in others)]
        assert sorted(replies) == list(range(1, MANY_CLIENTS + 1))
        cleanup.close()
        wait_until("room for clients", lambda: shape.ask("SET", "k", "v") == "OK")


def test_ClientNeverReadsReplies_UsesBoundedMemoryAndBlocksNobody(shape):
    """The client sends 200,000 GETs of a 2 MiB value. Buffering all replies would take 400 GB."""
    with shape.at_rest():
        leader, value = shape.cluster.leader(), "v" * (2 << 20)
        other = leader.connect()
        other.must("SET", "big", value)
        before = leader.resident_bytes()
        with wire.Connection(leader.port) as greedy:
            greedy.socket.sendall(encode("GET", "big") * 200_000)  # would block if the server stopped reading
            assert other.do("GET", "big") == value
            assert leader.resident_bytes() < before + (100 << 20)


@not_in("follower", "sharded", "moving", reason="messages of other nodes would wake the server")
@started_with("--heartbeat-interval=10s", "--election-timeout-min=30s", "--election-timeout-max=1m",
              "--request-timeout=1m")
def test_ClientReadsLargeRepliesSlowly_AllArriveInOrder(shape):
    """Guards against a bug in which the server resumes serving a slow reader only at its next heartbeat."""
    texts = [b"%d" % number + b"p" * 100_000 for number in range(100, 700)]
    with ThreadPoolExecutor(2) as pool, wire.Connection(shape.entry.port) as connection:
        pool.submit(connection.socket.sendall, b"".join(encode("ECHO", text) for text in texts))
        reader = pool.submit(lambda: sum(wire.parse(connection.read()) == text for text in texts))
        try:
            assert reader.result(PATIENCE_S) == len(texts)
        finally:
            connection.socket.shutdown(socket.SHUT_RDWR)  # ends both threads
