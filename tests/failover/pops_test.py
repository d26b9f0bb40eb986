"""Tests that a popped element goes back if its reply was never sent, and stays popped otherwise."""

import contextlib
import json
import socket

import pytest

from harness import Cluster, wait_until
from harness.client import encode
from harness.marks import not_in, shapeless, started_with
from harness.ports import HOST
from monitoring.watching import metrics

pytestmark = started_with("--enable-fault-injection")

FILL = {"list": ("RPUSH", "q", "a", "b", "c"), "set": ("SADD", "q", "a", "b", "c"),
        "sorted": ("ZADD", "q", 1, "a", 2, "b", 3, "c")}
READ = {"list": ("LRANGE", "q", 0, -1), "set": ("SORT_RO", "q", "ALPHA"),
        "sorted": ("ZRANGE", "q", 0, -1, "WITHSCORES")}
SIZE = {"list": ("LLEN", "q"), "set": ("SCARD", "q"), "sorted": ("ZCARD", "q")}
ALL = ["a", "b", "c"]
POPS = [("list", "LPOP q"), ("list", "RPOP q 3"), ("list", "LMPOP 1 q LEFT COUNT 2"), ("list", "BLPOP q 0"),
        ("list", "BRPOP q 0"), ("list", "BLMPOP 0 1 q RIGHT COUNT 2"), ("set", "SPOP q"), ("set", "SPOP q 3"),
        ("sorted", "ZPOPMIN q 2"), ("sorted", "ZPOPMAX q"), ("sorted", "ZMPOP 1 q MAX COUNT 3"),
        ("sorted", "BZPOPMIN q 0"), ("sorted", "BZPOPMAX q 0"), ("sorted", "BZMPOP 0 1 q MIN COUNT 2")]


def await_holds(nodes):
    wait_until("the newest rules", lambda: all(
        node.status()["rules"] == node.status()["rules_known"] for node in nodes))


def await_reply(node, words, expected):
    wait_until(f"{words} gives {expected} at {node}", lambda: node.ask(*words) == expected)


def await_settlement(nodes):
    wait_until("no held elements", lambda: all(node.info("stats")["pops_held_bytes"] == "0" for node in nodes))


def count(node, field):
    return int(node.info("stats")[field])


class DeafWorker(contextlib.ExitStack):
    """A client whose socket is full, so that no further reply can be sent to it."""

    def __init__(self, node):
        super().__init__()
        self._node = node
        self._socket = self.enter_context(socket.socket())
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1)
        self._socket.connect((HOST, node.port))
        self._name = f"addr={HOST}:{self._socket.getsockname()[1]} "
        sent = 0
        while self._field("omem") == 0:
            sent += 1
            self._socket.sendall(encode("ECHO", "x" * 50_000))
            wait_until("the ECHO", lambda sent=sent: self._field("tot-cmds") == sent)

    def pop(self, command, kind="list", key="q"):
        """Returns when the pop has taken its elements."""
        before = self._node.ask(SIZE[kind][0], key)
        self._socket.sendall(encode(*command.split()))
        wait_until("the pop", lambda: self._node.ask(SIZE[kind][0], key) in range(before))

    def _field(self, name):
        lines = [line for line in self._node.ask("CLIENT", "LIST").splitlines() if f" {self._name}" in line]
        return int(dict(field.split("=", 1) for field in lines[0].split())[name]) if lines else 0


@pytest.fixture
def queues(shape):
    await_holds(shape.nodes)
    return shape


@pytest.fixture
def three(holdfast):
    with Cluster(holdfast, 3, ["--enable-fault-injection", "--request-timeout=1s"], steady=False,
                 listeners=["http"]) as cluster:
        await_holds(cluster)
        wait_until("a push", lambda: cluster.leader().ask("EVAL", "redis.call('DEL', KEYS[1]) "
                   "return redis.call('RPUSH', KEYS[1], 'a', 'b', 'c')", 1, "q") == 3)
        yield cluster


