"""The trials `sidekiq` and `celery`: the real library builds a backlog while no worker runs, and then drains it.

Each library has an application, which appends lines such as `pushed 7` to the file $TRACE. Its role `push FIRST END`
notes `failed` for each error, tries again, and notes `pushed`. Its role `work` notes `done`, or `wrong` for a changed
payload. Its role `recover` requeues the jobs that the library has put aside, and prints the length of the queue.
"""

import collections
import contextlib
import os
import sys
from pathlib import Path
from typing import NamedTuple

from harness import Process, wait_until
from tiering.jobs import KINDS, Pipe, Queue
from tiering.trial_store import VALUE_BYTES, TrialStore, say
from tiering.values import figure

HERE = Path(__file__).resolve().parent
DATABASE = 1  # The libraries span slots, so they can't use the sharded database.
BYSTANDER_JOB_BYTES, WINDOW = 1000, 256


class Library(NamedTuple):
    command: tuple[object, ...]
    workers: int
    queue: str


LIBRARIES = {"sidekiq": Library(("ruby", HERE / "trial_backlog_sidekiq.rb"), 1, "queue:default"),
             "celery": Library((sys.executable, "-B", HERE / "trial_backlog_celery.py"), 4, "celery")}


class Application(contextlib.ExitStack):
    def __init__(self, store: TrialStore, library: Library, trace: Path) -> None:
        super().__init__()
        self._store, self._library = store, library
        self._environment = {**os.environ, "TRACE": str(trace), "JOB_BYTES": str(VALUE_BYTES),
                             "SENTINELS": ",".join(map(str, store.sentinel_ports))}
        trace.touch()
        self._trace, self._partial_line = self.enter_context(trace.open()), ""
        self._events: dict[str, collections.Counter[int]] = collections.defaultdict(collections.Counter)
        self._producer = self.enter_context(Process())
        self._workers: list[Process] = []
        self.restarts = 0

    def jobs(self, kind: str) -> collections.Counter[int]:
        """Returns how often each job has had this event."""
        *lines, self._partial_line = (self._partial_line + self._trace.read()).split("\n")
        for event, number in map(str.split, lines):
            self._events[event][int(number)] += 1
        return self._events[kind]

    def push(self, numbers: range) -> None:
        self._launch(self._producer, "push", numbers.start, numbers.stop)

    def await_pushes(self, goal: int) -> None:
        self.await_count("pushed", goal)
        self._producer.finish()

    def start_workers(self) -> None:
        self._workers = [self.enter_context(Process()) for _ in range(self._library.workers)]
        for worker in self._workers:
            self._launch(worker, "work")

    def await_count(self, kind: str, goal: int) -> None:
        """Waits until `goal` jobs have had this event. Fails if that count stops rising."""
        def has_risen() -> bool:
            self._supervise()
            return len(self.jobs(kind)) > count

        while (count := len(self.jobs(kind))) < goal:
            try:
                wait_until(f"more than {count} jobs are {kind}", has_risen)
            except AssertionError:
                for process in (self._producer, *self._workers):
                    print(f"--- {process}", *process.log().splitlines()[-10:], sep="\n", flush=True)
                raise

    def drain(self) -> None:
        """Lets the workers empty the queue and finish their jobs. REQUIRES: the producer has ended."""
        while True:
            while left := self._waiting():
                wait_until(f"fewer than {left} jobs wait", lambda: self._waiting() < left)
            # A worker that is still loading would die of the signal, but it has no job yet.
            for worker in self._workers:
                worker.terminate()
            for worker in self._workers:
                worker.wait()
            with Process() as recovery:
                self._launch(recovery, "recover")
                if int(recovery.finish().split()[-1]) == 0:
                    return
            self.start_workers()

    def _waiting(self) -> int:
        self._supervise()
        with self._store.home.leader().connect(db=DATABASE) as client:
            return int(client.must("LLEN", self._library.queue))

    def _supervise(self) -> None:
        """Starts each worker again that has ended, as systemd would."""
        for worker in self._workers:
            if not worker.is_running():
                self.restarts += 1
                assert self.restarts < 50, f"the workers keep ending: {worker.log()[-2000:]}"
                self._launch(worker, "work")

    def _launch(self, process: Process, *words: object) -> None:
        process.launch([*self._library.command, *words], env=self._environment)


def bystanders(pipe: Pipe) -> list[Queue]:
    """Returns a list and a stream in each half of the slots of database 0. So a new shard gets one of each."""
    return [kind(pipe, f"{{{tag}}}:{name}", BYSTANDER_JOB_BYTES) for name, kind in KINDS.items() for tag in "ab"]


def fill_bystanders(store: TrialStore, numbers: range) -> None:
    with Pipe(store.home.leader().port) as pipe:
        for queue in bystanders(pipe):
            queue.create()
            queue.fill(numbers, WINDOW)


def drain_bystanders(store: TrialStore, numbers: range) -> None:
    with Pipe(store.home.leader().port) as pipe:
        for queue in bystanders(pipe):
            queue.drain(numbers, WINDOW)
            assert queue.length() == 0, f"{queue.key} is not empty"
    say(f"two lists and two streams in database 0 have returned their {len(numbers)} jobs each")


def check(application: Application, workers: int, faults: int) -> None:
    pushed, done, wrong = (application.jobs(kind) for kind in ("pushed", "done", "wrong"))
    dropped = application.jobs("delivered").keys() - done.keys()
    lost = pushed.keys() - done.keys() - dropped
    say(f"{len(pushed)} jobs acknowledged, {application.jobs('failed').total()} pushes with an error, {len(done)} done "
        f"({done.total() - len(done)} again), {len(lost)} lost, {len(dropped)} delivered but dropped by the library; "
        f"{application.restarts} restarts of workers")
    assert not wrong, f"{len(wrong)} jobs had a wrong payload: {sorted(wrong)[:5]}"
    assert not lost, f"{len(lost)} jobs never reached a worker: {sorted(lost)[:5]}"
    # A worker pops one job at a time, so a fault can make it drop only one.
    assert len(dropped) <= workers * faults, f"the library has dropped too many jobs: {sorted(dropped)[:5]}"


def try_backlog(store: TrialStore, name: str, jobs: int, has_faults: bool, folder: Path) -> None:
    """A tenth of the jobs is added during the drain. The queues in database 0 get another fifth of the bytes."""
    library, late = LIBRARIES[name], jobs // 10
    faults = (store.kill_leader, store.replace_disk, store.add_shard) if has_faults else ()
    others = range(jobs * VALUE_BYTES // 20 // BYSTANDER_JOB_BYTES)
    fill_bystanders(store, others)
    with Application(store, library, folder / "trace.txt") as application:
        application.push(range(jobs))
        if has_faults:
            application.await_count("pushed", jobs // 2)
            store.kill_leader()
        application.await_pushes(jobs)
        data_mb = figure(store.home.leader(), "tiered_data_bytes") >> 20
        say(f"with a backlog of {jobs} jobs, the store has {data_mb} MiB of data, which is "
            f"{data_mb / store.limit_mb:.1f} times the memory-limit; {store.cold_megabytes()} MiB of cold files")
        application.start_workers()
        application.push(range(jobs, jobs + late))
        # The faults begin early, so that they hit a store that still has most of the backlog.
        for step, fault in enumerate(faults, 1):
            application.await_count("done", step * jobs // 20)
            fault()
            say(f"{len(application.jobs('done'))} of {len(application.jobs('pushed'))} jobs are done")
        application.await_pushes(jobs + late)
        application.drain()
        check(application, library.workers, len(faults))
    drain_bystanders(store, others)
