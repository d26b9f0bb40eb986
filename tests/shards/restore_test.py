"""Tests that a backup can be restored into any number of shards, and exported to a Redis Cluster."""

import json
import os
import socket
import subprocess

import pytest

from backup.commands import do
from harness import HOST, Cluster, wait_until
from harness.marks import shapeless
from moving_in.redis_cluster import RedisCluster
from shards.reaching import contents, direct, routing

pytestmark = shapeless("the tests restore one shape into another")

DATA = {f"key{n}": f"value {n}" for n in range(100)}
LIBRARY = "#!lua name=l\nredis.register_function('one', function() return 1 end)"


@pytest.fixture
def backup(tmp_path):
    return tmp_path / "backup"


def filled(store, data=None):
    store[1][1].connect().must_all([["SET", *pair] for pair in (data or DATA).items()])
    return store


def expect(done, code, text):
    assert done.returncode == code and text in done.stdout + done.stderr, done


def new_numbers(node):
    client = node.connect()
    return [do(client, "SET {t}k v", "REVISION {t}k"), do(client, "FEED CREATE {t}changes {t}k"),
            do(client, "SESSION OPEN"), do(client, "SELECT 5", "SET k v", "REVISION k")]


@pytest.mark.parametrize("saved, restored", [(1, 3), (3, 2), (2, 1), (3, "folder")])
def test_OtherShape_HasAllOfTheBackupAndHigherNumbers(new_store, holdfast, cleanup, backup, saved, restored):
    old = filled(new_store(saved).join())
    client = old[1][1].connect()
    session, script = do(client, "SESSION OPEN"), do(client, "SCRIPT LOAD 'return 7'")
    client.must("FUNCTION", "LOAD", LIBRARY)
    client.must("RPUSH", "long", *[f"{n:1000}" for n in range(1500)])
    do(client, "ACL SETUSER ann on >secret ~key* +get", "CONFIG SET max-work-ms 777", "SET lock v EX 5000",
       "FEED CREATE {t}changes {t}k", "XADD jobs 1-1 a b", "XGROUP CREATE jobs g 0",
       "XREADGROUP GROUP g me STREAMS jobs >", "SELECT 3", "HSET other a b", "SELECT 0")
    questions = [*(f"ONCE {session} {n} INCR visits{n}" for n in range(1, 7)), *(f"GET {key}" for key in DATA),
                 "DBSIZE", "LRANGE long 0 -1", "PEXPIRETIME lock", "REVISION lock", "XPENDING jobs g", "ACL LIST",
                 "CONFIG GET max-work-ms", f"EVALSHA {script} 1 a", "FCALL one 1 b", "SELECT 3", "HGETALL other"]
    answers = [do(client, question) for question in questions]
    old.tool.must("backup", backup)
    earlier = new_numbers(old[1][1])

    if restored == "folder":
        cluster = cleanup.push(Cluster(holdfast, 3))
        for node in cluster:
            holdfast.must("restore", backup, "--id", node.id, "--data", node.data)
        cluster.start()
    else:
        cluster = new_store(restored).join()[restored]
        cluster.tool.must("restore", backup)
        assert "restored already" in cluster.tool.must("restore", backup)
    client = cluster[1].connect()
    assert [do(client, question) for question in questions] == answers
    later = new_numbers(cluster[1])
    assert all(old < new for old, new in zip(earlier, later)) and later[0] < 10**14, (earlier, later)
    assert [fields[3] for _, fields in cluster[1].ask("XRANGE", "{t}changes", "-", "+")] == ["reset", "set"]
    expect(cluster.tool.run("restore", backup), 1, "is not empty")


def test_TargetDoesNotFit_NothingChanges(new_store, backup):
    old, new = new_store(1), new_store(2, options=["--databases=2", "--max-value-bytes=1mb"]).join()
    client = old[1][1].connect()
    for change, reason in ((["SELECT 2", "SET k v", "SELECT 0"], "database 2"),
                           (["SETRANGE k 2000000 v"], "max-value-bytes"), (["FEED CREATE f user:"], "span slots")):
        do(client, "FLUSHALL", *change)
        old.tool.must("backup", backup, "--force")
        expect(new.tool.run("restore", backup), 1, reason)
    backup.write_bytes(backup.read_bytes()[:-1])
    assert new.tool.run("restore", backup).returncode == 3
    assert new[2][1].ask("DBSIZE") == 0


