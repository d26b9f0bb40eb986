"""Tests that the cluster throttles an endless script that clients keep calling, and reports which user runs it."""

import time

import pytest

from harness import wait_until
from harness.marks import fills_memory, not_in, started_with
from harness.waiting import repeating
from monitoring.doctor import await_problem, keeper, needs_peers
from monitoring.watching import get, metrics

pytestmark = started_with(listeners=["http"])

SCRIPT = "while ARGV[1] == 'endless' do end return 1"
SHOP = {"username": "shop", "password": "secret"}


def prepare(shape):
    """Creates the user `shop`, loads the script, and returns the script's SHA-1."""
    return shape.connect().must_all(["ACL SETUSER shop on >secret ~* +@all", ("SCRIPT", "LOAD", SCRIPT)])[1]


def full_runs(shape, *call):
    workers = [shape.connect(**SHOP) for _ in range(12)]
    for worker in workers:
        worker.send(*call, 1, "k", "endless")
    replies = [worker.read() for worker in workers]
    assert all("Nothing of it was executed" in reply for reply in replies), replies
    return sum("throttled" not in reply for reply in replies)


class Throttling:
    @pytest.mark.parametrize("command", ["EVALSHA", "EVALSHA_RO"])
    @started_with("--max-work-ms=20")
    def test_ManyWorkers_AreThrottledAndNamed(self, shape, command, cleanup):
        cleanup.enter_context(shape.at_rest())  # stop slot moves, because each shard counts a script's runs separately
        sha, node, worker = prepare(shape), keeper(shape), shape.connect(**SHOP)
        # Of the 12 calls, 3 run before throttling begins. On a busy machine more may run, because the throttling can
        # expire between calls.
        assert 3 <= full_runs(shape, command, sha) < 12
        assert shape.ask(command, sha, 1, "k", "harmless", **SHOP) == 1
        name = f"the script '{sha}' of the user 'shop'"
        node.await_log(name + " was stopped")
        wait_until("the metric", lambda: metrics(node).get(
            f'holdfast_script_stops_total{{script="{sha}",user="shop"}}') == 12)
        wait_until("a full run", lambda: "throttled" not in worker.do(command, sha, 1, "k", "endless"))
        with repeating(lambda: worker.do(command, sha, 1, "k", "endless"), 0.01):
            await_problem(shape, "runaway_script", name)
        shape.connect().must("CONFIG", "SET", "runaway-script-guard", "no")
        assert full_runs(shape, command, sha) == 12

    @needs_peers
    @pytest.mark.parametrize("has_snapshots", [False, True])
    @started_with("--max-work-ms=100", steady=False)
    def test_AllNodesRestart_TheThrottleEndsAtItsTime(self, shape, has_snapshots, cleanup):
        cleanup.enter_context(shape.at_rest())
        call = ("EVALSHA", prepare(shape), 1, "k", "endless")
        metric = f'holdfast_script_throttled_seconds{{script="{call[1]}",user="shop"}}'
        wait_until("the throttle", lambda: "throttled" in shape.ask(*call, **SHOP))
        wait_until("a write behind the measurement", lambda: shape.ask("SET", "k", "v") == "OK")
        end = time.time() + metrics(shape.cluster.leader()).get(metric, 0)
        for node in shape.cluster if has_snapshots else ():
            node.await_answer("RAFT", "SNAPSHOT")
        shape.cluster.kill()
        shape.cluster.start()
        wait_until("a full run", lambda: "ms of work" in shape.ask(*call, **SHOP))
        assert time.time() >= end

    @started_with("--maxmemory=12mb")
    @not_in("moving", reason="slots can't move into a full shard")
    @fills_memory
    def test_StoreWasFull_ALongScriptWorksAtOnceWhenItHasRoom(self, shape):
        client = shape.connect()
        batch = ("EVAL", "for i = 1, 300 do redis.call('SET', KEYS[1] .. i, ('x'):rep(1e5)) end return 1", 1, "{k}")
        for _ in range(4):
            assert client.do(*batch).startswith("OOM")
        for node in shape.nodes:
            node.connect().must("CONFIG", "SET", "maxmemory", "500mb")
        assert client.do(*batch) == 1

    @started_with("--max-work-ms=5", "--runaway-script-guard=no")
    def test_GuardOffInTheSettings_AllRunsAreFull(self, shape):
        assert full_runs(shape, "EVALSHA", prepare(shape)) == 12


class BusyNode:
    @pytest.mark.long
    @pytest.mark.parametrize("has_tls", [False, True])
    @not_in("follower", "moving", reason="each further node would only take another processor, and no slot can move")
    def test_ExecutesOrReplaysAScript_SaysSoAndStaysAlive(self, new_shape, certs, has_tls):
        shape = new_shape("--max-work-ms=3600000", sizes=(1, 1, 1), certs=certs if has_tls else None)
        shape.start()
        sha, node = prepare(shape), keeper(shape)
        shape.connect(**SHOP).send("EVALSHA", sha, 1, "k", "endless")
        name = f"the script '{sha}' of the user 'shop' in log entry"
        for is_replay in (False, True):
            if is_replay:
                node.kill()
                node.start()
            node.await_log(name)
            await_problem(shape, "busy", name)
            assert get(node, "/livez")[0] == 200
            assert metrics(node)[f'holdfast_busy_request_seconds{{command="evalsha",script="{sha}",user="shop"}}'] >= 1

    @pytest.mark.long
    @pytest.mark.parametrize("has_tls", [False, True])
    @not_in("follower", "sharded", "moving", reason="it concerns only the sockets of one node")
    def test_ClientConnectsMeanwhile_IsServedAfterwards(self, new_shape, certs, has_tls):
        shape = new_shape("--max-work-ms=2500", certs=certs if has_tls else None)
        shape.start()
        sha, node, worker = prepare(shape), keeper(shape), shape.connect()
        worker.send("EVALSHA_RO", sha, 1, "k", "endless")
        wait_until("a busy node", lambda: "has been busy" in node.log() or worker.has_reply())
        idle, eager = node.connect(), node.connect()
        assert eager.do_all([("PING", "holdfast-lazy"), ("ECHO", "x" * 9000)]) == ["holdfast-lazy", "x" * 9000]
        assert idle.do("PING") == "PONG"
