"""Tests slow searches that wait for each other, while some of their clients close their connections."""

import contextlib
import os
import socket

import pytest

from harness import encode, wait_until, wire


@pytest.mark.parametrize("protocol", [2, 3])
def test_ClientsCloseOrHalfClose_ThoseWhoStillReadGetTheirReplies(shape, protocol):
    client = shape.connect()
    client.must_all(["FT.CREATE i SCHEMA n NUMERIC", *(f"HSET d:{n} n {n}" for n in range(3000))])
    search = ("FT.SEARCH", "i", " ".join(f"@n:[0 {3000 + n}]" for n in range(40)), "NOCONTENT")
    with contextlib.ExitStack() as stack:
        crowd = [stack.enter_context(wire.Connection(shape.entry.port))
                 for _ in range(8 + 2 * len(os.sched_getaffinity(0)))]
        for each in crowd:
            each.ask("HELLO", protocol)
        expected = crowd[0].ask(*search)
        for each in crowd:
            each.socket.sendall(2 * encode(*search) + encode("INCR", "done"))
        for leaving, reading in zip(crowd[::2], crowd[1::2]):
            leaving.__exit__()
            reading.socket.shutdown(socket.SHUT_WR)
        for reading in crowd[1::2]:
            assert [reading.read(), reading.read(), reading.read()[:1]] == [expected, expected, b":"]
    wait_until("all writes are executed", lambda: client.do("GET", "done") == str(len(crowd)))
