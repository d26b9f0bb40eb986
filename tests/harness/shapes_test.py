"""Tests that the shapes are what they claim to be."""

from harness.marks import PLAIN, WITH_SHARDS, not_in, started_with


def keys_at(cluster):
    leader = cluster.leader()
    return leader.ask("KEYS", "*", port=leader.ports.get("shard", leader.port))


def test_KeyIsWritten_OnlyTheClusterOfTheShapeHasIt(shape):
    assert shape.ask("SET", "k", "v") == "OK"
    with shape.at_rest():
        assert [cluster for cluster in shape.clusters if keys_at(cluster)] == [shape.cluster]
    assert (shape.entry in shape.cluster) != shape.has_shards


@not_in("single", *WITH_SHARDS, reason="only this shape connects at a follower")
def test_Follower_DoesNotLead(shape):
    assert shape.entry.status()["role"] == "follower"


@not_in(*PLAIN, "sharded", reason="no slots move")
def test_Moving_EachShardGivesTheSlotsAway(shape):
    for _ in shape.clusters:
        shape.await_move()
    for cluster in shape.clusters:
        assert any("have moved to shard" in node.log() for node in cluster)


@not_in("single", reason="there is no other node")
def test_LeaderIsKilled_TheEntryServesOn(shape):
    assert shape.ask("SET", "k", "v") == "OK"
    shape.cluster.leader().kill()
    assert shape.ask("GET", "k") == "v"
    shape.start()


@started_with(password="secret")
def test_PasswordAndTls_ClientsAndToolsLogIn(new_shape, holdfast, tmp_path):
    holdfast.must("certs", tmp_path)
    shape = new_shape(certs=tmp_path)
    shape.start()
    shape.tool.must("put", "k", "v")
    assert shape.redis().get("k") == "v"
    assert shape.ask("GET", "k", password=None).startswith("NOAUTH")
