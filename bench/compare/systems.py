"""Starts and stops the systems that are compared, on loopback and in temporary folders."""

import functools
import os
import pathlib
import re
import shutil
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import urllib.request

TREE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
sys.path.insert(0, os.path.join(TREE, "tests", "clients"))

import cluster as servers
from programs import MEMORY_FOLDER

HOST = servers.HOST


class Processes:
    """Processes that have one temporary folder, which also has their output."""

    def __init__(self, name):
        self.name = name
        self.started = []

    @functools.cached_property
    def folder(self):
        return tempfile.mkdtemp(prefix=f"holdfast-bench-{self.name}-")

    def run(self, command, until=b""):
        """Starts a program, and waits until it has printed `until`."""
        log = pathlib.Path(self.folder, f"{len(self.started)}.log")
        with open(log, "ab") as file:
            process = subprocess.Popen(command, stdout=file, stderr=file)
        self.started.append(process)
        servers.wait_until(f"{command[0]} starts",
                           lambda: until in log.read_bytes() or process.poll() is not None)
        if process.poll() is not None:
            raise SystemExit(f"bench: {command[0]} has ended: {log.read_text()}")

    def stop(self):
        for process in self.started:
            process.kill()
        for process in self.started:
            process.wait()
        shutil.rmtree(self.folder)

    def pids(self):
        return [process.pid for process in self.started]


class System:
    """The processes of one system. `leader` and `follower` are the ports on which they serve
    clients; a system with one node has no follower."""

    load_options = ()  # for bench_load
    benchmark_options = ()  # for redis-benchmark

    def __init__(self, name):
        self.name = name
        self.filled = None  # the data that it has: (number of keys, bytes of a value)
        self.relays = Processes("relays")
        self.relay_command = None  # is set if there is a delay between its nodes

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.stop()
        self.relays.stop()

    def route_to(self, port):
        """Returns the port at which other nodes reach this one."""
        if not self.relay_command:
            return port
        (relayed,) = servers.free_ports(1)
        self.relays.run([*self.relay_command, str(relayed), str(port)], until=b"listening")
        return relayed

    def follow_leader(self):
        """Updates `leader` and `follower`, which an election changes."""

    def elections(self):
        """A number that grows with every election."""
        return 0

    def memory_bytes(self):
        """Resident memory of all its processes."""
        pages = 0
        for pid in self.pids():
            with open(f"/proc/{pid}/statm") as file:
                pages += int(file.read().split()[1])
        return pages * os.sysconf("SC_PAGE_SIZE")

    def port(self, at):
        return self.leader if at == "leader" else self.follower

    def check(self):
        """Exits if one of its processes has ended."""
        for pid in self.pids():
            with open(f"/proc/{pid}/stat") as file:
                if file.read().rsplit(")", 1)[1].split()[0] == "Z":
                    raise SystemExit(f"bench: a process of {self.name} has ended unexpectedly")


class Holdfast(System):
    def __init__(self, name, binary, nodes, parent=None):
        super().__init__(name)
        self.cluster = servers.Cluster(binary, nodes, ("--max-clients=12000",), parent=parent)

    def start(self):
        self.cluster.relayed = {node: self.route_to(port) for node, port in self.cluster.peers.items()}
        for node in self.cluster.ports:
            self.cluster.start(node, *self.options_of(node))
        self.cluster.start_all()
        self.follow_leader()

    def options_of(self, node):
        return ()

    def follow_leader(self):
        leader = self.cluster.leader()
        self.leader = self.cluster.ports[leader]
        others = [port for node, port in self.cluster.ports.items() if node != leader]
        self.follower = others[0] if others else None

    def stop(self):
        self.cluster.__exit__()

    def pids(self):
        return [process.pid for process in self.cluster.processes.values()]

    def leader_pid(self):
        leads = {port: node for node, port in self.cluster.ports.items()}
        return self.cluster.processes[leads[self.leader]].pid

    def elections(self):
        status = servers.ask(self.leader, "RAFT", "STATUS")
        return int(re.search(rb"\r\nterm\r\n:(\d+)\r\n", status)[1])


class EncryptedHoldfast(Holdfast):
    """A Holdfast whose clients and nodes use TLS. bench_load, which fills it, connects without."""

    def start(self):
        certs = os.path.join(self.cluster.folder, "certs")
        subprocess.run([self.cluster.binary, "certs", certs], check=True, stdout=subprocess.DEVNULL)
        self.cluster.options += ("--allow-plaintext", f"--tls-cert-file={certs}/node-1.crt",
                                 f"--tls-key-file={certs}/node-1.key")
        self.cluster.environment["HOLDFAST_CLUSTER_SECRET"] = os.urandom(16).hex()
        self.benchmark_options = ("--tls", "--cacert", f"{certs}/ca.crt")
        super().start()


