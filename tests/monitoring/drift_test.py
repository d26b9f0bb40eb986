"""Tests node settings that conflict with the cluster's state, and rotation of the password and the cluster secret."""

import collections
import contextlib
import signal

import pytest

from harness import HOST, Client, free_port, repeating, wait_until
from harness.marks import not_in, started_with
from monitoring.doctor import await_doctor, bystander, needs_peers
from monitoring.watching import await_readyz

pytestmark = started_with(listeners=["http"])

LRU = "maxmemory-policy = 'allkeys-lru'"
OFF = "maxmemory-policy = 'noeviction'"


@pytest.fixture
def configured(new_shape):
    """Returns a function that starts the nodes with `text` as their configuration files.

    `first` gives some nodes a different file: the first node gets `first[0]`, the second `first[1]`, and so on.
    """
    def start(text, first=(), password=None):
        shape, texts = new_shape(), iter(first)
        for node in shape.nodes:
            node.options.append(f"--config={configure(node, next(texts, text))}")
        log_in(shape, password)
        shape.start()
        for node in shape.nodes:
            await_writes(node)
        return shape
    return start


@pytest.fixture
def secrets(tmp_path):
    """Returns a function that writes secrets to files, and gives back the configuration lines for those files."""
    def line(name, text):
        (tmp_path / text).write_text(text + "\n")
        return f"{name} = '{tmp_path / text}'"

    def lines(password, secret="a secret", other=None):
        given = {"password-file": password, "cluster-secret-file": secret, "other-cluster-secret-file": other}
        return "\n".join(line(name, text) for name, text in given.items() if text)
    return lines


def log_in(shape, password):
    """Gives the password to the test's clients and tools, but not to the servers."""
    for cluster in shape.clusters:
        cluster.program = cluster.program.having(HOLDFAST_PASSWORD=password)
    for node in shape.nodes:
        node.login = {"password": password}


def configure(node, text):
    file = node.data.with_suffix(".toml")
    file.write_text(text + "\n")
    return file


def restart(shape, nodes, text):
    for node in nodes:
        configure(node, text)
        node.stop()
        node.start()
        await_readyz(shape.nodes)


def reload(node, text):
    configure(node, text)
    node.popen.send_signal(signal.SIGHUP)


def await_writes(node):
    node.await_answer("SET", "k", "v")


def setting(node, name="maxmemory-policy"):
    """Returns the value of a setting, after the settings from the node's configuration file have been committed.

    A write through the same node waits for that commit, provided that both go through the same log. Settings go through
    the log of shard 1, so the write uses database 1, which is stored at that shard.
    """
    wait_until("a write", lambda: node.ask("SET", "k", "v", db=1) == "OK")
    return node.ask("CONFIG", "GET", name)[1]


def await_setting(shape, value, name="maxmemory-policy"):
    wait_until(f"{name} {value}", lambda: all(setting(node, name) == value for node in shape.nodes))


def warnings(node, text):
    return [line for line in node.log(since_launch=True).splitlines() if " warning " in line and text in line]


def await_warning(node, text, count=1):
    wait_until(f"the warning '{text}'", lambda: len(warnings(node, text)) >= count)


def admits(node, password):
    return not node.ask("AUTH", password, password=None).startswith("WRONGPASS")


class Load(contextlib.ExitStack):
    """Keeps logging in and writing at each node in the background, and counts the replies for check().

    Connection errors are ignored, because the tests restart nodes.
    """

    def __init__(self, shape):
        super().__init__()
        self.nodes = shape.nodes
        self.replies = collections.Counter()
        self.enter_context(repeating(self.visit_nodes, pause_s=0.05))

    def visit_nodes(self):
        for node in self.nodes:
            with contextlib.suppress(OSError), Client(node.port) as client, Client(node.port) as stranger:
                if (reply := client.do("AUTH", node.login["password"])) == "OK":
                    reply = client.do("SET", "load", "v")
                self.replies[reply.split()[0]] += 1
                self.replies["stranger: " + str(stranger.do("GET", "load")).split()[0]] += 1

    def await_more(self):
        """Waits for two more rounds of writes, so that no login with a previous password is still in flight."""
        count = self.replies["OK"] + 2 * len(self.nodes)
        wait_until("more writes", lambda: self.replies["OK"] >= count)

    def check(self):
        # Tolerate transient errors: a busy machine may cause an election, and a stopping node rejects requests.
        passing = {"CLUSTERDOWN", "UNKNOWN", "TRYAGAIN", "LOADING"}
        assert set(self.replies) - passing == {"OK", "stranger: NOAUTH"}, self.replies


