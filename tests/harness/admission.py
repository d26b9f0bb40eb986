"""Keeps tests that run side by side from overloading the machine.

Most tests wait for timers and disks, but some keep all cores busy. So one test for each core may always run, and a
further one starts only while few threads wait for a core.
"""

import contextlib
import fcntl
import os
import time
from collections.abc import Iterator
from pathlib import Path

RUNNABLE_FOR_EACH_CORE = 2  # includes one thread per core that scripts/test runs at the lowest priority
SAMPLES = 5
SAMPLE_PAUSE_S = 0.01


def has_room() -> bool:
    others = 0
    for _ in range(SAMPLES):
        time.sleep(SAMPLE_PAUSE_S)
        others += int(Path("/proc/loadavg").read_text().split()[3].partition("/")[0]) - 1
    return others / SAMPLES < RUNNABLE_FOR_EACH_CORE * (os.cpu_count() or 1)


@contextlib.contextmanager
def admitted(folder: Path) -> Iterator[None]:
    """Waits until another test may start. Each worker keeps a file in the shared `folder` while it runs a test."""
    own = folder / f"running-{os.getpid()}"
    with open(folder / "admission", "w") as queue:
        fcntl.flock(queue, fcntl.LOCK_EX)
        while len(list(folder.glob("running-*"))) >= len(os.sched_getaffinity(0)) and not has_room():
            pass
        own.touch()
    try:
        yield
    finally:
        own.unlink()
