"""Runs client programs that find the master through the sentinels and keep writing to it."""

import subprocess
import sys
import threading
import time

from clients import nodejs
from harness import Client, Process, wait_until
from harness.waiting import PATIENCE_S

WRITERS = {"redis-py": [sys.executable, "-B", "writer.py"],
           "ioredis": ["node", "writer.mjs", "ioredis"],
           "node-redis": ["node", "writer.mjs", "node-redis"]}


class Writer(Process):
    """A client process that finds the master through the sentinels, and keeps adding numbers to a set.

    The set's key is the name of the client library.
    """

    def __init__(self, library, sentinel_ports, command=None):
        if command is None:
            nodejs.install_libraries()
        super().__init__([*(command or WRITERS[library]), library, *sentinel_ports], cwd=nodejs.HERE,
                         stdout=subprocess.PIPE, text=True)
        self.key = library
        self.acknowledged = []  # (time, number)
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self):
        with self.popen.stdout as lines:
            for line in lines:
                self.acknowledged.append((time.monotonic(), line.strip()))

    def wait_for_writes(self, count=10, seconds=PATIENCE_S):
        """Waits for `count` more acknowledged writes."""
        wanted = len(self.acknowledged) + count
        wait_until(f"writes of {self.key}", lambda: len(self.acknowledged) >= wanted, seconds)

    def kill(self):
        super().kill()
        self.reader.join()

    def lost(self, port):
        with Client(port) as client:
            return {number for _, number in self.acknowledged} - set(client.must("SMEMBERS", self.key))
