"""The measurements of bench/tiering. docs/internals/tiering-speed.md describes their method."""

import dataclasses
import functools
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from harness import Error, Node, Server, repeating, wait_until
from servers import MIB, Connection, await_reads
from tiering_systems import (FIELDS, IN_MEMORY, KVROCKS, LONG_WAIT_S, TIERED, VALUE, VALUE_BYTES, Setup, System,
                             bring_into_page_cache, counter, drop_from_page_cache)
from workloads import Failed, Load, repeated

CLIENTS = 50
SMALLEST_MEMORY_MB = 128


@dataclasses.dataclass(frozen=True)
class Figure:
    """A measured number. Its limits apply only to Holdfast with tiering."""

    label: str
    value: float
    form: str  # a format specification
    most: float | None = None
    least: float | None = None
    most_of_kvrocks: float | None = None  # a multiple of Kvrocks's figure with the same label


Figures = Iterator[Figure]


def run(setup: Setup, server: Server, load: Load, *options: str) -> dict[str, float]:
    """Runs a load that must find all its keys. The result also has the server's CPU µs per operation, as `cpu_us`."""
    before = server.cpu_s()
    found = setup.generator.run(server, load, *options)
    if found["misses"]:
        raise Failed(f"{found['misses']} keys were missing in {load.commands:.50}")
    return found | {"cpu_us": (server.cpu_s() - before) * 1e6 / (found["offered"] - found["unsent"])}


