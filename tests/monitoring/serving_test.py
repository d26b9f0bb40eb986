"""Tests that every health report shows a problem whenever the store rejects or delays requests."""

import json

import pytest

from harness import Cluster, Store, wait_until
from harness.marks import shapeless
from harness.waiting import repeating
from monitoring.watching import get, metrics
from shards.mishaps import lose

pytestmark = shapeless("each test needs a store in a state of its own")

SERVES = {"/readyz": 200, "/servez": 200, "ready": 1, "down": False, "metrics": (1, 1), "status": (0, 0, 0)}
SERVES_READS = SERVES | {"/readyz": 503, "ready": 0, "metrics": (0, 1)}
REFUSES = {"/readyz": 503, "/servez": 503, "ready": 0, "down": True, "metrics": (0, 0), "status": (1, 1, 1)}


def opinions(cluster):
    node, seen = cluster[1], metrics(cluster[1])
    verdicts = (get(node, "/status")[1], cluster.tool.run("doctor", "--json").stdout)
    states = {json.loads(verdict)["state"] for verdict in verdicts}
    commands = (("status",), ("status", "--json"), ("shard", "status"))
    return {"/readyz": get(node, "/readyz")[0], "/servez": get(node, "/servez")[0],
            "ready": node.ask("RAFT", "HEALTH")[1],
            "down": states == {"down"} if states == {"down"} or "down" not in states else states,
            "metrics": (seen["holdfast_ready"], seen["holdfast_store_serves"]),
            "status": tuple(cluster.tool.run(*words).returncode for words in commands)}


@pytest.fixture
def half_restored(holdfast, cleanup, tmp_path):
    def start(shards):
        with Cluster(holdfast, 1) as source:
            source[1].connect().must("EVAL", "for i = 1, 400 do redis.call('SET', i, ('x'):rep(1e5)) end", 0)
            source.tool.must("backup", tmp_path / "backup")
        store = cleanup.enter_context(Store(holdfast, [1] * shards, ["--maxmemory=8mb"], listeners=["http"])).join()
        assert store.tool.run("restore", tmp_path / "backup", "--no-room-check").returncode == 4
        return store
    return start


@pytest.mark.parametrize("shards", [1, 2])
def test_RestoreStopsHalfway_NothingSaysReadyUntilItIsAborted(half_restored, shards):
    store = half_restored(shards)
    for shard in store:
        assert opinions(shard) == REFUSES
    for said in (store.tool.run("status").stdout, " ".join(store.tool.run("doctor").stdout.split())):
        assert "`holdfast restore --abort`" in said
        assert not any(text in said for text in ("import --end", "shards serve,", "Read its log")), said
    store.tool.must("restore", "--abort")
    store.tool.must("status")
    wait_until("all say so", lambda: opinions(store[1]) == SERVES)


@pytest.mark.parametrize("lost, other", [(1, 2), (2, 1)])
def test_ShardIsLostDuringARestore_ItIsReplacedAndTheRestoreAborted(half_restored, lost, other):
    store = half_restored(2)
    lose(store, lost)
    store.new_shard(lost).start()
    store[other].tool.must("shard", "replace", store[lost].endpoints, "--accept-loss")
    store.tool.must("restore", "--abort")
    wait_until("it serves", lambda: opinions(store[other]) == SERVES)


def test_ShardIsAdded_StatusNamesOnlyTroubleThatLasts(holdfast, cleanup):
    store = cleanup.enter_context(Store(holdfast, (1, 1, 1)))
    store.tool.must("shard", "add", store[2].endpoints)
    client = store[1][1].connect()
    client.must_all([("SET", number, "x" * 1000) for number in range(2000)])
    troubles = set()

    def note_troubles():
        troubles.update(row[row.index("trouble") + 1] for row in client.must("SHARD", "MOVES"))
    with repeating(note_troubles, 0.01):
        store.tool.must("shard", "add", store[3].endpoints)
    assert not [text for text in troubles if "does not take them" in text], "the two sources only take turns"

    store[2].kill()
    slot = min(store.slots()[1])
    client.must("SHARD", "PLAN", 100, 1 << 20, slot, slot, 2)
    wait_until("the trouble", lambda: "shard 1 can't send its slots" in store.tool.run("shard", "status").stdout)


def test_ClientsArePaused_OnlyWhatIsServedCounts(holdfast, cleanup):
    cluster = cleanup.enter_context(Cluster(holdfast, 1, listeners=["http"]))
    client = cluster[1].connect()
    wait_until("it serves", lambda: opinions(cluster) == SERVES)
    client.must("CLIENT", "PAUSE", 600_000, "WRITE")
    assert opinions(cluster) == SERVES_READS
    client.must("CLIENT", "PAUSE", 600_000, "ALL")
    assert opinions(cluster) == REFUSES
    client.must("CLIENT", "UNPAUSE")
    assert opinions(cluster) == SERVES