@pytest.mark.parametrize("aborts", [False, True])
def test_RestoreBreaksOff_ClientsAreRefusedUntilItIsResumedOrAborted(new_store, backup, tmp_path, aborts):
    data = {key: value * 15_000 for key, value in DATA.items()}
    old, new = new_store(1), new_store(2).join()
    old.tool.must("backup", tmp_path / "other")
    filled(old, data).tool.must("backup", backup)
    direct(new[2]).config_set("maxmemory", direct(new[2]).info()["used_memory"] + (2 << 20))
    expect(new.tool.run("restore", backup), 1, "shard 2 needs about")
    assert new[1][1].ask("DBSIZE") == 0
    expect(new.tool.run("restore", backup, "--no-room-check"), 4, "OOM")
    new[2].kill()
    new[2].launch()
    wait_until("shard 2 is back", lambda: "being restored" in new[2].tool.run("doctor").stdout)
    expect(new.tool.run("restore", tmp_path / "other"), 1, "--abort")
    for command in (["GET", new.key_of(1)], ["SET", new.key_of(2), "v"], ["DBSIZE"], ["SCAN", 0], ["FLUSHALL"],
                    ["EVAL", "return 1", 0]):
        assert "being restored" in str(new[1][1].connect().do(*command)), command
    assert "being restored" in str(new[1][1].connect(port=new[1][1].ports["shard"]).do("IMPORT", "END"))
    if aborts:
        expect(new.tool.run("restore", "--abort"), 0, "aborted")
        assert contents(new) == {}
    expect(new.tool.run("restore", backup), 0, "begins" if aborts else "resuming")
    assert contents(new) == data


def test_BackupHasAnotherPassword_WaitingClientIsServedAndAllShardsAskForIt(new_store, backup):
    old, new = new_store(1), new_store(2).join()
    do(old[1][1].connect(), "RPUSH jobs first", "ACL SETUSER default resetpass >old")
    old.tool.must("backup", backup, "--password=old")
    worker = new[1][1].connect()
    do(worker, "ACL SETUSER importer on >secret +import +config|get +raft +shard")
    expect(new.tool.run("restore", backup, "--user=importer", "--password=secret"), 1, "acl|setuser")
    do(worker, "ACL SETUSER importer +acl|setuser")
    worker.send("BLPOP", "jobs", 0)
    wait_until("the worker waits", lambda: any(direct(shard).info()["blocked_clients"] for shard in new))
    new.tool.must("restore", backup, "--user=importer", "--password=secret")
    assert worker.read() == ["jobs", "first"]
    assert all("NOAUTH" in str(node.connect().do("GET", "k")) for node in new.nodes)


@pytest.mark.parametrize("down", [1, 2])
def test_ShardIsDown_PartialBackupHasTheRestAndSaysSo(new_store, holdfast, backup, down):
    old, new = filled(new_store(2).join()), new_store(1)
    rest = old[3 - down]
    do(rest[1].connect(), "ACL SETUSER ann")
    old[down].kill()
    expect(rest.tool.run("backup", backup), 1, "--partial")
    lack = f"lacks the keys of shard {down}"
    expect(rest.tool.run("backup", backup, "--partial"), 0, lack)
    expect(holdfast.run("verify", backup), 0, lack)
    assert [row["shard"] for row in json.loads(holdfast.must("verify", backup, "--json"))["missing"]] == [down]
    expect(holdfast.run("export", backup), 1, lack)
    expect(new.tool.run("restore", backup), 1, lack)
    new.tool.must("restore", backup, "--partial")
    assert contents(new) == contents([rest]) != {}
    assert "ann" in new[1][1].ask("ACL", "USERS")


def test_SharedConfigurationFile_EachShardGetsItsOwnFolder(new_store, holdfast, backup, tmp_path):
    new_store(2).join().tool.must("backup", backup)
    (tmp_path / "file.toml").write_text(f'id = 1\ndata = "{tmp_path}/node"\n')
    holdfast.must("restore", backup, "--config", tmp_path / "file.toml", "--shard=2")
    assert [path.name for path in tmp_path.glob("node*")] == ["node-2"]


def test_AdvertisedAddressLeadsNowhere_ToolsUseTheEndpoints(new_store, holdfast, cleanup, backup):
    closed = cleanup.enter_context(socket.socket())
    closed.bind((HOST, 0))
    store = new_store(1)
    store.new_shard(2, 1, f"--advertise={HOST}:{closed.getsockname()[1]}").start()
    key = filled(store.join()).key_of(2, "key")
    tool = holdfast.having(HOLDFAST_ENDPOINTS=f"{store[1].endpoints},{store[2].endpoints}")
    assert "100 keys" in tool.must("backup", backup)
    assert tool.must("get", key).strip() == DATA[key]


def test_ExportOfEachMastersSlots_FillsARedisCluster(new_store, holdfast, cleanup, backup):
    store = filled(new_store(2).join())
    routing(store).rpush("list", "a", "b")
    do(store[1][1].connect(), "XADD jobs 1-1 a b", "XGROUP CREATE jobs g 0", "XREADGROUP GROUP g me STREAMS jobs >",
       "SELECT 1", "SET other v")
    store.tool.must("backup", backup)
    expect(holdfast.run("export", backup, "--slots=0-99"), 1, "--database")
    redis = cleanup.enter_context(RedisCluster(os.environ.get("REDIS_SERVER", "redis-server"), replicates=False))
    for master, slots in zip(redis.masters, redis.ranges):
        for database in (0, 1):
            commands = holdfast.must("export", backup, f"--slots={slots[0]}-{slots[-1]}", "--database", database,
                                     binary=True)
            subprocess.run(["redis-cli", "-p", str(master.port), "--pipe"], input=commands, check=True)
    do(store[1][1].connect(), "SET other v", "SELECT 1", "FLUSHDB")
    assert "103 keys compared, 0 differences" in store.tool.must("compare", redis.url)
