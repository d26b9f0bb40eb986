"""Tests how an import detects and handles the role, the restrictions and the users of its source server."""

import shutil

import pytest

from harness import HOST, Proxy, free_port, wait_until
from harness.marks import shapeless
from moving_in.servers import Sentinel, Source
from moving_in.workload import LIBRARY


def replica_of(master):
    return Source(master.program, "--replicaof", "127.0.0.1", str(master.port))


def await_link(replica):
    wait_until("the replica is linked", lambda: replica.info().get("master_link_status") == "up")


@shapeless("the tool finds and reads its source in the same way for any store")
class FindingTheSource:
    @pytest.fixture
    def target(self, one_node):
        return one_node

    def test_SentinelOfTwoMasters_NeedsAName(self, target, program):
        with Source(program) as one, Source(program) as two, Sentinel(program, one=one, two=two) as sentinel:
            two.client.must_all(["SET a 2"])
            assert "#NAME" in target.run("import", sentinel.url, code=1)
            target.run("compare", sentinel.url + "#two", code=1)
            target.run("import", sentinel.url + "#two")
            assert "1 keys compared" in target.run("compare", sentinel.url + "#two")

    def test_ReplicaWhoseMasterIsGone_IsCompared(self, target, client, program):
        with Source(program) as replica:
            replica.client.must_all(["SET a 1", ["REPLICAOF", HOST, free_port()]])
            client.must_all(["SET a 1"])
            assert "0 differences" in target.run("compare", replica.url)

    def test_ReplicaThatNeverHadAMaster_IsRefused(self, target, program):
        with Source(program, "--replicaof", HOST, free_port(), "--rename-command", "PSYNC", "") as replica:
            for command in ("import", "compare"):
                assert "without a link" in target.run(command, replica.url, code=1)

    def test_SourceWithoutInfo_IsNotTakenForEmpty(self, target, source):
        if source.version < (6,):
            pytest.skip("this server has no users")
        source.client.must_all(["SELECT 3", "SET a 1", "ACL SETUSER blind on >word ~* +@all -info -psync"])
        url = source.url.replace("//", "//blind:word@")
        target.run("compare", url, code=1)
        assert "does not tell whether it was written to" in target.run("import", url)
        assert "1 keys compared" in target.run("compare", url)
        source.client.must_all(["ACL SETUSER blind -select +select|0"])
        assert "further databases" in target.run("import", url)
        assert "further databases" in target.run("compare", url, code=1)

    def test_SourceThatHidesItsFunctions_IsNotTakenForOneWithoutAny(self, target, program):
        with Source(program, "--rename-command", "PSYNC", "") as source:
            if not source.has("FUNCTION"):
                pytest.skip("this server has no functions")
            source.client.must_all([["FUNCTION", "LOAD", LIBRARY], "SAVE"])
            source.kill()
            source.options += ["--rename-command", "FUNCTION", ""]
            source.start()
            for command in ("import", "compare"):
                assert "its functions" in target.run(command, source.url, code=1)

    def test_BacklogRunsOutAgainAndAgain_ThePausesGrow(self, target, program):
        overflow = ["MULTI", "CLIENT KILL TYPE slave", "EXEC", *[["SET", "filler", "x" * 10000]] * 50]
        with Source(program, "--repl-backlog-size", "16384") as source, \
                target.start("import", source.url, "--follow") as follower:
            def breaks_off():
                if source.info().get("connected_slaves") == "1":
                    source.client.must_all(overflow)
                return "trying again in 4 s" in follower.log()

            wait_until("the pause has grown", breaks_off, 200)


