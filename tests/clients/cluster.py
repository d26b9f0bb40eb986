"""Starts Holdfast servers on the loopback interface for one test run, and stops them."""

import os
import shutil
import signal
import socket
import subprocess
import tempfile
import time

HOST = "127.0.0.1"


def free_ports(count):
    # All sockets stay open until the last port is chosen, so that no port is chosen twice.
    holders = [socket.create_server((HOST, 0)) for _ in range(count)]
    ports = [holder.getsockname()[1] for holder in holders]
    for holder in holders:
        holder.close()
    return ports


def wait_until(what, holds, seconds=20):
    deadline = time.monotonic() + seconds
    while not holds():
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {seconds} s: {what}")
        time.sleep(0.02)


def ask(port, *args):
    """Sends one command over a new connection and returns the bytes of its reply."""
    request = b"*%d\r\n" % len(args)
    for arg in args:
        arg = arg if isinstance(arg, bytes) else str(arg).encode()
        request += b"$%d\r\n%s\r\n" % (len(arg), arg)
    with socket.create_connection((HOST, port), timeout=15) as connection:
        connection.sendall(request)
        return connection.recv(1 << 16)


class Cluster:
    def __init__(self, binary, nodes=3, options=(), environment=None):
        self.binary = binary
        self.environment = {**os.environ, **(environment or {})}
        self.options = options
        self.folder = tempfile.mkdtemp(prefix="holdfast-clients-")
        ports = free_ports(2 * nodes)
        self.ports = dict(zip(range(1, nodes + 1), ports[:nodes]))
        self.peers = dict(zip(range(1, nodes + 1), ports[nodes:]))
        self.processes = {}

    def __enter__(self):
        try:
            self.start_all()
        except BaseException:
            self.__exit__()  # otherwise the servers that run already would be left behind
            raise
        return self

    def __exit__(self, *_):
        for node in list(self.processes):
            self.kill(node)
        shutil.rmtree(self.folder)

    def start(self, node):
        running = self.processes.get(node)
        assert running is None or running.poll() is not None, f"node {node} runs already"
        nodes = ",".join(f"{i}={HOST}:{port}" for i, port in self.peers.items())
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
                "--request-timeout=5s",
                *self.options,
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

    def start_all(self):
        """Starts the servers that were killed, and waits until all nodes serve and one leads."""
        for node in self.ports:
            if node not in self.processes:
                self.start(node)
        wait_until("all nodes up", lambda: all(map(self.is_up, self.ports)))
        wait_until("a leader", self.leader)

    def is_up(self, node):
        try:
            return ask(self.ports[node], "PING") == b"+PONG\r\n"
        except OSError:
            return False

    def leader(self):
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
