"""A connection that returns the raw bytes of replies, and a parser for them."""

import socket

from . import client
from .ports import HOST

# The first byte of each aggregate type, and how many replies follow for each element it announces.
AGGREGATES = {b"*": 1, b"~": 1, b">": 1, b"%": 2}


def encode(args):
    return client.encode(*args)


class Connection:
    def __init__(self, port):
        self.socket = socket.create_connection((HOST, port), timeout=300)
        self.file = self.socket.makefile("rb")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.file.close()
        self.socket.close()

    def ask(self, *args):
        return self.ask_all([args])[0]

    def ask_all(self, commands):
        self.socket.sendall(b"".join(map(encode, commands)))
        return [self.read() for _ in commands]

    def read(self):
        line = self.file.readline()
        if not line.endswith(b"\r\n"):
            raise AssertionError(f"the connection was closed after {line!r}")
        kind, size = line[:1], line[1:-2]
        if kind in (b"$", b"=") and size != b"-1":
            return line + self.file.read(int(size) + 2)
        if kind in AGGREGATES and size != b"-1":
            return line + b"".join(self.read() for _ in range(AGGREGATES[kind] * int(size)))
        return line


def parse(raw):
    """Converts a reply to int, bytes, None or list. Maps become flat lists; errors become bytes."""
    value, end = _parse(raw, 0)
    assert end == len(raw), raw[end:]
    return value


def _parse(raw, begin):
    """Returns the reply that starts at `begin`, and the position after it."""
    end = raw.index(b"\r\n", begin) + 2
    kind, text = raw[begin:begin + 1], raw[begin + 1:end - 2]
    if kind == b":":
        return int(text), end
    if kind == b"_" or text == b"-1" and kind in b"$*":
        return None, end
    if kind in (b"$", b"="):
        return raw[end:end + int(text)], end + int(text) + 2
    if kind == b",":
        return text, end
    if kind in AGGREGATES:
        items = []
        for _ in range(AGGREGATES[kind] * int(text)):
            item, end = _parse(raw, end)
            items.append(item)
        return items, end
    return kind + text, end
