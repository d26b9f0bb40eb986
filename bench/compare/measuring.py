"""Measures throughput, latency, CPU time and memory.

The speed of a virtual core changes for seconds at a time, with the work of other machines on its host. So a round is
not one stretch of time. It is the sum of many short turns, which alternate with the turns of the other systems and
rounds, and for throughput also with those of the other loads.
"""

import contextlib
import dataclasses
import json
import pathlib
import random
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

import timeline
from clients.nodejs import install_libraries
from harness import Process, wait_until
from systems import Figures, Programs, Rounds, System
from workloads import SHAPES, WORKLOADS, Failed, Generator, Load, Workload

# The seconds of a round and of a turn, by part. Each turn makes new connections, whose buffers must grow at first, so
# large values get longer turns.
THROUGHPUT_SECONDS, LATENCY_SECONDS, WORKLOAD_SECONDS = 3.0, 5.0, 1.5
THROUGHPUT_TURN, WORKLOAD_TURN, LARGE_VALUE_TURN = 0.125, 0.25, 0.5
# While the rounds of a load differ by this share, they are made longer, up to so many times their length.
SPREAD_MAX, STRETCH_MAX = 0.1, 4
KEYS = 100_000
BULLMQ = "job queue: BullMQ, 50 jobs at a time"
HERE = pathlib.Path(__file__).resolve().parent

Work = Callable[[float], Figures]  # runs a load for so many seconds, and returns what bench_load prints

MIXED, PAGE = "mixed", "a page"
READ_PERCENT = {"SET": 0, "GET": 100, MIXED: 90, PAGE: 98}
PAGE_REQUESTS = 51
# These are suffixes of a system's name. NEARBY removes the delay between a single server and its clients.
AT_FOLLOWER, NEARBY = " at a follower", " in the client's zone"


@dataclasses.dataclass(frozen=True)
class Case:
    command: str
    clients: int
    pipeline: int
    systems: tuple[str, ...]
    delay_us: int = 0  # in each direction between the servers
    rate: int = 0  # operations per second; zero: as many as the system answers
    sync_us: int = 0  # zero: as long as the machine's disk takes
    other_writes: int = 0  # per second, at the nodes that the measured clients don't use

    @property
    def name(self) -> str:
        if self.command == PAGE and self.other_writes:
            return f"{PAGE}, with syncs of {self.sync_us / 1000:g} ms and {self.other_writes:,} writes a second"
        if self.command == PAGE:
            return PAGE
        if self.rate:
            return f"`{self.command}`, {self.rate:,} a second"
        command = "`GET`, a tenth `SET`" if self.command == MIXED else f"`{self.command}`"
        return (f"{command}, {self.clients} client" + "s" * (self.clients > 1)
                + f", pipeline {self.pipeline}" * (self.pipeline > 1) + ", delay of 1 ms" * bool(self.delay_us))


BOTH = ("holdfast", "peer")
ALONE = "alone"  # a Holdfast without peers, which shows what replication costs
PRIMARY = "primary"  # the peer with two replicas, for which it does not wait
LOCAL = ("local", "local" + AT_FOLLOWER)
CASES = {case.name: case for case in (
    Case("SET", 1, 1, (*BOTH, "local", PRIMARY)),
    Case("SET", 50, 1, (*BOTH, "local", PRIMARY, "waitaof", "etcd")),
    Case("SET", 50, 16, (*BOTH, "local", PRIMARY)),
    Case("GET", 1, 1, (*BOTH, "lease", *LOCAL)),
    Case("GET", 50, 1, (*BOTH, "lease", *LOCAL, "etcd")),
    Case("GET", 50, 16, (*BOTH, *LOCAL)),
    Case(MIXED, 50, 1, (*BOTH, *LOCAL)),
    Case("SET", 50, 1, ("holdfast", "waitaof"), delay_us=1000),
    Case("GET", 50, 1, ("holdfast",), delay_us=1000),
)}
BOTH_MODES = (*LOCAL, "holdfast", "holdfast" + AT_FOLLOWER)
IN_ZONES = {case.name: case for case in (
    Case(PAGE, 1, 1, (*BOTH_MODES, "peer" + NEARBY, "peer", "etcd", "etcd" + AT_FOLLOWER), delay_us=750),
    Case(PAGE, 1, 1, BOTH_MODES, delay_us=750, sync_us=3000, other_writes=1000),
)}
FIXED_RATES = {case.name: case for case in (
    Case("SET", 50, 1, (*BOTH, PRIMARY, "etcd"), rate=1000),
    Case("SET", 50, 1, (*BOTH, PRIMARY), rate=10_000),
    Case("GET", 50, 1, (*BOTH, "etcd"), rate=1000),
    Case("GET", 50, 1, BOTH, rate=10_000),
)}
PERCENTILES = ("p50", "p99", "p999")
PARTS = {"throughput": list(CASES), "zones": list(IN_ZONES), "latency": list(FIXED_RATES),
         "timeline": [timeline.NAME], "workloads": [*WORKLOADS, BULLMQ], "memory": list(SHAPES)}


