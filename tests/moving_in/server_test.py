"""Copies, follows and compares a running server."""

import contextlib
import random
import subprocess
import threading
import unittest

from servers import Client, Cluster, Redis, Tool, ask, contents, free_ports, wait_until
from workload import fill, writes

cluster = None  # one node
program = None


@contextlib.contextmanager
def writing(source):
    """Writes all the time, and counts the acknowledged increments of the key `acknowledged`."""
    counts = {"acknowledged": 0, "refused": 0}
    ends = threading.Event()

    def write():
        dice = random.Random(2)
        with Client(source.port) as client:
            while not ends.wait(0.01):
                reply = client.do_all([*writes(dice, 10), "INCR acknowledged"])[-1]
                counts["acknowledged" if isinstance(reply, int) else "refused"] += 1

    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield counts
    finally:
        ends.set()
        thread.join()


def switch_over(nodes, source):
    """A switch-over gives up if the last writes take ten seconds, as they may on a busy machine."""
    for _ in range(5):
        with Tool(nodes, "import", source.url, "--switch-over") as tool:
            if "Try again" not in tool.outcome():
                return tool.finish()
    raise AssertionError("the switch-over has given up five times")


def await_more(counts, name):
    enough = counts[name] + 10
    wait_until(f"more writes are {name}", lambda: counts[name] >= enough)


class OneNode(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(Client(cluster.ports[1]))
        self.node.must(["IMPORT END", "FLUSHALL", "FUNCTION FLUSH"])

    def await_value(self, key, value):
        wait_until(f"{key} is {value}", lambda: self.node.do(["GET", key]) == value)

    def assert_like(self, source):
        ours, theirs = contents(cluster.ports[1], source), contents(source.port, source)
        self.assertEqual([key for key in ours.keys() | theirs.keys() if ours.get(key) != theirs.get(key)], [])


class Following(OneNode):
    def test_KillsOfTheToolAndTheLeader_NoWriteIsLostOrRepeated(self):
        with Cluster(cluster.binary) as three, Redis(program, "--repl-backlog-size", "100mb") as source:
            fill(source, 500)
            with writing(source) as counts:
                with Tool(three, "import", source.url, "--follow") as killed:
                    killed.await_output("following at offset")
                    await_more(counts, "acknowledged")
                with Tool(three, "import", source.url, "--follow") as follower:
                    follower.await_output("resuming at offset")
                    three.kill(three.leader())
                    await_more(counts, "acknowledged")
                    self.assertIn("CONFIG SET min-replicas-to-write 0", switch_over(three, source))
                    self.assertNotIn("afresh", follower.finish())
                await_more(counts, "refused")
            self.assertTrue(source.client.do(["EVAL", "return redis.call('INCR', 'x')", 0]).startswith(b"-"))
            Tool(three, "compare", source.url).finish()
            with Client(three.ports[three.leader()]) as node:
                self.assertEqual(int(node.do("GET acknowledged")), counts["acknowledged"])
            self.assertEqual(source.client.info("sync_full"), "1")

    def test_AllFormsOfWrites_ArriveThroughTheStream(self):
        with Redis(program, "--repl-diskless-sync", "no") as source, \
                Tool(cluster, "import", source.url, "--follow") as follower:
            follower.await_output("following at offset")
            fill(source)
            self.assertEqual(source.client.do("WAIT 1 0"), 1)
            self.assert_like(source)

    def test_ToolIsGone_TheModeIsVisibleAndCanBeEnded(self):
        with Redis(program) as source:
            self.node.must(["SET own 1"])
            self.assertIn("--replace", Tool(cluster, "import", source.url, "--follow").finish(1))
            with Tool(cluster, "import", source.url, "--follow", "--replace") as follower:
                source.client.must(["SET a 1"])
                self.await_value("a", b"1")
                follower.process.terminate()
                self.assertIn("--end", follower.finish(1))
            self.assertIn(source.url.encode(), self.node.do("SET b 1"))
            self.assertEqual(self.node.info("import_source"), source.url)
            self.assertIn("follows " + source.url, Tool(cluster, "status").finish())
            Tool(cluster, "import", "--end").finish()
            self.assertEqual(self.node.do_all(["SET b 1", "MGET a own"]), [b"+OK", [b"1", None]])

    def test_BacklogHasRunOut_CopiesAfresh(self):
        with Redis(program, "--repl-backlog-size", "16384", "--repl-diskless-sync", "yes") as source:
            source.client.must(["SET deleted 1"])
            with Tool(cluster, "import", source.url, "--follow") as killed:
                killed.await_output("following at offset")
            wait_until("the replica is gone", lambda: source.client.info("connected_slaves") == "0")
            source.client.must(["DEL deleted", *[["SET", "filler", "x" * 10000]] * 200, "SET new 1"])
            self.assertIn("afresh", Tool(cluster, "import", source.url, "--follow", "--switch-over").finish())
            self.assertEqual(self.node.do("MGET deleted new"), [None, b"1"])

    def test_WriteAboveALimit_StopsBeforeItAndResumesThere(self):
        with Cluster(cluster.binary, 1, cluster.options) as small, Redis(program) as source:
            with Tool(small, "import", source.url, "--follow", "--skip-unsupported") as follower:
                follower.await_output("following at offset")
                source.client.must(["INCR n", "SETBIT wide 1000000 1", "INCR n"])
                self.assertRegex(follower.finish(1), "SETBIT 'wide' .*--max-value-bytes")
            self.assertEqual(ask(small.ports[1], "GET n"), b"1")
            small.kill_all()
            small.options = ()
            small.start_all()
            self.assertIn("resuming", Tool(small, "import", source.url, "--follow", "--switch-over").finish())
            self.assertEqual([ask(small.ports[1], command) for command in ("GET n", "BITCOUNT wide")], [b"2", 1])

    def test_LittleRoomForWaitingWrites_StepsShrinkUntilOneWriteIsTooLarge(self):
        limits = ["--max-key-bytes=100", "--max-value-bytes=2048", "--max-pending-bytes=4096"]
        writes = [["SET", key, "x" * 1000] for key in range(20)]
        with Cluster(cluster.binary, 1, limits) as small, Redis(program) as source:
            source.client.must(writes)
            with Tool(small, "import", source.url, "--follow") as follower:
                follower.await_output("following at offset")
                source.client.must(["MULTI", *writes[:4], "EXEC"])
                self.assertIn("--max-pending-bytes", follower.finish(1))
            self.assertEqual(ask(small.ports[1], "DBSIZE"), 20)

    def test_CommandThatHoldfastLacks_StopsTheImportOrIsSkipped(self):
        with Redis(program) as source:
            with Tool(cluster, "import", source.url, "--follow") as follower:
                follower.await_output("following at offset")
                # Redis 8.8 has arrays, and renames a key that the cluster has not got.
                source.client.do_all(["PFADD p a", "PFDEBUG TODENSE p", "ARSET a 0 x", "RENAME a b", "INCR n"])
                self.assertRegex(follower.finish(1), "PFDEBUG.* --skip-unsupported")
            output = Tool(cluster, "import", source.url, "--follow", "--switch-over", "--skip-unsupported").finish()
            self.assertIn("skipped the command 'PFDEBUG'", output)
            self.assertEqual("RENAME 'a'" in output, source.has("ARSET"))
            self.assertEqual(self.node.do("GET n"), b"1")

    def test_SourceWithTlsAndAUser_IsFollowed(self):
        with Redis(program) as source:
            if source.version < (6,):
                self.skipTest("this server has no users")
            key, certificate, [port] = f"{source.folder}/key", f"{source.folder}/certificate", free_ports(1)
            subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                            "-subj", "/CN=source", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key,
                            "-out", certificate], check=True, capture_output=True)
            source.client.must(["SET a 1", "ACL SETUSER mover on >p@ss ~* +@all"])
            if source.client.do(["CONFIG", "SET", "tls-cert-file", certificate, "tls-key-file", key,
                                 "tls-auth-clients", "no", "tls-port", port]) != b"+OK":
                self.skipTest("this server can't turn TLS on")
            options = ["--follow", "--switch-over", "--source-tls-ca-cert-file", certificate]
            refused = Tool(cluster, "import", f"rediss://mover:no@127.0.0.1:{port}", *options).finish(1)
            self.assertIn("WRONGPASS", refused)
            output = Tool(cluster, "import", f"rediss://mover:p%40ss@127.0.0.1:{port}", *options).finish()
            self.assertNotIn("p@ss", output)
            self.assertEqual(self.node.do("INCR a"), 2)


