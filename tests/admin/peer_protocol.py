"""Encodes a few messages between nodes; see src/wire/frame.hpp."""

import ctypes
import struct

HELLO_HEAD = struct.Struct("<8sHIQ")
LENGTHS_BYTES = 8  # the size of the two 32-bit length fields at the start of a frame

_xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits_withSeed
_xxh3.argtypes = (ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64)
_xxh3.restype = ctypes.c_uint64


def checksum(data, seed=0):
    return _xxh3(data, len(data), seed)


def text(value):
    return struct.pack("<I", len(value)) + value.encode()


def hello(*, version, sender, receiver, cluster=0, directory=0, client_address, peer_address="", rules=9):
    """Encodes the handshake message of a peer connection, without its optional fields."""
    content = (struct.pack("<7Q", sender, receiver, cluster, directory, 0, 0, 0) + text(client_address)
               + text(peer_address) + struct.pack("<QII", 0, rules, 0) + text("") + struct.pack("<QB", 0, 0))
    return HELLO_HEAD.pack(b"HOLDFAST", version, len(content), checksum(content, version)) + content


def read_hello(file):
    """Reads a node's handshake message, and returns the arguments for hello() with which to answer it."""
    magic, version, length, _ = HELLO_HEAD.unpack(file.read(HELLO_HEAD.size))
    assert magic == b"HOLDFAST"
    content = file.read(length)
    sender, receiver, cluster, _, _, directory, _ = struct.unpack_from("<7Q", content)
    at = 7 * 8
    for _ in ("client_address", "peer_address"):
        at += 4 + struct.unpack_from("<I", content, at)[0]
    _, rules = struct.unpack_from("<QI", content, at)
    return {"version": version, "sender": receiver, "receiver": sender, "cluster": cluster, "directory": directory,
            "rules": rules}


def frame(fields, payload=b""):
    lengths = struct.pack("<II", len(fields), len(payload))
    sums = struct.pack("<IQ", checksum(lengths) & 0xFFFFFFFF, checksum(fields, len(payload) << 32 ^ len(fields)))
    return lengths + sums + fields + payload


def pre_vote_request(term):
    return frame(struct.pack("<B3Q??", 1, term, 0, 0, True, False))


def append_request(term, previous_index, command):
    entry = struct.pack("<QBIQ", term, 1, len(command), checksum(command))
    return frame(struct.pack("<B4QI", 3, term, previous_index, term, 0, 1) + entry, command)
