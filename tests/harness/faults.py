"""Injects faults into running programs, with the library faults.c in LD_PRELOAD. It needs a C compiler."""

import mmap
import os
import subprocess
import tempfile
from pathlib import Path

from .program import Program

NAMES = ("clock", "free", "full", "hang", "cold_read_us", "delayed_reads")


class Faults:
    """Switches that all programs from inject() share, and that may change while those run. Zero turns a fault off.

    clock          The wall clock is this many seconds ahead.
    free           Each disk reports this many MiB as free.
    full           Each write to a file fails, because the disk is full.
    hang           The next write to a new snapshot never returns, and resets the switch. So only one program hangs.
    cold_read_us   Each pread() of a cold file first sleeps for this many microseconds. Threads sleep side by side.
    delayed_reads  This is no switch. It counts the reads that have begun such a sleep.
    """

    def __init__(self, parent: Path) -> None:
        """Builds the library in a new folder under `parent`, which the caller deletes."""
        self._folder = Path(tempfile.mkdtemp(prefix="faults-", dir=parent))
        subprocess.run(["cc", "-O1", "-shared", "-fPIC", "-o", self._folder / "faults.so",
                        Path(__file__).with_name("faults.c")], check=True)
        with (self._folder / "switches").open("w+b") as file:
            file.truncate(8 * len(NAMES))
            self._switches = memoryview(mmap.mmap(file.fileno(), 0)).cast("q")

    def inject(self, program: Program) -> Program:
        """Returns a copy of `program` that has these faults."""
        return program.having(LD_PRELOAD=self._folder / "faults.so", FAULTS=self._folder / "switches",
                              ASAN_OPTIONS=os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0")

    def __setitem__(self, name: str, value: int) -> None:
        self._switches[NAMES.index(name)] = value

    def __getitem__(self, name: str) -> int:
        return self._switches[NAMES.index(name)]