class Copying(OneNode):
    def test_WithoutFollow_AddsTheKeysToThoseOfTheCluster(self):
        with Redis(program) as source:
            source.client.must(["SET a 1"])
            self.node.must(["SET own 1"])
            Tool(cluster, "import", source.url).finish()
            self.assertEqual(self.node.do_all(["MGET a own", "INCR a"]), [[b"1", b"1"], 2])

    def test_RepeatedCopy_ReplacesNewerValuesUnlessOnlyMissingKeysAreAskedFor(self):
        for options in ((), ("--rename-command", "PSYNC", "")):
            with self.subTest(options), Redis(program, *options) as source:
                self.node.must(["FLUSHALL"])
                source.client.must(["SET a 1", "RPUSH b 1"])
                self.assertNotIn("--only-missing", Tool(cluster, "import", source.url).finish())
                self.node.must(["INCR a", "DEL b"])
                Tool(cluster, "import", source.url, "--only-missing").finish()
                self.assertEqual(self.node.do_all(["GET a", "LLEN b", "DBSIZE"]), [b"2", 1, 2])
                self.assertIn("--only-missing", Tool(cluster, "import", source.url).finish())
                self.assertEqual(self.node.do("GET a"), b"1")

    def test_SourceThatForbidsPsync_IsScanned(self):
        with Redis(program, "--rename-command", "PSYNC", "") as source:
            fill(source)
            self.assertIn("writers must stop", Tool(cluster, "import", source.url, "--follow").finish())
            self.assert_like(source)


class Comparing(OneNode):
    def test_EachKindOfDifference_IsListed(self):
        common = ["RPUSH list a b", "SADD set a b", "ZADD zset 1 a", "HSET hash a 1", "XADD stream 1-1 a 1",
                  "XADD pending 1-1 a 1", "XGROUP CREATE pending g 0", "MSET text a expiry a type a same a missing a"]
        changes = ["LSET list 0 b", "SMOVE set extra a", "ZINCRBY zset 1 a", "HSET hash a 2", "XDEL stream 1-1",
                   "XREADGROUP GROUP g c STREAMS pending >", "APPEND text b", "EXPIRE expiry 100000",
                   "DEL type missing", "SADD type a", "SELECT 4", "SET elsewhere 1"]
        with Redis(program) as source:
            source.client.must(common)
            self.node.must(common)
            self.assertIn("11 keys compared, 0 differences", Tool(cluster, "compare", source.url).finish())
            self.node.must(changes)
            lines = Tool(cluster, "compare", source.url).finish(1).splitlines()
            self.assertEqual({line.split("'")[1] for line in lines if line.startswith("database")},
                             {"list", "set", "extra", "zset", "hash", "stream", "pending", "text", "expiry", "type",
                              "missing", "elsewhere"})
