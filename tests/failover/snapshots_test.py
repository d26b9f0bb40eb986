"""Tests a node that is killed while it writes a snapshot, and one that has no space for a snapshot it receives.

The C++ tests CompactionCrash and SnapshotCrash cover a crash after each single step, on a virtual disk.
"""

import random
import time

from admin.chores import await_equal_replicas
from failover.steps import at_the_keys
from harness import wait_until
from harness.marks import not_in, started_with

pytestmark = started_with("--snapshot-log-bytes=1mb", "--segment-bytes=1mb")

VALUE_BYTES = 400_000
KEYS = 15  # 6 MB of data
FILE_BYTES_MAX = 3 << 20  # a file size limit that is too small for a snapshot of the data
TAIL_BYTES = 16 << 20  # the amount of log that a node retains after a snapshot
KILLS = 20


def files(node, suffix):
    return len(list((node.data / "snapshot").glob("*" + suffix)))


@not_in("follower", "sharded", "moving", reason="the node must not get lost data back from others")
def test_NodeIsKilledWhileItMakesASnapshot_AcknowledgedWritesAreKept(shape):
    node, generator, acknowledged = shape.entry, random.Random(1), {}

    def overwrite_until_a_snapshot_is_made(client):
        for _ in range(1000):
            key, value = f"k{generator.randrange(20)}", generator.randbytes(VALUE_BYTES)
            client.must("SET", key, value)
            acknowledged[key] = value
            if node.status()["making_snapshot"]:
                return
        raise AssertionError("no snapshot was made")

    kills = unfinished = 0
    while kills < KILLS or not unfinished:  # go on until at least one kill has interrupted a snapshot
        assert kills < 10 * KILLS, "no kill came in the middle"
        overwrite_until_a_snapshot_is_made(shape.connect())
        time.sleep(kills % KILLS / 1000)  # varies the timing of the kill
        node.kill()
        kills += 1
        unfinished += files(node, ".tmp")
        shape.start()
        client = shape.connect(binary=True)
        assert [key for key, value in acknowledged.items() if client.do("GET", key) != value] == []
    # A kill may have left an unfinished snapshot (.tmp) behind. Taking another snapshot must remove it.
    client.must("RAFT", "SNAPSHOT")
    kept = 1 if shape.is_cold else 2
    wait_until("only the last snapshots remain", lambda: (files(node, ".snap"), files(node, ".tmp")) == (kept, 0))


def log_bytes_after_a_snapshot(leader):
    """Writes more incompressible data than the log should retain, takes a snapshot, and returns the log's size."""
    client = leader.connect()
    for number in range(4 * KEYS):
        client.must("SET", f"k{number % KEYS}", random.randbytes(VALUE_BYTES))
    client.must("RAFT", "SNAPSHOT")
    wait_until("the snapshot", lambda: not leader.status()["making_snapshot"])
    return leader.status()["log_bytes"]


@at_the_keys
@not_in("cold", reason="the snapshot is small; tiering/faults_test.py has a cold file that is too large")
def test_FollowerHasATooSmallDisk_IsReportedAndCatchesUpWithALargerOne(shape):
    leader, small, _ = shape.cluster.leader_first()

    def failures():
        return leader.log().count(f"node {small.id} did not get the snapshot")

    def drops_its_log_between_two_attempts():
        """Makes the leader take a snapshot. Returns whether its log shrank, with no failed transfer during this call.

        The leader keeps trying to send a snapshot to `small`, and can compact its log only between two attempts. The
        pause doubles after each failure, so eventually a whole call of this function fits into one pause.
        """
        before = failures()
        return log_bytes_after_a_snapshot(leader) < TAIL_BYTES + 2 * VALUE_BYTES and failures() == before

    small.kill()
    last_of_the_follower = leader.status()["commit_index"]
    wait_until("the follower needs a snapshot",
               lambda: log_bytes_after_a_snapshot(leader) and leader.status()["first_index"] > last_of_the_follower + 1)
    # Limit the file size, so that writing the snapshot fails. SIGXFSZ is ignored, because it would kill the node.
    small.wrapper = ["env", "--ignore-signal=XFSZ", "prlimit", f"--fsize={FILE_BYTES_MAX}"]
    small.start()
    wait_until("the follower says so", lambda: small.status().get("snapshot_trouble"))
    wait_until("the leader says so", lambda: f"node {small.id}" in leader.status()["snapshot_trouble"] and failures())
    small.await_log("a snapshot could not be received")
    # The leader must not retain its log, of over 22 MB, for a follower that can't store the snapshot.
    wait_until("the leader drops its log", drops_its_log_between_two_attempts)
    assert small.is_running()

    small.kill()
    small.wrapper = []
    shape.start()
    await_equal_replicas(shape)
    wait_until("the reports end", lambda: not any(node.status()["snapshot_trouble"] for node in (small, leader)))
