"""An import looks at its source, and deletes nothing without evidence."""

import os
import re
import shutil
import threading

from server_test import OneNode
from servers import Cluster, Proxy, Redis, Sentinel, Tool, ask, wait_until

cluster = None  # one node
program = None


def start_over_option(output):
    return re.search(r"--start-over \d+", output)[0].split()


def start_over_option_of(node):
    return ["--start-over", str(ask(node.ports[1], "IMPORT STATUS")[5])]


def replica_of(master):
    return Redis(program, "--replicaof", "127.0.0.1", str(master.port))


def answer_of(server, command):
    """A sentinel disconnects the clients of a server whose role it changes."""
    try:
        return ask(server.port, command)
    except (OSError, AssertionError):
        return None


def await_link(replica):
    wait_until("the replica is linked", lambda: replica.client.info("master_link_status") == "up")


class Repeating(OneNode):
    def setUp(self):
        super().setUp()
        self.source = self.enterContext(Redis(program))
        self.source.client.must(["SET stock 5"])
        self.command = ("import", self.source.url, "--follow", "--replace")

    def restart_source(self, *commands):
        self.source.kill()
        self.source.start()
        self.source.client.must(commands)

    def test_AfterTheSwitchOver_NoRepeatChangesAnything(self):
        Tool(cluster, *self.command, "--switch-over").finish()
        self.node.must(["DECR stock"])
        with Proxy(self.source.port) as elsewhere:
            for url in (self.source.url, elsewhere.url):
                for options in (["--follow", "--replace"], ["--switch-over"], ["--follow", "--switch-over"]):
                    self.assertIn("nothing was changed", Tool(cluster, "import", url, *options).finish())
        self.assertIn("newer data", Tool(cluster, "import", self.source.url).finish(1))
        Tool(cluster, "import", "--end").finish()
        self.restart_source("SET stock 5")
        self.assertIn("takes writes again", Tool(cluster, *self.command).finish(1))
        self.source.kill()
        self.assertIn("nothing was changed", Tool(cluster, *self.command).finish())
        self.source.start()
        self.assertEqual(self.node.do("DECR stock"), 3)

    def test_AfterTheEnd_ARepeatKeepsLaterWrites(self):
        with Tool(cluster, *self.command) as follower:
            follower.await_output("following at offset")
            Tool(cluster, "import", "--end").finish()
            follower.finish(1)
        self.node.must(["DECR stock"])
        self.assertIn("--start-over", Tool(cluster, *self.command).finish(1))
        self.assertIn("newer data", Tool(cluster, "import", self.source.url).finish(1))
        self.assertEqual(self.node.do("DECR stock"), 3)

    def test_AfterAScan_ARepeatKeepsLaterWritesThoughPsyncIsAllowedThen(self):
        self.source.client.must(["ACL SETUSER default -psync"])
        self.assertIn("SCAN", Tool(cluster, *self.command).finish())
        self.node.must(["DECR stock"])
        self.source.client.must(["ACL SETUSER default +psync"])
        self.assertIn("--start-over", Tool(cluster, *self.command).finish(1))
        self.assertEqual(self.node.do("DECR stock"), 3)

    def test_AfterATrial_StartOverWorksOnce(self):
        Tool(cluster, *self.command, "--switch-over").finish()
        self.node.must(["SET trial 1"])
        self.source.client.must(["CONFIG SET min-replicas-to-write 0", "REPLICAOF NO ONE", "SET stock 9"])
        again = (*self.command, "--switch-over", *start_over_option(Tool(cluster, *self.command).finish(1)))
        Tool(cluster, *again).finish()
        self.node.must(["DECR stock"])
        Tool(cluster, *again).finish()
        self.assertEqual(self.node.do("MGET trial stock"), [None, b"8"])

    def test_AfterAnotherSource_TheFirstCommandDeletesNothing(self):
        with Redis(program) as other, Tool(cluster, *self.command) as first:
            first.await_output("following at offset")
            other.client.must(["SET stock 7"])
            Tool(cluster, "import", other.url, "--follow", "--replace", "--switch-over").finish()
        Tool(cluster, *self.command).finish(1)
        self.assertIn("newer data", Tool(cluster, "import", self.source.url).finish(1))
        self.assertEqual(self.node.do("DECR stock"), 6)

    def test_SwitchOverJustBeforeTheBegin_IsNoticed(self):
        may_go_on = threading.Event()
        with Proxy(cluster.ports[1], b"BEGIN", may_go_on.wait) as line, \
                Tool(cluster, *self.command, via=line.port) as slow:
            wait_until("IMPORT BEGIN is under way", line.has_come.is_set)
            Tool(cluster, *self.command, "--switch-over").finish()
            self.node.must(["DECR stock"])
            may_go_on.set()
            self.assertIn("nothing was changed", slow.finish())
        self.assertEqual(self.node.do("DECR stock"), 3)

    def test_SourceRestartsEmpty_TheCopyStaysUntilThatIsAskedFor(self):
        with Tool(cluster, *self.command) as follower:
            follower.await_output("following at offset")
            self.restart_source()
            self.assertIn("has come back empty", follower.finish(1))
        self.source.client.must(["SET new 1"])
        option = start_over_option(Tool(cluster, *self.command).finish(1))
        self.assertEqual(self.node.do("GET stock"), b"5")
        self.assertEqual(self.source.client.info("sync_full"), "0")
        Tool(cluster, *self.command, "--switch-over", *option).finish()
        self.assertEqual(self.node.do("MGET stock new"), [None, b"1"])

    def cut_a_copy_short(self):
        """Kills the tool when the cluster has the first step of a copy, with the key `stock`, but not the second."""
        self.source.client.must(["SET stock 6", "SELECT 1", *[["SET", key, os.urandom(10_000)] for key in range(140)],
                                 "SELECT 2", "SET last the-end", "SELECT 0"])
        is_over = threading.Event()
        self.addCleanup(is_over.set)
        with Proxy(cluster.ports[1], b"the-end", is_over.wait) as line, Tool(cluster, *self.command, via=line.port):
            self.await_value("stock", b"6")
        self.assertEqual(self.node.info("import_phase"), "copying")

    def assert_unfinished_copy_stays(self):
        self.restart_source("SET new 1")
        refused = Tool(cluster, *self.command).finish(1)
        self.assertIn("keeps its unfinished copy", refused)
        self.assertEqual((self.node.do("GET stock"), self.source.client.info("sync_full")), (b"6", "0"))
        Tool(cluster, *self.command, "--switch-over", *start_over_option(refused)).finish()
        self.assertEqual(self.node.do("MGET stock new"), [None, b"1"])

    def test_SourceRestartsDuringTheFirstCopy_ThePartStaysUntilThatIsAskedFor(self):
        self.cut_a_copy_short()
        self.assert_unfinished_copy_stays()

    def test_SourceRestartsDuringARepeatedCopy_ThePartStaysUntilThatIsAskedFor(self):
        self.source.client.must(["CONFIG SET repl-backlog-size 16384"])
        with Tool(cluster, *self.command) as follower:
            follower.await_output("following at offset")
        wait_until("the replica is gone", lambda: self.source.client.info("connected_slaves") == "0")
        self.cut_a_copy_short()
        self.assert_unfinished_copy_stays()

    def test_UnfinishedCopyOfTheSameHistory_IsRepeated(self):
        self.cut_a_copy_short()
        Tool(cluster, *self.command, "--switch-over").finish()
        self.assertIn("142 keys compared", Tool(cluster, "compare", self.source.url).finish())

    def test_ResumedWithOtherDatabases_IsRefused(self):
        self.source.client.must(["SELECT 2", "SET a 1"])
        for begun, others in (([], [["--source-database", "0"]]),
                              (["--source-database", "2"], [[], ["--source-database", "0"]])):
            with Tool(cluster, *self.command, *begun, *start_over_option_of(cluster)) as follower:
                follower.await_output("following at offset")
            for other in others:
                self.assertIn("has begun with", Tool(cluster, *self.command, *other).finish(1))
        self.assertIn("resuming", Tool(cluster, *self.command, *begun, "--switch-over").finish())

    def test_SourceRestartsFromAnOlderFile_TheCopyStays(self):
        with Tool(cluster, *self.command) as follower:
            follower.await_output("following at offset")
            wait_until("the fork has ended", lambda: self.source.client.info("rdb_bgsave_in_progress") == "0")
            self.source.client.must(["SAVE", "DECR stock"])
            self.await_value("stock", b"4")
            self.restart_source()
            self.assertIn("keeps its copy", follower.finish(1))
        self.assertEqual(self.node.do("GET stock"), b"4")


