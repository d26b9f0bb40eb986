"""Redis servers and clients for the tests of `holdfast import`, and a comparison of their own."""

import contextlib
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
from typing import Any, Callable

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[1:1] = [os.path.join(HERE, "..", folder) for folder in ("clients", "differential", "shards")]

import store  # noqa: E402
from cluster import HOST, Cluster, free_ports, suspend, wait_until  # noqa: E402
from wire import Connection, encode, parse  # noqa: E402

__all__ = ["Client", "Cluster", "Proxy", "Redis", "Sentinel", "Tool", "ask", "contents", "encoded", "free_ports",
           "new_store", "suspend", "wait_until"]

used_ports: set[int] = set()


def new_port() -> int:
    """A cluster remembers the addresses of its sources, so no two of them get the same port."""
    while (port := free_ports(1)[0]) in used_ports:
        pass
    used_ports.add(port)
    return port


def new_store(binary: str, shards: int, nodes: int = 1) -> store.Store:
    store.binary = binary
    return store.Store(shards, nodes)


def words_of(command: Any) -> list[bytes]:
    """A command is a list of words, or a text whose words have no blanks."""
    words = command.split() if isinstance(command, str) else command
    return [word if isinstance(word, bytes) else str(word).encode() for word in words]


def encoded(*commands: Any) -> bytes:
    return b"".join(encode(words_of(command)) for command in commands)


class Client(Connection):
    """Status replies and errors keep their first byte, "+" or "-"."""

    def do(self, command: Any) -> Any:
        return self.do_all([command])[0]

    def do_all(self, commands: Any) -> list[Any]:
        return [parse(reply) for reply in self.ask_all([words_of(command) for command in commands])]

    def must(self, commands: Any) -> None:
        for command, reply in zip(commands, self.ask_all([words_of(command) for command in commands])):
            assert not reply.startswith(b"-"), (str(command)[:200], reply)

    def info(self, name: str, section: str = "all") -> str:
        lines = self.do(["INFO", section]).decode().splitlines()
        return next((line.partition(":")[2] for line in lines if line.startswith(name + ":")), "")


def ask(port: int, command: Any) -> Any:
    with Client(port) as client:
        return client.do(command)


class Redis:
    """A server of Redis or Valkey with a folder of its own."""

    def __init__(self, program: str, *options: str) -> None:
        self.program = program
        self.folder = tempfile.mkdtemp(prefix="holdfast-source-")
        self.port = new_port()
        self.url = f"redis://{HOST}:{self.port}"
        self.options = ["--port", str(self.port), "--bind", HOST, "--dir", self.folder, "--save", "",
                        "--repl-diskless-sync-delay", "0", *options]
        self.probe = "DBSIZE"

    def __enter__(self) -> "Redis":
        self.start()
        self.version = tuple(map(int, self.client.info("redis_version", "server").split(".")))
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()
        shutil.rmtree(self.folder, ignore_errors=True)

    def start(self) -> None:
        def serves() -> bool:
            assert self.process.poll() is None, f"{self.program} has ended"
            try:
                return isinstance(ask(self.port, self.probe), (int, list))
            except OSError:
                return False

        self.process = subprocess.Popen([self.program, *self.options], stdout=subprocess.DEVNULL)
        wait_until(f"{self.program} serves", serves, 600)
        self.client = Client(self.port)

    def kill(self) -> None:
        self.client.__exit__()
        self.process.kill()
        self.process.wait()

    def has(self, command: str) -> bool:
        return bool(self.client.do(["COMMAND", "INFO", command]) != [None])


class Sentinel(Redis):
    """It watches the masters under the names of their arguments."""

    def __init__(self, program: str, **masters: Redis) -> None:
        super().__init__(program)
        with open(f"{self.folder}/sentinel.conf", "w") as file:
            for name, master in masters.items():
                file.write(f"sentinel monitor {name} {HOST} {master.port} 1\n")
        self.options = [file.name, "--sentinel", "--port", str(self.port), "--bind", HOST, "--dir", self.folder]
        self.probe = "SENTINEL MASTERS"


