"""Tests the memory-limit that a node has if nobody has set one."""

import os
import pathlib
import subprocess

import pytest

from harness import Cluster, Error, wait_until
from harness.marks import shapeless
from settings.configured import expect

MIB = 1 << 20
# The smallest container in which a memory-limit fits, and the maxmemory that follows from it.
SMALL_MIB, SMALL_MAXMEMORY = 128, 17 * MIB
VALUE = "v" * 100_000

pytestmark = shapeless("each test gives its nodes their own containers")


@pytest.fixture
def container(folder):
    """Returns a function that makes a wrapper, under which the cgroup's files show a limit. Nothing enforces it."""
    mounts = [line.split() for line in pathlib.Path("/proc/self/mountinfo").read_text().splitlines()]
    places = [words[4] for words in mounts if words[-3] == "cgroup2" or "memory" in words[-1].split(",")]
    unshare = ["unshare", "--map-root-user", "--mount"]
    if not places or subprocess.run([*unshare, "true"], stderr=subprocess.DEVNULL).returncode != 0:
        pytest.skip("there are no cgroups, or unshare --mount is not allowed")

    def wrapper(mib):
        files = folder / f"cgroup-{mib}"
        files.mkdir(exist_ok=True)
        (files / "memory.max").write_text("max" if mib is None else str(mib * MIB))
        binds = "".join(f"mount --bind {files} {place} && " for place in places)
        return [*unshare, "sh", "-c", binds + 'exec "$@"', "sh"]

    return wrapper


@pytest.fixture
def new_cluster(holdfast, cleanup, container):
    def create(size, *options, mib=SMALL_MIB):
        cluster = cleanup.push(Cluster(holdfast, size, options))
        for node in cluster:
            node.wrapper = container(mib)
        return cluster

    return create


def started(cluster):
    cluster.start()
    return cluster


def limits_of(node):
    shown = node.redis().config_get("memory-limit", "maxmemory")
    return int(shown["memory-limit"]), int(shown["maxmemory"])


def write_values(node, count):
    """Returns the number of writes that were accepted. All others must have got OOM."""
    client = node.connect()
    errors = [reply for number in range(count) if (reply := client.do("SET", number, VALUE)) != "OK"]
    assert all(error.startswith("OOM") for error in errors), errors
    return count - len(errors)


def evicted_keys(node):
    return int(node.info()["evicted_keys"])


def test_NoContainer_LimitIsThreeQuartersOfTheMachine(new_cluster):
    [node] = started(new_cluster(1, mib=None))
    share = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") * 3 // 4
    limit, maxmemory = limits_of(node)
    assert share - 64 * MIB < limit <= share
    assert 0 < maxmemory == int(node.info("memory")["maxmemory"]) < limit


@pytest.mark.parametrize("mib, options, limits", [
    (256, [], (256 * MIB, 80 * MIB)),
    (256, ["--memory-limit=0"], (0, 0)),
    (256, ["--maxmemory=0"], (0, 0)),
    (256, ["--maxmemory=200mb"], (0, 200 * MIB)),
    (256, ["--max-value-bytes=512mb", "--max-pending-bytes=1gb", "--maxmemory-clients=0"], (256 * MIB, 80 * MIB)),
    (256, ["--max-key-bytes=16mb"], (256 * MIB, 80 * MIB)),
    (64, [], (SMALL_MIB * MIB, SMALL_MAXMEMORY))])
def test_Container_NodeStartsWithItsLimitUnlessOneIsSet(new_cluster, mib, options, limits):
    [node] = started(new_cluster(1, *options, mib=mib))
    assert limits_of(node) == limits


