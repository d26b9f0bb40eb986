"""Tests that an archive keeps a store's history across FLUSHALL, and while shards are added, removed or replaced."""

import json
import re
import shutil

import pytest

from harness import wait_until
from harness.marks import shapeless
from shards.reaching import contents, direct, plain, routing

pytestmark = shapeless("the tests add, remove and replace shards")

DATA = {f"key{n}": "v" for n in range(100)}


class Archive:
    def __init__(self, store, folder):
        self.store, self.folder, self.program = store, folder, store.program

    def follow(self, tool=None):
        self.archiver = self.store.enter_context((tool or self.store.tool).start("backup", "--follow", self.folder))
        self.catch_up()

    def report(self):
        return json.loads(self.program.run("verify", self.folder, "--json").stdout or "null")

    def catch_up(self):
        """Waits until the archive has reached the current time of every shard, and returns that time."""
        times = [direct(shard).time() for shard in self.store]
        now_ms = max(seconds * 1000 + micros // 1000 for seconds, micros in times) + 1

        def has_it():
            assert self.archiver.is_running(), self.archiver.log()
            report = self.report()
            return report and report["ranges"][-1]["to_ms"] > now_ms and report["ranges"][-1]["to_ms"]

        return wait_until("the archive has the present", has_it)

    def moments(self, *search):
        self.catch_up()
        return re.findall(r"restore \S+ --until (\S+)", self.program.must("log", self.folder, *search))

    def save(self, *options):
        return self.program.run("backup", f"{self.folder}.backup", "--force", "--data", self.folder, *options)

    def keys_at(self, until=None, *options):
        done = self.save(*([f"--until={until}"] if until else []), *options)
        assert done.returncode == 0, done.stderr
        return int(re.search(r"exported (\d+)", self.program.run("export", f"{self.folder}.backup").stderr)[1])


@pytest.fixture
def store(new_store):
    made = new_store(2).join()
    routing(made).mset_nonatomic(DATA)
    return made


@pytest.fixture
def archive(store, tmp_path):
    made = Archive(store, tmp_path / "archive")
    made.follow()
    return made


def test_OneShardIsFlushedLate_EachPrintedMomentHasAllKeys(store, archive):
    client = store[2][1].connect()
    client.must("DBSIZE")
    store[1][1].suspend()
    client.send("FLUSHALL")
    wait_until("shard 2 is flushed", lambda: direct(store[2]).dbsize() == 0)
    store[1][1].resume()
    assert client.read() == "OK"
    moments = archive.moments("--command=flushall")
    assert {moment[:2] for moment in moments} == {"1/", "2/"}
    assert {archive.keys_at(moment) for moment in moments} == {100}
    store.tool.must("restore", archive.folder, "--until", moments[-1])
    assert contents(store) == DATA
    archive.catch_up()
    assert archive.keys_at() == 100


def test_EachMasterIsFlushed_TheEntriesAreMatchedAndAMomentBetweenThemIsWarnedOf(store, archive):
    direct(store[2]).flushall()
    between = archive.catch_up()
    direct(store[1]).flushall()
    first, last = archive.moments("--command=flushall")
    assert archive.keys_at(first) == archive.keys_at(last) == 100
    assert f"entry {first} of" in archive.save("--until", last).stderr
    assert f"use --until {first}" in archive.save("--until", between - 1).stderr


@pytest.mark.parametrize("database", [0, 1])
def test_IndexIsDroppedWithItsDocuments_EachPrintedMomentHasThemAll(store, archive, database):
    client = store[2][1].connect()
    client.must("SELECT", database)
    client.must("FT.CREATE", "docs", "PREFIX", 1, "doc:", "SCHEMA", "n", "NUMERIC")
    documents = 1200  # so many that FT.DROPINDEX DD deletes them in several batches
    for n in range(documents):
        client.send("HSET", f"doc:{n}", "n", n)
    assert [client.read() for _ in range(documents)] == [1] * documents
    archive.catch_up()
    client.must("FT.DROPINDEX", "docs", "DD")
    moments = archive.moments("--command=ft.dropindex")
    assert len(moments) > 2
    moments.append(archive.moments("--key=doc:1199")[-1])
    assert {archive.keys_at(moment) for moment in set(moments)} == {len(DATA) + documents}
    assert archive.keys_at() == len(DATA)


def test_FileIsImported_ASearchForAnotherKeyDoesNotFindIt(store, archive, tmp_path):
    commands = tmp_path / "commands.txt"
    commands.write_text("".join(f"SET imported{n} v\n" for n in range(50)))
    store.tool.must("import", commands)
    plain(store[1]).set("wanted", "v")
    assert len(archive.moments("--key=wanted")) == 1


def test_KeysOfTwoShardsAreDeleted_TheSearchHasBothInTheirOrder(store, archive):
    for number in (2, 1):
        direct(store[number]).delete(store.key_of(number, "key"))
        archive.catch_up()
    moments = archive.moments("--command=del")
    assert [archive.keys_at(moment) for moment in moments] == [100, 99]
    assert archive.moments("--command=del", "--shard=1") == moments[1:]
    assert archive.moments("--command=del", "--from", moments[1]) == moments[1:]


@pytest.mark.parametrize("pauses", [False, True])
def test_StoreGrowsAndShrinks_ThereIsNoGap(new_store, tmp_path, pauses):
    store = new_store(1)
    plain(store[1]).mset(DATA)
    archive = Archive(store, tmp_path / "archive")
    archive.follow()
    plain(store[1]).set("key0", "again")
    moments = archive.moments("--key=key0")
    if pauses:
        assert archive.archiver.stop() == 0
    store.new_shard(2).start()
    store.join("--force")
    if pauses:
        archive.follow()
    archive.catch_up()
    store.tool.must("shard", "remove", 2)
    del store.shards[2]
    for command in ("|move-release", "|move-done"):
        found = archive.moments("--command", command)
        moments += [found[0], found[-1]]
    assert archive.report()["gaps"] == []
    assert {archive.keys_at(moment) for moment in (*moments, None)} == {100}


def test_ArchiverNeverReachesANewShard_ThatShardWarnsToo(new_store, tmp_path):
    def statuses():
        return {shard[1].info("persistence")["archive_status"] for shard in store}

    store = new_store(1)
    archive = Archive(store, tmp_path / "archive")
    archive.follow()
    archive.archiver.suspend()
    store.new_shard(2).start()
    store.join("--force")
    for shard in store:
        shard[1].ask("CONFIG", "SET", "archive-max-lag", 3)
    wait_until("the warnings", lambda: statuses() == {"failing"})
    archive.archiver.resume()
    wait_until("health", lambda: statuses() == {"ok"})


@pytest.mark.parametrize("lost", [1, 2])
def test_ShardIsReplaced_EarlierMomentsStayAndTheGapIsNamed(store, archive, holdfast, lost):
    keys = [store.key_of(lost, prefix) for prefix in ("before", "after")]
    other = store[3 - lost]
    direct(store[lost]).set(keys[0], "v")
    (before,) = archive.moments("--key", keys[0])
    store[lost].kill()
    spare = store.new_shard(lost)
    holdfast.must("restore", archive.folder, "--shard", lost, "--id=1", "--data", spare[1].data)
    spare.start()
    wait_until("the replacement", lambda: other.tool.run("shard", "replace", spare.endpoints).returncode == 0)
    archive.catch_up()
    assert archive.archiver.stop() == 0
    archive.follow(spare.tool)
    other[1].await_answer("SET", keys[1], "v")
    after = archive.moments("--key", keys[1])[0]
    assert [archive.keys_at(moment) for moment in (before, after, None)] == [100, 101, 102]
    (gap,) = archive.report()["gaps"]
    assert gap["shards"] == [lost]
    refused = archive.save("--until", gap["to_ms"])
    assert refused.returncode == 1 and f"gap: the archive lacks shard {lost}" in refused.stderr
    assert archive.keys_at(gap["to_ms"], "--stop-at-damage") == 101


@pytest.mark.parametrize("renewed", [1, 2])
def test_AllNodesOfAShardAreReplacedUnseen_TheMapLeadsToTheNewOnes(store, archive, renewed):
    shard, other = store[renewed], store[3 - renewed]
    archive.archiver.suspend()
    old, new = shard[1], shard.add()
    new.start()
    wait_until("a second voter", lambda: len(new.status().get("voters", [])) == 2)
    shard.tool_at(new).must("member", "remove", 1)
    shard.forget(old)
    wait_until("the map has the new node", lambda: new.address in other.tool.must("shard", "status", "--json"))
    new.await_answer("SET", store.key_of(renewed, "late"), "v")
    archive.archiver.resume()
    archive.catch_up()
    assert archive.keys_at() == 101


def test_OtherClustersHaveTheAddressesOfAllShards_TheArchiverEnds(store, archive):
    for shard in store:
        shard[1].wipe()
    for shard in store:
        shard.launch()
    assert "needs a new archive" in archive.archiver.finish(1)


class ShardIsPutBack:
    @pytest.fixture(autouse=True)
    def stopped(self, store, archive, tmp_path):
        node = store[2][1]
        store[2].kill()
        shutil.copytree(node.data, tmp_path / "old")
        store[2].start()
        tag = store.key_of(2)
        for number in range(50):
            node.await_answer("SET", f"{{{tag}}}{number}", "v")
        self.before = archive.catch_up()
        wait_until("shard 1 has heard of the writes", lambda: sum(
            row["keys"] for row in json.loads(store.tool.must("shard", "status", "--json"))) == 150)
        node.wipe()
        shutil.move(tmp_path / "old", node.data)
        node.start()
        node.await_log("shard replace")

    def accept_loss(self, store):
        store.tool.must("shard", "replace", store[2].endpoints, "--accept-loss")

    def expect_both_histories(self, archive):
        archive.catch_up()
        assert [archive.keys_at(self.before), archive.keys_at()] == [150, 100]

    def test_ItGoesOn_TheArchiveHasBothOfItsHistories(self, store, archive):
        self.accept_loss(store)
        self.expect_both_histories(archive)

    def test_ItGoesOnAndShardOneDies_ItsNewLogIsArchivedMeanwhile(self, store, archive):
        archive.archiver.suspend()
        self.accept_loss(store)
        store[1].kill()
        archive.archiver.resume()
        archive.archiver.await_log("shard 2 has a new log")
        store[1].start()
        self.expect_both_histories(archive)
