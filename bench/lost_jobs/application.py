"""Runs the producer and the workers of one library, and tells the producer when to push.

Each program in apps/ takes a role. `work` runs jobs. `produce` pushes a job for each number on its standard input.
`recover` requeues what the library has put aside, and prints how many jobs are not yet done.
"""

import contextlib
import dataclasses
import os
import pathlib
import subprocess
import sys
import time

from clients.nodejs import install_libraries
from harness import Process, repeating, wait_until

from .machines import NUMBERS, SENTINEL_PORT, host_of
from .trace import Event

APPS = pathlib.Path(__file__).resolve().parent / "apps"
JOB_MS_MAX = 100  # A job sleeps for a random time, so that the workers do not move in step.
PUSHERS = 8
# The producer pushes this often without a backlog, and also if the store has lost the whole backlog.
TRICKLE_S = 0.1
QUIET_S = 3


@dataclasses.dataclass(frozen=True)
class Library:
    name: str
    command: tuple[object, ...]
    processes: int
    concurrency: int  # the jobs that each process runs at a time
    fetchers: int  # the threads or processes that take jobs from the queue
    backlog: int  # the jobs that wait while the workers are busy
    # A fault comes at a random time in this range after all workers are busy.
    lead_s: tuple[float, float] = (0.2, 0.4)


LIBRARIES = {
    "sidekiq": Library("Sidekiq", ("ruby", APPS / "sidekiq_app.rb"),
                       processes=1, concurrency=25, fetchers=25, backlog=150),
    "celery": Library("Celery", (sys.executable, "-B", APPS / "celery_app.py"),
                      processes=4, concurrency=4, fetchers=4, backlog=120),
    # RQ makes many requests for a job, so its workers need longer to get out of step.
    "rq": Library("RQ", (sys.executable, "-B", APPS / "rq_app.py"),
                  processes=8, concurrency=1, fetchers=8, backlog=30, lead_s=(0.8, 1.6)),
    "bullmq": Library("BullMQ", ("node", APPS / "bullmq_app.cjs"),
                      processes=1, concurrency=25, fetchers=1, backlog=100),
}


@dataclasses.dataclass
class Progress:
    """What the trace has shown so far."""

    answered: int = 0
    highest_acknowledged: int = 0
    highest_run: int = 0
    last_run_s: float = 0
    last_fetch_s: dict[str, float] = dataclasses.field(default_factory=dict)  # by fetcher

    def add(self, event: Event) -> None:
        self.answered += event.kind in ("acknowledged", "failed")
        if event.kind == "acknowledged":
            self.highest_acknowledged = max(self.highest_acknowledged, event.job)
        elif event.kind == "ran":
            self.highest_run, self.last_run_s = max(self.highest_run, event.job), event.seconds
        elif event.kind == "received":
            self.last_fetch_s[event.who] = event.seconds


class Application(contextlib.ExitStack):
    def __init__(self, library: Library, folder: pathlib.Path, resends: bool) -> None:
        super().__init__()
        self.library = library
        self._backlog: int | None = None  # The producer keeps so many jobs waiting. With None, it rests.
        self._log = self.enter_context((folder / "application.log").open("w"))
        trace = folder / "trace.txt"
        trace.write_text("")
        self._writer = self.enter_context(trace.open("a", buffering=1))
        self._reader = self.enter_context(trace.open())
        self._partial_line = ""  # A write may become visible in two parts.
        self._environment = {
            **os.environ, "TRACE": str(trace), "JOB_MS_MAX": str(JOB_MS_MAX), "PUSHERS": str(PUSHERS),
            "CONCURRENCY": str(library.concurrency), "RESENDS": str(int(resends)),
            "NODE_PATH": str(install_libraries()),
            "SENTINELS": ",".join(f"{host_of(number)}:{SENTINEL_PORT}" for number in NUMBERS)}
        self._processes: list[Process] = []  # The producer is the first.
        self._progress = Progress()
        self._ordered, self._last_order_s = 0, 0.0

    def start(self) -> None:
        for role in ["produce", *["work"] * self.library.processes]:
            self._processes.append(self.enter_context(Process(
                [*self.library.command, role], env=self._environment, stdin=subprocess.PIPE, stdout=self._log,
                stderr=self._log, bufsize=0)))
        self.enter_context(repeating(self._step, 0.02))

    def note(self, kind: str, number: int, detail: str = "", seconds: float | None = None) -> None:
        self._writer.write(f"{Event(seconds or time.monotonic(), 'bench', kind, number, detail)}\n")

    def await_busy(self) -> None:
        """Builds up the backlog, and waits until all workers take jobs from it."""
        since, progress = time.monotonic(), self._progress
        self._backlog = self.library.backlog

        def is_busy() -> bool:
            assert all(process.is_running() for process in self._processes), "a process of the application has ended"
            fetchers = sum(seconds > since for seconds in list(progress.last_fetch_s.values()))
            waiting = progress.highest_acknowledged - progress.highest_run
            return fetchers >= self.library.fetchers and waiting >= self.library.backlog / 2

        wait_until("all workers are busy", is_busy)

    def slow_down(self) -> None:
        self._backlog = 0

    def rest(self) -> None:
        """Waits until a new job has gone all the way from the producer to a worker, and stops the producer."""
        ordered = self._ordered
        wait_until("a new job runs", lambda: self._progress.highest_run > ordered)
        self._backlog = None

    def drain(self) -> None:
        """Waits until the workers have run all jobs that the store still has. REQUIRES: the producer rests."""
        wait_until("the end of all pushes", lambda: self._progress.answered == self._ordered)

        def is_drained() -> bool:
            last_run_s = self._progress.last_run_s
            if time.monotonic() < last_run_s + QUIET_S:
                return False
            left = subprocess.check_output([*map(str, self.library.command), "recover"], env=self._environment,
                                           stderr=self._log)
            time.sleep(1)
            return int(left) == 0 and self._progress.last_run_s == last_run_s

        wait_until("an empty queue", is_drained)

    def _step(self) -> None:
        *lines, self._partial_line = (self._partial_line + self._reader.read()).split("\n")
        for line in lines:
            self._progress.add(Event.parse(line))
        orders = self._processes[0].popen.stdin
        assert orders
        while self._wants_a_job():
            self._ordered, self._last_order_s = self._ordered + 1, time.monotonic()
            orders.write(b"%d\n" % self._ordered)

    def _wants_a_job(self) -> bool:
        backlog = self._backlog
        if backlog is None or self._ordered - self._progress.answered >= 4 * PUSHERS:
            return False
        is_due = time.monotonic() > self._last_order_s + TRICKLE_S
        return is_due or self._ordered - self._progress.highest_run < backlog
