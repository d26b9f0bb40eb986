"""Starts Holdfast nodes or a redis-server for a benchmark, and measures their processes."""

import contextlib
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "tests/clients"))

from cluster import free_ports, wait_until as wait_until

MIB = 1 << 20
# With these settings, a busy machine causes no election and no error.
PATIENT = ("--election-timeout-min=2s", "--election-timeout-max=3s", "--request-timeout=2m")


def encode(*words):
    words = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%b\r\n" % (len(w), w) for w in words)


def free_port():
    return free_ports(1)[0]


class Refused(Exception):
    """The server has replied with an error."""


def ask(port, *words):
    """Sends a command whose reply is one string or number, and returns that as text."""
    with socket.create_connection(("127.0.0.1", port), 120) as link, link.makefile("rb") as replies:
        link.sendall(encode(*words))
        line = replies.readline().decode().strip()
        if line[:1] in ("", "-"):
            raise Refused(line[1:] or "the server has closed the connection")
        return replies.read(int(line[1:])).decode() if line[0] == "$" else line[1:]


@contextlib.contextmanager
def background(words, **options):
    """Runs a program until the block ends. The options are those of subprocess.Popen."""
    with subprocess.Popen([str(word) for word in words], **{"stdout": subprocess.DEVNULL, **options}) as process:
        try:
            yield process
        finally:
            process.kill()


class Connection:
    END = b"end of the replies"

    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=120)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def execute(self, requests):
        """Sends encoded requests, and waits for all replies. Raises Refused if the first is an error.
        The replies are not parsed, so that this program takes little processor time."""
        self.socket.sendall(requests + encode("ECHO", self.END))
        first = last = self.socket.recv(1 << 16)
        while not last.endswith(self.END + b"\r\n"):
            received = self.socket.recv(1 << 16)
            if not received:
                raise ConnectionError("the server has closed the connection")
            last = last[-32:] + received
        if first.startswith(b"-"):
            raise Refused(first[1:first.index(b"\r")].decode())


class Server:
    def __init__(self, words, port):
        self.words = [str(word) for word in words]
        self.port = port
        self.peer_port = None  # of a node in a cluster
        self.shard_port = None

    def start(self):
        """Returns when the server answers reads."""
        self.launch()
        self.connect()

    def launch(self):
        self.process = subprocess.Popen(self.words, stdout=subprocess.DEVNULL)

    def connect(self, *words):
        """Waits until the server answers this command, or else reads."""
        while self.process.poll() is None:
            with contextlib.suppress(OSError, Refused):
                self.execute = Connection(self.port).execute
                return self.execute(encode(*words or ["DBSIZE"]))
            time.sleep(0.05)
        raise RuntimeError(f"{self.words[0]} has ended")

    def stop(self):
        self.process.terminate()
        self.process.wait()

    def info(self):
        return dict(re.findall(r"(?m)^(\w+):(.*)\r$", ask(self.port, "INFO")))

    def cpu_s(self):
        """The processor time of all threads so far."""
        return time.clock_gettime(~self.process.pid << 3 | 2)  # the clock of clock_getcpuclockid(3)

    def mib(self):
        """The resident memory."""
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(re.search(r"VmRSS:\s+(\d+)", status)[1]) * 1024 / MIB


@contextlib.contextmanager
def running(words, port, folder_option):
    with tempfile.TemporaryDirectory() as folder:
        server = Server([*words, folder_option, folder], port)
        try:
            server.start()
            yield server
        finally:
            server.stop()


def redis_server(*settings, program="redis-server"):
    """Without settings, it keeps its data only in memory."""
    port = free_port()
    words = [program, "--port", port, "--bind", "127.0.0.1", "--save", "", *settings]
    return running(words, port, "--dir")


def holdfast(binary, *settings):
    port = free_port()
    words = [binary, "server", "--listen", f"127.0.0.1:{port}", "--log-level", "error", *settings]
    return running([*words, "--peer-listen", f"127.0.0.1:{free_port()}"], port, "--data")


def leader_first(nodes):
    leader = wait_until("a leader", lambda: [node for node in nodes if node.info()["raft_role"] == "leader"])[0]
    return sorted(nodes, key=lambda node: node is not leader)


@contextlib.contextmanager
def holdfast_cluster(binary, *settings, route=lambda port: port, is_shard=False):
    """Yields three nodes, the leader first. `route` returns the port at which the others reach a node's `peer_port`."""
    peer_ports = dict(enumerate(free_ports(3), 1))
    members = ",".join(f"{number}=127.0.0.1:{route(port)}" for number, port in peer_ports.items())
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        nodes = []
        for number, peer_port in peer_ports.items():
            port, shard_port = free_ports(2)
            node = Server([binary, "server", f"--id={number}", f"--data={folder}/{number}", f"--cluster={members}",
                           f"--listen=127.0.0.1:{port}", f"--peer-listen=127.0.0.1:{peer_port}", "--log-level=error",
                           *PATIENT, *settings, *[f"--shard-listen=127.0.0.1:{shard_port}"] * is_shard], port)
            node.peer_port, node.shard_port = peer_port, shard_port
            node.launch()
            stack.callback(lambda node=node: (node.process.kill(), node.process.wait()))
            nodes.append(node)
        for node in nodes:
            node.connect("PING" if is_shard else "DBSIZE")  # a shard serves no data until it is added
        yield leader_first(nodes)
