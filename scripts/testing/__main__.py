"""The stages of scripts/test, which has the help."""

import argparse
import os
import signal
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Iterable
from pathlib import Path

import concerns
from stages import Stage, describe, run_all

ROOT = Path(__file__).resolve().parents[2]
CORES = len(os.sched_getaffinity(0))
# The tests with these labels mostly wait for elections, restarts and disks.
WAITING = ["e2e", "pages", "server"]
SANITIZED = ("base collection script raft resp tls wire storage kv replica health frontend node client lincheck "
             "json search explore sim toolsim server tools").split()
# These tests take long with sanitizers. They and all seeds run in the release build.
NOT_SANITIZED = r"ManyClients|ThreadsAndOrder|SeedsWithShards|/LeaderLost\."
# The tests in these folders need further programs.
PROGRAMS = {"bench": "bench_load bench_relay", "docs": "holdfast-lab test_scenarios", "packages": "holdfast-lab",
            "pages": "holdfast-lab make_timeline", "releases": "holdfast-lab"}


def ninja(preset: str, targets: Iterable[str]) -> str:
    return f"ninja -C build/{preset} -k 0 {' '.join(targets)}"


def build(preset: str, targets: Iterable[str]) -> str:
    return f"cmake --preset {preset} -Wno-dev; {ninja(preset, targets)}"


def ctest(preset: str, jobs: int, only: Iterable[str] = (".*",), without: Iterable[str] = ()) -> str:
    return (f"ctest --preset {preset} -j {jobs} -L '^({'|'.join(only)})$' -LE '^({'|'.join(['python', *without])})$' "
            '--output-junit "$REPORT"')


def pytest(folders: Iterable[str], all_shapes: bool) -> str:
    return " ".join(["tests/run", *(f"tests/{name}" for name in folders), *["--shapes=all"] * all_shapes,
                     '--junitxml="$REPORT"'])


def folders_with(pattern: str) -> set[str]:
    """Leaves out those that need another build, or root."""
    found = {folder.name for folder in Path("tests").iterdir() if any(folder.glob(pattern))}
    return found - {"planted", "upgrade", "machines"}


def text_checks() -> list[Stage]:
    return [Stage(f"check {name}", f"scripts/check-{name}") for name in ("layers", "format", "docs")]


def stages_for(folders: set[str], all_shapes: bool) -> list[Stage]:
    print("the closest tests are in:", *sorted(folders))
    labels = sorted(folders & folders_with("**/*.cpp"))
    suites = sorted(folders & (folders_with("*_test.py") | {"upgrade"}))
    targets = [*(f"test_{name}" for name in labels if name != "pages"), *(PROGRAMS.get(name, "") for name in folders)]
    built = Stage("build", build("release", ["holdfast", *targets]))
    stages = [*text_checks(), built]
    if labels:
        stages.append(Stage("test modules", ctest("release", 2 * CORES, labels), [built]))
    if suites:
        stages.append(Stage("test stores", pytest(suites, all_shapes), [built]))
    return stages


def all_stages(options: argparse.Namespace) -> list[Stage]:
    """One stage at a time runs servers. It mostly waits, so other stages compile and compute meanwhile."""
    suites = folders_with("*_test.py")
    server = Stage("build the server", build("release", ["holdfast"]))
    stores = Stage("test stores", pytest(sorted(suites - set(PROGRAMS)), options.all_shapes), [server])
    rest = Stage("build the rest", ninja("release", ["all"]), [server], yields=True)
    modules = Stage("test modules", ctest("release", CORES, without=WAITING), [rest], yields=True)
    manual = Stage("test manual, releases", pytest(sorted(suites & set(PROGRAMS)), options.all_shapes), [rest],
                   [stores])
    programs = Stage("test programs", ctest("release", 3 * CORES, WAITING), [rest], [manual])
    stages = [*text_checks(), server, stores, rest, modules, manual, programs]
    if options.sanitizers or options.ci:
        built = Stage("build with sanitizers", build("debug", (f"test_{name}" for name in SANITIZED)), after=[rest],
                      yields=True)
        stages += [built, Stage("test with sanitizers", f"{ctest('debug', CORES, SANITIZED)} -E '{NOT_SANITIZED}'",
                                [built], [modules], yields=True)]
    if options.ci:
        release = Stage("build the last release", "tests/upgrade/earlier.py", after=[modules], yields=True)
        stages += [release, Stage("lint", "scripts/lint", after=[release], yields=True),
                   Stage("test an upgrade", pytest(["upgrade"], options.all_shapes), [server, release], [programs])]
    if options.long:
        stages.append(Stage("check the release", "scripts/check-release", after=list(stages)))
    return stages


def plan() -> list[Stage]:
    parser = argparse.ArgumentParser("test", usage="see scripts/test --help")
    parser.add_argument("--all-shapes", action="store_true")
    extent = parser.add_mutually_exclusive_group()
    for flag in ("--quick", "--sanitizers", "--ci", "--long"):
        extent.add_argument(flag, action="store_true")
    extent.add_argument("--changed", nargs="*", type=lambda path: Path(os.path.relpath(Path(path).resolve(), ROOT)))
    options = parser.parse_args()
    options.ci |= options.long
    os.chdir(ROOT)
    if options.changed is None:
        return all_stages(options)
    if missing := [path for path in options.changed if not path.exists()]:
        parser.error(f"there is no {missing[0]}")
    folders: set[str] = set()
    for path in options.changed or concerns.changed_files():
        if (found := concerns.folders_for(path)) is None:
            print(f"{path} may concern any test, so all are run")
            return all_stages(options)
        folders |= found
    return stages_for(folders, options.all_shapes)


def main() -> int:
    begin = time.monotonic()
    stages = plan()
    # The tests put their temporary folders here, so that they are removed even after an interruption.
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        os.chmod(folder, 0o711)  # some tests act as another user
        os.environ["TMPDIR"] = folder
        run_all(stages)
    print(f"\n{'stages, which overlap':24}{'time':>8}{'CPU time':>10}")
    for stage in stages:
        result = describe(stage.counts) if stage.counts else "not run"
        print(f"{stage.name:24}{stage.seconds:6.0f} s{stage.cpu_seconds:8.0f} s  {result}")
    counts: Counter[str] = sum((stage.counts for stage in stages), Counter())
    print(f"\n{describe(counts)} in {time.monotonic() - begin:.0f} s")
    print(f"{counts['passed']} passed, {counts['failed']} failed")
    return 1 if counts["failed"] else 0


if __name__ == "__main__":
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda received, _: sys.exit(128 + received))
    sys.exit(main())
