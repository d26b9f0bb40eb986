"""usage: worker.py NAME PORT…  Processes jobs as in docs/recipes.md, and lists them in `{jobs}:done`."""

import random
import sys
import time

import redis


def work(connection, name):
    """Finishes the worker's job, or waits for the next one."""
    mine = f"{{jobs}}:{name}"
    with connection.pipeline() as transaction:
        transaction.watch(mine)
        job = transaction.lindex(mine, 0)
        if job is None:
            connection.blmove("jobs", mine, 1, "LEFT", "RIGHT")
            return
        transaction.multi()
        transaction.rpush("{jobs}:done", job)
        transaction.lpop(mine)
        transaction.execute()


name, *ports = sys.argv[1:]
while True:
    connection = redis.Redis("127.0.0.1", int(random.choice(ports)), decode_responses=True, socket_timeout=10)
    try:
        while True:
            work(connection, name)
    except redis.RedisError:  # the worker does not know what was executed
        time.sleep(0.01)
