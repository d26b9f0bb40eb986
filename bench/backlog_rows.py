"""The measurements of bench/backlog."""

import contextlib
import dataclasses
import itertools
import multiprocessing
import random
import statistics
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from backlog_rabbitmq import RabbitMq
from harness import Cluster, Faults, Process, Program, encode, wait_until
from servers import MIB, PATIENT, QUIET, await_reads, serving
from tiering.jobs import GROUP, KINDS, Pipe, Queue, StreamQueue, jobs_of, windows
from tiering_rows import make_snapshot, restart_ms
from tiering_systems import LONG_WAIT_S, counter, device_io
from workloads import Failed

WINDOW = 256  # the jobs that a client has under way
MESSAGE_BYTES, MESSAGES_AT_ONCE = 500, 10
HOT_VALUE_BYTES = 1000


class Figure(NamedTuple):
    row: str  # the name that selects it on the command line
    label: str
    text: str


Figures = Iterator[Figure]


@dataclasses.dataclass(frozen=True)
class Setup:
    holdfast: Program
    faults: Faults
    memory_mb: int
    jobs: int
    job_bytes: int
    histories: int
    messages: int
    seconds: float

    @contextlib.contextmanager
    def cluster(self, has_tiering: bool, size: int = 3, has_faults: bool = False) -> Iterator[Cluster]:
        program = self.faults.inject(self.holdfast) if has_faults else self.holdfast
        settings = ("--data-tiering=yes", f"--memory-limit={self.memory_mb}mb") if has_tiering else ()
        with serving(Cluster(program, size, (QUIET, *PATIENT, *settings), steady=False)) as cluster:
            wait_until("data tiering", lambda: all(counter(node, "data_tiering") == has_tiering for node in cluster))
            yield cluster

    def queue(self, cluster: Cluster, kind: str) -> Queue:
        queue = KINDS[kind](cluster.enter_context(Pipe(cluster.leader().port)), "jobs", self.job_bytes)
        queue.create()
        return queue

    def filled_queue(self, cluster: Cluster, kind: str) -> Queue:
        queue = self.queue(cluster, kind)
        queue.fill(range(self.jobs), WINDOW)
        settle(cluster)
        return queue


def settle(cluster: Cluster) -> None:
    """Waits until all nodes have applied all writes, and have finished their snapshots."""
    await_reads(cluster)
    wait_until("the end of snapshots", lambda: not any(node.status()["making_snapshot"] for node in cluster),
               LONG_WAIT_S)


class WrittenBytes:
    """Counts the bytes that some servers write from now on, in two ways.

    Linux charges a process for each whole folio of the page cache that it changes, also if only one block of it is
    written. The device counts the blocks, but also those of the file system's journal and of other programs.
    """

    def __init__(self, servers: Sequence[Process]) -> None:
        self._servers = servers
        self._first = self._counts()

    def figures(self, row: str, label: str, client_bytes: int) -> Figures:
        for source, count in self._counts().items():
            times = (count - self._first[source]) / (len(self._servers) * client_bytes)
            yield Figure(row, f"{label}: bytes written per byte, {source}", f"{times:.2f}")

    def _counts(self) -> dict[str, int]:
        files = (Path(f"/proc/{server.popen.pid}/io").read_text() for server in self._servers)
        counts = {"by `write_bytes`": sum(int(text.split("\nwrite_bytes:")[1].split()[0]) for text in files)}
        with contextlib.suppress(Failed):  # The folder may not be on a block device.
            counts["by the device"] = device_io(Path(tempfile.gettempdir()))[1]
        return counts


class Meter:
    """Measures the phases in which some servers handle all jobs."""

    def __init__(self, setup: Setup, servers: Sequence[Process], await_rest: Callable[[], None]) -> None:
        self._setup, self._servers, self._await_rest = setup, servers, await_rest
        self._first_cpu_s, self._first_written = self._cpu_s(), WrittenBytes(servers)

    def phase(self, name: str, work: Callable[[], None]) -> Figures:
        cpu_s, written, begin = self._cpu_s(), WrittenBytes(self._servers), time.monotonic()
        work()
        seconds = time.monotonic() - begin
        self._await_rest()
        yield Figure("time", f"{name}: jobs per second", f"{self._setup.jobs / seconds:,.0f}")
        yield from self._costs(name, cpu_s, written)

    def totals(self) -> Figures:
        yield from self._costs("fill and drain", self._first_cpu_s, self._first_written)
        peak = max(server.resident_bytes(peak=True) for server in self._servers)
        yield Figure("memory", "peak of a node's resident MiB", f"{peak / MIB:,.0f}")

    def _costs(self, name: str, cpu_s: float, written: WrittenBytes) -> Figures:
        setup = self._setup
        yield Figure("time", f"{name}: CPU µs per job", f"{(self._cpu_s() - cpu_s) * 1e6 / setup.jobs:.1f}")
        yield from written.figures("written", name, setup.jobs * setup.job_bytes)

    def _cpu_s(self) -> float:
        return sum(server.cpu_s() for server in self._servers)


