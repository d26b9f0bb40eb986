"""The trial `long-size`: one node holds lists and streams of many times its memory, beside sessions and locks."""

import contextlib
import os
import random
import subprocess
import time
from collections.abc import Iterator
from typing import NamedTuple

from harness import Cluster, Node, Program, repeating
from tiering.jobs import KINDS, Pipe, Queue, StreamQueue, windows
from tiering.trial_store import LONG_S, say
from tiering.values import await_figure, cold_bytes, figure

GIGABYTE = 10**9
WINDOW = 1000  # the jobs that are under way
SESSIONS, SESSION_BYTES = 2000, 500
UNLOCK = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1])"


class Case(NamedTuple):
    kind: str
    keys: int
    data_bytes: int
    job_bytes: int
    limit_mb: int


CASES = {"list": Case("list", 1, 10 * GIGABYTE, 1000, 200), "stream": Case("stream", 1, 10 * GIGABYTE, 1000, 200),
         "small-list": Case("list", 1, 2 * GIGABYTE, 100, 200),
         "small-stream": Case("stream", 1, 2 * GIGABYTE, 100, 200),
         "streams": Case("stream", 10_000, 10 * GIGABYTE, 1000, 512)}


class Bystander:
    """Uses sessions and a lock beside each step of the trial, and watches the node's memory."""

    def __init__(self, node: Node, limit_mb: int) -> None:
        self.node, self.limit_mb = node, limit_mb
        self.peak_mb = self.pinned_peak = 0
        self._sessions: dict[str, bytes] = {}

    @contextlib.contextmanager
    def beside(self, step: str) -> Iterator[None]:
        times_s: list[float] = []

        def visit() -> None:
            key, value = f"session:{random.randrange(SESSIONS)}", os.urandom(SESSION_BYTES)
            began = time.monotonic()
            replies = client.must_all([("SET", "lock", value, "NX", "EX", 3600), ("GET", key),
                                       ("SET", key, value, "EX", 24 * 3600), ("EVAL", UNLOCK, 1, "lock", value)])
            times_s.append(time.monotonic() - began)
            assert replies == [b"OK", self._sessions.get(key), b"OK", 1], f"{key} or the lock is wrong: {replies}"
            self._sessions[key] = value
            self.pinned_peak = max(self.pinned_peak, int(client.info("memory")["pinned_bytes"]))

        began = time.monotonic()
        with self.node.connect(binary=True) as client:
            with repeating(visit, pause_s=0.05):
                yield
            visit()
        self.peak_mb = max(self.peak_mb, self.node.resident_bytes(peak=True) >> 20)
        say(f"{step} in {time.monotonic() - began:.0f} s: at most {self.peak_mb} MiB resident, pinned_bytes "
            f"{figure(self.node, 'pinned_bytes'):,}, {cold_bytes(self.node) >> 20} MiB of cold files; "
            f"the longest of {len(times_s)} uses of a session and a lock took {1000 * max(times_s):.0f} ms")
        assert self.peak_mb < self.limit_mb, f"the node was above its memory-limit of {self.limit_mb} MiB"


def queues_of(case: Case, pipe: Pipe) -> list[Queue]:
    return [KINDS[case.kind](pipe, f"jobs:{number}", case.job_bytes) for number in range(case.keys)]


def fill_one(queue: Queue, jobs: int) -> None:
    """A stream gets a second group, which reads a tenth as fast as the jobs arrive. So it stays in the middle."""
    queue.create()
    if isinstance(queue, StreamQueue):
        queue.pipe.execute(queue.group_creation("audit", "0"))
    audited = windows(range(jobs), WINDOW)
    for numbers in windows(range(jobs), 10 * WINDOW):
        queue.fill(numbers, WINDOW)
        if isinstance(queue, StreamQueue):
            queue.consume("audit", next(audited))


def fill_in_turn(queues: list[Queue], jobs: int) -> None:
    """The queues get one job each in turn, so they all grow side by side."""
    pipe = queues[0].pipe
    for numbers in windows(range(len(queues)), WINDOW):
        pipe.execute(b"".join(queues[number].creation() for number in numbers))
    for numbers in windows(range(jobs), WINDOW):
        pipe.execute(b"".join([queues[one.start % len(queues)].pushes(one) for one in windows(numbers, 1)]))


def drain(queues: list[Queue], jobs: int) -> None:
    for first, queue in enumerate(queues):
        numbers = range(first, jobs, len(queues))
        assert (length := queue.length()) == len(numbers), f"{queue.key} has {length} jobs instead of {len(numbers)}"
        queue.drain(numbers, WINDOW)
        assert queue.length() == 0, f"{queue.key} is not empty"


def try_long_size(program: Program, name: str, scale: float, limit_mb: int | None) -> None:
    case = CASES[name]
    jobs, limit_mb = max(case.keys, round(scale * case.data_bytes / case.job_bytes)), limit_mb or case.limit_mb
    say(f"{name}: {jobs:,} jobs of {case.job_bytes} bytes in {case.keys:,} keys, with memory-limit {limit_mb}mb")
    with Cluster(program, 1, ("--data-tiering=yes", f"--memory-limit={limit_mb}mb")) as cluster:
        node, bystander = cluster[1], Bystander(cluster[1], limit_mb)
        try:
            await_figure(node, "data_tiering", bool)
            with bystander.beside("filled"), Pipe(node.port) as pipe:
                queues = queues_of(case, pipe)
                if len(queues) == 1:
                    fill_one(queues[0], jobs)
                else:
                    fill_in_turn(queues, jobs)
            node.kill()
            began = time.monotonic()
            node.start()
            node.await_answer("EXISTS", "lock", seconds=LONG_S)
            say(f"started after a kill in {time.monotonic() - began:.1f} s: {figure(node, 'cold_reads')} cold reads")
            with bystander.beside("made a backup"):
                cluster.tool.must("backup", "-", stdout=subprocess.DEVNULL, timeout=3600)
            with bystander.beside("drained and checked all jobs"), Pipe(node.port) as pipe:
                drain(queues_of(case, pipe), jobs)
        except Exception:
            print(f"--- {node}", *node.log().splitlines()[-25:], sep="\n", flush=True)
            raise
        say(f"{name}: the peaks were {bystander.peak_mb} MiB resident and {bystander.pinned_peak:,} pinned_bytes, "
            f"which is {bystander.pinned_peak / jobs:.2f} for each job")
