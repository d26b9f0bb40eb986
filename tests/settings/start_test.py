"""`server --check`, and starts that fail."""

import os
import pwd
import signal
import socket
import unittest

from nodes import HOST, NodeTest, free_ports, holdfast


class Check(NodeTest):
    def files(self):
        return {path: (path.stat().st_mtime_ns, path.stat().st_size) for path in self.folder.rglob("*")}

    def test_GoodSettings_PassAndNothingChanges(self):
        self.configure({"unixsocket": self.folder / "s"})
        before = self.files()
        self.expect(self.server("--check"), 0, "Node 1 can start")
        self.assertEqual(self.files(), before)
        self.start()
        self.connect().set("k", "v")
        self.expect(self.server("--check"), 0, "a node is running")
        self.stop()
        before = self.files()
        self.expect(self.server("--check"), 0, "Node 1 can start")
        self.expect(self.server("--check", "--id=2"), 1, "belongs to node 1")
        self.assertEqual(self.files(), before)

    def test_Faults_AreNamedWithTheExitCodeOfAStart(self):
        taken = self.enterContext(socket.create_server((HOST, 0))).getsockname()[1]
        self.assertEqual(holdfast("certs", self.folder / "tls").returncode, 0)
        tls = {"tls-cert-file": self.folder / "tls/node-2.crt", "tls-key-file": self.folder / "tls/node-2.key"}
        for settings, code, text in (
                ({"http-listen": f"{HOST}:{taken}"}, 1, "another program uses this port"),
                ({"sentinel-listen": f"{HOST}:{self.port}"}, 1, "--listen has the same port"),
                ({"id": 2}, 1, "does not know its cluster"),
                ({"data": self.file / "below"}, 1, self.file),
                ({"password-file": self.folder / "none"}, 2, "No such file"),
                ({**tls, "tls-key-file": self.folder / "tls/node-1.key"}, 2, "node-1.key"),
                ({**tls, "tls-ca-cert-file": self.folder / "tls/ca.crt"}, 2, "node-1")):
            with self.subTest(settings):
                self.configure(settings)
                self.expect(self.server("--check"), code, text)
                self.expect(self.server(), code, text)
                self.assertFalse(self.data.exists())

    @unittest.skipUnless(os.geteuid() == 0, "only root can give files away")
    def test_AsRoot_ExaminesWhatTheOwnerOfTheFolderMayDo(self):
        self.folder.chmod(0o755)
        self.data.mkdir()
        os.chown(self.data, pwd.getpwnam("nobody").pw_uid, -1)
        self.configure({"password-file": self.write("password", "secret")})
        self.file.chmod(0o644)
        (self.folder / "password").chmod(0o600)
        self.expect(self.server("--check"), 2, f"can't read {self.folder}/password")
        (self.folder / "password").chmod(0o644)
        self.expect(self.server("--check"), 0, "as the user nobody")
        self.expect(self.server("--check"), 0, "let every user read")
        self.start()
        self.stop()
        self.expect(self.server("--check"), 1, "which belongs to root")


class DataFolder(NodeTest):
    def alone(self, node):
        return f"--id={node}", f"--cluster={node}={HOST}:{self.peer_port}"

    def test_NodeThatNeverHadACluster_LeavesTheFolderToAnother(self):
        self.start("--id=1", f"--cluster=1={HOST}:{self.peer_port},2={HOST}:{free_ports(1)[0]}")
        self.stop(signal.SIGKILL)
        self.start(*self.alone(3))
        self.connect().set("k", "v")
        self.stop()
        self.expect(self.server(*self.alone(1)), 1, "belongs to node 3")
        self.start(*self.alone(3))
        self.assertEqual(self.connect().get("k"), "v")

    def test_NodeThatWasRefusedAsAMember_LeavesTheFolderToAnother(self):
        self.start()
        self.connect().set("k", "v")
        port, peer_port = free_ports(2)
        joining = ("server", "--data", self.folder / "second", "--listen", f"{HOST}:{port}", "--peer-listen",
                   f"{HOST}:{peer_port}", "--join", f"{HOST}:{self.port}", "--disk-reserve=0")
        self.expect(holdfast(*joining, "--id=1"), 1, "can't join")
        self.stop()
        self.configure({"data": self.folder / "second"})
        self.start(*self.alone(2))

    def test_TwoSourcesWithDifferentFolders_NeverBeginAnEmptyStore(self):
        self.start()
        self.connect().set("k", "v")
        self.stop()
        other = self.folder / "other"
        self.expect(self.server(HOLDFAST_DATA=str(self.folder)), 2, "does not begin an empty store")
        self.expect(self.server("--data", other), 2, f"names {self.data}")
        self.expect(self.server("--dir", other, *self.alone(2), "--check"), 2, "does not begin an empty store")
        self.configure({"data": None})
        self.expect(self.server("--data", other, HOLDFAST_DATA=str(self.data)), 2, "HOLDFAST_DATA names")
        self.assertFalse(other.exists())
        self.configure({"data": other})
        self.start("--data", self.data, HOLDFAST_DATA=f"{self.data}/.")
        self.assertEqual(self.connect().get("k"), "v")
