"""Tests the promises of docs/messages.md: messages, keyspace notifications and client-side caching."""

import pytest

from clients.steps import kill_leader, needs_other_nodes, read_until_closed, subscribe, three_nodes
from harness import wire
from harness.marks import started_with

INVALIDATIONS = ([b"invalidate", [b"price"]], [b"invalidate", None])


def test_PublishersAtSeveralNodes_AllSubscribersGetOneOrder(shape):
    subscribers = [subscribe(node, "SUBSCRIBE", "news") for node in three_nodes(shape)]
    for node in shape.cluster:
        node.connect().send_all([f"PUBLISH news {node.id}:{number}" for number in range(100)])
    first, *others = ([one.read()[2] for _ in range(100 * len(shape.cluster))] for one in subscribers)
    assert others == [first, first]
    for node in shape.cluster:
        assert [int(text[2:]) for text in first if text.startswith(f"{node.id}:")] == list(range(100))


def test_ReadAfterAMessage_SeesTheWriteOfItsTransaction(shape):
    writer, _, reader = (node.connect() for node in three_nodes(shape))
    subscriber = subscribe(shape.entry, "SUBSCRIBE", "changed")
    for number in range(50):
        writer.send_all(["MULTI", f"SET price {number}", f"PUBLISH changed {number}", "EXEC"])
        assert subscriber.read()[2] == reader.do("GET", "price") == str(number)


@needs_other_nodes
def test_LeaderIsKilled_SubscriberGetsEachMessageOnce(shape):
    subscriber, publisher = subscribe(shape.entry, "SUBSCRIBE", "news"), shape.cluster.followers()[0].connect()
    publisher.must_all([f"PUBLISH news {number}" for number in range(50)])
    kill_leader(shape)
    publisher.must_all([f"PUBLISH news {number}" for number in range(50, 100)])
    shape.start()
    publisher.must("PUBLISH", "news", 100)
    assert [int(subscriber.read()[2]) for _ in range(101)] == list(range(101))


@started_with("--notify-keyspace-events=KA")
def test_ShardMessagesAndEvents_ArriveOnceWhereverTheSlotIs(shape):
    subscriber = shape.connect()
    subscriber.must_all(["SSUBSCRIBE orders", "SUBSCRIBE __keyspace@0__:orders"])
    for node in three_nodes(shape):
        node.connect().must("SPUBLISH", "orders", node.port)
        assert subscriber.read() == ["smessage", "orders", str(node.port)]
        node.connect().must("INCR", "orders")
        assert subscriber.read()[2] == "incrby"
        shape.await_move()


def test_SubscribeInATransaction_TakesEffectAtItsPosition(shape):
    def publish(text):
        return "EVAL", f"redis.call('publish', 'c', '{text}')", 0

    client = shape.connect()
    replies = client.must_all(["MULTI", publish("early"), "SUBSCRIBE c", publish("within"), "UNSUBSCRIBE",
                               publish("late"), "PSUBSCRIBE *", "PUBLISH d last", "EXEC"])
    assert replies[-1] == [None, ["subscribe", "c", 1], None, ["unsubscribe", "c", 0], None, ["psubscribe", "*", 1], 1]
    assert [client.read(), client.read()] == [["message", "c", "within"], ["pmessage", "*", "d", "last"]]
    assert client.do("PING", "end") == ["pong", "end"]


def test_SubscribeBesideARead_GetsExactlyTheMessagesAfterIt(shape):
    client = shape.connect()
    with shape.at_rest():
        client.must_all(["MULTI", "PUBLISH chat early", "LRANGE history 0 -1", "SUBSCRIBE chat", "PUBLISH chat next",
                         "EXEC"])
        shape.cluster.leader().connect().must("PUBLISH", "chat", "last")
    assert client.read()[2] == "next"
    assert client.read()[2] == "last"