class Proxy:
    """Forwards connections to a port. The first request with `word` waits until `action` has returned."""

    def __init__(self, port: int, word: bytes = b"", action: Callable[[], Any] = lambda: None) -> None:
        self.port = new_port()
        self.url = f"redis://{HOST}:{self.port}"
        self.has_come = threading.Event()
        self.has_passed = threading.Event()
        self.sockets = [socket.create_server((HOST, self.port))]
        threading.Thread(target=self.serve, args=(port, word, action), daemon=True).start()

    def __enter__(self) -> "Proxy":
        return self

    def __exit__(self, *_: object) -> None:
        for end in self.sockets:
            self.hang_up(end)
            end.close()

    @staticmethod
    def hang_up(end: socket.socket) -> None:
        with contextlib.suppress(OSError):
            end.shutdown(socket.SHUT_RDWR)

    def serve(self, port: int, word: bytes, action: Callable[[], Any]) -> None:
        def pump(origin: socket.socket, goal: socket.socket, is_watched: bool) -> None:
            with contextlib.suppress(OSError):
                while piece := origin.recv(1 << 16):
                    strikes = is_watched and word in piece and not self.has_come.is_set()
                    if strikes:
                        self.has_come.set()
                        action()
                    goal.sendall(piece)
                    if strikes:
                        self.has_passed.set()
            self.hang_up(goal)

        with contextlib.suppress(OSError):
            while True:
                near = self.sockets[0].accept()[0]
                self.sockets.append(near)
                try:
                    far = socket.create_connection((HOST, port))
                except OSError:
                    self.hang_up(near)
                    continue
                self.sockets.append(far)
                for ends in ((near, far, True), (far, near, False)):
                    threading.Thread(target=pump, args=ends, daemon=True).start()


class Tool:
    """A process of `holdfast` that speaks to a cluster."""

    def __init__(self, cluster: Cluster, *arguments: str, stdin: bytes = b"", via: int = 0) -> None:
        endpoints = ",".join(f"{HOST}:{port}" for port in ([via] if via else cluster.ports.values()))
        self.log = tempfile.TemporaryFile("a+b")
        self.process = subprocess.Popen([cluster.binary, *arguments, "--endpoints", endpoints], stdin=subprocess.PIPE,
                                        stdout=self.log, stderr=self.log)
        assert self.process.stdin is not None
        try:
            with self.process.stdin as pipe:
                pipe.write(stdin)
        except BrokenPipeError:
            pass  # the exit code tells why

    def __enter__(self) -> "Tool":
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()
        self.log.close()

    def output(self) -> str:
        return os.pread(self.log.fileno(), 1 << 20, 0).decode(errors="replace")

    def await_output(self, text: str, seconds: int = 200) -> None:
        def has_it() -> bool:
            has_ended = self.process.poll() is not None
            assert text in self.output() or not has_ended, self.output()
            return text in self.output()

        wait_until(f"the tool says '{text}'", has_it, seconds)

    def outcome(self, seconds: int = 300) -> str:
        self.process.wait(seconds)
        return self.output()

    def finish(self, code: int = 0, seconds: int = 300) -> str:
        with self:
            assert self.process.wait(seconds) == code, f"exit code {self.process.returncode}: {self.output()}"
            return self.output()


def stream_contents(client: Client, key: bytes) -> Any:
    def named(reply: list[Any]) -> dict[bytes, Any]:
        return dict(zip(reply[::2], reply[1::2]))

    groups = []
    for group in map(named, client.do(["XINFO", "GROUPS", key])):
        pending = client.do(["XPENDING", key, group[b"name"], "-", "+", 10**6])
        deliveries = [(entry[0], entry[1], entry[3]) for entry in pending]
        groups.append((group[b"name"], group[b"last-delivered-id"], deliveries))
    last_id = named(client.do(["XINFO", "STREAM", key]))[b"last-generated-id"]
    return client.do(["XRANGE", key, "-", "+"]), last_id, groups


def value_of(client: Client, key: bytes, with_fields: bool) -> Any:
    kind = client.do(["TYPE", key])
    if kind == b"+string":
        value = client.do(["GET", key])
        return client.do(["PFCOUNT", key]) if value.startswith(b"HYLL") else value
    if kind == b"+list":
        return client.do(["LRANGE", key, 0, -1])
    if kind == b"+set":
        return set(client.do(["SMEMBERS", key]))
    if kind == b"+zset":
        words = client.do(["ZRANGE", key, 0, -1, "WITHSCORES"])
        return list(zip(words[::2], map(float, words[1::2])))
    if kind == b"+hash":
        words = client.do(["HGETALL", key])
        names = words[::2]
        times = []
        for at in range(0, len(names), 500):
            some = names[at:at + 500]
            times += client.do(["HPEXPIRETIME", key, "FIELDS", len(some), *some]) if with_fields else [-1] * len(some)
        return dict(zip(names, zip(words[1::2], times)))
    return stream_contents(client, key)


def contents(port: int, source: Redis) -> dict[Any, Any]:
    """Reads all keys of a server with ordinary commands, as far as `source` has these too."""
    found = {}
    with_fields, with_times = source.has("HPEXPIRETIME"), source.has("PEXPIRETIME")
    with Client(port) as client:
        for database in range(16):
            client.do(["SELECT", database])
            for key in client.do("KEYS *"):
                expiry = client.do(["PEXPIRETIME", key]) if with_times else client.do(["PTTL", key]) > 0
                found[database, key] = value_of(client, key, with_fields), expiry
    return found
