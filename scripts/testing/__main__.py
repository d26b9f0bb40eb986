"""Runs one tier of the tests, such as the quick or the full one, and prints the results. See `scripts/test --help`."""

import argparse
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections import Counter
from pathlib import Path

import concerns
from stages import Stage, describe, run_all
from tiers import Plan, module_folders

ROOT = Path(__file__).resolve().parents[2]


def closest_folders(paths: list[Path]) -> set[str] | None:
    folders: set[str] = set()
    for path in paths or concerns.changed_files():
        if (found := concerns.folders_for(path)) is None:
            print(f"{path} may concern any test, so all are run")
            return None
        folders |= found
    return folders


def choose_plan() -> Plan:
    parser = argparse.ArgumentParser("test", usage="see scripts/test --help")
    parser.add_argument("--all-shapes", action="store_true")
    extent = parser.add_mutually_exclusive_group()
    for flag in ("--quick", "--sanitizers", "--ci", "--full", "--long"):
        extent.add_argument(flag, action="store_true")
    extent.add_argument("--changed", nargs="*", type=lambda path: Path(os.path.relpath(Path(path).resolve(), ROOT)))
    options = parser.parse_args()
    os.chdir(ROOT)
    plan = Plan("--shapes=all" * options.all_shapes)
    if missing := [path for path in options.changed or () if not path.exists()]:
        parser.error(f"there is no {missing[0]}")
    if options.changed is not None and (folders := closest_folders(options.changed)) is not None:
        plan.add_closest(folders)
        return plan
    if options.ci or options.full or options.long:
        plan.begin_with_text_checks()
    plan.add_quick()
    if options.changed is not None:
        plan.add_heavy("ci", "--weight=heavy")
    if options.sanitizers:
        plan.add_sanitizers(module_folders())
    if options.ci:
        plan.add_ci()
    if options.full or options.long:
        plan.add_full()
    if options.long:
        plan.stages.append(Stage("check the release", "scripts/check-release", after=list(plan.stages)))
    return plan


def install(*options: str) -> None:
    """Runs scripts/setup in the foreground instead of as a Stage, because it may ask for a password."""
    if code := subprocess.call(["scripts/setup", *options]):
        sys.exit(code)


def carry_out(plan: Plan, begin: float) -> None:
    """Runs the plan. The first stages need only a few packages, so the rest are installed after those have passed."""
    if plan.first_stages:
        install("--text-checks")
        run_all(plan.first_stages, begin)
    if not any(stage.counts["failed"] for stage in plan.first_stages):
        install(*plan.packages)
        run_all(plan.stages, begin)


def main() -> int:
    begin = time.monotonic()
    plan = choose_plan()
    # The tests put their temporary folders here, so that they are removed even after an interruption.
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        os.chmod(folder, 0o711)  # some tests run as another user, who must be able to enter the folder
        os.environ["TMPDIR"] = folder
        carry_out(plan, begin)
    stages = plan.first_stages + plan.stages
    print(f"\n{'stages, which overlap':28}{'time':>8}{'CPU time':>10}")
    for stage in stages:
        result = describe(stage.counts) if stage.counts else "not run"
        print(f"{stage.name:28}{stage.seconds:6.0f} s{stage.cpu_seconds:8.0f} s  {result}")
    if expensive := [line for stage in stages for line in stage.expensive_tests()]:
        print("\nThese light tests are expensive. Make them cheaper, or name them in tests/heavy.txt:", *expensive,
              sep="\n  ")
    counts: Counter[str] = sum((stage.counts for stage in stages), Counter())
    cpu_seconds = sum(stage.cpu_seconds for stage in stages)
    print(f"\n{describe(counts)} in {time.monotonic() - begin:.0f} s, with {cpu_seconds:.0f} s of CPU time")
    print(f"{counts['passed']} passed, {counts['failed']} failed")
    return 1 if counts["failed"] else 0


if __name__ == "__main__":
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda received, _: sys.exit(128 + received))
    sys.exit(main())