def fill_and_drain(setup: Setup, kind: str, has_tiering: bool) -> Figures:
    with setup.cluster(has_tiering) as cluster:
        queue, meter = setup.queue(cluster, kind), Meter(setup, list(cluster), lambda: settle(cluster))
        pinned = counter(cluster[1], "pinned_bytes") if has_tiering else 0
        yield from meter.phase("fill", lambda: queue.fill(range(setup.jobs), WINDOW))
        if has_tiering:
            pinned = max(counter(node, "pinned_bytes") for node in cluster) - pinned
            yield Figure("memory", "`pinned_bytes` per waiting job", f"{pinned / setup.jobs:,.2f}")
        yield from meter.phase("drain", lambda: queue.drain(range(setup.jobs), WINDOW))
        yield from meter.totals()


def fill_and_drain_rabbitmq(setup: Setup, prefix: Path) -> Figures:
    with RabbitMq(prefix) as cluster:
        cluster.start()
        meter = Meter(setup, cluster.nodes, lambda: None)
        for phase in ("fill", "drain"):
            yield from meter.phase(phase, lambda: cluster.run(phase, setup.jobs, setup.job_bytes, WINDOW))
        yield from meter.totals()


class ColdReads:
    """Counts the cold reads of each node from now on."""

    def __init__(self, cluster: Cluster) -> None:
        self._nodes = cluster.leader_first()
        self._first = {name: self._counts(name) for name in ("cold_reads", "cold_blocking_reads")}

    def figures(self, row: str, label: str) -> Figures:
        for name, first in self._first.items():
            yield Figure(row, f"{label}: `{name}` at the leader and the followers",
                         " / ".join(f"{new - old:,}" for old, new in zip(first, self._counts(name))))

    def _counts(self, name: str) -> list[int]:
        await_reads(self._nodes)
        return [counter(node, name) for node in self._nodes]


