"""Tests the promises of docs/security.md on logins, users and permissions."""

import concurrent.futures

import pytest

from clients.steps import await_waiting, read_until_closed, subscribe
from harness import Error
from harness.marks import not_in, started_with

ORDERS = {"username": "orders", "password": "a-long-password"}

pytestmark = started_with(password="secret")


@pytest.fixture
def admin(shape):
    """Creates the example user `orders` of docs/security.md. Returns an administrator's connection to the leader."""
    client = shape.cluster.leader().connect()
    client.must_all(["ACL SETUSER orders on >a-long-password ~order:* &orders +@all -@dangerous"])
    return client


def test_NoLoginOrAWrongOne_NothingIsExecuted(shape):
    replies = shape.connect(password=None).do_all(["SET k v", "AUTH wrong", "GET k", "SUBSCRIBE news", "KEYS *"])
    assert [reply.split()[0] for reply in replies] == ["NOAUTH", "WRONGPASS", "NOAUTH", "NOAUTH", "NOAUTH"]
    assert shape.ask("DBSIZE") == 0


def test_User_HasOnlyItsKeysChannelsAndCommands(shape, admin):
    client = shape.connect(**ORDERS)
    client.must_all(["SET order:1 new", "PUBLISH orders x", "SPUBLISH orders x"])
    shape.await_move()
    for command in ("FLUSHALL", "KEYS *", "ACL SETUSER orders ~*", "RAFT TRANSFER", "PUBLISH news x", "SPUBLISH news x",
                    "SUBSCRIBE news", "PSUBSCRIBE *", "WATCH price", "RENAME order:1 {order:1}", "GET price"):
        assert client.do(*command.split()).startswith("NOPERM"), command
    assert {"orders", "key", "price"} <= set(shape.ask("ACL", "LOG", 1)[0])
    assert client.do_all(["MULTI", "DEL order:1", "SET {order:1} v", "EXEC"])[-1].startswith("EXECABORT")
    assert client.do("GET", "order:1") == "new"


def test_Script_HasTheRightsOfItsUser(shape, admin):
    client, script = shape.connect(**ORDERS), ("EVAL", "return redis.call(unpack(ARGV))", 1, "order:1")
    assert client.do(*script, "SET", "order:1", "new") == "OK"
    shape.await_move()
    for words in (("SET", "{order:1}", "v"), ("GET", "{order:1}"), ("PUBLISH", "news", "x"), ("SORT", "order:1")):
        reply = client.do(*script, *words)
        assert isinstance(reply, Error) and "permissions" in reply, words
    assert admin.do("KEYS", "*") == ["order:1"]


def test_DefaultUserMayNotRead_AnotherUserReadsThroughMoves(shape, admin):
    client = subscribe(shape.entry, "SET", "order:1", "new", **ORDERS)
    admin.must("ACL", "SETUSER", "default", "-get")
    readers = [client, *(cluster.leader().connect(**ORDERS) for cluster in shape.clusters)]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        moved = pool.submit(shape.await_move)
        while True:
            assert {reader.do("GET", "order:1") for reader in readers} == {"new"}
            if moved.done():
                break
        moved.result()


def test_RightIsTakenAway_NoNodeAllowsItAfterTheReply(shape, admin):
    clients = [subscribe(node, "SET", "order:1", "old", **ORDERS) for node in shape.nodes]
    in_transaction = shape.connect(**ORDERS)
    in_transaction.must_all(["MULTI", "SET order:1 new"])
    admin.must("ACL", "SETUSER", "orders", "resetkeys")
    for client in clients:
        assert [reply.split()[0] for reply in client.do_all(["GET order:1", "SET order:1 new"])] == ["NOPERM"] * 2
    assert "NOPERM" in str(in_transaction.do("EXEC"))
    assert admin.do("GET", "order:1") == "old"


def test_RightIsTakenAway_WaitingClientAndSubscriberGetNothing(shape, admin):
    worker, subscriber = shape.connect(**ORDERS), subscribe(shape.entry, "SUBSCRIBE", "orders", **ORDERS)
    worker.send("BLPOP", "order:jobs", 0)
    await_waiting(shape)
    shape.await_move()
    admin.must("ACL", "SETUSER", "orders", "resetkeys", "resetchannels")
    admin.must_all(["RPUSH order:jobs a", "PUBLISH orders x"])
    assert worker.read().startswith("NOPERM")
    assert read_until_closed(subscriber) == []
    assert admin.do("LLEN", "order:jobs") == 1


def test_UserIsDeleted_ItsConnectionsAreClosedAtAllNodes(shape, admin):
    clients = [node.connect(**ORDERS) for node in shape.nodes]
    assert admin.do("ACL", "DELUSER", "orders") == 1
    for client in clients:
        assert read_until_closed(client) == []


def test_UserIsTurnedOff_KeepsItsConnectionsButCannotLogIn(shape, admin):
    client = shape.connect(**ORDERS)
    admin.must("ACL", "SETUSER", "orders", "off")
    assert client.do("SET", "order:1", "new") == "OK"
    assert shape.ask("AUTH", *ORDERS.values()).startswith("WRONGPASS")


def test_ClientKillUser_ClosesItsConnectionsAtAllNodes(shape, admin):
    clients = [node.connect(**ORDERS) for node in shape.nodes]
    assert admin.do("CLIENT", "KILL", "USER", "orders") == len(clients)
    for client in clients:
        assert read_until_closed(client) == []


def test_NodeRestarts_UsersAndTheirRightsRemain(shape, admin):
    admin.must("ACL", "SETUSER", "orders", "-set")
    shape.entry.kill()
    shape.start()
    shape.entry.await_answer("EXISTS", "k")
    client = shape.connect(**ORDERS)
    assert client.do("SET", "order:1", "new").startswith("NOPERM")
    assert client.do("GET", "order:1") is None


@not_in("single", reason="the user must be created while a node is down")
def test_NodeHasJustStarted_ANewUserIsNotRefused(shape):
    leader, late, other = shape.cluster.leader_first()
    late.kill()
    assert leader.ask("ACL", "SETUSER", "new", "on", ">secret") == "OK"
    for node in (leader, other):
        node.suspend()
    late.start()
    late.await_answer("RAFT", "ID")
    client = late.connect()
    client.send_all(["ECHO arrived", "AUTH new secret"])
    client.read()
    for node in (leader, other):
        node.resume()
    assert client.read() == "OK"
