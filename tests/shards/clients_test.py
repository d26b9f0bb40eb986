"""Tests how a sharded store behaves toward Redis clients."""

import re
import subprocess

import pytest
import redis

from harness import HOST, Error, ask, wait_until
from harness.marks import shapeless
from shards.reaching import contents, direct, plain, routing

pytestmark = shapeless("the tests need keys at each shard, or add the shards themselves")

LIBRARY = "#!lua name=shop\nredis.register_function('mark', function(keys) return redis.call('incr', keys[1]) end)"


@pytest.fixture
def client(store):
    return routing(store)


class Serving:
    def test_Keys_AreSpreadOverAllShards(self, store, client):
        wanted = {f"key{n}": str(n) for n in range(600)}
        client.mset_nonatomic(wanted)
        assert contents(store) == wanted
        assert sorted(client.scan_iter()) == sorted(wanted)
        for shard in store:
            assert direct(shard).dbsize() > 150

    def test_RedisCli_IsContentAndFollowsRedirects(self, store, keys):
        checked = subprocess.run(["redis-cli", "--cluster", "check", f"{HOST}:{store[2][1].ports['shard']}"],
                                 capture_output=True, text=True, check=True).stdout
        assert "All nodes agree about slots configuration" in checked
        assert "All 16384 slots covered" in checked
        subprocess.run(["redis-cli", "-c", "-p", str(store[1][1].port), "set", keys[3], "v"],
                       capture_output=True, check=True)
        assert direct(store[3]).get(keys[3]) == "v"

    def test_ForeignKey_IsRedirectedToTheShardPort(self, store, client, keys):
        slot = client.keyslot(keys[2])
        reply = ask(store[1][1].ports["shard"], "SET", keys[2], "v")
        assert isinstance(reply, Error) and reply == f"MOVED {slot} {HOST}:{store[2][1].ports['shard']}"

    def test_TwoSlots_AreRefusedEvenAtOneShard(self, store, keys):
        one, other = keys[1], store.key_of(1, "other")
        assert re.search("^CROSSSLOT", store[1][1].ask("MSET", one, "1", other, "2"))
        script = "redis.call('set', KEYS[1], 1) redis.pcall('set', ARGV[1], 2)"
        assert re.search("^CROSSSLOT", store[1][1].ask("EVAL", script, "1", one, other))
        with pytest.raises(redis.ResponseError, match="same slot"):
            plain(store[1]).pipeline().set(one, 1).set(other, 2).execute()
        assert contents(store) == {}
        assert store[1][1].ask("MSET", f"{{{one}}}a", "1", f"{{{one}}}b", "2") == "OK"

    def test_OtherDatabases_StayWholeAtTheFirstShard(self, store, keys):
        whole = plain(store[1], db=1)
        whole.mset({key: "v" for key in keys.values()})
        assert whole.dbsize() == 3
        with pytest.raises(redis.ResponseError, match="between database 0 and another"):
            whole.move(keys[1], 0)

    def test_ScriptThatRefusesClusters_RunsOnlyInAWholeDatabase(self, store, keys):
        for flags in ("no-cluster", "no-cluster,no-writes"):
            script = f"#!lua flags={flags}\nreturn 7"
            with pytest.raises(redis.ResponseError, match="'no-cluster' flag is set"):
                plain(store[2]).eval(script, 1, keys[3])
            assert plain(store[2], db=1).eval(script, 0) == 7

    def test_UsersFunctionsScriptsAndSettings_HoldInAllShards(self, store, keys):
        asked = plain(store[3])
        asked.execute_command("ACL", "SETUSER", "ann", "on", ">secret", "~*", "+@all")
        asked.execute_command("FUNCTION", "LOAD", LIBRARY)
        asked.config_set("notify-keyspace-events", "Ex")
        sha = asked.script_load("return redis.call('incr', KEYS[1])")
        for number, key in keys.items():
            ann = direct(store[number], username="ann", password="secret")
            assert ann.execute_command("FCALL", "mark", 1, key) == 1
            assert ann.evalsha(sha, 1, key) == 2
            assert sorted(ann.config_get("notify-keyspace-events")["notify-keyspace-events"]) == ["E", "x"]

    def test_Publish_ReachesTheSubscribersOfAllShardsOnce(self, store):
        subscribers = [plain(store[number]).pubsub() for number in store.shards]
        for subscriber in subscribers:
            subscriber.subscribe("news")
            assert subscriber.get_message(timeout=60)["type"] == "subscribe"
        sent = [str(n) for n in range(50)]
        publisher = plain(store[2])
        for text in sent:
            publisher.publish("news", text)
        for subscriber in subscribers:
            assert [subscriber.get_message(timeout=60)["data"] for _ in sent] == sent

    def test_Session_IsExactlyOnceInEveryShard(self, store, keys):
        session = plain(store[2]).execute_command("SESSION", "OPEN")
        for number, key in keys.items():
            for _ in range(2):
                assert direct(store[number]).execute_command("ONCE", session, 1, "INCR", key) == 1

    def test_Clerk_FindsEachShard(self, store, keys):
        for key in keys.values():
            store[2].tool.must("put", key, "a")
            store[3].tool.must("append", key, "b")
            assert store.tool.must("get", key).strip() == "ab"


