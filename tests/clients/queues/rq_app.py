"""RQ for queues_test.py, which describes the roles."""

import os
import sys

from rq import Worker


def perform(number, _payload):
    os.write(1, f"done {number}\n".encode())


if __name__ == "__main__":
    scope = {}
    exec(os.environ["SETUP"], scope)
    queue = scope["queue"]
    if sys.argv[1] == "work":
        Worker([queue], connection=queue.connection).work(logging_level="WARNING")
    else:
        for number in range(int(sys.argv[2]), int(sys.argv[3])):
            queue.enqueue("rq_app.perform", number, os.urandom(3000))
            print("pushed", number, flush=True)
