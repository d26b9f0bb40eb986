"""Tests that monitoring reports the search indexes, and any documents that are missing from an index."""

import pytest

from harness import Cluster, wait_until
from harness.marks import shapeless, started_with
from monitoring.doctor import await_doctor, keeper
from monitoring.watching import Browser, get, metrics, url


@started_with(listeners=["http"])
def test_a_document_with_a_wrong_field_shows_everywhere(shape, cleanup):
    cleanup.enter_context(shape.at_rest())
    name, node = 'a,"b\n', keeper(shape)
    shape.connect().must_all([("FT.CREATE", name, "SCHEMA", "n", "NUMERIC"), "HSET x n 1", "HSET y n 2", "HSET z n ?"])
    client = node.connect()
    client.must("FT.INFO", name)
    assert client.info("search")["index0"].startswith(
        r'name=a\x2c"b\x0a,db=0,state=ready,percent=100,documents=2,failures=1,bytes=')
    labels = r'{db="0",index="a,\"b\\x0a"}'
    wait_until("the metric", lambda: metrics(node).get("holdfast_index_failed_documents" + labels) == 1)
    await_doctor(shape, "with 2 documents", "could not be indexed: 1")
    with Browser() as page:
        page.open(url(node), {"width": 360, "height": 3000})
        page.wait_for("#members dd", "; 1 not indexed")


def index_texts(client):
    client.must("EVAL", "for i = 1, 400 do local words = {} for j = 1, 100 do words[j] = 'w' .. i * j end "
                "redis.call('HSET', i, 't', table.concat(words, ' ')) end", 0)
    client.must("FT.CREATE", "i", "SCHEMA", "t", "TEXT")


def has_built(node):
    return "state=ready" in node.connect().info("search").get("index0", "")


@shapeless("it restarts a node of its own")
@pytest.mark.parametrize("origin", ["log", "snapshot"])
def test_RestartedNode_IsReadyOnlyWithItsIndex(holdfast, origin):
    with Cluster(holdfast, 1, listeners=["http"]) as cluster:
        node = cluster[1]
        wait_until("it is ready", lambda: get(node, "/readyz")[0] == 200)
        index_texts(node.connect())
        assert get(node, "/readyz")[0] == 200
        if origin == "snapshot":
            node.connect().must("SAVE")
        node.stop()
        node.start()
        wait_until("it is ready", lambda: get(node, "/readyz")[0] == 200)
        assert has_built(node)
        node.stop()
        node.start()
        cluster.tool.must("wait", "--all")
        assert has_built(node)


@shapeless("it restarts a node of its own")
def test_NodeGetsASnapshot_ServesOnlyWithItsIndex(holdfast):
    with Cluster(holdfast, 3, ["--segment-bytes=1mb"], listeners=["http"]) as cluster:
        leader = cluster.leader()
        late = next(node for node in cluster if node is not leader)
        late.stop()
        client = leader.connect()
        index_texts(client)
        applied = leader.status()["applied_index"]
        wait_until("the log is cut", lambda: client.do_all([("SET", "filler", "x" * 2**19), "SAVE"])
                   and leader.status()["first_index"] > applied)
        wait_until("the leader can search", lambda: has_built(leader))
        late.start()
        wait_until("it serves", lambda: get(late, "/servez")[0] == 200)
        assert has_built(late)
