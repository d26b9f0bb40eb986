"""Lists and streams that are larger than the memory: their replicas, damage, backups, moves and slow disks."""

import random

import pytest

from admin.chores import await_equal_digests
from harness import Cluster, Store, repeating, wait_until
from harness.marks import shapeless
from tiering.values import SMALL, await_figure, cold_files, figure, flip_bit_in, in_batches

JOBS = range(1, 20_001)  # 20 MB in the list, and as much in the stream
DAMAGED = 7000
DATA_IS_LOST = 5
LIST, STREAM = "{q}list", "{q}stream"

pytestmark = shapeless("the tests choose the nodes' memory, and change their disks")


def job(number):
    return random.Random(number).randbytes(1000)


def fill(node, numbers=JOBS):
    await_figure(node, "data_tiering", bool)
    with node.connect(binary=True) as client:
        for batch in in_batches(numbers):
            client.must_all([("RPUSH", LIST, *map(job, batch)), *[("XADD", STREAM, n, "job", job(n)) for n in batch]])


def contents(node):
    """Returns the jobs of the list, and those of the stream."""
    listed, streamed = [], []
    with node.connect(binary=True) as client:
        while page := client.must("LRANGE", LIST, len(listed), len(listed) + 999):
            listed += page
        after = b"0"
        while page := client.must("XRANGE", STREAM, b"(" + after, "+", "COUNT", 1000):
            streamed += [fields[1] for _, fields in page]
            after = page[-1][0]
    return listed, streamed


def has_jobs(node, numbers=JOBS):
    return contents(node) == ([job(number) for number in numbers],) * 2


def await_jobs(node, *words):
    def try_once():
        reply = node.ask(*words, binary=True)
        return not str(reply).startswith("TRYAGAIN") and reply

    return wait_until("the part is readable", try_once)


def damage(node, number=DAMAGED):
    """Damages the job in the list and in the stream."""
    wait_until("the job is cold", lambda: sum(path.read_bytes().count(job(number)) for path in cold_files(node)) >= 2)
    while flip_bit_in(node, job(number)):
        pass


@pytest.fixture
def filled(faulty, cleanup):
    def start(size, *options):
        cluster = cleanup.enter_context(Cluster(faulty, size, (*SMALL, *options)))
        fill(cluster.leader())
        await_equal_digests(cluster)
        return cluster
    return start


def test_Restart_ReadsNoPart(filled):
    node = filled(1)[1]
    node.ask("SAVE")
    fill(node, range(JOBS.stop, JOBS.stop + 500))
    node.kill()
    node.start()
    node.await_answer("LLEN", LIST)
    assert figure(node, "cold_reads") == 0
    assert figure(node, "pinned_bytes") < 200_000
    assert has_jobs(node, range(1, JOBS.stop + 500))


def test_DiskIsReplaced_TheNodeGetsAllParts(filled):
    cluster = filled(3)
    leader, node, _ = cluster.leader_first()
    node.wipe()
    node.start()
    leader.connect().must_all([("LPOP", LIST, 333), ("XTRIM", STREAM, "MINID", 334)])
    node.await_answer("LLEN", LIST)
    assert has_jobs(node, JOBS[333:])
    await_equal_digests(cluster)


POPS = {
    "command": ("LPOP", LIST, 10),
    "script": ("EVAL", "return redis.call('LPOP', KEYS[1], 10)", 1, LIST),
    "undeclared": ("EVAL", f"return redis.call('LPOP', '{LIST}', 10)", 0),
    "group": ("XREADGROUP", "GROUP", "group", "worker", "COUNT", 10, "NOACK", "STREAMS", STREAM, ">"),
}


