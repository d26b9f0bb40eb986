"""Tests backups, restores and imports of stores whose values are in cold files."""

import random
import re
import shutil
from pathlib import Path

import pytest

from backup.commands import do, says
from harness import Cluster, wait_until
from harness.client import encode
from harness.marks import shapeless

pytestmark = shapeless("the tests choose the nodes' memory, and change their files")
EAGER = ("--data-tiering=yes", "--cool-at-once=yes")
SMALL = ("--data-tiering=yes", "--memory-limit=128mb")
DATA_IS_LOST = 5


@pytest.fixture
def new_cluster(holdfast, cleanup):
    def start(*options, size=1, **setup):
        cluster = cleanup.enter_context(Cluster(holdfast, size, options, **setup))
        if "--data-tiering=yes" in options:
            wait_until("data tiering", lambda: all(memory(node, "data_tiering") for node in cluster))
        return cluster

    return start


def memory(node, field):
    return int(node.info("memory").get(field, 0))


def at(cluster):
    return "--endpoints=" + cluster.endpoints


def value_of(key):
    return f"<{key}>" * 40


def fill(cluster):
    """Writes 60 strings and 20 hashes, and makes a snapshot that has stubs at each node."""
    client = cluster.leader().connect()
    client.must_all([("SET", f"s{n}", value_of(f"s{n}")) for n in range(60)])
    client.must_all([("HSET", f"h{n}", "field", value_of(f"h{n}")) for n in range(20)])
    for node in cluster:
        wait_until("cold keys", lambda node=node: memory(node, "cold_keys") >= 40)
        node.await_answer("GET", "missing")  # with --cool-at-once, a read waits until the cooling has ended
        node.await_answer("RAFT", "SNAPSHOT")
    return client


def exported(tool, *words):
    """Returns the exported commands, in an order that does not depend on the tables of a node."""
    return sorted((b"\r\n" + tool.run("export", *words).stdout).rstrip().split(b"\r\n*"))


def cold_files(node):
    return {file: file.read_bytes() for file in node.data.glob("cold/*")}


def cold_keys(node, letter):
    found = re.findall(rb"<(%c\d+)>" % letter, b"".join(cold_files(node).values()))
    return sorted({key.decode() for key in found})


def damage(node, *keys):
    for file, data in cold_files(node).items():
        for key in keys:
            data = data.replace(value_of(key).encode(), value_of(key).upper().encode())
        file.write_bytes(data)


