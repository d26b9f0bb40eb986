#!/usr/bin/python3 -B
"""Runs the measurements of scripts/bench for a moment: the floor, the relay, WAITAOF and errors.

usage: tests/bench/run_test.py HOLDFAST FOLDER_WITH_BENCH_LOAD
"""

import json
import os
import socket
import subprocess
import sys
import time
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "bench", "compare"))

import systems  # noqa: E402
from cases import Case  # noqa: E402
from load import Failed, Loads  # noqa: E402
from measuring import Measuring  # noqa: E402
from programs import Programs  # noqa: E402

HOLDFAST, TOOLS = map(os.path.abspath, sys.argv[1:3])
PROGRAMS = Programs(HOLDFAST, None, TOOLS, {})
BENCH_LOAD = PROGRAMS.tool("bench_load")
GET = b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n"
SET = b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$2\r\n\r\n\r\n"
WAITAOF = b"*4\r\n$7\r\nWAITAOF\r\n$1\r\n1\r\n$1\r\n1\r\n$1\r\n0\r\n"


def measure(system, case):
    """Measures for longer and longer, until the system has answered within that time."""
    for seconds in (0.1, 1, 10, 60):
        try:
            return Measuring(Loads(BENCH_LOAD, seconds), PROGRAMS, [], "", 1).measure_once(case, system)
        except Failed as failure:
            if "in time" not in str(failure):
                raise
    raise AssertionError("nothing was answered")


class Floor(unittest.TestCase):
    def test_large_pipelines_are_answered_and_each_role_has_its_time(self):
        case = Case("SET", clients=4, pipeline=8, value_bytes=100_000, keys_wanted=10)
        with systems.make("floor-thread", PROGRAMS, case) as floor:
            spent = measure(floor, case)["spent"]
        for role in ("leader", "followers", "load"):
            self.assertGreater(spent[f"{role}_user"] + spent[f"{role}_kernel"], 0, role)
        self.assertGreater(spent["node_thread"], 0)

    def test_behind_relays_a_write_and_a_read_each_wait_for_a_round_trip(self):
        with systems.make("floor", PROGRAMS, Case("SET", delay_ms=20)) as floor:
            with socket.create_connection((systems.HOST, floor.leader), 60) as client, client.makefile("rb") as replies:
                for request, reply in ((SET, b"+OK\r\n"), (2 * GET, 2 * b"$2\r\nvv\r\n")):
                    begin = time.monotonic()
                    client.sendall(request)
                    self.assertEqual(replies.read(len(reply)), reply)
                    self.assertGreaterEqual(time.monotonic() - begin, 0.040)


class Errors(unittest.TestCase):
    def test_a_missing_key_or_an_error_fails_the_measurement(self):
        with systems.make("holdfast-1", PROGRAMS, Case("GET")) as holdfast:
            with self.assertRaisesRegex(Failed, "^misses: "):
                measure(holdfast, Case("GET", clients=1, keys_wanted=1))
            self.assertEqual(systems.servers.ask(holdfast.leader, "RPUSH", "key:000000000000", "x"), b":1\r\n")
            with self.assertRaisesRegex(Failed, "^errors: .*WRONGTYPE"):
                measure(holdfast, Case("GET", clients=1, keys_wanted=1))


class Waitaof(unittest.TestCase):
    def errors_after(self, reply):
        """Plays a server that gets one pipeline of three SETs, and answers its WAITAOF with `reply`."""
        with socket.create_server((systems.HOST, 0)) as listener:
            listener.settimeout(60)
            command = [BENCH_LOAD, f"{systems.HOST}:{listener.getsockname()[1]}", "--waitaof", "--fill", "--keys=3",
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