class Eviction:
    @needs_peers
    @started_with(sizes=(3, 1, 1))  # only shard 1 needs three nodes: it decides the settings of all shards
    def test_LinesDiffer_NoRestartTurnsItOn(self, configured):
        shape = configured("", first=(OFF, "", LRU))
        first, second, third = shape.clusters[0]
        restart(shape, [third], LRU)
        assert setting(third) == "noeviction"
        await_warning(third, "maxmemory-policy is 'allkeys-lru' in the settings, but 'noeviction'")
        await_doctor(shape, "It differs on node 1", code=3)
        reload(third, LRU)
        await_warning(third, "maxmemory-policy is 'allkeys-lru'", count=2)

        reload(first, LRU)
        await_setting(shape, "allkeys-lru")
        await_doctor(shape, "On node 2, maxmemory-policy is missing in the settings", code=3)
        reload(second, LRU)
        await_doctor(shape, code=0)

        assert shape.ask("CONFIG", "SET", "maxmemory-policy", "noeviction") == "OK"
        restart(shape, [first], LRU)
        assert setting(first) == "noeviction"
        await_doctor(shape, "On nodes 1, 2 and 3, maxmemory-policy is 'allkeys-lru' in the settings", code=3)

    def test_LineIsRemovedAtARestart_ItEnds(self, configured):
        shape = configured(LRU + "\ncaches = 'db=1 budget=1kb'")
        assert setting(shape.entry) == "allkeys-lru"
        for node in shape.nodes:
            assert node.ask("RAFT", "SNAPSHOT") == "OK"
        restart(shape, shape.nodes, "")
        await_setting(shape, "noeviction")
        await_setting(shape, "", "caches")

    def test_SetByAClient_OutlivesARestartAndIsNamed(self, configured):
        shape = configured("")
        assert shape.ask("CONFIG", "SET", "caches", "db=1 budget=1kb") == "OK"
        restart(shape, [shape.entry], "")
        await_warning(shape.entry, "caches is missing in the settings, but 'db=1 budget=1024")
        shard = "Shard 3: " if shape.has_shards else ""
        nodes = "node 1" if len(shape.cluster) == 1 else "nodes 1, 2 and 3"
        await_doctor(shape, f"note {shard}On {nodes}, caches is missing", code=0)

    def test_ClientsAreForbidden_OnlyTurnItOffOrBackToTheSettings(self, configured):
        shape = configured(LRU + "\nclient-eviction = 'no'")
        for name, value in (("maxmemory-policy", "allkeys-lfu"), ("caches", "db=1 budget=1kb")):
            assert "client-eviction" in shape.ask("CONFIG", "SET", name, value)
        assert "ERR" in shape.ask("CONFIG", "SET", "client-eviction", "yes")
        for value in ("noeviction", "allkeys-lru"):
            assert shape.ask("CONFIG", "SET", "maxmemory-policy", value, "caches", "") == "OK"
            assert setting(shape.entry) == value


class OtherSettingsOfTheCluster:
    def test_InTheFile_FollowTheSameRule(self, configured):
        shape = configured("max-work-ms = 700\nmax-reply-bytes = '1mb'\nnotify-keyspace-events = 'EKA'")
        await_setting(shape, "700", "max-work-ms")
        await_setting(shape, "1048576", "max-reply-bytes")
        await_setting(shape, "AKE", "notify-keyspace-events")
        await_doctor(shape, code=0)
        for node in shape.nodes:
            reload(node, "")
        await_setting(shape, "5000", "max-work-ms")