class StoppedNode:
    def test_SnapshotHasStubs_BackupHasAllValuesAndTheFilesStay(self, tool, new_cluster):
        cluster = new_cluster(*EAGER)
        client = fill(cluster)
        client.must_all([("APPEND", f"s{n}", "more") for n in range(20)] + [("HSET", "h1", "a", "b"), "RENAME s30 new"])
        expected = exported(tool, at(cluster))
        cluster.kill()
        files = cold_files(cluster[1])
        tool.run("backup", "saved", "--data", cluster[1].data, "--skip-damaged")
        assert exported(tool, "saved") == expected and cold_files(cluster[1]) == files

    def test_SnapshotHasStubs_ReadersNameTheRightCommand(self, tool, new_cluster):
        cluster = new_cluster(*EAGER)
        fill(cluster)
        snapshot = max(cluster[1].data.glob("snapshot/*.snap"))
        for words in (["verify"], ["export"], ["restore", "--id=1", "--data=new"], ["restore", at(new_cluster())]):
            assert says(tool.run(*words, snapshot, code=1), "backup --data")

    def test_ValueIsDamaged_OnlyTheFlagSavesTheOthers(self, tool, new_cluster):
        cluster = new_cluster(*EAGER)
        fill(cluster)
        expected = exported(tool, at(cluster))
        cluster.kill()
        key = cold_keys(cluster[1], b"s")[0]
        damage(cluster[1], key)
        command = ("backup", "saved", "--data", cluster[1].data)
        assert says(tool.run(*command, code=3), f"'{key}'", "--skip-damaged") and not Path("saved").exists()
        assert says(tool.run(*command, "--skip-damaged", code=DATA_IS_LOST), f"lost the key '{key}'", "79 keys")
        assert exported(tool, "saved") == [one for one in expected if value_of(key).encode() not in one]

    def test_FilesAreDeleted_LostKeysAreNamedAsPlainText(self, tool, new_cluster):
        cluster = new_cluster(*EAGER)
        for db in range(1, 13):
            cluster[1].connect(db=db).must_all([("SET", f"\x1b\n{n}", value_of(n)) for n in range(5)])
        fill(cluster)
        cluster.kill()
        shutil.rmtree(cluster[1].data / "cold")
        done = tool.run("backup", "-", "--data", cluster[1].data, "--skip-damaged", code=DATA_IS_LOST)
        assert "\x1b" not in done.stderr and re.search(r"lost the key '\\x1b\\\w+' in database \d", done.stderr)
        assert tool.keys_in(done.stdout) + done.stderr.count("lost the key") == 140

    def test_LogNeedsDamagedValues_NoPartOfThemIsSaved(self, tool, new_cluster):
        cluster = new_cluster(*EAGER)
        client = fill(cluster)
        appended, replaced, renamed, read, *_ = keys = cold_keys(cluster[1], b"s")[:4]
        changed = cold_keys(cluster[1], b"h")[0]
        do(client, f"APPEND {appended} part", f"APPEND {appended} part", f"HSET {changed} other part",
           f"APPEND {replaced} part", f"SET {replaced} whole",
           "MULTI", f"RENAME {renamed} moved", "GET moved", "SET beside kept", "EXEC",
           f"EVAL \"redis.call('SET', KEYS[2], redis.call('GET', KEYS[1]) or 'none')\" 2 {read} derived",
           "SET last kept")
        cluster.kill()
        damage(cluster[1], *keys, changed)
        command = ("backup", "saved", "--data", cluster[1].data)
        assert says(tool.run(*command, code=3), f"needs the value of the key '{appended}'", "--skip-damaged")
        done = tool.run(*command, "--skip-damaged", code=DATA_IS_LOST)
        assert set(re.findall(r"lost the key '(\w+)'", done.stderr)) == {appended, renamed, read, changed}
        assert says(done, "later results may depend", "wrong values to 'derived'")
        text = tool.run("export", "saved").stdout
        assert b"part" not in text and b"whole" in text and text.count(b"kept") == 2


class RunningStore:
    def test_Backup_IsCompressedAndLeavesTieringOffAtItsTarget(self, tool, new_cluster):
        cluster, target = new_cluster(*EAGER), new_cluster("--data-tiering=no")
        fill(cluster)
        tool.run("backup", "saved", at(cluster))
        assert Path("saved").stat().st_size < memory(cluster[1], "cold_bytes")
        tool.run("restore", "saved", at(target))
        assert exported(tool, at(target)) == exported(tool, at(cluster)) and not memory(target[1], "data_tiering")

    def test_LargeKeysAreCooledBetweenChunks_RestoreDoesNotBlockTheNode(self, tool, new_cluster):
        cluster, target = new_cluster(), new_cluster(*EAGER)
        words = [f"{n:0100}" for n in range(7000)]
        cluster[1].connect().must_all([("HSET", key, *words) for key in range(12)])
        tool.run("backup", "saved", at(cluster))
        tool.run("restore", "saved", at(target))
        assert memory(target[1], "cold_reads") > 0 and memory(target[1], "cold_blocking_reads") == 0
        for key in range(12):
            assert target[1].ask("HMGET", key, *words[::2]) == words[1::2]

    def test_BackupIsRestoredIntoAFolder_ConfigSetEndsTiering(self, tool, new_cluster, holdfast, cleanup):
        cluster, target = new_cluster(*EAGER), cleanup.push(Cluster(holdfast, 1, ["--data-tiering=no"]))
        fill(cluster)
        tool.run("backup", "saved", at(cluster))
        tool.run("restore", "saved", "--id=1", "--data", target[1].data)
        target.start()
        assert memory(target[1], "data_tiering")
        target[1].await_answer("CONFIG", "SET", "data-tiering", "no")
        assert exported(tool, at(target)) == exported(tool, at(cluster)) and not memory(target[1], "data_tiering")


