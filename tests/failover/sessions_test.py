"""Tests that a ONCE request is executed only once, even if the client resends it after a node was killed."""

import time

from admin.chores import await_equal_replicas
from clients.steps import open_session
from failover.steps import at_the_keys, restart
from harness import wait_until


@at_the_keys
def test_LeaderDiesBetweenCommitAndReply_TheRepetitionGetsTheRecordedReply(shape):
    """The client never reads the leader's reply, so it does not know whether its request was executed."""
    for key in ("a", "b", "c"):
        leader, *followers = shape.cluster.leader_first()
        once = ("ONCE", open_session(shape), 1, "APPEND", key, "x")
        leader.connect().send(*once)
        wait_until("the commit", lambda: followers[0].ask("GET", key) == "x")
        leader.kill()
        for node in followers:
            assert node.connect().do_all([once, ("GET", key)]) == [1, "x"]
        restart(shape)
    await_equal_replicas(shape)


@at_the_keys
def test_LeaderDiesAtAnyMomentOfARequest_TheRepetitionCountsOnce(shape):
    for count in range(1, 9):
        leader, follower, _ = shape.cluster.leader_first()
        once = ("ONCE", open_session(shape), 1, "INCR", "counter")
        leader.connect().send(*once)
        time.sleep((count - 1) * 150e-6)  # varies the timing of the kill; the test must pass with any delay
        leader.kill()
        assert [follower.ask(*once), follower.ask(*once)] == [count, count]
        restart(shape)


def test_AllNodesRestart_SessionsAndRecordedRepliesRemain(shape):
    once = ("ONCE", open_session(shape), 7, "INCRBY", "n", 5)
    assert shape.connect().do_all([once, "INCR n"]) == [5, 6]
    for cluster in shape.clusters:
        cluster.kill()
    restart(shape)
    shape.entry.await_answer("EXISTS", "n")
    assert shape.connect().do_all([once, "GET n"]) == [5, "6"]
