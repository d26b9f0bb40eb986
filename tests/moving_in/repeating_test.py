"""Tests that running an import again deletes keys in the target only if the tool can tell that this is safe."""

import os
import re
import threading

import pytest

from harness import Proxy, wait_until
from moving_in.redis_cluster import slot_of
from moving_in.servers import Source


def start_over_option(output):
    return re.search(r"--start-over \d+", output)[0].split()


def restart(source, *commands):
    source.kill()
    source.start()
    source.client.must_all(commands)


@pytest.fixture
def command(source):
    source.client.must("SET", "stock", 5)
    return ("import", source.url, "--follow", "--replace")


class Repeating:
    def test_AfterTheSwitchOver_NoRepeatChangesAnything(self, target, client, source, command):
        target.run(*command, "--switch-over")
        client.must_all(["DECR stock"])
        with Proxy(source.port) as elsewhere:
            for url in (source.url, elsewhere.url):
                for options in (["--follow", "--replace"], ["--switch-over"], ["--follow", "--switch-over"]):
                    assert "nothing was changed" in target.run("import", url, *options)
        assert "newer data" in target.run("import", source.url, code=1)
        target.run("import", "--end")
        restart(source, "SET stock 5")
        assert "takes writes again" in target.run(*command, code=1)
        source.kill()
        assert "nothing was changed" in target.run(*command)
        source.start()
        assert client.do("DECR", "stock") == 3

    def test_AfterTheEnd_ARepeatKeepsLaterWrites(self, target, client, source, command):
        with target.start(*command) as follower:
            follower.await_log("following at offset")
            target.run("import", "--end")
            follower.finish(1)
        client.must_all(["DECR stock"])
        assert "--start-over" in target.run(*command, code=1)
        assert "newer data" in target.run("import", source.url, code=1)
        assert client.do("DECR", "stock") == 3

    def test_AfterAScan_ARepeatKeepsLaterWritesThoughPsyncIsAllowedThen(self, target, client, source, command):
        source.client.must_all(["ACL SETUSER default -psync"])
        assert "SCAN" in target.run(*command)
        client.must_all(["DECR stock"])
        source.client.must_all(["ACL SETUSER default +psync"])
        assert "--start-over" in target.run(*command, code=1)
        assert client.do("DECR", "stock") == 3

    def test_AfterATrial_StartOverWorksOnce(self, target, client, source, command):
        target.run(*command, "--switch-over")
        client.must_all(["SET trial 1"])
        source.client.must_all(["CONFIG SET min-replicas-to-write 0", "REPLICAOF NO ONE", "SET stock 9"])
        again = (*command, "--switch-over", *start_over_option(target.run(*command, code=1)))
        target.run(*again)
        client.must_all(["DECR stock"])
        target.run(*again)
        assert target.values("trial stock") == [None, b"8"]

    def test_AfterAnotherSource_TheFirstCommandDeletesNothing(self, target, client, source, command, program):
        with Source(program) as other, target.start(*command) as first:
            first.await_log("following at offset")
            other.client.must_all(["SET stock 7"])
            target.run("import", other.url, "--follow", "--replace", "--switch-over")
        target.run(*command, code=1)
        assert "newer data" in target.run("import", source.url, code=1)
        assert client.do("DECR", "stock") == 6

    def test_SwitchOverJustBeforeTheBegin_IsNoticed(self, target, client, command):
        may_go_on = threading.Event()
        with Proxy(target.home.leader().port, b"BEGIN", may_go_on.wait) as line, \
                target.start(*command, via=line) as slow:
            wait_until("IMPORT BEGIN is under way", line.has_come.is_set)
            target.run(*command, "--switch-over")
            client.must_all(["DECR stock"])
            may_go_on.set()
            assert "nothing was changed" in slow.finish()
        assert client.do("DECR", "stock") == 3

    def test_SourceRestartsEmpty_TheCopyStaysUntilThatIsAskedFor(self, target, client, source, command):
        with target.start(*command) as follower:
            follower.await_log("following at offset")
            restart(source)
            assert "has come back empty" in follower.finish(1)
        source.client.must_all(["SET new 1"])
        option = start_over_option(target.run(*command, code=1))
        assert client.do("GET", "stock") == b"5"
        assert source.info().get("sync_full") == "0"
        target.run(*command, "--switch-over", *option)
        assert target.values("stock new") == [None, b"1"]

    @pytest.fixture
    def stock_at_home(self, target):
        """Moves the slot of the key `stock` to shard 1, which also stores all databases other than 0.

        cut_a_copy_short() needs `stock` to arrive before the keys of those databases, and an import keeps its batches
        in order only within one shard.
        """
        if target.shape.has_shards:
            target.shape.store.move(slot_of("stock"), 1)

    def cut_a_copy_short(self, target, source, command):
        """Starts an import, and kills it midway: after the key `stock` has arrived, but before the key `last`."""
        source.client.must_all(["SET stock 6", "SELECT 1", *[["SET", key, os.urandom(10_000)] for key in range(140)],
                                "SELECT 2", "SET last the-end", "SELECT 0"])
        is_over = threading.Event()
        target.callback(is_over.set)
        with Proxy(target.home.leader().port, b"the-end", is_over.wait) as line, target.start(*command, via=line):
            target.await_value("stock", b"6")
        assert target.home.leader().info()["import_phase"] == "copying"

    def assert_unfinished_copy_stays(self, target, source, command):
        restart(source, "SET new 1")
        refused = target.run(*command, code=1)
        assert "keeps its unfinished copy" in refused
        assert (target.client.do("GET", "stock"), source.info().get("sync_full")) == (b"6", "0")
        target.run(*command, "--switch-over", *start_over_option(refused))
        assert target.values("stock new") == [None, b"1"]

    @pytest.mark.usefixtures("stock_at_home")
    def test_SourceRestartsDuringTheFirstCopy_ThePartStaysUntilThatIsAskedFor(self, target, source, command):
        self.cut_a_copy_short(target, source, command)
        self.assert_unfinished_copy_stays(target, source, command)

    @pytest.mark.usefixtures("stock_at_home")
    def test_SourceRestartsDuringARepeatedCopy_ThePartStaysUntilThatIsAskedFor(self, target, source, command):
        source.client.must_all(["CONFIG SET repl-backlog-size 16384"])
        with target.start(*command) as follower:
            follower.await_log("following at offset")
        wait_until("the replica is gone", lambda: source.info().get("connected_slaves") == "0")
        self.cut_a_copy_short(target, source, command)
        self.assert_unfinished_copy_stays(target, source, command)

    @pytest.mark.usefixtures("stock_at_home")
    def test_UnfinishedCopyOfTheSameHistory_IsRepeated(self, target, source, command):
        self.cut_a_copy_short(target, source, command)
        target.run(*command, "--switch-over")
        assert "142 keys compared" in target.run("compare", source.url)

    def test_ResumedWithOtherDatabases_IsRefused(self, target, source, command):
        source.client.must_all(["SELECT 2", "SET a 1"])
        for begun, others in (([], [["--source-database", "0"]]),
                              (["--source-database", "2"], [[], ["--source-database", "0"]])):
            with target.start(*command, *begun, *target.start_over_option()) as follower:
                follower.await_log("following at offset")
            for other in others:
                assert "has begun with" in target.run(*command, *other, code=1)
        assert "resuming" in target.run(*command, *begun, "--switch-over")

    def test_SourceRestartsFromAnOlderFile_TheCopyStays(self, target, client, source, command):
        with target.start(*command) as follower:
            follower.await_log("following at offset")
            wait_until("the fork has ended", lambda: source.info().get("rdb_bgsave_in_progress") == "0")
            source.client.must_all(["SAVE", "DECR stock"])
            target.await_value("stock", b"4")
            restart(source)
            assert "keeps its copy" in follower.finish(1)
        assert client.do("GET", "stock") == b"4"
