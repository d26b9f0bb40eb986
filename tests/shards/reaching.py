"""Helpers that connect redis-py to a sharded store, with or without cluster mode."""

import redis

from harness import HOST


def plain(shard, **options):
    """Returns a non-cluster client for a node's ordinary port (--listen), which serves the keys of all shards."""
    return shard.running()[0].redis(**options)


def direct(shard, **options):
    """Returns a non-cluster client for the leader's --shard-listen port, which serves only this shard's keys."""
    leader = shard.leader()
    return leader.redis(port=leader.ports["shard"], **options)


def routing(store, **options):
    """Returns a client in cluster mode."""
    return store.enter_context(redis.RedisCluster(HOST, store[1].running()[0].port, decode_responses=True, **options))


def contents(store):
    """Returns the string keys of database 0 with their values, read directly from each shard."""
    found = {}
    for shard in store:
        client = direct(shard)
        keys = client.keys()
        pipeline = client.pipeline(transaction=False)
        for key in keys:
            assert key not in found, f"two shards have {key}"
            pipeline.get(key)
        found.update(zip(keys, pipeline.execute()))
    return found
