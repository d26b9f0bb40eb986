"""Describes the machine and the programs of a run."""

import os
import pathlib
import platform
import re
import statistics
import subprocess
import tempfile
import time


def printed_by(*command: str) -> str:
    """Returns nothing if the program is missing."""
    try:
        return subprocess.run(command, capture_output=True, text=True).stdout
    except OSError:
        return ""


def version_of(program: str) -> str | None:
    """Returns a name such as `Valkey 9.1.0`, or None if this is no program that can be measured."""
    text = printed_by(program, "--version")
    if found := re.match(r"holdfast (\S+)(?:\ncommit: (\S+))?", text):
        return f"Holdfast {found[1]}" + (f" at {found[2]}" if found[2] else "")
    if found := re.match(r"(Valkey|Redis|Server|etcd)(?: server)? (?:v=|Version: )([\d.]+)", text):
        return f"{found[1].replace('Server', 'Valkey')} {found[2]}"
    return None


def file_system() -> str:
    return printed_by("df", "--output=fstype", tempfile.gettempdir()).split()[-1]


def sync_ms() -> float:
    """Returns the median time for writing 4 KiB to a file and syncing it."""
    times = []
    with tempfile.TemporaryFile() as file:
        for _ in range(200):
            begin = time.monotonic()
            os.write(file.fileno(), bytes(4096))
            os.fdatasync(file.fileno())
            times.append(time.monotonic() - begin)
    return statistics.median(times) * 1e3


def describe() -> str:
    model = re.search(r"(?m)^model name\s*:\s*(.*)$", pathlib.Path("/proc/cpuinfo").read_text())
    name = re.sub(r"\(R\)|\(TM\)| Processor", "", model[1]) if model else platform.machine()
    memory_gb = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / 1e9
    return (f"{name}, {os.cpu_count()} cores, {memory_gb:.0f} GB, "
            f"{platform.freedesktop_os_release()['PRETTY_NAME']}, Linux {platform.release()},\n"
            f"{file_system()}, on which `fdatasync` of 4 KiB takes {sync_ms():.2f} ms")


def cpu_seconds() -> tuple[float, float]:
    """Returns two counters: the time of all cores, and the part of it that was neither idle nor used by this program
    or its ended children."""
    ticks = [int(word) for word in pathlib.Path("/proc/stat").read_text().split()[1:9]]
    whole, idle = (count / os.sysconf("SC_CLK_TCK") for count in (sum(ticks), ticks[3] + ticks[4]))
    return whole, whole - idle - sum(os.times()[:4])
