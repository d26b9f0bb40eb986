"""Three nodes with sentinel ports, and applications that write through them."""

import contextlib
import os
import subprocess
import threading
import time

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from cluster import HOST, Cluster, free_ports, wait_until

HERE = os.path.dirname(os.path.abspath(__file__))
WRITERS = {"redis-py": ["/usr/bin/python3", "-B", "writer.py"],
           "ioredis": ["node", "writer.mjs", "ioredis"],
           "node-redis": ["node", "writer.mjs", "node-redis"]}


class SentinelCluster(Cluster):
    def __init__(self, binary, options=(), environment=None, replica_ports=False):
        super().__init__(binary, 3, options, environment)
        self.sentinels = dict(zip(self.ports, free_ports(3)))
        self.replicas = dict(zip(self.ports, free_ports(3))) if replica_ports else {}

    def start(self, node, *options):
        replica = [f"--replica-listen={HOST}:{self.replicas[node]}"] if self.replicas else []
        super().start(node, f"--sentinel-listen={HOST}:{self.sentinels[node]}", *replica, *options)


def client(port, **options):
    """A client without a library's retries and translation of replies, on one connection."""
    made = redis.Redis(HOST, port, decode_responses=True, socket_timeout=60, single_connection_client=True,
                       retry=Retry(NoBackoff(), 0), **options)
    made.response_callbacks.clear()
    return made


def call(port, *words, **options):
    """Returns the reply, or the text of the error."""
    try:
        with contextlib.closing(client(port, **options)) as connection:
            return connection.execute_command(*words)
    except redis.RedisError as error:
        return f"error: {error}"


class Writer:
    """An application that knows only the sentinels. It adds numbers to the set `key`, one by one."""

    def __init__(self, library, sentinel_ports, key):
        self.key = key
        self.acknowledged = []  # (time, number)
        self.process = subprocess.Popen([*WRITERS[library], key, *map(str, sentinel_ports)], cwd=HERE,
                                        stdout=subprocess.PIPE, text=True)
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self):
        with self.process.stdout as lines:
            for line in lines:
                self.acknowledged.append((time.monotonic(), line.strip()))

    def wait_for_writes(self, count=10, seconds=60):
        """Waits for so many further acknowledgements."""
        wanted = len(self.acknowledged) + count
        wait_until(f"writes of {self.key}", lambda: len(self.acknowledged) >= wanted, seconds)

    def stop(self):
        self.process.kill()
        self.process.wait()
        self.reader.join()

    def lost(self, port):
        return {number for _, number in self.acknowledged} - set(call(port, "SMEMBERS", self.key))