@dataclasses.dataclass
class Cell:
    """One load on one system."""

    load: str
    name: str  # of the system
    system: System
    work: Work
    turns: list[Figures] = dataclasses.field(default_factory=list)


def round_of(turns: list[Figures]) -> Figures:
    """Adds up turns. Times of the CPU are microseconds for an operation, and latencies are milliseconds."""
    def total(name: str) -> float:
        return sum(turn[name] for turn in turns)

    if not total("answered"):
        raise Failed("no operation was answered in time")
    # The operations that were under way at the end of a turn count as half done.
    figures = {"rate": (total("answered") + total("offered")) / 2 / total("seconds"),
               **{role: total(role) / total("offered") * 1e6 for role in ("leader", "follower")},
               **{name: statistics.median(turn[name] for turn in turns) for name in ("p50", "p99")}}
    return {name: round(value, 3) for name, value in figures.items()}


def spread_of(rounds: list[Figures], figure: str) -> float:
    values = [each[figure] for each in rounds]
    return (max(values) - min(values)) / statistics.median(values)


def settle(system: System) -> None:
    """Waits a little for followers that lag and for snapshots, which would disturb the next turn."""
    step_s, busy_share = 0.01, 0.2
    for _ in range(100):
        before = sum(system.cpu_s())
        time.sleep(step_s)
        if sum(system.cpu_s()) - before < busy_share * step_s:
            return


def take_turns(cells: list[Cell], rounds: int, seconds: float, turn_seconds: float, figure: str,
               tries: int = STRETCH_MAX) -> dict[str, Rounds]:
    """Returns the rounds by load, which go on until they agree on `figure`. A turn is charged with the CPU time until
    its system's next turn, so that late work such as the expiry of keys counts."""
    count = max(1, round(seconds / turn_seconds))
    terms = [cell.system.term() for cell in cells]
    uncharged: dict[int, tuple[Figures, list[float]]] = {}

    def charge(system: System) -> None:
        if id(system) in uncharged:
            turn, before = uncharged.pop(id(system))
            leader, *followers = (end - begin for end, begin in zip(system.cpu_s(), before))
            turn.update(leader=leader, follower=statistics.mean(followers or [0]))

    # The systems of a load follow each other, so that they meet the same speed of the machine. Their order is random,
    # since a turn may slow down the next one.
    def work(turns: int, chosen: list[Cell]) -> None:
        for _ in range(turns):
            for cell in sorted(chosen, key=lambda cell: (cell.load, random.random())):
                charge(cell.system)
                before = cell.system.cpu_s()
                cell.turns.append(cell.work(seconds / count))
                uncharged[id(cell.system)] = cell.turns[-1], before
                settle(cell.system)
        for cell in chosen:
            charge(cell.system)

    def rounds_of(cell: Cell) -> list[Figures]:
        return [round_of(cell.turns[1 + n::rounds]) for n in range(rounds)]

    work(1 + rounds * count, cells)  # The first turn of each cell only warms it up.
    for _ in range(tries - 1):
        unsteady = {cell.load for cell in cells
                    if cell.name != ALONE and spread_of(rounds_of(cell), figure) >= SPREAD_MAX}
        work(rounds * count, [cell for cell in cells if cell.load in unsteady])
    if terms != [cell.system.term() for cell in cells]:
        raise Failed("there was an election")
    found: dict[str, Rounds] = {}
    for cell in cells:
        found.setdefault(cell.load, {})[cell.name] = rounds_of(cell)
    return found


