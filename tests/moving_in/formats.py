"""Builds test input in the file formats of Redis, without using a Redis server."""

import struct

from harness import encode


def encoded(*commands):
    """Encodes commands in RESP. Each command is a list of arguments, or a string that is split at whitespace."""
    return b"".join(encode(*(command.split() if isinstance(command, str) else command)) for command in commands)


def string(data):
    return (bytes([len(data)]) if len(data) < 64 else b"\x80" + struct.pack(">I", len(data))) + data


def snapshot(*parts, header=b"REDIS0014"):
    return header + b"".join(parts) + b"\xff" + bytes(8)


def with_checksum(data):
    """Appends the CRC-64 that ends a snapshot or the payload of DUMP."""
    crc = 0
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x95AC9329AC4BC9B5 if crc & 1 else 0)
    return data + struct.pack("<Q", crc)


def module_id(name, version=0):
    number = 0
    for letter in name:
        number = number << 6 | "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_".index(letter)
    return b"\x81" + struct.pack(">Q", number << 10 | version)


def zstd_frame(data):
    return b"\x28\xb5\x2f\xfd\xa0" + struct.pack("<I", len(data)) + struct.pack("<I", len(data) << 3 | 1)[:3] + data


def lz4_frame(data):
    return b"\x04\x22\x4d\x18\x60\x40\x82" + struct.pack("<I", len(data) | 1 << 31) + data + bytes(4)


GREETING = b"\0" + string(b"greeting") + string(b"hello")
