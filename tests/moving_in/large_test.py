"""Tests that the tools can read keys whose values are too large for one reply."""

import re

import pytest

from harness import Cluster
from harness.marks import not_in
from moving_in.workload import LATER

LIMIT = "--memory-limit=128mb"  # limits a reply to 4 MB
ELEMENTS = [b"%02d" % number + b"x" * 100_000 for number in range(45)]
# Each type has a triple:
# 1. A function that returns the command to add one element.
# 2. Further commands that set up the key.
# 3. A command that makes a small change, which `holdfast compare` must detect.
TYPES = {
    "list": (lambda n, text: ["RPUSH", "{k}", text], [], "LMOVE {k} {k} LEFT RIGHT"),
    "set": (lambda n, text: ["SADD", "{k}", text], [], "SPOP {k}"),
    "zset": (lambda n, text: ["ZADD", "{k}", n / 7, text], ["ZADD {k} -inf a"], "ZADD {k} 0 a"),
    "hash": (lambda n, text: ["HSET", "{k}", n, text], [], f"HPEXPIREAT {{k}} {LATER} FIELDS 1 7"),
    "stream": (lambda n, text: ["XADD", "{k}", n, "a", text],
               ["XGROUP CREATE {k} g 0", "XREADGROUP GROUP g c COUNT 2 STREAMS {k} >", "XDEL {k} 1 45"],
               "XACK {k} g 2"),
}

pytestmark = not_in("moving", reason="these tools keep the slots at rest, or follow them in tests of their own")


@pytest.fixture
def target(new_target):
    return new_target(LIMIT)


def fill(client, kind):
    add, further, _ = TYPES[kind]
    for command in ["DEL {k}", *(add(n, text) for n, text in enumerate(ELEMENTS, 1)), *further,
                    f"PEXPIREAT {{k}} {LATER}"]:
        client.must_all([command])


def test_EachType_IsCompared(target, client, source):
    for kind, (_, _, change) in TYPES.items():
        fill(source.client, kind)
        fill(client, kind)
        assert re.match("ERR (reply exceeds|the command would need more)", client.do("DUMP", "{k}"))
        assert "1 keys compared, 0 differences" in target.run("compare", source.url)
        client.must_all([change])
        assert "has another value" in target.run("compare", source.url, code=1), kind


def test_HashWithExpiries_IsCopiedFromHoldfast(target, client, holdfast, cleanup):
    fill(client, "hash")
    client.must_all([TYPES["hash"][2]])
    other = cleanup.enter_context(Cluster(holdfast, 1))
    other.tool.must("import", target.shape.entry.url, "--all-masters")
    assert other[1].connect().do_all(["HLEN {k}", "HPEXPIRETIME {k} FIELDS 2 7 8", "PEXPIRETIME {k}"]) == [
        len(ELEMENTS), [LATER, -1], LATER]


def test_LongListAndManyLongChanges_AreWatched(target, client):
    fill(client, "list")
    client.must_all(["FEED CREATE feed{k} {k} VALUES 65536"])
    with target.start("watch", "{k}", "--feed", "feed{k}") as watch:
        watch.await_log("ready")
        assert "state {k}" in watch.log()
        watch.suspend()
        for command in ["DEL {k}", *[["SET", "{k}", "x" * 60_000]] * 80, "SET {k}last 1"]:
            client.must_all([command])
        watch.resume()
        watch.await_log("set {k}last")
