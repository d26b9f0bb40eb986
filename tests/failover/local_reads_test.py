"""Tests `read-mode local`, in which each voter holds a lease that lets it answer reads without asking the leader."""

import contextlib
import functools
import itertools
import json
import subprocess
import time
from pathlib import Path

import pytest

from failover.steps import PATIENT_REQUESTS, at_the_keys, built_beside, others
from harness import Cluster, Error, repeating, wait_until
from harness.marks import shapeless, started_with
from monitoring.watching import metrics


def await_leases(nodes, held="1"):
    wait_until("the leases", lambda: all(node.info()["raft_has_lease"] == held for node in nodes))


def local_reads(node):
    return int(node.info()["raft_local_reads"])


def reads_locally(node, *words):
    """Sends a read, and tells whether the node has answered it locally, under its own lease.

    On a busy machine, even a healthy node may briefly lose its lease, so a single False proves nothing.
    """
    before = local_reads(node)
    return not isinstance(node.ask(*words), Error) and local_reads(node) > before


def test_ModeIsTurnedOnAndOff_AllNodesFollowAndKeepItOverARestart(shape):
    def shows(mode):
        return all(node.ask("CONFIG", "GET", "read-mode") == ["read-mode", mode] for node in shape.nodes)

    assert shows("read-index") and shape.ask("CONFIG", "SET", "read-mode", "local") == "OK"
    wait_until("all nodes show the mode", lambda: shows("local"))
    shape.cluster.kill()
    shape.start()
    await_leases(shape.nodes)
    assert "immutable" in shape.ask("CONFIG", "SET", "read-mode", "lease")
    assert shape.ask("CONFIG", "SET", "read-mode", "read-index") == "OK"
    wait_until("all nodes show the mode", lambda: shows("read-index"))
    await_leases(shape.nodes, "0")


@started_with("--read-mode=lease")
def test_NodesHaveLease_LocalEndsInLeaseAgain(shape):
    for mode in ("lease", "local", "lease"):
        assert shape.ask("CONFIG", "SET", "read-mode", mode) == "OK"
        wait_until("the node shows it", lambda mode=mode: shape.ask("CONFIG", "GET", "read-mode")[1] == mode)
    assert "immutable" in shape.ask("CONFIG", "SET", "read-mode", "read-index")


@at_the_keys
@started_with("--read-mode=local", PATIENT_REQUESTS)
class WithLeases:
    def test_WriteIsAcknowledged_EveryKindOfReadSeesItAtEachVoter(self, shape):
        writer, clients = shape.connect(), [node.connect() for node in shape.cluster]
        writer.must("FT.CREATE", "i", "PREFIX", 1, "doc", "SCHEMA", "n", "NUMERIC")
        await_leases(shape.cluster)
        for n, client in zip(range(60), itertools.cycle(clients)):
            writer.must("SET", "k", n)
            assert client.do("GET", "k") == str(n)
            writer.must("EVAL", "redis.call('SET', '{k}undeclared', ARGV[1])", 1, "k", n)
            assert client.do_all(["MULTI", ["GET", "{k}undeclared"], "EXEC"])[-1] == [str(n)]
            writer.must("HSET", "doc", "n", n)
            assert client.do("FT.SEARCH", "i", f"@n:[{n} {n}]", "NOCONTENT") == [1, "doc"]
        for node in shape.cluster:
            wait_until(f"{node} reads locally", functools.partial(reads_locally, node, "GET", "k"))

    def test_CachingClientReadsAnotherKey_ItsInvalidationComesFirst(self, shape):
        writer, cached = shape.cluster.leader().connect(), shape.cluster.followers()[0].connect()
        listener = shape.cluster.followers()[0].connect()
        cached.must("CLIENT", "TRACKING", "ON", "REDIRECT", listener.do("CLIENT", "ID"))
        listener.do("SUBSCRIBE", "__redis__:invalidate")
        await_leases(shape.cluster)
        for n in range(20):
            cached.must_all([["GET", "k"]])
            writer.must("SET", "k", n)
            cached.must("EXISTS", "{k}other")
            assert listener.do("PING")[-1] == ["k"] and listener.read()[0] == "pong"

    def test_HolderIsSuspended_WritesGoOnAndItAnswersNoStaleRead(self, shape):
        writer, holder = shape.cluster.leader().connect(), shape.cluster.followers()[0]
        reader = holder.connect()
        writer.must("SET", "k", "old")
        wait_until("a local read", lambda: reads_locally(holder, "GET", "k"))
        holder.suspend()
        writer.must("SET", "k", "new")
        reader.send("GET", "k")
        holder.resume()
        assert reader.read() == "new"


