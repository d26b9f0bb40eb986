"""Tests that CLUSTER and SENTINEL replies report a node as available exactly when it can serve requests."""

import os

from admin.chores import await_value, needs_others
from harness import wait_until
from harness.marks import not_in, started_with


def fields(reply):
    return dict(zip(reply[::2], reply[1::2]))


def port_of(node):
    return node.ports.get("shard", node.port)


def offers(asked, node):
    """Returns how `asked` reports `node`: (is in CLUSTER SLOTS, health in CLUSTER SHARDS, flags in CLUSTER NODES)."""
    slots, shards, lines = (asked.ask("CLUSTER", question) for question in ("SLOTS", "SHARDS", "NODES"))
    health = {fields(one)["port"]: fields(one)["health"] for shard in shards for one in fields(shard)["nodes"]}
    flags = [line.split()[2] for line in lines.splitlines() if f":{port_of(node)}@" in line]
    return any(one[1] == port_of(node) for row in slots for one in row[2:]), health.get(port_of(node)), flags


def await_offer(shape, node, health):
    """Waits until all running nodes, and the sentinel port of the leader, report `node` with this health."""
    serves = health == "online"
    for asked in shape.nodes:
        if asked.is_running():
            flags = "myself," * (asked is node) + "slave" + ",fail" * (not serves)
            wait_until(f"{asked} calls {node} {health}", lambda: offers(asked, node) == (serves, health, [flags]))
    leader = shape.cluster.leader()
    sentinel = leader.connect(port=leader.ports["sentinel"])
    name = fields(sentinel.must("SENTINEL", "MASTERS")[0])["name"]
    wait_until("the sentinel agrees", lambda: [serves] == [
        replica["flags"] == "slave" for replica in map(fields, sentinel.must("SENTINEL", "REPLICAS", name))
        if int(replica["port"]) == node.port])


@started_with(listeners=["sentinel"])
def test_Learner_IsOfferedWhileItRuns(shape):
    with shape.at_rest():
        assert shape.ask("SET", "k", "v") == "OK"
        learner = shape.cluster.add("--join-as=learner")
        learner.start()
        await_value(learner, "v")
        await_offer(shape, learner, "online")
        assert f"cluster_known_nodes:{len(shape.nodes)}\r" in shape.ask("CLUSTER", "INFO")
        replicas = shape.ask("CLUSTER", "REPLICAS", shape.cluster.leader().ask("CLUSTER", "MYID"))
        assert learner.ask("CLUSTER", "MYID") in [line.split()[0] for line in replicas]
        assert learner.connect(port=port_of(learner)).must_all(["CLUSTER SLOTS", "READONLY", "GET k"])[-1] == "v"
        learner.kill()
        await_offer(shape, learner, "fail")


@needs_others
@not_in("cold", reason="the leader keeps the log that the replica lacks; tiering/faults_test.py has such transfers")
@started_with("--snapshot-rate=1mb", listeners=["sentinel"])
def test_ReplicaReceivesASnapshot_IsNotOfferedAndSendsReadersAway(shape):
    with shape.at_rest():
        leader = shape.cluster.leader()
        away = next(node for node in shape.cluster.followers() if node is not shape.entry)
        await_offer(shape, away, "online")
        # Take a snapshot, so that after its restart the node knows the other shards without having to catch up first.
        away.connect().must_all(["EXISTS k", "RAFT SNAPSHOT"])
        away.kill()
        writer = leader.connect()
        for number in range(60):  # enough data for the snapshot transfer to take a minute
            writer.must("SET", f"picture:{number}", os.urandom(1_000_000))
        writer.must("RAFT", "SNAPSHOT")
        away.start()
        wait_until("the transfer", lambda: away.status().get("snapshot_total"))
        await_offer(shape, away, "loading")
        reader = away.connect()
        reader.must("READONLY")
        assert reader.do("STRLEN", "k").startswith("LOADING")
        reader.must("CLUSTER", "SLOTS")
        # CLUSTER SLOTS has marked `reader` as a cluster client, so an unsharded store now redirects it to the leader. A
        # sharded store replies LOADING, because a node that has not caught up can't know who owns the slot.
        assert reader.do("STRLEN", "k").startswith("LOADING" if shape.has_shards else f"MOVED 7629 {leader.address}")
