"""Runs the maintenance procedures of docs/operating.md on each cluster of a store, while a client writes."""

import pytest

from admin.chores import await_equal_replicas, await_standing, damage_log, needs_others, writing
from harness import free_port, wait_until
from harness.marks import started_with

pytestmark = [needs_others, pytest.mark.long, started_with(sizes=(3, 3, 3))]


def wipe(cluster, node):
    node.wipe()
    node.start()
    return node


def repair(cluster, node):
    node.kill()
    damage_log(node)
    node.start("--repair")
    node.await_log("moved the damaged data")
    return node


def add(cluster, _):
    node = cluster.add()
    node.start()
    return node


def replace(cluster, old):
    node = cluster.add("--join-as=learner")
    cluster.forget(old)
    node.start()
    cluster.tool.must("member", "replace", old.id, node.id, node.peer_address)
    return node


def move(cluster, node):
    assert node.stop() == 0
    node.port, node.ports = free_port(), {name: free_port() for name in node.ports}
    cluster.tool.must("member", "move", node.id, node.peer_address)
    node.start("--cluster=")
    return node


def await_full_member(cluster, node):
    node.await_answer("EXISTS", "k")
    await_standing(cluster, node, "voter")
    cluster.tool.must("wait", "--all")


@pytest.mark.parametrize("chore", [wipe, repair, add, replace, move])
def test_ChoreAtTheLeader_NoWriteIsLostAndTheNewNodeCanLead(shape, chore):
    with writing(shape):
        for cluster in shape.clusters:
            cluster.tool.must("snapshot")
            node = chore(cluster, cluster.leader())
            await_full_member(cluster, node)
            wait_until(f"{node} leads", lambda: cluster.tool.run("transfer", node.id).returncode == 0)
            for db in (0, 1):
                assert node.ask("SET", "k", node.address, db=db) == "OK"
                assert shape.ask("GET", "k", db=db) == node.address
            shape.await_move()
    await_equal_replicas(shape)


@started_with(sizes=(3, 1, 3), steady=False)
def test_AllFirstNodesAreReplaced_TheStoreFindsItselfAfterAPowerFailure(shape):
    for db in (0, 1):
        shape.tool.must("put", "k", "v", "--database", db)
    for cluster in (cluster for cluster in shape.clusters if len(cluster) > 1):
        for old in cluster:
            await_full_member(cluster, replace(cluster, old))
    for cluster in shape.clusters:
        cluster.kill()
    shape.start()
    for node in shape.nodes:
        wait_until(f"{node} serves", lambda: [node.ask("GET", "k", db=db) for db in (0, 1)] == ["v", "v"])
    shape.await_move()