@shapeless("it watches one follower of three nodes")
def test_HolderKeepsStalling_LogGaugeAndDoctorShowTheLostLease(holdfast):
    with Cluster(holdfast, 3, ["--read-mode=local", PATIENT_REQUESTS], listeners=["http"], steady=False) as cluster:
        def lost_at():
            problems = json.loads(cluster.tool.run("doctor", "--json").stdout)["problems"]
            return [row["node"] for row in problems if row["check"] == "lease_lost"]

        def shown_after_a_stall():
            holder = cluster.followers()[0]
            holder.suspend()
            others(cluster, holder)[0].await_answer("INCR", "n")
            holder.resume()
            holder.await_answer("EXISTS", "n")
            is_explained = any(f"node {holder.id} loses its lease" in node.log() for node in cluster)
            is_shown = holder.id in lost_at() and metrics(holder)["holdfast_raft_has_lease"] == 0
            return holder if is_explained and is_shown else None

        holder = wait_until("the leader's log, the doctor and the gauge show it", shown_after_a_stall)
        holder.await_log("has lost its lease")


def record(history, node, client, numbers, connections):
    """Makes one read or write, and adds it to `history`. A failed write is recorded as an unknown outcome.

    `client` is the client's number. Clients with a number above 3 only read.
    """
    number = next(numbers)
    writes = client <= 3 and number % 2 == 0
    call = {"op": "put" if writes else "get", "key": f"k{number % 3}"}
    if writes:
        call["value"] = f"{client}.{number}"
    operation = {"client": client, **call, "call": time.monotonic_ns(), "return": None}
    try:
        if client not in connections:
            connections[client] = node.connect()
        reply = connections[client].do("SET" if writes else "GET", *list(call.values())[1:])
    except OSError:
        reply = Error()
        connections.pop(client, None)
    if not isinstance(reply, Error):
        operation |= {"return": time.monotonic_ns()} | ({} if writes else {"output": reply})
    if writes or operation["return"]:
        history.append(operation)


@pytest.fixture
def drifting(holdfast, tmp_path):
    library = tmp_path / "drifting_clock.so"
    subprocess.run(["gcc", "-shared", "-fPIC", "-o", library, Path(__file__).with_name("drifting_clock.c")], check=True)
    cluster = Cluster(holdfast, 3, ["--read-mode=local", "--enable-fault-injection", PATIENT_REQUESTS], steady=False)
    for node, percent in zip(cluster, (-4, 0, 4)):
        node.program = node.program.having(LD_PRELOAD=library, CLOCK_DRIFT_PERCENT=percent)
    with cluster:
        yield cluster


@shapeless("each node has a clock of its own")
def test_KillsStallsCutsAndDriftingClocks_TheHistoryIsLinearizable(drifting, holdfast):
    cluster, history, connections = drifting, [], {}

    def await_writes():
        begin = time.monotonic_ns()
        wait_until("further writes", lambda: sum(
            one["op"] == "put" and one["call"] > begin and bool(one["return"]) for one in history[-2000:]) >= 10)

    def kill(node):
        node.kill()
        await_writes()
        node.start()

    def stall(node):
        node.suspend()
        await_writes()
        node.resume()

    def cut(node):
        for other in others(cluster, node):
            assert other.ask("RAFT", "CUT", node.id) == "OK"
        await_writes()
        for other in others(cluster, node):
            assert other.ask("RAFT", "HEAL") == "OK"

    def transfer(node):
        node.ask("RAFT", "TRANSFER")
        await_writes()

    with contextlib.ExitStack() as clients:
        for client, node in zip(range(1, 7), itertools.cycle(cluster)):
            step = functools.partial(record, history, node, client, itertools.count(), connections)
            clients.enter_context(repeating(step, pause_s=0.005))
        for fault in (kill, stall, cut, transfer):
            for choose in (lambda: cluster.followers()[0], cluster.leader):
                for node in cluster:
                    node.await_answer("EXISTS", "k")
                victim = choose()
                wait_until(f"{victim} reads locally", functools.partial(reads_locally, victim, "GET", "other"))
                fault(victim)
    built_beside(holdfast, "holdfast-lab").must("check", "-", input="\n".join(map(json.dumps, history)))
