"""Starts a sharded store, which consists of one Cluster per shard."""

import json
from collections.abc import Iterable, Iterator
from typing import Any

from redis.crc import key_slot

from .cluster import Cluster, Servers
from .node import Node
from .program import Program

ALL_SLOTS = "0-16383"


class Store(Servers):
    """The clusters of a sharded store: `store[2]` is shard 2. They know nothing of each other until join()."""

    def __init__(self, program: Program, sizes: Iterable[int] = (1, 1, 1), options: Iterable[str] = (), *,
                 listeners: Iterable[str] = (), **setup: Any) -> None:
        """`sizes` has the number of nodes of each shard. The other arguments are those of Cluster."""
        super().__init__()
        self.program = program
        self._options = tuple(options)
        self._setup = {"listeners": ("shard", *listeners), **setup}
        self.shards: dict[int, Cluster] = {}
        for number, size in enumerate(sizes, 1):
            self.new_shard(number, size)

    def __getitem__(self, number: int) -> Cluster:
        return self.shards[number]

    def __iter__(self) -> Iterator[Cluster]:
        return iter(list(self.shards.values()))

    @property
    def nodes(self) -> list[Node]:
        return [node for shard in self for node in shard]

    @property
    def tool(self) -> Program:
        """The `holdfast` program, configured with the endpoints of shard 1."""
        return self[1].tool

    def new_shard(self, number: int, size: int = 1, *options: str) -> Cluster:
        """Creates an empty cluster for this shard, without starting it. It replaces any earlier `self[number]`."""
        shard = Cluster(self.program, size, (f"--shard={number}", *self._options, *options), **self._setup)
        self.shards[number] = shard
        self.push(shard)
        return shard

    def start(self) -> None:
        for shard in self:
            shard.launch()
        for shard in self:
            shard.start()

    def join(self, *options: str) -> "Store":
        """Runs `holdfast shard add` for each shard but the first."""
        for shard in list(self)[1:]:
            self.tool.must("shard", "add", shard.endpoints, *options)
        return self

    def move(self, slots: str | int, to: int, *options: str) -> None:
        self.tool.must("shard", "move", slots, "--to", to, *options)

    def slots(self) -> dict[int, set[int]]:
        """Returns the slots of each shard."""
        return {row["shard"]: {slot for first, last in row["slots"] for slot in range(first, last + 1)}
                for row in json.loads(self.tool.run("shard", "status", "--json").stdout)}

    def key_of(self, number: int, prefix: str = "k") -> str:
        """Returns a key that this shard owns."""
        slots = self.slots()[number]
        return next(key for n in range(200_000) if key_slot((key := f"{prefix}{n}").encode()) in slots)
