"""A node's settings against the state of its cluster, and changes of the password and the secret."""

import collections
import pathlib
import signal
import socket
import threading
import unittest

from watching import HOST, Watched, free_ports, wait_until

LRU = "maxmemory-policy = 'allkeys-lru'"
OFF = "maxmemory-policy = 'noeviction'"


class Login:
    def __init__(self, port, password):
        self.socket = socket.create_connection((HOST, port), timeout=60)
        self.file = self.socket.makefile("rwb")
        self.password = password

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()
        self.file.close()

    def call(self, *words):
        """Logs in first. Returns the first error, or the reply."""
        if password := self.password:
            self.password = None
            if (reply := self.call("AUTH", password)) != "OK":
                return reply
        self.file.write((f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)).encode())
        self.file.flush()
        return self.read()

    def read(self):
        line = self.file.readline().decode().strip()
        if not line:
            raise ConnectionResetError()
        if line[0] == "*":
            return [self.read() for _ in range(int(line[1:]))]
        return self.file.readline().decode().strip() if line[0] == "$" and line != "$-1" else line[1:]


class Configured(Watched):
    """Each node has a file of its own."""

    def __init__(self, *files, password=None):
        super().__init__(len(files))
        self.password = password  # the one with which the test logs in
        for node, text in enumerate(files, 1):
            self.file(f"{node}.toml", text)

    def file(self, name, text):
        path = pathlib.Path(self.folder, name)
        path.write_text(text + "\n")
        return path

    def start(self, node, *options):
        pathlib.Path(self.folder, f"{node}.log").unlink(missing_ok=True)
        super().start(node, f"--config={self.folder}/{node}.toml", *options)

    def start_all(self):
        for node in self.ports:
            self.start(node)
        self.wait_until_ready()
        for node in self.ports:
            self.await_writes(node)

    def await_writes(self, node):
        wait_until("a write", lambda: self.call(node, "SET", "k", "v") == "OK")

    def stop(self, node):
        self.processes[node].terminate()
        self.processes.pop(node).wait()

    def restart(self, node, text=None):
        if text is not None:
            self.file(f"{node}.toml", text)
        self.stop(node)
        self.start(node)
        self.wait_until_ready()

    def reload(self, node, text):
        self.file(f"{node}.toml", text)
        self.processes[node].send_signal(signal.SIGHUP)

    def call(self, node, *words, password=None):
        with Login(self.ports[node], password or self.password) as client:
            return client.call(*words)

    def setting(self, node, name="maxmemory-policy"):
        """The write comes after the node's own declaration."""
        self.await_writes(node)
        return self.call(node, "CONFIG", "GET", name)[1]

    def await_setting(self, value, name="maxmemory-policy"):
        wait_until(f"{name} {value}", lambda: all(self.setting(node, name) == value for node in self.processes))

    def warnings(self, node, text):
        return [line for line in self.log(node).splitlines() if " warning " in line and text in line]

    def await_warning(self, node, text, count=1):
        wait_until(f"the warning '{text}'", lambda: len(self.warnings(node, text)) >= count)

    def await_doctor(self, code, text=""):
        def says_so():
            done = self.doctor(*([f"--password={self.password}"] if self.password else []))
            return text in " ".join(done.stdout.split()) and (done.returncode == code or self.is_only_slow(done, code))
        wait_until(f"the doctor's code {code} and '{text}'", says_so)

    @staticmethod
    def is_only_slow(done, code):
        """A busy machine may have a slow or nearly full disk."""
        warnings = [line for line in done.stdout.splitlines() if line.startswith("warning")]
        return code == 0 and done.returncode == 3 and all("The disk of" in line for line in warnings)


