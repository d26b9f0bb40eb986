"""Measures one row: one library on one system, through several faults of one kind."""

import collections
import contextlib
import dataclasses
import fcntl
import json
import pathlib
import random
import re
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterator

from harness import crashes

from .application import LIBRARIES, Application
from .machines import Machine, create_machines
from .stores import Holdfast, Store, Valkey
from .trace import Trace

# When the first process of these namespaces ends, the kernel removes all their processes, mounts and networks.
UNSHARE = ("setpriv", "--pdeathsig=KILL", "unshare", "--net", "--pid", "--mount-proc", "--kill-child")
SILENCE_S = 5  # longer than the clients' timeouts
LOAD_S = 1  # The producer keeps up the backlog for this long after a fault has begun.


@contextlib.contextmanager
def killed(store: Store, victim: Machine) -> Iterator[None]:
    store.kill_server(victim)
    yield
    store.start(victim)


@contextlib.contextmanager
def silent(store: Store, victim: Machine) -> Iterator[None]:
    victim.set_plugged(False)
    store.kill_all(victim)
    yield
    assert victim.is_silent()
    victim.reboot()
    store.start(victim)


@contextlib.contextmanager
def cut_off_from_all(_: Store, victim: Machine) -> Iterator[None]:
    victim.set_plugged(False)
    yield
    assert victim.is_silent()
    victim.set_plugged(True)


@contextlib.contextmanager
def cut_off_from_servers(store: Store, victim: Machine) -> Iterator[None]:
    others = [machine for machine in store.machines if machine is not victim]

    def set_reachable(is_reachable: bool) -> None:
        victim.set_reachable(others, is_reachable)
        for other in others:
            other.set_reachable([victim], is_reachable)

    set_reachable(False)
    yield
    set_reachable(True)


Fault = Callable[[Store, Machine], contextlib.AbstractContextManager[None]]
# The forms of a fault take turns.
FAULTS: dict[str, list[Fault]] = {"kill": [killed], "silence": [silent],
                                  "partition": [cut_off_from_all, cut_off_from_servers]}


@dataclasses.dataclass(frozen=True)
class Trial:
    system: str
    program: str
    library: str
    fault: str
    times: int
    resends: bool
    folder: str  # gets the trace, the logs and the stories of the jobs

    def run_isolated(self) -> bool:
        """Runs the trial in namespaces of its own. Tells whether it came to an end, and has written row.json."""
        shutil.rmtree(self.folder, ignore_errors=True)
        pathlib.Path(self.folder).mkdir(parents=True)
        with pathlib.Path(self.folder, "trial.log").open("w") as log:
            words = [*UNSHARE, "env", f"PYTHONPATH={':'.join(sys.path)}", sys.executable, "-B", "-m", __name__,
                     json.dumps(dataclasses.asdict(self))]
            return subprocess.call(words, stdout=log, stderr=log) == 0

    def run(self) -> None:
        folder, forms = pathlib.Path(self.folder), FAULTS[self.fault]
        kind = Valkey if self.system == "valkey" else Holdfast
        with (kind(self.program, create_machines(), folder) as store,
              Application(LIBRARIES[self.library], folder, self.resends) as application):
            for machine in store.machines:
                store.start(machine)
            store.await_whole()
            with self._turn():
                application.start()
                application.await_busy()
                application.rest()
            for number in range(self.times):
                self._strike(store, application, forms[number % len(forms)], number + 1)
            with self._turn():
                application.await_busy()  # No worker may be stuck with a job.
                application.rest()
            application.drain()
        assert not crashes.found, "\n".join(crashes.found)
        summarize(folder)

    def _strike(self, store: Store, application: Application, fault: Fault, number: int) -> None:
        """Lets the master fail under busy workers, and waits until everything works again."""
        with contextlib.ExitStack() as turn:
            turn.enter_context(self._turn())
            application.await_busy()
            victim = store.await_whole()
            with victim.recording_replies() as replies:
                time.sleep(random.uniform(*application.library.lead_s))
                application.note("fault", number, f"{fault.__name__}, {victim.name}")
                with fault(store, victim):
                    time.sleep(LOAD_S)
                    application.slow_down()
                    turn.close()
                    time.sleep(0 if fault is killed else SILENCE_S - LOAD_S)
                    store.await_successor(victim)
                store.await_whole()
                application.rest()
        application.note("over", number)
        # The first packet with a job counts, because the later ones are mostly retransmissions.
        sent = {int(job): seconds for seconds, packet in reversed(replies) for job in re.findall(rb"job-(\d+)", packet)}
        for job, seconds in sent.items():
            application.note("sent", job, seconds=seconds)

    @contextlib.contextmanager
    def _turn(self) -> Iterator[None]:
        """Trials run side by side, because they mostly wait. But only one at a time puts a load on the cores."""
        with pathlib.Path(self.folder).with_name("turn.lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            yield


def summarize(folder: pathlib.Path) -> None:
    trace = Trace((folder / "trace.txt").read_text().splitlines())
    fates = trace.fates()
    (folder / "jobs.txt").write_text("".join(
        f"job {job}: {fate}, {trace.story_of(job)}\n" for job, fate in sorted(fates.items())))
    (folder / "row.json").write_text(json.dumps({
        "jobs": len(trace.times_of("acknowledged")), "fates": collections.Counter(fates.values()),
        "pauses": [round(pause, 2) for pause in trace.pauses()]}))


if __name__ == "__main__":
    Trial(**json.loads(sys.argv[1])).run()
