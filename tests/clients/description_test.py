"""Tests, at a follower, what a node says about itself, and answers that must mean the same as in Redis."""

import importlib.util
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
import urllib.request

import redis

from cluster import HOST, free_ports, wait_until
from sentinels import HERE, call

cluster = None  # set by `run`

NCHAN = "/usr/lib/nginx/modules/ngx_nchan_module.so"
MEGABYTE = 1 << 20


class AtAFollower(unittest.TestCase):
    def setUp(self):
        self.port = cluster.ports[cluster.leader_and_follower()[1]]
        self.redis = self.enterContext(redis.Redis(HOST, self.port, decode_responses=True))
        self.redis.flushall()
        self.addCleanup(self.redis.flushall)


class Info(AtAFollower):
    def test_Version_IsTheSameEverywhere(self):
        versions = {call(self.port, "HELLO", 2)[3], self.redis.info()["redis_version"],
                    self.redis.eval("return redis.REDIS_VERSION", 0)}
        self.assertEqual(versions, {"7.4.0"})

    def test_Ids_NameTheProcessAndTheLog(self):
        def ids(field):
            return {line for port in cluster.ports.values() for line in call(port, "INFO").split()
                    if line.startswith(field + ":")}
        before = ids("run_id")
        self.assertEqual((len(before), len(ids("master_replid"))), (3, 1))
        self.assertRegex(min(before), "^run_id:[0-9a-f]{40}$")
        cluster.kill(cluster.followers()[0])
        cluster.start_all()
        self.assertEqual(len(before & ids("run_id")), 2)

    def test_LongestTurn_IsForgottenByResetstat(self):
        self.redis.eval("for i = 1, 2e7 do end", 0)
        before = self.redis.info("cpu")["used_cpu_longest_turn_usec"]
        self.assertGreater(before, 0)

        def is_forgotten():
            self.redis.config_resetstat()
            return self.redis.info("cpu")["used_cpu_longest_turn_usec"] < before

        wait_until("a shorter longest turn", is_forgotten)

    def test_Counters_FollowTheClients(self):
        self.redis.config_resetstat()
        self.redis.hset("h", "field", 1)
        self.redis.execute_command("HEXPIRE", "h", 1000, "FIELDS", 1, "field")
        call(self.port, "AUTH", "nobody", "wrong")
        with self.redis.pipeline() as watcher, self.redis.pubsub() as subscriber:
            watcher.watch("a", "b")
            subscriber.subscribe("news")
            subscriber.get_message(timeout=60)
            info = self.redis.info()
        names = ("watching_clients", "total_watched_keys", "pubsub_clients", "acl_access_denied_auth")
        self.assertEqual([info[name] for name in names], [1, 2, 1, 1])
        self.assertEqual(info["db0"]["subexpiry"], 1)

    def test_InAScript_HasOnlyWhatAllNodesShare(self):
        self.redis.set("k", 1)
        self.redis.eval("return redis.call('SET', 'info', redis.call('INFO', 'everything'))", 0)
        [text] = {call(port, "GET", "info") for port in cluster.ports.values()}
        for line in ("redis_version:7.4.0", "role:master", "maxmemory_policy:noeviction", "db0:keys=1,"):
            self.assertIn(line, text)
        self.assertEqual(call(self.port, "EVAL_RO", "return redis.call('INFO', 'Replication')", 0),
                         "# Replication\r\nrole:master\r\n")


@unittest.skipUnless(importlib.util.find_spec("redis.cache"), "redis-py has its cache from version 5.1 on")
class CacheOfRedisPy(AtAFollower):
    def test_Read_IsCachedUntilAnotherNodeChangesTheKey(self):
        config = importlib.import_module("redis.cache").CacheConfig()
        cached = self.enterContext(redis.Redis(HOST, self.port, protocol=3, cache_config=config))
        self.redis.set("k", "old")
        self.redis.config_resetstat()
        self.assertEqual([cached.get("k"), cached.get("k")], [b"old", b"old"])
        self.assertEqual(self.redis.info("commandstats")["cmdstat_get"]["calls"], 1)
        call(next(port for port in cluster.ports.values() if port != self.port), "SET", "k", "new")
        wait_until("the invalidation", lambda: cached.get("k") == b"new")


class Scans(AtAFollower):
    def pages(self, *words, count):
        found, cursor = [], 0
        while not found or cursor != "0":
            cursor, page = call(self.port, *words, cursor, "COUNT", count)
            found.append(page)
        return found

    def fill(self, names):
        self.redis.hset("hash", mapping=dict.fromkeys(names, 1))
        self.redis.sadd("set", *names)
        self.redis.zadd("zset", dict.fromkeys(names, 1))
        return [(("HSCAN", "hash"), 2), (("SSCAN", "set"), 1), (("ZSCAN", "zset"), 2)]

    def test_FewElements_ComeInOnePageOnlyIfTheyAreShort(self):
        for width, sizes in ((64, [25]), (65, [10, 10, 5])):
            self.redis.flushall()
            names = [f"{number:0{width}}" for number in range(25)]
            for words, step in self.fill(names):
                pages = [page[::step] for page in self.pages(*words, count=10)]
                self.assertEqual(([len(page) for page in pages], sorted(sum(pages, []))), (sizes, names))

    def test_HighCount_GivesPagesOfFourMegabytes(self):
        for count in (90, 140):
            self.redis.flushall()
            names = [f"{number:050000}" for number in range(count)]
            scans = self.fill(names)
            self.redis.mset(dict.fromkeys(names, 1))
            for words, step in [*scans, (("SCAN",), 1)]:
                pages = [[name for name in page[::step] if len(name) > 4] for page in self.pages(*words, count=9999)]
                self.assertLess(max(len("".join(page)) for page in pages), 4 * MEGABYTE + 50_000)
                self.assertTrue(sorted(sum(pages, [])) == names, words)