class KindsOfSources(OneNode):
    def test_SentinelOfTwoMasters_NeedsAName(self):
        with Redis(program) as one, Redis(program) as two, Sentinel(program, one=one, two=two) as sentinel:
            two.client.must(["SET a 2"])
            self.assertIn("#NAME", Tool(cluster, "import", sentinel.url).finish(1))
            Tool(cluster, "compare", sentinel.url + "#two").finish(1)
            Tool(cluster, "import", sentinel.url + "#two").finish()
            self.assertIn("1 keys compared", Tool(cluster, "compare", sentinel.url + "#two").finish())

    def test_SentinelFailsOver_TheNewMasterIsFollowedAndFenced(self):
        with Redis(program) as old, replica_of(old) as new:
            await_link(new)
            with Sentinel(program, shop=old) as sentinel, Tool(cluster, "import", sentinel.url, "--follow") as follower:
                follower.await_output("following at offset")
                self.assertIn(f"replicas: 127.0.0.1:{new.port}.", follower.output())
                wait_until("a failover begins", lambda: sentinel.client.do("SENTINEL FAILOVER shop") == b"+OK")
                wait_until("the replica is promoted", lambda: answer_of(new, "SET a 1") == b"+OK")
                self.await_value("a", b"1")
                wait_until("the failover has ended",
                           lambda: str(new.port).encode() in sentinel.client.do("SENTINEL MASTER shop"), 300)
                Tool(cluster, "import", sentinel.url, "--switch-over").finish()
                follower.finish()
            self.assertTrue(answer_of(new, "SET a 2").startswith(b"-"))

    def test_Replica_IsFollowedButItsMasterIsSwitched(self):
        with Redis(program) as master, replica_of(master) as replica:
            await_link(replica)
            refused = Tool(cluster, "import", replica.url, "--follow", "--switch-over").finish(1)
            self.assertIn(f"master 127.0.0.1:{master.port}", refused)
            with Tool(cluster, "import", replica.url, "--follow") as follower:
                follower.await_output("following at offset")
                master.client.must(["SET a 1"])
                self.assertIn(f":{replica.port}", Tool(cluster, "import", master.url, "--switch-over").finish())
                follower.finish()
            self.assertEqual(self.node.do("INCR a"), 2)

    def test_ReplicaWhoseMasterIsGone_IsCompared(self):
        with Redis(program) as replica:
            replica.client.must(["SET a 1", "REPLICAOF 127.0.0.1 1"])
            self.node.must(["SET a 1"])
            self.assertIn("0 differences", Tool(cluster, "compare", replica.url).finish())

    def test_ReplicaThatNeverHadAMaster_IsRefused(self):
        with Redis(program, "--replicaof", "127.0.0.1", "1", "--rename-command", "PSYNC", "") as replica:
            for command in ("import", "compare"):
                self.assertIn("without a link", Tool(cluster, command, replica.url).finish(1))

    def test_HostedSource_ReplaceIsRefused(self):
        with Redis(program, "--rename-command", "PSYNC", "") as source:
            source.client.must(["SET a 1"])
            self.node.must(["SET own 1"])
            refused = Tool(cluster, "import", source.url, "--follow", "--replace").finish(1)
            self.assertIn("nothing is deleted", refused)
            self.assertEqual(self.node.do("MGET a own"), [None, b"1"])

    def test_SourceWithoutInfo_IsNotTakenForEmpty(self):
        with Redis(program) as source:
            if source.version < (6,):
                self.skipTest("this server has no users")
            source.client.must(["SELECT 3", "SET a 1", "ACL SETUSER blind on >word ~* +@all -info -psync"])
            url = source.url.replace("//", "//blind:word@")
            Tool(cluster, "compare", url).finish(1)
            Tool(cluster, "import", url).finish()
            self.assertIn("1 keys compared", Tool(cluster, "compare", url).finish())

    def test_SourceThatCannotSave_IsCopiedWithFewForks(self):
        with Redis(program, "--save", "3600 1", "--repl-diskless-sync", "no") as source:
            source.client.must(["SET a 1"])
            shutil.rmtree(source.folder)
            self.assertIn("repl-diskless-sync", Tool(cluster, "import", source.url, "--follow").finish(1))
            self.assertEqual(source.client.info("sync_full"), "1")
            self.assertIn(b"MISCONF", source.client.do("PING"))
            self.assertIn("SCAN", Tool(cluster, "import", source.url).finish())
            Tool(cluster, "compare", source.url).finish()
            source.client.must(["CONFIG SET repl-diskless-sync yes"])
            Tool(cluster, "import", source.url, "--follow", "--replace", "--switch-over").finish()
            self.assertEqual(self.node.do("INCR a"), 2)

    def test_BacklogRunsOutAgainAndAgain_ThePausesGrow(self):
        overflow = ["MULTI", "CLIENT KILL TYPE slave", "EXEC", *[["SET", "filler", "x" * 10000]] * 50]
        with Redis(program, "--repl-backlog-size", "16384") as source, \
                Tool(cluster, "import", source.url, "--follow") as follower:
            def breaks_off():
                if source.client.info("connected_slaves") == "1":
                    source.client.must(overflow)
                return "trying again in 4 s" in follower.output()

            wait_until("the pause has grown", breaks_off, 200)

    def test_OneDatabase_IsFollowedAndCompared(self):
        with Redis(program) as source:
            source.client.must(["SET other 1", "SELECT 2", "SET a 1"])
            with Tool(cluster, "import", source.url, "--follow", "--source-database", "2") as follower:
                follower.await_output("following at offset")
                source.client.must(["SET b 1", "SELECT 0", "SET other 2"])
                output = Tool(cluster, "compare", source.url, "--source-database", "2").finish()
                self.assertIn("2 keys compared", output)
                self.assertIn("'other'", Tool(cluster, "compare", source.url).finish(1))

    def test_DataThatWouldBeEvicted_StopsTheFollowingAndIsNotSwitchedOver(self):
        with Cluster(cluster.binary, 1, ["--caches", "db=0 budget=1mb"]) as small, Redis(program) as source:
            with Tool(small, "import", source.url, "--follow") as follower:
                follower.await_output("following at offset")
                source.client.must([["SET", number, "x" * 10000] for number in range(100)])
                self.assertIn("going to evict", follower.finish(1))
            refused = Tool(small, "import", source.url, "--follow", "--switch-over").finish(1)
            self.assertIn("going to evict", refused)
            refused = Tool(small, "import", source.url, "--follow", *start_over_option_of(small)).finish(1)
            self.assertIn("going to evict", refused)
            self.assertNotIn("following at offset", refused)
            source.client.must(["FLUSHALL", "SET a 1"])
            Tool(small, "import", source.url, "--follow", "--switch-over").finish()

    def test_ClusterGoesDownDuringTheFirstCopy_TheSnapshotIsKept(self):
        with Redis(program) as source, Proxy(source.port, b"PSYNC", cluster.kill_all) as line:
            source.client.must(["SET a 1"])
            with Tool(cluster, "import", line.url, "--follow") as follower:
                try:
                    follower.await_output("waiting for the cluster")
                finally:
                    cluster.start_all()
                follower.await_output("following at offset")
            self.assertEqual((ask(cluster.ports[1], "GET a"), source.client.info("sync_full")), (b"1", "1"))


