"""Defines the stages (commands that build or test) of each tier of scripts/test, such as the quick or the full one.

Only one stage at a time runs servers. Such a stage uses little CPU, so one CPU-bound stage runs alongside it.
"""

import os
import random
import shutil
from collections.abc import Iterable
from pathlib import Path

from stages import Stage

CORES = len(os.sched_getaffinity(0))
# The tests of whole stores run these programs.
PROGRAMS = ["holdfast", "holdfast-lab", "clerk_driver"]
FURTHER_PROGRAMS = ["bench_load", "bench_relay", "clerk", "test_scenarios"]  # only for heavy tests
# The CPU time limits for a light test. They are meant for an unoptimized build on a 2 GHz Xeon.
LIGHT_MODULE_TEST_SECONDS = 2
LIGHT_STORE_TEST_SECONDS = 10  # for a test that runs real or simulated nodes
SIMULATED = {"scenarios", "sim", "toolsim"}
# These heavy tests take too long with sanitizers.
NOT_SANITIZED = r"ManyClients|ThreadsAndOrder|SeedsWithShards|/LeaderLost\.|Kv/Scenarios\."
# --ci has time to build and run only these folders with sanitizers. --full has all.
SANITIZED_IN_CI = {"kv", "raft"}
SANITIZED_STORES = ["admin", "backup", "buckets", "clients", "failover", "harness", "shards"]
SEEDS_OF_ANY_KIND = 100
SEEDS_FOR_EACH_WORKLOAD = 20


def folders_with(pattern: str) -> set[str]:
    return {folder.name for folder in Path("tests").iterdir() if any(folder.glob(pattern))}


def module_folders() -> set[str]:
    """Returns the folders with C++ tests, except `planted`, which needs a special build (see scripts/check-release)."""
    return folders_with("**/*_test.cpp") - {"planted"}


def store_folders() -> set[str]:
    """Returns the folders with Python tests, except those that need earlier releases of Holdfast, or Go."""
    return folders_with("*_test.py") - {"upgrade", "machines", "libraries"}


def test_programs(folders: Iterable[str]) -> list[str]:
    return [f"test_{name}" for name in folders]


def build(preset: str, targets: Iterable[str], jobs: int = CORES) -> str:
    return f"cmake --preset {preset}; ninja -C build/{preset} -j {jobs} -k 0 {' '.join(targets)}"


def modules(preset: str, options: str = "", folders: Iterable[str] = ()) -> str:
    return (f"/usr/bin/python3 -B scripts/testing/modules.py build/{preset} {options} --report \"$REPORT\" "
            + " ".join(sorted(folders or module_folders())))


def stores(preset: str, options: str = "", folders: Iterable[str] = ()) -> str:
    paths = " ".join(f"tests/{name}" for name in sorted(folders or store_folders()))
    return f'tests/run build/{preset}/holdfast {paths} {options} --junitxml="$REPORT"'


def ctest(preset: str, label: str) -> str:
    return f"ctest --preset {preset} -L '^{label}$' --output-junit \"$REPORT\""


def text_checks(*names: str) -> list[Stage]:
    """Returns a stage for each scripts/check-NAME, plus one that checks that the mutants still apply to src/."""
    named = [Stage(f"check {name}", f"scripts/check-{name}") for name in names]
    return [*named, Stage("check mutants", "scripts/mutants check")]


