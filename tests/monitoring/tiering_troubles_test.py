"""Tests how the doctor, the log and the status page report damage and missing room, with data tiering."""

import json
import shutil

import pytest

from harness import Cluster, Error, Store, wait_until
from harness.marks import shapeless
from monitoring.doctor import await_answer
from monitoring.watching import Browser, get, metrics, url
from tiering.values import SMALL, await_figure, cold_files, in_batches, load, mount_tmpfs, wrong_among

pytestmark = shapeless("the tests damage or fill the disks of certain nodes")
AT_ONCE = ("--data-tiering=yes", "--cool-at-once=yes")
KEYS = range(300)
MANY = range(10_000)  # 40 MB


@pytest.fixture
def start(holdfast, cleanup):
    def started(size, *options, disks=()):
        cluster = cleanup.push(Cluster(holdfast, size, options, listeners=["http"]))
        if not all(mount_tmpfs(node, megabytes, cleanup) for node, megabytes in zip(cluster, disks)):
            pytest.skip("needs the right to mount a small file system")
        cleanup.callback(cluster.kill)
        cluster.start()
        await_figure(cluster[1], "data_tiering", bool)
        return cluster

    return started


def problems(cluster):
    return json.loads(cluster.tool.run("doctor", "--json").stdout)["problems"]


def checks(cluster):
    return {one["check"] for one in problems(cluster)}


def await_problem(cluster, check, *words):
    return await_answer(f"{check} with {words}", lambda: problems(cluster), lambda seen: next(
        (one for one in seen if one["check"] == check and all(word in one["text"] + one["advice"] for word in words)),
        None))


def expect_on_page(node, problem, in_card):
    with Browser() as page:
        page.open(url(node), {"width": 360, "height": 3000})
        page.wait_for("#problems li", problem)
        page.wait_for("#members dd", in_card)
        assert page.errors() == []


def lose_cold_files(cluster, node):
    node.connect().must("RAFT", "SNAPSHOT")
    node.kill()
    shutil.rmtree(node.data / "cold")
    cluster.start()


class TestDamage:
    def test_NobodyReadsTheLostValues_AllAreCounted(self, start):
        cluster = start(1, *AT_ONCE)
        batches = list(in_batches(range(100_000), 10_000))
        with cluster[1].connect() as client:
            for batch in batches:
                client.must("MSET", *(word for number in batch for word in (number, "value")))
        lose_cold_files(cluster, cluster[1])
        await_figure(cluster[1], "cold_damaged_keys", lambda keys: keys > 1 << 16)  # more than the repair remembers
        with cluster[1].connect() as client:
            lost = sum(isinstance(reply, Error) for batch in batches for reply in client.do_all(
                [("GET", number) for number in batch]))
        problem = await_problem(cluster, "cold_damage", "Node 1", f" {lost} keys", "Restore a backup")
        assert problem["severity"] == "critical"
        assert metrics(cluster[1])["holdfast_cold_damaged_keys"] == lost
        expect_on_page(cluster[1], "damaged cold values", f"{lost:,} keys")
        cluster[1].connect().must("FLUSHALL")
        wait_until("the end of the damage", lambda: "cold_damage" not in checks(cluster))

    def test_FollowerHasLostAllColdFiles_IsReportedUntilAPeerSendsTheValues(self, start):
        cluster = start(3, *AT_ONCE)
        leader, node, other = cluster.leader_first()
        load(leader, KEYS)
        assert wrong_among(node, KEYS) == {}
        node.connect().must("RAFT", "SNAPSHOT")
        cluster.kill()
        shutil.rmtree(node.data / "cold")
        node.start()
        await_problem(cluster, "cold_damage", f"Node {node.id}", "from the other members")
        cluster.start()
        wait_until("the repair", lambda: "cold_damage" not in checks(cluster) and wrong_among(node, KEYS) == {})

    def test_ScriptHaltsTheOnlyNode_ItIsNotCalledBehind(self, start):
        cluster = start(1, *AT_ONCE)
        node = cluster[1]
        load(node, KEYS)
        lose_cold_files(cluster, node)
        node.connect().send("EVAL", "for i = 0, 299, 3 do redis.call('APPEND', 'k' .. i, 'x') end", 0)
        wait_until("the entry has waited long", lambda: "halted at log entry" in get(node, "/readyz")[1])
        await_problem(cluster, "cold_damage", "halted at log entry", "--skip-damaged")
        assert "behind" not in checks(cluster)
        expect_on_page(node, "halted at log entry", "halted at entry")

    def test_ValueOfAnotherShardIsLost_TheDoctorNamesThatShard(self, holdfast, cleanup):
        store = cleanup.enter_context(Store(holdfast, (1, 1), AT_ONCE)).join()
        load(store[1][1], KEYS)
        node = store[2][1]
        wait_until("cold values", lambda: cold_files(node))
        lose_cold_files(store[2], node)
        assert await_problem(store[1], "cold_damage", "Shard 2: Node 1")["shard"] == 2


