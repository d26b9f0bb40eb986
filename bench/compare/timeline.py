"""Measures the latency of writes over time, while a snapshot is taken, the leader is killed and a follower joins."""

import contextlib
import dataclasses
import itertools
import multiprocessing
import os
import select
import socket
import statistics
import time
from collections.abc import Callable, Sequence

from harness import HOST, Cluster, Program, Redis, Server, ask, wait_until
from servers import QUIET, set_template
from systems import SYNCING, Figures, Programs, Rounds
from workloads import Failed, Generator, Load

NAME = "a snapshot, a killed leader and a new follower"
CHORES = {"snapshot": 5, "leader killed": 15, "new follower": 25}  # the second at which each begins
SECONDS, RATE, WRITES_PER_SLICE = 40, 2000, 200
DATA_MB = 200
ELECTION_MS, DOWN_AFTER_MS, FAILOVER_MS, RETRY_MS = (300, 600), 1000, 2000, 10
KEY, VALUE, OK = b"write:%09d", b"v" * 100, b"+OK\r\n"
METHOD = f"""\
Each side has three servers with {DATA_MB} MB of data, which sync every write. A client sets {RATE:,} new keys a second,
and counts each from when it was due. After an error, it asks the sentinels every {RETRY_MS} ms and repeats its open
writes. The leader gets `BGSAVE`, is later killed with its sentinel by `SIGKILL`, and an empty server replaces it.
At the end, every acknowledged key is looked up. This is a single run.

- **Holdfast** has its default election timeout of {ELECTION_MS[0]} to {ELECTION_MS[1]} ms. The connections of a killed
  process close, so the others elect at once. After a power failure, they would wait for that timeout.
- **Sentinel** has `down-after-milliseconds {DOWN_AFTER_MS}` instead of its default of 30 seconds, and
  `failover-timeout {FAILOVER_MS}`. It loses the writes that have not reached the promoted replica. On one machine,
  these are few or none; a slow or cut network loses more."""


@dataclasses.dataclass
class Side:
    servers: Sequence[Server]  # the leader first
    sentinel_ports: list[int]  # the sentinels that are not killed
    victims: Sequence[Server]  # the processes to kill: those that would run on the leader's machine
    add_follower: Callable[[Server], None]  # takes the new leader, and returns when the follower has caught up


def poll(what: str, condition: Callable[[], object]) -> None:
    """Waits until `condition` is true. It polls often, because the caller measures how long the wait takes."""
    deadline = time.monotonic() + SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise Failed(f"gave up waiting for {what}")
        time.sleep(0.05)


def start_holdfast(stack: contextlib.ExitStack, programs: Programs) -> Side:
    timeouts = (f"--election-timeout-{end}={ms}ms" for end, ms in zip(("min", "max"), ELECTION_MS))
    cluster = Cluster(Program(programs.holdfast), 3, (QUIET, "--io-threads=0", *timeouts), listeners=["sentinel"],
                      steady=False)
    first, *others = stack.enter_context(cluster).leader_first()

    def add_follower(leader: Server) -> None:
        first.data = first.data.with_name("new")
        first.start("--cluster=", f"--join={leader.address}")
        poll("the new follower", lambda: isinstance(first.ask("DBSIZE"), int))

    return Side([first, *others], [node.ports["sentinel"] for node in others], [first], add_follower)


def start_sentinels(stack: contextlib.ExitStack, programs: Programs) -> Side:
    def start(lines: list[str], *options: object) -> Redis:
        server = Redis(*options, program=programs.peer)
        (server.folder / "conf").write_text("\n".join(lines) + "\n")  # a failover rewrites it, so it must exist
        server.options.insert(0, server.folder / "conf")
        return stack.enter_context(server)

    def add_follower(leader: Server) -> None:
        servers.append(start([at_once, f"replicaof {HOST} {leader.port}"], *SYNCING))
        poll("the new replica", lambda: servers[-1].info()["master_link_status"] == "up" and is_at_rest(servers[-1]))

    at_once = "repl-diskless-sync-delay 0"
    servers = [start([at_once], *SYNCING)]
    for _ in range(2):
        add_follower(servers[0])
    sentinels = [start([f"sentinel monitor mymaster {HOST} {servers[0].port} 2",
                        f"sentinel down-after-milliseconds mymaster {DOWN_AFTER_MS}",
                        f"sentinel failover-timeout mymaster {FAILOVER_MS}"], "--sentinel") for _ in range(3)]
    wait_until("the sentinels", lambda: all("slaves=2,sentinels=3" in one.ask("INFO") for one in sentinels))
    return Side(servers, [one.port for one in sentinels[1:]], [servers[0], sentinels[0]], add_follower)


def is_at_rest(server: Server) -> bool:
    fields = server.info("persistence")
    return "1" not in (fields.get("rdb_bgsave_in_progress"), fields.get("aof_rewrite_in_progress"))


