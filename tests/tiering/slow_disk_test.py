"""Requests for cold values on a slow disk, and the values that stay in memory."""

import pytest

from admin.chores import await_equal_digests
from harness import Cluster, wait_until
from harness.marks import shapeless
from tiering.values import SMALL, await_figure, figure, in_batches, load, read_of, reply_of, value_of, wrong_among

KEYS = range(12_000)  # 48 MB
COLD = KEYS[:3000]  # the later writes have displaced these
STRINGS, HASHES = COLD[::3], COLD[1::3]
HANGS_US = 600_000_000
SHORT_ELECTIONS = ("--election-timeout-min=2s", "--election-timeout-max=3s")

pytestmark = shapeless("the tests slow down the disks of certain nodes")


@pytest.fixture
def start(faulty, cleanup):
    def start_and_load(size, *options):
        cluster = cleanup.enter_context(Cluster(faulty, size, (*SMALL, *options)))
        await_figure(cluster[1], "data_tiering", bool)
        load(cluster.leader(), KEYS)
        cluster.leader().ask("SET", "hot", "value")
        for node in cluster:
            assert node.ask("GET", "hot") == "value"
        return cluster
    return start_and_load


def names(numbers):
    return [f"k{number}" for number in numbers]


@pytest.mark.parametrize("form", ["clients", "pipeline", "mget", "transaction", "script", "writes"])
def test_ColdRequests_ReadSideBySideWhileHotReadsGoOn(start, faults, cleanup, form):
    node = start(1, "--request-timeout=10m")[1]
    keys = names(STRINGS[:40])
    gets = [("GET", key) for key in keys]
    requests = {"clients": [[get] for get in gets], "pipeline": [gets], "mget": [[("MGET", *keys)]],
                "transaction": [[("MULTI",), *gets, ("EXEC",)]],
                "script": [[("EVAL_RO", "return redis.call('MGET', unpack(KEYS))", len(keys), *keys)]],
                "writes": [[("APPEND", key, "more") for key in keys]]}[form]
    faults["cold_read_us"] = HANGS_US
    for commands in requests:
        cleanup.enter_context(node.connect()).send_all(commands)
    wait_until("all reads have begun", lambda: faults["delayed_reads"] >= len(keys))
    assert node.ask("GET", "hot") == "value"


def test_DiskHangs_ReadGetsTryagainAndItsPipelineGoesOn(start, faults):
    node = start(1, *SHORT_ELECTIONS, "--request-timeout=5s")[1]
    faults["cold_read_us"] = HANGS_US
    with node.connect() as client:
        cold, hot = client.do_all([("GET", "k0"), ("GET", "hot")])
        assert str(cold).startswith("TRYAGAIN the disk has not returned")
        assert hot == "value"


def test_WriteToAColdKey_OvertakesTheReadsOfALongMget(start, faults):
    node = start(1, "--request-timeout=10m")[1]
    faults["cold_read_us"] = 300_000
    with node.connect(binary=True) as reader:
        reader.send("MGET", *names(STRINGS[:900]))
        wait_until("the reads have begun", lambda: faults["delayed_reads"] > 10)
        assert node.ask("APPEND", f"k{STRINGS[899]}", "x") == 4097
        assert not reader.has_reply()


def test_ManyClientsReadMoreThanTheRoomForFetchedValues_AllGetTheirValues(start, faults, cleanup):
    node = start(1)[1]
    faults["cold_read_us"] = 500
    batches = list(in_batches(STRINGS, 50))
    clients = [cleanup.enter_context(node.connect(binary=True)) for _ in batches]
    for client, batch in zip(clients, batches):
        client.send("MGET", *names(batch))
    for client, batch in zip(clients, batches):
        assert client.read() == [value_of(number) for number in batch]
    assert figure(node, "cold_blocking_reads") == 0


@pytest.mark.parametrize("size", [1, 3])
def test_WritesToDeclaredColdKeys_BlockNoReplica(start, faults, size):
    cluster = start(size)
    script = "for _, key in ipairs(KEYS) do redis.call('HSET', key, 'g', 'new') end return #KEYS"
    faults["cold_read_us"] = 500
    with cluster.leader_first()[-1].connect(binary=True) as client:
        assert set(client.must_all([("APPEND", key, "x") for key in names(STRINGS[:400])])) == {4097}
        client.must_all([("MULTI",), *[("HSET", key, "g", "new") for key in names(HASHES[:200])], ("EXEC",)])
        assert client.must("EVAL", script, 200, *names(HASHES[200:400])) == 200
        for number in STRINGS[400:420]:
            assert client.must_all([("SET", "other", 1), ("GET", f"k{number}")])[1] == value_of(number)
    await_equal_digests(cluster)
    for node in cluster:
        assert figure(node, "cold_reads") >= 800
        assert figure(node, "cold_blocking_reads") == 0


def test_Restart_ReplaysWritesToColdKeysWithoutBlocking(start):
    node = start(1, "--snapshot-log-bytes=16mb")[1]
    node.ask("SAVE")
    with node.connect() as client:
        client.must_all([("APPEND", key, "x") for key in names(STRINGS[:300])])
    node.kill()
    node.start()
    node.await_answer("GET", "hot")
    assert figure(node, "cold_reads") >= 300
    assert figure(node, "cold_blocking_reads") == 0


def test_ScriptReadsThousandsOfUndeclaredColdKeys_CausesNoElection(start, faults):
    cluster = start(3, *SHORT_ELECTIONS)
    leader = cluster.leader()
    term = leader.status()["term"]
    script = """local bytes = 0
                for number = 0, 2999 do
                  if number % 3 == 0 then bytes = bytes + #redis.call('GET', 'k' .. number) end
                  if number % 3 == 1 then bytes = bytes + #redis.call('HGET', 'k' .. number, 'f') end
                end
                return redis.call('INCRBY', 'bytes', bytes)"""
    faults["cold_read_us"] = 3000
    assert leader.ask("EVAL", script, 0) == 2000 * 4096
    faults["cold_read_us"] = 0
    await_equal_digests(cluster)
    assert all(figure(node, "cold_blocking_reads") >= 2000 for node in cluster)
    assert [node.status()["term"] for node in cluster] == [term] * 3


def test_PassOverAllKeysAndBackup_LeaveTheHotKeysInMemory(start, tmp_path):
    cluster = start(1, "--memory-limit=256mb")
    node, hot, others = cluster[1], COLD[:1500], range(1500, 50_000)
    load(node, others[len(KEYS) - len(hot):])
    for _ in range(4):
        assert wrong_among(node, hot) == {}
    with node.connect(binary=True) as client:
        for batch in in_batches(others):
            assert client.must_all([read_of(number) for number in batch]) == [reply_of(number) for number in batch]
    cluster.tool.must("backup", tmp_path / "backup")
    reads, lookups = figure(node, "cold_reads"), figure(node, "value_lookups")
    assert wrong_among(node, hot) == {}
    assert figure(node, "cold_reads") == reads
    assert figure(node, "value_lookups") == lookups + len(hot)
    assert reads > len(others) // 2 and figure(node, "cold_read_usec") > 0