def test_NodeIsKilledBeforeItsReplies_AllPopsGoBackToTheirPlaces(queues):
    expected = {}
    with contextlib.ExitStack() as workers:
        for number, (kind, command) in enumerate(POPS):
            key = f"q{number}"
            client = queues.connect()
            client.must(FILL[kind][0], key, *FILL[kind][2:])
            client.must("EXPIRE", key, 10_000)
            read = (READ[kind][0], key, *READ[kind][2:])
            expected[read] = client.must(*read)
            workers.enter_context(DeafWorker(queues.entry)).pop(command.replace(" q", f" {key}"), kind, key)
        queues.await_move()
        queues.entry.kill()
    queues.start()
    for read, elements in expected.items():
        await_reply(queues.entry, read, elements)
        assert 9_000 < queues.ask("TTL", read[1]) <= 10_000
    await_settlement(queues.nodes)


def test_NodeIsKilledAfterItsReply_ThePopStands(queues):
    queues.connect().must(*FILL["list"])
    with DeafWorker(queues.entry) as worker:
        worker.pop("BLPOP q 0")
        assert queues.ask("LPOP", "q") == "b"
        queues.entry.kill()
    queues.start()
    await_reply(queues.entry, READ["list"], ["a", "c"])
    await_settlement(queues.nodes)
    assert queues.ask(*READ["list"]) == ["a", "c"]


def test_WorkerClosesBeforeItsReply_TheNextWorkerGetsTheJob(queues):
    queues.connect().must("RPUSH", "q", "a")
    waiting = queues.connect()
    with DeafWorker(queues.entry) as worker:
        worker.pop("BLPOP q 0")
        waiting.send("BLPOP", "q", 0)
        queues.await_move()
    assert waiting.read() == ["q", "a"]


@pytest.mark.parametrize("kind, command, delete, left", [
    ("list", "BLMPOP 0 1 q LEFT COUNT 3", "DEL q", []), ("list", "BLPOP q 0", "LREM q 0 a", ["b", "c"]),
    ("list", "BLPOP q 0", "FLUSHALL", []), ("sorted", "BZMPOP 0 1 q MIN COUNT 3", "ZREM q a c", ["b", "2"])])
def test_DeleteComesBeforeTheReturn_IsNotUndone(queues, kind, command, delete, left):
    queues.connect().must(*FILL[kind])
    with DeafWorker(queues.entry) as worker:
        worker.pop(command, kind)
        queues.connect().must(*delete.split())
    await_settlement(queues.nodes)
    assert queues.ask(*READ[kind]) == left


@pytest.mark.parametrize("commands", [["CLIENT REPLY OFF", "BLPOP q 0"], ["CLIENT REPLY SKIP", "LPOP q"], ["LPOP q"]],
                         ids=["off", "skip", "close"])
@not_in("moving", reason="a close during a move may count as trouble")
def test_NobodyReadsTheReply_ThePopStands(queues, commands):
    queues.connect().must(*FILL["list"])
    with queues.connect() as client:
        client.send_all(commands)
        if len(commands) > 1:
            await_reply(queues.entry, SIZE["list"], 2)
    await_reply(queues.entry, SIZE["list"], 2)
    await_settlement(queues.nodes)
    assert queues.ask(*READ["list"]) == ["b", "c"]


@shapeless("the test arranges which machine fails")
@pytest.mark.parametrize("role", ["leader", "follower"])
def test_MachineRestarts_TheOtherVotersTellWhichRepliesLeft(three, role):
    node = three.leader_first()[0 if role == "leader" else 1]
    with DeafWorker(node) as worker:
        worker.pop("BLPOP q 0")
        assert node.ask("LPOP", "q") == "b"
        node.kill()
    (node.data / "pops").unlink()  # the notes of another boot don't count
    three.start()
    await_reply(node, READ["list"], ["a", "c"])
    other = next(one for one in three if one is not node)
    await_settlement(three)
    assert (count(other, "pops_returned"), count(other, "pops_in_doubt")) == (1, 0)
    other.await_log("their replies were never sent: returned=1")
    assert metrics(other)["holdfast_pops_returned_total"] == 1


@shapeless("only a single node has no witnesses")
def test_OnlyMachineRestarts_ThePopStandsAndIsCounted(holdfast):
    with Cluster(holdfast, 1) as cluster:
        node = cluster[1]
        await_holds(cluster)
        node.connect().must(*FILL["list"])
        with DeafWorker(node) as worker:
            worker.pop("BLPOP q 0")
            node.kill()
        (node.data / "pops").unlink()
        cluster.start()
        node.await_log("their jobs may be lost: in_doubt=1")
        assert (node.ask(*READ["list"]), count(node, "pops_in_doubt")) == (["b", "c"], 1)


