"""A client that fills a store to a share of its room on disk, and then changes the values without adding data."""

import random

from tiering.values import await_figure, figure

BITMAP_BYTES = 1_000_000
COUNTERS = 5000
MESSAGES, MESSAGE_BYTES = 50, 2000
HIDDEN_SETBIT = "return redis.call('SETBIT', ARGV[1], ARGV[2], 1)"


class MixedChanges:
    """Several of these may share a store. Each fails at the first refusal, and knows what its keys must hold."""

    def __init__(self, name):
        self.name, self.random = name, random.Random(name)
        self.bits, self.counts, self.last_messages, self.pages = {}, {}, {}, {}
        self.changes = 0

    def add_keys(self, client):
        """Adds about 4 MB, a quarter for each kind of value."""
        def new_key(keys, first):
            key = f"{self.name}:{sum(map(len, (self.bits, self.counts, self.last_messages, self.pages)))}"
            keys[key] = first
            return key

        client.must("SETRANGE", new_key(self.bits, set()), BITMAP_BYTES - 1, "\0")
        fields = [word for number in range(COUNTERS) for word in (number, 0)]
        client.must_all([("HSET", new_key(self.counts, 0), *fields) for _ in range(12)])
        message = self.random.randbytes(MESSAGE_BYTES)
        client.must_all([("RPUSH", new_key(self.last_messages, message), *[message] * MESSAGES) for _ in range(10)])
        sizes = [200] * 50 + [4000] * 50 + [40_000] * 10 + [400_000]
        client.must_all([self.overwrite(new_key(self.pages, (0, size))) for size in sizes])

    def overwrite(self, key):
        version, size = self.pages[key]
        self.pages[key] = version + 1, size
        return "SET", key, self.page(key)

    def page(self, key):
        version, size = self.pages[key]
        return random.Random(f"{key} {version}").randbytes(size)

    def set_bit(self, key):
        bit = self.random.randrange(8 * BITMAP_BYTES)
        self.bits[key].add(bit)
        return ("SETBIT", key, bit, 1) if bit % 3 else ("EVAL", HIDDEN_SETBIT, 0, key, bit)

    def count(self, key):
        self.counts[key] += 1
        return "HINCRBY", key, 7, 1

    def change(self, client, count):
        """Sends one pipeline, which changes `count` values of one kind."""
        keys = self.random.choice([self.bits, self.counts, self.last_messages, self.pages])
        commands = []
        for key in self.random.choices(list(keys), k=count):
            if keys is self.last_messages:
                keys[key] = self.random.randbytes(MESSAGE_BYTES)
                commands += [("RPUSH", key, keys[key]), ("LTRIM", key, -MESSAGES, -1)]
            else:
                write = self.set_bit if keys is self.bits else self.count if keys is self.counts else self.overwrite
                commands.append(write(key))
        client.must_all(commands)
        self.changes += count

    def check(self, node):
        with node.connect(binary=True) as client:
            for key, bits in self.bits.items():
                assert client.must("BITCOUNT", key) == len(bits), key
            for key, count in self.counts.items():
                assert int(client.must("HGET", key, 7)) == count, key
            for key, message in self.last_messages.items():
                assert client.must_all([("LLEN", key), ("LINDEX", key, -1)]) == [MESSAGES, message], key
            assert client.must_all([("GET", key) for key in self.pages]) == [self.page(key) for key in self.pages]


def share_of_room(node):
    return figure(node, "tiered_data_bytes") / figure(node, "tiered_data_bytes_max")


def fill_room(node, share, writers):
    await_figure(node, "tiered_data_bytes_max", bool)
    with node.connect(binary=True) as client:
        while share_of_room(node) < share:
            min(writers, key=lambda writer: len(writer.bits)).add_keys(client)
