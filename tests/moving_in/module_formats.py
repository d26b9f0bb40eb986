"""Encodes values as RedisJSON and RedisBloom store them in RDB files, without using Holdfast's code."""

import math
import struct

from moving_in.formats import module_id, string

MURMUR = 0xc6a4a7935bd1e995
WORD = 2**64


def murmur(data, seed):
    state = seed ^ len(data) * MURMUR % WORD
    for at in range(0, len(data), 8):
        word = int.from_bytes(data[at:at + 8], "little")
        if at + 8 <= len(data):
            word = word * MURMUR % WORD
            word = (word ^ word >> 47) * MURMUR % WORD
        state = (state ^ word) * MURMUR % WORD
    state = (state ^ state >> 47) * MURMUR % WORD
    return state ^ state >> 47


def module_data(name, version, *fields):
    forms = {int: lambda field: b"\2\x80" + struct.pack(">I", field),
             float: lambda field: b"\4" + struct.pack("<d", field), bytes: lambda field: b"\5" + string(field)}
    return module_id(name, version) + b"".join(forms[type(field)](field) for field in fields) + b"\0"


def document(key, content, version=3):
    return b"\7" + string(key) + module_data("ReJSON-RL", version, content)


class Filter:
    """A non-scaling Bloom filter: it has a single bit array, and adds no further one when it is full."""

    def __init__(self, capacity, rate, items):
        self.capacity, self.rate, self.count = capacity, rate, 0
        self.bits_per_item = -math.log(rate) / math.log(2)**2
        self.hashes = math.ceil(math.log(2) * self.bits_per_item)
        self.bits = bytearray((int(capacity * self.bits_per_item) + 63) // 64 * 8)
        for item in items:
            self.count += not self.has(item)
            for byte, bit in self._places(item):
                self.bits[byte] |= 1 << bit

    def _places(self, item):
        first = murmur(item, MURMUR)
        step = murmur(item, first)
        return [divmod((first + n * step) % WORD % (8 * len(self.bits)), 8) for n in range(self.hashes)]

    def has(self, item):
        return all(self.bits[byte] >> bit & 1 for byte, bit in self._places(item))

    def stored(self, key, options=13):
        return b"\7" + string(key) + module_data(
            "MBbloom--", 4, self.count, 1, options, 2, self.capacity, self.rate, self.hashes, self.bits_per_item,
            8 * len(self.bits), 0, bytes(self.bits), self.count)

    def commands(self, key):
        head = struct.pack("<QIIIQQQddIQB", self.count, 1, 13, 2, len(self.bits), 8 * len(self.bits), self.count,
                           self.rate, self.bits_per_item, self.hashes, self.capacity, 0)
        return [["BF.LOADCHUNK", key, 1, head], ["BF.LOADCHUNK", key, len(self.bits) + 1, bytes(self.bits)]]
