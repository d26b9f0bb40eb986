"""Tests that a write whose client has given up does not return after the client has gone on at another node."""

import contextlib
import time

import pytest

from harness import Cluster, Store, wait_until
from harness.marks import shapeless

pytestmark = shapeless("each test arranges which node hangs")

# With these, a stall of 300 ms is an outage. Elections are possible at any time, and do no harm here.
QUICK = {"steady": False}
OPTIONS = ["--request-timeout=30s", "--enable-fault-injection"]
CLIENT_TIMEOUT_S = 1
OLD_WRITES = {
    "set": [("SET", "order", "paid")],
    "behind-a-read": [("GET", "order"), ("SET", "order", "paid")],
    "transaction": [("MULTI",), ("SET", "order", "paid"), ("EXEC",)],
    "script": [("EVAL", "return redis.call('SET', KEYS[1], 'paid')", 1, "order")],
}


def give_up(client, commands=OLD_WRITES["set"]):
    """Sends the commands, and closes the connection after a timeout, as libraries do."""
    client.send_all(commands)
    time.sleep(CLIENT_TIMEOUT_S)
    client.close()


def write(node, *words):
    wait_until(f"{node} takes a write", lambda: node.ask("SET", *words) == "OK")


def value_after_old_writes(node):
    """The probe and the read wait for all writes that closed connections have left at this node."""
    write(node, "{order}probe", 1)
    node.await_answer("GET", "order")
    return node.ask("GET", "order")


@contextlib.contextmanager
def hung(node):
    node.suspend()
    try:
        yield
    finally:
        node.resume()


@contextlib.contextmanager
def cut_off(node, cluster):
    node.connect().must("RAFT", "CUT", *(other.id for other in cluster if other is not node))
    yield
    node.connect().must("RAFT", "HEAL")


@pytest.mark.parametrize("role, form, threads", [
    ("leader", "set", 0), ("leader", "transaction", 2), ("follower", "behind-a-read", 0), ("follower", "script", 2)])
def test_NodeHangs_OldWritesDoNotReturn(holdfast, role, form, threads):
    with Cluster(holdfast, 3, [*OPTIONS, f"--io-threads={threads}"], **QUICK) as cluster:
        leader, follower, other = cluster.leader_first()
        node = leader if role == "leader" else follower
        write(node, "order", "new")
        pooled = node.connect()
        pooled.must("PING")
        with hung(node):
            give_up(pooled, OLD_WRITES[form])
            give_up(node.connect(), OLD_WRITES[form])  # the node has not even accepted this connection
            write(other, "order", "shipped")
        assert value_after_old_writes(node) == "shipped"


@pytest.mark.parametrize("role", ["leader", "follower"])
def test_NodeIsCutOff_OnlyTheWritesOfWaitingClientsAreSentAgain(holdfast, role):
    with Cluster(holdfast, 3, OPTIONS, **QUICK) as cluster:
        leader, follower, other = cluster.leader_first()
        node = leader if role == "leader" else follower
        write(node, "order", "new")
        patient = node.connect()
        with cut_off(node, cluster):
            patient.send("INCR", "count")
            give_up(node.connect())
            write(other, "order", "shipped")
        assert patient.read() == 1
        assert value_after_old_writes(node) == "shipped"


def test_BatchWaitsAtAHungLeader_IsNotExecuted(holdfast):
    with Cluster(holdfast, 3) as cluster:
        leader, follower, _ = cluster.leader_first()
        write(follower, "order", "new")
        wait_until("the newest rules", lambda: all(
            node.status()["rules"] == node.status()["rules_known"] for node in cluster))
        with hung(leader):
            give_up(follower.connect())
            time.sleep(2 * CLIENT_TIMEOUT_S)  # steady nodes take only a longer hang for an outage
        assert value_after_old_writes(follower) == "new"


@pytest.mark.parametrize("commands, threads", [
    ([("GET", "stock"), ("SET", "order", "paid")], 0),
    ([("GET", "stock"), ("SET", "order", "paid")], 2),
    ([("FLUSHALL",)], 0)], ids=["behind-a-read", "behind-a-read-with-threads", "flush"])
def test_WriteWaitsForAShardThatIsDown_DoesNotReturnAtAnotherShard(holdfast, commands, threads):
    with Store(holdfast, (1, 1, 1), [*OPTIONS, f"--io-threads={threads}"], **QUICK) as store:
        store.join("--no-rebalance")
        entry, other = store[2][1], store[1][1]
        store.move(entry.ask("CLUSTER", "KEYSLOT", "stock"), 3)
        write(entry, "order", "new")
        write(entry, "stock", 1)
        store[3].kill()
        give_up(entry.connect(), commands)
        write(other, "order", "shipped")
        store[3].start()
        time.sleep(CLIENT_TIMEOUT_S)  # the node must notice the close without input from another client
        entry.await_answer("GET", "stock")
        assert value_after_old_writes(entry) == "shipped"


@pytest.mark.parametrize("hanging", ["entry", "host"])
def test_NodeOfAnotherShardHangs_OldWriteDoesNotReturn(holdfast, hanging):
    with Store(holdfast, (1, 1, 3), OPTIONS, **QUICK) as store:
        store.join("--no-rebalance")
        store.move("0-16383", 3)
        entry, other = store[2][1], store[1][1]
        write(entry, "order", "new")
        node = entry if hanging == "entry" else store[3].leader()
        client = entry.connect()
        client.must("PING")
        with contextlib.ExitStack() as hang:
            hang.enter_context(hung(node))
            if hanging == "host":
                # Without a quorum, the write can't go to another leader before its client gives up.
                with hung(store[3].running()[0]):
                    give_up(client)
            else:
                give_up(client)
            write(other, "order", "shipped")
        write(node, "{order}probe", 1)
        assert value_after_old_writes(entry) == "shipped"