class LeftBehind(OneNode):
    def setUp(self):
        super().setUp()
        self.source = self.enterContext(Redis(program, "--notify-keyspace-events", "Ex"))
        if self.source.version < (6,):
            self.skipTest("this server has no users")
        self.source.client.must(["ACL SETUSER shop on >word ~order:* +@read"])
        self.addCleanup(self.node.do, "ACL DELUSER shop clerk")

    def test_UsersAndSettings_AreNamed(self):
        output = Tool(cluster, "import", self.source.url).finish()
        for name in ("'shop'", "notify-keyspace-events", "--redis-mode standalone"):
            self.assertIn(name, output)
        self.assertNotIn("'default'", output)

    def test_CopyUsers_CreatesOnlyThoseThatAreMissing(self):
        self.source.client.must(["ACL SETUSER clerk on >theirs +@all"])
        self.node.must(["ACL SETUSER clerk on >ours +@all"])
        output = Tool(cluster, "import", self.source.url, "--follow", "--switch-over", "--copy-users").finish()
        self.assertIn("rights in the cluster: 'clerk'\n", output)
        for login in ("AUTH shop word", "AUTH clerk ours"):
            self.assertEqual(ask(cluster.ports[1], login), b"+OK")
        self.assertEqual(self.node.do("ACL DRYRUN shop GET order:1"), b"+OK")
        self.assertNotEqual(self.node.do("ACL DRYRUN shop GET other"), b"+OK")

    def test_UserWhoseRightsWouldWiden_StopsTheImport(self):
        if self.source.client.do("ACL SETUSER clerk on >word db=1 +@all") != b"+OK":
            self.skipTest("this server can't limit a user to some databases")
        self.assertIn("refuses the user 'clerk'", Tool(cluster, "import", self.source.url, "--copy-users").finish(1))
        self.assertNotIn(b"clerk", self.node.do("ACL USERS"))
