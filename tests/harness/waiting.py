"""Polls for conditions, and repeats a function in a background thread."""

import contextlib
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import TypeVar

T = TypeVar("T")
PATIENCE_S = 120  # the default timeout; long enough that only a real failure reaches it, even on a busy machine


def wait_until(what: str, holds: Callable[[], T | None], seconds: float = PATIENCE_S) -> T:
    """Polls `holds` and returns its first truthy result. After `seconds`, fails with a message that names `what`."""
    deadline = time.monotonic() + seconds
    pause_s = 0.005
    while not (result := holds()):
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {seconds} s: {what}")
        time.sleep(pause_s)
        pause_s = min(1.3 * pause_s, 0.1)
    return result


@contextlib.contextmanager
def repeating(step: Callable[[], object], pause_s: float = 0) -> Iterator[None]:
    """Calls `step` in a loop in another thread during the block. An exception of `step` is re-raised at the end."""
    stop = threading.Event()

    def work() -> None:
        while not stop.wait(pause_s):
            step()

    with ThreadPoolExecutor(1) as pool:
        worker = pool.submit(work)
        try:
            yield
        finally:
            stop.set()
            worker.result()
