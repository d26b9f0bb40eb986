"""Tests `holdfast backup`, `verify` and `restore` with intact files, damaged files and data directories."""

import os
import re
from pathlib import Path

from backup.commands import do, endpoints, kill, reports_in, says, shard_option
from harness import HOST, free_port
from harness.marks import WITH_SHARDS, not_in, started_with


class Files:
    @not_in("single", reason="there is no other node")
    def test_NodeIsStopped_ItsBackupHasItsSnapshotAndItsLog(self, tool, shape):
        with shape.at_rest():
            leader, node, third = shape.cluster.leader_first()
            do(leader.connect(), "SET first snapshot")
            shape.cluster.tool.must("snapshot")
            third.kill()  # so that no write is committed before `node` has it on disk
            do(leader.connect(), "SET second log")
            assert "lock" in tool.run("backup", "file", "--data", node.data, code=1).stderr
            kill(shape)
            assert says(tool.run("backup", "file", "--data", node.data), "2 keys")
            exported = tool.run("export", "file").stdout
            assert b"snapshot" in exported and b"log" in exported
            tool.run("backup", "other", "--data", "nothing", code=1)

    @not_in("single", *WITH_SHARDS, reason="it concerns the choice among the nodes of one cluster")
    def test_OnlyTheLeaderIsNamed_AFollowerGivesTheBackup(self, tool, shape):
        assert says(tool.run("backup", "file", "--endpoints", shape.cluster.leader().address), "a follower")

    @not_in("follower", *WITH_SHARDS, reason="it concerns the report of a single node")
    @started_with(password="secret")
    def test_ClusterIsRestored_ItsBackupHasTheSameKeysAndAnotherCluster(self, tool, shape):
        def report(name):
            return reports_in(tool.run("verify", "--json", name).stdout)[0]

        access = (endpoints(shape), "--password=secret")
        do(shape.connect(), "SET k v")
        assert says(tool.run("backup", "file", *access), "the leader")
        assert "--force" in tool.run("backup", "file", *access, code=1).stderr
        assert says(tool.run("backup", "--force", "file", *access), "1 keys")
        assert "NOAUTH" in tool.run("backup", "none", endpoints(shape), code=1).stderr
        assert os.listdir() == ["file"]
        first = report("file")
        assert (first["keys"], first["key_bytes"], first["bytes"]) == (1, 1, os.path.getsize("file"))
        assert f"1={HOST}:" in first["members"]
        assert says(tool.run("restore", "file", "--id=2", "--data=two"), "1 keys", "node 2 in ")

        restored = tool.restored(shape, "file")
        assert restored.tool.must("get", "k") == "v"
        assert says(tool.run("backup", "again", endpoints(restored)), "1 keys")
        assert report("again")["keys"] == 1 and report("again")["cluster"] != first["cluster"]

    def test_BackupIsDamagedOrCutOff_IsRefusedWithTheOffsetAndNothingIsCreated(self, tool, shape):
        shape.connect().must_all([["SET", key, os.urandom(40_000)] for key in range(30)])
        # Put all keys into the shard that is restored below. `restore` loads only that shard's part of the backup, so
        # the damage has to be in that part.
        with shape.at_rest():
            assert says(tool.run("backup", "file", endpoints(shape)), "30 keys")
        whole = Path("file").read_bytes()
        damaged = bytearray(whole)
        damaged[len(whole) // 2] ^= 1
        restore = ["restore", "--id=1", "--data=new", *shard_option(shape)]
        for content in (damaged, whole[:-1], whole + b"x", b"\0no backup", b""):
            Path("bad").write_bytes(content)
            for command in (["verify"], ["verify", "--json"], restore, ["export"]):
                assert re.search(r"bad(, shard \d)? at offset ", tool.run(*command, "bad", code=3).stderr)
            assert not Path("new").exists()
        for command in (["verify"], restore):
            assert "missing-file" in tool.run(*command, "missing-file", code=1).stderr

    def test_FolderIsNotEmptyOrTheNodeIsNoMember_RestoreIsRefused(self, tool, shape):
        assert says(tool.run("backup", "file", endpoints(shape)), "0 keys")
        restore = ("restore", "file", f"--cluster=1={HOST}:{free_port()}", *shard_option(shape))
        assert "is not empty" in tool.run(*restore, "--id=1", "--data", shape.cluster[1].data, code=1).stderr
        assert "--cluster has no address for this node" in tool.run(*restore, "--id=2", "--data=new", code=2).stderr
        assert not Path("new").exists()
