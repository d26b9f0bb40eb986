"""Tests that `holdfast backup` saves a cluster of a later release, and that the readers ask for that release."""

import re
import struct
from pathlib import Path

import pytest

from backup.commands import says
from backup.newer import (NEWER_RULES, NewerStore, grown, join, reply_of, sized, split, split_off_shards,
                          with_newer_rules)
from buckets.chores import fill
from buckets.stand_in import KEY_ID, SECRET, StandIn
from harness import Store, wait_until, wire
from harness.marks import WITH_SHARDS, not_in, shapeless

NOTICE = "were not checked"
ONE_NODE = not_in("follower", *WITH_SHARDS, reason="one node shows it")


@pytest.fixture
def newer(new_shape, cleanup):
    shape = new_shape()
    proxies = cleanup.enter_context(NewerStore(shape))
    shape.start()
    fill(shape, size=4000)
    return proxies


@pytest.fixture
def s3(tool):
    with StandIn() as server:
        tool.program = tool.program.having(AWS_ENDPOINT_URL_S3=server.url, AWS_ACCESS_KEY_ID=KEY_ID,
                                           AWS_SECRET_ACCESS_KEY=SECRET, AWS_SESSION_TOKEN=None)
        yield server


def asks_for_newer_version(tool, *words):
    text = tool.run(*words, code=1).stderr
    return "newer version" in text and "damaged" not in text and "--partial" not in text


def is_counted(shape):
    return all("backup_last_save_time:0\r" not in one.leader().ask("INFO", "persistence") for one in shape.clusters)


def replacing_entries(kind, payload):
    """Returns an edit that makes this the only entry of each reply that has entries."""
    def edit(words, reply):
        if words[:2] != [b"RAFT", b"ENTRIES"] or not any((items := wire.parse(reply))[4:]):
            return reply
        return reply_of([*items[:4], items[4][:8] + bytes([kind]) + sized(payload)])

    return edit


RAISING_RULES = replacing_entries(1, b"\2" + bytes(16) + struct.pack("<BI", 3, NEWER_RULES) + b"\x63new batch")


def test_Backup_HasTheNodesBytesAndIsCounted_ButReadersAskForTheNewerVersion(tool, newer, s3):
    for place, saved in (("file", Path("file").read_bytes), ("-", lambda: done.stdout),
                         ("s3://saved/file", lambda: s3.objects["file"].body)):
        done = tool.run("backup", place, newer.endpoints())
        assert NOTICE in done.stderr and "lacks" not in done.stderr
        assert all(snapshot in saved() for snapshot in newer.sent[-len(newer.shape.clusters):])
    wait_until("the backup is counted", lambda: is_counted(newer.shape))
    for words in (["verify", "file"], ["verify", "s3://saved/file"], ["export", "file"], ["export", newer.endpoints()],
                  ["restore", "file", "--id=1", "--data=new"], ["restore", "file", newer.endpoints()]):
        assert asks_for_newer_version(tool, *words), words


@pytest.mark.parametrize("place", ["archive", "s3://saved/archive"])
def test_Archive_GetsItsBaseBackups(tool, newer, s3, place):
    with tool.program.start("backup", "--follow", place, newer.endpoints()) as archiver:
        wait_until("the base backups are counted", lambda: is_counted(newer.shape))
        assert archiver.stop() == 0 and NOTICE in archiver.log()
    assert asks_for_newer_version(tool, "verify", place)
    assert asks_for_newer_version(tool, "restore", place, "--id=1", "--data=new")


@shapeless("it adds a shard")
def test_ShardIsAdded_ArchiverFetchesTheBaseThatItCannotReplay(tool, holdfast, cleanup):
    store = cleanup.push(Store(holdfast, (1, 1)))
    store.entry = store[1][1]
    newer = cleanup.enter_context(NewerStore(store))
    newer.edit = RAISING_RULES
    store.start()
    with holdfast.start("backup", "--follow", "archive", newer.endpoints()) as archiver:
        archiver.await_log("made a base backup")
        store.join("--no-rebalance")
        archiver.await_log("shard 2: made a base backup")
        assert archiver.stop() == 0


def test_ContainerIsUnknown_EachKindOfBackupIsRefused(tool, newer, s3):
    newer.rewrite = lambda header, chunks: grown(header[:8] + b"\x63" + header[9:], chunks)
    for words in (["file"], ["-"], ["s3://saved/file"], ["--follow", "archive"]):
        assert asks_for_newer_version(tool, "backup", *words, newer.endpoints()), words
    assert not Path("file").exists() and not s3.objects and not is_counted(newer.shape)


