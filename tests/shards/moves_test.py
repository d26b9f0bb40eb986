"""Tests moving slots, and the keys in them, from one shard to another."""

import re

import pytest
import redis
from redis.crc import key_slot

from harness import repeating, wait_until
from harness.marks import shapeless
from shards.reaching import contents, direct, plain, routing

pytestmark = shapeless("the tests make their own moves")

DATA = {f"key{n}": f"value {n}" for n in range(3000)}


def error_of(function, *args):
    try:
        return f"no error: {function(*args)}"
    except redis.exceptions.MovedError as error:  # newer versions of redis-py strip the prefix MOVED
        return f"MOVED {error}"
    except redis.ResponseError as error:
        return str(error)


def slots_of(store):
    return {number: len(slots) for number, slots in store.slots().items()}


@pytest.fixture
def store(new_store):
    return new_store(2).join()


class Growing:
    def test_StoreWithKeys_GrowsAndShrinksUnderLoad(self, new_store):
        store = new_store(3)
        plain(store[1]).mset(DATA)
        client, counts = routing(store), [0] * 20

        def count():
            for number in range(len(counts)):
                counts[number] += 1
                assert client.incr(f"counter{number}") == counts[number]

        with repeating(count):
            assert "MSET 'key0'" in " ".join(store.tool.run("doctor").stdout.split())
            assert "--force" in store.tool.run("shard", "add", store[2].endpoints).stderr
            store.tool.must("shard", "add", store[2].endpoints, "--force")
            store.join()
            assert slots_of(store) == {1: 5462, 2: 5461, 3: 5461}
            for number in (2, 3, 3):
                store.tool.must("shard", "remove", number)
        assert plain(store[1]).mget(list(DATA)) == list(DATA.values())
        assert plain(store[1]).dbsize() == len(DATA) + len(counts)
        assert re.search("^MOVED ", error_of(direct(store[3]).get, "key0"))

        again = store.new_shard(2)
        again.start()
        store.tool.must("shard", "add", again.endpoints, "--force")
        assert direct(again).dbsize() + direct(store[1]).dbsize() == len(DATA) + len(counts)

    def test_FeedWithoutATag_IsNamed(self, new_store):
        store = new_store(2)
        plain(store[1]).execute_command("FEED", "CREATE", "changes", "user:")
        assert "'changes'" in store.tool.run("shard", "add", store[2].endpoints, "--force").stderr

    def test_ShardWithoutRoom_GetsNothing(self, store):
        routing(store).set(store.key_of(2), "x" * 30_000_000)
        wait_until("shard 1 has heard of it", lambda: '"keys":1' in store.tool.must("shard", "status", "--json"))
        plain(store[1]).config_set("maxmemory", plain(store[1]).info()["used_memory"] + 10_000_000)
        assert "maxmemory" in store.tool.run("shard", "remove", 2).stderr
        assert slots_of(store) == {1: 8192, 2: 8192}