class Load:
    """Clients that log in for each write, at one node after the other. Only a node that is restarted may fail them."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.password = cluster.password
        self.replies = collections.Counter()
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self.run)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.is_over.set()
        self.thread.join()

    def run(self):
        while not self.is_over.wait(0.05):
            for node, port in self.cluster.ports.items():
                try:
                    self.replies[self.cluster.call(node, "SET", "load", "v", password=self.password).split()[0]] += 1
                    with Login(port, None) as stranger:
                        self.replies["stranger: " + stranger.call("GET", "load").split()[0]] += 1
                except OSError:
                    pass

    def await_more(self):
        """Returns when no login with an earlier password is under way."""
        count = self.replies["OK"] + 2 * len(self.cluster.ports)
        wait_until("more writes", lambda: self.replies["OK"] >= count)

    def check(self, test):
        # A busy machine may cause an election, and a node that stops sends its clients away.
        passing = {"CLUSTERDOWN", "UNKNOWN", "TRYAGAIN", "LOADING"}
        test.assertEqual(set(self.replies) - passing, {"OK", "stranger: NOAUTH"}, self.replies)


class Eviction(unittest.TestCase):
    def test_LinesDiffer_NoRestartTurnsItOn(self):
        with Configured(OFF, "", LRU) as cluster:
            cluster.restart(3)
            self.assertEqual(cluster.setting(3), "noeviction")
            cluster.await_warning(3, "maxmemory-policy is 'allkeys-lru' in the settings, but 'noeviction'")
            cluster.await_doctor(3, "It differs on node 1")
            cluster.reload(3, LRU)
            cluster.await_warning(3, "maxmemory-policy is 'allkeys-lru'", count=2)

            cluster.reload(1, LRU)
            cluster.await_setting("allkeys-lru")
            cluster.await_doctor(3, "On node 2, maxmemory-policy is missing in the settings")
            cluster.reload(2, LRU)
            cluster.await_doctor(0)

            self.assertEqual(cluster.call(2, "CONFIG", "SET", "maxmemory-policy", "noeviction"), "OK")
            cluster.restart(1)
            self.assertEqual(cluster.setting(1), "noeviction")
            cluster.await_doctor(3, "On nodes 1, 2 and 3, maxmemory-policy is 'allkeys-lru' in the settings")

    def test_LineIsRemovedAtARestart_ItEnds(self):
        with Configured(LRU + "\ncaches = 'db=1 budget=1kb'") as cluster:
            self.assertEqual(cluster.setting(1), "allkeys-lru")
            self.assertEqual(cluster.call(1, "RAFT", "SNAPSHOT")[:3], "OK")
            cluster.restart(1, "")
            cluster.await_setting("noeviction")
            cluster.await_setting("", "caches")

    def test_SetByAClient_OutlivesARestartAndIsNamed(self):
        with Configured("") as cluster:
            self.assertEqual(cluster.call(1, "CONFIG", "SET", "caches", "db=1 budget=1kb"), "OK")
            cluster.restart(1)
            cluster.await_warning(1, "caches is missing in the settings, but 'db=1 budget=1024")
            cluster.await_doctor(0, "note On node 1, caches is missing")

    def test_ClientsAreForbidden_OnlyTurnItOffOrBackToTheSettings(self):
        with Configured(LRU + "\nclient-eviction = 'no'") as cluster:
            for name, value in (("maxmemory-policy", "allkeys-lfu"), ("caches", "db=1 budget=1kb")):
                self.assertIn("client-eviction", cluster.call(1, "CONFIG", "SET", name, value))
            self.assertIn("ERR", cluster.call(1, "CONFIG", "SET", "client-eviction", "yes"))
            for value in ("noeviction", "allkeys-lru"):
                self.assertEqual(cluster.call(1, "CONFIG", "SET", "maxmemory-policy", value, "caches", ""), "OK")
                self.assertEqual(cluster.setting(1), value)


class OtherSettingsOfTheCluster(unittest.TestCase):
    def test_InTheFile_FollowTheSameRule(self):
        with Configured("max-work-ms = 700\nmax-reply-bytes = '1mb'\nnotify-keyspace-events = 'EKA'") as cluster:
            cluster.await_setting("700", "max-work-ms")
            cluster.await_setting("1048576", "max-reply-bytes")
            cluster.await_setting("AKE", "notify-keyspace-events")
            cluster.await_doctor(0)
            cluster.reload(1, "")
            cluster.await_setting("5000", "max-work-ms")


class Members(unittest.TestCase):
    def test_FolderOfASingleNode_SaysThatItIsAlone(self):
        with Configured("") as cluster:
            cluster.stop(1)
            (cluster.peers[2],) = free_ports(1)
            cluster.start(1)
            cluster.await_warning(1, "cluster lists nodes 1 and 2 in the settings, but the cluster consists of node 1")
            cluster.await_doctor(3, "cluster lists nodes 1 and 2")


class Secured(Configured):
    def __init__(self, nodes, password="old", secret="a secret"):
        super().__init__(*[""] * nodes, password=password)
        for node in self.ports:
            self.file(f"{node}.toml", self.settings(password, secret))

    def settings(self, password, secret="a secret", other=None):
        secrets = {"password-file": password, "cluster-secret-file": secret, "other-cluster-secret-file": other}
        return "\n".join(f"{name} = '{self.file(text + '.txt', text)}'" for name, text in secrets.items() if text)

    def restart_all(self, text):
        for node in self.ports:
            self.restart(node, text)

    def admits(self, node, password):
        return not self.call(node, "EXISTS", "k", password=password).startswith(("WRONGPASS", "NOAUTH"))


class Password(unittest.TestCase):
    def test_DefaultWasChanged_NewPasswordOfAllNodesReplacesTheOld(self):
        with Secured(2) as cluster:
            self.assertEqual(cluster.call(1, "ACL", "SETUSER", "default", "-flushall"), "OK")
            cluster.restart(1, cluster.settings("new"))
            cluster.await_warning(1, "password does not count")
            cluster.await_doctor(3, "On node 1, password does not count")
            cluster.restart(2, cluster.settings("new"))
            cluster.password = "new"
            for node in cluster.ports:
                cluster.await_writes(node)
                self.assertFalse(cluster.admits(node, "old"))
            self.assertIn("NOPERM", cluster.call(1, "FLUSHALL"))
            cluster.await_doctor(0)

    def test_DefaultWasChangedWithoutPassword_ALaterOneClosesTheDoorForGood(self):
        with Secured(1, password=None) as cluster:
            self.assertEqual(cluster.call(1, "ACL", "SETUSER", "default", "-flushall"), "OK")
            for password in ("new", None):
                cluster.restart(1, cluster.settings(password))
                cluster.password = "new"
                cluster.await_writes(1)
                with Login(cluster.ports[1], None) as stranger:
                    self.assertIn("NOAUTH", stranger.call("GET", "k"))

    def test_NodesHaveDifferentOnes_TheDoctorSaysSo(self):
        with Secured(2) as cluster:
            cluster.restart(2, cluster.settings("new"))
            cluster.await_doctor(3, "Node 2 refuses the login that other nodes accept")

    def test_ChangedAsTheDocsSay_NoClientIsRefusedAndNoDoorIsOpen(self):
        with Secured(3) as cluster, Load(cluster) as load, Login(cluster.ports[3], "old") as thief:
            self.assertEqual(thief.call("PING"), "PONG")
            self.assertEqual(cluster.call(1, "ACL", "SETUSER", "default", ">new"), "OK")
            load.await_more()
            cluster.await_doctor(0, "password is not the only one")
            cluster.password = load.password = "new"
            load.await_more()
            self.assertEqual(cluster.call(2, "ACL", "SETUSER", "default", "<old"), "OK")
            cluster.restart_all(cluster.settings("new"))
            load.await_more()
            load.check(self)
            self.assertRaises(OSError, thief.read)
            self.assertFalse(any(cluster.admits(node, "old") for node in cluster.ports))
            cluster.await_doctor(0)


class Secret(unittest.TestCase):
    def test_ChangedAsTheDocsSay_NodesStayConnectedAndTheOldOneIsRefused(self):
        # The password is the first secret, as in a cluster that was given no other.
        with Secured(3, secret=None) as cluster, Load(cluster) as load:
            for secret, other in ((None, "new"), ("new", "old"), ("new", None)):
                for node in cluster.ports:
                    cluster.restart(node, cluster.settings("old", secret, other))
                    load.await_more()
                    warnings = [line for one in cluster.ports for line in cluster.warnings(one, "same secret")]
                    self.assertEqual(warnings, [])
                if not secret:
                    cluster.await_doctor(3, "admits nodes with a second secret")
            load.check(self)
            cluster.await_doctor(0)
            cluster.stop(3)
            cluster.file("3.toml", cluster.settings("old", None))
            cluster.start(3)
            cluster.await_warning(1, "same secret")
            cluster.await_doctor(1, "Node 3")