def cold_reads(command: str, setup: Setup, system: System) -> Figures:
    # The oldest keys are the least likely to be in memory, and a small sample of them has few repetitions.
    prefix, keys = ("s", setup.strings // 2) if command == "GET" else ("h", setup.hashes)
    requests = min(keys // 25, 20_000)

    def counters() -> tuple[float, ...]:
        return time.monotonic(), system.device_io()[0], system.process_io("read_bytes")

    drop_from_page_cache(system.folder)
    begin = counters()
    found = run(setup, system.server, Load(f"{command} {prefix}:<key>", keys, CLIENTS, 1), f"--count={requests}")
    end = counters()
    # The reads of an idle period show how much Holdfast's background scan has added.
    time.sleep(min(setup.seconds, 2))
    idle = counters()
    idle_share = (end[0] - begin[0]) / (idle[0] - end[0])
    reads, size = (max(0, end[at] - begin[at] - idle_share * (idle[at] - end[at])) / requests for at in (1, 2))
    yield Figure(f"cold `{command}`: disk reads per request", reads, ".2f", most=1)
    yield Figure(f"cold `{command}`: KiB read per request", size / 1024, ".1f")
    yield Figure(f"cold `{command}`: CPU µs per request", found["cpu_us"], ".1f", most_of_kvrocks=1)


def ycsb(name: str, read_percent: int, setup: Setup, system: System) -> Figures:
    load = Load(f"GET s:<key> | SET s:<key> {VALUE}", setup.strings, CLIENTS, 1,
                ("--zipf", f"--reads={read_percent}", f"--seconds={setup.seconds}"))
    drop_from_page_cache(system.folder)
    run(setup, system.server, load)  # the warm-up
    before = system.device_io()[0]
    found = run(setup, system.server, load)
    yield Figure(f"YCSB {name}: CPU µs per operation", found["cpu_us"], ".1f", most_of_kvrocks=0.5)
    yield Figure(f"YCSB {name}: operations per second", found["rate"], ",.0f")
    yield Figure(f"YCSB {name}: disk reads per operation", (system.device_io()[0] - before) / found["offered"], ".2f")


def slow_reads(setup: Setup, system: System) -> Figures:
    key = f"s:<number:0-{setup.strings - 1}>"
    bring_into_page_cache(system.value_files())
    for name, commands, clients in ((f"{CLIENTS} clients", f"GET {key}", CLIENTS),
                                    ("one client, `MGET` of 100", "MGET " + repeated(100, key), 1),
                                    ("one client, pipelines of 100", repeated(100, f"GET {key}", " ; "), 1)):
        with setup.delayed_reads(1):
            before, begin = counter(system.server, "cold_reads"), time.monotonic()
            run(setup, system.server, Load(commands, 1, clients, 1), f"--seconds={setup.seconds / 2}")
            rate = (counter(system.server, "cold_reads") - before) / (time.monotonic() - begin)
        yield Figure(f"cold reads of 1 ms per second: {name}", rate, ",.0f", least=25_000)


def heated_keys(setup: Setup, server: Server) -> Load:
    """Reads some keys five times each, and returns the load that reads them. They fill 1/64 of the memory limit."""
    load = Load("GET s:<key>", min(setup.strings, setup.memory_mb * MIB // 64 // VALUE_BYTES), 10, 1)
    for _ in range(5):
        run(setup, server, load, "--fill")
    return load


def hot_latency(setup: Setup, system: System) -> Figures:
    server = system.server
    bring_into_page_cache(system.value_files())
    hot = dataclasses.replace(heated_keys(setup, server), options=("--rate=2000", f"--seconds={setup.seconds}"))
    alone = run(setup, server, hot)["p99"]
    cold = Load(f"GET s:<number:{hot.keys}-{setup.strings - 1}>", 1, CLIENTS, 1)
    with setup.delayed_reads(5), ThreadPoolExecutor(1) as pool:
        background = pool.submit(run, setup, server, cold, f"--seconds={setup.seconds + 0.5}")
        time.sleep(0.25)
        beside = run(setup, server, hot)["p99"]
        cold_rate = background.result()["rate"]
    yield Figure("p99 of hot reads in ms: alone", alone, ".2f")
    yield Figure("p99 of hot reads in ms: beside cold reads of 5 ms", beside, ".2f")
    yield Figure("p99 of hot reads in ms: the rise", beside - alone, ".2f", most=1)
    yield Figure("those cold reads per second", cold_rate, ",.0f")


def read_all_keys(setup: Setup, server: Server) -> None:
    with server.connect(binary=True) as client, Connection(server.port) as reader:
        cursor = b"0"
        while True:
            cursor, keys = client.must("SCAN", cursor, "COUNT", 250)
            reader.execute(b"".join((b"GET %b\r\n" if key.startswith(b"s") else b"HGETALL %b\r\n") % key
                                    for key in keys))
            if cursor == b"0":
                return


def back_up(setup: Setup, server: Server) -> None:
    setup.holdfast.must("backup", "-", f"--endpoints={server.address}", stdout=subprocess.DEVNULL, timeout=LONG_WAIT_S)


def hot_keys_after(name: str, disturb: Callable[[Setup, Server], None], setup: Setup, system: System) -> Figures:
    hot = heated_keys(setup, system.server)
    disturb(setup, system.server)
    before = counter(system.server, "cold_reads")
    run(setup, system.server, hot, "--fill")
    share = (counter(system.server, "cold_reads") - before) / hot.keys
    yield Figure(f"hot keys that need a disk read after {name}", share, ".1%", most=0.01)


def overwrites(setup: Setup, system: System) -> Figures:
    batch = 16
    load = Load("MSET " + repeated(batch, f"s:<number:0-{setup.strings - 1}> {VALUE}"), 1, 16, 1)
    warm_up, measured = setup.keys * 3 // 4 // batch, setup.keys // 2 // batch
    run(setup, system.server, load, f"--count={warm_up}")
    sizes = [system.value_file_bytes()]
    process, device = system.process_io("write_bytes"), system.device_io()[1]
    with repeating(lambda: sizes.append(system.value_file_bytes()), 0.1):
        found = run(setup, system.server, load, f"--count={measured}")
    data, written = setup.keys * VALUE_BYTES, measured * batch * VALUE_BYTES
    yield Figure("overwrites: bytes in files per byte of data, peak", max(sizes) / data, ".2f", most=1.5)
    yield Figure("overwrites: bytes in files per byte of data, mean", statistics.mean(sizes) / data, ".2f")
    yield Figure("overwrites: bytes written per byte of value", (system.process_io("write_bytes") - process) / written,
                 ".2f", most=4)
    yield Figure("overwrites: the same, counted by the device", (system.device_io()[1] - device) / written, ".2f")
    yield Figure("overwrites: MB of values per second", written / found["seconds"] / 1e6, ",.0f")


def cold_writes(setup: Setup) -> Figures:
    keys = 200
    script = "\"redis.call('APPEND', KEYS[1], 'x') return redis.call('HSET', KEYS[2], 'f0', 'x')\""
    writes = {"`APPEND` and `HSET`": "APPEND s{0}:<key> x ; HSET h{0}:<key> f0 x",
              "a transaction": "MULTI ; APPEND s{0}:<key> x ; HSET h{0}:<key> f0 x ; EXEC",
              "a script": f"EVAL {script} 2 s{{0}}:<key> h{{0}}:<key>"}
    with setup.tiered_cluster(3, SMALLEST_MEMORY_MB) as cluster:
        def counters() -> list[tuple[int, int]]:
            await_reads(cluster)  # A node answers a read only after it has applied all earlier writes.
            return [(counter(node, "cold_reads"), counter(node, "cold_blocking_reads")) for node in cluster]

        leader = cluster.leader()
        for number in range(len(writes)):
            setup.fill(leader, f"SET s{number}:<key> {VALUE} ; HSET h{number}:<key> {FIELDS}", keys)
        setup.fill(leader, f"SET filler:<key> {VALUE}", 4 * counter(leader, "maxmemory") // VALUE_BYTES)
        for number, (name, commands) in enumerate(writes.items()):
            before = counters()
            with setup.delayed_reads(1):
                run(setup, leader, Load(commands.format(number), keys, 10, 1), "--fill")
                rises = [(new[0] - old[0], new[1] - old[1]) for old, new in zip(before, counters())]
            if min(reads for reads, _ in rises) < keys:
                raise Failed(f"most keys of {name} were not cold at some node")
            yield Figure(f"blocking reads at three nodes in {keys} writes to cold keys: {name}",
                         sum(blocking for _, blocking in rises), ",.0f", most=0)


def restart_ms(node: Node) -> float:
    node.kill()
    drop_from_page_cache(node.data)
    begin = time.monotonic()
    node.start()
    while isinstance(node.ask("DBSIZE"), Error):
        if not node.is_running():
            raise Failed("the node has ended at its start")
        time.sleep(0.002)
    return (time.monotonic() - begin) * 1e3


def make_snapshot(node: Node) -> None:
    applied = node.status()["applied_index"]

    def has_snapshot() -> bool:
        status = node.status()
        if status["snapshot_index"] < applied and not status["making_snapshot"]:
            node.ask("BGSAVE")
        return bool(status["snapshot_index"] >= applied)

    wait_until("a snapshot", has_snapshot, LONG_WAIT_S)


def start_ms(setup: Setup, keys: int, kib: int) -> float:
    with setup.tiered_cluster(1, setup.memory_mb) as cluster:
        node = cluster[1]
        setup.fill(node, f"SET s:<key> <text:{kib << 10}>", keys)
        make_snapshot(node)
        return statistics.median(restart_ms(node) for _ in range(3))


def starts(setup: Setup) -> Figures:
    # At the default sizes, even the small values exceed maxmemory. So each snapshot has as many bytes of hot values.
    keys = setup.keys // 5
    times = []
    for count, kib in ((keys, 1), (keys, 10), (4 * keys, 1)):
        times.append(start_ms(setup, count, kib))
        yield Figure(f"start in ms: {count:,} values of {kib} KiB", times[-1], ",.0f")
    yield Figure("start with ten times larger values, as a multiple", times[1] / times[0], ".2f", most=1.5)


ALL = (TIERED, KVROCKS, IN_MEMORY)
# These rows share one loaded server for each of their systems. Those that need untouched data come first.
SHARED: dict[str, tuple[Callable[[Setup, System], Figures], tuple[str, ...]]] = {
    "get": (functools.partial(cold_reads, "GET"), ALL),
    "hgetall": (functools.partial(cold_reads, "HGETALL"), ALL),
    "ycsb-b": (functools.partial(ycsb, "B", 95), ALL),
    "ycsb-a": (functools.partial(ycsb, "A", 50), ALL),
    "slow-reads": (slow_reads, (TIERED,)),
    "hot-latency": (hot_latency, (TIERED,)),
    "pass": (functools.partial(hot_keys_after, "a pass over all keys", read_all_keys), (TIERED,)),
    "backup": (functools.partial(hot_keys_after, "a backup", back_up), (TIERED,)),
    "overwrites": (overwrites, (TIERED, KVROCKS)),
}
# These rows start their own nodes with tiering.
SEPARATE: dict[str, Callable[[Setup], Figures]] = {"cold-writes": cold_writes, "start": starts}
