"""Runs the recipes of docs/recipes.md step by step, against different nodes."""

import sys
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import redis

from clients.steps import open_session, three_nodes
from harness import ROOT, Process, wait_until


@pytest.fixture
def nodes(shape):
    return [node.redis() for node in three_nodes(shape)]


@pytest.mark.long
def test_each_job_is_done_once_while_workers_nodes_and_leaders_die(shape, cleanup):
    def start_worker(name):
        ports = [node.port for node in shape.nodes]
        return cleanup.enter_context(Process([sys.executable, ROOT / "tests/clients/worker.py", name, *ports]))

    def await_done(count):
        survivor = shape.cluster.running()[0].redis()
        wait_until(f"{count} jobs to be done", lambda: survivor.llen("{jobs}:done") >= count)

    workers = {name: start_worker(name) for name in "abc"}
    expected = []
    for step in range(9):
        jobs = [f"{step}.{i}" for i in range(20)]
        shape.redis().rpush("jobs", *jobs)
        expected += jobs
        name = "abc"[step % 3]
        workers[name].kill()
        if step % 3 == 1:
            shape.cluster.leader().kill()
        if step % 3 == 2:
            shape.cluster.leader_first()[-1].kill()
        workers[name] = start_worker(name)
        if not shape.cluster.running():
            shape.start()
        await_done(len(expected) - 10)  # so that the next kill comes in the middle of the work
        shape.start()
    await_done(len(expected))
    for worker in workers.values():
        worker.kill()
    assert sorted(shape.ask("LRANGE", "{jobs}:done", 0, -1)) == sorted(expected)
    assert shape.ask("EXISTS", "jobs", "{jobs}:a", "{jobs}:b", "{jobs}:c") == 0


def test_request_in_a_session_gets_the_same_job_again(shape, nodes):
    node, other, _ = nodes
    once = ("ONCE", open_session(shape), 1, "BLPOP", "jobs", 0.1)
    assert node.execute_command(*once) is None
    node.rpush("jobs", "a", "b")
    assert node.execute_command(*once) == ["jobs", "a"]
    shape.await_move()
    assert other.execute_command(*once) == ["jobs", "a"]
    assert node.lrange("jobs", 0, -1) == ["b"]


def take(node, name, milliseconds=600_000):
    pipeline = node.pipeline(transaction=True)
    pipeline.set("lock", name, nx=True, px=milliseconds)
    pipeline.execute_command("REVISION", "lock")
    taken, token = pipeline.execute()
    return token if taken else None


def test_lock_has_one_holder_and_tokens_that_rise(shape, nodes):
    a, b, _ = nodes
    first = take(a, "a")
    assert first is not None
    shape.await_move()
    assert take(b, "b") is None
    assert b.execute_command("DELIFEQ", "lock", "b") == 0
    assert a.execute_command("SET", "lock", "a", "IFEQ", "a", "PX", 30000)
    assert b.execute_command("SET", "lock", "b", "IFEQ", "b", "PX", 30000) is None
    assert a.execute_command("DELIFEQ", "lock", "a") == 1
    shape.await_move()
    assert take(b, "b") > first


def test_lock_of_one_who_is_gone_is_free_in_time(nodes):
    a, b, _ = nodes
    first = take(a, "a", 300)
    wait_until("the lock to be free", lambda: take(b, "b") is not None)
    assert b.execute_command("REVISION", "lock") > first


def test_write_under_a_lock_that_was_lost_is_not_made(shape, nodes):
    a, b, _ = nodes
    take(a, "a")
    pipeline = a.pipeline(transaction=True)
    pipeline.watch("lock")
    assert pipeline.get("lock") == "a"
    b.delete("lock")
    shape.await_move()
    take(b, "a")  # the lock was taken again, under the same name
    pipeline.multi()
    pipeline.set("{lock}:page", "12")
    with pytest.raises(redis.WatchError):
        pipeline.execute()
    assert b.get("{lock}:page") is None


def test_lock_protects_what_many_threads_do(nodes):
    done = []

    def work(number):
        node = nodes[number % 3]
        for _ in range(5):
            name = f"{number}"
            while take(node, name, 30000) is None:
                time.sleep(0.002)
            done.append(int(node.get("inside") or 0))
            node.set("inside", 1)
            node.set("inside", 0)
            node.execute_command("DELIFEQ", "lock", name)

    with ThreadPoolExecutor() as pool:
        list(pool.map(work, range(4)))
    assert done == [0] * 20


def test_leader_is_one_until_it_stops(nodes):
    a, b, _ = nodes
    assert a.set("leader", "a", nx=True, px=30000)
    assert b.set("leader", "b", nx=True, px=30000) is None
    assert a.execute_command("SET", "leader", "a", "IFEQ", "a", "PX", 400)
    wait_until("the leader to be gone", lambda: b.set("leader", "b", nx=True, px=30000))
    assert a.execute_command("SET", "leader", "a", "IFEQ", "a", "PX", 400) is None


def test_counter_counts_what_is_sent_twice_once(shape):
    session = open_session(shape)
    for node in three_nodes(shape):
        assert node.ask("ONCE", session, 1, "INCR", "visits") == 1
        shape.await_move()
    for node in three_nodes(shape):
        transaction = ["MULTI", "INCR visits", "INCR {visits}:others", f"ONCE {session} 2 EXEC"]
        assert node.connect().do_all(transaction) == ["OK", "QUEUED", "QUEUED", [2, 1]]
        shape.await_move()
    assert shape.ask("MGET", "visits", "{visits}:others") == ["2", "1"]


def test_things_with_ids_are_counted_once_by_many(shape, nodes):
    def count(node, order):
        seen = f"{{orders}}:seen:{order}"
        while True:
            with node.pipeline(transaction=True) as pipeline:
                pipeline.watch(seen)
                if pipeline.exists(seen):
                    return
                pipeline.multi()
                pipeline.set(seen, 1, ex=86400)
                pipeline.incr("orders")
                try:
                    return pipeline.execute()
                except redis.WatchError:
                    if shape.name != "moving":  # after a move, the WATCH of a missing key may fail needlessly
                        return

    def work(node):
        for order in range(20):
            count(node, order)

    with ThreadPoolExecutor() as pool:
        list(pool.map(work, nodes))
    assert nodes[0].get("orders") == "20"


def test_rate_limit_begins_anew_when_its_time_is_over(shape, nodes):
    def ask(node):
        pipeline = node.pipeline(transaction=True)
        pipeline.execute_command("SET", "rate", "0", "PX", 600_000, "NX")
        pipeline.incr("rate")
        return pipeline.execute()[1]

    assert [ask(nodes[i % 3]) for i in range(4)] == [1, 2, 3, 4]
    shape.await_move()
    assert nodes[0].pexpire("rate", 50, lt=True)
    wait_until("the minute to be over", lambda: ask(nodes[0]) == 1)
