"""Tests that revoking a user's access takes effect at all shards."""

import contextlib
import re

import pytest

from harness import wait_until
from harness.marks import shapeless

pytestmark = shapeless("the tests stop whole shards")

ANN = {"username": "ann", "password": "pass"}


@pytest.fixture
def admin(store):
    client = store[1][1].connect()
    client.must("ACL", "SETUSER", "ann", "on", ">pass", "~*", "+@all")
    return client


def is_closed(client):
    with pytest.raises(ConnectionError):
        client.read()
    return True


def try_as_soon_as_it_listens(node, commands):
    def connect():
        with contextlib.suppress(ConnectionError):
            return node.connect(password=None)

    client = wait_until("the node listens", connect)
    with contextlib.suppress(ConnectionError):
        client.do_all(commands)


def test_KillAtAShardPort_ReachesTheShardsThatAreUp(store, admin):
    clients = [store[number][1].connect(**ANN) for number in (1, 2)]
    store[3].kill()
    assert store[2][1].ask("CLIENT", "KILL", "USER", "ann", port=store[2][1].ports["shard"]) == 2
    assert all(map(is_closed, clients))


def test_DeletedUser_LosesItsConnectionsEverywhere(store, admin):
    clients = [node.connect(**ANN) for node in store.nodes]
    admin.must("ACL", "DELUSER", "ann")
    assert all(map(is_closed, clients))


def test_NamedClientsOfOtherShards_AreListedAndKilledByTheirIds(store, admin):
    workers = {number: store[number][1].connect() for number in (2, 3)}
    for number, worker in workers.items():
        worker.must("CLIENT", "SETNAME", f"worker{number}")
    ids = {name: id for id, name in re.findall(r"(?m)^id=(\d+) .* name=(worker.)", admin.must("CLIENT", "LIST"))}
    assert len(set(ids.values())) == 2
    assert "worker" not in store[1][1].ask("CLIENT", "LIST", port=store[1][1].ports["shard"])
    assert admin.must("CLIENT", "KILL", "ID", ids["worker3"]) == 1
    assert is_closed(workers[3]) and workers[2].do("PING") == "PONG"


@pytest.mark.parametrize("change", ["DELUSER ann", "SETUSER ann off", "SETUSER ann resetpass >new", "SETUSER ann -set"])
def test_ShardWasDownDuringTheChange_UserCannotWriteThere(new_store, change):
    store = new_store(2, password="secret").join()
    key, admin = store.key_of(2), store[1][1].connect()
    admin.must("ACL", "SETUSER", "ann", "on", ">pass", "~*", "+@all")
    before = admin.must("ACL", "LIST")
    store[2].kill()
    admin.send("ACL", *change.split())
    wait_until("shard 1 has the change", lambda: store[1][1].ask("ACL", "LIST") != before)
    store[2][1].start()
    try_as_soon_as_it_listens(store[2][1], ["AUTH ann pass", ["SET", key, 1]])
    store[2][1].await_answer("GET", key)
    assert store[2][1].ask("GET", key) is None


@pytest.mark.parametrize("number", [1, 2])
def test_NodeStartsWithoutItsPassword_StillDemandsIt(new_store, holdfast, tmp_path, number):
    secret = tmp_path / "secret"
    secret.write_text("a secret that only the nodes of this store know")
    secret.chmod(0o600)
    store = new_store(2, options=[f"--cluster-secret-file={secret}"], password="secret").join()
    node = store[number][1]
    node.connect().must_all([("SET", store.key_of(shard), 1) for shard in (1, 2)])
    node.stop()
    node.program = holdfast
    node.start()
    try_as_soon_as_it_listens(node, ["FLUSHALL"])
    node.await_answer("DBSIZE")
    assert node.ask("FLUSHALL", password=None).startswith("NOAUTH")
    assert node.ask("DBSIZE") == 2
    node.await_log("password is missing in the settings")
    node.connect().must("ACL", "SETUSER", "default", "nopass")
    assert node.ask("DBSIZE", password=None) == 2
