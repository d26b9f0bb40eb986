"""The systems that bench/tiering compares, their data, and the counters of their disk."""

import contextlib
import dataclasses
import os
from collections.abc import Callable, Iterator
from pathlib import Path

from harness import HOST, Cluster, Faults, Node, Program, Redis, Server, wait_until
from servers import MIB, PATIENT, QUIET, serving
from workloads import Failed, Generator, Load

TIERED, KVROCKS, IN_MEMORY = "Holdfast with tiering", "Kvrocks", "Holdfast in memory"
VALUE_BYTES = 4096
VALUE = f"<text:{VALUE_BYTES}>"
# With its name of two bytes, each of the ten fields has a tenth of VALUE_BYTES.
FIELDS = " ".join(f"f{number} <text:{VALUE_BYTES // 10 - 2}>" for number in range(10))
LONG_WAIT_S = 1800


@dataclasses.dataclass(frozen=True)
class Setup:
    """The programs and sizes of a run. A tenth of the keys are hashes, h:0 and so on. The others are strings, s:0…"""

    holdfast: Program
    generator: Generator
    faults: Faults
    memory_mb: int
    keys: int
    seconds: float

    @property
    def hashes(self) -> int:
        return self.keys // 10

    @property
    def strings(self) -> int:
        return self.keys - self.hashes

    def fill(self, server: Server, commands: str, keys: int) -> None:
        self.generator.run(server, Load(commands, keys, clients=8, pipeline=32), "--fill")

    def load(self, server: Server) -> None:
        self.fill(server, f"HSET h:<key> {FIELDS}", self.hashes)
        self.fill(server, f"SET s:<key> {VALUE}", self.strings)

    def cluster(self, size: int, *settings: str) -> contextlib.AbstractContextManager[Cluster]:
        """The nodes' cold reads can be delayed by delayed_reads()."""
        return serving(Cluster(self.faults.inject(self.holdfast), size, (QUIET, *PATIENT, *settings), steady=False))

    def tiered_cluster(self, size: int, memory_mb: int) -> contextlib.AbstractContextManager[Cluster]:
        return self.cluster(size, "--data-tiering=yes", f"--memory-limit={memory_mb}mb")

    @contextlib.contextmanager
    def delayed_reads(self, milliseconds: int) -> Iterator[None]:
        self.faults["cold_read_us"] = 1000 * milliseconds
        try:
            yield
        finally:
            self.faults["cold_read_us"] = 0


@dataclasses.dataclass(frozen=True)
class System:
    """A running server that has the data of Setup.load()."""

    server: Server
    folder: Path
    value_suffixes: tuple[str, ...]  # of the files that hold values, without logs and snapshots
    is_at_rest: Callable[[], bool]

    def settle(self) -> None:
        wait_until("the end of snapshots and compactions", self.is_at_rest, LONG_WAIT_S)

    def value_files(self) -> list[Path]:
        return [path for path in files_in(self.folder) if path.suffix in self.value_suffixes]

    def value_file_bytes(self) -> int:
        total = 0
        for path in self.value_files():
            with contextlib.suppress(FileNotFoundError):
                total += path.stat().st_size
        return total

    def process_io(self, name: str) -> int:
        lines = Path(f"/proc/{self.server.popen.pid}/io").read_text().splitlines()
        return int(dict(line.split(": ") for line in lines)[name])

    def device_io(self) -> tuple[int, int]:
        return device_io(self.folder)


def device_io(folder: Path) -> tuple[int, int]:
    """Returns the completed reads and the written bytes of the whole block device."""
    device = folder.stat().st_dev
    stat = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    if not stat.exists():
        raise Failed(f"{folder} is not on a block device; give --data a folder that is")
    counters = stat.read_text().split()
    return int(counters[0]), 512 * int(counters[6])


def files_in(folder: Path) -> list[Path]:
    return [Path(parent, name) for parent, _, names in os.walk(folder) for name in names]


def drop_from_page_cache(folder: Path) -> None:
    for path in files_in(folder):
        with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
            os.fdatasync(file)  # The kernel drops no dirty pages.
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def bring_into_page_cache(paths: list[Path]) -> None:
    buffer = bytearray(MIB)
    for path in paths:
        with contextlib.suppress(FileNotFoundError), path.open("rb", buffering=0) as file:
            while file.readinto(buffer):
                pass


def counter(server: Server, name: str) -> int:
    """Returns a field of INFO memory."""
    fields = server.info("memory")
    if name not in fields:
        raise Failed(f"INFO memory has no field {name}")
    return int(fields[name])


def loaded_node(setup: Setup, node: Node) -> System:
    setup.load(node)
    return System(node, node.data, (".cold",), lambda: not node.status()["making_snapshot"])


@contextlib.contextmanager
def tiered(setup: Setup) -> Iterator[System]:
    with setup.tiered_cluster(1, setup.memory_mb) as cluster:
        yield loaded_node(setup, cluster[1])


@contextlib.contextmanager
def in_memory(setup: Setup) -> Iterator[System]:
    with setup.cluster(1) as cluster:
        yield loaded_node(setup, cluster[1])


def kvrocks_settings(memory_mb: int) -> dict[str, object]:
    """Returns what differs from Kvrocks's defaults. docs/internals/tiering-speed.md gives the reasons."""
    return {"rocksdb.block_cache_size": memory_mb * 3 // 4, "rocksdb.write_buffer_size": memory_mb // 16,
            "rocksdb.max_write_buffer_number": 4, "rocksdb.write_options.sync": "yes",
            "rocksdb.enable_blob_files": "yes", "rocksdb.min_blob_size": VALUE_BYTES, "enable-blob-cache": "yes",
            "rocksdb.compression": "no", "rocksdb.wal_ttl_seconds": 0, "rocksdb.wal_size_limit_mb": 0}


@contextlib.contextmanager
def kvrocks(setup: Setup, program: str, settings: dict[str, object]) -> Iterator[System]:
    server = Redis(program=program)

    def configure(chosen: dict[str, object]) -> None:
        server.options = ["--port", server.port, "--bind", HOST, "--dir", server.folder,
                          *(word for name, value in chosen.items() for word in (f"--{name}", value))]

    def is_at_rest() -> bool:
        state = server.info("rocksdb")
        return state["is_compacting"] == "no" and all(state[name] == "0" for name in (
            "num_running_flushes", "memtable_flush_pending", "num_running_compactions", "compaction_pending"))

    # Kvrocks syncs each write of a pipeline separately, so loading with syncs would take very long.
    configure(settings | {"rocksdb.write_options.sync": "no"})
    with server:
        system = System(server, server.folder, (".sst", ".blob"), is_at_rest)
        setup.load(server)
        with server.connect() as client:
            client.must("COMPACT")
        system.settle()
        server.stop()
        configure(settings)
        server.start()
        yield system
