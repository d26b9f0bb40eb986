"""Runs the measurements. The systems take turns, case by case and round by round."""

import contextlib
import dataclasses
import random
import sys
import time

import machine
import systems
from load import Failed
from processor import Watch, times_of
from profiling import profile

# If other programs took a larger share of the processors, the measurement is repeated. The one with
# the smallest share is kept, whatever its result. A long run repeats only a third of its
# measurements for each further try, so that it ends in time on a busy machine too.
OTHERS_MAX, REPEATS_LEAST = 0.2, 20
# A measurement begins when all servers together take less than this share of one processor, since
# the last one may still write a snapshot. It waits for so many steps at most.
SETTLED_SHARE, SETTLE_STEP_SECONDS, SETTLE_STEPS = 0.3, 0.05, 20


class Measuring:
    def __init__(self, loads, programs, parts, folder, tries):
        self.loads = loads
        self.programs = programs
        self.parts = parts
        self.folder = folder  # for flame graphs
        self.tries = tries
        self.found = []
        self.profiles = []
        self.frames = {}  # the stacks that were sampled, by case
        self.failures = []
        self.begin = time.monotonic()
        self.steps = sum(steps_of(part, part.cases) for part in parts)
        self.step = 0
        self.repeats_left = (tries - 1) * max(REPEATS_LEAST, self.steps // 3)

    def run(self):
        """Measures all parts. An interruption (Ctrl-C) ends it, but keeps what was measured."""
        try:
            for part in self.parts:
                self.measure_part(part)
        except KeyboardInterrupt:
            self.failures.append(f"interrupted after {self.step} of {self.steps} measurements")

    def measure_part(self, part):
        for cases in grouped(part.cases, lambda case: (case.lease, case.delay_ms)):
            with contextlib.ExitStack() as stack:
                started = (self.start(stack, name, cases[0]) for name in used(part, cases))
                running = [system for system in started if system is not None]
                self.loads.needs_tls = any(system.benchmark_options for system in running)
                for group in grouped(cases):
                    self.measure_group(part, group, running)

    def start(self, stack, name, case):
        """Returns the running system, or None if it fails to start twice. The others go on then."""
        for tries_left in (1, 0):
            try:
                return stack.enter_context(systems.make(name, self.programs, case))
            except AssertionError as error:
                (self.note if tries_left else self.fail)(f"{name} did not start: {error}")
        return None

    def measure_group(self, part, cases, running):
        try:
            self.fill(cases[0], [system for system in running if system.name in used(part, cases)])
        except Failed as failure:
            self.fail(f"{part.name}, {cases[0].keys:,} keys: {failure}")
            self.step += steps_of(part, cases)
            return
        for number in range(part.rounds):
            for case in cases:
                # The order is random, since a system may slow down the next one, for example by
                # data that the disk still has to write.
                wanted = [system for system in running if system.name in part.systems_of(case)]
                for system in random.sample(wanted, len(wanted)):
                    self.step += 1
                    settle(running)
                    system.follow_leader()
                    if system.port(case.at) is not None:
                        self.try_to(self.profile if part.name == "profile" else self.measure,
                                    part, number, case, system)

    def fill(self, case, running):
        wanted = sum(len(system.pids()) for system in running) * case.memory_bytes
        free = machine.free_memory_bytes() + sum(system.memory_bytes() for system in running)
        if wanted > free:
            raise Failed(f"all nodes together need about {wanted / 1e9:.0f} GB of memory, but only "
                         f"{free / 1e9:.0f} GB are free")
        for system in running:
            self.note(f"filling {system.name} with {case.keys:,} keys")
            self.loads.fill(system, case)

    def try_to(self, do, part, number, case, system):
        try:
            do(part, number, case, system)
        except Failed as failure:
            self.fail(f"{case.name}, {system.name}: {failure}")

    def fail(self, text):
        self.failures.append(text)
        self.note(f"failed: {text}")

    def profile(self, part, number, case, system):
        self.profiles.append(profile(self.loads, case, system, self.folder, self.frames))
        self.note(f"profile of {case.name}, {system.name}")

    def measure(self, part, number, case, system):
        row = self.least_disturbed(case, system)
        self.found.append({"part": part.name, "system": system.name, "round": number,
                           "case": dataclasses.asdict(case), "name": case.name, **row})
        self.note(f"round {number + 1} {case.name}, {system.name}: {row['rate']:,.0f}/s"
                  + f", other work took {row['others']:.0%}" * (row["others"] > OTHERS_MAX))

    def least_disturbed(self, case, system):
        self.loads.calibrate(system, case)
        rows = [self.measure_once(case, system)]
        while rows[-1]["others"] > OTHERS_MAX and len(rows) < self.tries and self.repeats_left > 0:
            self.repeats_left -= 1
            rows.append(self.measure_once(case, system))
        return min(rows, key=lambda row: row["others"])

    def measure_once(self, case, system):
        elections = system.elections()
        watch = Watch(system)
        found = self.loads.measure(system, case)
        seconds, whole = watch.stop()
        system.check()
        # These are microseconds for each operation.
        spent = {name: round(time / found["operations"] * 1e6, 3) for name, time in seconds.items()}
        cpu = sum(time for name, time in spent.items() if name.startswith(("leader", "followers")))
        return found | {"cpu_per_million": round(cpu, 3), "others": round(seconds["rest"] / whole, 3),
                        "spent": spent | {"idle_share": round(seconds["idle"] / whole, 3)},
                        "memory_bytes": system.memory_bytes(),
                        "elections": system.elections() - elections}

    def note(self, text):
        seconds = time.monotonic() - self.begin
        print(f"[{self.step:>4}/{self.steps}] {seconds:5.0f} s  {text}", file=sys.stderr,
              flush=True)


def used(part, cases):
    return [name for name in part.systems if any(name in part.systems_of(case) for case in cases)]


def steps_of(part, cases):
    return part.rounds * sum(len(part.systems_of(case)) for case in cases)


def settle(running):
    pids = [pid for system in running for pid in system.pids()]
    for _ in range(SETTLE_STEPS):
        before = times_of(pids)[0]
        time.sleep(SETTLE_STEP_SECONDS)
        if times_of(pids)[0] - before < SETTLED_SHARE * SETTLE_STEP_SECONDS:
            return


def grouped(cases, key=lambda case: (case.keys, case.value_bytes)):
    """Groups the cases, by default those that use the same data. The groups are in the order of
    their first case."""
    groups = {}
    for case in cases:
        groups.setdefault(key(case), []).append(case)
    return list(groups.values())
