"""Reserves ports on the loopback interface, so that parallel tests never get the same port."""

import atexit
import collections
import socket

HOST = "127.0.0.1"
RESERVED_MAX = 400  # beyond this many ports, the oldest is released; no program uses that many at once

_reserved: collections.deque[socket.socket] = collections.deque()


@atexit.register
def _release_ports(kept: int = 0) -> None:
    while len(_reserved) > kept:
        _reserved.popleft().close()


def free_port() -> int:
    """Returns a port that stays reserved, also while its server is down.

    The port is held by a socket that is bound with SO_REUSEADDR and never listens. Linux still lets a server listen on
    the port, but does not assign it to a program that binds to port 0.
    """
    holder = socket.socket()
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind((HOST, 0))
    _reserved.append(holder)
    _release_ports(RESERVED_MAX)
    return int(holder.getsockname()[1])


def free_ports(count: int) -> list[int]:
    return [free_port() for _ in range(count)]
