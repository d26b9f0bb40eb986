"""Tests that nodes answer no clients while their data differs and no majority says which is right."""

import re
from pathlib import Path

from harness import Cluster, wait_until
from harness.client import Error
from harness.marks import shapeless

pytestmark = shapeless("the memory of one node is damaged")

RIGHT = "the-right-value-of-this-test"
WRONG = "the-wrong-value-of-this-test"
ALLOCATED = re.compile(r"^(\w+)-(\w+) rw-p \w+ 00:00 0 *(?:\[heap])?$", re.M)  # a line of /proc/PID/maps


def damage_memory(node):
    """Replaces RIGHT by WRONG in all memory that the node has allocated."""
    process = Path(f"/proc/{node.popen.pid}")
    node.suspend()
    with (process / "mem").open("r+b", buffering=0) as memory:
        for begin, end in ALLOCATED.findall((process / "maps").read_text()):
            size = int(end, 16) - int(begin, 16)
            if size > 1 << 28:
                continue  # the shadow memory of a sanitizer
            memory.seek(int(begin, 16))
            for found in re.finditer(RIGHT.encode(), memory.read(size)):
                memory.seek(int(begin, 16) + found.start())
                memory.write(WRONG.encode())
    node.resume()


def make_differ(healthy, faulty, *absent):
    """Kills the `absent` nodes, damages a value, and then writes until the others have compared their data."""
    client = healthy.connect()
    client.must("SET", "k", RIGHT)
    for node in (faulty, *absent):
        assert node.ask("GET", "k") == RIGHT
    for node in absent:
        node.kill()
    damage_memory(faulty)
    assert faulty.ask("GET", "k") == WRONG
    faulty.connect().must("SAVE")  # so a restart does not mend the value
    while not isinstance(client.do("INCR", "n"), Error):
        pass
    for node in (healthy, faulty):
        node.await_log("it is not certain which is right")


def is_refusal(reply):
    return isinstance(reply, Error) and reply.startswith("LOADING") and "differs" in reply


def test_TwoNodesDiffer_NeitherAnswersUntilTheFaultyOneIsRemoved(holdfast, tmp_path):
    with Cluster(holdfast, 2, password="secret") as cluster:
        healthy, faulty = cluster.leader_first()
        make_differ(healthy, faulty)
        for node in cluster:
            client = node.connect()
            assert is_refusal(client.do("GET", "k")) and is_refusal(client.do("SET", "other", 1))
            client.must("READONLY", "MAXSTALE", 60_000)
            assert is_refusal(client.do("GET", "k"))
            assert client.do("PING").startswith("MASTERDOWN")
        with cluster.tool.start("backup", tmp_path / "wrong.backup", "--without-quorum", "--timeout=2s") as backup:
            assert backup.wait() != 0 and not (tmp_path / "wrong.backup").exists()
        with cluster.tool.start("doctor") as doctor:
            assert doctor.wait() != 0 and "holdfast member remove" in doctor.log()

        cluster.kill()
        healthy.start()
        healthy.await_log("it is not certain which is right")
        faulty.start()
        faulty.await_log("it is not certain which is right")
        cluster.leader()
        assert all(is_refusal(node.ask("GET", "k")) for node in cluster)

        faulty.may_end = True
        cluster.tool.start("member", "remove", faulty.id).finish()
        wait_until("the healthy node answers", lambda: healthy.ask("GET", "k") == RIGHT)


def test_ThirdNodeReturns_DecidesAndTheFaultyOneIsRepaired(holdfast):
    with Cluster(holdfast, 3) as cluster:
        healthy, faulty, absent = cluster.leader_first()
        make_differ(healthy, faulty, absent)
        assert is_refusal(healthy.ask("GET", "k")) and is_refusal(faulty.ask("GET", "k"))
        absent.start()
        wait_until("the healthy node answers", lambda: healthy.ask("GET", "k") == RIGHT)
        faulty.await_log("differs from that of a majority")
