"""Runs commands in parallel, each as soon as its dependencies have finished, and counts their tests."""

import contextlib
import math
import os
import re
import signal
import subprocess
import time
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from xml.etree import ElementTree

LOGS = Path("build/test-logs")
PROGRESS_SECONDS = 20
# Ninja and CTest print these lines when all is well.
ROUTINE = re.compile(r"(?m)^(\[\d+/\d+\] .*| *Start +\d+: .*|.*\.  +Passed +[\d.]+ sec)\n")


def describe(counts: Counter[str]) -> str:
    return ", ".join(f"{counts[kind]} {kind}" for kind in ("passed", "failed", "skipped"))


@dataclass(eq=False)
class Stage:
    """A shell command. If it mentions $REPORT, it writes a JUnit report there. Otherwise it counts as one test."""

    name: str
    command: str
    needs: Sequence["Stage"] = ()  # stages that must pass before this one starts
    after: Sequence["Stage"] = ()  # stages that must finish first, whether or not they pass
    yields: bool = False  # runs a CPU-bound stage at the lowest priority, so that it does not delay server tests
    test_seconds_max: float = math.inf  # tests that use more CPU time than this are listed in the output
    counts: Counter[str] = field(default_factory=Counter)
    seconds: float = 0
    cpu_seconds: float = 0

    @property
    def log(self) -> Path:
        return LOGS.absolute() / (re.sub(r"\W+", "-", self.name) + ".log")

    @property
    def report(self) -> Path:
        return self.log.with_suffix(".xml")

    def start(self) -> None:
        self._begin = time.monotonic()
        self.report.unlink(missing_ok=True)
        with self.log.open("w") as log:
            self._job = subprocess.Popen(
                ["nice", "-n", str(19 * self.yields), "env", "--default-signal=INT", "PYTHONUNBUFFERED=1",
                 f"REPORT={self.report}", "bash", "-ec", self.command],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, process_group=0)

    def try_to_finish(self) -> bool:
        pid, status, usage = os.wait4(self._job.pid, os.WNOHANG)
        if pid:
            self._job.returncode = os.waitstatus_to_exitcode(status)
            self.seconds, self.cpu_seconds = time.monotonic() - self._begin, usage.ru_utime + usage.ru_stime
            self.counts = self._read_report() if "$REPORT" in self.command else Counter(passed=int(status == 0))
            # A stage that has stopped early without a failed test, or has run no test, counts as one failure.
            if status or not self.counts.total():
                self.counts["failed"] = max(self.counts["failed"], 1)
        return bool(pid)

    def interrupt(self) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self._job.pid, signal.SIGINT)
        self._job.wait()

    def progress(self) -> str:
        marks = re.findall(r"(?m)^[ \[]*(\d+/\d+)\b|\[ *(\d+%)\]$", self.log.read_text(errors="replace"))
        return " ".join([self.name, *map("".join, marks[-1:])])

    def findings(self) -> str:
        """Returns the output after a failure, and otherwise the reasons for skipped tests."""
        text = self.log.read_text(errors="replace")
        if self.counts["failed"]:
            return "".join(line[:400] + "\n" for line in ROUTINE.sub("", text).splitlines())
        return "".join(re.findall(r"(?m)^(?:SKIPPED .*|.*: skipped: .*|.* \((?:Skipped|Disabled)\)|=.* xfailed.*)\n",
                                  text))

    def expensive_tests(self) -> list[str]:
        """Lists the tests that exceeded `test_seconds_max`. That is only a warning, as CPU time varies by machine."""
        return [f"{float(cost.attrib['value']):.1f} s  {test.get('classname')}.{test.get('name')}"
                for test in (self._tests() if self.counts else ())
                for cost in test.iterfind("*/property[@name='cpu_seconds']")
                if float(cost.attrib["value"]) > self.test_seconds_max]

    def _tests(self) -> list[ElementTree.Element]:
        try:
            return list(ElementTree.parse(self.report).iter("testcase"))
        except (OSError, ElementTree.ParseError):
            return []

    def _read_report(self) -> Counter[str]:
        def outcome(test: ElementTree.Element) -> str:
            marks = {test.get("status"), *(child.tag for child in test)}
            if marks & {"failure", "error"}:
                return "failed"
            return "skipped" if marks & {"skipped", "disabled"} else "passed"

        return Counter(map(outcome, self._tests()))


def run_all(stages: list[Stage], begin: float) -> None:
    """Runs the stages, in parallel where their dependencies allow. Printed times are relative to `begin`."""
    LOGS.mkdir(parents=True, exist_ok=True)
    waiting = list(stages)
    running: list[Stage] = []
    shown = time.monotonic()

    def say(text: str) -> None:
        print(f"{time.monotonic() - begin:5.0f} s  {text}", flush=True)

    try:
        while waiting or running:
            for stage in [one for one in waiting if not {*one.needs, *one.after} & {*waiting, *running}]:
                waiting.remove(stage)
                if all(need.counts["passed"] and not need.counts["failed"] for need in stage.needs):
                    stage.start()
                    running.append(stage)
            time.sleep(0.1)
            for stage in [one for one in running if one.try_to_finish()]:
                running.remove(stage)
                print(stage.findings(), end="")
                say(f"{stage.name}: {'FAILED' if stage.counts['failed'] else 'ok'} after {stage.seconds:.0f} s")
            if running and time.monotonic() > shown + PROGRESS_SECONDS:
                shown = time.monotonic()
                say("… " + "; ".join(stage.progress() for stage in running))
    finally:
        for stage in running:
            stage.interrupt()
