#!/usr/bin/python3 -B
"""Runs the measurements of scripts/bench for a moment: the workloads, the relay, WAITAOF and errors.

usage: tests/bench/run_test.py HOLDFAST FOLDER_WITH_BENCH_LOAD
"""

import dataclasses
import json
import os
import pathlib
import socket
import subprocess
import sys
import time
import unittest

BENCH = pathlib.Path(__file__).resolve().parents[2] / "bench"
sys.path.append(str(BENCH))

from servers import ask, background, free_port, holdfast  # noqa: E402
from workloads import SHAPES, WORKLOADS, Failed, Generator, Load  # noqa: E402

HOLDFAST, TOOLS = map(os.path.abspath, sys.argv[1:3])
BENCH_LOAD = f"{TOOLS}/bench_load"
GENERATOR = Generator((BENCH_LOAD,))
HOST = "127.0.0.1"
WAITAOF = b"*4\r\n$7\r\nWAITAOF\r\n$1\r\n1\r\n$1\r\n1\r\n$1\r\n0\r\n"


def small(load):
    return load and dataclasses.replace(load, keys=1, clients=min(load.clients, 2))


class Loads(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(holdfast(HOLDFAST))

    def test_every_workload_and_shape_runs_without_errors_and_misses(self):
        for name, workload in WORKLOADS.items():
            with self.subTest(name):
                GENERATOR.prepare(self.server, dataclasses.replace(workload, before=map(small, workload.before)))
                with GENERATOR.beside(self.server, small(workload.beside)):
                    found = GENERATOR.run(self.server, small(workload.load), "--count=2")
                self.assertEqual((found["answered"], found["misses"]), (2, 0))
        for name, (load, _) in SHAPES.items():
            with self.subTest(name):
                ask(self.server.port, "FLUSHALL")
                GENERATOR.run(self.server, small(load), "--fill")
                self.assertEqual(ask(self.server.port, "DBSIZE"), "1")

    def test_an_error_fails_the_load(self):
        with self.assertRaisesRegex(Failed, "WRONGTYPE"):
            GENERATOR.run(self.server, Load("SET k v ; LPOP k"), "--count=1")

    def test_the_relay_delays_both_directions(self):
        port = free_port()
        with background([f"{TOOLS}/bench_relay", 20_000, port, self.server.port], stderr=subprocess.PIPE) as relay:
            self.assertEqual(relay.stderr.readline(), b"listening\n")
            begin = time.monotonic()
            self.assertEqual(ask(port, "PING"), "PONG")
            self.assertGreaterEqual(time.monotonic() - begin, 0.040)


class Waitaof(unittest.TestCase):
    def errors_after(self, reply):
        """Plays a server that gets one pipeline of three SETs, and answers its WAITAOF with `reply`."""
        with socket.create_server((HOST, 0)) as listener:
            listener.settimeout(60)
            command = [BENCH_LOAD, f"{HOST}:{listener.getsockname()[1]}", "--waitaof", "--fill", "--keys=3",
                       "--clients=1", "--pipeline=3"]
            with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as load:
                with listener.accept()[0] as connection:
                    connection.settimeout(60)
                    requests = b""
                    while not requests.endswith(WAITAOF):
                        requests += connection.recv(1 << 16) or self.fail("the load has closed the connection")
                    self.assertEqual((requests.count(b"\nSET\r"), requests.count(WAITAOF)), (3, 1))
                    connection.sendall(3 * b"+OK\r\n" + reply)
                    return json.loads(load.communicate(timeout=60)[0])["errors"]

    def test_writes_succeed_only_if_the_server_and_a_replica_have_synced(self):
        replies = (b"*2\r\n:1\r\n:1\r\n", b"*2\r\n:1\r\n:0\r\n", b"-ERR unknown command\r\n")
        self.assertEqual([self.errors_after(reply) for reply in replies], [0, 3, 3])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
