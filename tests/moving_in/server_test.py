"""Tests `holdfast import`, `import --follow` and `compare` with a running Redis or Valkey as the source."""

import re
import subprocess

import pytest

from harness import Error, free_port, wait_until
from harness.marks import not_in
from moving_in.servers import Source
from moving_in.target import LIMITS, switch_over
from moving_in.workload import UNREPLICATED_SET, await_more, fill, writing


class Following:
    @not_in("single", reason="there is no other node")
    def test_KillsOfTheToolAndTheLeader_NoWriteIsLostOrRepeated(self, target, client, program):
        with Source(program, "--repl-backlog-size", "100mb") as source:
            fill(source, 500)
            with writing(source) as counts:
                with target.start("import", source.url, "--follow") as killed:
                    killed.await_log("following at offset")
                    await_more(counts, "acknowledged")
                with target.start("import", source.url, "--follow") as follower:
                    follower.await_log("resuming at offset")
                    target.shape.cluster.leader().kill()
                    await_more(counts, "acknowledged")
                    assert "CONFIG SET min-replicas-to-write 0" in switch_over(target.shape.tool, source)
                    assert "afresh" not in follower.finish()
                await_more(counts, "refused")
            assert isinstance(source.client.do("EVAL", "return redis.call('INCR', 'x')", 0), Error)
            target.run("compare", source.url)
            assert int(client.do("GET", "acknowledged")) == counts["acknowledged"]
            assert source.info().get("sync_full") == "1"

    def test_AllFormsOfWrites_ArriveThroughTheStream(self, target, program):
        with Source(program, "--repl-diskless-sync", "no") as source, \
                target.start("import", source.url, "--follow") as follower:
            follower.await_log("following at offset")
            fill(source, whole_db=target.shape.whole_db)
            assert source.client.do("WAIT", 1, 0) == 1
            target.assert_like(source)

    def test_ToolIsGone_TheModeIsVisibleAndCanBeEnded(self, target, client, source):
        client.must_all(["SET own 1"])
        assert "--replace" in target.run("import", source.url, "--follow", code=1)
        with target.start("import", source.url, "--follow", "--replace") as follower:
            source.client.must_all(["SET a 1"])
            target.await_value("a", b"1")
            follower.popen.terminate()
            assert "--end" in follower.finish(1)
        assert source.url in client.do("SET", "b", 1)
        assert client.info()["import_source"] == source.url
        assert "follows " + source.url in target.run("status")
        target.run("import", "--end")
        assert client.do_all(["SET b 1", "GET a", "GET own"]) == [b"OK", b"1", None]

    def test_BacklogHasRunOut_CopiesAfresh(self, target, program):
        with Source(program, "--repl-backlog-size", "16384", "--repl-diskless-sync", "yes") as source:
            source.client.must_all(["SET deleted 1"])
            with target.start("import", source.url, "--follow") as killed:
                killed.await_log("following at offset")
            wait_until("the replica is gone", lambda: source.info().get("connected_slaves") == "0")
            source.client.must_all(["DEL deleted", *[["SET", "filler", "x" * 10000]] * 200, "SET new 1"])
            assert "afresh" in target.run("import", source.url, "--follow", "--switch-over")
            assert target.values("deleted new") == [None, b"1"]

    def test_WriteAboveALimit_StopsBeforeItAndResumesThere(self, new_target, source):
        small = new_target(*LIMITS)
        with small.start("import", source.url, "--follow", "--leave-out-unsupported",
                         "--skip-failed-writes") as follower:
            follower.await_log("following at offset")
            source.client.must_all(["INCR n", "SETBIT wide 1000000 1", "INCR n"])
            assert re.search("SETBIT 'wide' .*--max-value-bytes", follower.finish(1))
        assert small.values("n") == [b"1"]
        for node in small.shape.nodes:
            node.kill()
            node.start("--max-value-bytes=", "--max-key-bytes=")
            small.shape.start()
        assert "resuming" in small.run("import", source.url, "--follow", "--switch-over")
        assert small.shape.connect().do_all(["GET n", "BITCOUNT wide"]) == ["2", 1]

    def test_LittleRoomForWaitingWrites_StepsShrinkUntilOneWriteIsTooLarge(self, new_target, source):
        limits = ["--max-key-bytes=100", "--max-value-bytes=2048", "--max-pending-bytes=4096"]
        writes = [["SET", key, "x" * 1000] for key in range(20)]
        small = new_target(*limits)
        source.client.must_all(writes)
        with small.start("import", source.url, "--follow") as follower:
            follower.await_log("following at offset")
            source.client.must_all(["MULTI", *writes[:4], "EXEC"])
            assert "--max-pending-bytes" in follower.finish(1)
        assert small.client.do("DBSIZE") == 20

    def test_CommandThatHoldfastLacks_StopsTheImportOrIsSkipped(self, target, client, source):
        with target.start("import", source.url, "--follow") as follower:
            follower.await_log("following at offset")
            # Holdfast lacks PFDEBUG and ARSET. If the source has ARSET (Redis 8.8), the key `a` exists only there, so
            # the import can't apply the RENAME either.
            source.client.do_all(["PFADD p a", "PFDEBUG TODENSE p", "ARSET a 0 x", "RENAME a b", "INCR n"])
            assert re.search("PFDEBUG.* --leave-out-unsupported", follower.finish(1))
        output = target.run("import", source.url, "--follow", "--switch-over", "--leave-out-unsupported",
                            "--skip-failed-writes")
        assert "skipped the command 'PFDEBUG'" in output
        assert ("RENAME 'a'" in output) == source.has("ARSET")
        assert client.do("GET", "n") == b"1"

    def test_LeavingOutAndSkippingFailures_AreTwoDecisions(self, target, client, source):
        with target.start("import", source.url, "--follow", "--skip-failed-writes") as follower:
            follower.await_log("following at offset")
            source.client.must_all(["PFADD p a", "PFDEBUG TODENSE p"])
            assert re.search("PFDEBUG.* --leave-out-unsupported", follower.finish(1))
        with target.start("import", source.url, "--follow", "--leave-out-unsupported") as follower:
            follower.await_log("skipped the command 'PFDEBUG'")
            source.client.must_all([["EVAL", UNREPLICATED_SET, 1, "{k}a"], "RENAME {k}a {k}b", "INCR n"])
            assert re.search("RENAME.* --skip-failed-writes", follower.finish(1))
        output = target.run("import", source.url, "--follow", "--switch-over", "--skip-failed-writes")
        assert "RENAME '{k}a'" in output and client.do("GET", "n") == b"1"

    def test_SourceWithTlsAndAUser_IsFollowed(self, target, client, source):
        if source.version < (6,):
            pytest.skip("this server has no users")
        key, certificate, port = f"{source.folder}/key", f"{source.folder}/certificate", free_port()
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", "/CN=source", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key,
                        "-out", certificate], check=True, capture_output=True)
        source.client.must_all(["SET a 1", "ACL SETUSER mover on >p@ss ~* +@all"])
        if source.client.do("CONFIG", "SET", "tls-cert-file", certificate, "tls-key-file", key,
                            "tls-auth-clients", "no", "tls-port", port) != b"OK":
            pytest.skip("this server can't turn TLS on")
        options = ["--follow", "--switch-over", "--source-tls-ca-cert-file", certificate]
        refused = target.run("import", f"rediss://mover:no@127.0.0.1:{port}", *options, code=1)
        assert "WRONGPASS" in refused
        output = target.run("import", f"rediss://mover:p%40ss@127.0.0.1:{port}", *options)
        assert "p@ss" not in output
        assert client.do("INCR", "a") == 2


