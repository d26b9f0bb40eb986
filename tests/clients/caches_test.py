"""Tests the setting `caches` and eviction, by writing more data with redis-py than a cache's budget allows."""

import signal

import pytest
import redis

from clients.steps import executing_node, fills_one_shard, refused, subscribe
from harness import wait_until
from harness.marks import fills_memory, not_in


def fill(client, prefix, count, size, **options):
    pipeline = client.pipeline(transaction=False)
    for number in range(count):
        pipeline.set(f"{prefix}{number}", "v" * size, **options)
    pipeline.execute()


def test_Overflow_EvictsOnlyTheCacheAndTellsClients(shape):
    client = shape.redis()
    client.config_set("caches", "prefix={a}page: budget=100kb", "notify-keyspace-events", "Ke")
    client.mset({"{a}page": "kept", "{a}job": "kept", "{a}page:first": "v"})
    events = subscribe(shape.cluster.leader(), "SUBSCRIBE", "__keyspace@0__:{a}page:first")
    with client.pipeline() as watcher:
        watcher.watch("{a}page:first")
        shape.await_move()
        fill(client, "{a}page:", 1000, 1000)
        assert events.read()[2] == "evicted"
        watcher.multi()
        with pytest.raises(redis.WatchError):
            watcher.set("{a}job", "changed").execute()
    with shape.at_rest():
        owner = executing_node(shape).redis()
        wait_until("the budget to hold", lambda: owner.info("caches")["cache0"]["bytes"] <= 100 << 10)
        assert sum(int(cluster.leader().info("stats")["evicted_keys"]) for cluster in shape.clusters) > 900
    assert client.mget("{a}page", "{a}job") == ["kept", "kept"]


@not_in("moving", reason="each node counts uses for itself, so the counts do not move")
def test_Frequency_CountsUsesAndIsRefusedWhereNodesCouldDiffer(shape):
    client, quiet = shape.redis(), shape.connect()
    page, other = "page:{1}", "other{1}"
    client.config_set("caches", "prefix=page: budget=1mb policy=lfu")
    # OBJECT FREQ also works directly after a write in the same pipeline.
    first = client.pipeline(False).mset({page: 1, other: 1}).object("freq", page).execute()[1]
    quiet.must_all(["CLIENT NO-TOUCH ON", f"GET {page}"])
    assert client.object("freq", page) == first
    quiet.must("TOUCH", page)
    client.get(page)
    assert client.object("freq", page) == first + 2
    with refused("in no cache"):
        client.object("freq", other)
    with refused("can't show it"):
        client.pipeline().object("freq", page).execute()
    for key in (page, other):
        with refused("does not record"):
            client.object("idletime", key)


def test_Policy_IsNoevictionUnlessTheWholeDatabaseIsACache(shape):
    client = shape.redis()
    client.config_set("caches", "prefix=page: budget=1mb, db=1 budget=1mb policy=lfu")
    for database, policy in ((0, "noeviction"), (1, "allkeys-lfu"), (2, "noeviction")):
        selected = shape.redis(db=database)
        assert selected.config_get("maxmemory-policy") == {"maxmemory-policy": policy}
        assert selected.info("memory")["maxmemory_policy"] == policy
    assert client.pipeline().config_set("maxmemory-policy", "noeviction").execute() == [True]
    with refused("needs budget="):
        client.config_set("caches", "db=2")
    with refused("one of"):
        client.config_set("maxmemory-policy", "lru")


def limit_memory(shape, policy):
    """Sets maxmemory and the eviction policy. Returns how many values of 16 kB are sure to exceed the limit."""
    limited = executing_node(shape).redis()
    maxmemory = limited.info("memory")["used_memory"] + 20_000_000
    limited.config_set("maxmemory", maxmemory, "maxmemory-policy", policy)
    return maxmemory // 16_000 + 500


@fills_one_shard
@fills_memory
def test_AllkeysPolicy_EvictsAtTheLimitOfAnyNodeInsteadOfRefusing(shape):
    count, leader = limit_memory(shape, "allkeys-lru"), shape.cluster.leader().redis()
    fill(shape.redis(), "k", count, 16_000)
    wait_until("evictions", lambda: leader.dbsize() < count - 500)
    assert leader.dbsize() > count / 4


@fills_one_shard
@fills_memory
def test_VolatilePolicy_RefusesWhenOnlyLastingKeysAreLeft(shape):
    count, client, leader = limit_memory(shape, "volatile-ttl"), shape.redis(), shape.cluster.leader().redis()
    client.set("lasting", "kept")
    fill(client, "expiring", 100, 16_000, ex=9999)
    with refused("maxmemory"):
        fill(client, "k", count, 16_000)
    wait_until("evictions", lambda: not leader.keys("expiring*"))
    assert leader.get("lasting") == "kept"


@fills_one_shard
def test_AllkeysPolicy_RefusesWhenAFeedFillsTheMemory(shape):
    count, client = limit_memory(shape, "allkeys-lru"), shape.redis()
    client.execute_command("FEED", "CREATE", "changes{k}", "{k}", "MAXLEN", 1_000_000, "VALUES", 16_000)
    with refused("maxmemory"):
        for _ in range(count // 50):
            fill(client, "{k}", 100, 16_000)


def test_StartAndReload_DeclareThem(new_shape, tmp_path):
    config = tmp_path / "node.toml"
    config.write_text('caches = ["db=1 budget=1mb", "prefix=a budget=1kb"]\nmaxmemory-policy = "volatile-lru"')
    shape = new_shape(f"--config={config}")
    shape.start()
    client = shape.redis()

    def await_settings(caches, policy):
        wanted = {"caches": caches, "maxmemory-policy": policy}
        wait_until(wanted, lambda: client.config_get("caches", "maxmemory-policy") == wanted)

    await_settings("db=1 budget=1048576 policy=lru, db=0 prefix=a budget=1024 policy=lru", "volatile-lru")
    config.write_text('caches = "db=2 budget=1kb"')
    for node in shape.nodes:
        node.popen.send_signal(signal.SIGHUP)
    await_settings("db=2 budget=1024 policy=lru", "noeviction")
