"""Proxies that make a store look like one of a later release; see docs/internals/snapshot-format.md."""

import contextlib
import ctypes
import struct

from admin.peer_protocol import checksum
from backup.lines import Lines
from harness import wire

NEWER_RULES = 1000
_zstd = ctypes.CDLL("libzstd.so.1")


def zstd(function, data, room, *level):
    out = ctypes.create_string_buffer(room)
    size = function(out, ctypes.c_size_t(room), data, ctypes.c_size_t(len(data)), *level)
    assert size > 0
    return out.raw[:size]


def u32(data, at):
    return struct.unpack_from("<I", data, at)[0]


def sized(data):
    return struct.pack("<I", len(data)) + data


def split(snapshot):
    """Returns a snapshot's header without its checksum, and its chunks."""
    at = u32(snapshot, 12)
    header, chunks = snapshot[:at - 8], []
    while size := u32(snapshot, at + 20):
        end = at + 32 + u32(snapshot, at + 16)
        chunks.append(zstd(_zstd.ZSTD_decompress, snapshot[at + 32:end], size))
        at = end
    return header, chunks


def join(header, chunks):
    chain = seed = checksum(header, 0)
    file = bytearray(header + struct.pack("<Q", seed))

    def add_block(body, size, kind):
        head = struct.pack("<QIIQ", checksum(body, seed + len(file)), len(body), size, kind)
        file.extend(struct.pack("<Q", checksum(head, seed + len(file))) + head + body)
        return head[:8]

    for chunk in chunks:
        chain = checksum(add_block(zstd(_zstd.ZSTD_compress, chunk, 2 * len(chunk) + 100, 1), len(chunk), 1), chain)
    add_block(struct.pack("<QQQ", len(chunks), sum(map(len, chunks)), chain), 0, 2)
    return bytes(file)


def with_newer_rules(first):
    removals_at = 62 + 24 * u32(first, 58)
    rules_at = removals_at + 4 + 10 * u32(first, removals_at)
    return first[:rules_at] + struct.pack("<I", NEWER_RULES) + first[rules_at + 4:]


def split_off_shards(first):
    """Splits the first chunk before its last field, the shards, which begin with a shard's id."""
    for at in range(len(first) - 12):
        size, shard = struct.unpack_from("<IQ", first, at)
        if size == len(first) - at - 4 and 1 <= shard <= 3:
            return first[:at], first[at + 4:]
    return first, b""


def grown(header, chunks):
    """Adds all that a later release may add: rules, a setting's value, fields, a kind of chunk and a type of value."""
    front, shards = split_off_shards(with_newer_rules(chunks[0]))
    assert b"noeviction" in front
    first = front.replace(b"noeviction", b"new-policy") + sized(shards and shards + b"new field") + b"new field"
    new_type = b"\2\3" + struct.pack("<IB", 1 << 31 | 1, 99) + sized(b"key") + sized(b"value") + bytes(20)
    return join(header, [first, b"\2\x63new kind", *chunks[1:], new_type])


def reply_of(items):
    return b"*%d\r\n" % len(items) + b"".join(
        b":%d\r\n" % item if isinstance(item, int) else b"$%d\r\n%s\r\n" % (len(item), item) for item in items)


class NewerStore(Lines):
    """Passes each snapshot through `rewrite`, and each reply through `edit`. `sent` has the rewritten snapshots."""

    def __init__(self, shape):
        self.rewrite, self.sent = grown, []
        self.edit = lambda words, reply: reply
        self._downloads = {}
        super().__init__(shape)

    def _relay(self, near, node):
        closed = contextlib.suppress(OSError, AssertionError)
        with near, near.makefile("rb") as requests, closed, wire.Connection(node.port) as far:
            while line := requests.readline():
                words = [requests.read(int(requests.readline()[1:]) + 2)[:-2] for _ in range(int(line[1:]))]
                is_fetch = words[:2] == [b"RAFT", b"FETCH"] and words[-1] != b"SAVED"
                near.sendall(self.edit(words, self._fetch(far, *words[2:]) if is_fetch else far.ask(*words)))

    def _fetch(self, far, offset, size, number=None):
        if number is None:
            index, term, number, total, snapshot = wire.parse(far.ask("RAFT", "FETCH", 0, 1 << 20))
            assert len(snapshot) == total
            self._downloads[number] = index, term, self.rewrite(*split(snapshot))
            self.sent.append(self._downloads[number][2])
        index, term, snapshot = self._downloads[number]
        return reply_of([index, term, number, len(snapshot), snapshot[int(offset):int(offset) + int(size)]])