class Belongings:
    @pytest.fixture
    def tag(self, store):
        return f"{{{store.key_of(1)}}}"

    @pytest.fixture
    def source(self, store):
        return direct(store[1])

    @pytest.fixture
    def target(self, store):
        return direct(store[2])

    @pytest.fixture
    def move(self, tag):
        """The arguments for `holdfast` that move the slot of the hash tag `tag` to shard 2."""
        return "shard", "move", key_slot(tag.encode()), "--to", 2

    def test_KeysOfAllTypes_ArriveWithExpiriesAndRevisions(self, store, tag, source, target, move):
        many = range(60_000)
        source.set(tag + "lock", "v", px=10**9)
        source.rpush(tag + "list", *many)
        source.sadd(tag + "set", *many)
        source.zadd(tag + "zset", {n: n for n in many})
        source.hset(tag + "hash", mapping={n: n for n in many})
        source.execute_command("HEXPIRE", tag + "hash", 10**6, "FIELDS", 1, 7)
        source.eval("for i = 1, 30000 do redis.call('xadd', KEYS[1], '*', 'n', i) end", 1, tag + "stream")
        source.xgroup_create(tag + "stream", "group", 0)
        source.xreadgroup("group", "ann", {tag + "stream": ">"}, count=20_000)

        def describe(shard):
            raw = redis.Redis(**{**shard.connection_pool.connection_kwargs, "decode_responses": False})
            return {key: [raw.execute_command(name, key) for name in ("DUMP", "PEXPIRETIME", "REVISION")]
                    for key in shard.keys()}

        before = describe(source)
        store.tool.must(*move)
        assert describe(target) == before
        assert (source.keys(), source.dbsize(), source.randomkey()) == ([], 0, None)
        target.set(tag + "new", "v")
        assert target.execute_command("REVISION", tag + "new") > before[tag + "stream"][2]

    def test_SessionScriptAndFeed_GoOnAtTheTarget(self, store, tag, source, target, move):
        source.execute_command("FEED", "CREATE", tag + "feed", tag + "user:")
        session = source.execute_command("SESSION", "OPEN", tag)
        request = ("ONCE", session, 1, "INCR", tag + "user:1")
        assert source.execute_command(*request) == 1
        sha = source.eval("return redis.sha1hex(ARGV[1])", 1, tag, "return 7")
        source.eval("return 7", 1, tag)
        store.tool.must(*move)
        assert target.execute_command(*request) == 1
        assert target.evalsha(sha, 1, tag) == 7
        target.incr(tag + "user:1")
        assert [entry for entry, _ in target.xrange(tag + "feed")] == ["1-0", "2-0"]
        assert source.execute_command("FEED", "LIST") == []
        with pytest.raises(redis.ResponseError, match="NOSESSION"):
            target.execute_command("ONCE", session, 2, "INCR", store.key_of(2, "other"))

    def test_WaitersSubscribersAndCaches_AreTold(self, store, tag, source, move):
        waiter, subscriber, cache = (source.connection_pool.get_connection("_") for _ in range(3))
        waiter.send_command("BLPOP", tag + "queue", 0)
        subscriber.send_command("SSUBSCRIBE", tag)
        subscriber.read_response()
        cache.send_command("CLIENT", "ID")
        source.execute_command("CLIENT", "TRACKING", "ON", "REDIRECT", cache.read_response())
        cache.send_command("SUBSCRIBE", "__redis__:invalidate")
        cache.read_response()
        source.get(tag)
        wait_until("the client waits", lambda: source.info()["blocked_clients"] == 1)
        store.tool.must(*move)
        assert re.search(f"^MOVED {key_slot(tag.encode())} ", error_of(waiter.read_response))
        assert subscriber.read_response() == ["sunsubscribe", tag, 0]
        assert cache.read_response() == ["message", "__redis__:invalidate", None]

    def test_KeyThatExpiresDuringTheCopy_HasOneEvent(self, store, tag, source, target, move):
        source.config_set("notify-keyspace-events", "Ex")
        listeners = [shard.pubsub() for shard in (source, target)]
        for listener in listeners:
            listener.subscribe("__keyevent@0__:expired")
            listener.get_message(timeout=60)
        pipeline = source.pipeline(transaction=False)
        for number in range(600):
            pipeline.set(f"{tag}{number}", "x" * 2000, px=500 + 5 * number)
        pipeline.execute()
        store.tool.must(*move, "--max-rate=400kb")
        events = []

        def has_all():
            for listener in listeners:
                events.extend(message["data"] for message in iter(listener.get_message, None))
            return len(events) >= 600

        wait_until("all keys have expired", has_all)
        assert sorted(events) == sorted([f"{tag}{number}" for number in range(600)])

    def test_LargeKeyThatKeepsChanging_Moves(self, store, tag, source, target, move):
        hot = tag + "hot"
        # Let one field expire every 20 ms, so that the key keeps changing even if the test's own writes are slow.
        source.eval("for i = 1, 10000 do redis.call('hset', KEYS[1], i, ARGV[1]) end", 1, hot, "x" * 2000)
        source.eval("for i = 1, 9000 do redis.call('hpexpire', KEYS[1], 20 * i, 'FIELDS', 1, i) end", 1, hot)
        client, counts = plain(store[1]), []
        with repeating(lambda: counts.append(client.hincrby(hot, "count"))):
            store.tool.must(*move)
        assert target.hmget(hot, 10000, "count") == ["x" * 2000, str(len(counts))]

    def test_SessionsThatAreOpenedDuringMoves_ServeAllSlots(self, store, tag, move):
        clients, sessions = [plain(shard) for shard in store], []

        def open_sessions():
            if len(sessions) < 2000:
                sessions.extend(client.execute_command("SESSION", "OPEN") for client in clients)

        with repeating(open_sessions):
            for to in (2, 1, 2, 1):
                store.tool.must(*move[:-1], to)
        for number, key in enumerate((tag, store.key_of(1, "other"), store.key_of(2)), 1):
            store[1][1].connect().must_all([("ONCE", session, number, "INCR", key) for session in sessions])
            assert clients[0].get(key) == str(len(sessions))

    @pytest.mark.long
    def test_LargeKeyThatKeepsBeingReplaced_StaysAndIsNamed(self, store, tag, source, target, move):
        hot = tag + "hot"
        source.set(tag + "original", "x" * 20_000_000)
        source.copy(tag + "original", hot)
        with repeating(lambda: source.copy(tag + "original", hot, replace=True)):
            refused = store.tool.run(*move, "--max-pause=1ms")
        assert refused.returncode == 1, refused
        assert hot in refused.stderr
        wait_until("the doctor tells", lambda: "can't give 1 slots away" in store.tool.run("doctor").stdout)
        store.tool.must("shard", "move", "8192-16383", "--to", 1, "--max-pause=1ms")
        store.tool.must("shard", "cancel")
        store.tool.must(*move, "--max-pause=5s")
        assert target.strlen(hot) == 20_000_000