class ScrapedHoldfast(Holdfast):
    """A Holdfast whose nodes are all asked for /metrics every second."""

    def __init__(self, name, binary, nodes):
        super().__init__(name, binary, nodes)
        self.http = dict(zip(self.cluster.ports, servers.free_ports(nodes)))
        self.stopped = threading.Event()
        self.scraper = threading.Thread(target=self.scrape, daemon=True)

    def options_of(self, node):
        return (f"--http-listen={HOST}:{self.http[node]}",)

    def start(self):
        super().start()
        self.scraper.start()

    def scrape(self):
        while not self.stopped.wait(1):
            for port in self.http.values():
                with urllib.request.urlopen(f"http://{HOST}:{port}/metrics", timeout=60) as answer:
                    answer.read()

    def check(self):
        super().check()
        if not self.scraper.is_alive():
            raise SystemExit(f"bench: a scrape of {self.name} has failed")

    def stop(self):
        self.stopped.set()
        if self.scraper.is_alive():
            self.scraper.join()
        super().stop()


class CountedHoldfast(Holdfast):
    """A Holdfast that counts its allocations and copies by bench/counts, which slows it down."""

    NAMES = ("allocations", "bytes_copied", "bytes_logged", "log_syncs")

    def __init__(self, name, binary, nodes, counter):
        super().__init__(name, binary, nodes)
        self.files = os.path.join(self.cluster.folder, "counts")
        self.cluster.environment |= {"LD_PRELOAD": os.path.abspath(counter),
                                     "HOLDFAST_COUNTS": self.files}

    def counts(self):
        """Returns the counts of all nodes since their start. Raises OSError if they don't count."""
        totals = dict.fromkeys(self.NAMES, 0)
        for pid in self.pids():
            with open(f"{self.files}.{pid}", "rb") as file:
                for thread in struct.iter_unpack("4Q32x", file.read()):
                    for name, count in zip(self.NAMES, thread):
                        totals[name] += count
        return totals


class Foreign(System):
    """A system other than Holdfast. Its first process is the leader, unless it elects one."""

    follower = None

    def __init__(self, name):
        super().__init__(name)
        self.processes = Processes(name)
        self.folder = self.processes.folder

    def stop(self):
        self.processes.stop()

    def pids(self):
        return self.processes.pids()

    def leader_pid(self):
        return self.pids()[0]


class Floor(Foreign):
    """Three processes that only make the system calls of a cluster; see bench/floor."""

    def __init__(self, name, program, options):
        super().__init__(name)
        self.program = program
        self.options = options

    def start(self):
        self.leader, *followers = servers.free_ports(3)
        for port in followers:
            self.run("follower", port)
        self.run("leader", self.leader, *(str(self.route_to(port)) for port in followers),
                 *self.options)

    def run(self, role, port, *more):
        self.processes.run([self.program, role, f"{self.folder}/log-{port}", str(port), *more],
                           until=b"listening")

    def leader_pid(self):
        return self.pids()[-1]


class Redis(Foreign):
    """One Redis or Valkey. It syncs every write before it answers, or keeps everything in memory."""

    def __init__(self, name, program, syncs=True):
        super().__init__(name)
        self.program = program
        self.syncs = syncs

    def listening_options(self):
        (self.leader,) = servers.free_ports(1)
        return ["--port", str(self.leader)]

    def start(self):
        self.run(*self.listening_options())

    def run(self, *options):
        files = ["--appendonly", "yes", "--appendfsync", "always",
                 # Never rewrite the file, which would slow the server down.
                 "--auto-aof-rewrite-percentage", "0"] if self.syncs else ["--appendonly", "no"]
        self.processes.run([self.program, *options, "--bind", HOST, "--dir",
                            tempfile.mkdtemp(dir=self.folder), "--save", "", "--maxclients", "12000",
                            *files], until=b"Ready to accept")


class ReplicatedRedis(Redis):
    """A primary and two replicas, all of which sync. The load waits for two of them by WAITAOF, or
    only for the primary."""

    def __init__(self, name: str, program: str, waits: bool) -> None:
        super().__init__(name, program)
        self.load_options = ("--waitaof",) * waits

    def start(self):
        # A replica that lags must not be dropped, or the primary would have less to do.
        self.run(*self.listening_options(), "--repl-diskless-sync-delay", "0",
                 "--client-output-buffer-limit", "replica 0 0 0")
        for port in servers.free_ports(2):
            self.run("--port", str(port), "--replicaof", HOST, str(self.route_to(self.leader)))
        servers.wait_until(f"both replicas of {self.name} sync", self.all_sync, 10)

    def all_sync(self):
        with socket.create_connection((HOST, self.leader), timeout=60) as connection:
            connection.sendall(b"SET probe 1\r\nWAITAOF 1 2 1500\r\n")
            with connection.makefile("rb") as replies:
                return all(replies.readline() == line
                           for line in (b"+OK\r\n", b"*2\r\n", b":1\r\n", b":2\r\n"))


