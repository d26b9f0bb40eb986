"""Tests `holdfast server --check`, and the errors of a server that can't start."""

import os
import pwd
import socket

import pytest

from harness import HOST, free_port, free_ports
from harness.marks import shapeless
from settings.configured import expect, write

before_a_cluster = shapeless("it concerns the first start of a node, which has no cluster yet")


def files(folder):
    return {path: (path.stat().st_mtime_ns, path.stat().st_size) for path in folder.rglob("*")}


def alone(lone, id):
    return f"--id={id}", f"--cluster={id}={lone.node.peer_address}"


class Check:
    def test_FolderOfAMember_PassesAndNothingChanges(self, entry):
        before = files(entry.node.data)
        expect(entry.run("--check"), 0, f"Node {entry.node.id} can start")
        assert files(entry.node.data) == before

    @before_a_cluster
    def test_GoodSettings_PassAndNothingChanges(self, lone, folder):
        lone.configure({"unixsocket": folder / "s"})
        before = files(folder)
        expect(lone.run("--check"), 0, "Node 1 can start")
        assert files(folder) == before
        lone.start()
        lone.node.redis().set("k", "v")
        expect(lone.run("--check"), 0, "a node is running")
        lone.node.stop()
        before = files(folder)
        expect(lone.run("--check"), 0, "Node 1 can start")
        expect(lone.run("--check", "--id=2"), 1, "belongs to node 1")
        assert files(folder) == before

    @before_a_cluster
    def test_Faults_AreNamedWithTheExitCodeOfAStart(self, lone, folder, holdfast, cleanup):
        taken = cleanup.enter_context(socket.create_server((HOST, 0))).getsockname()[1]
        holdfast.must("certs", folder / "tls")
        tls = {"tls-cert-file": folder / "tls/node-2.crt", "tls-key-file": folder / "tls/node-2.key"}
        for settings, code, text in (
                ({"http-listen": f"{HOST}:{taken}"}, 1, "another program uses this port"),
                ({"listen": f"{HOST}:{taken}"}, 1, f"can't listen on {HOST}:{taken} (--listen)"),
                ({"sentinel-listen": lone.node.address}, 1, "--listen has the same port"),
                ({"id": 2}, 1, "does not know its cluster"),
                ({"data": lone.file / "below"}, 1, lone.file),
                ({"password-file": folder / "none"}, 2, "No such file"),
                ({**tls, "tls-key-file": folder / "tls/node-1.key"}, 2, "node-1.key"),
                ({**tls, "tls-ca-cert-file": folder / "tls/ca.crt"}, 2, "must have 'node-1'")):
            lone.configure(settings)
            expect(lone.run("--check"), code, text)
            expect(lone.run(), code, text)
            assert not lone.node.data.exists()

    @pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files away")
    @before_a_cluster
    def test_AsRoot_ExaminesWhatTheOwnerOfTheFolderMayDo(self, lone, folder):
        folder.chmod(0o755)
        lone.node.data.mkdir()
        os.chown(lone.node.data, pwd.getpwnam("nobody").pw_uid, -1)
        lone.configure({"password-file": write(folder / "password", "secret")})
        lone.file.chmod(0o644)
        (folder / "password").chmod(0o600)
        expect(lone.run("--check"), 2, f"can't read {folder}/password")
        (folder / "password").chmod(0o644)
        expect(lone.run("--check"), 0, "as the user nobody")
        expect(lone.run("--check"), 0, "let every user read")
        lone.start()
        lone.node.stop()
        expect(lone.run("--check"), 1, "which belongs to root")


class FolderOfAMember:
    def test_NodeIsRunning_ASecondServerIsRefused(self, shape, holdfast):
        data = shape.entry.data
        expect(holdfast.run("server", f"--listen={HOST}:0", f"--peer-listen={HOST}:0", "--data", data), 1, data)
        assert shape.ask("SET", "k", "v") == "OK"

    def test_ServerHasAnotherId_IsRefusedAndTheNodeStillStarts(self, entry):
        expect(entry.run(f"--id={entry.node.id % 3 + 1}"), 1, entry.node.data)
        entry.start()


@before_a_cluster
class DataFolder:
    def test_FolderThatTheSystemRefuses_IsNamed(self, lone):
        lone.configure({"data": "/proc/holdfast"})
        expect(lone.run(), 1, "/proc/holdfast")

    def test_NodeThatNeverHadACluster_LeavesTheFolderToAnother(self, lone):
        lone.start("--id=1", f"--cluster=1={lone.node.peer_address},2={HOST}:{free_port()}")
        lone.node.kill()
        lone.start(*alone(lone, 3))
        lone.node.redis().set("k", "v")
        lone.node.stop()
        expect(lone.run(*alone(lone, 1)), 1, "belongs to node 3")
        lone.start(*alone(lone, 3))
        assert lone.node.redis().get("k") == "v"

    def test_NodeThatWasRefusedAsAMember_LeavesTheFolderToAnother(self, lone, folder, holdfast):
        lone.start()
        lone.node.redis().set("k", "v")
        port, peer_port = free_ports(2)
        joining = ("server", "--data", folder / "second", "--listen", f"{HOST}:{port}", "--peer-listen",
                   f"{HOST}:{peer_port}", "--join", lone.node.address, "--disk-reserve=0")
        expect(holdfast.run(*joining, "--id=1"), 1, "can't join")
        lone.node.stop()
        lone.configure({"data": folder / "second"})
        lone.start(*alone(lone, 2))

    def test_TwoSourcesWithDifferentFolders_NeverBeginAnEmptyStore(self, lone, folder):
        lone.start()
        lone.node.redis().set("k", "v")
        lone.node.stop()
        other = folder / "other"
        expect(lone.run(HOLDFAST_DATA=str(folder)), 2, "does not begin an empty store")
        expect(lone.run("--data", other), 2, f"names {lone.node.data}")
        expect(lone.run("--dir", other, *alone(lone, 2), "--check"), 2, "does not begin an empty store")
        lone.configure({"data": None})
        expect(lone.run("--data", other, HOLDFAST_DATA=str(lone.node.data)), 2, "HOLDFAST_DATA names")
        assert not other.exists()
        lone.configure({"data": other})
        lone.start("--data", lone.node.data, HOLDFAST_DATA=f"{lone.node.data}/.")
        assert lone.node.redis().get("k") == "v"
