"""The limits of memory, eviction, expiry and waiting on real servers. No test measures a time."""

import pathlib
import re
import socket
import subprocess
import unittest

import redis

from cluster import HOST, Cluster, free_ports, wait_until

cluster = None  # set by `run`
MIB = 1 << 20
RUNAWAY = "local text, all = ('x'):rep(1e5), {} while true do all[#all + 1] = text .. #all end"


def connect(port):
    return redis.Redis(host=HOST, port=port, decode_responses=True)


def write_keys(client, prefix, count, size, *options):
    """Returns how many were accepted."""
    script = "return redis.call('set', KEYS[1], ('v'):rep(ARGV[1]), unpack(ARGV, 2))"
    accepted = 0
    for first in range(0, count, 100):
        pipeline = client.pipeline(transaction=False)
        for number in range(first, min(first + 100, count)):
            pipeline.eval(script, 1, f"{prefix}{number}", size, *options)
        accepted += pipeline.execute(raise_on_error=False).count("OK")
    return accepted


def last_index(client):
    fields = client.execute_command("RAFT", "STATUS")
    return dict(zip(fields[::2], fields[1::2]))["last_index"]


def resident_mib(process, field):
    status = pathlib.Path(f"/proc/{process.pid}/status").read_text()
    return int(re.search(field + r":\s*(\d+)", status)[1]) // 1024


