"""Starts Holdfast servers on the loopback interface for one test run, and stops them."""

import atexit
import collections
import contextlib
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import time

HOST = "127.0.0.1"
STEADY = "--config=" + os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e", "steady.toml")
RESERVED_MAX = 256  # more ports than any program uses at one time

_reserved = collections.deque()


@atexit.register
def _release_ports(kept=0):
    while len(_reserved) > kept:
        _reserved.popleft().close()


def free_ports(count):
    """Returns ports that stay reserved, also while their server is down.

    Each has a socket that is bound with SO_REUSEADDR and never listens. Linux then lets a server
    listen on the port, but does not give it to a program that asks for any free one.
    """
    holders = [socket.socket() for _ in range(count)]
    for holder in holders:
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind((HOST, 0))
    _reserved.extend(holders)
    _release_ports(RESERVED_MAX)
    return [holder.getsockname()[1] for holder in holders]


def wait_until(what, holds, seconds=60):
    deadline = time.monotonic() + seconds
    while not (result := holds()):
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {seconds} s: {what}")
        time.sleep(0.02)
    return result


def suspend(process):
    """Returns when all threads of a child have stopped. They run on until one of them takes the signal."""
    process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)


def ask(port, *args):
    """Sends one command over a new connection and returns the bytes of its reply."""
    request = b"*%d\r\n" % len(args)
    for arg in args:
        arg = arg if isinstance(arg, bytes) else str(arg).encode()
        request += b"$%d\r\n%s\r\n" % (len(arg), arg)
    with socket.create_connection((HOST, port), timeout=60) as connection:
        connection.sendall(request)
        return connection.recv(1 << 16)


class Cluster:
    def __init__(self, binary, nodes=3, options=(), environment=None, parent=None):
        self.binary = binary
        self.environment = {**os.environ, **(environment or {})}
        self.options = options
        self.folder = tempfile.mkdtemp(prefix="holdfast-clients-", dir=parent)
        ports = free_ports(2 * nodes)
        self.ports = dict(zip(range(1, nodes + 1), ports[:nodes]))
        self.peers = dict(zip(range(1, nodes + 1), ports[nodes:]))
        self.relayed = {}  # the port at which the others reach a node, if a relay is in between
        self.processes = {}

    def __enter__(self):
        try:
            self.start_all()
        except BaseException:
            self.__exit__()  # otherwise the servers that run already would be left behind
            raise
        return self

    def __exit__(self, *_):
        self.kill_all()
        shutil.rmtree(self.folder)

    def start(self, node, *options):
        running = self.processes.get(node)
        assert running is None or running.poll() is not None, f"node {node} runs already"
        nodes = ",".join(f"{i}={HOST}:{self.relayed.get(i, port)}" for i, port in self.peers.items())
        log = open(os.path.join(self.folder, f"{node}.log"), "ab")
        self.processes[node] = subprocess.Popen(
            [
                self.binary,
                "server",
                f"--id={node}",
                f"--data={self.folder}/node-{node}",
                f"--listen={HOST}:{self.ports[node]}",
                f"--peer-listen={HOST}:{self.peers[node]}",
                f"--cluster={nodes}",
                *self.options,
                *options,
            ],
            stdout=log,
            stderr=log,
            env=self.environment,
        )
        log.close()

    def kill(self, node):
        process = self.processes.pop(node)
        process.send_signal(signal.SIGKILL)
        process.wait()

    def kill_all(self):
        for node in list(self.processes):
            self.kill(node)

    def start_all(self):
        """Starts the servers that were killed, and waits until all nodes serve and one leads."""
        for node in self.ports:
            if node not in self.processes:
                self.start(node)
        wait_until("all nodes up", lambda: all(map(self.is_up, self.ports)))
        self.leader()

    @contextlib.contextmanager
    def steady(self, *options):
        """Restarts the nodes with long election timeouts, so that only the test changes the leader."""
        usual, first = self.options, self.leader()
        try:
            self.kill_all()
            self.options = (*usual, STEADY, *options)
            # This node is elected at once. When it stops, it hands over to another one.
            self.start(first, "--election-timeout-min=300ms", "--election-timeout-max=600ms")
            self.start_all()
            self.wait_until_all_serve()
            self.processes[first].terminate()
            self.processes.pop(first).wait()
            self.start_all()
            self.wait_until_all_serve()
            yield
        finally:
            self.kill_all()
            self.options = usual
            self.start_all()

    def wait_until_all_serve(self):
        wait_until("all nodes to serve", lambda: all(
            ask(port, "EXISTS", "k").startswith(b":") for port in self.ports.values()))

    def is_up(self, node):
        try:
            return ask(self.ports[node], "PING") == b"+PONG\r\n"
        except OSError:
            return False

    def leader(self):
        """Waits for a leader. On a busy machine, an election may begin at any time."""
        return wait_until("a leader", self.find_leader)

    def leader_and_follower(self):
        """Returns two different nodes, even if there is an election meanwhile."""
        leader = self.leader()
        return leader, next(node for node in self.processes if node != leader)

    def find_leader(self):
        """Returns the node that says it is the leader and can answer a read, or None."""
        for node in self.processes:
            try:
                if b"raft_role:leader" in ask(self.ports[node], "INFO", "raft"):
                    return node if ask(self.ports[node], "EXISTS", "k").startswith(b":") else None
            except OSError:
                pass
        return None

    def followers(self):
        leader = self.leader()
        return [node for node in self.processes if node != leader]
