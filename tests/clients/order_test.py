"""Tests the order in which requests are executed.

If a client sends writes and closes its connection, these writes run before any request that is sent later on another
connection. Within a pipeline, no request overtakes a write.
"""

import contextlib
import socket
import struct

import pytest

from harness import Cluster, wait_until
from harness.client import encode
from harness.marks import not_in, shapeless, started_with

THREADS = [0, 2]


def send_and_close(node, commands, reset=False):
    with socket.create_connection((node.host, node.port)) as sender:
        sender.sendall(b"".join(encode(*words) for words in commands))
        if reset:
            sender.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))


@shapeless("the node must be suspended")
@pytest.mark.parametrize("threads", THREADS)
def test_NodeIsSuspended_ClosedConnectionsGoBeforeAnOlderOne(holdfast, threads):
    with Cluster(holdfast, 1, [f"--io-threads={threads}"]) as cluster:
        node = cluster[1]
        pooled = node.connect()
        pooled.must("SET", "order", "new")
        node.suspend()
        pooled.send("PING")  # makes the kernel report this connection as readable before the others
        for number in range(300):
            send_and_close(node, [("GET", "order"), ("APPEND", "order", f" {number}"), ("INFO", "keyspace")])
        pooled.send("GET", "order")
        node.resume()
        assert [pooled.read(), pooled.read()] == ["PONG", " ".join(["new", *map(str, range(300))])]


@not_in("single", reason="the node must lose its quorum")
@pytest.mark.parametrize("reset", [False, True], ids=["closed", "reset"])
def test_WriteWaitsBehindARead_ComesBeforeTheRetry(shape, reset):
    client = shape.connect()
    client.must("SET", "order", "new")
    stalled = [node for node in shape.cluster if node is not shape.entry]
    with contextlib.ExitStack() as stall:
        for node in stalled:
            node.suspend()
            stall.callback(node.resume)
        send_and_close(shape.entry, [("GET", "order"), ("SET", "order", "paid")], reset)
        client.send("SET", "order", "shipped")
        shape.connect().must("PING")  # once this is answered, the node has also read the requests sent above
    assert client.read() == "OK"
    wait_until("the closed connection is gone", lambda: "cmd=get" not in client.must("CLIENT", "LIST"))
    assert client.must_all([("SET", "{order}probe", 1), ("GET", "order")])[1] == "shipped"


@started_with("--io-threads=2")
def test_SendersTakeNoReplies_AllTheirWritesAreExecutedInOrder(shape):
    for number in range(100):
        send_and_close(shape.entry, [("SELECT", 0), ("RPUSH", "log", number), ("CONFIG", "GET", "port"),
                                     ("INCR", "{log}count")])
    assert shape.connect().must_all([("LRANGE", "log", 0, -1), ("GET", "{log}count")]) == [
        [str(number) for number in range(100)], "100"]


def test_HalfClosedUpload_IsExecutedAndAnswered(shape):
    count = 5000
    with socket.create_connection((shape.entry.host, shape.entry.port)) as sender:
        sender.sendall(encode("INCR", "n") * count)
        sender.shutdown(socket.SHUT_WR)
        with sender.makefile("rb") as replies:
            assert replies.read().split() == [b":%d" % number for number in range(1, count + 1)]


def test_WriteStandsBehindUnreadReplies_DoesNotHoldOthersAndNeverComesLate(shape):
    client = shape.connect()
    client.must("SET", "{order}large", "x" * 1_000_000)
    with socket.create_connection((shape.entry.host, shape.entry.port)) as sender:
        sender.sendall(encode("GET", "{order}large") * 200 + encode("SET", "order", "paid"))
        sender.shutdown(socket.SHUT_WR)
        client.must("SET", "order", "shipped")
        while sender.recv(1 << 20):
            pass
    assert client.must("GET", "order") == "shipped"


def test_PipelineChangesAndChecks_EachCheckSeesItsChange(shape):
    replies = shape.connect().must_all([
        "CONFIG SET notify-keyspace-events Ex", "CONFIG GET notify-keyspace-events",
        "ACL SETUSER reports on >secret ~* +get +acl|setuser", "ACL USERS", "AUTH reports secret",
        "ACL SETUSER reports +set", "SET k v"])
    assert replies[1][1] == "xE" and "reports" in replies[3]


@not_in("sharded", "moving", reason="the keys are not at the node that reports")
def test_TransactionWritesAndReports_TheReportSeesTheWrite(shape):
    replies = shape.connect().must_all(["MULTI", "INFO keyspace", "SET k v EX 1000", "INFO keyspace", "EXEC"])[-1]
    assert "keys=" not in replies[0] and "keys=1,expires=1" in replies[2]
