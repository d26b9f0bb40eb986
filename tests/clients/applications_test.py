"""Runs small applications that use Redis while each server in turn is killed and restarted."""

import json
import threading
import uuid

import redis

from harness import wait_until


class Application(threading.Thread):
    """Repeats a step against one node. A step that fails because the node was killed starts again."""

    def __init__(self, step, node, stop):
        super().__init__()
        self.step, self.node, self.stop = step, node, stop
        self.client = node.redis()
        self.done = 0
        self.failure = None
        self.start()

    def run(self):
        while not self.stop.is_set():
            try:
                self.step(self.client)
                self.done += 1
            except (redis.ConnectionError, redis.WatchError):
                # redis-py also raises WatchError if it loses a connection that has sent WATCH.
                self.stop.wait(0.02)
            except Exception as error:
                if not str(error).startswith("UNKNOWN "):
                    self.failure = error
                    return


def run_through_kills(shape, step):
    """Runs three applications at each node. All must go on after each kill, and none may fail."""
    stop = threading.Event()
    workers = [Application(step, node, stop) for node in {shape.entry, *shape.cluster} for _ in range(3)]

    def go_on(workers):
        before = [worker.done for worker in workers]
        wait_until("all to go on", lambda: all(
            worker.done > done + 5 or worker.failure for worker, done in zip(workers, before)))

    try:
        go_on(workers)
        for killed in shape.cluster.leader_first():
            killed.kill()
            go_on([worker for worker in workers if worker.node is not killed])
            shape.start()
            go_on(workers)
        shape.await_move()
    finally:
        stop.set()
        for worker in workers:
            worker.join()
    assert [worker.failure for worker in workers if worker.failure] == []


def test_cache_with_a_time_to_live(shape):
    def step(client):
        for number in range(5):
            key = f"cache:{number}"
            text = client.get(key)
            if text is None:
                client.set(key, json.dumps({"of": key}), px=50)
            elif json.loads(text) != {"of": key}:
                raise AssertionError(text)
        if not -2 <= client.pttl("cache:0") <= 50:
            raise AssertionError("it would never expire")

    run_through_kills(shape, step)


def test_lock_around_a_job(shape):
    holders = []
    mine = threading.local()

    def step(client):
        # If a reply was lost, this thread may still hold the lock. It releases the lock first.
        if getattr(mine, "name", None):
            client.execute_command("DELIFEQ", "job", mine.name)
        mine.name = uuid.uuid4().hex
        if client.set("job", mine.name, nx=True, px=60_000):
            holders.append(mine.name)
            try:
                if client.get("job") != mine.name or holders != [mine.name]:
                    raise AssertionError(f"{len(holders)} at work")
            finally:
                holders.remove(mine.name)
            client.execute_command("DELIFEQ", "job", mine.name)
        mine.name = None

    run_through_kills(shape, step)


def test_rate_limiter(shape):
    granted = {}
    lock = threading.Lock()

    def step(client):
        window = client.time()[0]
        pipeline = client.pipeline(transaction=True)
        pipeline.incr(f"rate:{window}")
        pipeline.expire(f"rate:{window}", 60)
        count, _ = pipeline.execute()
        if count <= 10:
            with lock:
                granted[window] = granted.get(window, 0) + 1
                if granted[window] > 10:
                    raise AssertionError(f"{granted[window]} in one second")

    run_through_kills(shape, step)


def test_session_store(shape):
    def add_visit(client, key):
        with client.pipeline() as pipeline:
            pipeline.watch(key)
            session = json.loads(pipeline.get(key))
            session["visits"] += 1
            pipeline.multi()
            pipeline.set(key, json.dumps(session), keepttl=True)
            pipeline.execute()

    def step(client):
        key = f"session:{uuid.uuid4().hex}"
        client.setex(key, 600, json.dumps({"visits": 0}))
        for _ in range(3):
            add_visit(client, key)
        if json.loads(client.get(key)) != {"visits": 3} or not 500 < client.ttl(key) <= 600:
            raise AssertionError(client.get(key))
        client.delete(key)

    run_through_kills(shape, step)