class Disasters:
    def test_MajorityIsLost_SurvivorIsSavedWithItsColdValues(self, tool, new_cluster):
        cluster = new_cluster(*EAGER, "--request-timeout=1s", size=2, steady=False)
        fill(cluster).must_all([("APPEND", f"s{n}", "more") for n in range(20)])
        expected = exported(tool, at(cluster))
        cluster.leader().kill()
        assert says(tool.run("backup", "saved", "--without-quorum", at(cluster)), "without a quorum")
        assert exported(tool, "saved") == expected

    def test_FolderIsDeleted_BackupAndNewSnapshotHaveAllValues(self, tool, new_cluster):
        cluster = new_cluster(*EAGER)
        fill(cluster)
        expected = exported(tool, at(cluster))
        node = cluster[1]
        shutil.rmtree(node.data.rename(node.data.with_suffix(".deleted")))
        node.await_log("That file is a backup")
        tool.run("backup", "saved", at(cluster))
        node.kill()
        assert exported(tool, "saved") == expected == exported(tool, max(node.data.glob("snapshot/*.snap")))


class MoreThanMemory:
    VALUE_BYTES = 64 << 10

    def value(self, number):
        return random.Random(number).randbytes(self.VALUE_BYTES)

    def write(self, cluster, numbers):
        client = cluster[1].connect()
        for number in numbers:
            client.must("SET", number, self.value(number))

    def expect(self, cluster, count):
        client = cluster[1].connect(binary=True)
        assert client.must("DBSIZE") == count
        assert all(client.must("GET", number) == self.value(number) for number in range(count))

    def test_Backup_FitsOnlyIntoAStoreWithTiering(self, tool, new_cluster, faulty, faults, cleanup):
        cluster, target = new_cluster(*SMALL), new_cluster(*SMALL)
        self.write(cluster, range(800))
        tool.run("backup", "saved", at(cluster))
        assert says(tool.run("restore", "saved", at(new_cluster("--memory-limit=128mb")), code=1), "of memory")
        faults["free"] = 100
        cramped = cleanup.enter_context(Cluster(faulty, 1, [*SMALL, "--disk-reserve=0"]))
        wait_until("the node's room", lambda: memory(cramped[1], "tiered_data_bytes_max"))
        assert says(tool.run("restore", "saved", at(cramped), code=1), "smallest disk")
        tool.run("restore", "saved", at(target))
        self.expect(target, 800)

    def test_Import_IsNotRefusedByACacheWithTiering(self, tool, new_cluster):
        cluster = new_cluster(*SMALL, "--maxmemory-policy=allkeys-lru")
        Path("commands").write_bytes(b"".join(encode("SET", number, self.value(number)) for number in range(600)))
        tool.run("import", "commands", at(cluster))
        self.expect(cluster, 600)

    def test_Archive_IsReplayedInTemporaryFiles(self, tool, new_cluster, faulty, faults, cleanup, tmp_path):
        cluster = new_cluster(*SMALL)
        self.write(cluster, range(1000))
        archiver = cleanup.enter_context(cluster.tool.start("backup", "--follow", "archive"))
        archiver.await_log("made a base backup")
        self.write(cluster, range(1000, 2000))
        last = cluster[1].status()["commit_index"]
        wait_until("the archive", lambda: tool.run("log", "archive", "--from", last, code=None).returncode == 0)
        assert archiver.stop() == 0
        command = ("backup", "saved", "--data", "archive")

        faults["free"] = 40
        refused = faulty.run(*command)
        assert refused.returncode == 1 and "has 40 MiB free" in refused.stderr and "TMPDIR" in refused.stderr
        tool.run(*command)
        assert sorted(path.name for path in tmp_path.iterdir()) == ["archive", "saved"]

        target = cleanup.push(Cluster(tool.program, 1, SMALL))
        tool.run("restore", "archive", "--id=1", "--data", target[1].data)
        tool.run("backup", "again", "--data", target[1].data)
        assert tool.keys_in(None, "saved") == tool.keys_in(None, "again") == 2000
        assert not cold_files(target[1])
        target.start()
        self.expect(target, 2000)
