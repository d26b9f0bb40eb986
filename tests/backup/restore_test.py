"""Tests that a restored store has everything that was acknowledged before the backup."""

import json
import os
from pathlib import Path

import pytest

from admin.chores import await_equal_replicas
from backup.commands import do, endpoints, kill, shard_option
from backup.load import Load, assert_has_each_once


class Restores:
    def test_UnderLoad_NewStoreHasAllThatWasAcknowledgedBefore(self, tool, shape):
        client = shape.connect()
        # Pause slot moves, because a session that is opened during a move is not valid for the moving slots.
        with shape.at_rest():
            session = do(client, "SESSION OPEN")
        with Load(shape) as load:
            load.go_on()
            assert do(client, f"ONCE {session} 1 INCR visits") == 1
            shape.await_move()
            do(client, "SET last 'before the backup'")
            before = load.acknowledged()
            tool.run("backup", "file", endpoints(shape))
        assert os.listdir() == ["file"]
        assert_has_each_once(shape, load.acknowledged())
        kill(shape)
        assert b"sessions" in tool.run("verify", "file").stdout

        restored = tool.restored(shape, "file")
        assert_has_each_once(restored, before)
        client = restored.connect()
        assert do(client, "GET last") == "before the backup"
        # Request 1 was executed before the backup. Repeating it must return the recorded reply, and not increment
        # again.
        assert do(client, f"ONCE {session} 1 INCR visits") == 1
        assert do(client, "GET visits") == "1"
        assert do(client, f"ONCE {session} 2 INCR visits") == 2
        assert {node.ask("GET", "visits") for node in restored.nodes} == {"2"}
        assert restored.tool.must("append", "last", "!") == "18\n"
        await_equal_replicas(restored)

    def test_RestoreIsRepeated_TheNodeKeepsItsLaterWrites(self, tool, shape):
        do(shape.connect(), "SET k v")
        tool.run("backup", "file", endpoints(shape))
        restored = tool.restored(shape, "file", nodes=1)
        do(restored.connect(), "SET later 1")
        again = ("restore", "file", "--id=1", "--data", restored.cluster[1].data, *shard_option(shape))
        for _ in range(2):  # first while the node runs, and then after it was killed
            assert "it has a node's data" in tool.run(*again, code=1).stderr
            restored.cluster.kill()
        restored.start()
        assert restored.ask("GET", "later") == "1"

    @pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
    def test_RootWritesToTheFolderOfAUser_TheUserOwnsAllFiles(self, tool, shape):
        def owners():
            return {(path.stat().st_uid, path.stat().st_gid) for path in Path("home").rglob("*")}

        do(shape.connect(), "SET k v")
        tool.run("backup", "file", endpoints(shape))
        for folder in ("home", "home/empty"):
            os.mkdir(folder)
            os.chown(folder, 4321, 1234)
        for data in ("home/empty", "home/new/1"):
            tool.run("restore", "file", "--id=1", "--data", data, *shard_option(shape))
            assert owners() == {(4321, 1234)}
        tool.run("backup", "again", "--data=home/empty")
        assert owners() == {(4321, 1234)}
        Path("home/archive").touch()
        os.chown("home/archive", 4321, 1234)
        assert "sudo -u" in tool.run("backup", "--follow", "home", endpoints(shape), code=1).stderr


class Numbers:
    @staticmethod
    def token(shape):
        script = "redis.call('SET', KEYS[1], 1) return cjson.encode(redis.call('REVISION', KEYS[1]))"
        return json.loads(shape.connect().must("EVAL", script, 1, "lock"))

    def test_OlderAndThenNewerBackupIsRestored_TokensFromLuaRise(self, tool, shape):
        tokens = []
        for backup in ("older", "newer"):
            tokens.append(self.token(shape))
            tool.run("backup", backup, endpoints(shape))
        for backup in ("older", "newer"):
            shape.close()
            shape = tool.restored(shape, backup, nodes=1)
            tokens += [self.token(shape) for _ in range(3)]
        assert tokens == sorted(set(tokens)) and tokens[-1] < 10**14

    def test_LongNumbers_StayLongAndRestoreWarns(self, tool, shape):
        def warns(backup):
            words = ("restore", backup, "--id=1", f"--data={backup}.data", *shard_option(shape))
            return "string.format" in tool.run(*words).stderr

        revisions = [10**14]
        for backup, options in (("short", ["--long-numbers"]), ("long", [])):
            tool.run("backup", backup, endpoints(shape))
            assert warns(backup) == (backup == "long")
            shape.close()
            shape = tool.restored(shape, backup, *options, nodes=1)
            revisions.append(do(shape.connect(), "SET k v", "REVISION k"))
        assert revisions == sorted(set(revisions))

    def test_BackupIsRestoredTwiceAndThenThatOfARestoredCluster_NoNumberRepeats(self, tool, shape):
        def give_out():
            """Makes the store issue new numbers, and returns them: two key revisions, a feed number, a session id."""
            return [*(do(shape.connect(db=db), "SET {t}k v", "REVISION {t}k") for db in (0, 5)),
                    do(shape.connect(), "FEED CREATE {t}changes {t}k"), do(shape.connect(), "SESSION OPEN")]

        stored = do(shape.connect(), "FEED CREATE {t}changes {t}k", "SET stored v", "REVISION stored")
        tool.run("backup", "first", endpoints(shape))
        earlier = give_out()
        for nodes, backup in ((3, "first"), (1, "first"), (1, "latest")):
            tool.run("backup", "latest", "--force", endpoints(shape))
            shape.close()
            shape = tool.restored(shape, backup, nodes=nodes)
            later = give_out()
            assert all(old < new < 2**53 for old, new in zip(earlier, later)), (earlier, later)
            entries = shape.ask("XRANGE", "{t}changes", earlier[2] + 1, "+")
            assert [fields[3] for _, fields in entries] == ["reset", "set"]
            assert shape.ask("REVISION", "stored") == stored
            earlier = later
