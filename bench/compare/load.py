"""Runs a load generator against one system for one case."""

import dataclasses
import functools
import json
import os
import subprocess

from systems import HOST, TREE

BULLMQ = "bullmq@5.58.5"
CALIBRATION_SECONDS = 0.5
# A client that fills a system sends pipelines of this size at most. Shorter ones would take longer.
FILL_BYTES, FILL_REQUESTS_MAX = 64 << 10, 64
# redis-benchmark runs for a number of requests, not for a time: each client sends at least this
# many pipelines.
LEAST_OF_A_CLIENT = 10


class Failed(Exception):
    """Raised if a measurement fails. The other measurements continue."""


class Loads:
    def __init__(self, bench_load, seconds):
        self.bench_load = bench_load
        self.seconds = seconds
        self.rates = {}  # by (name of the system, case)
        # Only redis-benchmark speaks TLS. If one system needs it, it loads the others too.
        self.needs_tls = False

    def fill(self, system, case):
        """Writes all keys of the case, unless the system already has them."""
        if case.kind == "BullMQ":
            install_bullmq()
            return
        wanted = (case.keys, case.value_bytes)
        if system.filled != wanted:
            pipeline = max(1, min(FILL_REQUESTS_MAX, FILL_BYTES // case.value_bytes))
            self.run(system, case, "--fill", "--clients=50", f"--pipeline={pipeline}")
            system.filled = wanted

    def calibrate(self, system, case):
        """Returns the rate that the system reaches in a closed loop. Measures it first, if the case
        needs it to choose its own rate or its number of requests."""
        key = system.name, dataclasses.replace(case, share=0)
        if key not in self.rates and (case.share or not self.is_timed(system, case)):
            seconds = self.seconds if case.share else CALIBRATION_SECONDS
            self.rates[key] = self.timed(system, case, seconds)["rate"]
        return self.rates.get(key)

    def measure(self, system, case):
        """Returns the rate, latencies in milliseconds, the numbers of operations and errors, and
        the name of the load generator."""
        if case.kind == "BullMQ":
            return self.jobs(system, case)
        most = self.calibrate(system, case)
        if case.share:
            rate = round(case.share * most)
            found = self.timed(system, case, self.seconds, f"--rate={rate}")
            return found | {"offered_rate": rate, "most_rate": most}
        if self.is_timed(system, case):
            return self.timed(system, case, self.seconds)
        return self.redis_benchmark(system, case, round(most * self.seconds))

    def is_timed(self, system, case):
        """Whether bench_load runs the case, for a given time. The other cases are run by
        redis-benchmark, which knows neither etcd nor mixed commands nor fixed rates."""
        return (not self.needs_tls or bool(system.load_options) or case.kind not in ("SET", "GET")
                or case.share > 0)

    def jobs(self, system, case):
        program = os.path.join(os.path.dirname(os.path.abspath(__file__)), "jobs.cjs")
        found = json.loads(output_of([
            "env", f"NODE_PATH={install_bullmq()}", "node", program, str(system.port(case.at)),
            str(case.clients), str(self.seconds)], "BullMQ"))
        if not found["rate"]:
            raise Failed("no job was completed in time")
        return found | {"errors": 0, "by": "BullMQ"}

    def timed(self, system, case, seconds, *options, under=()):
        found = self.run(system, case, f"--clients={case.clients}", f"--pipeline={case.pipeline}",
                         f"--reads={case.read_percent}", f"--seconds={seconds}", *options,
                         under=under)
        if not found["answered"]:
            raise Failed("no request was answered in time")
        keep = ("rate", "p50", "p99", "p999", "errors", "misses", "unsent")
        # The servers also worked for requests that were not answered yet at the end.
        operations = found["offered"] - found["unsent"]
        return {name: found[name] for name in keep} | {"operations": operations,
                                                       "by": "bench_load"}

    def run(self, system, case, *options, under=()):
        command = [*under, self.bench_load, f"{HOST}:{system.port(case.at)}", f"--keys={case.keys}",
                   f"--value-bytes={case.value_bytes}", *system.load_options, *options]
        done = finished(command)
        found = json.loads(done.stdout)
        for name in ("errors", "misses", "unanswered"):
            if found[name]:
                raise Failed(f"{name}: {found[name]:,} of {found['offered']:,} requests. "
                             f"{done.stderr}".strip())
        return found

    def redis_benchmark(self, system, case, wanted):
        requests = max(wanted, case.clients * case.pipeline * LEAST_OF_A_CLIENT)
        lines = output_of([
            "redis-benchmark", "-h", HOST, "-p", str(system.port(case.at)), "--csv",
            *system.benchmark_options,
            "-t", case.kind.lower(), "-c", str(case.clients), "-P", str(case.pipeline),
            "-d", str(case.value_bytes), "-r", str(case.keys), "-n", str(requests)]).splitlines()
        names, values = ([text.strip('"') for text in line.split(",")] for line in lines[-2:])
        row = dict(zip(names, values))
        if row.get("test") != case.kind:
            raise Failed("redis-benchmark says: " + " ".join(lines))
        return {"rate": float(row["rps"]), "p50": float(row["p50_latency_ms"]),
                "p99": float(row["p99_latency_ms"]), "operations": requests,
                "errors": 0, "by": "redis-benchmark"}


@functools.cache
def install_bullmq():
    """Installs BullMQ unless an earlier run has done so. Returns the folder of the modules."""
    folder = os.path.join(TREE, "build", BULLMQ)
    modules = os.path.join(folder, "node_modules")
    if not os.path.exists(os.path.join(modules, ".package-lock.json")):
        output_of(["npm", "install", "--no-audit", "--no-fund", "--ignore-scripts",
                   "--loglevel=error", "--prefix", folder, BULLMQ])
    return modules


def finished(command, name=None):
    name = name or os.path.basename(command[0])
    try:
        done = subprocess.run(command, capture_output=True, text=True, timeout=1200)
    except FileNotFoundError:
        raise Failed(f"there is no {command[0]}") from None
    except subprocess.TimeoutExpired:
        raise Failed(f"{name} did not end") from None
    if done.returncode != 0:
        raise Failed(f"{name} says: " + " ".join((done.stdout + done.stderr).split()))
    return done


def output_of(command, name=None):
    return finished(command, name).stdout
