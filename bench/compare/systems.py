"""Starts the systems that are compared, on loopback and in temporary folders."""

import contextlib
import dataclasses
import pathlib
import re
import struct
import subprocess
import tempfile
import urllib.request
from collections.abc import Callable, Iterator, Sequence

from harness import HOST, ROOT, Redis, Server, free_port, wait_until
from servers import PATIENT, holdfast, holdfast_cluster, start_relay

# The file is never rewritten, because that would slow the server down.
SYNCING = ("--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0")

Figures = dict[str, float]
Rounds = dict[str, list[Figures]]  # by the name of the system


@dataclasses.dataclass(frozen=True)
class System:
    servers: Sequence[Server]  # The leader is the first one.
    options: tuple[str, ...] = ()  # for bench_load
    gate: Server | None = None  # gets the load instead of the leader

    @property
    def entry(self) -> Server:
        return self.gate or self.servers[0]

    def at_follower(self) -> "System":
        return dataclasses.replace(self, gate=self.servers[-1])

    def at_leader(self) -> "System":
        return dataclasses.replace(self, gate=None)

    def cpu_s(self) -> list[float]:
        return [server.cpu_s() for server in self.servers]

    def term(self) -> str | None:
        """Returns a value that changes with each election of Holdfast."""
        return None if self.options else self.servers[0].info().get("raft_term")


@dataclasses.dataclass(frozen=True)
class Programs:
    holdfast: str
    peer: str  # a valkey-server, a redis-server or another holdfast
    is_peer_holdfast: bool
    tools: str  # the folder with bench_load and bench_relay

    @contextlib.contextmanager
    def start(self, name: str, delay_us: int = 0, sync_us: int = 0) -> Iterator[System]:
        """Runs a system, with this delay in each direction between its servers. `sync_us` is the time of a sync,
        and holds only for a cluster of Holdfast."""
        with contextlib.ExitStack() as stack:
            def route(port: int) -> int:
                return int(start_relay(stack, f"{self.tools}/bench_relay", delay_us, port)) if delay_us else port

            if name == "etcd":
                yield System(start_etcd(stack, route), ("--etcd",))
            elif name == "alone":
                yield System([stack.enter_context(holdfast(self.holdfast, "--io-threads=0", *PATIENT))])
            elif name in ("holdfast", "lease", "local") or self.is_peer_holdfast:
                # The nodes share the machine, so threads for sockets would only take each other's cores.
                settings = ["--io-threads=0", *[f"--read-mode={name}"] * (name in ("lease", "local"))]
                binary = self.peer if name == "peer" else self.holdfast
                disks = slow_disks(stack, sync_us) if sync_us else {}
                nodes = stack.enter_context(holdfast_cluster(binary, *settings, route=route, **disks)).leader_first()
                if name == "local":
                    wait_until("all leases", lambda: all(node.info()["raft_has_lease"] == "1" for node in nodes))
                yield System(nodes)
            elif name == "peer":
                server, gate = stack.enter_context(Redis(*SYNCING, program=self.peer)), Server()
                gate.port = route(server.port)  # With a delay, its clients are in another zone.
                yield System([server], gate=gate)
            else:
                # A replica that lags must not be dropped, or the primary would have less to do.
                primary = stack.enter_context(Redis(
                    *SYNCING, "--repl-diskless-sync-delay", 0, "--client-output-buffer-limit", "replica 0 0 0",
                    program=self.peer))
                replicas = [stack.enter_context(Redis(
                    *SYNCING, "--replicaof", HOST, route(primary.port), program=self.peer)) for _ in range(2)]
                wait_until("both replicas", lambda: all(
                    replica.info()["master_link_status"] == "up" for replica in replicas))
                waits = name == "waitaof"
                primary.connect().must_all(["SET probe 1", "WAITAOF 1 2 0" if waits else "WAIT 2 0"])
                yield System([primary, *replicas], ("--waitaof",) * waits)

    @contextlib.contextmanager
    def start_single(self, name: str) -> Iterator[Server]:
        """Runs one server that keeps little but its data in memory."""
        binary = self.peer if name == "peer" else self.holdfast
        with contextlib.ExitStack() as stack:
            if name == "peer" and not self.is_peer_holdfast:
                yield stack.enter_context(Redis(program=binary))
            else:
                yield stack.enter_context(holdfast(binary, "--log-memory=64kb", "--snapshot-log-bytes=2gb"))


def slow_disks(stack: contextlib.ExitStack, sync_us: int) -> dict[str, pathlib.Path]:
    """Returns the variables with which each sync of a program takes this long, however much it writes."""
    folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
    library, disk = folder / "cloud_disk.so", folder / "disk"
    subprocess.run(["gcc", "-O2", "-shared", "-fPIC", "-o", library, ROOT / "bench/cloud_disk.c"], check=True)
    endless_rate = 1 << 62
    disk.write_bytes(struct.pack("5q", endless_rate, sync_us * 1000, 0, 0, 0))  # the library's `struct Disk`
    return {"LD_PRELOAD": library, "CLOUD_DISK": disk}


def start_etcd(stack: contextlib.ExitStack, route: Callable[[int], int], size: int = 3) -> list[Server]:
    """Returns the members, the leader first."""
    folder = stack.enter_context(tempfile.TemporaryDirectory())
    ports = {f"n{number}": free_port() for number in range(size)}
    peers = {name: f"http://{HOST}:{route(port)}" for name, port in ports.items()}
    members = []
    for name, peer in peers.items():
        member = stack.enter_context(Server())
        clients = f"http://{member.address}"
        member.launch([
            "etcd", f"--name={name}", f"--data-dir={folder}/{name}", f"--listen-client-urls={clients}",
            f"--advertise-client-urls={clients}", f"--listen-peer-urls=http://{HOST}:{ports[name]}",
            f"--initial-advertise-peer-urls={peer}",
            "--initial-cluster=" + ",".join(map("=".join, peers.items())),
            # etcd keeps overwritten values, and would stop at 2 GiB by default.
            f"--quota-backend-bytes={8 << 30}"])
        members.append(member)
    leader = wait_until("a leader of etcd", lambda: list(filter(leads_etcd, members)))[0]
    return sorted(members, key=lambda member: member is not leader)


def leads_etcd(member: Server) -> bool:
    try:
        with urllib.request.urlopen(f"http://{member.address}/metrics", timeout=10) as answer:
            return bool(re.search(rb"(?m)^etcd_server_is_leader 1$", answer.read()))
    except OSError:
        return False
