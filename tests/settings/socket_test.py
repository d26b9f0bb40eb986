"""The listener on a Unix socket."""

import signal
import socket

import redis

import nodes
from nodes import HOST, Cluster, NodeTest, free_ports, holdfast


class UnixSocket(NodeTest):
    def setUp(self):
        super().setUp()
        self.path = self.folder / "a:b.sock"
        self.configure({"unixsocket": self.path, "unixsocketperm": 770})

    def local(self, **how):
        return self.connect(unix_socket_path=str(self.path), **how)

    def test_Client_IsLocalAndListedAsInRedis(self):
        for threads in (0, 1):
            self.start("--io-threads", threads)
            self.assertEqual(self.path.stat().st_mode & 0o777, 0o770)
            client = self.local()
            client.set("k", "v" * 1_000_000)
            self.assertEqual(len(client.get("k")), 1_000_000)
            (listed,) = client.client_list()
            self.assertEqual([listed[name] for name in ("addr", "laddr", "flags")],
                             [f"{self.path}:0", f"{self.path}:0", "U"])
            self.assertEqual(client.config_get("unixsocketperm"), {"unixsocketperm": "770"})
            self.stop()
            self.assertFalse(self.path.exists())

    def test_WithTlsAndAPassword_NeedsOnlyThePassword(self):
        self.assertEqual(holdfast("certs", self.folder).returncode, 0)
        self.start("--password=p", f"--tls-cert-file={self.folder}/node-1.crt",
                   f"--tls-key-file={self.folder}/node-1.key")
        self.assertRaises(redis.AuthenticationError, self.local().get, "k")
        self.assertIsNone(self.local(password="p").get("k"))

    def test_SocketOfAKilledServer_IsReplacedButNoOtherFile(self):
        self.start()
        self.stop(signal.SIGKILL)
        self.assertTrue(self.path.is_socket())
        self.start()
        self.assertTrue(self.local().ping())
        second = (f"--data={self.folder}/second", f"--listen={HOST}:0", f"--peer-listen={HOST}:0")
        for flags, text in (((f"--unixsocket={self.path}",), "another program uses this socket"),
                            ((f"--unixsocket={self.file}",), "is no socket"),
                            ((f"--unixsocket={self.folder}/none/s",), "No such file"),
                            ((f"--unixsocket={self.folder}/{'s' * 108}",), "at most 107 bytes"),
                            ((f"--unixsocket={self.folder}/s", "--unixsocketgroup=no such group"), "no group")):
            self.expect(holdfast("server", *second, *flags), 1, text)
        self.assertTrue(self.local().ping() and self.file.is_file())

    def test_PathThatAnotherServerHasTaken_StaysAtTheStop(self):
        self.start()
        self.path.rename(self.folder / "moved")
        self.enterContext(socket.socket(socket.AF_UNIX)).bind(str(self.path))
        self.stop()
        self.assertTrue(self.path.is_socket())

    def test_Follower_WritesAndNeverCallsItselfAReplica(self):
        with Cluster(nodes.binary, 3, ["--disk-reserve=0"]) as cluster:
            follower = cluster.followers()[0]
            cluster.kill(follower)
            cluster.start(follower, f"--unixsocket={self.path}", f"--sentinel-listen={HOST}:{free_ports(1)[0]}")
            cluster.start_all()
            cluster.wait_until_all_serve()
            self.assertTrue(self.local().set("k", "v"))
            self.assertEqual(self.local().get("k"), "v")
            self.assertEqual(self.local().info("replication")["role"], "master")
