"""Runs the C++ tests of a build, and writes one JUnit report. scripts/test calls this.

Most tests take less time than starting the test program, so the light tests of a folder run in batches, with one
process for each batch.
"""

import argparse
import os
import re
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path
from xml.etree import ElementTree

sys.path.append(str(Path(__file__).resolve().parents[2] / "tests/harness"))

import weights  # noqa: E402

BATCH_TESTS = 25
BATCHES_MIN = 5  # per folder, so that even a few slow tests are spread over several cores
SECONDS_MAX = 3600  # a timeout that only a hanging test reaches
# The tests in these folders use threads, sockets and real time, so they run at normal priority. All other tests run at
# the lowest priority, because their results don't depend on timing.
IN_REAL_TIME = {"client", "server"}


def tests_of(program: Path) -> list[str]:
    names = []
    suite = ""
    for line in subprocess.check_output([program, "--gtest_list_tests"], text=True).splitlines():
        if line.startswith(" "):
            names.append(suite + line.split()[0])
        else:
            suite = line.split()[0]
    return names


def run(build: Path, folder: str, names: list[str]) -> list[ElementTree.Element]:
    """Runs the named tests and returns their JUnit results. An exit without a report counts as one failed test."""
    with tempfile.NamedTemporaryFile() as report:
        words = [str(build / f"tests/test_{folder}"), f"--gtest_filter={':'.join(names)}",
                 f"--gtest_output=xml:{report.name}"]
        done = subprocess.run(["nice", "-n", "0" if folder in IN_REAL_TIME else "19", "timeout", "--foreground",
                               str(SECONDS_MAX), *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        results = list(ElementTree.fromstring(report.read() or "<none/>").iter("testcase"))
    output = re.sub(r"(?m)^\[ RUN .*\n\[ +OK .*\n|^\[[-=]+\].*\n|^Note: Google.*\n|^\n", "",
                    done.stdout.decode(errors="replace"))
    if len(results) < len(names) or done.returncode and all(test.find("failure") is None for test in results):
        results.append(ElementTree.Element("testcase", classname="program", name=names[0]))
        ElementTree.SubElement(results[-1], "failure")
    if any(test.find("failure") is not None for test in results):
        print(f"{output}{words[0]} has failed with exit code {done.returncode}\n", end="")
    for test in results:
        test.set("classname", f"{folder}/{test.get('classname')}")
        if (skipped := test.find("skipped")) is not None:
            print(f"SKIPPED {test.get('classname')}.{test.get('name')}:", *skipped.get("message", "").splitlines()[1:])
    return results


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("folders", nargs="+")
    parser.add_argument("--weight", choices=weights.NAMES, help="only these tests")
    parser.add_argument("--without", default="^$", help="a regular expression for tests to leave out")
    parser.add_argument("--report", type=Path, required=True)
    options = parser.parse_args()
    batches: list[tuple[str, list[str]]] = []
    for folder in options.folders:
        names = [name for name in tests_of(options.build / f"tests/test_{folder}")
                 if not re.search(options.without, name)
                 and options.weight in (None, weights.weight_of(f"{folder}/{name}"))]
        light = [name for name in names if weights.weight_of(f"{folder}/{name}") == "light"]
        batches[:0] = [(folder, [name]) for name in names if name not in light]
        count = min(len(light), max(BATCHES_MIN, len(light) // BATCH_TESTS))
        batches += [(folder, light[first::count]) for first in range(count)]
    report = ElementTree.Element("testsuite")
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        try:
            for job in as_completed([pool.submit(run, options.build, *batch) for batch in batches]):
                report.extend(job.result())
                print(f"[{len(report)}/{sum(len(names) for _, names in batches)}] done")
        finally:
            pool.shutdown(cancel_futures=True)
    ElementTree.ElementTree(report).write(options.report)
    sys.exit(report.find("*/failure") is not None)


if __name__ == "__main__":
    main()