class SlowLog(AtAFollower):
    def test_Entries_AreAboutExecutionAndWaitsAreApart(self):
        self.addCleanup(self.redis.config_set, "slowlog-log-slower-than", 10_000)
        self.redis.config_set("slowlog-log-slower-than", 1)
        self.redis.slowlog_reset()
        loop = "for i = 1, 1e4 do end"
        for command in ("EVAL", "EVAL_RO"):
            self.redis.execute_command(command, loop, 0)
        executed, waited = ({entry[3][0]: entry[2] for entry in call(self.port, "SLOWLOG", "GET", -1, *words)}
                            for words in ((), ("WAITING",)))
        for command in ("EVAL", "EVAL_RO"):
            self.assertLess(executed[command], waited[command])


class Feeds(AtAFollower):
    def test_Values_NeedTheRightToGetThem(self):
        self.addCleanup(self.redis.acl_deluser, "reader")
        self.addCleanup(call, self.port, "FEED", "DROP", "log")

        def create(rules, *options):
            call(self.port, "ACL", "SETUSER", "reader", "reset", "on", ">pw", "~*", "+@stream", *rules)
            return call(self.port, "FEED", "CREATE", "log", "a:", *options, username="reader", password="pw")
        for rules in ([], ["(+get ~b:*)"], ["(+get %W~*)"], ["+@read", "-get"]):
            self.assertIn("right to run GET", create(rules, "VALUES", 9))
        self.assertIsInstance(create([]), int)
        call(self.port, "FEED", "DROP", "log")
        self.assertIsInstance(create(["(+get ~a*)"], "VALUES", 9), int)
        self.assertIsInstance(create([], "VALUES", 9), int, "an existing feed can be renewed")


class Dump(AtAFollower):
    def test_StreamWithADisputedLength_HasTheShortForm(self):
        value = "v" * 16_378
        self.redis.xadd("stream", {"field": value}, id="1-1")
        with redis.Redis(HOST, self.port) as binary:
            payload = binary.dump("stream")
            binary.restore("copy", 0, payload)
        self.assertIn(b"vv\x7f\xff", payload)
        self.assertEqual(self.redis.xrange("copy"), [("1-1", {"field": value})])


class Sentinels(unittest.TestCase):
    def test_NodesOnAllInterfaces_AreNamedByTheirHosts(self):
        private = ["unshare", "--map-root-user", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
        if subprocess.run([*private, "true"]).returncode != 0:
            self.skipTest("unshare --net is not allowed")
        subprocess.run([*private, sys.executable, "-B", "all_interfaces.py", cluster.binary], cwd=HERE, check=True)


class Nchan(AtAFollower):
    CONFIGURATION = """
        load_module {module}; daemon off; pid nginx.pid; error_log error.log notice; events {{}}
        http {{
          access_log off; client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .;
          scgi_temp_path .;
          upstream store {{ nchan_redis_server redis://{host}:{store}; }}
          server {{
            listen {host}:{port}; nchan_channel_id room;
            location /publish {{ nchan_publisher; nchan_redis_pass store; }}
            location /listen {{ nchan_subscriber; nchan_redis_pass store; }}
          }}
        }}"""

    def start_nginx(self):
        folder, [port] = self.enterContext(tempfile.TemporaryDirectory()), free_ports(1)
        with open(f"{folder}/nginx.conf", "w") as file:
            file.write(self.CONFIGURATION.format(module=NCHAN, host=HOST, store=self.port, port=port))
        program = shutil.which("nginx", path=os.environ["PATH"] + ":/usr/sbin")
        self.assertIsNotNone(program, "scripts/setup --tests installs nginx")
        nginx = self.enterContext(subprocess.Popen([program, "-p", folder, "-c", "nginx.conf", "-e", "error.log"]))
        self.addCleanup(nginx.terminate)
        # Nchan may never answer a request that arrives while it connects.
        log = pathlib.Path(folder, "error.log")
        wait_until("Nchan to connect", lambda: log.exists() and "store: ready" in log.read_text())
        return f"http://{HOST}:{port}"

    def test_Message_GoesFromOneNginxToAnother(self):
        http = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        one, other = self.start_nginx(), self.start_nginx()
        http.open(one + "/publish", b"hello", timeout=60).close()
        with http.open(other + "/listen", timeout=60) as response:
            self.assertEqual(response.read(), b"hello")
        self.assertTrue(self.redis.keys("*room*"))
