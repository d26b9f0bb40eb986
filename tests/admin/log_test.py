"""Tests `holdfast log`, and the handling of a damaged log."""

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
