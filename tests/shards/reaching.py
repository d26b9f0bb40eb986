"""The ways in which redis-py reaches a store."""

import redis

from harness import HOST


def plain(shard, **options):
    """Returns a client without cluster mode, at --listen."""
    return shard.running()[0].redis(**options)


def direct(shard, **options):
    """Returns a client without cluster mode, at the leader's shard port."""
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