def leader_port(sentinel_port: int) -> int | None:
    reply = ask(sentinel_port, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
    return int(reply[1]) if isinstance(reply, list) else None


def write_until_error(link: socket.socket, begin: float, count: int, latencies: list[float]) -> None:
    """Sends writes at RATE, resuming at the first unacknowledged one. Appends their latencies to `latencies`."""
    template, sent, replies = set_template(KEY, len(VALUE)), len(latencies), b""
    while len(latencies) < count:
        due = max(sent, min(count, int((time.monotonic() - begin) * RATE + 1)))
        link.sendall(b"".join(template % (number, VALUE) for number in range(sent, due)))
        sent = due
        if not select.select([link], [], [], max(0, begin + sent / RATE - time.monotonic()))[0]:
            continue
        received = link.recv(1 << 16)
        *lines, replies = (replies + received).split(b"\n")
        now = time.monotonic()
        for line in lines:
            if line != OK[:-1]:
                return
            latencies.append(now - begin - len(latencies) / RATE)
        if not received:
            return


def write(sentinel_ports: list[int], begin: float, count: int) -> list[float]:
    """Returns for each write the seconds from when it was due until it was acknowledged."""
    latencies: list[float] = []
    sentinels = itertools.cycle(sentinel_ports)
    while len(latencies) < count:
        if port := leader_port(next(sentinels)):
            with contextlib.suppress(OSError), socket.create_connection((HOST, port)) as link:
                link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                write_until_error(link, begin, count, latencies)
        time.sleep(RETRY_MS / 1000)
    return latencies


def leader_of(side: Side) -> Server | None:
    port = leader_port(side.sentinel_ports[0])
    return next((server for server in side.servers if server.port == port and server.is_running()), None)


def do_chores(side: Side, begin: float) -> list[Figures]:
    def snapshot() -> None:
        side.servers[0].connect().must("BGSAVE")
        time.sleep(0.05)
        poll("the end of the snapshot", lambda: is_at_rest(side.servers[0]))

    def kill() -> None:
        if leader_of(side) is not side.servers[0]:
            raise Failed("the leader changed before it was killed")
        for victim in side.victims:
            victim.kill()
        poll("a new leader", lambda: leader_of(side))

    def replace() -> None:
        side.add_follower(wait_until("a leader", lambda: leader_of(side)))

    spans = []
    for chore, (at, limit) in zip((snapshot, kill, replace), itertools.pairwise([*CHORES.values(), SECONDS])):
        time.sleep(max(0, begin + at - time.monotonic()))
        chore()
        spans.append({"begin": at, "end": round(time.monotonic() - begin, 2)})
        if spans[-1]["end"] > limit:
            raise Failed(f"the step '{chore.__name__}' took more than {limit - at} s")
    return spans


def count_lost(server: Server, count: int) -> int:
    with server.connect() as client:
        return count - sum(int(client.must("EXISTS", *(KEY % number for number in range(count)[first:first + 1000])))
                           for first in range(0, count, 1000))


def slices_of(latencies: list[float]) -> list[Figures]:
    parts = {first / RATE: latencies[first:first + WRITES_PER_SLICE]
             for first in range(0, len(latencies), WRITES_PER_SLICE)}
    return [{"at": at, "p50": round(statistics.median(part) * 1000, 2), "most": round(max(part) * 1000, 2)}
            for at, part in parts.items()]


def slowest_ms(slices: list[Figures], chore: Figures) -> float:
    """Returns the highest write latency from just before `chore` (an event of CHORES) until a second after its end."""
    return float(max(one["most"] for one in slices if chore["begin"] - 0.15 < one["at"] < chore["end"] + 1))


def measure(programs: Programs, generator: Generator) -> dict[str, Rounds]:
    found: dict[str, Rounds] = {"writes": {}, "chores": {}, "slices": {}}
    for name, start in (("holdfast", start_holdfast), ("peer", start_sentinels)):
        with multiprocessing.Pool(1) as writer, contextlib.ExitStack() as stack:
            side = start(stack, programs)
            generator.run(side.servers[0], Load("SET page:<key> <text:1000>", DATA_MB * 1000, clients=4), "--fill")
            # Nodes write their snapshots one at a time, so all may be briefly idle in between. So wait once per node.
            for _ in side.servers:
                time.sleep(1)
                poll("the end of the snapshots", lambda: all(map(is_at_rest, side.servers)))
            os.sync()
            begin, count = time.monotonic() + 0.5, SECONDS * RATE
            writing = writer.apply_async(write, (side.sentinel_ports, begin, count))
            found["chores"][name] = do_chores(side, begin)
            poll("the last write", writing.ready)
            found["slices"][name] = slices_of(writing.get())
            lost = count_lost(wait_until("a leader", lambda: leader_of(side)), count)
            found["writes"][name] = [{"acknowledged": count, "lost": lost}]
    return found
