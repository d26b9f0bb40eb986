"""Brings Holdfast and Redis into the same state, such as loading, and compares INFO's fields, sections and types."""

import os
import re

import pytest

from differential import info
from harness import HOST, Cluster, Redis, free_port, wait_until
from harness.marks import shapeless

pytestmark = shapeless("it brings a cluster into several states")

# INFO fields that must be present only in a certain state, such as `loading_*` while loading. Monitoring tools infer
# the state from their presence.
OF_A_STATE = ["loading_*", "master_sync_*", "master_link_*", "slave[0-9]*"]


def fields_in(text):
    """Returns the name, the value and the section of each field in an INFO reply."""
    return [(*line.split(":", 1), section.split()[0]) for section in text.split("# ")[1:]
            for line in section.splitlines() if ":" in line]


def kind_of(value):
    """Returns int or float for a number, and None for text. A long id that has only digits counts as text."""
    if re.fullmatch(r"0|-?[1-9]\d{0,15}", value):
        return int
    return float if re.fullmatch(r"-?\d+\.\d+%?", value) else None


def await_state(server, port=None, **wanted):
    """Polls INFO until its fields have the values in `wanted`, and returns its text."""
    def in_state():
        text = server.ask("INFO", port=port or server.port)
        return text if all(f"\n{name}:{value}\r" in text for name, value in wanted.items()) else None

    return wait_until(f"{server} has {wanted}", in_state)


def compare(redis_text, holdfast_text):
    there, here = fields_in(redis_text), fields_in(holdfast_text)
    found = info.different_names(*([name for name, _, _ in fields] for fields in (there, here)))
    by_name = {name: (value, section) for name, value, section in there}
    for name, value, section in here:
        if name not in by_name:
            found += [f"only Holdfast has {name}"] if info.is_among(name, OF_A_STATE) else []
        elif section != by_name[name][1]:
            found.append(f"{name} is in {section}")
        elif kind_of(by_name[name][0]) not in (None, kind_of(value)) and name != "redis_git_sha1":
            found.append(f"{name} is {value}")
    assert not found, "\n".join(found)


@pytest.fixture(params=["redis-server", "redis8", "valkey"])
def program(request, options):
    return getattr(options, request.param, request.param) or pytest.skip(f"it needs --{request.param}")


@pytest.fixture
def start_redis(program, cleanup):
    def start(*options):
        usual = ("--appendonly", "yes", "--repl-diskless-sync-delay", 0)
        return cleanup.enter_context(Redis(*usual, *options, program=program))

    return start


def test_NodeAlone_IsLikeAPrimaryInBothModes(holdfast, start_redis):
    for mode, is_enabled in (("standalone", "no"), ("cluster", "yes")):
        redis = start_redis("--cluster-enabled", is_enabled, "--cluster-port", free_port())
        with Cluster(holdfast, 1, [f"--redis-mode={mode}"]) as cluster:
            compare(redis.ask("INFO"), await_state(cluster[1], raft_role="leader"))
            compare(redis.ask("INFO"), cluster[1].connect().must_all(["MULTI", "INFO", "EXEC"])[-1][0])


def test_LinkGoesDown_FollowerIsLikeAReplica(holdfast, start_redis):
    primary = start_redis()
    replica = start_redis("--replicaof", HOST, primary.port)
    with Cluster(holdfast, 2, listeners=["sentinel", "replica"]) as cluster:
        leader, follower = cluster.leader_first()
        ports = (follower.port, follower.ports["replica"])
        for port in ports:
            compare(await_state(replica, master_link_status="up"), await_state(follower, port, master_link_status="up"))
        compare(await_state(primary, connected_slaves=1), await_state(leader, connected_slaves=1))

        primary.kill()
        leader.kill()
        down = await_state(replica, master_link_status="down")
        for port in ports:
            compare(down, await_state(follower, port, master_link_status="down"))
        wait_until("the time passes", lambda: int(follower.info()["master_link_down_since_seconds"]) > 0)

        follower.kill()
        follower.start()
        follower.await_answer("INFO")
        never_linked = {"master_link_status": "down", "master_link_down_since_seconds": -1}
        compare(await_state(start_redis("--replicaof", HOST, primary.port), **never_linked),
                await_state(follower, **never_linked))


