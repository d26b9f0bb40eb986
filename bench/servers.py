"""What the benchmarks add to tests/harness: their settings, and loads that take little processor time."""

import contextlib
import itertools
import socket
import sys
import time
from collections.abc import Callable, Iterable, Iterator

from harness import HOST, Cluster, Node, Process, Program, Server, Store, encode, free_port, wait_until

Words = tuple[object, ...]
MIB = 1 << 20
PIPELINE = 200
QUIET = "--log-level=error"
# With these settings, a busy machine causes no election and no error.
PATIENT = ("--election-timeout-min=2s", "--election-timeout-max=3s", "--request-timeout=2m")


class Refused(Exception):
    """The server has replied with an error."""


class Connection(contextlib.ExitStack):
    """Does not parse replies, because that would take longer than the server's work."""

    END = b"end of the replies"
    LAST_REQUEST = encode("ECHO", END)

    def __init__(self, port: int) -> None:
        super().__init__()
        self.socket = self.enter_context(socket.create_connection((HOST, port), timeout=120))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def execute(self, requests: bytes) -> None:
        """Sends encoded requests, and waits for all replies. Raises Refused if the first is an error."""
        self.socket.sendall(requests + self.LAST_REQUEST)
        first = last = self.socket.recv(1 << 16)
        while not last.endswith(self.END + b"\r\n"):
            received = self.socket.recv(1 << 16)
            if not received:
                raise ConnectionError("the server has closed the connection")
            last = last[-32:] + received
        if first.startswith(b"-"):
            raise Refused(first[1:first.index(b"\r")].decode())


def pipelines(commands: Iterable[Words]) -> Iterable[bytes]:
    encoded = itertools.starmap(encode, commands)
    return iter(lambda: b"".join(itertools.islice(encoded, PIPELINE)), b"")


def send(server: Server, batches: Iterable[bytes]) -> float:
    """Sends the batches, and returns the CPU seconds that the server spent on them."""
    with Connection(server.port) as connection:
        before = server.cpu_s()
        for batch in batches:
            connection.execute(batch)
        time.sleep(0.005)  # wait for a timer tick, at which the kernel updates the server's CPU time
        after = server.cpu_s()
    return after - before


def fill(server: Server, commands: Iterable[Words]) -> None:
    send(server, pipelines(commands))
    wait_until("the snapshot is written", lambda: server.info("persistence")["rdb_bgsave_in_progress"] == "0", 600)


def set_template(key: bytes, value_bytes: int) -> bytes:
    """Returns a SET for `% (number, value)`. REQUIRES: `key % number` has the same length for all numbers."""
    request = encode("SET", key % 0, bytes(value_bytes))
    return request[:-value_bytes - 2].replace(key % 0, key) + b"%b" + request[-2:]


def start_relay(stack: contextlib.ExitStack, program: object, delay_us: int, port: int) -> int:
    """Runs bench_relay, and returns a port that leads to `port` with this delay in each direction."""
    relayed = free_port()
    stack.enter_context(Process([program, delay_us, relayed, port])).await_log("listening")
    return relayed


def await_reads(nodes: Iterable[Node]) -> None:
    for node in nodes:
        node.await_answer("DBSIZE", seconds=600)


@contextlib.contextmanager
def showing_logs(nodes: Iterable[Node]) -> Iterator[None]:
    try:
        yield
    finally:
        sys.stderr.writelines(node.log() for node in nodes)


@contextlib.contextmanager
def serving(cluster: Cluster) -> Iterator[Cluster]:
    with cluster, showing_logs(cluster):
        await_reads(cluster)
        yield cluster


@contextlib.contextmanager
def holdfast(binary: str, *settings: str) -> Iterator[Node]:
    with serving(Cluster(Program(binary), 1, (QUIET, *settings), steady=False)) as cluster:
        yield cluster[1]


def holdfast_cluster(binary: str, *settings: str, route: Callable[[int], int] = lambda port: port,
                     **variables: object) -> contextlib.AbstractContextManager[Cluster]:
    """Has three nodes. `route` returns the port at which the others reach a node's peer port."""
    cluster = Cluster(Program(binary, **variables), 3, (QUIET, *PATIENT, *settings), steady=False)
    members = ",".join(f"{node.id}={HOST}:{route(node.ports['peer'])}" for node in cluster)
    for node in cluster:
        node.options.append(f"--cluster={members}")
    return serving(cluster)


@contextlib.contextmanager
def holdfast_store(binary: str, shards: int, *settings: str) -> Iterator[Store]:
    """Each shard has three nodes. The caller joins the shards."""
    store = Store(Program(binary), [3] * shards, (QUIET, *PATIENT, *settings), steady=False)
    with store, showing_logs(store.nodes):
        yield store
