"""Tests the `holdfast` command-line tools on a sharded store."""

import json
import os
import re
import shutil
import subprocess
import urllib.request

import pytest

from harness import HOST, Cluster, ask, free_ports, wait_until
from harness.marks import shapeless
from shards.reaching import contents, direct, plain, routing

pytestmark = shapeless("the tests need keys at each shard, or start the shards in their own way")

DATA = {f"key{n}": f"value {n}" for n in range(300)}


@pytest.fixture
def store(store):
    routing(store).mset_nonatomic(DATA)
    return store


@pytest.fixture
def client(store):
    return routing(store)


class Backups:
    def test_Backup_RestoresAllShardsBesideTheOldStore(self, new_store, store, client, holdfast, tmp_path):
        file = tmp_path / "store.backup"
        plain(store[2]).execute_command("ACL", "SETUSER", "ann", "on", ">secret", "~*", "+@all")
        assert "300 keys" in store[2].tool.must("backup", file)
        parts = json.loads(holdfast.must("verify", "--json", "-", input=file.read_bytes(), binary=True))
        assert [part["shard"] for part in parts["shards"]] == [1, 2, 3]
        client.set("later", "v")

        restored = new_store(restore=[file])
        assert "another shard 2" in store.tool.run("shard", "add", restored[2].endpoints).stderr
        empty = new_store(2)
        assert "lacks the data" in restored.tool.run("shard", "add", empty[2].endpoints).stderr
        assert contents(restored.join()) == DATA
        assert direct(restored[3], username="ann", password="secret").ping()
        routing(restored).mset_nonatomic({key: "new" for key in DATA})
        assert contents(store) == {**DATA, "later": "v"}

    def test_PartOfABackup_IsNotTakenForTheWhole(self, store, holdfast, tmp_path):
        file, cut = tmp_path / "store.backup", tmp_path / "cut"
        store.tool.must("backup", file)
        whole = file.read_bytes()
        for size in (whole.rindex(b"HFSHARD1"), len(whole) - 1, 20):
            cut.write_bytes(whole[:size])
            assert holdfast.run("verify", cut).returncode == 3
            assert holdfast.run("restore", cut, "--shard=3", "--id=1", "--data", tmp_path / "node").returncode == 3
        assert "no shard 4" in holdfast.run("restore", file, "--shard=4", "--id=1", "--data", tmp_path / "node").stderr
        assert not (tmp_path / "node").exists()

    def test_Archive_RestoresOneMomentOfAllShards(self, new_store, store, client, holdfast, tmp_path, cleanup):
        archive = tmp_path / "archive"
        archiver = cleanup.enter_context(store.tool.start("backup", "--follow", archive))
        wait_until("a base backup of each shard", lambda: len(list(archive.rglob("base-*.backup"))) >= 3)
        client.mset_nonatomic({key: "second" for key in DATA})

        def now_ms(shard):
            seconds, micros = plain(shard).eval("return redis.call('time')", 0)
            return int(seconds) * 1000 + int(micros) // 1000

        moment = max(map(now_ms, store)) + 2
        wait_until("the moment has passed", lambda: min(map(now_ms, store)) > moment)
        client.flushall()
        client.set("last", "v")
        assert archiver.stop() == 0

        assert holdfast.must("verify", archive).count("undamaged") == 3
        restored = new_store(restore=[archive, "--until", f"@{moment}"])
        assert contents(restored.join()) == {key: "second" for key in DATA}
        holdfast.must("backup", tmp_path / "end.backup", "--data", archive)
        restored = new_store(restore=[tmp_path / "end.backup"])
        assert contents(restored.join()) == {"last": "v"}
        refused = holdfast.run("restore", archive, "--shard=2", "--until=7", "--id=1", "--data", tmp_path / "node")
        assert "SHARD/INDEX" in refused.stderr
        shutil.rmtree(archive / "shard-3")
        assert holdfast.run("verify", archive).returncode == 3


