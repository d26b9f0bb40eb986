"""Tests `holdfast log`, and the handling of a damaged log."""

import json

from admin.chores import damage_log, expect
from harness import wait_until
from harness.marks import not_in


def test_ServerRuns_ItsLogIsPrinted(shape, holdfast):
    with shape.at_rest():
        node = shape.cluster.leader()
        node.connect().must("SET", "k\n", "v")
        # Poll, because the leader may acknowledge a write that so far only the followers have on disk.
        wait_until("the entry", lambda: r'"SET" "k\x0a" "v"' in holdfast.must("log", node.data))
        assert r'"args":["SET","k\\x0a","v"]' in holdfast.must("log", "--json", node.data)
        assert "no-op" not in holdfast.must("log", "--from", node.status()["commit_index"], "--limit", 1, node.data)
    expect(holdfast.run("log", node.data / "none"), 1, "No such file or directory")


def test_SeveralUsersWrite_EachWriteNamesItsUser(shape, holdfast):
    def commands():
        records = map(json.loads, holdfast.must("log", "--json", node.data).splitlines())
        found = [command for record in records for command in record.get("commands", []) if "args" in command]
        return any("last" in command["args"] for command in found) and found

    name, shown = 'zo\u00eb"' + "x" * 80, r'zo\xc3\xab\"' + "x" * 80
    with shape.at_rest():
        node, client = shape.cluster.leader(), shape.connect()
        client.must("ACL", "SETUSER", name, "on", ">secret", "~*", "+@all")
        client.must("AUTH", name, "secret")
        client.must("SET", "k", "hers")
        client.must("EVAL", "return redis.call('SET', KEYS[1], ARGV[1])", 1, "k", "hers")
        client.do_all(["MULTI", "SET k hers", "EXEC"])
        shape.connect().do_all(["MULTI", "SET k usual", "EXEC", "SET k usual", "SET k last"])
        logged = wait_until("the entries", commands)
        assert [command["user"] for command in logged if "hers" in command["args"]] == [shown] * 3
        assert [command["user"] for command in logged if "usual" in command["args"]] == ["default"] * 2
        assert not [command for command in logged if command["args"][0] == "|declare" and "user" in command]
        assert f', user {shown}: "SET" "k" "hers"' in holdfast.must("log", node.data)


@not_in("follower", "sharded", "moving", reason="no other node takes part")
def test_DamageInTheMiddle_IsReportedWithFileAndOffset(shape, holdfast):
    node, client = shape.entry, shape.connect()
    for number in range(100):
        client.must("SET", "k", number)
    node.kill()
    damage_log(node)
    location = f"{min((node.data / 'log').iterdir())} at offset "
    node.start()
    assert node.wait() != 0 and location in node.log(since_launch=True)
    expect(holdfast.run("log", node.data), 3, location)