class Limits(unittest.TestCase):
    def node(self, *options):
        self.nodes = self.enterContext(Cluster(cluster.binary, nodes=1, options=options))
        client = connect(self.nodes.ports[1])
        self.addCleanup(client.close)
        wait_until("the newest rules", lambda: client.eval("return redis.REDIS_VERSION", 0) == "7.4.0")
        return client

    def test_SmallMaxmemory_IsMostlyForTheData(self):
        client = self.node("--maxmemory=32mb")
        self.assertGreater(write_keys(client, "page:", 3300, 10_000), 2600)
        self.assertLess(client.info()["used_memory"], 34 * MIB)

    def test_VolatilePolicy_KeepsALockWhileTheDataFits(self):
        client = self.node("--maxmemory=32mb", "--maxmemory-policy=volatile-lru")
        self.assertEqual(write_keys(client, "lasting:", 2950, 10_000), 2950)
        for attempt in range(20):
            self.assertEqual(bool(client.set("lock", attempt, nx=True, ex=600)), attempt == 0)
        self.assertEqual(client.info()["evicted_keys"], 0)

    def test_AfterARestart_TheSizeOfTheStoreIsKnownAtOnce(self):
        client = self.node("--maxmemory=32mb", "--maxmemory-policy=allkeys-lru")
        client.eval("for i = 1, 300000 do redis.call('set', i, 'v') end", 0)
        client.execute_command("RAFT", "SNAPSHOT")
        self.nodes.kill_all()
        self.nodes.start_all()
        client.close()
        for _ in range(8):
            self.assertEqual(write_keys(client, f"page{_}:", 30, 250_000), 30)
            self.assertLess(client.info()["used_memory_data_estimate"], 44 * MIB)

    def test_ClientsOfTheSentinelPort_TakeNothingFromTheData(self):
        port = free_ports(1)[0]
        client = self.node("--maxmemory=12mb", f"--sentinel-listen={HOST}:{port}")
        stranger = self.enterContext(connect(port).pubsub())
        for number in range(1500):
            stranger.subscribe(f"{number}:".ljust(3900, "x"))
            self.assertEqual(stranger.get_message(timeout=60)["type"], "subscribe")
        self.assertGreater(client.info()["used_memory"], 12 * MIB)
        self.assertTrue(client.set("order", "paid"))

    def test_MemoryLimit_HoldsAgainstScriptsRepliesAndUndo(self):
        client = self.node("--memory-limit=256mb")
        settings = client.config_get("max*")
        self.assertEqual((settings["maxmemory"], settings["max-value-bytes"]), (str(80 * MIB), str(4 * MIB)))
        self.assertLess(write_keys(client, "", 100, MIB - 100), 80)
        rewrite = "for i = 0, 60 do redis.call('set', i, ('w'):rep(2 ^ 20 - 100)) end"
        for command, error in ((("EVAL", RUNAWAY, 0), "memory-limit"), (("EVAL_RO", RUNAWAY, 0), "memory-limit"),
                               (("EVAL", rewrite, 0), "maxmemory"), (("MGET", *[0] * 300), "reply"),
                               (("CONFIG", "SET", "maxmemory", "200mb"), "at most 80mb")):
            with self.subTest(command[0]), self.assertRaisesRegex(redis.ResponseError, error):
                client.execute_command(*command)
        readers = [self.enterContext(socket.create_connection((HOST, self.nodes.ports[1]))) for _ in range(100)]
        for reader in readers:
            reader.sendall(b"MGET 1 2 3 4 5 6 7\r\n")
        wait_until("slow readers to be closed", lambda: client.info()["evicted_clients"] > 50)
        self.assertLess(resident_mib(self.nodes.processes[1], "VmHWM"), 256)

    def test_MemoryLimit_NamesSettingsThatDoNotFit(self):
        for options, code, text in ((["--memory-limit=auto"], 0, ""), (["--memory-limit=256"], 2, "at least 128mb"),
                                    (["--memory-limit=1gb", "--maxmemory=1gb"], 2, "at most 457mb"),
                                    (["--memory-limit=1gb", "--maxmemory-clients=1gb"], 2, "leaves no room")):
            ports = [f"--{flag}={HOST}:{port}" for flag, port in zip(("listen", "peer-listen"), free_ports(2))]
            words = [cluster.binary, "server", "--check", f"--data={cluster.folder}/new", *ports, *options]
            done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
            self.assertEqual(done.returncode, code, done.stdout)
            self.assertIn(text, done.stdout)

    def test_HashChangedDuringASnapshot_ItsOldVersionIsFreedWithoutAnotherWrite(self):
        client = self.node()
        fill = "for i = 1, 10000 do redis.call('hset', 'h', i, ARGV[1]:rep(4000)) end"
        client.eval(fill, 0, "a")
        with socket.create_connection((HOST, self.nodes.ports[1])) as other:
            other.sendall(b"RAFT SNAPSHOT\r\n")
            client.eval(fill, 0, "b")
            self.assertFalse(other.recv(100).startswith(b"-"))
        wait_until("the memory of one version", lambda: client.info()["used_memory"] < 60 * MIB)

    def test_AfterChurn_ResidentMemoryComesBack(self):
        client = self.node("--activedefrag=no")
        every = "for i = 1, 300000 do {} end"
        client.eval(every.format("redis.call('set', i, ('v'):rep(300), 'ex', 9999)"), 0)
        client.eval(every.format("if i % 8 > 0 then redis.call('del', i) end"), 0)

        def excess_mib():
            return resident_mib(self.nodes.processes[1], "VmRSS") - 1.3 * client.info()["used_memory"] / MIB

        self.assertGreater(excess_mib(), 60)
        doctor = [cluster.binary, "doctor", f"--endpoints={HOST}:{self.nodes.ports[1]}"]
        wait_until("the doctor to show it", lambda: "unless activedefrag is no" in subprocess.run(
            doctor, capture_output=True, text=True, check=False).stdout)
        client.config_set("activedefrag", "yes")
        wait_until("the memory to come back", lambda: excess_mib() < 32)
        self.assertEqual(client.mget(7, 8, 300000), [None, "v" * 300, "v" * 300])