@pytest.mark.parametrize("field", [bytes(4), b"new field"], ids=["empty", "text"])
def test_FieldStandsBeforeTheShards_OnlyAStoreWithoutShardsIsSaved(tool, newer, field):
    def rewrite(header, chunks):
        front, shards = split_off_shards(with_newer_rules(chunks[0]))
        return join(header, [front + field + sized(shards), *chunks[1:]])

    newer.rewrite = rewrite
    if newer.shape.has_shards:
        assert asks_for_newer_version(tool, "backup", "file", newer.endpoints())
    else:
        assert says(tool.run("backup", "file", newer.endpoints()), NOTICE, "100 keys")


@not_in("single", "moving", reason="a majority is lost")
def test_MajorityIsLost_SurvivorIsSavedOnlyIfItHasAppliedItsLog(tool, new_shape, cleanup):
    shape = new_shape("--request-timeout=1s", steady=False, password="sesame")
    newer = cleanup.enter_context(NewerStore(shape))
    shape.start()
    leader, other, survivor = shape.cluster.leader_first()
    shape.entry = survivor
    leader.await_answer("SET", "k", "before the loss")
    other.kill()
    survivor.await_answer("GET", "k")
    leader.kill()
    words = ("backup", "file", "--force", "--without-quorum", "--password=sesame", newer.endpoints())

    def report_unapplied(entries):
        def edit(words, reply):
            if words != [b"RAFT", b"STATUS"]:
                return RAISING_RULES(words, reply)
            status = survivor.status()
            return reply.replace(b"last_index\r\n:%d\r" % status["last_index"],
                                 b"last_index\r\n:%d\r" % (status["applied_index"] + entries))

        newer.edit = edit

    report_unapplied(entries=1)
    assert asks_for_newer_version(tool, *words) and not Path("file").exists()
    report_unapplied(entries=0)
    assert says(tool.run(*words), NOTICE, "may lack the last writes")
    saved = Path("file").read_bytes()
    assert b"before the loss" in b"".join(split(saved[saved.index(b"HOLDSNAP"):])[1])


@ONE_NODE
class OneNode:
    def test_ChunksHaveANewerVersion_BackupNeedsOnlyTheFirstFields(self, tool, newer):
        newer.rewrite = lambda header, chunks: join(header, [b"\x63" + chunk[1:50] for chunk in chunks])
        assert says(tool.run("backup", "file", newer.endpoints()), NOTICE, "100 keys")
        newer.rewrite = lambda header, chunks: join(header, [b"\x63" * 100])
        assert asks_for_newer_version(tool, "backup", "other", newer.endpoints())

    @pytest.mark.parametrize("at", [200_000, -1])
    def test_ByteIsFlipped_NothingIsSaved(self, tool, newer, s3, at):
        def rewrite(header, chunks):
            snapshot = bytearray(grown(header, chunks))
            snapshot[at] ^= 1
            return bytes(snapshot)

        newer.rewrite = rewrite
        for place in ("file", "s3://saved/file"):
            assert says(tool.run("backup", place, newer.endpoints(), code=1), "damaged")
        assert not Path("file").exists() and not s3.objects and not is_counted(newer.shape)

    def test_SnapshotIsTooLargeForAnUpload_NoPartIsSent(self, tool, newer, s3):
        def enlarge(words, reply):
            return reply.replace(b":%d\r" % len(newer.sent[-1]), b":%d\r" % (6 << 40)) if b"FETCH" in words else reply

        newer.edit = enlarge
        assert says(tool.run("backup", "s3://saved/file", newer.endpoints(), code=1), "an upload takes at most")
        assert s3.count("begin") == 0

    def test_RulesAreRaisedAfterTheBaseBackup_ArchiverGoesOnAndVerifySaysSo(self, tool, newer):
        newer.rewrite = join
        with tool.program.start("backup", "--follow", "archive", newer.endpoints()) as archiver:
            archiver.await_log("made a base backup")
            # The archiver may still be comparing the base's last entry with the node's.
            last = re.search(r"up to entry (\d+)", archiver.log())[1].encode()
            newer.edit = lambda words, reply: reply if words[2:3] == [last] else RAISING_RULES(words, reply)
            newer.shape.connect().must("SET", "k", "v")
            assert archiver.stop() == 0
        assert asks_for_newer_version(tool, "verify", "archive")
        assert asks_for_newer_version(tool, "restore", "archive", "--id=1", "--data=new")

    @pytest.mark.parametrize("kind", [1, 99])
    def test_EntryHasAnUnknownFormat_ArchiverRefuses(self, tool, newer, kind):
        newer.edit = replacing_entries(kind, b"\x63" * 20)
        assert asks_for_newer_version(tool, "backup", "--follow", "archive", newer.endpoints())


@shapeless("no server runs")
def test_ShardsAreJoinedInANewerFormat_FileIsNotCalledDamaged(tool):
    Path("file").write_bytes(b"HFSHARD2" + bytes(range(200)))
    assert asks_for_newer_version(tool, "verify", "file")
