"""Tests nodes that start with an earlier copy of their disks, while a witness knows of a later state."""

import json
import re
import shlex
import shutil

import pytest

from admin.chores import WAITS, await_equal_replicas, await_value, counts_for, expect, needs_others, put_disk_back
from harness import wait_until
from harness.marks import not_in, started_with

pytestmark = [needs_others, not_in("moving", reason="the write must stay in the shard whose disk is put back")]


def snapshot_disk(node, witness):
    """Copies the disk of a running node, and waits until `witness` has seen a later state."""
    copy = node.data.with_name("copy")
    node.suspend()
    shutil.copytree(node.data, copy, ignore=shutil.ignore_patterns("reserve*"))
    node.resume()
    wait_until("the evidence", lambda: counts_for(witness.data, node)[1] > counts_for(copy, witness)[0] + 1)


def leave_write_at_one_node(shape):
    """Returns the node that has the only copy of a write and is down, and the two others, which wait for it."""
    assert shape.ask("SET", "k", "old") == "OK"
    await_equal_replicas(shape)
    holder, reverted, witness = shape.cluster.leader_first()
    snapshot_disk(reverted, witness)
    witness.kill()
    wait_until("the write", lambda: holder.ask("SET", "k", "acknowledged") == "OK")
    # The record of this write tells the holder's next process that the first one was committed.
    wait_until("a further write", lambda: holder.ask("SET", "k", "acknowledged") == "OK")
    holder.kill()
    put_disk_back(reverted)
    witness.start()
    wait_until("the witness runs", witness.status)
    reverted.start()
    for node in (reverted, witness):
        node.await_log(f"{WAITS} {holder.id}")
    return holder, reverted, witness


@started_with("--request-timeout=1s", steady=False)
def test_WriteIsOnlyAtANodeThatIsDown_TheClusterWaitsForIt(shape):
    holder, reverted, witness = leave_write_at_one_node(shape)
    for node in (reverted, witness):
        assert str(node.ask("GET", "k")).startswith("CLUSTERDOWN")
    holder.start()
    for node in shape.cluster:
        await_value(node, "acknowledged")
    reverted.await_log("counts for majorities again")
    assert not list(reverted.data.glob("damaged-*"))
    expect(shape.cluster.tool.run("member", "accept-loss"), 1, "the cluster does not wait")
    holder.kill()
    wait_until("a write without the holder", lambda: reverted.ask("SET", "k", "new") == "OK")


@started_with(steady=False)
def test_DoctorsCommandAcceptsTheLoss_TheClusterGoesOnAndTheLastCopyIsKept(shape):
    holder, reverted, witness = leave_write_at_one_node(shape)
    tool = shape.cluster.tool_at(witness)

    def waits():
        return [problem for problem in json.loads(tool.run("doctor", "--json").stdout)["problems"]
                if WAITS in problem["text"]]

    (problem,) = wait_until("the doctor reports the wait", waits)
    command = re.search("`holdfast (.*?)`", problem["advice"])[1]
    assert command in reverted.log()
    expect(tool.run(*shlex.split(command)), 0, f"node {reverted.id}: the loss is accepted")
    assert witness.ask("GET", "k") == "old"
    holder.start()
    holder.await_log("acknowledged writes are lost")
    await_value(holder, "old")
    assert (holder.data / "damaged-1").is_dir()


@started_with(steady=False)
@pytest.mark.parametrize("intact_node", ["keeps running", "crashes"])
def test_TwoDisksOfThreeArePutBack_TheyCatchUpWithTheThird(shape, intact_node):
    assert shape.ask("SET", "k", "old") == "OK"
    intact, *others = shape.cluster.leader_first()
    for node in others:
        snapshot_disk(node, intact)
        node.data.with_name("copy").rename(node.data.with_name(f"copy-{node.id}"))
    wait_until("the write", lambda: intact.ask("SET", "k", "acknowledged") == "OK")
    await_equal_replicas(shape)
    for node in others:
        node.wipe()
        node.data.with_name(f"copy-{node.id}").rename(node.data)
    if intact_node == "crashes":
        intact.kill()
        intact.start()
        wait_until("the intact node runs", intact.status)
    for node in others:
        node.start()
    for node in others:
        node.await_log("counts for majorities again")
        await_value(node, "acknowledged")
        assert not list(node.data.glob("damaged-*"))