class Plan:
    """The stages of one test run. Each add_ method appends the stages of a tier, or of a part of a tier."""

    def __init__(self, shapes: str) -> None:
        """`shapes` is the --shapes option to pass to tests/run, or empty for its default."""
        self.first_stages: list[Stage] = []  # if one of these fails, `stages` do not run
        self.stages: list[Stage] = []
        self.packages = ["--light-tests", "--prefer-clang"]  # the options of scripts/setup that `stages` need
        self._shapes = shapes
        self._last_with_servers: list[Stage] = []
        self._last_computing: list[Stage] = []

    def serve(self, name: str, command: str, *needs: Stage) -> Stage:
        self._last_with_servers = [Stage(name, command, needs, self._last_with_servers)]
        self.stages += self._last_with_servers
        return self.stages[-1]

    def compute(self, name: str, command: str, *needs: Stage, yields: bool = True) -> Stage:
        self._last_computing = [Stage(name, command, needs, self._last_computing, yields)]
        self.stages += self._last_computing
        return self.stages[-1]

    def test_modules(self, name: str, command: str, built: Stage) -> Stage:
        # This stage needs no `yields`, because modules.py sets the CPU priority of each test itself.
        return self.compute(name, command, built, yields=False)

    def begin_with_text_checks(self) -> None:
        self.first_stages = [*text_checks("layers", "format", "docs"), Stage("lint", "scripts/lint --no-tidy")]

    def add_quick(self) -> None:
        if not self.first_stages:
            self.stages += text_checks("layers")
        programs = self.compute("build the programs", build("demo", PROGRAMS, CORES + 2), yields=False)
        light_stores = self.serve("light store tests", stores("demo", f"--weight=light {self._shapes}"), programs)
        tests = self.compute("build the tests", build("demo", ["counter", *test_programs(module_folders())]), programs)
        self.compute("example", "build/demo/examples/counter", tests)
        seeds = self.test_modules("light seeds and scenarios", modules("demo", "--weight=light", SIMULATED), tests)
        others = modules("demo", "--weight=light", module_folders() - SIMULATED)
        self.test_modules("light module tests", others, tests).test_seconds_max = LIGHT_MODULE_TEST_SECONDS
        light_stores.test_seconds_max = seeds.test_seconds_max = LIGHT_STORE_TEST_SECONDS

    def add_heavy(self, preset: str, options: str) -> Stage:
        """Adds stages that build `preset` and run the tests chosen by `options`. Returns the first build stage."""
        self.packages.append("--tests")
        programs = self.compute(f"build {preset}", build(preset, PROGRAMS + FURTHER_PROGRAMS), yields=False)
        self.serve(f"store tests in {preset}", stores(preset, f"{options} {self._shapes}"), programs)
        tests = self.compute(f"build the tests in {preset}", build(preset, ["all"]), programs)
        self.serve("pages", ctest(preset, "pages"), tests)
        self.test_modules(f"module tests in {preset}", modules(preset, options), tests)
        return programs

    def add_sanitizers(self, folders: set[str]) -> None:
        """Adds a build with sanitizers, in which compiler warnings are errors, and runs the folders' light tests."""
        self.packages.append("--clang")
        built = self.compute("build with sanitizers", build("sanitized", test_programs(folders)))
        self.test_modules("sanitized module tests", modules("sanitized", "--weight=light", folders), built)

    def add_upgrade_and_tidy(self, preset: str, programs: Stage) -> None:
        """Adds the tests of an upgrade from the last release, and clang-tidy."""
        self.packages.append("--lint")
        # Make the build below wait for the last stage with servers, instead of the last CPU-bound stage. Overlapping
        # with an earlier build is fine, because a build uses just one core near its end.
        self._last_computing = self._last_with_servers
        release = self.compute("build the last release", "tests/upgrade/earlier.py", yields=False)
        self.serve("upgrade", stores(preset, self._shapes, ["upgrade"]), programs, release)
        self.compute("clang-tidy", "scripts/lint --tidy")

    def add_ci(self) -> None:
        programs = self.add_heavy("ci", "--weight=heavy")
        self.add_sanitizers(SANITIZED_IN_CI)
        self.add_upgrade_and_tidy("ci", programs)

    def add_full(self) -> None:
        self.packages.append("--libraries")
        self._shapes = "--shapes=all"
        for name in ("minio", "weed", "radosgw"):  # S3 servers, without which some tests in tests/buckets are skipped
            os.environ.setdefault(f"HOLDFAST_{name.upper()}", shutil.which(name) or "")
        programs = self.add_heavy("release", "")
        sim = f"build/release/holdfast-lab sim --first {random.randrange(10**5, 10**9)}"
        self.compute("new seeds", f"""set -x; {sim} --seeds {SEEDS_OF_ANY_KIND}
            workloads=$(build/release/holdfast-lab sim --help | grep -oP '{{none,\\K[^}}]+')
            for name in ${{workloads//,/ }}; do {sim} --seeds {SEEDS_FOR_EACH_WORKLOAD} --workload $name; done""",
                     programs)
        sanitized = self.compute("build with sanitizers", build("debug", ["all"]))
        self.test_modules("sanitized module tests", modules("debug", f"--without '{NOT_SANITIZED}'"), sanitized)
        self.add_upgrade_and_tidy("release", programs)
        self.serve("machines", stores("release", "", ["machines"]), programs)
        self.serve("libraries", stores("release", self._shapes, ["libraries"]), programs)
        self.serve("sanitized store tests", stores("debug", "--weight=light", SANITIZED_STORES), sanitized)

    def add_closest(self, folders: set[str]) -> None:
        """Adds all tests of these folders, the heavy ones too."""
        print("the closest tests are in:", *sorted(folders))
        self.packages.append("--tests")
        self.stages += text_checks("layers", "format", "docs")
        with_modules = folders & module_folders()
        with_stores = folders & (store_folders() | {"upgrade"})
        targets = [*test_programs(with_modules), *PROGRAMS * bool(with_stores),
                   *FURTHER_PROGRAMS * bool(folders & {"bench", "docs"}),
                   *["holdfast-lab", "make_timeline"] * ("pages" in folders)]
        built = self.compute("build", build("ci", targets), yields=False)
        if with_modules:
            self.test_modules("module tests", modules("ci", "", with_modules), built)
        if with_stores:
            self.serve("store tests", stores("ci", self._shapes, with_stores), built)
        if "pages" in folders:
            self.serve("pages", ctest("ci", "pages"), built)
