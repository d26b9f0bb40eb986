"""Starts and stops the systems that are compared, on loopback and in temporary folders."""

import os
import re
import shutil
import struct
import subprocess
import sys
import tempfile
import threading
import urllib.request

TREE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
sys.path.insert(0, os.path.join(TREE, "tests", "clients"))

import cluster as servers

HOST = servers.HOST
COUNTER = os.path.join(TREE, "build", "release", "bench", "libbench_counts.so")


class System:
    """The processes of one system. `leader` and `follower` are the ports on which they serve
    clients; a system with one node has no follower."""

    speaks_etcd = False
    benchmark_options = ()  # for redis-benchmark

    def __init__(self, name):
        self.name = name
        self.filled = None  # the data that it has: (number of keys, bytes of a value)

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.stop()
            raise
        return self

    def __exit__(self, *_):
        self.stop()

    def elections(self):
        """A number that grows with every election."""
        return 0

    def cpu_seconds(self):
        """Processor time of all its processes, and of their children that have ended."""
        ticks = 0
        for pid in self.pids():
            with open(f"/proc/{pid}/stat") as file:
                fields = file.read().rsplit(")", 1)[1].split()
            ticks += sum(map(int, fields[11:15]))
        return ticks / os.sysconf("SC_CLK_TCK")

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
    def __init__(self, name, binary, nodes):
        super().__init__(name)
        self.cluster = servers.Cluster(binary, nodes, ("--max-clients=12000",))

    def start(self):
        self.cluster.__enter__()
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

    def start(self):
        for node, port in self.http.items():
            self.cluster.start(node, f"--http-listen={HOST}:{port}")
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


class Programs(System):
    """A system other than Holdfast, whose processes have one temporary folder."""

    def __init__(self, name):
        super().__init__(name)
        self.folder = tempfile.mkdtemp(prefix=f"holdfast-bench-{name}-")
        self.processes = []

    def stop(self):
        for process in self.processes:
            process.kill()
        for process in self.processes:
            process.wait()
        shutil.rmtree(self.folder)

    def run(self, command):
        log = open(os.path.join(self.folder, f"{len(self.processes)}.log"), "ab")
        self.processes.append(subprocess.Popen(command, stdout=log, stderr=log))
        log.close()

    def pids(self):
        return [process.pid for process in self.processes]


class Redis(Programs):
    """One Redis server. It syncs every write before it answers, or keeps everything in memory."""

    follower = None

    def __init__(self, name, syncs):
        super().__init__(name)
        self.syncs = syncs

    def listening_options(self):
        (self.leader,) = servers.free_ports(1)
        return ["--port", str(self.leader)]

    def start(self):
        files = ["--appendonly", "yes", "--appendfsync", "always",
                 # Never rewrite the file, which would slow Redis down.
                 "--auto-aof-rewrite-percentage", "0"] if self.syncs else ["--appendonly", "no"]
        self.run(["redis-server", *self.listening_options(), "--bind", HOST, "--dir",
                    self.folder, "--save", "", "--maxclients", "12000", *files])
        servers.wait_until(f"{self.name} answers", self.is_up)

    def is_up(self):
        try:
            return servers.ask(self.leader, "PING") == b"+PONG\r\n"
        except OSError:
            return False


class EncryptedRedis(Redis):
    """A Redis that syncs, and has a second port with TLS for redis-benchmark."""

    def __init__(self, name, holdfast):
        super().__init__(name, syncs=True)
        self.holdfast = holdfast

    def listening_options(self):
        certs = os.path.join(self.folder, "certs")
        subprocess.run([self.holdfast, "certs", certs], check=True, stdout=subprocess.DEVNULL)
        self.leader, tls_port = servers.free_ports(2)
        self.benchmark_options = ("-p", str(tls_port), "--tls", "--cacert", f"{certs}/ca.crt")
        return ["--port", str(self.leader), "--tls-port", str(tls_port), "--tls-auth-clients", "no",
                "--tls-cert-file", f"{certs}/node-1.crt", "--tls-key-file", f"{certs}/node-1.key"]


class Etcd(Programs):
    speaks_etcd = True

    def __init__(self, name, nodes):
        super().__init__(name)
        self.nodes = nodes

    def start(self):
        ports = servers.free_ports(2 * self.nodes)
        self.ports, peers = ports[:self.nodes], ports[self.nodes:]
        members = ",".join(f"n{i}=http://{HOST}:{port}" for i, port in enumerate(peers))
        for i, (port, peer) in enumerate(zip(self.ports, peers)):
            self.run(["etcd", "--name", f"n{i}", "--data-dir", f"{self.folder}/n{i}",
                        "--listen-client-urls", f"http://{HOST}:{port}",
                        "--advertise-client-urls", f"http://{HOST}:{port}",
                        "--listen-peer-urls", f"http://{HOST}:{peer}",
                        "--initial-advertise-peer-urls", f"http://{HOST}:{peer}",
                        "--initial-cluster", members,
                        # etcd keeps overwritten values, and would stop at 2 GiB by default.
                        "--quota-backend-bytes", str(8 << 30)])
        servers.wait_until(f"a leader of {self.name}", self.find_leader)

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


def make(name, binary):
    kind, _, rest = name.partition("-")
    if kind == "redis" and rest in ("sync", "memory"):
        return Redis(name, rest == "sync")
    if name == "redis-tls":
        return EncryptedRedis(name, binary)
    if kind == "tls":
        return EncryptedHoldfast(name, binary, int(rest))
    if kind == "scraped":
        return ScrapedHoldfast(name, binary, int(rest))
    if kind == "counted":
        return CountedHoldfast(name, binary, int(rest), COUNTER)
    if kind in ("holdfast", "etcd") and rest in ("1", "3", "5", "7"):
        return Holdfast(name, binary, int(rest)) if kind == "holdfast" else Etcd(name, int(rest))
    raise SystemExit(f"bench: there is no system {name}; see scripts/bench --help")
