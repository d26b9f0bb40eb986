"""Tests ioredis and node-redis. The clients' side is in node_test.mjs and node_failover_test.mjs."""

import subprocess

import pytest

from clients import nodejs
from clients.steps import needs_other_nodes
from harness.marks import started_with


@pytest.mark.parametrize("case", ["ioredis", "ioredis-once", "node-redis-resp2", "node-redis-resp3"])
class PlainClient:
    def test_at_the_entry(self, shape, case):
        nodejs.run("node_test.mjs", case, shape.entry.port)

    @needs_other_nodes
    def test_at_the_leader(self, shape, case):
        nodejs.run("node_test.mjs", case, shape.cluster.leader().port)


@pytest.mark.parametrize("case", ["ioredis-cluster", "node-redis-cluster"])
def test_as_a_cluster_client(shape, case):
    masters = int(nodejs.run("node_test.mjs", case, *(node.port for node in shape.nodes)))
    assert 1 <= masters <= (len(shape.clusters) if shape.name == "moving" else 1)


@needs_other_nodes
@started_with("--announce-moves", sizes=(1, 3, 1))
def test_node_redis_with_maint_notifications_goes_where_moving_says_and_no_request_fails(shape):
    nodejs.run("node_test.mjs", "node-redis-moving", shape.cluster_of(shape.entry).leader().port)


def write_while_the_leader_is_killed(shape, client, nodes, goes_on):
    ports = [node.port for node in nodes]
    with nodejs.start("node_failover_test.mjs", client, *ports, stdin=subprocess.PIPE, text=True) as writer:
        def await_writes(when):
            print(when, file=writer.popen.stdin, flush=True)
            writer.await_log(when)

        with writer.popen.stdin:
            await_writes("before the kill")
            shape.cluster.leader().kill()
            if goes_on:
                await_writes("after the kill")
            shape.start()
        writer.finish()


class LeaderIsKilled:
    @needs_other_nodes
    @pytest.mark.parametrize("client", ["ioredis", "node-redis"])
    def test_client_of_another_node_goes_on_without_it(self, shape, client):
        write_while_the_leader_is_killed(shape, client, [shape.entry], goes_on=True)

    @pytest.mark.parametrize("client", ["ioredis", "node-redis"])
    def test_its_client_goes_on_when_it_is_back(self, shape, client):
        write_while_the_leader_is_killed(shape, client, [shape.cluster.leader()], goes_on=False)

    @needs_other_nodes
    def test_ioredis_cluster_goes_on_without_it(self, shape):
        write_while_the_leader_is_killed(shape, "ioredis-cluster", shape.nodes, goes_on=True)

    def test_node_redis_cluster_goes_on_when_it_is_back(self, shape):
        """node-redis resumes writing only when the killed leader is back, because it never asks the other nodes."""
        write_while_the_leader_is_killed(shape, "node-redis-cluster", shape.nodes, goes_on=False)
