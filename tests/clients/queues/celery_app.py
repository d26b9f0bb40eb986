"""Celery for queues_test.py, which describes the roles."""

import os
import sys

scope = {}
exec(os.environ["SETUP"], scope)
app = scope["app"]


@app.task(name="perform")
def perform(number, _payload):
    os.write(1, f"done {number}\n".encode())


if sys.argv[1] == "work":
    app.worker_main(["--quiet", "worker", "--pool=solo", "--loglevel=WARNING"])
else:
    for number in range(int(sys.argv[2]), int(sys.argv[3])):
        perform.delay(number, "x" * 3000)
        print("pushed", number, flush=True)
