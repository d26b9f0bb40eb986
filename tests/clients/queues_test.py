"""Runs the real Sidekiq, Celery, RQ and BullMQ: in a full store, and as docs/job-queues.md sets them up.

Each library has an application in queues/, which connects by the code in the variable SETUP. Its role `push FIRST END`
prints `pushed NUMBER` for each job, and ends at the first error. Its role `work` prints `done NUMBER`.
"""

import os
import re
import sys
from pathlib import Path

import pytest

from clients import nodejs
from harness import HOST, ROOT, Process, wait_until
from harness.client import Error
from harness.marks import not_in, started_with
from harness.waiting import repeating

APPS = Path(__file__).resolve().parent / "queues"
COMMANDS = {"Sidekiq": ["ruby", APPS / "sidekiq_app.rb"], "Celery": [sys.executable, "-B", APPS / "celery_app.py"],
            "RQ": [sys.executable, "-B", APPS / "rq_app.py"], "BullMQ": ["node", APPS / "bullmq_app.cjs"]}
SMALL = "--memory-limit=128mb"  # leaves about 17 MB for the data
JOBS = 30

each_library = pytest.mark.parametrize("library", COMMANDS)


def start(library, setup, *words):
    if library == "BullMQ":
        nodejs.install_libraries()
    return Process([*COMMANDS[library], *words], env={**os.environ, "SETUP": setup})


def numbers(program, kind):
    return {int(number) for number in re.findall(rf"(?m)^{kind} (\d+)$", program.log())}


def await_jobs(worker, wanted):
    wait_until("all jobs are done", lambda: not worker.is_running() or wanted <= numbers(worker, "done"))
    assert worker.is_running(), worker.log()


def setup_at_entry(library, shape):
    url = f"redis://{HOST}:{shape.entry.port}/{shape.whole_db}"
    return {
        "Sidekiq": f"Sidekiq.redis = {{ url: '{url}', timeout: 100 }}",
        "Celery": f"import celery; app = celery.Celery(broker='{url}', backend='{url}')",
        "RQ": f"import redis, rq; queue = rq.Queue(connection=redis.from_url('{url}'))",
        "BullMQ": f"const connection = {{ url: '{url}' }}",
    }[library]


def fill(client, large_bytes=20_000):
    """Adds large and then small jobs, which no worker takes, until they are refused.

    With data tiering, a list would go to the disk, so they are scheduled in a sorted set instead.
    """
    add = ("ZADD", "backlog", 0) if client.info("memory").get("data_tiering") == "1" else ("LPUSH", "backlog")
    for size in (large_bytes, 200):
        while not isinstance(reply := client.do_all([(*add, os.urandom(size)) for _ in range(10)])[-1], Error):
            pass
        assert reply.startswith("OOM"), reply


@each_library
@started_with(SMALL)
@not_in("moving", reason="the libraries use database 1, which does not move")
def test_MemoryIsFullAndProducersGoOn_WorkerStartsAndDoesAllJobs(shape, library):
    setup = setup_at_entry(library, shape)
    start(library, setup, "push", 0, JOBS).finish()
    client = shape.connect(db=shape.whole_db)
    fill(client)
    with repeating(lambda: fill(client, 2000), pause_s=0.02):  # takes all room that the worker makes
        producer = start(library, setup, "push", JOBS, 1000)
        assert "OOM" in producer.finish(code=1)
        with start(library, setup, "work") as worker:
            await_jobs(worker, set(range(JOBS)) | numbers(producer, "pushed"))
            assert "OOM" not in worker.log()


@pytest.mark.parametrize("removal", ["drain", "clean"])
@started_with(SMALL, "--data-tiering=yes")
@not_in("moving", "cold", reason="the test turns tiering on itself, and database 1 does not move")
def test_TenThousandColdJobsInAFullStore_BullMqRemovesThem(shape, removal):
    """The jobs take 30 MB, and a request may hold 8 MiB."""
    wait_until("data tiering", lambda: all(node.info("memory")["data_tiering"] == "1" for node in shape.nodes))
    setup = setup_at_entry("BullMQ", shape)
    start("BullMQ", setup, "load", 10_000).finish()
    client = shape.connect(db=shape.whole_db)
    assert client.must("DBSIZE") > 10_000
    fill(client)
    start("BullMQ", setup, removal).finish()
    assert client.must("DBSIZE") < 10


def from_the_manual(library):
    """Returns the ACL rules and the code that the manual gives for the library."""
    page = (ROOT / "docs/job-queues.md").read_text()
    common = re.search(r"ACL SETUSER jobs (.*? -@dangerous)", page)[1].replace("'", "")
    own = re.search(rf"(?m)^\| {library} \| `(.*?)` \|", page)[1].replace("\\|", "|")
    blocks = re.findall(r"(?ms)^```\w+\n((?:#|//) [^\n]*)\n(.*?)^```", page)
    return f"{common} {own}".split(), "".join(code for title, code in blocks if library in title)


@each_library
@started_with(listeners=["sentinel"], password="the-password-of-default")
@not_in("single", "sharded", "moving", "cold", reason="the manual's examples are for three nodes")
def test_SetUpAsInTheManual_JobsAreDoneBeforeAndAfterAFailover(shape, library):
    rules, setup = from_the_manual(library)
    shape.connect().must("ACL", "SETUSER", "jobs", *rules)
    nodes = shape.cluster.leader_first()
    setup = setup.replace("7201, 7202, 7203", ", ".join(str(node.ports["sentinel"]) for node in nodes))
    setup = re.sub(r"(?i)(timeout\W+)([\d.]+)", lambda found: f"{found[1]}{100 * float(found[2]):.0f}", setup)
    with start(library, setup, "work") as worker:
        start(library, setup, "push", 0, 3).finish()
        await_jobs(worker, {0, 1, 2})
        wait_until("the worker waits", lambda: "flags=b" in nodes[0].ask("CLIENT", "LIST"))
        assert nodes[0].ask("ACL", "LOG") == []
        nodes[0].kill()
        leader = shape.cluster.leader()
        wait_until("the worker waits again", lambda: "flags=b" in leader.ask("CLIENT", "LIST"))
        start(library, setup, "push", 3, 6).finish()
        await_jobs(worker, {3, 4, 5})
