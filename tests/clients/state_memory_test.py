"""Tests the memory limits of state that is not stored in keys, and that deleting data frees its memory.

bench/memory-limit has more cases.
"""

from clients.steps import fills_one_shard, open_session, total
from harness import Error, wait_until
from harness.marks import fills_memory, not_in, started_with

MIB = 1 << 20
LONG = "x" * 50_000


def most_used(shape):
    return max(int(node.info("memory")["used_memory"]) for node in shape.nodes)


def first_refusal(client, commands):
    return next((reply for words in commands if isinstance(reply := client.do(*words), Error)), "none")


@started_with("--memory-limit=128mb")
class SmallestLimit:
    def test_LoadedScripts_AreRefusedUntilAFlush(self, shape):
        client = shape.connect()
        loads = [("SCRIPT", "LOAD", f"return {number} --{LONG * 10}") for number in range(20)]
        first = client.must(*loads[0])
        assert first_refusal(client, loads).startswith("OOM ")
        assert client.do(*loads[0]) == first
        assert client.do("EVALSHA", first, 1, "k") == 0
        client.must("SCRIPT", "FLUSH")
        client.must(*loads[-1])

    def test_ManySmallScripts_LeaveTheMemoryToTheData(self, shape):
        client = shape.connect()
        assert client.must_all([("EVAL", f"return {number}", 1, "k") for number in range(450)]) == list(range(450))
        wait_until("compiled copies to be dropped", lambda: most_used(shape) < 14 * MIB)

    @fills_one_shard
    @fills_memory
    def test_StoreFullOfCopies_LetsAnApplicationStartAndDelete(self, shape):
        client = shape.connect()
        client.must("SETRANGE", "{k}", MIB, "x")
        assert first_refusal(client, [("COPY", "{k}", f"{{k}}{number}") for number in range(30)]).startswith("OOM ")
        script = client.must("SCRIPT", "LOAD", "return redis.call('del', KEYS[1])")
        assert client.do("ONCE", open_session(shape), 1, "EVALSHA", script, 1, "{k}") == 1

    def test_RequestWithTooManyPatterns_IsRefusedWhole(self, shape):
        client, patterns = shape.connect(), [f"~{number}*" for number in range(4000)]
        assert "maxmemory-clients" in client.do("PSUBSCRIBE", *patterns)
        assert "memory-limit" in client.do("ACL", "SETUSER", "app", *patterns)
        assert client.must_all(["PUBSUB NUMPAT", "ACL USERS"]) == [0, ["default"]]

    def test_TrackedPrefixes_CountAsMemoryOfTheirClients(self, shape):
        for number in range(100):
            shape.connect().send("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", f"{number}{LONG}")
        wait_until("a client to be closed", lambda: total(shape, "evicted_clients") > 0)

    @not_in("moving", reason="each move empties the caches of clients")
    def test_LongTrackedKeys_AreInvalidatedToMakeRoom(self, shape):
        listener, reader = shape.connect(), shape.connect()
        listener_id, _ = listener.must_all(["CLIENT ID", "SUBSCRIBE __redis__:invalidate"])
        reader.must("CLIENT", "TRACKING", "ON", "REDIRECT", listener_id)
        for number in range(100):
            reader.must("GET", f"{number}{LONG}")
        assert listener.read()[2][0].endswith(LONG)


@started_with("--activedefrag=no")
def test_TrimmedSortedSet_GivesItsMemoryBackAtAllNodes(shape):
    client = shape.connect()
    # Pause slot moves. A move would rebuild the sorted set, and so free the memory even if trimming did not.
    with shape.at_rest():
        client.must("EVAL", "for i = 1, 3000 do redis.call('zadd', KEYS[1], i, ('v'):rep(1e4) .. i) end", 1, "z")
        for node in shape.cluster:
            node.await_answer("ZCARD", "z")
        assert most_used(shape) > 30 * MIB
        assert client.do("ZREMRANGEBYSCORE", "z", 0, 2300) == 2300
        wait_until("the memory to come back", lambda: most_used(shape) < 20 * MIB)
