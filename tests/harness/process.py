"""Runs a program in the background, and captures its output."""

import os
import re
import signal
import subprocess
import tempfile
import time
import weakref
from collections.abc import Iterable
from pathlib import Path
from typing import Any, Self

from . import crashes
from .waiting import PATIENCE_S, wait_until

# An ordered set of the launched processes. The report of a failed test shows their logs.
launched: "weakref.WeakKeyDictionary[Process, None]" = weakref.WeakKeyDictionary()


class Process:
    """A child process that is killed at the end of a `with` block.

    It can be launched again after it has ended. log() returns the output of all its runs.
    """

    popen: "subprocess.Popen[Any]"
    # If false, the test fails when the process exits without a call of wait(), finish() or stop().
    may_end = True

    def __init__(self, words: Iterable[object] = (), **options: Any) -> None:
        """Launches the command line `words`, unless it is empty. `options` are passed to subprocess.Popen."""
        self._log = tempfile.TemporaryFile("a+b")
        self._is_checked = True
        weakref.finalize(self, self._log.close)
        if words:
            self.launch(words, **options)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    def __repr__(self) -> str:
        return " ".join(self.words)[:200] if hasattr(self, "popen") else "a process that was not launched"

    def launch(self, words: Iterable[object], **options: Any) -> None:
        assert not self.is_running(), f"{self} runs already"
        self.check()
        self._is_checked = self._is_end_expected = False
        self.words = [str(word) for word in words]
        self._log_begin = self._log.seek(0, os.SEEK_END)
        options = {"stdin": subprocess.DEVNULL, "stdout": self._log, "stderr": self._log, **options}
        self.popen = subprocess.Popen(self.words, **options)
        launched[self] = None

    def is_running(self) -> bool:
        return hasattr(self, "popen") and self.popen.poll() is None

    def wait(self, seconds: float = 300) -> int:
        """Waits until the process has ended, and returns its exit code."""
        self._is_end_expected = True
        return self.popen.wait(seconds)

    def finish(self, code: int = 0, seconds: float = 300) -> str:
        """Waits until the program has ended with this exit code, and returns its log."""
        try:
            assert self.wait(seconds) == code, f"{self}: exit code {self.popen.returncode}: {self.log()}"
        finally:
            Process.kill(self)
        return self.log()

    def kill(self) -> None:
        if self.is_running():
            self.popen.kill()
            self.wait()
        self.check()

    def check(self) -> None:
        """Looks for a crash since the last launch, in the exit code and the log."""
        if not self._is_checked:
            code = self.popen.poll()
            self._is_checked = code is not None
            crashes.look_for(self, code, self.log(since_launch=True), self.may_end or self._is_end_expected)

    def terminate(self) -> None:
        """Sends SIGTERM, and does not wait."""
        self.check()
        self._is_end_expected = True
        self.popen.terminate()

    def stop(self) -> int:
        """Sends SIGTERM, and returns the exit code."""
        self.terminate()
        return self.wait()

    def suspend(self) -> None:
        """Sends SIGSTOP, and waits until all threads have stopped, because the signal is delivered asynchronously."""
        self.popen.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.popen.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def resume(self) -> None:
        self.popen.send_signal(signal.SIGCONT)

    def is_awake(self) -> bool:
        """Tells whether the process is running and not suspended."""
        return self.is_running() and not os.waitid(os.P_PID, self.popen.pid,
                                                   os.WSTOPPED | os.WEXITED | os.WNOWAIT | os.WNOHANG)

    def log(self, since_launch: bool = False) -> str:
        file = self._log.fileno()
        return os.pread(file, os.fstat(file).st_size, self._log_begin if since_launch else 0).decode(errors="replace")

    def await_log(self, text: str, seconds: float = PATIENCE_S) -> None:
        """Waits until the program has printed the text since its last launch."""
        def has_it() -> bool:
            was_running = self.is_running()
            log = self.log(since_launch=True)
            assert was_running or text in log, f"{self} has ended without '{text}': {log[-2000:]}"
            return text in log

        wait_until(f"{self} prints '{text}'", has_it, seconds)

    def cpu_s(self) -> float:
        """Returns the processor time of all threads so far."""
        return time.clock_gettime(~self.popen.pid << 3 | 2)  # the clock id that clock_getcpuclockid(3) would return

    def resident_bytes(self, peak: bool = False) -> int:
        status = Path(f"/proc/{self.popen.pid}/status").read_text()
        return 1024 * int(re.findall(r"VmHWM:\s+(\d+)" if peak else r"VmRSS:\s+(\d+)", status)[0])