@contextlib.contextmanager
def bullmq(system: System) -> Iterator[Work]:
    with Process(["env", f"NODE_PATH={install_libraries()}", "node", HERE / "jobs.cjs", system.servers[0].port],
                 stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=None, bufsize=0) as process:
        def work(seconds: float) -> Figures:
            assert process.popen.stdin and process.popen.stdout
            process.popen.stdin.write(b"%f\n" % seconds)
            if not (line := process.popen.stdout.readline()):
                raise Failed("BullMQ has ended")
            return dict(json.loads(line))

        yield work


class Measuring:
    """Each part takes the names of its loads, and adds to `found` or to `failures`."""

    def __init__(self, programs: Programs, systems: set[str], rounds: int, seconds: float | None, tries: int) -> None:
        self.programs, self.systems, self.rounds, self.seconds = programs, systems, rounds, seconds
        self.tries = tries
        self.generator = Generator((f"{programs.tools}/bench_load",))
        self.found: dict[str, dict[str, Rounds]] = {part: {} for part in PARTS}
        self.failures: list[str] = []
        self.begin = time.monotonic()

    @contextlib.contextmanager
    def step(self, name: str) -> Iterator[contextlib.ExitStack]:
        """The run goes on after a step has failed."""
        print(f"bench: {time.monotonic() - self.begin:4.0f} s  {name.replace('`', '')}", file=sys.stderr)
        try:
            with contextlib.ExitStack() as stack:
                yield stack
        except (Failed, OSError, AssertionError) as failure:
            self.failures.append(f"{name}: {failure}")
            print(f"bench: failed: {failure}", file=sys.stderr)

    def work_of(self, system: System, load: Load) -> Work:
        def work(seconds: float) -> Figures:
            found: Figures = self.generator.run(system.entry, load, f"--seconds={seconds}", *system.options)
            if found["misses"]:
                raise Failed(f"{found['misses']} operations did not find their key")
            return found

        return work

    def beside_writers(self, system: System, rate: int, measured: Work) -> Work:
        """The writers share the rate among the other nodes. They run only during a turn, so that they don't disturb
        other systems. Their pipelines are so long that slow replies don't lower the rate."""
        others = [server for server in system.servers if server is not system.entry]
        load = Load("", KEYS, 10, 1000, (f"--rate={rate / len(others)}",))

        def work(seconds: float) -> Figures:
            with ThreadPoolExecutor(len(others)) as threads:
                writers = [threads.submit(self.generator.run, other, load, f"--seconds={seconds}") for other in others]
                found = measured(seconds)
                for writer in writers:
                    writer.result()  # raises a writer's failure
            return found

        return work

    def start_cells(self, stack: contextlib.ExitStack, cases: list[Case]) -> list[Cell]:
        running: dict[tuple[str, int, int], System] = {}
        cells = []
        for case in cases:
            for name in case.systems:
                kind = name.removesuffix(AT_FOLLOWER).removesuffix(NEARBY)
                if kind not in self.systems:
                    continue
                if (key := (kind, case.delay_us, case.sync_us)) not in running:
                    system = running[key] = stack.enter_context(self.programs.start(*key))
                    self.generator.run(system.servers[0], Load("", KEYS, 50, 16), "--fill",
                                       *["--etcd"] * (kind == "etcd"))
                options = (f"--reads={READ_PERCENT[case.command]}", f"--rate={case.rate}")
                load = Load("", KEYS, case.clients, case.pipeline, options)
                system = running[key]
                loaded = {kind: system, kind + AT_FOLLOWER: system.at_follower(), kind + NEARBY: system.at_leader()}
                work = self.work_of(loaded[name], load)
                if case.other_writes:
                    work = self.beside_writers(loaded[name], case.other_writes, work)
                cells.append(Cell(case.name, name, system, work))
        if not cells:
            raise Failed("none of the chosen systems can run here")
        return cells

    def latency(self, names: list[str]) -> None:
        """A round is one turn, because a short turn has too few requests for a high percentile."""
        with self.step("latency") as stack:
            cells = self.start_cells(stack, [FIXED_RATES[name] for name in names])
            for _ in range(self.rounds):
                for cell in random.sample(cells, len(cells)):
                    found = cell.work(self.seconds or LATENCY_SECONDS)
                    cell.turns.append({name: found[name] for name in (*PERCENTILES, "offered", "unsent")})
                    settle(cell.system)
            for cell in cells:
                self.found["latency"].setdefault(cell.load, {})[cell.name] = cell.turns

    def timeline(self, _: list[str]) -> None:
        with self.step(timeline.NAME):
            self.found["timeline"] = timeline.measure(self.programs, self.generator)

    def throughput(self, names: list[str]) -> None:
        with self.step("throughput") as stack:
            cells = self.start_cells(stack, [CASES[name] for name in names])
            seconds = self.seconds or THROUGHPUT_SECONDS
            self.found["throughput"] = take_turns(cells, self.rounds, seconds, THROUGHPUT_TURN, "rate", self.tries)

    def zones(self, names: list[str]) -> None:
        """A turn is long enough for several pages."""
        with self.step("zones") as stack:
            cells = self.start_cells(stack, [IN_ZONES[name] for name in names])
            seconds = self.seconds or THROUGHPUT_SECONDS
            self.found["zones"] = take_turns(cells, self.rounds, seconds, 1.0, "rate", self.tries)

    def workloads(self, names: list[str]) -> None:
        with contextlib.ExitStack() as started:
            running = {name: started.enter_context(self.programs.start(name))
                       for name in (*BOTH, ALONE) if name in (*BOTH, *self.systems)}
            for load in names:
                with self.step(load) as stack:
                    if PRIMARY in self.systems:  # It starts anew, so that its three files don't fill the disk.
                        running[PRIMARY] = stack.enter_context(self.programs.start(PRIMARY))
                    cells = []
                    workload = WORKLOADS.get(load, Workload(Load()))
                    for name, system in running.items():
                        self.generator.prepare(system.servers[0], workload)
                        stack.enter_context(self.generator.beside(system.servers[0], workload.beside))
                        work = (stack.enter_context(bullmq(system)) if load == BULLMQ else
                                self.work_of(system, workload.load))
                        cells.append(Cell(load, name, system, work))
                    turn = LARGE_VALUE_TURN if workload.has_large_values else WORKLOAD_TURN
                    seconds = self.seconds or WORKLOAD_SECONDS
                    self.found["workloads"] |= take_turns(cells, self.rounds, seconds, turn, "leader", self.tries)

    def memory(self, names: list[str]) -> None:
        for shape in names:
            with self.step(shape):
                self.found["memory"][shape] = {name: [{"bytes": self.bytes_of(name, *SHAPES[shape])}] for name in BOTH}

    def bytes_of(self, name: str, load: Load, elements: int) -> float:
        """Returns the growth for each element while the data doubles, so that fixed parts don't count."""
        used = []
        with self.programs.start_single(name) as server:
            for half in "ab":
                commands = load.commands.replace("<key>", f"{half}<key>")
                self.generator.run(server, Load(commands, load.keys, clients=4), "--fill")
                wait_until("the end of a snapshot", lambda: server.info()["rdb_bgsave_in_progress"] == "0")
                used.append(int(server.info()["used_memory"]))
        return round(float((used[1] - used[0]) / load.keys / elements), 2)
