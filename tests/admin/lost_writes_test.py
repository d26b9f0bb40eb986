"""Tests what happens when a cluster has lost acknowledged writes, and only one node still has them."""

import json
import re
import shlex
import shutil

import pytest

from admin.chores import (await_equal_replicas, await_value, await_value_after_loss, copy_disk, needs_others,
                          put_disk_back)
from harness import wait_until
from harness.marks import not_in, started_with


def losses(shape):
    problems = json.loads(shape.tool.run("doctor", "--json").stdout)["problems"]
    return [problem for problem in problems if problem["check"] == "lost_writes"]


@needs_others
@not_in("moving", reason="the lost write must stay in the shard whose disk is put back")
@started_with(steady=False)
@pytest.mark.parametrize("leader_sends", ["entries", "snapshot"])
@pytest.mark.parametrize("end", ["stop", "crash"])
def test_NodeThatWasDown_KeepsThemAndTheAdviceGetsThemOut(shape, end, leader_sends, holdfast, tmp_path):
    cluster = shape.cluster
    forgetful, witness, absent = cluster
    cluster.tool.must("put", "k", "v")
    await_equal_replicas(shape)
    absent.kill()
    copy_disk(forgetful)
    forgetful.start()
    cluster.tool.must("put", "k", "acknowledged")
    # Repeat the write, so that many entries are lost. Back on its old disk, `forgetful` may lead the same term again.
    # Its new entries then reuse the indexes and terms of lost entries, and look the same to Raft. So Raft notices the
    # loss only if there are more lost entries than new ones.
    for _ in range(50):
        witness.ask("SET", "k", "acknowledged")
    await_value(witness, "acknowledged")
    before = witness.status()
    forgetful.kill()
    if end == "crash":
        witness.kill()
    else:
        assert witness.stop() == 0
    put_disk_back(forgetful)
    # Raise the term by forcing elections, so that `witness`, which has the lost writes, can't become the leader.
    while forgetful.status().get("term", 0) <= before["term"] + 1:
        cluster.kill()
        forgetful.start()
        absent.start()
        await_value_after_loss(shape, forgetful, "v")
    while leader_sends == "snapshot" and min(
            node.status()["first_index"] for node in cluster.running()) < before["last_index"] + 5:
        for _ in range(10):
            forgetful.ask("SET", "filler", "x" * 1_000_000)
        for node in cluster.running():
            node.ask("RAFT", "SNAPSHOT")

    witness.start()
    await_value_after_loss(shape, witness, "v")
    (loss,) = wait_until("the doctor reports the loss", lambda: losses(shape))
    witness.await_log(loss["advice"])
    listed, _, exported = (holdfast.must(*shlex.split(command), cwd=tmp_path)
                           for command in re.findall("`holdfast (.*?)`", loss["advice"]))
    assert "acknowledged" in listed and "acknowledged" in exported
    shutil.rmtree(witness.data / "damaged-1")
    wait_until("the doctor is content", lambda: not losses(shape))