def histories(setup: Setup, kind: str, has_tiering: bool) -> Figures:
    """The histories share the bytes of all jobs. Each message is appended to a random one."""
    length = max(1, setup.jobs * setup.job_bytes // setup.histories // MESSAGE_BYTES)
    with setup.cluster(has_tiering) as cluster, Pipe(cluster.leader().port) as pipe:
        queues = [KINDS[kind](pipe, f"history:{number}", MESSAGE_BYTES) for number in range(setup.histories)]
        for number, queue in enumerate(queues):
            queue.fill(range(number * length, (number + 1) * length), 4 * WINDOW)
        settle(cluster)
        written, reads, choose = WrittenBytes(list(cluster)), ColdReads(cluster), random.Random(0).choice
        for numbers in windows(range(setup.messages), MESSAGES_AT_ONCE):
            pipe.execute(b"".join(choose(queues).pushes(one) for one in windows(numbers, 1)))
        settle(cluster)
        label = f"appends to {setup.histories:,} histories"
        yield from written.figures("histories", label, setup.messages * MESSAGE_BYTES)
        yield from reads.figures("histories", label)


def slow_disk(setup: Setup, kind: str, has_tiering: bool) -> Figures:
    """Each of the four drains takes a fifth of the jobs. The tenth at each end is left out, because it may be hot."""
    with setup.cluster(has_tiering, has_faults=True) as cluster:
        queue, tenth = setup.filled_queue(cluster, kind), setup.jobs // 10
        queue.drain(range(tenth), WINDOW)
        fifths = windows(range(tenth, 9 * tenth), 2 * tenth)
        for way in ("command", "script"):
            rates = []
            for delay_us, label in ((0, f"drain by a {way}"), (1000, f"drain by a {way}, reads delayed by 1 ms")):
                reads, begin = ColdReads(cluster), time.monotonic()
                setup.faults["cold_read_us"] = delay_us
                try:
                    queue.drain(next(fifths), WINDOW, by_script=way == "script")
                    await_reads(cluster)  # The time includes that of a follower that has fallen behind.
                finally:
                    setup.faults["cold_read_us"] = 0
                rates.append(2 * tenth / (time.monotonic() - begin))
                yield Figure("slow-disk", f"{label}: jobs per second", f"{rates[-1]:,.0f}")
                yield from reads.figures("slow-disk", label)
            yield Figure("slow-disk", f"{label}: share of the rate without the delay", f"{rates[1] / rates[0]:.2f}")


@contextlib.contextmanager
def in_another_process(work: Callable[[], None]) -> Iterator[multiprocessing.process.BaseProcess]:
    """A thread would share the interpreter's lock with the client whose latency is measured."""
    process = multiprocessing.get_context("fork").Process(target=work)
    process.start()
    try:
        yield process
        if process.exitcode:
            raise Failed("a group's reader has failed")
    finally:
        process.kill()
        process.join()


def p99_ms(pipe: Pipe, reads: list[bytes], goes_on: Callable[[], bool]) -> float:
    """Sends the reads in turn, with pauses of 1 ms."""
    times: list[float] = []
    turns = itertools.cycle(reads)
    while len(times) < 100 or goes_on():
        time.sleep(0.001)
        begin = time.perf_counter()
        pipe.execute(next(turns))
        times.append(time.perf_counter() - begin)
    return 1e3 * statistics.quantiles(times, n=100)[-1]


def heated_keys(setup: Setup, pipe: Pipe) -> list[bytes]:
    """Writes keys that fill 1/64 of the memory limit, reads them five times, and returns the requests for that."""
    values = jobs_of(range(setup.memory_mb * MIB // 64 // HOT_VALUE_BYTES), HOT_VALUE_BYTES)
    pipe.execute(b"".join(encode("SET", f"hot:{number}", value) for number, value in enumerate(values)))
    reads = [encode("GET", f"hot:{number}") for number in range(len(values))]
    for _ in range(5):
        pipe.execute(b"".join(reads))
    return reads


def groups(setup: Setup, kind: str, has_tiering: bool) -> Figures:
    """The group at the end gets ten new jobs every 10 ms. The other group reads all older jobs as fast as it can."""
    def follow_the_end() -> None:
        stream = StreamQueue(Pipe(leader.port), key, setup.job_bytes)
        stream.pipe.execute(stream.group_creation("live", "$"))
        for first in itertools.count(setup.jobs, 10):
            stream.fill(range(first, first + 10), WINDOW)
            stream.consume("live", range(first, first + 10))
            time.sleep(0.01)

    def read_from_the_beginning() -> None:
        stream = StreamQueue(Pipe(leader.port), key, setup.job_bytes)
        for numbers in windows(range(setup.jobs), WINDOW):
            stream.consume(GROUP, numbers)

    with setup.cluster(has_tiering) as cluster, Pipe((leader := cluster.leader()).port) as pipe:
        key = setup.filled_queue(cluster, kind).key
        reads = heated_keys(setup, pipe)
        with in_another_process(follow_the_end):
            end = time.monotonic() + setup.seconds
            before = p99_ms(pipe, reads, lambda: time.monotonic() < end)
            begin = time.monotonic()
            with in_another_process(read_from_the_beginning) as reader:
                beside = p99_ms(pipe, reads, reader.is_alive)
            rate = setup.jobs / (time.monotonic() - begin)
        yield Figure("groups", "a group that reads from the beginning: jobs per second", f"{rate:,.0f}")
        yield Figure("groups", "p99 of hot reads in ms: beside a group at the end", f"{before:.2f}")
        yield Figure("groups", "p99 of hot reads in ms: beside both groups", f"{beside:.2f}")
        yield Figure("groups", "p99 of hot reads in ms: the rise", f"{beside - before:.2f}")
        if has_tiering:
            await_reads(cluster)
            cold_reads = counter(leader, "cold_reads")
            pipe.execute(b"".join(reads))
            yield Figure("groups", "hot keys that need a disk read afterwards",
                         f"{counter(leader, 'cold_reads') - cold_reads:,} of {len(reads):,}")


def starts(setup: Setup, kind: str, has_tiering: bool) -> Figures:
    """Kills one node three times. Its log then has the last pushes, nothing, and the drain of 1/100 of the jobs."""
    def restart(label: str) -> Figures:
        yield Figure("start", f"{label}: ms", f"{restart_ms(node):,.0f}")
        yield Figure("start", f"{label}: `cold_reads`", f"{counter(node, 'cold_reads'):,}")

    with setup.cluster(has_tiering, size=1) as cluster:
        node = cluster[1]
        setup.filled_queue(cluster, kind)
        yield from restart("start after the fill")
        make_snapshot(node)
        yield from restart("start after a snapshot")
        with Pipe(node.port) as pipe:
            KINDS[kind](pipe, "jobs", setup.job_bytes).drain(range(setup.jobs // 100), WINDOW)
        yield from restart("start after a drain of 1 %")


class Measurement(NamedTuple):
    run: Callable[[Setup, str, bool], Figures]
    rows: tuple[str, ...]
    kinds: tuple[str, ...] = tuple(KINDS)
    needs_tiering: bool = True


QUEUE_ROWS = ("time", "memory", "written")
MEASUREMENTS = (Measurement(fill_and_drain, QUEUE_ROWS, needs_tiering=False), Measurement(histories, ("histories",)),
                Measurement(slow_disk, ("slow-disk",)), Measurement(groups, ("groups",), ("stream",), False),
                Measurement(starts, ("start",)))
