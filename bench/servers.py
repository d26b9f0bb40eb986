"""Starts a single Holdfast node or redis-server for a benchmark, and measures its process."""

import contextlib
import pathlib
import re
import socket
import subprocess
import tempfile
import time

MIB = 1 << 20


def encode(*words):
    words = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%b\r\n" % (len(w), w) for w in words)


def free_port():
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        return taken.getsockname()[1]


class Refused(Exception):
    """The server has replied with an error."""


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

    def start(self):
        """Returns when the server answers reads."""
        self.launch()
        self.connect()

    def launch(self):
        self.process = subprocess.Popen(self.words, stdout=subprocess.DEVNULL)

    def connect(self):
        """Waits until the server answers reads."""
        while self.process.poll() is None:
            with contextlib.suppress(OSError, Refused):
                self.execute = Connection(self.port).execute
                return self.execute(encode("DBSIZE"))
            time.sleep(0.05)
        raise RuntimeError(f"{self.words[0]} has ended")

    def stop(self):
        self.process.terminate()
        self.process.wait()

    def cpu_s(self):
        """The processor time of all threads so far."""
        tasks = pathlib.Path(f"/proc/{self.process.pid}/task").glob("*/schedstat")
        return sum(int(task.read_text().split()[0]) for task in tasks) / 1e9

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