class Failures:
    data = {key: value * 30 for key, value in DATA.items()}

    @pytest.fixture(autouse=True)
    def fill(self, store):
        store[1][1].connect().must_all([("SET", *pair) for pair in self.data.items()])

    def begin_slow_move(self, store):
        """Starts a rate-limited move of all slots, and kills the tool once the first slots have moved."""
        with store.tool.start("shard", "move", "0-16383", "--to=2", "--max-rate=100kb"):
            wait_until("a step has ended", lambda: slots_of(store)[1] < 8192)

    def test_Plan_OutlivesTheCommandAndBothShards(self, store):
        self.begin_slow_move(store)
        for shard in store:
            shard.kill()
            shard.start()
        wait_until("all slots have moved", lambda: direct(store[2]).dbsize() == len(DATA))
        assert contents(store) == self.data

    def test_BackupDuringAMove_HasEachKeyOnce(self, new_store, store, holdfast, tmp_path):
        self.begin_slow_move(store)
        assert f"{len(DATA)} keys" in store.tool.must("backup", tmp_path / "backup")
        store.tool.must("shard", "cancel")
        assert f"exported {len(DATA)} keys" in holdfast.run("export", tmp_path / "backup").stderr
        restored = new_store(2, restore=[tmp_path / "backup"])
        restored.join().tool.must("shard", "cancel")
        assert contents(restored) == self.data

    def test_LostShard_IsReplacedFromItsBackup(self, store, holdfast, tmp_path):
        client = routing(store)
        store.tool.must("backup", tmp_path / "backup")
        gone, gained, kept = store.key_of(2, "key"), store.key_of(1, "key"), store.key_of(2, "key1")
        store.tool.must("shard", "move", client.keyslot(gone), "--to", 1)
        store.tool.must("shard", "move", client.keyslot(gained), "--to", 2)
        client.set(gone, "newer")
        token = direct(store[2]).execute_command("REVISION", gained)
        lost, spare = store[2], store.new_shard(2)
        holdfast.must("restore", tmp_path / "backup", "--shard=2", "--id=1", "--data", spare[1].data)
        spare.start()
        assert "still run" in store.tool.run("shard", "replace", spare.endpoints).stderr
        lost.kill()
        wait_until("it is missed", lambda: "0 of 1" in store.tool.run("shard", "status").stdout)
        assert "--accept-loss" in store.tool.run("shard", "replace", spare.endpoints).stderr
        assert direct(spare).get(kept) == self.data[kept]
        assert re.search("^MOVED ", error_of(direct(spare).get, gone))
        with pytest.raises(redis.RedisError, match="are lost"):
            direct(spare).get(gained)
        store.tool.must("shard", "replace", spare.endpoints, "--accept-loss")
        assert (direct(spare).get(gained), direct(store[1]).get(gone)) == (None, "newer")
        direct(spare).set(gained, "again")
        assert token < direct(spare).execute_command("REVISION", gained) < 10**14
