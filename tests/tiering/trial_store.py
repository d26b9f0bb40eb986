"""The store of the trials `queue`, `sessions` and `move-in`, and the faults that hit it."""

import contextlib
import time
from collections.abc import Iterator

from redis.sentinel import Sentinel

from harness import HOST, Node, Program, Store, crashes, wait_until
from tiering.values import cold_bytes, figure

# With values of this size, the keys of five times the default memory-limit fit into memory.
VALUE_BYTES = 6144
LONG_S = 1800  # the limit for a step whose time grows with the data


def say(text: str, began: float = time.monotonic()) -> None:
    print(f"{time.monotonic() - began:6.0f} s  {text}", flush=True)


class TrialStore:
    """Three nodes with data tiering, which become shard 1 when a second shard is added."""

    def __init__(self, store: Store, limit_mb: int) -> None:
        self.store, self.home, self.limit_mb = store, store[1], limit_mb
        self.peak_mb = 0
        self.defects: list[str] = []  # these fail the trial at its end, so that the data is still checked

    @property
    def sentinel_ports(self) -> list[int]:
        return [node.ports["sentinel"] for node in self.home]

    def redis(self):
        """Returns a redis-py client that finds the leader of shard 1 through the sentinels."""
        sentinel = Sentinel([(HOST, port) for port in self.sentinel_ports], socket_timeout=60)
        return sentinel.master_for("mymaster")

    def describe_data(self) -> str:
        leader = self.home.leader()
        data_mb = figure(leader, "tiered_data_bytes") >> 20
        return (f"{data_mb} MiB of data, which is {data_mb / self.limit_mb:.1f} times the memory-limit; "
                f"{figure(leader, 'cold_keys')} of {leader.ask('DBSIZE')} keys are cold at the leader")

    def cold_megabytes(self) -> list[int]:
        return [cold_bytes(node) >> 20 for node in self.store.nodes]

    def note_memory(self) -> None:
        """Records the highest resident memory so far. A kill would erase that figure."""
        peaks = [node.resident_bytes(peak=True) >> 20 for node in self.store.nodes if node.is_running()]
        self.peak_mb = max([self.peak_mb, *peaks])

    def kill_leader(self) -> None:
        leader = self.home.leader()
        self.note_memory()
        leader.kill()
        self.home.leader()
        self._start(leader)
        say(f"killed the leader, node {leader.id}, and started it again")

    def replace_disk(self) -> None:
        """Wipes a follower. It becomes the leader afterwards, so that clients read the files that it has fetched."""
        node = self.home.followers()[0]
        self.note_memory()
        node.wipe()
        self._start(node)

        def leads() -> bool:
            self.home.leader().ask("RAFT", "TRANSFER", node.id)
            return self.home.leader() is node

        wait_until(f"{node} leads", leads, LONG_S)
        say(f"replaced the disk of node {node.id}, which now leads with {cold_bytes(node) >> 20} MiB of cold files")

    def try_add_shard(self, *options: str) -> str | None:
        """Adds shard 2 with half of the slots. Returns the tool's message if it refuses without a change."""
        if 2 not in self.store.shards:
            self.store.new_shard(2, 3).start()
        done = self.store.tool.run("shard", "add", self.store[2].endpoints, *options, timeout=LONG_S)
        if done.returncode == 1 and "spanned slots" in done.stderr and not options:
            self.defects.append(f"no application has spanned slots, but shard add says: {done.stderr.strip()}")
            return self.try_add_shard("--force")
        if done.returncode == 1:
            return done.stderr.strip()
        assert done.returncode == 0, f"shard add: exit code {done.returncode}: {done.stderr} {done.stdout}"
        assert len(self.store.slots()[2]) == 8192, done.stdout
        say(f"added shard 2, which now has {figure(self.store[2].leader(), 'tiered_data_bytes') >> 20} MiB of data")
        return None

    def add_shard(self) -> None:
        refusal = self.try_add_shard()
        assert refusal is None, refusal

    def _start(self, node: Node) -> None:
        node.start()
        node.await_answer("EXISTS", "k", seconds=LONG_S)


@contextlib.contextmanager
def running_store(program: Program, limit_mb: int, steady: bool = True) -> Iterator[TrialStore]:
    """Fails at its end if a node has crashed, or was above its memory-limit. A failure prints the ends of the logs."""
    options = ("--data-tiering=yes", f"--memory-limit={limit_mb}mb")
    with Store(program, (3,), options, listeners=["sentinel"], steady=steady) as store:
        trial = TrialStore(store, limit_mb)
        try:
            wait_until("data tiering", lambda: all(figure(node, "data_tiering") for node in store.nodes))
            yield trial
            trial.note_memory()
            say(f"no node had more than {trial.peak_mb} MiB resident")
            assert trial.peak_mb < limit_mb
            for node in store.nodes:
                node.check()
            assert not crashes.found, "\n".join(crashes.found)
        except Exception:
            for node in store.nodes:
                print(f"--- {node}", *node.log().splitlines()[-25:], sep="\n", flush=True)
            raise
        assert not trial.defects, "\n".join(trial.defects)
