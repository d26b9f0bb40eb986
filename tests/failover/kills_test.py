"""Kills and restarts nodes while exactly-once clients (Clerks) append. No append may be lost or duplicated."""

import os
import statistics
import time

from admin.chores import await_equal_digests, await_equal_replicas, await_standing, needs_others
from failover.clients import Appenders, Clerk
from failover.steps import restart
from harness import Cluster
from harness.marks import not_in, shapeless, started_with

# scripts/soak sets this variable. That script measures failover times, so the nodes then use the default timeouts.
IS_SOAK = "HOLDFAST_KILLS" in os.environ
KILLS = int(os.environ.get("HOLDFAST_KILLS", 5))
CLERKS = 4


@needs_others
@started_with(steady=not IS_SOAK)
class AgainAndAgain:
    def test_LeaderIsKilled_NothingIsLostOrRepeated(self, shape):
        pauses_ms = []
        with Appenders(shape, count=CLERKS) as appenders:
            for kill in range(KILLS):
                appenders.go_on(20 + kill % 7 * 10)
                shape.cluster.leader().kill()
                killed_at, before = time.monotonic(), len(appenders.times)
                appenders.go_on(CLERKS + 21)
                # Measure the time until the new leader's first reply. Skip CLERKS replies, because each Clerk may still
                # receive one that the old leader sent before the kill.
                pauses_ms.append(1000 * (appenders.times[before + CLERKS] - killed_at))
                restart(shape)
        print(f"\n{KILLS} kills, {len(appenders.times)} appends acknowledged; the first append after a kill: "
              f"{statistics.median(pauses_ms):.0f} ms in the median, {max(pauses_ms):.0f} ms at most")
        await_equal_replicas(shape)

    def test_FollowersAreKilledInTurn_NothingIsLostOrRepeated(self, shape):
        with Appenders(shape) as appenders:
            for kill in range(KILLS):
                appenders.go_on(50)
                shape.cluster.followers()[kill % 2].kill()
                appenders.go_on(50)
                restart(shape)
        await_equal_replicas(shape)


# Use the short default timeouts, because after all nodes restart, an election timeout passes before there is a leader.
@started_with(steady=False)
def test_AllNodesAreKilledAtOnce_AllAcknowledgedWritesAreKept(shape):
    with Appenders(shape) as appenders:
        for _ in range(3):
            appenders.go_on(100)
            shape.cluster.kill()
            shape.start()
    await_equal_replicas(shape)


@not_in("follower", "sharded", "moving", reason="no other node may have the write")
def test_OnlyNodeIsKilled_ItHasTheAcknowledgedWrite(shape):
    assert shape.ask("SET", "k", "v") == "OK"
    shape.entry.kill()
    shape.start()
    assert shape.ask("GET", "k") == "v"


@shapeless("it needs five nodes")
def test_DeadNodeIsReplacedWhileAnotherIsDown_OneStepSuffices(holdfast, cleanup):
    """With two of five nodes down, the replacement must succeed with a bare majority of three."""
    cluster = cleanup.enter_context(Cluster(holdfast, 5))
    leader, dead, down, third, _ = cluster.leader_first()
    with Appenders(cluster, leader, third, count=2):
        cluster.forget(dead)
        down.kill()
        added = cluster.add("--join-as=learner")
        added.start()
        await_standing(cluster, added, "learner")
        done = cluster.tool.must("member", "replace", dead.id, added.id, added.peer_address)
        assert f"is now a voter and has replaced node {dead.id}" in done
        listed = cluster.tool.must("member", "list")
        assert dead.peer_address not in listed and added.peer_address in listed
        cluster.start()
        third.kill()
        down.kill()
        with Clerk(cluster, added) as clerk:  # this write reaches a majority only if the new node is a voter
            clerk.must("put", "k", "v")
        cluster.start()
    await_equal_digests(cluster)
