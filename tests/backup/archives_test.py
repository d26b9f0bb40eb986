"""Tests searching an archive, and point-in-time restores from it."""

import datetime
import json
import re
import shutil
import time
from pathlib import Path

import pytest

from backup.commands import do, shard_option
from backup.load import Load, assert_has_each_once
from harness import wait_until
from harness.marks import WITH_SHARDS, not_in, shapeless, started_with


def write_three_blocks(archive):
    for key in "abc":
        do(archive.shape.connect(), f"SET {key} 1")
        archive.catch_up()


class Archives:
    def test_FlushallUnderLoadAfterKills_IsUndoneToTheEntryBefore(self, tool, shape, archive):
        archive.follow(at=shape.clusters[0][1])
        archive.catch_up()
        with Load(shape) as load:
            for choose_node in (lambda: shape.cluster[1], shape.cluster.leader):
                load.go_on()
                choose_node().kill()
                if shape.cluster.running():
                    load.go_on()
                    archive.catch_up()
                shape.start()
                archive.archiver.kill()
                archive.follow()
            archive.end_moves()
            before = load.acknowledged()
            flusher = shape.cluster.leader_first()[-1]
            flusher.await_answer("FLUSHALL")
            load.go_on()
        assert archive.catch_up() == []

        found = archive.find("--command", "flushall")
        assert re.search(rf'\d\d:\d\d:\d\d\.\d{{3}} \S+  entry \d+  node {flusher.id} #\d+: "FLUSHALL"', found)
        index = re.search(rf"holdfast restore {archive.part} --until (\d+) --id 1", found)[1]
        log = tool.run("log", "archive").stdout.decode()
        earlier = [line for line in log.splitlines() if f"entry {archive.moment_of('')}" not in line]
        logged = re.findall(r'"RPUSH" "(\w+)" "(\d+)"', archive.find("--until", index) + "".join(earlier))
        restored = tool.restored(shape, "archive", "--until", archive.moment_of(index))
        for (_, key), numbers in assert_has_each_once(restored, before).items():
            assert numbers <= {int(number) for name, number in logged if name == key}
        assert "another" in tool.run(*archive.command, code=1).stderr
        archive.stop()
        assert "belongs to cluster" in tool.run(*archive.command[:-1], restored.clusters[0].endpoints, code=1).stderr

    def test_MomentUnderLoad_HasAllThatWasAcknowledgedBefore(self, tool, shape, archive):
        archive.follow()
        archive.catch_up()
        with Load(shape) as load:
            load.go_on()
            shape.await_move()
            before = load.acknowledged()
            load.go_on()
            moment_ms = time.time_ns() // 10**6
            wait_until("the archive has that moment", lambda: archive.end_ms() > moment_ms)
        archive.stop()
        assert_has_each_once(tool.restored(shape, "archive", "--until", moment_ms), before)

    def test_SearchOfTheWholeArchive_GivesAMomentThatIsAccepted(self, tool, archive):
        archive.begin()
        write_three_blocks(archive)
        found = tool.run("log", "archive", "--key", "b").stdout.decode()
        assert archive.keys_at("--until", re.search(r"--until ('[^']+'|\S+)", found)[1].strip("'")) == 1

    def test_CommandsAndKeys_AreFoundInTransactionsAndScripts(self, tool, shape, archive):
        # Search the archives of all shards, and not just that of `shape.cluster`. The requests below span slots or
        # change users, so they are in the log of the home shard.
        archive.part = Path("archive")
        client = shape.connect(db=shape.whole_db)
        known = do(client, "SCRIPT LOAD 'return redis.call(\"FlushAll\")'")
        archive.begin()
        client.must("FUNCTION", "LOAD", "#!lua name=l\n"
                    "redis.register_function('wipe', function() return redis.call('flushall') end)")
        # A transaction or script can't run FLUSHALL on several shards. So connect to the home shard at its shard port,
        # where commands affect only that shard.
        if shape.has_shards:
            home = shape.clusters[0].leader()
            client = home.connect(port=home.ports["shard"], db=shape.whole_db)
        do(client, "SET word flushall", "MULTI", "SET user:1 x", "FLUSHALL", "EXEC", f"EVALSHA {known} 0",
           "FCALL wipe 0", "EVAL 'return redis.call(ARGV[1])' 0 flushall", "EVAL 'return redis.call(\"del\", 1)' 0",
           "MSET a user:1 user:2 b", "ACL SETUSER ann >secret")
        archive.catch_up()
        archive.stop()
        assert archive.requests("--command", "FLUSHALL") == ["MULTI", "EVALSHA", "FCALL", "EVAL"]
        assert archive.requests("--key", "user:1") == ["MULTI"]
        assert archive.requests("--key", "user:*", "--command", "mset,del") == ["MSET"]
        assert archive.requests("--key", "word") == ["SET", "MULTI"]
        assert archive.requests("--command", "acl setuser") == ["|set-user"]
        assert "secret" not in archive.find()
        archive.find("--command", "swapdb", code=1)
        in_node = tool.run("log", shape.clusters[0].leader().data, "--command", "mset", "--json").stdout
        assert json.loads(in_node)["index"] == json.loads(archive.find("--command", "mset", "--json"))["index"]

    def test_Times_GiveTheStateBeforeThemOrNameTheRange(self, tool, shape, archive):
        archive.begin()
        write_three_blocks(archive)
        entry = json.loads(archive.find("--key", "b", "--json"))
        at = datetime.datetime.fromtimestamp(entry["cluster_time_ms"] // 1000, datetime.timezone.utc)
        at += datetime.timedelta(milliseconds=entry["cluster_time_ms"] % 1000)
        local = (at + datetime.timedelta(hours=2)).strftime("%F %T.%f")
        # Choose a time after the last write. The archive will reach it, because its end advances even without writes.
        later = json.loads(archive.find("--key", "c", "--json"))["cluster_time_ms"] + 300
        wait_until("a later time", lambda: archive.end_ms() > later)
        for text in (archive.moment_of(entry["index"]), at.isoformat(), local, f"{at.timestamp():.3f}"):
            assert archive.keys_at("--until", text, env={"TZ": "XYZ-2"}) == 1, text
        assert archive.keys_at("--until", entry["cluster_time_ms"] + 1) == 2
        assert archive.keys_at("--until", later) == 3
        restore = ("restore", "--id=1", "--data=new", *shard_option(shape))
        for folder, outside in (("archive", "1 day ago"), ("archive", "2999-01-01"), (archive.part, 1),
                                (archive.part, entry["index"] + 100)):
            assert "can restore from" in tool.run(*restore, folder, "--until", outside, code=1).stderr
        for wrong in ("soon", ""):
            tool.run(*restore, "archive", "--until", wrong, code=2)
        assert not Path("new").exists()

    def test_ArchiveThatIsCutOffOrDamaged_IsRestoredOnlyIfTheUserSaysSo(self, tool, shape, archive):
        archive.begin()
        write_three_blocks(archive)
        archive.stop()
        last = json.loads(archive.find("--key", "c", "--json"))["index"]
        log = max(archive.part.glob("log-*"))
        whole = log.read_bytes()
        restore = ("restore", "archive", "--id=1", "--data=new", *shard_option(shape))
        for damaged in (whole[:-1], whole[:-1] + bytes([whole[-1] ^ 1])):
            log.write_bytes(damaged)
            assert f"last sound entry is {last - 1}" in tool.run(*restore, code=3).stderr
            assert not Path("new").exists()
            tool.run("verify", "archive", code=3)
            archive.find(code=3)
            assert archive.keys_before(last) == 2
            assert b" 2 keys" in tool.run(*restore, "--stop-at-damage").stdout
            shutil.rmtree("new")
        log.unlink()
        tool.run(*restore, code=3)
        tool.run(*archive.command, code=3)
        log.write_bytes(whole)
        (archive.part / "archive").unlink()
        tool.run(*restore, code=3)
        assert archive.keys_at("--stop-at-damage") == 3

    def test_LogIsCompactedDuringAPause_IsKeptUnlessTheNodeWasRestarted(self, tool, shape, archive):
        def write_much(key):
            for _ in range(5):  # exceeds the 16 MiB of log that a node retains after compaction
                shape.connect().must("SET", key, b"x" * (5 << 20))
            for node in shape.cluster:
                do(node.connect(), f"EXISTS {key}", "RAFT SNAPSHOT")

        archive.begin()
        archive.archiver.suspend()
        write_much("first")
        archive.archiver.resume()
        assert archive.catch_up() == []
        archive.stop()
        for node in shape.cluster:
            node.kill()
            shape.start()
        shape.entry.await_answer("EXISTS", "k")
        write_much("second")
        archive.follow()
        (gap,) = archive.catch_up()
        assert "gap in the archive" in archive.archiver.log()
        assert archive.keys_before(gap["from_index"]) == 1
        assert archive.keys_at() == 2
        assert "gap: " in tool.run("backup", "-", "--data", archive.part, "--until", gap["to_index"], code=1).stderr

    def test_TimePasses_OldFilesGoAndThePromisedOnesStay(self, shape, archive):
        archive.follow("--keep=2s")
        archive.catch_up()
        first = archive.bases()[0]
        with Load(shape):
            wait_until("pruning", lambda: not first.exists())
            archive.stop()
        (span,) = archive.reports()[-1]["ranges"]
        assert span["from_ms"] <= span["to_ms"] - 2000
        archive.keys_before(span["from_index"] + 1)

    @not_in(*WITH_SHARDS, reason="the other shards stop one that is set back")
    @started_with(steady=False)
    @pytest.mark.parametrize("archived", [0, 20])
    def test_ClusterIsSetBackToAnOldFolder_IsRefused(self, tool, shape, archive, cleanup, archived):
        def restart_after(change):
            shape.cluster.kill()
            for node in shape.cluster:
                change(node.data, f"old-{node.port}")
            shape.start()
            shape.entry.await_answer("EXISTS", "k")

        def write(key, entries):
            for _ in range(entries):
                shape.entry.await_answer("INCR", key)

        def set_back(data, old):
            shutil.rmtree(data)
            shutil.move(old, data)

        cleanup.enter_context(shape.at_rest())
        restart_after(shutil.copytree)
        write("a", 20 - archived)
        archive.begin()
        write("a", archived)
        archive.catch_up()
        archive.stop()
        restart_after(set_back)
        for reason in ("lacks entry", "differs"):
            assert reason in tool.run(*archive.command, code=1).stderr
            write("n", 40)

    @shapeless("the server is a Redis")
    def test_ServerWithoutTheCommandOrFolderInUse_IsRefused(self, tool, redis_server):
        server = f"--endpoints={redis_server.address}"
        assert "not the client port" in tool.run("backup", "--follow", "archive", server, code=1).stderr
        assert "is no archive" in tool.run("backup", "--follow", ".", server, code=1).stderr
