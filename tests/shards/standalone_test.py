"""Tests a sharded store with `--redis-mode standalone`, the mode that the Debian package configures."""

import pytest
import redis

from harness import HOST
from harness.marks import shapeless
from shards.reaching import contents, direct, plain

pytestmark = shapeless("each shard must own slots, and keep them")


@pytest.fixture
def store(new_store):
    return new_store(2, options=["--redis-mode=standalone"]).join()


class Standalone:
    def test_OnlyTheShardPort_ShowsACluster(self, store):
        shard = store[2]
        for client, expected in ((plain(shard), ["standalone", "standalone", 0, "no"]),
                                 (direct(shard), ["cluster", "cluster", 1, "yes"])):
            info, hello = client.info(), client.execute_command("HELLO")
            assert [hello[hello.index("mode") + 1], info["redis_mode"], info["cluster_enabled"],
                    client.config_get("cluster-enabled")["cluster-enabled"]] == expected
        assert "cluster support disabled" in shard[1].ask("CLUSTER", "SLOTS")

    def test_AllKindsOfClients_ReachAllShards(self, store, cleanup):
        client = cleanup.enter_context(redis.RedisCluster(HOST, store[2][1].ports["shard"]))
        keys = [store.key_of(number) for number in (1, 2)]
        for key in keys:
            client.set(key, "a")
            plain(store[2]).append(key, "b")
            store[2].tool.must("append", key, "c")
        assert contents(store) == dict.fromkeys(keys, "abc")

    def test_ImportFromAnEmptyShard_CopiesTheWholeStore(self, new_store, store):
        key = store.key_of(1)
        plain(store[2]).set(key, "sharded")
        plain(store[2], db=3).set("queue", "whole")
        other, source = new_store(1), f"redis://{store[2].endpoints}"
        assert "2 differences" in other.tool.run("compare", source).stdout
        other.tool.must("import", source)
        assert [plain(other[1]).get(key), plain(other[1], db=3).get("queue")] == ["sharded", "whole"]
