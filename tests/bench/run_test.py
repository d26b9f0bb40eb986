"""Tests the workloads and error handling of scripts/bench, and bench_relay and WAITAOF, with very short runs."""

import dataclasses
import json
import os
import socket
import subprocess
import time

import pytest

import timeline
from harness import HOST, ask, encode
from harness.marks import shapeless
from measuring import AT_FOLLOWER, IN_ZONES, NEARBY, PAGE, Measuring
from servers import Connection, Refused, set_template, start_relay
from systems import Programs
from workloads import SHAPES, WORKLOADS, Failed, Generator, Load

pytestmark = shapeless("these are tests of the benchmarks' tools, which only need something that replies")
WAITAOF = encode("WAITAOF", 1, 1, 0)


def small(load):
    return load and dataclasses.replace(load, keys=1, clients=min(load.clients, 2))


class Loads:
    @pytest.fixture
    def generator(self, tools):
        return Generator((f"{tools}/bench_load",))

    def test_every_workload_and_shape_runs_without_errors_and_misses(self, generator, node):
        for name, workload in WORKLOADS.items():
            print(name)
            generator.prepare(node, dataclasses.replace(workload, before=map(small, workload.before)))
            with generator.beside(node, small(workload.beside)):
                found = generator.run(node, small(workload.load), "--count=2")
            assert (found["answered"], found["misses"]) == (2, 0)
        for name, (load, _) in SHAPES.items():
            print(name)
            assert node.ask("FLUSHALL") == "OK"
            generator.run(node, small(load), "--fill")
            assert node.ask("DBSIZE") == 1

    def test_an_error_fails_the_load(self, generator, node):
        with pytest.raises(Failed, match="WRONGTYPE"):
            generator.run(node, Load("SET k v ; LPOP k"), "--count=1")

    def test_prepared_requests_are_executed_and_an_error_is_raised(self, node):
        with Connection(node.port) as client:
            client.execute(set_template(b"k%02d", 3) % (7, b"%b0") + set_template(b"k%02d", 0) % (8, b""))
            assert node.ask("MGET", "k07", "k08") == ["%b0", ""]
            with pytest.raises(Refused, match="WRONGTYPE"):
                client.execute(encode("LPOP", "k07"))

    def test_the_relay_delays_both_directions(self, tools, node, cleanup):
        port = start_relay(cleanup, tools / "bench_relay", 20_000, node.port)
        begin = time.monotonic()
        assert ask(port, "PING") == "PONG"
        assert time.monotonic() - begin >= 0.040


class Zones:
    """Tests to which servers the benchmark sends its load.

    The servers are real, but bench_load is replaced by a fake that only records its target.
    """

    @pytest.fixture(autouse=True)
    def prepare(self, holdfast, tools, cleanup, monkeypatch):
        monkeypatch.setenv("ASAN_OPTIONS", os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0")
        self.programs, self.cleanup = Programs(str(holdfast), "redis-server", False, str(tools)), cleanup
        self.loads, self.broken_port = [], None

    def run(self, server, load, *_):
        if server.port == self.broken_port:
            raise Failed("a write got an error")
        self.loads.append((server.port, load.options))
        return {"misses": 0}

    def cells(self, system, case):
        measuring = Measuring(self.programs, {system}, 1, 1, 1)
        measuring.generator = self
        return {cell.name: cell for cell in measuring.start_cells(self.cleanup, [case])}

    def turn_of(self, cell):
        self.loads.clear()
        cell.work(1)
        return dict(self.loads)

    def test_the_nearby_server_is_reached_without_the_relay(self):
        cells = self.cells("peer", IN_ZONES[PAGE])
        system = cells["peer"].system
        assert list(self.turn_of(cells["peer" + NEARBY])) == [system.servers[0].port]
        assert list(self.turn_of(cells["peer"])) == [system.gate.port] != [system.servers[0].port]

    def test_the_other_nodes_share_the_writes_and_a_failed_write_fails_the_turn(self):
        cells = self.cells("local", IN_ZONES["a page, with syncs of 3 ms and 1,000 writes a second"])
        leader, first, second = (server.port for server in cells["local"].system.servers)
        page, writes = ("--reads=98", "--rate=0"), ("--rate=500.0",)
        assert self.turn_of(cells["local"]) == {leader: page, first: writes, second: writes}
        assert self.turn_of(cells["local" + AT_FOLLOWER]) == {leader: writes, first: writes, second: page}
        self.broken_port = first
        with pytest.raises(Failed, match="a write"):
            self.turn_of(cells["local"])

    def test_a_write_waits_for_the_slow_sync(self):
        cells = self.cells("holdfast", dataclasses.replace(IN_ZONES[PAGE], sync_us=100_000))
        begin = time.monotonic()
        assert cells["holdfast"].system.entry.ask("SET", "k", "v") == "OK"
        assert time.monotonic() - begin >= 0.1


class Timeline:
    def test_writes_count_from_when_they_were_due_and_missing_keys_are_lost(self, node):
        latencies = []
        with socket.create_connection((HOST, node.port)) as link:
            timeline.write_until_error(link, time.monotonic() - 100, 1100, latencies)
        assert len(latencies) == 1100 and min(latencies) > 99
        assert node.ask("DEL", timeline.KEY % 0, timeline.KEY % 1099) == 2
        assert timeline.count_lost(node, 1100) == 2

    def test_no_write_after_an_error_counts_as_acknowledged(self, cleanup):
        ours, theirs = map(cleanup.enter_context, socket.socketpair())
        theirs.sendall(b"+OK\r\n-READONLY\r\n+OK\r\n")
        latencies = []
        timeline.write_until_error(ours, time.monotonic() - 1, 3, latencies)
        assert len(latencies) == 1


class Waitaof:
    def errors_after(self, tools, reply):
        """Runs bench_load against a fake server, and returns the errors that bench_load reports.

        The server receives one pipeline of three SETs and a WAITAOF, and answers the WAITAOF with `reply`.
        """
        with socket.create_server((HOST, 0)) as listener:
            listener.settimeout(60)
            command = [tools / "bench_load", f"{HOST}:{listener.getsockname()[1]}", "--waitaof", "--fill", "--keys=3",
                       "--clients=1", "--pipeline=3"]
            with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as load:
                with listener.accept()[0] as connection:
                    connection.settimeout(60)
                    requests = b""
                    while not requests.endswith(WAITAOF):
                        requests += connection.recv(1 << 16) or pytest.fail("the load has closed the connection")
                    assert (requests.count(b"\nSET\r"), requests.count(WAITAOF)) == (3, 1)
                    connection.sendall(3 * b"+OK\r\n" + reply)
                    return json.loads(load.communicate(timeout=60)[0])["errors"]

    def test_writes_succeed_only_if_the_server_and_a_replica_have_synced(self, tools):
        replies = (b"*2\r\n:1\r\n:1\r\n", b"*2\r\n:1\r\n:0\r\n", b"-ERR unknown command\r\n")
        assert [self.errors_after(tools, reply) for reply in replies] == [0, 3, 3]