class AtAFollower(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        options = ["--election-timeout-min=2s", "--election-timeout-max=3s"]
        cls.nodes = cls.enterClassContext(Cluster(cluster.binary, options=options))

    def setUp(self):
        self.ports = [self.nodes.ports[node] for node in self.nodes.leader_and_follower()]
        self.leader, self.follower = map(connect, self.ports)
        wait_until("the newest rules", lambda: self.follower.eval("return redis.REDIS_VERSION", 0) == "7.4.0")
        self.follower.flushall()

    def test_WaitsThatTimeOut_WriteNothing(self):
        self.follower.xgroup_create("stream", "group", mkstream=True)
        self.follower.xgroup_createconsumer("stream", "group", "worker")
        before = last_index(self.leader)
        for _ in range(10):
            for client in (self.leader, self.follower):
                self.assertIsNone(client.brpop(["a", "b"], 0.01))
                self.assertIsNone(client.blmove("a", "b", 0.01))
                self.assertIsNone(client.bzpopmin("z", 0.01))
                self.assertFalse(client.xreadgroup("group", "worker", {"stream": ">"}, block=10))
        # The nodes may still write their settings, and a slow machine the time of the consumer.
        self.assertLess(last_index(self.leader) - before, 8)

    def test_Wait_SeesWhatAnotherNodeHasAcknowledged(self):
        for number in range(50):
            self.leader.rpush("jobs", number)
            self.assertEqual(self.follower.blpop("jobs", 0.001), ("jobs", str(number)))
            self.leader.set(f"text{number}", "v")
            self.assertRaisesRegex(redis.ResponseError, "WRONGTYPE", self.follower.blpop, f"text{number}", 0)

    def test_Read_NeverSeesAKeyThatIsDue(self):
        for _ in range(300):
            self.leader.set("brief", "v", px=2)
            # PTTL has the leader's time, and would answer 0 for a key that is due but still there.
            while (left := self.follower.pttl("brief")) != -2:
                self.assertGreater(left, 0)

    def test_ExpiriesOfUnreadKeys_ShareEntries(self):
        self.follower.eval("for i = 1, 1000 do redis.call('set', i, 'v', 'px', 200 + i) end", 0)
        before = last_index(self.leader)
        wait_until("all keys to expire", lambda: not self.leader.info("keyspace"))
        self.assertLess(last_index(self.leader) - before, 40)

    def test_ManyKeysExpire_CachesHearOfTheirOwnKeysOnly(self):
        with self.follower.pubsub() as listener:
            listener.execute_command("CLIENT", "ID")
            listener_id = listener.parse_response()
            listener.subscribe("__redis__:invalidate")
            self.assertEqual(listener.get_message(timeout=60)["type"], "subscribe")
            reader = redis.Redis(host=HOST, port=self.ports[1], single_connection_client=True)
            reader.client_tracking_on(clientid=listener_id)
            self.follower.mset({"config": "blue", "rate:5000": "1"})
            reader.mget("config")
            self.follower.eval("for i = 1, 5000 do redis.call('set', 'rate:' .. i, 1, 'px', 1) end", 0)
            wait_until("the keys to expire", lambda: self.follower.dbsize() == 1)
            self.follower.set("config", "green")
            self.assertEqual(listener.get_message(timeout=60)["data"], ["config"])

    def test_BuffersOfAFollower_EvictNothing(self):
        for port in self.nodes.ports.values():
            connect(port).config_set("maxmemory", "32mb")
            self.addCleanup(connect(port).config_set, "maxmemory", 0)
        self.follower.config_set("maxmemory-policy", "allkeys-lru")
        self.addCleanup(self.follower.config_set, "maxmemory-policy", "noeviction")
        self.assertEqual(write_keys(self.leader, "", 13, 2 * MIB - 100), 13)
        for _ in range(10):
            reader = self.enterContext(socket.create_connection((HOST, self.ports[1])))
            reader.sendall(b"MGET 1 2 3 4 5 6\r\n")
        wait_until("the buffers to fill", lambda: self.follower.info()["used_memory"] > 64 * MIB)
        self.assertEqual(write_keys(self.follower, "small", 500, 10), 500)
        self.assertEqual(self.leader.dbsize(), 513)