@pytest.mark.parametrize("form", POPS)
def test_DrainOnASlowDisk_BlocksNoReplica(filled, faults, form):
    cluster = filled(3)
    faults["cold_read_us"] = 1000
    with cluster.followers()[0].connect(binary=True) as client:
        client.must("XGROUP", "CREATE", STREAM, "group", 0)
        replies = [reply for _ in range(len(JOBS) // 200) for reply in client.must_all([POPS[form]] * 20)]
    if form == "group":
        replies = [[fields[1] for _, fields in reply[0][1]] for reply in replies]
    assert [one for reply in replies for one in reply] == [job(number) for number in JOBS]
    await_equal_digests(cluster)
    for node in cluster:
        assert figure(node, "cold_reads") > 50
        assert figure(node, "cold_blocking_reads") == 0


def test_Scans_NeedNoMemoryForTheList(filled):
    node = filled(1)[1]
    last = job(JOBS[-1])
    with node.connect(binary=True) as client:
        assert client.must("LPOS", LIST, last) == len(JOBS) - 1
        assert client.must("LINSERT", LIST, "BEFORE", last, "new") == len(JOBS) + 1
        assert client.must("LREM", LIST, 0, "new") == 1
        assert client.must("MEMORY", "USAGE", LIST) > len(JOBS) * 1000
    assert figure(node, "used_memory") < figure(node, "maxmemory")
    assert has_jobs(node)


class TestDamage:
    def test_ReadMeetsADamagedPart_APeerRepairsIt(self, filled):
        cluster = filled(3)
        node = cluster.followers()[0]
        damage(node)
        for words in (("LINDEX", LIST, DAMAGED - 1), ("XRANGE", STREAM, DAMAGED, DAMAGED)):
            await_jobs(node, *words)
        assert has_jobs(node)
        assert figure(node, "cold_repaired_keys") == 2

    @pytest.mark.parametrize("role", [0, 1], ids=["leader", "follower"])
    def test_PopsMeetADamagedPart_NoJobIsLost(self, filled, role):
        cluster = filled(3)
        nodes = cluster.leader_first()
        damage(nodes[role])
        popped = []
        while len(popped) < 2 * DAMAGED:
            popped += await_jobs(nodes[2], "LPOP", LIST, 100)
        assert popped == [job(number) for number in JOBS[:2 * DAMAGED]]
        await_equal_digests(cluster)
        assert not list(nodes[role].data.glob("damaged-*"))

    def test_OnlyNode_RefusesThatPartAndServesTheOthers(self, filled):
        node = filled(1)[1]
        damage(node)
        with node.connect(binary=True) as client:
            for words in (("LSET", LIST, DAMAGED - 1, "x"), ("LREM", LIST, 0, "x"), ("XDEL", STREAM, DAMAGED)):
                assert str(client.do(*words)).startswith("TRYAGAIN")
            client.must_all([("LTRIM", LIST, DAMAGED + 300, -1), ("XTRIM", STREAM, "MINID", DAMAGED + 301)])
        assert has_jobs(node, JOBS[DAMAGED + 300:])

    def test_BackupOfTheFolder_SavesTheOtherPartsOnlyWithTheFlag(self, filled, holdfast, cleanup, tmp_path):
        node = filled(1)[1]
        node.ask("SAVE")
        node.connect().must_all([("LPOP", LIST, 1000)] * (DAMAGED // 1000))
        node.kill()
        for number in (DAMAGED, 2 * DAMAGED):
            damage(node, number)
        command = ("backup", tmp_path / "saved", "--data", node.data)
        assert "--skip-damaged" in holdfast.run(*command).stderr and not (tmp_path / "saved").exists()
        done = holdfast.run(*command, "--skip-damaged")
        assert done.returncode == DATA_IS_LOST and done.stderr.count("lost ") >= 4, done
        target = cleanup.push(Cluster(holdfast, 1, SMALL))
        holdfast.must("restore", tmp_path / "saved", "--id=1", "--data", target[1].data)
        target.start()
        for saved, numbers in zip(contents(target[1]), (JOBS[DAMAGED:], JOBS)):
            kept = set(saved)
            lost = [number for number in numbers if job(number) not in kept]
            assert saved == [job(number) for number in numbers if number not in lost]
            assert 2 * DAMAGED in lost and all(min(abs(n - DAMAGED), abs(n - 2 * DAMAGED)) < 260 for n in lost)


def test_Backup_IsRestoredIntoARunningStoreAndIntoAFolder(filled, holdfast, cleanup, tmp_path):
    filled(1).tool.must("backup", tmp_path / "saved")
    running, stopped = cleanup.enter_context(Cluster(holdfast, 1, SMALL)), cleanup.push(Cluster(holdfast, 1, SMALL))
    await_figure(running[1], "data_tiering", bool)
    running.tool.must("restore", tmp_path / "saved")
    holdfast.must("restore", tmp_path / "saved", "--id=1", "--data", stopped[1].data)
    stopped.start()
    for node in (running[1], stopped[1]):
        assert has_jobs(node)
        assert figure(node, "used_memory") < figure(node, "maxmemory")


def test_SlotMovesWhileItsQueuesAreInUse_NoJobIsLost(holdfast, cleanup):
    store = cleanup.enter_context(Store(holdfast, [1, 1], SMALL)).join()
    node = store[1][1]
    fill(node)
    slot = node.ask("CLUSTER", "KEYSLOT", LIST)
    source, target = (1, 2) if slot in store.slots()[1] else (2, 1)
    taken = []

    def take_and_add():
        number = JOBS.stop + len(taken)
        taken.append(client.must_all([("LPOP", LIST), ("XTRIM", STREAM, "MINID", len(taken) + 2),
                                      ("RPUSH", LIST, job(number)), ("XADD", STREAM, number, "job", job(number))])[0])

    with node.connect(binary=True) as client, repeating(take_and_add, 0.001):
        store.move(slot, target)
    assert taken == [job(number) for number in JOBS[:len(taken)]]
    assert has_jobs(node, range(len(taken) + 1, JOBS.stop + len(taken)))
    assert figure(store[target][1], "cold_bytes") > 20_000_000
    await_figure(store[source][1], "cold_bytes", lambda size: size == 0)


def test_TieringIsTurnedOff_OnlyWhenTheQueuesFitAndThenAllPartsComeBack(filled):
    node = filled(1)[1]
    assert node.ask("CONFIG", "SET", "data-tiering", "no").startswith("ERR")
    node.connect().must_all([("LTRIM", LIST, 0, 2999), ("XTRIM", STREAM, "MAXLEN", 0), ("DEL", STREAM)])
    assert node.ask("CONFIG", "SET", "data-tiering", "no") == "OK"
    await_figure(node, "cold_keys", lambda count: count == 0)
    assert contents(node) == ([job(number) for number in JOBS[:3000]], [])