def test_ValueIsReplicated_ItsBytesCountAtBothNodes(holdfast):
    with Cluster(holdfast, 2) as cluster:
        leader, follower = cluster.leader_first()
        leader.connect().must("SET", "k", os.urandom(1_000_000))
        assert int(leader.info("stats")["total_net_repl_output_bytes"]) > 1_000_000
        assert int(follower.info("stats")["total_net_repl_input_bytes"]) > 1_000_000


def test_FieldsExpireAndScriptsAreEvicted_EachNodeCountsThem(holdfast):
    def removals(node):
        stats = node.info("stats")
        return int(stats["expired_subkeys"]), int(stats["evicted_scripts"])

    with Cluster(holdfast, 2) as cluster:
        leader, follower = cluster.leader_first()
        # This write makes the follower open its internal session for writes. Until then, a node counts no expirations
        # and evictions, because it may be replaying old entries.
        follower.connect().must("SET", "k", "v")
        client = leader.connect()
        for key, fields in (("partly", ["a", "b"]), ("wholly", ["a", "b", "c"])):
            client.must("HSET", key, "a", 1, "b", 2, "c", 3)
            client.must("HPEXPIRE", key, 1, "FIELDS", len(fields), *fields)
        client.must_all([["EVAL", f"return {number}", 0] for number in range(507)])  # the script cache holds 500
        for node in (leader, follower):
            wait_until(f"{node} has counted all", lambda node=node: removals(node) == (5, 7))
        client.must("CONFIG", "RESETSTAT")
        assert removals(leader) == (0, 0)


def test_ScriptRuns_CountsAsTimeOfTheEventLoop(holdfast):
    with Cluster(holdfast, 1) as cluster:
        node = cluster.leader_first()[0]
        client = node.connect()
        client.must("CONFIG", "RESETSTAT")
        for _ in range(100):
            client.must("EVAL", "for i = 1, 100000 do end", 0)
        stats = node.info("stats")
        assert int(stats["eventloop_cycles"]) >= 100
        # The scripts ran ten million Lua instructions in total, which takes over 1000 microseconds on any machine.
        assert int(stats["eventloop_duration_sum"]) > 1000 and int(stats["eventloop_duration_cmd_sum"]) > 1000


def test_NodeJoins_IsLikeAReplicaThatSyncsAndLoads(holdfast, start_redis):
    """A joining node must look like a Redis replica that is both syncing and loading."""
    key_us = 100_000  # Redis's delay per key, so that 600 keys take a minute
    texts = []
    for state, slow_primary, slow_replica in (("master_sync_in_progress", key_us, 0), ("loading", 0, key_us)):
        primary = start_redis("--rdb-key-save-delay", slow_primary, "--appendonly", "no")
        primary.connect().must_all([["SET", number, os.urandom(2000)] for number in range(600)])
        replica = start_redis("--key-load-delay", slow_replica, "--loading-process-events-interval-bytes", 1024)
        replica.connect().must("REPLICAOF", HOST, primary.port)
        texts.append(await_state(replica, **{state: 1}).partition("# Keyspace")[0])
    with Cluster(holdfast, 1, ["--snapshot-rate=1mb"]) as cluster:
        cluster[1].connect().must_all([*(["SET", number, os.urandom(1_000_000)] for number in range(60)),
                                       "RAFT SNAPSHOT"])
        wait_until("the snapshot has a time", lambda: int(cluster[1].info()["rdb_last_bgsave_time_sec"]) >= 0)
        joiner = cluster.add()
        joiner.start()
        joiner.await_answer("INFO")
        compare("".join(texts), await_state(joiner, master_sync_in_progress=1, loading=1, master_link_status="down"))
        await_state(cluster[1], sync_full=1)


def test_SentinelPort_IsLikeASentinel(holdfast, start_redis, program, cleanup):
    sentinel = Redis(program=program)
    settings = sentinel.folder / "sentinel.conf"
    settings.write_text(f"sentinel monitor mymaster {HOST} {start_redis().port} 1\n")
    sentinel.options = [settings, "--sentinel", *sentinel.options]
    cleanup.enter_context(sentinel)
    with Cluster(holdfast, 1, listeners=["sentinel"]) as cluster:
        port = cluster[1].ports["sentinel"]
        text = await_state(cluster[1], port, redis_mode="sentinel", tcp_port=port)
        compare(sentinel.ask("INFO"), text)
        assert re.findall(r"# (\w+)", text) == ["Server", "Clients", "Stats", "CPU", "Sentinel"]
