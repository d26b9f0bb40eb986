"""Tests upgrading from the first release, which has older file formats.

Its peer protocol is incompatible with the current one, so all nodes are upgraded at once.
"""

import random

import pytest

from differential import commands, corpus
from harness import Cluster, wait_until, wire
from harness.marks import shapeless
from releases.stored import expect_one_digest, serve
from upgrade import earlier
from upgrade.load import Load
from upgrade.versions import STATE_DIFFERS, WAYS_TO_UPGRADE, await_newest_rules, may_build, program_of, restart

pytestmark = [may_build, shapeless("the first release has no shards, and each test needs a certain number of nodes")]


@pytest.fixture
def first():
    return program_of(earlier.FIRST_RELEASE)


def upgrade(cluster, program):
    cluster.kill()
    for node in cluster:
        node.program = program
    serve(*cluster)
    await_newest_rules(cluster)


def expect_one_state(cluster):
    expect_one_digest(cluster)
    for node in cluster:
        assert STATE_DIFFERS not in node.log()


def test_node_that_cannot_take_part_says_so_and_the_others_serve(first, holdfast):
    with Cluster(first) as cluster:
        restart(cluster[1], holdfast)
        cluster[1].await_log(WAYS_TO_UPGRADE)
        wait_until("the others serve", lambda: cluster[2].ask("SET", "k", "v") == "OK")
        assert cluster[1].is_running()


def test_kill_under_load_with_unequal_logs_and_snapshots_loses_no_write(first, holdfast):
    with Cluster(first, options=["--segment-bytes=1mb"]) as cluster:
        with Load(cluster) as writers:
            for node in (cluster[1], cluster[2]):
                writers.await_writes(75)
                # Write enough that the following snapshot makes the node delete its oldest log segments.
                for _ in range(30):
                    node.ask("SET", "large", b"x" * 900_000)
                assert node.ask("RAFT", "SNAPSHOT") == "OK"
            cluster.followers()[0].kill()
            writers.await_writes(75)
            cluster.kill()
        upgrade(cluster, holdfast)
        for node in cluster:
            assert writers.lost(node) == [], node
        expect_one_state(cluster)


def test_random_commands_are_executed_again_as_the_first_release_did(first, holdfast):
    """Runs random commands on the first release, and checks that this version replays them with the same results.

    After the upgrade, node 1 loads the old results from a snapshot, while node 2 replays the log. Their states must
    match.
    """
    dice = random.Random(1)
    with Cluster(first, 2, ["--max-value-bytes=1048576", "--snapshot-log-bytes=1gb"]) as cluster:
        with wire.Connection(cluster[1].port) as connection:
            names = corpus.known_names(connection)
        client = cluster[1].connect(binary=True)
        for _ in range(200):
            session = client.must("SESSION", "OPEN")
            batch = [commands.random_command(dice, names) for _ in range(100)]
            client.do_all(list(corpus.transactions(session, 1, batch)))
            # Also send commands that the first release does not know. It logs and then rejects them, so this version
            # must reject them too when it replays the log.
            unknown = [commands.random_command(dice, sorted(commands.GENERATORS)) for _ in range(10)]
            client.do_all([["ONCE", session, number, *words] for number, words in enumerate(unknown, 101)])
        assert cluster[1].ask("RAFT", "SNAPSHOT") == "OK"
        assert cluster[2].status()["snapshot_index"] == 0, "the first release has made a snapshot by itself"
        upgrade(cluster, holdfast)
        # Check that node 2 has started without a snapshot, and so replays its log. It won't need a snapshot from node 1
        # later: with only two voters, both have every committed entry.
        assert "log entries after entry 0, a snapshot up to entry 0," in cluster[2].log()
        expect_one_state(cluster)
