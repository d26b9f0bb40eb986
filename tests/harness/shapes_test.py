"""Tests that each shape has the topology that shapes.py describes."""

from types import SimpleNamespace

from harness import choice
from harness.marks import PLAIN, WITH_SHARDS, not_in, shapeless, started_with
from harness.shapes import NAMES


def keys_at(cluster):
    leader = cluster.leader()
    return leader.ask("KEYS", "*", port=leader.ports.get("shard", leader.port))


class Collected:
    """A fake pytest item: one test, parametrized with one shape."""

    def __init__(self, name, shape):
        self.nodeid = f"{name}[{shape}]"
        self.callspec = SimpleNamespace(params={"shape_name": shape})

    def get_closest_marker(self, _):
        return None


@shapeless("no server runs")
def test_NoShapeIsNamed_EachTestRunsOnceAndNoneInMoving():
    names = [f"test_{number}" for number in range(100)]
    chosen = choice.in_one_shape([Collected(name, shape) for name in names for shape in NAMES])
    assert [test.nodeid.partition("[")[0] for test in chosen] == names
    assert {choice.shape_of(test) for test in chosen} == {"single", "follower", "sharded", "cold"}


def test_KeyIsWritten_OnlyTheClusterOfTheShapeHasIt(shape):
    assert shape.ask("SET", "k", "v") == "OK"
    with shape.at_rest():
        assert [cluster for cluster in shape.clusters if keys_at(cluster)] == [shape.cluster]
    assert (shape.entry in shape.cluster) != shape.has_shards


@not_in("single", *WITH_SHARDS, reason="only this shape connects at a follower")
def test_Follower_DoesNotLead(shape):
    assert shape.entry.status()["role"] == "follower"


@not_in(*PLAIN, reason="there are no slots to move")
def test_MovesAreAwaited_OnlyInMovingAllShardsGiveTheSlotsAway(shape):
    for _ in shape.clusters:
        shape.await_move()
    for cluster in shape.clusters[1:]:  # skip shard 1, which always gives its slots away during setup
        assert any("have moved to shard" in node.log() for node in cluster) == (shape.name == "moving")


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
