"""A shape is a server topology in which a test runs. The test connects to `entry`, and injects faults into `cluster`.

| shape    | servers                           | `entry`    | `cluster`, which has the keys of database 0 |
|----------|-----------------------------------|------------|---------------------------------------------|
| single   | one node                          | that node  | that node                                   |
| follower | three nodes                       | a follower | all three                                   |
| sharded  | shards with 1, 1 and 3 nodes      | shard 2    | shard 3                                     |
| moving   | the same                          | shard 2    | shard 3, but all slots migrate continuously |

In the shape `cold`, the nodes have data tiering, and move three quarters of all values to their disks before the next
request. Each node spares other keys. Its topology is the first of COLD_TOPOLOGIES in which the test may run.
"""

import contextlib
import itertools
import threading
from collections.abc import Iterable, Iterator
from typing import Any

from .client import Client
from .cluster import Cluster, Servers
from .node import Node
from .program import Program
from .store import ALL_SLOTS, Store
from .waiting import repeating, wait_until

PLAIN = ("follower", "single")
WITH_SHARDS = ("sharded", "moving")
TOPOLOGIES = (*PLAIN, *WITH_SHARDS)
COLD_TOPOLOGIES = ("follower", "sharded", "single")
# With a memory limit, the nodes would log the free space of the disk, which other tests keep changing.
COLD_OPTIONS = ("--data-tiering=yes", "--cool-at-once=yes", "--memory-limit=0")
NAMES = (*TOPOLOGIES, "cold")
OWNER = 3


class Shape(Servers):
    entry: Node  # the node to which the test connects; set by start()
    move_options: tuple[str, ...] = ("--allow-eviction",)  # flags for the background runs of `holdfast shard move`

    def __init__(self, name: str, program: Program, options: Iterable[str] = (), *, sizes: Iterable[int] = (1, 1, 3),
                 is_cold: bool = False, **setup: Any) -> None:
        """`sizes` has the node count of each of the three shards, if there are shards. `setup` goes to Cluster."""
        super().__init__()
        assert name in TOPOLOGIES, f"there is no topology '{name}'"
        self.name = name
        self.is_cold = is_cold
        if is_cold:
            options = (*COLD_OPTIONS, *options)
        self.has_shards = name in WITH_SHARDS
        # The number of a database in which one request may use keys of different slots. With shards, database 0 is
        # split by slot, so this is database 1, which is entirely on shard 1.
        self.whole_db = int(self.has_shards)
        if self.has_shards:
            self.store = Store(program, sizes, options, **setup)
            self.clusters = list(self.store)
        else:
            self.clusters = [Cluster(program, 1 if name == "single" else 3, options, **setup)]
        self.cluster = self.clusters[-1]
        self._servers: Servers = self.store if self.has_shards else self.cluster
        self.push(self._servers)
        self._mover: Mover | None = None
        self.callback(self._stop_moving)

    @property
    def nodes(self) -> list[Node]:
        """The nodes of all shards."""
        return [node for cluster in self.clusters for node in cluster]

    @property
    def tool(self) -> Program:
        """The `holdfast` program, given the addresses of all nodes in the cluster of `entry`, with `entry` first."""
        cluster = self.cluster_of(self.entry)
        return cluster.tool_at(*sorted(cluster, key=lambda node: node is not self.entry))

    def cluster_of(self, node: Node) -> Cluster:
        return next(cluster for cluster in self.clusters if node in cluster)

    def start(self) -> None:
        """Starts all nodes. Calling this again restarts the nodes that were killed."""
        self._servers.start()
        if hasattr(self, "entry"):
            return
        if self.has_shards:
            self.store.join("--no-rebalance")
            self._gather_slots()
        self.entry = (self.store[2] if self.has_shards else self.cluster).leader_first()[-1]
        for node in self.nodes:
            node.await_answer("EXISTS", "k")
        if self.is_cold:
            wait_until("data tiering", lambda: all(node.info("memory")["data_tiering"] == "1" for node in self.nodes))
        if self.name == "moving":
            self._mover = Mover(self.store, self.move_options)
            self.await_move()

    def connect(self, **options: Any) -> Client:
        return self.entry.connect(**options)

    def redis(self, **options: Any) -> Any:
        return self.entry.redis(**options)

    def ask(self, *words: object, **options: Any) -> Any:
        return self.entry.ask(*words, **options)

    def await_move(self) -> None:
        """If the slots are moving, waits until each of them has changed its shard since this call."""
        if self._mover:
            self._mover.await_move()

    @contextlib.contextmanager
    def at_rest(self) -> Iterator[None]:
        """Pauses the background slot moves during a `with` block, after moving all slots to `self.cluster`."""
        was_moving = self._stop_moving()
        if was_moving:
            self._gather_slots(*self.move_options)
        yield
        if was_moving:
            self._mover = Mover(self.store, self.move_options)

    def _gather_slots(self, *options: str) -> None:
        self.store.move(ALL_SLOTS, OWNER, *options)

    def _stop_moving(self) -> bool:
        mover, self._mover = self._mover, None
        if mover:
            mover.close()
        return mover is not None


class Mover(contextlib.ExitStack):
    """Moves all slots from shard to shard until close(). A move that fails, as after an injected fault, is retried."""

    def __init__(self, store: Store, options: tuple[str, ...]) -> None:
        super().__init__()
        self._store = store
        self._options = options
        self._targets = itertools.cycle(list(store.shards))
        self._target = next(self._targets)
        self._moves = 0
        self._is_closing = threading.Event()
        self.enter_context(repeating(self._move, pause_s=0.01))
        self.callback(self._is_closing.set)

    def await_move(self) -> None:
        wanted = self._moves + 2  # the move in progress may be nearly finished, so it does not count
        wait_until("a move of all slots", lambda: self._moves >= wanted)

    def _move(self) -> None:
        with self._store.tool.start("shard", "move", ALL_SLOTS, "--to", self._target, *self._options) as command:
            while command.is_running():
                if self._is_closing.wait(0.01):
                    return
        if command.wait() == 0:
            self._moves += 1
            self._target = next(self._targets)
        else:
            self._last_failure = command  # keeps the object alive, so that a test failure shows its log
            self._is_closing.wait(0.2)
