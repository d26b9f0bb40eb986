"""Tests that with --read-mode=lease, a leader serves no stale read after it was suspended and resumed.

The sleeps only make it more likely that a bug shows. Correct code passes with any timing.
"""

import time

from failover.steps import PATIENT_REQUESTS, at_the_keys, others
from harness import wait_until
from harness.marks import started_with

pytestmark = [at_the_keys,
              started_with("--read-mode=lease", "--enable-fault-injection", PATIENT_REQUESTS, steady=False)]


def suspend_with_answers_waiting(cluster, leader):
    """Suspends the leader while many replies to its heartbeats are still on their way to it.

    1. The followers are suspended, and heartbeats pile up at them.
    2. The leader is suspended.
    3. The followers are resumed, and answer the heartbeats.
    """
    for node in others(cluster, leader):
        node.suspend()
    time.sleep(0.13)  # two heartbeats
    leader.suspend()
    for node in others(cluster, leader):
        node.resume()
    for node in others(cluster, leader):
        node.await_ready()


def cut_off(cluster, old):
    """Makes the other nodes drop all messages to and from `old`. Messages already sent to `old` still arrive."""
    for node in others(cluster, old):
        assert node.ask("RAFT", "CUT", old.id) == "OK"


def heal_when_deposed(cluster, old):
    wait_until(f"{old} leads no more", lambda: old.status()["role"] != "leader")
    for node in others(cluster, old):
        assert node.ask("RAFT", "HEAL") == "OK"


def test_LeaderIsSuspendedUntilAnotherLeads_AnswersNoStaleRead(shape):
    cluster = shape.cluster
    for round in range(6):
        newer, old = f"new{round}", cluster.leader()
        asleep, awake = old.connect(), old.connect()
        assert [asleep.do("SET", "k", "old"), awake.do("GET", "k")] == ["OK", "old"]
        if round % 2:
            suspend_with_answers_waiting(cluster, old)
        else:
            old.suspend()
        cut_off(cluster, old)
        assert cluster.leader().ask("SET", "k", newer) == "OK"
        asleep.send("GET", "k")
        old.resume()
        awake.send("GET", "k")
        heal_when_deposed(cluster, old)
        assert [asleep.read(), awake.read(), old.ask("GET", "k")] == [newer] * 3


def test_LeaderIsSuspendedForLessThanItsLease_AnswersNoStaleRead(shape):
    """The old leader resumes while the others elect a new one, so it may still believe that it is the leader."""
    cluster, before = shape.cluster, "none"
    shape.connect().must("SET", "k", before)
    for pause_ms in range(0, 300, 50):
        newer, old = str(pause_ms), cluster.leader()
        early, writer = old.connect(), others(cluster, old)[0].connect()
        assert early.do("GET", "k") == before
        suspend_with_answers_waiting(cluster, old)
        cut_off(cluster, old)
        writer.send("SET", "k", newer)
        early.send("GET", "k")
        time.sleep(pause_ms / 1000)
        old.resume()
        assert writer.read() == "OK"
        late = old.connect()  # a new connection, because a node closes idle ones during a long partition
        late.send("GET", "k")
        heal_when_deposed(cluster, old)
        assert early.read() in (before, newer), "it was sent before the write was acknowledged"
        assert [late.read(), old.ask("GET", "k")] == [newer, newer]
        before = newer