@shapeless("the test removes a member")
def test_MachineIsLost_TheDoctorNamesItAndItsRemovalFreesTheJob(three):
    leader, node, _ = three.leader_first()
    with DeafWorker(node) as worker:
        worker.pop("BLPOP q 0")
        node.kill()
    tool = three.tool_at(*three.running())

    def waiting_jobs():
        problems = json.loads(tool.run("doctor", "--json").stdout)["problems"]
        return [problem for problem in problems if problem["check"] == "jobs_waiting"]

    problem, = wait_until("the doctor's warning", waiting_jobs)
    assert f"node {node.id}" in problem["text"] and "holdfast member remove" in problem["advice"]
    assert leader.ask(*READ["list"]) == ["b", "c"]
    tool.must("member", "remove", node.id)
    await_reply(leader, READ["list"], ALL)
    wait_until("the end of the warning", lambda: not waiting_jobs())


@shapeless("the test cuts a link")
def test_PopGetsUnknownAndIsExecuted_GoesBack(three):
    leader, *followers = three.leader_first()
    client = leader.connect()
    for follower in followers:
        follower.suspend()
    reply = client.do("LPOP", "q")
    for follower in followers:
        follower.resume()
    assert reply.startswith(("UNKNOWN", "CLUSTERDOWN"))
    wait_until("a later write", lambda: client.do("SET", "probe", 1) == "OK")
    assert client.do(*READ["list"]) == ALL


@shapeless("the test needs a second store")
def test_JobsWaitForALostMachine_ARestoreHasThem(three, holdfast, tmp_path):
    leader, node, _ = three.leader_first()
    long = [f"job {number:0100}" for number in range(10_000)]
    leader.connect().must_all([("RPUSH", "long", *long), ("SADD", "set", *long), ("ZADD", "sorted", 1, "a", 2, "b")])
    with contextlib.ExitStack() as workers:
        for command, kind, key in [("LPOP q 3", "list", "q"), ("LPOP long", "list", "long"),
                                   ("RPOP long", "list", "long"), ("SPOP set 5", "set", "set"),
                                   ("ZPOPMAX sorted", "sorted", "sorted")]:
            workers.enter_context(DeafWorker(node)).pop(command, kind, key)
        assert node.ask("ZPOPMIN", "sorted") == ["a", "1"]
        node.kill()
    wait_until("a logged note", lambda: "|pops-heard" in holdfast.must("log", leader.data))
    three.tool_at(leader).must("backup", tmp_path / "backup")
    with Cluster(holdfast, 1) as restored:
        holdfast.must("restore", tmp_path / "backup", "--endpoints", restored.endpoints)
        client = restored[1].connect()
        assert client.do_all([READ["list"], "LRANGE long 0 -1", "ZRANGE sorted 0 -1"]) == [ALL, long, ["b"]]
        assert sorted(client.do("SMEMBERS", "set")) == long


@shapeless("the test cuts a node off")
def test_NodeIsCutOff_ItsSilentWorkersGetNoJobAfterwards(holdfast):
    with Cluster(holdfast, 3, ["--enable-fault-injection", "--request-timeout=10m"], steady=False) as cluster:
        await_holds(cluster)
        node, *others = cluster.leader_first()
        waiting, popping, operator = node.connect(), node.connect(), node.connect()
        waiting.send("BLPOP", "empty", 0)
        operator.must("RAFT", "STATUS")  # this keeps the connection open
        wait_until("a waiting client", lambda: node.info("clients")["blocked_clients"] == "1")
        wait_until("a set", lambda: node.ask(*FILL["set"]) in (0, 3))
        popping.send_all([("RAFT", "CUT", *(other.id for other in others)), "SPOP q"])
        assert popping.read() == "OK"
        assert waiting.read().startswith("CLUSTERDOWN")
        operator.must("RAFT", "HEAL")
        assert popping.read().startswith("CLUSTERDOWN")
        await_reply(node, READ["set"], ALL)