class TestRoom:
    def test_OtherFilesTakeTheRoomOfAVoter_LogDoctorAndPageNameIt(self, start):
        cluster = start(3, *SMALL, "--disk-reserve=8mb", disks=[300] * 3)
        leader, node, _ = cluster.leader_first()
        load(leader, MANY)
        other = node.data / "other"
        other.write_bytes(bytes(190 << 20))
        problem = await_problem(cluster, "no_room", f"Node {node.id} has no room", "files of other programs")
        assert problem["severity"] == "critical" and "disk_room" not in checks(cluster)
        seen = metrics(node)
        assert seen["holdfast_tiered_data_bytes"] > seen["holdfast_tiered_room_bytes"] > 0
        expect_on_page(leader, f"Node {node.id} has no room", "0 B left of")

        (node.data / "damaged-1/cold").mkdir(parents=True)
        other.rename(node.data / "damaged-1/cold/old")
        await_problem(cluster, "no_room", "190 MiB of old data aside, in damaged-1")
        shutil.rmtree(node.data / "damaged-1")
        for one in (node, leader):
            wait_until("the recovery", lambda: f"node {node.id} has room for the data again" in one.log())
            assert one.log().count(f"Node {node.id} has no room") == 1
        assert "no_room" not in checks(cluster)

    def test_NewcomerIsTooSmall_TheDoctorSaysWhyItStaysALearner(self, start, cleanup):
        cluster = start(1, *SMALL, "--disk-reserve=8mb", disks=[300])
        load(cluster[1], MANY)
        newcomer = cluster.add()
        assert mount_tmpfs(newcomer, 130, cleanup)
        cleanup.callback(newcomer.kill)
        newcomer.start()
        await_problem(cluster, "no_room", "Node 2 stays a learner, because its disk has room for")
        assert "behind" not in checks(cluster)
        expect_on_page(cluster[1], "stays a learner", "too small to join")

    def test_ColdFilesCannotBeWritten_TheDiskIsBlamedAndNotTheMemory(self, start):
        cluster = start(1, *SMALL)
        node = cluster[1]
        (node.data / "cold").touch()  # the folder can't be made now
        with node.connect() as client:
            next(key for key in range(10_000) if isinstance(client.do("SETRANGE", key, 100_000, "x"), Error))
        await_problem(cluster, "cooling", "Node 1 can't move values to its disk")
        assert "memory" not in checks(cluster) and metrics(node)["holdfast_cooling_fails"] == 1
        (node.data / "cold").unlink()
        wait_until("the recovery", lambda: "cooling" not in checks(cluster))


def test_FewCollectionsNearOneMebibyteAmongManyKeys_TheDoctorWarnsBeforeTheyPassIt(start):
    cluster = start(1, *SMALL)
    client = cluster[1].connect()
    client.must("MSET", *(word for number in range(20_000) for word in (number, "v")))
    sets = [f"set{number}" for number in range(25)]
    members = [f"{number:10000}" for number in range(90)]
    for key in sets:
        client.must("SETRANGE", f"string of {key}", 900_000, "x")
        client.must("SADD", key, *members[:50])
    assert "large_collections" not in checks(cluster)
    for key in sets:
        client.must("SADD", key, *members[50:])
    await_problem(cluster, "large_collections", "close to 1 MiB", "node 1")
    assert "memory" not in checks(cluster)
    expect_on_page(cluster[1], "close to 1 MiB", "left of")
    for key in sets:
        client.must("SREM", key, *members[10:])
    assert "large_collections" not in checks(cluster)