@started_with("--client-output-buffer-limit=pubsub 1mb 0 0", sizes=(1, 1, 1))
def test_SubscriberDoesNotRead_IsClosedWithoutAGap(shape):
    subscriber, publisher = subscribe(shape.entry, "SUBSCRIBE", "news"), shape.cluster.leader().connect()
    publish = "redis.call('publish', 'news', ARGV[1] .. (' '):rep(1e5))"
    for number in range(200):
        publisher.must("EVAL", publish, 0, number)
    shape.entry.await_log("it did not read")
    numbers = [int(message[2]) for message in read_until_closed(subscriber)]
    assert numbers == list(range(len(numbers))) and len(numbers) < 200


@started_with(sizes=(1, 1, 1))
@pytest.mark.parametrize("threads", [0, 2])
def test_LargeMessageForManySubscribers_AllGetIt(new_shape, threads):
    shape = new_shape("--memory-limit=128mb", "--client-output-buffer-limit=pubsub 1mb 0 0", f"--io-threads={threads}")
    shape.start()
    subscribers = [subscribe(shape.entry, "SUBSCRIBE", "news") for _ in range(80)]
    text = "x" * 2_000_000
    shape.cluster.leader().connect().must("PUBLISH", "news", text)
    assert all(subscriber.read()[2] == text for subscriber in subscribers)
    assert shape.entry.resident_bytes(peak=True) < 128 << 20


def start_caching(shape, cleanup, *mode):
    """Returns a RESP3 connection that has turned on CLIENT TRACKING and has read the key `price`."""
    assert shape.ask("SET", "price", "old") == "OK"
    cache = cleanup.enter_context(wire.Connection(shape.entry.port))
    cache.ask("HELLO", "3")
    assert cache.ask("CLIENT", "TRACKING", "ON", *mode) == b"+OK\r\n"
    if "OPTIN" in mode:
        cache.ask("CLIENT", "CACHING", "YES")
    assert wire.parse(cache.ask("GET", "price")) == b"old"
    return cache


@pytest.mark.parametrize("mode", ["NOLOOP", "OPTIN", "BCAST PREFIX pri"])
def test_CachedKeyChanges_InvalidationComesBeforeTheNewValue(shape, cleanup, mode):
    with shape.at_rest():
        cache = start_caching(shape, cleanup, *mode.split())
    shape.await_move()
    assert shape.cluster.leader().ask("SET", "price", "new") == "OK"
    assert wire.parse(cache.ask("GET", "price")) in INVALIDATIONS[:2 if shape.name == "moving" else 1]
    while (reply := wire.parse(cache.read())) != b"new":
        assert reply in INVALIDATIONS


def test_MessageFollowsAWrite_InvalidationComesFirst(shape, cleanup):
    cache = start_caching(shape, cleanup)
    cache.ask("SUBSCRIBE", "news")
    shape.cluster.leader().connect().must_all(["MULTI", "SET price new", "PUBLISH news look", "EXEC"])
    assert [wire.parse(cache.read())[0] for _ in range(2)] == [b"invalidate", b"message"]


@started_with("--notify-keyspace-events=KEA")
def test_KeyspaceEventsBetweenChanges_BroadcastStillHasAllKeys(shape, cleanup):
    with shape.at_rest():
        listener = subscribe(shape.entry, "PSUBSCRIBE", "__keyevent@*:set")
        cache = start_caching(shape, cleanup, "BCAST", "PREFIX", "{p}")
        shape.connect().must("MSET", "{p}1", 1, "{p}2", 2)
        assert wire.parse(cache.read()) == [b"invalidate", [b"{p}1", b"{p}2"]]
        assert [listener.read()[3] for _ in range(3)] == ["price", "{p}1", "{p}2"]


@needs_other_nodes
def test_CachedKeyChangesUnderANewLeader_ClientIsTold(shape, cleanup):
    with shape.at_rest():
        cache = start_caching(shape, cleanup)
        kill_leader(shape)
    assert shape.ask("SET", "price", "new") == "OK"
    assert wire.parse(cache.read()) in INVALIDATIONS