class EncryptedRedis(Redis):
    """A Redis that syncs, and has a second port with TLS for redis-benchmark."""

    def __init__(self, name, program, holdfast):
        super().__init__(name, program)
        self.holdfast = holdfast

    def listening_options(self):
        certs = os.path.join(self.folder, "certs")
        subprocess.run([self.holdfast, "certs", certs], check=True, stdout=subprocess.DEVNULL)
        self.leader, tls_port = servers.free_ports(2)
        self.benchmark_options = ("-p", str(tls_port), "--tls", "--cacert", f"{certs}/ca.crt")
        return ["--port", str(self.leader), "--tls-port", str(tls_port), "--tls-auth-clients", "no",
                "--tls-cert-file", f"{certs}/node-1.crt", "--tls-key-file", f"{certs}/node-1.key"]


class Etcd(Foreign):
    load_options = ("--etcd",)

    def __init__(self, name, nodes):
        super().__init__(name)
        self.nodes = nodes

    def start(self):
        ports = servers.free_ports(2 * self.nodes)
        self.ports, peers = ports[:self.nodes], ports[self.nodes:]
        routes = [f"http://{HOST}:{self.route_to(peer)}" for peer in peers]
        members = ",".join(f"n{i}={route}" for i, route in enumerate(routes))
        for i, (port, peer) in enumerate(zip(self.ports, peers)):
            self.processes.run([
                "etcd", "--name", f"n{i}", "--data-dir", f"{self.folder}/n{i}",
                "--listen-client-urls", f"http://{HOST}:{port}",
                "--advertise-client-urls", f"http://{HOST}:{port}",
                "--listen-peer-urls", f"http://{HOST}:{peer}",
                "--initial-advertise-peer-urls", routes[i], "--initial-cluster", members,
                # etcd keeps overwritten values, and would stop at 2 GiB by default.
                "--quota-backend-bytes", str(8 << 30)])
        self.follow_leader()

    def follow_leader(self):
        servers.wait_until(f"a leader of {self.name}", self.find_leader)

    def leader_pid(self):
        return self.pids()[self.ports.index(self.leader)]

    def metric(self, port, name):
        with urllib.request.urlopen(f"http://{HOST}:{port}/metrics", timeout=10) as answer:
            found = re.search(rf"^etcd_server_{name} (\S+)$", answer.read().decode(), re.M)
        return float(found[1])

    def find_leader(self):
        try:
            leading = [self.metric(port, "is_leader") == 1 for port in self.ports]
            known = all(self.metric(port, "has_leader") == 1 for port in self.ports)
        except OSError:
            return False
        if not known or sum(leading) != 1:
            return False
        self.leader = self.ports[leading.index(True)]
        self.follower = self.ports[leading.index(False)] if self.nodes > 1 else None
        return True

    def elections(self):
        return self.metric(self.leader, "leader_changes_seen_total")


def make(name, programs, case):
    """Returns a system that is not started yet, with the read mode and the delay of the case."""
    system = make_plain(name, programs)
    if case.lease and isinstance(system, Holdfast):
        system.cluster.options += ("--read-mode=lease",)
    if case.lease and isinstance(system, Floor):
        system.options += ("--lease",)
    if case.delay_ms:
        system.relay_command = [programs.tool("bench_relay"), str(1000 * case.delay_ms)]
    return system


def make_plain(name, programs):
    kind, _, rest = name.partition("-")
    binary = programs.holdfast
    if kind in programs.peers:
        program = programs.peers[kind].path
        if rest in ("sync", "memory"):
            return Redis(name, program, rest == "sync")
        if rest in ("waitaof", "copies"):
            return ReplicatedRedis(name, program, rest == "waitaof")
        if rest == "tls":
            return EncryptedRedis(name, program, binary)
    if name in ("floor", "floor-thread"):
        return Floor(name, programs.tool("bench_floor"), ("--log-thread",) if rest else ())
    if name == "diskless-3":
        return Holdfast(name, binary, 3, MEMORY_FOLDER)
    if kind == "io" and rest.isdigit():
        system = Holdfast(name, binary, 3)
        system.cluster.options += (f"--io-threads={rest}",)
        return system
    if rest in ("1", "3", "5", "7"):
        if kind == "tls":
            return EncryptedHoldfast(name, binary, int(rest))
        if kind == "scraped":
            return ScrapedHoldfast(name, binary, int(rest))
        if kind == "counted":
            return CountedHoldfast(name, binary, int(rest), programs.tool("libbench_counts.so"))
        if kind == "holdfast" or kind == "other" and programs.other:
            return Holdfast(name, binary if kind == "holdfast" else programs.other, int(rest))
        if kind == "etcd":
            return Etcd(name, int(rest))
    raise SystemExit(f"bench: there is no system {name}; see scripts/bench --help")
