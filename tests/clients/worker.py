"""A queue worker as in docs/recipes.md. It appends each finished job to the list `{jobs}:done`.

usage: worker.py NAME PORT…
"""

import random
import sys
import time

import redis


def work(connection, name):
    """Finishes the job in this worker's own list. If there is none, waits for a job and moves it into that list."""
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
    except redis.RedisError:  # the outcome is unknown, so reconnect and let work() look for an unfinished job
        time.sleep(0.01)