def test_PolicyWithoutALimit_RefusesWritesUntilALimitIsSet(new_cluster):
    cluster = started(new_cluster(3, "--maxmemory-policy=allkeys-lru"))
    leader, follower, _ = cluster.leader_first()
    wait_until("the policy", lambda: follower.info("memory")["maxmemory_policy"] == "allkeys-lru")
    accepted = write_values(follower, 250)
    assert 0 < accepted < 250
    assert (leader.ask("DBSIZE"), evicted_keys(leader)) == (accepted, 0)
    wait_until("the doctor", lambda: "set memory-limit or maxmemory" in cluster.tool.run("doctor").stdout)

    assert follower.ask("CONFIG", "SET", "maxmemory", "4mb") == "OK"
    assert limits_of(follower) == (0, 4 * MIB)
    wait_until("evictions", lambda: leader.ask("DBSIZE") < 4 * MIB // len(VALUE) + 1)


def test_OneMemberHasSetAHighLimit_DefaultsOfTheOthersEvictNothing(new_cluster):
    cluster = new_cluster(3, "--maxmemory-policy=allkeys-lru")
    cluster[1].options.append("--maxmemory=1gb")
    cluster.start()
    wait_until("the policy", lambda: cluster[1].info("memory")["maxmemory_policy"] == "allkeys-lru")
    assert write_values(cluster[1], 250) == 250
    for node in cluster:
        assert (node.ask("DBSIZE"), evicted_keys(node)) == (250, 0)


def test_MoreDataThanTheLimit_NodeServesReadsAndDeletesAndSaysWhatToSet(new_cluster):
    cluster = new_cluster(1, "--maxmemory-policy=allkeys-lru")
    cluster[1].start("--memory-limit=0")
    cluster[1].await_ready()
    assert write_values(cluster[1], 250) == 250
    cluster[1].stop()
    cluster.start()
    joiner = cluster.add()
    joiner.wrapper = cluster[1].wrapper
    cluster.start()
    for node in cluster:
        node.await_log("set memory-limit on all nodes: to ")
        assert (node.ask("DBSIZE"), node.ask("GET", 0)) == (250, VALUE)
        assert node.ask("SET", "more", VALUE).startswith("OOM")
    assert joiner.ask("DEL", *range(250)) == 250
    wait_until("room", lambda: not isinstance(joiner.ask("SET", "more", VALUE), Error))


def test_CommandOrFileSetsAndRemovesMaxmemory_DefaultGoesAndReturns(lone):
    lone.start()
    default = limits_of(lone.node)
    assert lone.node.ask("CONFIG", "SET", "maxmemory-clients", 0) == "OK"
    assert limits_of(lone.node) == default
    for settings, limits in (({"maxmemory": "4096gb"}, (0, 4096 << 30)), ({}, default)):
        lone.configure(settings)
        expect(lone.run("--check"), 0, "can start")
        assert "reloaded" in lone.reload()
        wait_until(settings, lambda: limits_of(lone.node) == limits)
    assert lone.node.ask("CONFIG", "SET", "maxmemory", 0) == "OK"
    assert limits_of(lone.node) == (0, 0)
    lone.node.stop()
    lone.start()
    assert limits_of(lone.node) == default


@pytest.mark.parametrize("words, error", [
    (["COMMAND", "DOCS", *["set"] * 20_000], "name each one once"),
    (["COMMAND", "INFO", *["client"] * 20_000], "name each one once"),
    (["EVAL", "local t, s = {}, ('x'):rep(1e6) for i = 1, 500 do t[i] = s end redis.call('RPUSH', 'l', unpack(t))", 0],
     "--memory-limit"),
    (["EVAL", "for i = 1, 45 do redis.call('RPUSH', 'l', ('1'):rep(7000):byte(1, -1)) end redis.call('SORT', 'l')", 0],
     "--memory-limit")], ids=["docs", "info", "arguments", "sort"])
def test_RequestThatNeedsMoreThanTheContainer_GetsAnError(new_cluster, words, error):
    [node] = started(new_cluster(1))
    wait_until("the newest rules", lambda: node.ask("EVAL", "return redis.REDIS_VERSION", 0) == "7.4.0")
    peak = node.resident_bytes(peak=True)
    assert error in node.ask(*words)
    assert node.resident_bytes(peak=True) - peak < 64 * MIB