class Failing:
    def test_FirstShardDown_TakesOnlyItsOwnSlots(self, store):
        lost, key = store.key_of(1), store.key_of(3)
        store[1].kill()
        store[2].tool.must("append", key, "a")
        sha = plain(store[2]).script_load("return redis.call('get', KEYS[1])")
        assert direct(store[3]).evalsha(sha, 1, key) == "a"
        assert re.search("^(CLUSTERDOWN|UNKNOWN)", store[2][1].ask("FUNCTION", "LOAD", LIBRARY))
        assert store[2].tool.run("shard", "status").returncode == 1

        store[1].start()
        wait_until("shard 1 has the script", lambda: plain(store[1]).script_exists(sha) == [True])
        store[2].tool.must("put", lost, "v")

    def test_LeadersKilled_LoseNoWrite(self, new_store):
        store = new_store(2, nodes=3).join()
        keys = [store.key_of(1), store.key_of(2)]
        for letter, number in zip("ab", store.shards):
            store[number].leader().kill()
            for key in keys:
                store.tool.must("append", key, letter)
        assert [store[2].tool.must("get", key).strip() for key in keys] == ["ab", "ab"]


class Adding:
    def test_OnlyShard_SendsClusterClientsToItsShardPort(self, new_store):
        shard = new_store(1)[1]
        assert plain(shard).execute_command("CLUSTER", "SLOTS")[0][2][1] == shard[1].ports["shard"]

    def test_Shard_ServesNothingUntilItIsAdded(self, new_store):
        store = new_store(2)
        assert "holdfast shard add" in store[2][1].ask("SET", "k", "v")
        before = store.join().tool.must("shard", "status", "--json").count("8191")
        store.tool.must("shard", "add", store[2].endpoints)
        assert (before, store.tool.must("shard", "status", "--json").count("[0,8191]")) == (1, 1)

    def test_StoreWhoseRequestsSpanSlots_IsLeftAsItIs(self, new_store):
        store = new_store(2)
        plain(store[1]).mset({"a": 1, "b": 2})
        refused = store.tool.run("shard", "add", store[2].endpoints)
        assert refused.returncode == 1
        assert "MSET 'a' 'b'" in refused.stderr
        assert plain(store[1]).mget("a", "b") == ["1", "2"]

    def test_EmptyClusterWithAKnownNumber_IsRefused(self, new_store):
        store, other = new_store(2).join(), new_store(2)
        assert "another shard 2" in store.tool.run("shard", "add", other[2].endpoints).stderr
