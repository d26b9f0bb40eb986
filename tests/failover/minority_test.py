"""Tests that a node that can't reach a majority returns no stale value and acknowledges no write."""

from admin.chores import await_equal_replicas
from failover.clients import Clerk
from failover.steps import PATIENT_REQUESTS, at_the_keys, others, restart
from harness import Error
from harness.marks import started_with

pytestmark = at_the_keys


def shorten_request_timeout(shape):
    """Restarts the cluster with a request timeout of one second.

    An election may take longer than that, so requests that must succeed have to use a Clerk, which retries.
    """
    shape.cluster.kill()
    for node in shape.cluster:
        node.options.append("--request-timeout=1s")
    restart(shape)


@started_with(PATIENT_REQUESTS, steady=False)
def test_DeposedLeaderWakesUp_AnswersNoStaleRead(shape):
    shape.connect().must("SET", "k", "old")
    old, follower, _ = shape.cluster.leader_first()
    asleep = old.connect()
    old.suspend()
    assert follower.ask("SET", "k", "new") == "OK"
    asleep.send("GET", "k")
    old.resume()
    assert asleep.read() == "new"


@started_with("--enable-fault-injection", steady=False)
def test_LeaderIsCutOff_RefusesWhileTheMajorityGoesOn(shape):
    shorten_request_timeout(shape)
    with Clerk(shape) as clerk:
        clerk.must("put", "k", "old")
    alone = shape.cluster.leader()
    majority = others(shape.cluster, alone)
    assert alone.ask("RAFT", "CUT", *(node.id for node in majority)) == "OK"
    with Clerk(shape, majority[1]) as clerk:
        clerk.must("put", "k", "new")
    assert alone.ask("GET", "k").startswith("CLUSTERDOWN")
    assert alone.ask("SET", "k", "lost").startswith(("CLUSTERDOWN", "UNKNOWN"))
    assert alone.ask("RAFT", "HEAL") == "OK"
    with Clerk(shape, alone) as clerk:
        assert clerk.must("get", "k") == "new"
    await_equal_replicas(shape)


@started_with(steady=False)
def test_MajorityIsDead_RequestsAreRefused(shape):
    shorten_request_timeout(shape)
    survivor = shape.cluster.followers()[0]
    for node in others(shape.cluster, survivor):
        node.kill()
    assert survivor.ask("GET", "k").startswith("CLUSTERDOWN")
    assert isinstance(survivor.connect().do("SET", "k", "v"), Error)


def test_MajorityHasJustDied_PingIsStillAnswered(shape):
    """PING starts to fail with MASTERDOWN only when the majority has been gone for five election timeouts."""
    survivor = shape.cluster.followers()[0]
    for node in others(shape.cluster, survivor):
        node.kill()
    assert survivor.ask("PING") == "PONG"
