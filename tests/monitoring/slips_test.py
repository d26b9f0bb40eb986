"""An operator makes a slip on a real cluster, and the doctor names its cause."""

import contextlib
import json
import pathlib
import shutil
import subprocess
import unittest

from watching import HOST, Watched, free_ports, wait_until
from cluster import ask, suspend


class Slipping(Watched):
    """Two nodes with sentinels, of which the test restarts the second with other options."""

    def __init__(self, nodes=2, options=()):
        super().__init__(nodes, options)
        self.sentinels = dict(zip(self.ports, free_ports(nodes)))
        self.login = []

    def start(self, node, *options):
        super().start(node, f"--sentinel-listen={HOST}:{self.sentinels[node]}", *options)

    def start_all(self):
        for node in self.ports:
            self.start(node)
        self.wait_until_ready()

    def restart(self, node, *options):
        self.kill(node)
        self.start(node, *options)

    def file(self, name, text):
        pathlib.Path(self.folder, name).write_text(text)
        return f"{self.folder}/{name}"

    def await_problem(self, check, *words, options=()):
        """Returns the problem of this check whose text has all the words."""
        seen = []

        def find():
            seen[:] = json.loads(self.doctor("--json", *self.login, *options).stdout)["problems"]
            return next((one for one in seen if one["check"] == check and all(w in one["text"] for w in words)), None)
        try:
            return wait_until(f"{check} with {words}", find)
        except AssertionError as error:
            raise AssertionError(f"{error}; the doctor sees {seen}") from None

    def await_health(self, *options):
        wait_until("no problem", lambda: self.doctor(*self.login, *options).returncode == 0)


