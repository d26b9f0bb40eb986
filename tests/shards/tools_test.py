"""The tools on a store with shards."""

import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest
import urllib.request

import redis

import store as stores
from cluster import HOST, Cluster, ask, free_ports, wait_until
from store import Store, run, succeeded

DATA = {f"key{n}": f"value {n}" for n in range(300)}


class WithData(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.store = self.enterContext(Store()).join()
        self.client = self.store.client()
        self.client.mset_nonatomic(DATA)

    def start(self, *arguments, **options):
        process = subprocess.Popen([stores.binary, *map(str, arguments), "--endpoints", self.store[1].address()],
                                   text=True, **options)
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process


class Backups(WithData):
    def test_Backup_RestoresAllShardsBesideTheOldStore(self):
        file = self.folder / "store.backup"
        self.store[2].plain().execute_command("ACL", "SETUSER", "ann", "on", ">secret", "~*", "+@all")
        self.assertIn("300 keys", self.store.must("backup", file, at=2))
        parts = json.loads(succeeded(run("verify", "--json", "-", stdin=file.read_bytes().decode("latin-1"))))
        self.assertEqual([part["shard"] for part in parts["shards"]], [1, 2, 3])
        self.client.set("later", "v")

        restored = self.enterContext(Store(restore=[file]))
        self.assertIn("another shard 2", self.store.tool("shard", "add", restored[2].address()).stderr)
        empty = self.enterContext(Store(2))
        self.assertIn("lacks the data", restored.tool("shard", "add", empty[2].address()).stderr)
        self.assertEqual(restored.join().contents(), DATA)
        self.assertTrue(restored[3].direct(username="ann", password="secret").ping())
        restored.client().mset_nonatomic({key: "new" for key in DATA})
        self.assertEqual(self.store.contents(), {**DATA, "later": "v"})

    def test_PartOfABackup_IsNotTakenForTheWhole(self):
        file, cut = self.folder / "store.backup", self.folder / "cut"
        self.store.must("backup", file)
        whole = file.read_bytes()
        for size in (whole.rindex(b"HFSHARD1"), len(whole) - 1, 20):
            cut.write_bytes(whole[:size])
            self.assertEqual(run("verify", cut).returncode, 3)
            self.assertEqual(run("restore", cut, "--shard=3", "--id=1", "--data", self.folder / "node").returncode, 3)
        self.assertIn("--shard", run("restore", file, "--id=1", "--data", self.folder / "node").stderr)
        self.assertIn("no shard 4", run("restore", file, "--shard=4", "--id=1", "--data", self.folder / "node").stderr)
        self.assertFalse((self.folder / "node").exists())

    def test_Archive_RestoresOneMomentOfAllShards(self):
        archive = self.folder / "archive"
        archiver = self.start("backup", "--follow", archive, stderr=subprocess.DEVNULL)
        wait_until("a base backup of each shard", lambda: len(list(archive.rglob("base-*.backup"))) >= 3)
        self.client.mset_nonatomic({key: "second" for key in DATA})

        def now_ms(shard):
            seconds, micros = shard.plain().eval("return redis.call('time')", 0)
            return int(seconds) * 1000 + int(micros) // 1000

        moment = max(map(now_ms, self.store.shards.values())) + 2
        wait_until("the moment has passed", lambda: min(map(now_ms, self.store.shards.values())) > moment)
        self.client.flushall()
        self.client.set("last", "v")
        archiver.send_signal(signal.SIGTERM)
        self.assertEqual(archiver.wait(), 0)

        self.assertEqual(succeeded(run("verify", archive)).count("undamaged"), 3)
        with Store(restore=[archive, "--until", f"@{moment}"]) as restored:
            self.assertEqual(restored.join().contents(), {key: "second" for key in DATA})
        succeeded(run("backup", self.folder / "end.backup", "--data", archive))
        with Store(restore=[self.folder / "end.backup"]) as restored:
            self.assertEqual(restored.join().contents(), {"last": "v"})
        self.assertIn("SHARD/INDEX", run("restore", archive, "--shard=2", "--until=7", "--id=1",
                                         "--data", self.folder / "node").stderr)
        shutil.rmtree(archive / "shard-3")
        self.assertEqual(run("verify", archive).returncode, 3)


class Moving(WithData):
    def test_ExportImportAndCompare_CoverAllShards(self):
        self.store[1].plain(db=2).rpush("list", "a", "b")
        self.client.set("lock", "v", ex=1000)
        other, single = self.enterContext(Store(2)).join(), self.enterContext(Cluster(stores.binary, 1))
        self.store.must("export", "--output", self.folder / "commands", at=3)
        succeeded(run("import", self.folder / "commands", "--endpoints", f"{HOST}:{single.ports[1]}"))
        self.assertEqual(redis.Redis(HOST, single.ports[1]).dbsize(), 301)
        self.store.must("export", "--format=rdb", "--output", self.folder / "dump.rdb")
        for file in ("commands", "dump.rdb"):
            other.client().flushall()
            other.must("import", self.folder / file, at=2)
            self.assertEqual(other.contents(), {**DATA, "lock": "v"})
            self.assertEqual(other[1].plain(db=2).lrange("list", 0, -1), ["a", "b"])
            self.assertLessEqual(other.client().ttl("lock"), 1000)

        source = f"redis://{HOST}:{single.ports[1]}"
        self.assertIn("302 keys compared, 0 differences", other.must("compare", source))
        other.client().mset_nonatomic({other.key_of(2, "key"): "changed", other.key_of(2, "extra"): "v"})
        self.assertIn("2 differences", other.tool("compare", source).stdout)

    def test_Import_SendsEachCommandToItsShards(self):
        self.store.must("import", "-", stdin="FLUSHALL\nMSET a 1 b 2 c 3 d 4\nMULTI\nINCR a\nINCR b\nEXEC\nDEL c d\n")
        self.assertEqual(self.store.contents(), {"a": "2", "b": "3"})

    def test_Watch_NeedsAHashTag(self):
        self.assertIn("hash tag", self.store.tool("watch", "key").stderr)
        prefix = f"{{{self.store.key_of(3)}}}:"
        self.client.set(prefix + "a", "1")
        watch = self.start("watch", prefix, stdout=subprocess.PIPE)
        self.assertEqual([watch.stdout.readline() for _ in range(2)], [f'state {prefix}a "1"\n', "ready\n"])
        self.client.set(prefix + "b", "2")
        self.assertEqual(watch.stdout.readline(), f'set {prefix}b "2"\n')


class Watching(WithData):
    def fetch(self, path):
        with urllib.request.urlopen(f"http://{HOST}:{self.store[1].http_ports[1]}/{path}", timeout=60) as page:
            return page.read().decode()

    def test_ShardThatIsDown_ShowsEverywhereButInReadiness(self):
        wait_until("all shards are up", lambda: 'holdfast_shard_up{shard="1",of="3"} 1' in self.fetch("metrics"))
        self.assertRegex(self.store.tool("doctor", at=2).stdout, "^Shard 1: .*\nShard 2: .*\nShard 3: ")
        self.assertRegex(self.store.must("status"), r"(?m)^3 +546[12] +1 of 1")
        self.store[3].kill_all()
        wait_until("the check fails", lambda: "shard_down" in self.fetch("status"))
        self.assertIn('holdfast_shard_up{shard="1",of="3"} 0', self.fetch("metrics"))
        self.fetch("readyz")
        diagnosis = self.store.tool("doctor")
        self.assertEqual(diagnosis.returncode, 1)
        self.assertIn("Shard 3 is down", diagnosis.stdout)
        self.assertEqual(self.store.tool("status").returncode, 1)
        self.assertIn("shard 3", self.store.tool("backup", self.folder / "store.backup").stderr)
        self.assertEqual(os.listdir(self.folder), [])


class Starting(unittest.TestCase):
    def test_Local_StartsTheSameShardsAgain(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        for options, words in ((["--shards=2"], ["put", "key", "v"]), ([], ["get", "key"])):
            with subprocess.Popen([stores.binary, "local", "--data", folder, "--port=0", *options], text=True,
                                  stdout=subprocess.PIPE) as local:
                try:
                    lines = iter(local.stdout.readline, "")
                    self.assertIn("with 2 shards", next(line for line in lines if "is ready" in line))
                    endpoints = next(line for line in lines if "ENDPOINTS=" in line).split("=")[1].strip()
                    output = succeeded(run(*words, "--endpoints", endpoints))
                finally:
                    local.terminate()
                    local.communicate()
        self.assertEqual(output.strip(), "v")

    def test_Instance_ShiftsThePortsAndTheFolder(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        client, peer, shard = free_ports(3)
        (folder / "holdfast.toml").write_text(
            f'data = "{folder}/data"\nlisten = "{HOST}:{client - 20}"\npeer-listen = "{HOST}:{peer - 20}"\n'
            f'shard-listen = "{HOST}:{shard - 20}"\n')
        server = self.enterContext(subprocess.Popen(
            [stores.binary, "server", "--config", folder / "holdfast.toml", "--instance=3"], stderr=subprocess.DEVNULL))
        self.addCleanup(server.kill)
        wait_until("it answers", lambda: run("shard", "status", "--endpoints", f"{HOST}:{client}").returncode == 0)
        self.assertIn(b"shard 3 serves no data", ask(shard, "GET", "k"))
        self.assertEqual(sorted(os.listdir(folder)), ["data-3", "holdfast.toml"])