class Copying:
    def test_WithoutFollow_AddsTheKeysToThoseOfTheCluster(self, target, client, source):
        source.client.must_all(["SET a 1"])
        client.must_all(["SET own 1"])
        target.run("import", source.url)
        assert client.do_all(["GET a", "GET own", "INCR a"]) == [b"1", b"1", 2]

    def test_RepeatedCopy_ReplacesNewerValuesOnlyOnRequest(self, target, client, program):
        for options in ((), ("--rename-command", "PSYNC", "")):
            with Source(program, *options) as source:
                client.must_all(["FLUSHALL"])
                source.client.must_all(["SET a 1", "RPUSH b 1"])
                assert "--only-missing" not in target.run("import", source.url)
                client.must_all(["INCR a", "DEL b"])
                target.run("import", source.url, "--only-missing")
                assert client.do_all(["GET a", "LLEN b", "DBSIZE"]) == [b"2", 1, 2]
                assert "--only-missing" in target.run("import", source.url, code=1)
                target.run("import", source.url, "--overwrite")
                assert client.do("GET", "a") == b"1"

    def test_SourceThatForbidsPsync_IsScanned(self, target, program):
        with Source(program, "--rename-command", "PSYNC", "") as source:
            fill(source)
            assert "writers must stop" in target.run("import", source.url, "--follow")
            target.assert_like(source)


class Comparing:
    def test_EachKindOfDifference_IsListed(self, target, client, source):
        common = ["RPUSH list a b", "SADD set a b", "ZADD zset 1 a", "HSET hash a 1", "XADD stream 1-1 a 1",
                  "XADD pending 1-1 a 1", "XGROUP CREATE pending g 0",
                  *(f"SET {key} a" for key in ("text", "expiry", "type", "same", "missing"))]
        changes = ["LSET list 0 b", "SMOVE set {set}extra a", "ZINCRBY zset 1 a", "HSET hash a 2", "XDEL stream 1-1",
                   "XREADGROUP GROUP g c STREAMS pending >", "APPEND text b", "EXPIRE expiry 100000",
                   "DEL type", "DEL missing", "SADD type a", "SELECT 4", "SET elsewhere 1"]
        source.client.must_all(common)
        client.must_all(common)
        assert "11 keys compared, 0 differences" in target.run("compare", source.url)
        client.must_all(changes)
        lines = target.run("compare", source.url, code=1).splitlines()
        assert {line.split("'")[1] for line in lines if line.startswith("database")} == {
            "list", "set", "{set}extra", "zset", "hash", "stream", "pending", "text", "expiry", "type", "missing",
            "elsewhere"}