@contextlib.contextmanager
def running(*command):
    with subprocess.Popen(list(map(str, command)), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            yield process
        finally:
            process.kill()


class Addresses(unittest.TestCase):
    def test_WrongAddressesOfOneNode_AreNamed(self):
        with Slipping() as cluster:
            cluster.await_health()
            closed = f"{HOST}:{free_ports(1)[0]}"
            for option, check, words in (
                    (f"--advertise={closed}", "no_answer", ("Node 2", closed, "refused")),
                    (f"--advertise={HOST}:{cluster.ports[1]}", "address", ("same address", "nodes 1 and 2")),
                    (f"--advertise=localhost:{cluster.ports[1]}", "address", ("Node 2", "node 1 answers there")),
                    (f"--advertise={HOST}:{cluster.sentinels[2]}", "no_answer", ("Node 2", "not the client port")),
                    (f"--advertise-sentinel={closed}", "sentinel", ("node 2", closed, "refused")),
                    (f"--advertise-sentinel={HOST}:{cluster.sentinels[1]}", "address", ("node 1 answers there",)),
                    (f"--replica-listen={HOST}:0 --advertise-replica={closed}", "no_answer", ("Node 2", closed))):
                with self.subTest(option):
                    cluster.restart(2, *option.split())
                    problem = cluster.await_problem(check, *words)
                    self.assertIn(option.split()[-1].split("=")[0], problem["advice"])

    def test_PeerPortChangedOnOneNode_TheFailingConnectionIsNamed(self):
        with Slipping() as cluster:
            cluster.kill(2)
            stored, cluster.peers[2] = cluster.peers[2], free_ports(1)[0]
            cluster.relayed[2] = stored
            cluster.start(2)
            wait_until("the reason", lambda: f"to node 2 fails at {HOST}:{stored}: Connection refused"
                       in " ".join(cluster.doctor().stdout.split()))


class Settings(unittest.TestCase):
    def test_SettingsOfOneNode_AreNamed(self):
        with Slipping() as cluster:
            cluster.restart(2, "--sentinel-name=shop", "--redis-mode=standalone", "--sentinel-password=other")
            cluster.await_problem("settings", "sentinel-name differs", "shop on node 2")
            cluster.await_problem("settings", "redis-mode differs", "standalone on node 2")
            cluster.await_problem("settings", "sentinel-password differs", "not set on node 1")
            cluster.await_problem("sentinel", "node 2", "WRONGPASS",
                                  options=["--sentinel-password-file", cluster.file("sentinel", "usual")])

    def test_SecretOrPasswordOfOneNode_AreNamed(self):
        cluster = Slipping()
        secret = "--cluster-secret-file=" + cluster.file("secret", "the secret of the nodes")
        cluster.options, cluster.login = (secret, "--password=clients"), ["--user=default", "--password=clients"]
        with cluster:
            cluster.options = (secret,)
            cluster.restart(2)
            cluster.await_problem("settings", "password differs", "not set on node 2")
            cluster.options = ("--password=clients",)
            cluster.restart(2, "--cluster-secret-file=" + cluster.file("other", "another secret for nodes"))
            wait_until("the reason", lambda: "same secret" in " ".join(cluster.doctor(*cluster.login).stdout.split()))

    def test_LearnerNeverPromoted_IsNamed(self):
        port, peer = free_ports(2)
        with Slipping() as cluster, running(
                cluster.binary, "server", "--id=3", f"--data={cluster.folder}/node-3", "--join-as=learner",
                f"--listen={HOST}:{port}", f"--peer-listen={HOST}:{peer}", f"--join={HOST}:{cluster.ports[1]}"):
            wait_until("the note", lambda: "Node 3 is a learner, and has no vote" in cluster.doctor().stdout)

    def test_ClusterNamesDiffer_TheFirstStartSaysWhy(self):
        cluster = Slipping()
        self.addCleanup(cluster.__exit__)
        cluster.start(1, "--cluster-name=shop")
        cluster.start(2, "--cluster-name=shops")
        cluster.await_problem("no_cluster", "--cluster-name must be the same")


class Certificates(unittest.TestCase):
    def test_CertificateLacksTheNameOrAuthority_IsNamed_AndANewAuthorityWorksAsTheDocsSay(self):
        cluster = Slipping()
        cluster.use_tls()
        with cluster:
            cluster.restart(2, f"--advertise=127.1:{cluster.ports[2]}")  # another name of 127.0.0.1
            cluster.await_problem("no_answer", "Node 2", "certificate")
            cluster.restart(2)

            new = pathlib.Path(cluster.folder, "new")
            subprocess.run([cluster.binary, "certs", new], check=True, stdout=subprocess.DEVNULL)
            authorities = cluster.certs / "ca.crt"
            only_old = cluster.file("old.crt", authorities.read_text())
            authorities.write_text(authorities.read_text() + (new / "ca.crt").read_text())
            cluster.await_health()
            for name in ("node-2.key", "node-2.crt"):
                shutil.copy(new / name, cluster.certs)
            old_client = [cluster.binary, "doctor", f"--endpoints={HOST}:{cluster.ports[1]}",
                          f"--tls-ca-cert-file={only_old}"]
            wait_until("the authority", lambda: all(words in " ".join(subprocess.run(
                old_client, capture_output=True, text=True).stdout.split()) for words in ("Node 2 runs", "authority")))
            for name in ("node-1.key", "node-1.crt", "ca.crt"):
                shutil.copy(new / name, cluster.certs)
            cluster.await_health()

    def test_CertificatesRenewed_KeepTheirPermissions(self):
        cluster = Slipping()
        self.addCleanup(cluster.__exit__)
        cluster.use_tls()
        (cluster.certs / "node-1.key").chmod(0o640)
        cluster.use_tls()
        self.assertEqual([(cluster.certs / f"node-{node}.key").stat().st_mode & 0o777 for node in (1, 2)],
                         [0o640, 0o600])


class Writes(unittest.TestCase):
    def test_PauseLeftBehind_IsNamedAndCanBeEndedWithAPassword(self):
        with Slipping(1, ["--password=clients"]) as cluster:
            cluster.login = ["--password=clients"]
            client = ["redis-cli", "-p", str(cluster.ports[1]), "--no-auth-warning", "-a", "clients", "CLIENT"]
            for mode, words in (("WRITE", "all writes"), ("ALL", "all commands")):
                subprocess.run([*client, "PAUSE", "3600000", mode], check=True, stdout=subprocess.DEVNULL)
                self.assertIn("CLIENT UNPAUSE", cluster.await_problem("paused", words)["advice"])
            subprocess.run([*client, "UNPAUSE"], check=True, stdout=subprocess.DEVNULL, timeout=60)
            cluster.await_health()

    def test_MaxmemoryWithoutItsUnit_IsNamed(self):
        with Slipping(1) as cluster:
            ask(cluster.ports[1], "CONFIG", "SET", "maxmemory", "4096")
            self.assertEqual(cluster.await_problem("memory", "4.0 KiB", "OOM")["severity"], "critical")

    def test_SourceOfAnImportFreezes_IsNamed_AndNoDeleteIsAdvised(self):
        (port,) = free_ports(1)
        with Slipping(1) as cluster, running("redis-server", "--port", port, "--bind", HOST, "--dir", cluster.folder,
                                             "--save", "", "--repl-diskless-sync-delay", 0) as source:
            cluster.ports["source"] = port
            wait_until("the source", lambda: cluster.is_up("source"))
            ask(port, "SET", "k", "v")
            at = f"--endpoints={HOST}:{cluster.ports[1]}"
            with running(cluster.binary, "import", f"redis://{HOST}:{port}", "--follow", at):
                wait_until("the copy", lambda: ask(cluster.ports[1], "EXISTS", "k") == b":1\r\n")
                cluster.await_problem("import", "READONLY")
                suspend(source)
                wait_until("the metric", lambda: cluster.metrics(1)['holdfast_problems{check="import_stalled"}'], 120)
                self.assertIn("import --end", cluster.await_problem("import_stalled", "source is gone")["advice"])
                ask(cluster.ports[1], "CONFIG", "SET", "maxmemory", "4096")
                self.assertNotIn("delete", cluster.await_problem("memory")["advice"].lower())


class Report(unittest.TestCase):
    def test_Report_HasEachMemberButNoKeyValueOrSecret(self):
        options = ["--password=canary1", "--sentinel-password=canary2", "--slowlog-log-slower-than=0"]
        with Slipping(2, options) as cluster:
            commands = ("SET canary3 canary4\nACL SETUSER u >canary5\nEVAL \"return {err='canary6'}\" 0\n"
                        "CONFIG SET caches 'prefix=canary7 budget=1mb'\n")
            subprocess.run(["redis-cli", "-p", str(cluster.ports[1]), "--no-auth-warning", "-a", "canary1"],
                           input=commands, text=True, check=True, stdout=subprocess.DEVNULL)
            path = pathlib.Path(cluster.folder, "report")
            cluster.doctor("--password=canary1", f"--report={path}")
            text = path.read_text()
            self.assertNotIn("canary", text)
            self.assertEqual([text.count(f"\n{line}") for line in ("used_memory: ", "max-clients: ")], [2, 2])
            self.assertIn("SET took", text)
            self.assertEqual(cluster.doctor("--password=canary1", f"--report={path}/below").returncode, 1)
