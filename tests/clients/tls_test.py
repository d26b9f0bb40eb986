"""Tests clients that connect with TLS, with the certificates of `holdfast certs`."""

import contextlib
import os
import resource
import shutil
import socket
import ssl
import subprocess
import tempfile
import unittest

import redis

from cluster import HOST, Cluster

HERE = os.path.dirname(os.path.abspath(__file__))

cluster = None  # set by `run`; only names the program


class Tls(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.certs = tempfile.mkdtemp(prefix="holdfast-certs-")
        subprocess.run([cluster.binary, "certs", cls.certs], check=True, stdout=subprocess.DEVNULL)
        # The cluster's own functions connect without TLS.
        options = ("--allow-plaintext", f"--tls-cert-file={cls.certs}/node-1.crt",
                   f"--tls-key-file={cls.certs}/node-1.key", f"--tls-ca-cert-file={cls.certs}/ca.crt",
                   "--tls-auth-clients=optional")
        cls.servers = Cluster(cluster.binary, 3, options, {"HOLDFAST_CLUSTER_SECRET": "secret"})
        cls.servers.start_all()
        cls.port = cls.servers.ports[cls.servers.leader()]

    @classmethod
    def tearDownClass(cls):
        cls.servers.__exit__()
        shutil.rmtree(cls.certs)

    def run_program(self, *command):
        if shutil.which(command[0]) is None:
            self.skipTest(f"{command[0]} is not installed")
        done = subprocess.run([*command, str(self.port), f"{self.certs}/ca.crt"],
                              stdout=subprocess.PIPE, text=True, timeout=120)
        return done.stdout.split()

    def test_a_pool_may_open_hundreds_of_connections_before_its_first_handshake(self):
        if resource.getrlimit(resource.RLIMIT_NOFILE)[1] < 16_384:
            self.skipTest("the hard limit of open files is low")
        context = ssl.create_default_context(cafile=f"{self.certs}/ca.crt")
        with contextlib.ExitStack() as stack:
            pool = [stack.enter_context(socket.create_connection((HOST, self.port), 60)) for _ in range(500)]
            # When the newest connection has its answer, the server has accepted all of them.
            for connection in (pool[-1], pool[0]):
                with context.wrap_socket(connection, server_hostname=HOST) as secured:
                    secured.sendall(b"PING\r\n")
                    self.assertEqual(secured.recv(100), b"+PONG\r\n")

    def test_redis_cli(self):
        command = ["redis-cli", "-h", HOST, "-p", str(self.port), "--tls",
                   "--cacert", f"{self.certs}/ca.crt", "--cert", f"{self.certs}/client.crt",
                   "--key", f"{self.certs}/client.key"]
        self.assertEqual(subprocess.check_output([*command, "SET", "cli", "1"]), b"OK\n")
        self.assertEqual(subprocess.check_output([*command, "GET", "cli"]), b"1\n")

    def test_redis_py(self):
        client = redis.Redis(HOST, self.port, ssl=True, ssl_ca_certs=f"{self.certs}/ca.crt",
                             ssl_check_hostname=True)
        value = os.urandom(3_000_000)
        self.assertTrue(client.set("py", value))
        self.assertEqual(client.get("py"), value)

    def test_an_unknown_authority_is_noticed(self):
        with self.assertRaisesRegex(redis.ConnectionError, "verify failed"):
            redis.Redis(HOST, self.port, ssl=True).ping()

    def test_ioredis_and_node_redis(self):
        self.assertEqual(self.run_program("node", f"{HERE}/tls/ping.mjs"), ["PONG", "PONG"])

    def test_go(self):
        self.assertEqual(self.run_program("go", "run", f"{HERE}/tls/ping.go"), ["+PONG"])

    def test_java(self):
        self.assertEqual(self.run_program("java", f"{HERE}/tls/Ping.java"), ["+PONG"])

    def test_the_commands_of_holdfast(self):
        endpoint = f"--endpoints={HOST}:{self.port}"
        authority = f"--tls-ca-cert-file={self.certs}/ca.crt"
        for command in (["put", "k", "v"], ["get", "k"], ["status"], ["member", "list"],
                        ["snapshot"], ["backup", f"{self.certs}/backup"]):
            done = subprocess.run([cluster.binary, *command, endpoint, authority],
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
            self.assertEqual(done.returncode, 0, f"{command}: {done.stdout}")


if __name__ == "__main__":
    unittest.main()