class Members:
    @not_in("follower", reason="the entry must be the only node of its cluster")
    def test_FolderOfASingleNode_SaysThatItIsAlone(self, shape):
        node = shape.entry
        node.stop()
        node.start("--id=1", f"--cluster=1={node.peer_address},2={HOST}:{free_port()}")
        await_warning(node, "cluster lists nodes 1 and 2 in the settings, but the cluster consists of node 1")
        await_doctor(shape, "cluster lists nodes 1 and 2", code=3)


class Password:
    @needs_peers
    def test_DefaultWasChanged_NewPasswordOfAllNodesReplacesTheOld(self, configured, secrets):
        shape = configured(secrets("old"), password="old")
        *others, early = shape.nodes
        assert shape.ask("ACL", "SETUSER", "default", "-flushall") == "OK"
        restart(shape, [early], secrets("new"))
        await_warning(early, "password does not count")
        await_doctor(shape, f"On node {early.id}, password does not count", code=3)
        restart(shape, others, secrets("new"))
        log_in(shape, "new")
        for node in shape.nodes:
            await_writes(node)
            assert not admits(node, "old")
        assert "NOPERM" in shape.ask("FLUSHALL")
        await_doctor(shape, code=0)

    def test_DefaultWasChangedWithoutPassword_ALaterOneClosesTheDoorForGood(self, configured, secrets):
        shape = configured(secrets(None))
        assert shape.ask("ACL", "SETUSER", "default", "-flushall") == "OK"
        for password in ("new", None):
            restart(shape, shape.nodes, secrets(password))
            log_in(shape, "new")
            # Each node reports its configured password to the cluster when it starts. Begin with the node that was
            # restarted last: once it accepts writes, the cluster has the reports of all nodes.
            for node in reversed(shape.nodes):
                await_writes(node)
                assert node.ask("GET", "k", password=None).startswith("NOAUTH")

    @needs_peers
    def test_NodesHaveDifferentOnes_TheDoctorSaysSo(self, configured, secrets):
        shape = configured(secrets("old"), password="old")
        node = bystander(shape)
        restart(shape, [node], secrets("new"))
        await_doctor(shape, f"Node {node.id} refuses the login that other nodes accept", code=3)

    def test_ChangedAsTheDocsSay_NoClientIsRefusedAndNoDoorIsOpen(self, configured, secrets):
        shape = configured(secrets("old"), password="old")
        thief = shape.nodes[-1].connect()
        with Load(shape) as load:
            assert thief.do("PING") == "PONG"
            assert shape.ask("ACL", "SETUSER", "default", ">new") == "OK"
            load.await_more()
            await_doctor(shape, "password is not the only one", code=0)
            log_in(shape, "new")
            load.await_more()
            assert shape.nodes[0].ask("ACL", "SETUSER", "default", "<old") == "OK"
            restart(shape, shape.nodes, secrets("new"))
            load.await_more()
        load.check()
        pytest.raises(ConnectionError, thief.read)
        assert not any(admits(node, "old") for node in shape.nodes)
        await_doctor(shape, code=0)


class Secret:
    @needs_peers
    @pytest.mark.long
    def test_ChangedAsTheDocsSay_NodesStayConnectedAndTheOldOneIsRefused(self, configured, secrets):
        # No cluster secret is configured at first, so the password serves as the secret.
        shape = configured(secrets("old", None), password="old")
        with Load(shape) as load:
            for secret, other in ((None, "new"), ("new", "old"), ("new", None)):
                for node in shape.nodes:
                    restart(shape, [node], secrets("old", secret, other))
                    load.await_more()
                    assert [line for one in shape.nodes for line in warnings(one, "same secret")] == []
                if not secret:
                    await_doctor(shape, "admits nodes with a second secret", code=3)
        load.check()
        await_doctor(shape, code=0)
        node = bystander(shape)
        node.stop()
        configure(node, secrets("old", None))
        node.start()
        await_warning(shape.entry, "same secret")
        await_doctor(shape, f"Node {node.id}", code=1)
