"""Tests the promises of docs/messages.md on blocking commands."""

import pytest

from clients.steps import await_waiting, kill_leader, needs_other_nodes, three_nodes
from harness import wait_until
from harness.marks import started_with


def start_waiting(shape, *commands):
    client = shape.connect()
    client.send_all(commands)
    await_waiting(shape)
    return client


def test_ClientsWait_AreServedInTheirOrder(shape):
    """Each push of six elements must serve the six clients that have waited longest.

    Within those six, the order of the elements is checked only between clients of the same node.
    """
    nodes = [shape.entry, *(cluster.leader() for cluster in shape.clusters if shape.entry not in cluster)]
    workers = [node.connect() for node in nodes * 6]
    with shape.at_rest():
        for count, worker in enumerate(workers, 1):
            worker.send("BLPOP", "jobs", 0)
            await_waiting(shape, count)
    shape.await_move()
    with shape.at_rest():
        for first in range(0, len(workers), 6):
            await_waiting(shape, len(workers) - first)
            shape.connect().must("RPUSH", "jobs", *range(6))
            jobs = [int(worker.read()[1]) for worker in workers[first:first + 6]]
            assert sorted(jobs) == list(range(6))
            assert all(job < later for job, later in zip(jobs, jobs[len(nodes):]))


def test_ProducerGoesOn_WaitingClientsAreServedFirst(shape):
    push = "redis.call('rpush', 'jobs', 'a', 'b')"
    fill = "RPUSH {jobs}:new a b"
    producer = shape.connect()
    with shape.at_rest():
        for commands in (["LPUSH jobs a", "LPUSH jobs b"], ["MULTI", "RPUSH jobs a b", "EXEC"],
                         ["WATCH jobs", "MULTI", "RPUSH jobs a b", "EXEC"], [("EVAL", push, 1, "jobs")],
                         [("EVAL", push, 1, "{jobs}:other")], [fill, "RENAME {jobs}:new jobs"],
                         [fill, *["LMOVE {jobs}:new jobs LEFT RIGHT"] * 2], [fill, "COPY {jobs}:new jobs"],
                         ["SORT {jobs}:new ALPHA STORE jobs"]):
            workers = [shape.connect(), shape.connect()]
            for count, worker in enumerate(workers, 1):
                worker.send("BLPOP", "jobs", 0)
                await_waiting(shape, count)
            assert producer.must_all([*commands, "LLEN jobs", "DEL jobs"])[-2:] == [0, 0], commands
            assert [worker.read()[1] for worker in workers] == ["a", "b"], commands


@pytest.mark.parametrize("wait, push", [("BZPOPMIN z 0", "ZADD z 1 job"),
                                        ("XREADGROUP GROUP g c BLOCK 0 STREAMS s >", "XADD s * a job")])
def test_ProducerDeletesTheKey_WaitingClientHasItsElement(shape, wait, push):
    with shape.at_rest():
        shape.connect().must("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
        worker = start_waiting(shape, wait)
        shape.connect().must_all([push, ("DEL", push.split()[1])])
    assert "job" in str(worker.read())


def test_WaitingClientsFormAChain_ElementPassesItBeforeTheNextCommand(shape):
    with shape.at_rest():
        first, second = start_waiting(shape, "BLMOVE {q}1 {q}2 LEFT LEFT 0"), shape.connect()
        second.send("BLMOVE", "{q}2", "{q}3", "LEFT", "LEFT", 0)
        await_waiting(shape, 2)
        assert shape.connect().must_all(["RPUSH {q}1 a", "LPOP {q}3"]) == [1, "a"]
    assert first.read() == second.read() == "a"


def test_ProducerDeletesTheStream_ReadersAtAllNodesHaveTheFirstEntry(shape):
    with shape.at_rest():
        readers = [node.connect() for node in three_nodes(shape)]
        for reader in readers:
            reader.send("XREAD", "BLOCK", 0, "STREAMS", "answer", "$")
        await_waiting(shape, len(readers))
        shape.connect().must_all(["XADD answer 1 n 1", "XADD answer 2 n 2", "DEL answer"])
    assert [reader.read() for reader in readers] == [[["answer", [["1-0", ["n", "1"]]]]]] * 3


def test_CommandsBehindAWait_RunAfterIt(shape):
    worker = start_waiting(shape, "BLMOVE jobs {jobs}:mine LEFT RIGHT 0", "INCR taken", "LLEN {jobs}:mine")
    shape.await_move()
    assert shape.connect().do_all(["GET taken", "RPUSH jobs a"]) == [None, 1]
    assert [worker.read() for _ in range(3)] == ["a", 1, 1]


def test_NothingArrives_WaitEndsAtItsTimeoutOrInATransactionAtOnce(shape):
    replies = shape.connect().do_all(["BLPOP jobs 0.5", "MULTI", "BLPOP jobs 0", "EXEC"])
    assert replies == [None, "OK", "QUEUED", [None]]


def test_ClientHasLeft_TakesNoElement(shape):
    # Pause slot moves. During a move, blocked_clients briefly omits a blocked client, so the wait for 0 could end
    # before the server has noticed the closed connection.
    with shape.at_rest():
        start_waiting(shape, "BLPOP jobs 0").close()
        await_waiting(shape, 0)
    assert shape.ask("RPUSH", "jobs", "a") == 1
    shape.await_move()
    assert shape.ask("LPOP", "jobs") == "a"


def test_unblocked_client_gets_nothing(shape):
    client, operator = shape.connect(), shape.redis()
    number = client.must("CLIENT", "ID")
    client.send("BLPOP", "nothing", 0)
    shape.await_move()
    wait_until("the client to be unblocked", lambda: operator.client_unblock(number))
    assert client.read() is None


@started_with("--max-work-ms=20")
def test_ScriptIsUndone_WakesNobody(shape):
    worker = start_waiting(shape, "BLPOP jobs 0")
    assert "max-work-ms" in shape.ask("EVAL", "redis.call('rpush', KEYS[1], 'undone') while true do end", 1, "jobs")
    shape.connect().must("RPUSH", "jobs", "real")
    assert worker.read() == ["jobs", "real"]


@needs_other_nodes
def test_LeadershipIsTransferred_ClientKeepsWaiting(shape):
    worker = start_waiting(shape, "BLPOP jobs 0")
    shape.cluster.leader().connect().must("RAFT", "TRANSFER")
    shape.await_move()
    shape.connect().must("RPUSH", "jobs", "a")
    assert worker.read() == ["jobs", "a"]


@needs_other_nodes
def test_blocked_client_gets_its_element_although_the_leader_dies(shape):
    with shape.at_rest():
        worker = start_waiting(shape, "BLPOP waiting 0")
        kill_leader(shape)
    shape.connect().must("RPUSH", "waiting", "a")
    assert worker.read() == ["waiting", "a"]


@needs_other_nodes
def test_LeaderDiesWhileTheReadersNodeLags_ReaderSkipsNoEntry(shape):
    with shape.at_rest():
        reader = start_waiting(shape, "XREAD COUNT 1 BLOCK 0 STREAMS events $")
        leader = shape.cluster.leader()
        shape.entry.suspend()
        leader.kill()
        leader.start()
        producer = shape.cluster.leader().connect()
        first = producer.must("XADD", "events", "*", "n", 1)
        shape.entry.resume()
    wait_until("an entry arrives", lambda: producer.must("XADD", "events", "*", "n", 2) and reader.has_reply())
    assert reader.read() == [["events", [[first, ["n", "1"]]]]]