class KindsOfSources:
    def test_SentinelFailsOver_TheNewMasterIsFollowedAndFenced(self, target, program):
        with Source(program) as old, replica_of(old) as new:
            await_link(new)
            with Sentinel(program, shop=old) as sentinel, target.start("import", sentinel.url, "--follow") as follower:
                follower.await_log("following at offset")
                assert f"replicas: 127.0.0.1:{new.port}." in follower.log()
                wait_until("a failover begins", lambda: sentinel.client.do("SENTINEL", "FAILOVER", "shop") == b"OK")
                wait_until("the replica is promoted", lambda: new.ask("SET", "a", 1) == "OK")
                target.await_value("a", b"1")
                wait_until("the failover has ended",
                           lambda: str(new.port).encode() in sentinel.client.do("SENTINEL", "MASTER", "shop"), 300)
                target.run("import", sentinel.url, "--switch-over")
                follower.finish()
            assert new.ask("SET", "a", 2).startswith(("NOREPLICAS", "READONLY"))

    def test_Replica_IsFollowedButItsMasterIsSwitched(self, target, client, program):
        with Source(program) as master, replica_of(master) as replica:
            await_link(replica)
            refused = target.run("import", replica.url, "--follow", "--switch-over", code=1)
            assert f"master 127.0.0.1:{master.port}" in refused
            with target.start("import", replica.url, "--follow") as follower:
                follower.await_log("following at offset")
                master.client.must_all(["SET a 1"])
                assert f":{replica.port}" in target.run("import", master.url, "--switch-over")
                follower.finish()
            assert client.do("INCR", "a") == 2

    def test_HostedSource_ReplaceIsRefused(self, target, client, program):
        with Source(program, "--rename-command", "PSYNC", "") as source:
            source.client.must_all(["SET a 1"])
            client.must_all(["SET own 1"])
            refused = target.run("import", source.url, "--follow", "--replace", code=1)
            assert "nothing is deleted" in refused
            assert target.values("a own") == [None, b"1"]

    def test_SourceThatCannotSave_IsCopiedWithFewForks(self, target, client, program):
        with Source(program, "--save", "3600 1", "--repl-diskless-sync", "no") as source:
            source.client.must_all(["SET a 1"])
            shutil.rmtree(source.folder)
            assert "repl-diskless-sync" in target.run("import", source.url, "--follow", code=1)
            assert source.info().get("sync_full") == "1"
            assert "MISCONF" in source.client.do("PING")
            assert "SCAN" in target.run("import", source.url)
            target.run("compare", source.url)
            source.client.must_all(["CONFIG SET repl-diskless-sync yes"])
            target.run("import", source.url, "--follow", "--replace", "--switch-over")
            assert client.do("INCR", "a") == 2

    def test_OneDatabase_IsFollowedAndCompared(self, target, source):
        source.client.must_all(["SET other 1", "SELECT 2", "SET a 1"])
        with target.start("import", source.url, "--follow", "--source-database", "2") as follower:
            follower.await_log("following at offset")
            source.client.must_all(["SET b 1", "SELECT 0", "SET other 2"])
            output = target.run("compare", source.url, "--source-database", "2")
            assert "2 keys compared" in output
            assert "'other'" in target.run("compare", source.url, code=1)

    @pytest.mark.long
    def test_DataThatWouldBeEvicted_StopsTheFollowingAndIsNotSwitchedOver(self, new_target, source):
        small = new_target("--caches=db=0 budget=1mb")
        with small.start("import", source.url, "--follow") as follower:
            follower.await_log("following at offset")
            source.client.must_all([["SET", number, "x" * 10000] for number in range(100)])
            assert "going to evict" in follower.finish(1)
        refused = small.run("import", source.url, "--follow", "--switch-over", code=1)
        assert "going to evict" in refused
        refused = small.run("import", source.url, "--follow", *small.start_over_option(), code=1)
        assert "going to evict" in refused
        assert "following at offset" not in refused
        source.client.must_all(["FLUSHALL", "SET a 1"])
        small.run("import", source.url, "--follow", "--switch-over")

    def test_ClusterGoesDownDuringTheFirstCopy_TheSnapshotIsKept(self, target, source):
        with Proxy(source.port, b"PSYNC", target.home.kill) as line:
            source.client.must_all(["SET a 1"])
            with target.start("import", line.url, "--follow") as follower:
                try:
                    follower.await_log("waiting for the cluster")
                finally:
                    target.shape.start()
                follower.await_log("following at offset")
            assert (*target.values("a"), source.info().get("sync_full")) == (b"1", "1")


class LeftBehind:
    @pytest.fixture
    def source(self, program, cleanup):
        source = cleanup.enter_context(Source(program, "--notify-keyspace-events", "Ex"))
        if source.version < (6,):
            pytest.skip("this server has no users")
        source.client.must_all(["ACL SETUSER shop on >word ~order:* +@read"])
        return source

    def test_UsersAndSettings_AreNamed(self, target, source):
        output = target.run("import", source.url)
        for name in ("'shop'", "notify-keyspace-events", "--redis-mode standalone"):
            assert name in output
        assert "'default'" not in output

    def test_CopyUsers_CreatesOnlyThoseThatAreMissing(self, target, client, source):
        source.client.must_all(["ACL SETUSER clerk on >theirs +@all"])
        client.must_all(["ACL SETUSER clerk on >ours +@all"])
        output = target.run("import", source.url, "--follow", "--switch-over", "--copy-users")
        assert "rights in the cluster: 'clerk'\n" in output
        for login in ("AUTH shop word", "AUTH clerk ours"):
            assert target.shape.ask(*login.split()) == "OK"
        assert client.do("ACL", "DRYRUN", "shop", "GET", "order:1") == b"OK"
        assert client.do("ACL", "DRYRUN", "shop", "GET", "other") != b"OK"

    def test_UserWhoseRightsWouldWiden_StopsTheImport(self, target, client, source):
        if source.client.do("ACL", "SETUSER", "clerk", "on", ">word", "db=1", "+@all") != b"OK":
            pytest.skip("this server can't limit a user to some databases")
        assert "refuses the user 'clerk'" in target.run("import", source.url, "--copy-users", code=1)
        assert b"clerk" not in client.do("ACL", "USERS")
