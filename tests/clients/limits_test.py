"""Tests the limits of requests, transactions, scripts and connections."""

from clients.steps import executing_node, fills_one_shard, read_until_closed, refused, subscribe
from harness import wire
from harness.marks import fills_memory, started_with


def test_limit_set_at_one_node_undoes_a_script_at_another(shape):
    client, leader = shape.redis(), shape.cluster.leader().redis()
    leader.config_set("max-work-ms", 20)
    client.set("payer", 100)
    assert client.config_get("max-work-ms") == {"max-work-ms": "20"}
    subscriber = subscribe(shape.cluster.leader(), "SUBSCRIBE", "events")
    shape.await_move()
    with refused("Nothing of it was executed.*max-work-ms"):
        client.eval("redis.call('decrby', 'payer', 30) redis.call('publish', 'events', 'paid') while true do end", 0)
    client.publish("events", "later")
    assert subscriber.read()[2] == "later"
    assert leader.get("payer") == "100"


def test_wrong_value_of_a_limit_is_refused(shape):
    client = shape.redis()
    settings = client.config_get("max-*")
    for name, value in (("max-work-ms", 0), ("max-work-ms", "5s"), ("max-script-memory", "5gb")):
        with refused(name):
            client.config_set(name, value)
    assert client.config_get("max-*") == settings


@started_with(sizes=(1, 1, 1))
def test_large_list_is_read_and_deleted_in_one_step(shape):
    client = shape.redis()
    for _ in range(7):
        client.rpush("events", *["x" * 100_000] * 100)
    events, deleted = client.pipeline().lrange("events", 0, -1).delete("events").execute()
    assert (len(events), deleted) == (700, 1)


@fills_one_shard
def test_maxmemory_of_one_byte_refuses_as_in_redis_but_lets_a_queue_drain(shape):
    client = shape.redis()
    client.set("key", "old")
    client.rpush("{q}", "{q}a", "b", "c")
    for node in {shape.entry, executing_node(shape)}:
        node.redis().config_set("maxmemory", 1)
    for request in (lambda: client.set("key", "new"), lambda: client.eval("#!lua\nreturn 1", 0),
                    client.pipeline().set("key", "new").execute):
        with refused("maxmemory"):
            request()
    assert client.rpoplpush("{q}", "{q}active") == "c"
    assert client.pipeline().rpop("{q}").rpush("{q}active", "b").execute() == ["b", 2]
    assert client.eval("return redis.call('hset', redis.call('rpoplpush', '{q}', '{q}active'), 'lock', 1)", 0) == 1


@fills_one_shard
@fills_memory
def test_maxmemory_holds_for_a_pipeline_and_a_script(shape):
    client, limited, leader = shape.redis(), executing_node(shape).redis(), shape.cluster.leader().redis()
    limited.config_set("maxmemory", limited.info("memory")["used_memory"] + 25_000_000)
    with refused("maxmemory"):
        client.eval("while true do redis.call('rpush', 'jobs', ARGV[1]) end", 0, "x" * 10_000)
    assert leader.dbsize() == 0
    executed = shape.connect().do_all([f"SETBIT day:{day} 80000000 1" for day in range(30)]).count(0)
    assert executed < 15
    assert leader.dbsize() == executed


@started_with("--max-value-bytes=2mb")
def test_KeyOrValueOverTheLimit_IsRefusedAndTheConnectionGoesOn(shape):
    """The limit is 2 MiB so that the server has to read, replicate and store the longest value in several chunks."""
    client, longest = shape.connect(), "v" * (2 << 20)
    assert client.do("SET", "k", longest + "v").startswith("ERR value is longer than the limit")
    assert client.do("GET", "k" * 65_537).startswith("ERR key is longer than the limit")
    assert client.do("SET", "k" * 65_537, "v").startswith("ERR key is longer than the limit")
    client.must("SET", "k", longest)
    shape.await_move()
    assert client.do("GET", "k") == longest
    assert "max-value-bytes" in client.do_all(["MULTI", "SET {k}other 1", "APPEND k v", "EXEC"])[-1]
    assert client.do_all(["STRLEN k", "EXISTS {k}other"]) == [len(longest), 0]


def test_ProtocolErrorBehindAWrite_BothAreAnsweredThenTheConnectionIsClosed(shape):
    with wire.Connection(shape.entry.port) as connection:
        connection.socket.sendall(b"SET k v\r\n*1\r\n$-5\r\n")
        assert connection.file.read() == b"+OK\r\n-ERR Protocol error: invalid bulk length\r\n"


def test_ClientThatSendsAllBeforeItReads_GetsAllReplies(shape):
    """Requests and replies both overflow the socket buffers, so the server must keep reading while it can't send."""
    client, key, value = shape.connect(binary=True), b"k" * 20_000, b"v" * 25_000
    client.must("SET", key, value)
    client.send_all([("GET", key)] * 1000)
    shape.await_move()
    assert sum(client.read() == value for _ in range(1000)) == 1000


def test_NodeStops_RequestsThatHadArrivedAreAnswered(shape):
    for node in dict.fromkeys([shape.entry, shape.cluster.leader()]):
        client = subscribe(node, "PING")
        client.send_all([f"SET k{number} v" for number in range(100)])
        node.terminate()
        assert read_until_closed(client) == ["OK"] * 100
        assert node.wait() == 0
        shape.start()
        assert shape.ask("DBSIZE") == 100
