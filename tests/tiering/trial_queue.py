"""The trial `queue`: BullMQ workers drain a backlog, while another client measures the latency of hot reads."""

import contextlib
import json
import os
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import redis

from clients.nodejs import install_libraries
from harness import Process, repeating, wait_until
from harness.faults import Faults
from tiering.trial_store import VALUE_BYTES, TrialStore, say

MEASURED_S = 30


class Application(Process):
    """Runs trial_queue.cjs."""

    def __init__(self, store: TrialStore, jobs: int) -> None:
        super().__init__(["node", Path(__file__).with_suffix(".cjs"), jobs, VALUE_BYTES, *store.sentinel_ports],
                         env={**os.environ, "NODE_PATH": str(install_libraries())}, stdin=subprocess.PIPE,
                         stdout=subprocess.PIPE, text=True)

    def do(self, step: str) -> Any:
        print(step, file=self.popen.stdin, flush=True)
        line = self.popen.stdout.readline()
        assert line, f"the application has ended: {self.log()[-2000:]}"
        return json.loads(line)

    def await_count(self, name: str, goal: int) -> None:
        """Waits until `goal` jobs are "added" or "processed". Fails if that count stops rising."""
        while (count := self.do("progress")[name]) < goal:
            time.sleep(0.2)
            wait_until(f"more than {count} jobs are {name}", lambda: self.do("progress")[name] > count)


@contextlib.contextmanager
def reading_hot_keys(store: TrialStore, phase: str) -> Iterator[None]:
    """Sends one GET at a time during the block, with pauses of 1 ms, and then prints their latency."""
    client, values = store.redis(), {f"hot:{number}": os.urandom(200) for number in range(20)}
    for key, value in values.items():
        client.set(key, value)
    times_ms, errors = [], []

    def read() -> None:
        key = f"hot:{len(times_ms) % len(values)}"
        began = time.perf_counter()
        try:
            assert client.get(key) == values[key], f"{key} has a wrong value"
            times_ms.append(1000 * (time.perf_counter() - began))
        except redis.RedisError as error:
            errors.append(error)
            time.sleep(0.05)

    with repeating(read, pause_s=0.001):
        yield
        wait_until("a hot read", lambda: times_ms)
    times_ms.sort()
    median, p99 = (times_ms[int(share * len(times_ms))] for share in (0.5, 0.99))
    say(f"hot GETs {phase}: median {median:.2f} ms, p99 {p99:.2f} ms, max {times_ms[-1]:.1f} ms "
        f"({len(times_ms)} replies, {len(errors)} errors)")


@contextlib.contextmanager
def delaying_reads(faults: Faults | None, delay_ms: float) -> Iterator[None]:
    if not faults:
        yield
        return
    faults["cold_read_us"] = round(1000 * delay_ms)
    yield
    faults["cold_read_us"] = 0
    say(f"{faults['delayed_reads']} reads of cold files were delayed by {delay_ms} ms each, at all nodes together")
    assert faults["delayed_reads"] > 0


def measure_drain(store: TrialStore, application: Application, jobs: int) -> None:
    """Starts the workers, and prints the cost of their first `jobs` jobs, or of those within MEASURED_S."""
    with reading_hot_keys(store, "before the drain"):
        time.sleep(5)
    nodes = store.home.leader_first()
    term, before = nodes[0].status()["term"], [node.info("memory") for node in nodes]
    began = time.monotonic()
    with reading_hot_keys(store, "during the drain"):
        application.do("drain")
        while application.do("progress")["processed"] < jobs and time.monotonic() < began + MEASURED_S:
            time.sleep(0.2)
    seconds, done = time.monotonic() - began, application.do("progress")["processed"]
    after = [node.info("memory") for node in nodes]
    say(f"drained {done} jobs, {done / seconds:.0f} a second; "
        f"the term rose by {store.home.leader().status()['term'] - term}")
    for name in ("cold_reads", "cold_blocking_reads"):
        if name in before[0]:
            rises = [int(new[name]) - int(old[name]) for old, new in zip(before, after)]
            say(f"{name} rose by {rises[0]} at the leader, and by {rises[1]} and {rises[2]} at the followers")


def drain_through_faults(store: TrialStore, application: Application) -> None:
    application.do("trickle")
    with reading_hot_keys(store, "during the drain with faults"):
        for fault in (store.kill_leader, store.replace_disk, store.add_shard):
            fault()
            progress = application.do("progress")
            say(f"{progress['processed']} of {progress['added']} jobs are processed")
    application.do("stopProducers")


def check(outcome: dict[str, Any]) -> None:
    say(f"{outcome['acknowledged']} jobs acknowledged, {outcome['uncertain']} adds with an error or a lost connection, "
        f"{outcome['processed']} processed ({outcome['repeats']} again), {outcome['completions']} completed")
    for text, count in outcome["errors"].items():
        say(f"{count} times: {text}")
    meanings = {"lost": "were never processed", "wrong": "had a wrong payload", "left": "are still stored",
                "revived": "came back after their completion"}
    failures = [f"{len(outcome[name])} jobs {meaning}: {outcome[name][:5]}"
                for name, meaning in meanings.items() if outcome[name]]
    assert not failures, "; ".join(failures)
    # A job may be completed twice only if its add was sent twice.
    assert 0 <= outcome["completions"] - outcome["processed"] <= outcome["uncertain"], "the completions differ"


def try_queue(store: TrialStore, jobs: int, has_faults: bool, slow_disk: Faults | None, delay_ms: float) -> None:
    """`slow_disk` delays the nodes' cold reads by `delay_ms` while the latency is measured."""
    with Application(store, jobs) as application:
        application.do("fill")
        if has_faults:
            application.await_count("added", jobs // 2)
            store.kill_leader()
        application.await_count("added", jobs)
        application.do("stopProducers")
        say(f"the backlog has {store.describe_data()}")
        # The faults begin early, so that they hit a store that still has most of the backlog.
        with delaying_reads(slow_disk, delay_ms):
            measure_drain(store, application, jobs // 20 if has_faults else jobs)
        if has_faults:
            drain_through_faults(store, application)
        while left := application.do("open"):
            time.sleep(0.5)
            wait_until(f"fewer than {left} jobs are open", lambda: application.do("open") < left)
        check(application.do("outcome"))
