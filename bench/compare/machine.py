"""Describes the machine and the versions of the systems that are measured."""

import datetime
import os
import platform
import re
import statistics
import subprocess
import tempfile
import time

from programs import printed_by
from systems import TREE

SYNCS = 200


def first_line(command):
    try:
        done = subprocess.run(command, capture_output=True, text=True, cwd=TREE)
    except FileNotFoundError:
        return "not installed"
    return (done.stdout or done.stderr).strip().split("\n")[0]


def version_of(binary):
    """Returns the version with the commit that the binary names, which need not be the tree's."""
    lines = printed_by(binary, "--version").split("\n")
    return " at ".join([lines[0], *(line.split()[1] for line in lines if line.startswith("commit: "))])


def processor():
    with open("/proc/cpuinfo") as file:
        found = re.search(r"^model name\s*:\s*(.*)$", file.read(), re.M)
    return found[1] if found else platform.machine()


def memory_bytes():
    return os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")


def free_memory_bytes():
    """The memory that a new program can use without swapping."""
    with open("/proc/meminfo") as file:
        return int(re.search(r"^MemAvailable:\s*(\d+) kB$", file.read(), re.M)[1]) << 10


def file_system(folder):
    done = subprocess.run(["df", "--output=fstype", folder], capture_output=True, text=True)
    return done.stdout.split()[-1]


def sync_ms(folder):
    """The median time in milliseconds for writing 4 KiB to a file and fdatasync."""
    times = []
    with tempfile.TemporaryFile(dir=folder) as file:
        for _ in range(SYNCS):
            begin = time.monotonic()
            os.write(file.fileno(), bytes(4096))
            os.fdatasync(file.fileno())
            times.append(time.monotonic() - begin)
    return statistics.median(times) * 1e3


def describe(binary, folder, peers):
    with open("/etc/os-release") as file:
        name = re.search(r'^PRETTY_NAME="?([^"\n]*)', file.read(), re.M)[1]
    return {
        "date": datetime.date.today().isoformat(),
        "processor": processor(),
        "cores": os.cpu_count(),
        "memory_bytes": memory_bytes(),
        "system": f"{name}, Linux {platform.release()}",
        "file_system": file_system(folder),
        "sync_ms": round(sync_ms(folder), 3),
        "versions": {
            "holdfast": version_of(binary),
            "etcd": first_line(["etcd", "--version"]).split(":")[-1].strip(),
            **{kind: peer.version for kind, peer in peers.items()},
        },
    }
