"""A Redis Cluster as the source of an import, and a client that keeps writing to it."""

import binascii
import contextlib
import random
from typing import Any, Iterator

from harness import Client, Error, free_ports, repeating, wait_until
from moving_in.servers import Source
from moving_in.workload import SCRIPT

SLOTS = 16384


def slot_of(key: str) -> int:
    """Returns the hash slot of `key`. Hash tags are not parsed, so for a tagged key pass only the text in braces."""
    return binascii.crc_hqx(key.encode(), 0) % SLOTS


class RedisCluster(contextlib.ExitStack):
    """A Redis Cluster whose masters have equal slot ranges.

    One extra node is a replica of the last master or, if `replicates` is false, a master without slots.
    """

    def __init__(self, program: str, masters: int = 3, *options: str, replicates: bool = True) -> None:
        super().__init__()
        self.replicates = replicates
        self.buses = free_ports(masters + 1)
        self.nodes = [Source(program, "--cluster-enabled", "yes", "--cluster-port", str(bus),
                             "--repl-backlog-size", "256mb", *options) for bus in self.buses]
        *self.masters, self.replica = self.nodes
        self.ranges = [range(SLOTS * n // masters, SLOTS * (n + 1) // masters) for n in range(masters)]
        self.url = self.masters[0].url

    def __enter__(self) -> "RedisCluster":
        with contextlib.ExitStack() as cleanup:
            cleanup.push(self)
            for epoch, node in enumerate(self.nodes, 1):
                self.enter_context(node).client.must_all([["CLUSTER", "SET-CONFIG-EPOCH", epoch]])
            for master, slots in zip(self.masters, self.ranges):
                master.client.must_all([["CLUSTER", "ADDSLOTSRANGE", slots[0], slots[-1]]])
            for at, node in enumerate(self.nodes):
                node.client.must_all([["CLUSTER", "MEET", "127.0.0.1", other.port, bus]
                                      for other, bus in zip(self.nodes[:at], self.buses)])
            self.await_agreement(self.nodes)
            if self.replicates:
                self.replica.client.must("CLUSTER", "REPLICATE", self.masters[-1].client.do("CLUSTER", "MYID"))
                wait_until("the replica is linked", lambda: self.replica.info().get("master_link_status") == "up")
            cleanup.pop_all()
        return self

    def await_agreement(self, nodes: list[Source]) -> None:
        def agrees(node: Source) -> bool:
            ports = [row[2][1] for row in sorted(node.client.do("CLUSTER", "SLOTS"))]
            return ports == [one.port for one in self.masters] and b"state:ok" in node.client.do("CLUSTER", "INFO")

        wait_until("all nodes know the masters", lambda: all(map(agrees, nodes)))

    def master_of(self, key: str) -> Source:
        return next(master for master, slots in zip(self.masters, self.ranges) if slot_of(key) in slots)

    def keys_of(self, master: int, count: int = 1) -> list[str]:
        keys = map("k{}".format, range(100 + 10 * count))
        return [key for key in keys if slot_of(key) in self.ranges[master]][:count]

    def fill(self, count: int) -> None:
        for number, master in enumerate(self.masters):
            master.client.must_all([["RPUSH", key, key] for key in self.keys_of(number, count)])
        # Wait for the replica: a new one receives no writes for up to a second, and a failover would lose them.
        if self.replicates and self.replica not in self.masters:
            assert self.masters[-1].client.must("WAIT", 1, 0) >= 1

    def fail_over(self) -> None:
        """Kills the last master, and promotes its replica."""
        self.masters[-1].kill()
        self.masters[-1] = self.replica
        self.replica.client.must_all(["CLUSTER FAILOVER TAKEOVER"])
        self.await_agreement(self.masters)


def tagged_writes(dice: random.Random, tag: str) -> list[Any]:
    """Returns writes to the slot of `tag`. A lost or repeated write shows in the resulting data."""
    a, b, c, d = (f"{{{tag}}}{name}" for name in "abcd")
    return ["MULTI", ["DECR", a], ["INCR", b], "EXEC", ["EVAL", SCRIPT, 2, b, c, dice.random()],
            ["SET", d, 0, "PX", dice.randrange(1, 200), "NX"], ["INCR", d], ["INCR", f"{{{tag}}}acknowledged"]]


@contextlib.contextmanager
def writing_to_all(source: RedisCluster, tags: list[str]) -> Iterator[dict[str, int]]:
    """Keeps writing to all masters during the `with` block, one batch per master in each round.

    Yields two counters: the rounds that every master acknowledged, and the rounds that every master refused.
    """
    counts = {"acknowledged": 0, "refused": 0}
    dice = random.Random(2)

    def write() -> None:
        replies = []
        for master in list(source.masters):
            commands = [command for tag in tags if source.master_of(tag) is master
                        for command in tagged_writes(dice, tag)]
            try:
                with Client(master.port) as client:
                    replies.append(client.do_all(commands)[-1])
            except OSError:  # the master was killed
                replies.append(None)
        counts["acknowledged"] += all(isinstance(reply, int) for reply in replies)
        counts["refused"] += all(isinstance(reply, Error) and "NOREPLICAS" in reply for reply in replies)

    with repeating(write, pause_s=0.01):
        yield counts
