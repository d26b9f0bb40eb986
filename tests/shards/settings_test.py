"""Tests that all nodes obey a change of the settings or users once it is acknowledged."""

from harness import Cluster
from harness.marks import shapeless

pytestmark = shapeless("the tests need followers in each shard, and ask all nodes")


def test_SettingIsAcknowledged_NoNodeRefusesTheNextRequest(new_store):
    store = new_store(2, 3).join()
    clients = [node.connect() for node in store.nodes]
    keys = store.key_of(1), store.key_of(2)
    for setter in clients:
        for mode in "split", "refuse":
            setter.must("CONFIG", "SET", "cross-slot-commands", mode)
            for client in clients:
                client.send("MGET", *keys)
            refusals = [str(client.read()).startswith("CROSSSLOT") for client in clients]
            assert refusals == [mode == "refuse"] * len(clients)


def test_RightIsGrantedWithoutShards_AllNodesAllowItAtOnce(holdfast):
    with Cluster(holdfast, 3) as cluster:
        admin = cluster.leader().connect()
        admin.must("ACL", "SETUSER", "ann", "on", ">pass", "+@all")
        clients = [node.connect(username="ann", password="pass") for node in cluster]
        for number in range(20):
            admin.must("ACL", "SETUSER", "ann", f"~key{number}")
            assert [client.do("GET", f"key{number}") for client in clients] == [None] * 3
            admin.must("CONFIG", "SET", "max-work-ms", 1000 + number)
            assert {client.do("CONFIG", "GET", "max-work-ms")[1] for client in clients} == {str(1000 + number)}


def test_FollowersHaveNoLink_TheLeaderWaitsForTheOtherOne(holdfast):
    with Cluster(holdfast, 3, ["--enable-fault-injection"]) as cluster:
        setter, other = cluster.followers()
        setter.connect().must("RAFT", "CUT", other.id)
        other.connect().must("RAFT", "CUT", setter.id)
        writer, reader = setter.connect(), other.connect()
        for work_ms in range(1000, 1020):
            writer.must("CONFIG", "SET", "max-work-ms", work_ms)
            assert reader.do("CONFIG", "GET", "max-work-ms")[1] == str(work_ms)


def test_FollowersHangOrAreDown_TheChangesSucceed(new_store):
    store = new_store(2, 3).join()
    hanging, down = store[1].followers()[0], store[2].followers()[0]
    setter, reader = store[1].leader().connect(), store[2].followers()[1].connect()
    hanging.suspend()
    down.kill()
    for work_ms in range(1000, 1020):
        setter.must("CONFIG", "SET", "max-work-ms", work_ms)
        assert reader.do("CONFIG", "GET", "max-work-ms")[1] == str(work_ms)
