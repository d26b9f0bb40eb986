"""A server with a configuration file of its own, in a temporary folder."""

import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import unittest

import redis

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests" / "clients"))

from cluster import HOST, Cluster, free_ports, wait_until  # noqa: E402, F401

binary = ""


def environment(variables):
    return {**{name: value for name, value in os.environ.items() if not name.startswith("HOLDFAST_")}, **variables}


def holdfast(*arguments, **variables):
    """Runs a command. Its `stdout` also has what it wrote to standard error."""
    return subprocess.run([binary, *map(str, arguments)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=120, env=environment(variables))


class NodeTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.file = self.folder / "node.toml"
        self.data = self.folder / "data"
        self.port, self.peer_port = free_ports(2)
        self.process = None
        self.addCleanup(self.stop, signal.SIGKILL)
        self.configure()

    def configure(self, settings=None):
        """Writes the file. A setting whose value is None is left out."""
        usual = {"data": self.data, "listen": f"{HOST}:{self.port}", "peer-listen": f"{HOST}:{self.peer_port}",
                 "disk-reserve": 0}
        self.file.write_text("".join(f"{name} = {json.dumps(value, default=str)}\n"
                                     for name, value in {**usual, **(settings or {})}.items() if value is not None))

    def write(self, name, text):
        (self.folder / name).write_text(text)
        return self.folder / name

    def log(self):
        return (self.folder / "node.log").read_text()

    def start(self, *flags, **variables):
        with open(self.folder / "node.log", "w") as log:
            self.process = subprocess.Popen([binary, "server", "--config", self.file, *map(str, flags)], stderr=log,
                                            env=environment(variables))
        wait_until("the start", lambda: "ready: " in self.log() or self.process.poll() is not None)
        self.assertIsNone(self.process.poll(), self.log())

    def stop(self, how=signal.SIGTERM):
        if self.process:
            self.process.send_signal(how)
            self.process.wait()
        self.process = None

    def reload(self):
        """Returns what the server has logged about it."""
        seen = len(self.log())
        self.process.send_signal(signal.SIGHUP)
        wait_until("the reload", lambda: any(end in self.log()[seen:] for end in ("reloaded", "stay as they are")))
        return self.log()[seen:]

    def server(self, *flags, **variables):
        """Runs a server that is expected to end by itself."""
        return holdfast("server", "--config", self.file, *flags, **variables)

    def connect(self, **how):
        client = redis.Redis(HOST, self.port, decode_responses=True, socket_timeout=60, **how)
        self.addCleanup(client.connection_pool.disconnect)
        return client

    def expect(self, done, code, text):
        self.assertEqual(done.returncode, code, done.stdout)
        self.assertIn(str(text), done.stdout)
