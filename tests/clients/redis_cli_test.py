"""Runs redis-cli and redis-benchmark with their common options."""

import re
import subprocess

import pytest

from clients.steps import cluster_port, kill_leader, needs_other_nodes
from harness import HOST, Process, wait_until
from harness.marks import not_in
from harness.waiting import PATIENCE_S


def redis_cli(node, *args, stdin=None):
    command = ["redis-cli", "-h", HOST, "-p", str(node.port), *args]
    done = subprocess.run(command, input=stdin, stdout=subprocess.PIPE, text=True, timeout=PATIENCE_S)
    return done.stdout.strip()


class RedisCli:
    def test_set_and_get_on_any_node(self, shape):
        for node in shape.nodes:
            assert redis_cli(node, "SET", "cli", f"from {node}") == "OK"
            assert redis_cli(shape.entry, "GET", "cli") == f"from {node}"

    def test_cluster_mode_follows_moved(self, shape):
        cluster_mode = ("-c", "-p", str(cluster_port(shape.entry)))
        assert redis_cli(shape.entry, *cluster_mode, "SET", "moved", "1") == "OK"
        shape.await_move()
        assert redis_cli(shape.entry, *cluster_mode, "GET", "moved") == "1"

    def test_resp3(self, shape):
        assert redis_cli(shape.cluster.leader(), "-3", "SET", "three", "3") == "OK"
        assert redis_cli(shape.entry, "-3", "GET", "three") == "3"

    def test_commands_from_standard_input(self, shape):
        lines = redis_cli(shape.entry, stdin="SET in 1\nINCR in\nGET in\nNOSUCH x\n").split("\n")
        assert lines[:3] == ["OK", "2", "2"]
        assert lines[3].startswith("ERR unknown command 'NOSUCH'")

    def test_pipe_mode(self, shape):
        script = "".join(f"SET pipe{i} {i}\n" for i in range(2000))
        assert "errors: 0, replies: 2000" in redis_cli(shape.entry, "--pipe", stdin=script)
        assert redis_cli(shape.cluster.leader(), "GET", "pipe1999") == "1999"

    def test_wrong_use_is_an_error_with_redis_words(self, shape):
        assert redis_cli(shape.entry, "GET") == "ERR wrong number of arguments for 'get' command"

    def test_help_shows_what_commands_take(self, shape):
        shown = redis_cli(shape.entry, stdin="help getex\nhelp mset\nhelp client kill\n")
        for line in ("key [EX seconds|PX milliseconds|EXAT unix-seconds|PXAT unix-milliseconds|PERSIST]",
                     "key value [key value ...]", "address|[ID id [id ...]] [TYPE NORMAL|"):
            assert line in shown

    def test_asks_for_its_views_of_a_server(self, shape):
        with shape.at_rest():  # it asks one node after the other for its slots
            assert "All 16384 slots covered" in redis_cli(shape.entry, "--cluster", "check", shape.entry.address)
        redis_cli(shape.entry, "SET", "seen", "x" * 1000)
        assert "seen" in redis_cli(shape.entry, "--scan", "--pattern", "see*")
        assert re.search(r"Biggest string found '?\"", redis_cli(shape.entry, "--bigkeys"))
        assert re.search(r"Biggest string found '?\"", redis_cli(shape.entry, "--memkeys"))


class Failover:
    def session(self, node, cleanup):
        """Starts one redis-cli. Returns a function that sends it a line and returns its answer."""
        process = cleanup.enter_context(subprocess.Popen(
            ["redis-cli", "-h", HOST, "-p", str(node.port)], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, bufsize=1))
        cleanup.callback(process.kill)

        def ask(line):
            process.stdin.write(line + "\n")
            return process.stdout.readline().strip()

        return ask

    @needs_other_nodes
    def test_leader_is_killed_while_one_works_at_a_follower(self, shape, cleanup):
        ask = self.session(shape.entry, cleanup)
        assert ask("SET cli:failover 1") == "OK"
        kill_leader(shape)
        assert ask("INCR cli:failover") == "2"
        shape.start()
        assert ask("INCR cli:failover") == "3"

    @needs_other_nodes
    def test_leader_moves_while_one_works_at_it(self, shape, cleanup):
        leader = shape.cluster.leader()
        ask = self.session(leader, cleanup)
        assert ask("SET cli:moves 1") == "OK"
        assert ask("RAFT TRANSFER") == "OK"
        assert ask("INCR cli:moves") == "2"
        wait_until("another leader", lambda: shape.cluster.leader() is not leader)
        assert ask("INCR cli:moves") == "3"

    def test_connects_again_to_a_server_that_was_killed(self, shape, cleanup):
        leader = shape.cluster_of(shape.entry).leader()
        ask = self.session(leader, cleanup)
        assert ask("SET cli:again 1") == "OK"
        leader.kill()
        assert "Server closed the connection" in ask("GET cli:again")
        shape.start()
        assert ask("GET cli:again") == "1"


class Benchmark:
    # The default tests of redis-benchmark, except for commands that Holdfast does not have.
    TESTS = {"ping_inline": "PING_INLINE", "ping_mbulk": "PING_MBULK", "set": "SET", "get": "GET",
             "incr": "INCR", "mset": "MSET (10 keys)"}

    def start(self, node, *options):
        return Process(["redis-benchmark", "-h", HOST, "-p", node.port, "--csv", *options])

    def finish(self, process, titles):
        shown = [line.split('","')[0].strip('"') for line in process.finish().splitlines()]
        assert shown == ["test", *titles]

    @pytest.mark.long
    def test_every_way_of_asking_on_leader_and_follower(self, shape):
        # With -r, the keys of MSET span slots.
        ways = (("-c", "20"), ("-c", "20", "-P", "16", "-r", "1000", "--dbnum", shape.whole_db), ("-c", "5", "-3"),
                ("-c", "10", "--threads", "2"))
        for node in {shape.cluster.leader(), shape.entry}:
            for way in ways:
                self.finish(self.start(node, "-n", "1000", "-t", ",".join(self.TESTS), *way), self.TESTS.values())

    def test_connections_of_one_request_each(self, shape):
        self.start(shape.entry, "-n", "300", "-k", "0", "-t", "set,get").finish()  # it warns about `-k 0`

    @not_in("moving", reason="the number of shards that have slots keeps changing")
    def test_cluster_mode_wants_more_than_one_shard(self, shape):
        options = ("-n", "300", "-t", "set", "--cluster")
        if shape.has_shards:
            shape.tool.must("shard", "rebalance")
            assert '"SET"' in self.start(shape.entry, *options).finish()
        else:
            assert "Invalid cluster: 1 node(s)" in self.start(shape.cluster.leader(), *options).finish(code=1)

    @needs_other_nodes
    @not_in("moving", reason="redis-benchmark ends at the UNKNOWN that a write gets if it is forwarded to a dying node")
    @pytest.mark.long
    def test_leader_is_killed_while_it_runs_at_a_follower(self, shape):
        killed, follower, _ = shape.cluster.leader_first()
        with self.start(follower, "-n", "30000", "-c", "20", "-t", "incr") as process:
            wait_until("the benchmark at work", lambda: killed.ask("GET", "counter:__rand_int__"))
            killed.kill()
            self.finish(process, ["INCR"])
