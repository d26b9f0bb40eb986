"""Keeps tests that run side by side from overloading the machine.

Most tests mainly wait for timers and disks, but some keep all cores busy, so no fixed number of parallel tests fits.
One test per core may always run. An additional test starts only while few threads are waiting for a core.
"""

import contextlib
import fcntl
import os
import time
from collections.abc import Iterator
from pathlib import Path

# An additional test starts only while there are fewer runnable threads per core than this. It is 2 rather than 1,
# because scripts/test also runs one thread per core at the lowest priority.
RUNNABLE_FOR_EACH_CORE = 2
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
    """Waits until the caller's test may start, and counts it as running during the `with` block.

    The pytest workers count running tests through `folder`, in which each running test has a file.
    """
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