class Moving:
    def test_ExportImportAndCompare_CoverAllShards(self, new_store, store, client, holdfast, tmp_path, cleanup):
        plain(store[1], db=2).rpush("list", "a", "b")
        client.set("lock", "v", ex=1000)
        other, single = new_store(2).join(), cleanup.enter_context(Cluster(holdfast, 1))
        store[3].tool.must("export", "--output", tmp_path / "commands")
        single.tool.must("import", tmp_path / "commands")
        assert plain(single).dbsize() == 301
        store.tool.must("export", "--format=rdb", "--output", tmp_path / "dump.rdb")
        for file in ("commands", "dump.rdb"):
            routing(other).flushall()
            other[2].tool.must("import", tmp_path / file)
            assert contents(other) == {**DATA, "lock": "v"}
            assert plain(other[1], db=2).lrange("list", 0, -1) == ["a", "b"]
            assert routing(other).ttl("lock") <= 1000

        source = single[1].url
        assert "302 keys compared, 0 differences" in other.tool.must("compare", source)
        routing(other).mset_nonatomic({other.key_of(2, "key"): "changed", other.key_of(2, "extra"): "v"})
        assert "2 differences" in other.tool.run("compare", source).stdout

    def test_Import_SendsEachCommandToItsShards(self, store):
        store.tool.must("import", "-", input="FLUSHALL\nMSET a 1 b 2 c 3 d 4\nMULTI\nINCR a\nINCR b\nEXEC\nDEL c d\n")
        assert contents(store) == {"a": "2", "b": "3"}

    def test_Watch_NeedsAHashTag(self, store, client, cleanup):
        assert "hash tag" in store.tool.run("watch", "key").stderr
        prefix = f"{{{store.key_of(3)}}}:"
        client.set(prefix + "a", "1")
        watch = cleanup.enter_context(store.tool.start("watch", prefix, stdout=subprocess.PIPE, text=True)).popen
        assert [watch.stdout.readline() for _ in range(2)] == [f'state {prefix}a "1"\n', "ready\n"]
        client.set(prefix + "b", "2")
        assert watch.stdout.readline() == f'set {prefix}b "2"\n'


class Watching:
    def fetch(self, store, path):
        with urllib.request.urlopen(f"http://{HOST}:{store[1][1].ports['http']}/{path}", timeout=60) as page:
            return page.read().decode()

    def test_ShardThatIsDown_ShowsEverywhereButInReadiness(self, store, tmp_path):
        wait_until("all shards are up", lambda: 'holdfast_shard_up{shard="1",of="3"} 1' in self.fetch(store, "metrics"))
        assert re.search("^Shard 1: .*\nShard 2: .*\nShard 3: ", store[2].tool.run("doctor").stdout)
        assert re.search(r"(?m)^3 +546[12] +1 of 1", store.tool.must("status"))
        store[3].kill()
        wait_until("the check fails", lambda: "shard_down" in self.fetch(store, "status"))
        assert 'holdfast_shard_up{shard="1",of="3"} 0' in self.fetch(store, "metrics")
        self.fetch(store, "readyz")
        diagnosis = store.tool.run("doctor")
        assert diagnosis.returncode == 1
        assert "Shard 3 is down" in diagnosis.stdout
        assert store.tool.run("status").returncode == 1
        assert "shard 3" in store.tool.run("backup", tmp_path / "store.backup").stderr
        assert os.listdir(tmp_path) == []


class Starting:
    def test_Local_StartsTheSameShardsAgain(self, holdfast, tmp_path):
        for options, words in ((["--shards=2"], ["put", "key", "v"]), ([], ["get", "key"])):
            local = holdfast.start("local", "--data", tmp_path, "--port=0", *options)
            try:
                local.await_log("ENDPOINTS=")
                assert "with 2 shards" in re.search(".*is ready.*", local.log())[0]
                output = holdfast.must(*words, "--endpoints", re.search(r"ENDPOINTS=(\S+)", local.log())[1])
            finally:
                local.stop()
        assert output.strip() == "v"

    def test_Instance_ShiftsThePortsAndTheFolder(self, holdfast, tmp_path, cleanup):
        client, peer, shard = free_ports(3)
        (tmp_path / "holdfast.toml").write_text(
            f'data = "{tmp_path}/data"\nlisten = "{HOST}:{client - 20}"\npeer-listen = "{HOST}:{peer - 20}"\n'
            f'shard-listen = "{HOST}:{shard - 20}"\n')
        cleanup.enter_context(holdfast.start("server", "--config", tmp_path / "holdfast.toml", "--instance=3"))
        wait_until("it answers",
                   lambda: holdfast.run("shard", "status", f"--endpoints={HOST}:{client}").returncode == 0)
        assert "shard 3 serves no data" in ask(shard, "GET", "k")
        assert sorted(os.listdir(tmp_path)) == ["data-3", "holdfast.toml"]
