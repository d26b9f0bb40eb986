"""The pytest plugin that defines the command-line options and fixtures shared by all Python tests."""

import argparse
import contextlib
import logging
import os
import ssl
from collections.abc import Callable, Generator, Iterator
from pathlib import Path
from typing import Any

import pytest

from . import admission, choice, crashes, process, weights
from .faults import Faults
from .program import ROOT, Program
from .shapes import COLD_TOPOLOGIES, NAMES, Shape

LOG_LINES = 25
PATIENCE_FACTOR = 5  # multiplies the fixed timeouts of servers and tools; see src/base/patience.hpp


def read_shapes(text: str) -> tuple[str, ...]:
    names = NAMES if text == "all" else tuple(text.split(","))
    if not set(names) <= set(NAMES):
        raise argparse.ArgumentTypeError(f"write `all`, or some of {','.join(NAMES)}")
    return names


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--binary", default=str(ROOT / "build/release/holdfast"), help="the program to test")
    parser.addoption("--shapes", type=read_shapes, default=(), help="`all`, or some of " + ",".join(NAMES))
    parser.addoption("--weight", choices=weights.NAMES, help="only these tests; see tests/heavy.txt")
    parser.addoption("--argument", action="append", default=[], help="a word for one suite, such as a page")
    parser.addoption("--title", default="tests", help="the first word of the last line")


def pytest_configure(config: pytest.Config) -> None:
    for name in ("started_with", "not_in", "fails_in", "shapeless"):
        config.addinivalue_line("markers", f"{name}: see tests/harness/marks.py")
    config.addinivalue_line("markers", "long: starts early, so that it does not run alone at the end")
    # Every Program inherits this variable, even a Program that is created in a subprocess of a test.
    os.environ["HOLDFAST_TEST_PATIENCE"] = str(PATIENCE_FACTOR)
    logging.getLogger("redis.cluster").disabled = True  # this logger would report every redirect
    # Keep redis-py from loading the system's CA certificates for each connection. The tests use their own CA.
    setattr(ssl.SSLContext, "load_default_certs", lambda *_: None)


def pytest_report_header(config: pytest.Config) -> str:
    return f"program: {config.option.binary}"


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """With --weight=light, skips the files that have only heavy tests (see tests/heavy.txt).

    None of their tests would run, and importing them would cost each pytest worker seconds.
    """
    if config.option.weight == "light" and collection_path.name.endswith("_test.py"):
        return not weights.has_light_tests(str(collection_path.relative_to(config.rootpath))) or None
    return None


def shapes_of(test: pytest.Item) -> list[str]:
    return [name for name in NAMES if not any(name in mark.args for mark in test.iter_markers("not_in"))]


def topology_of(test: pytest.Item, shape_name: str) -> str:
    return next(name for name in COLD_TOPOLOGIES if name in shapes_of(test)) if shape_name == "cold" else shape_name


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    if "shape_name" not in metafunc.fixturenames:
        return
    test = metafunc.definition
    names = shapes_of(test)
    assert set(names) & set(COLD_TOPOLOGIES), "CI does not run the shape `moving`, so each test needs another one"
    metafunc.parametrize("shape_name", [
        pytest.param(name, marks=[pytest.mark.xfail(strict=True, **mark.kwargs)
                                  for mark in test.iter_markers("fails_in")
                                  if {name, topology_of(test, name)} & set(mark.args)])
        for name in names])


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    items[:] = choice.in_shapes(items, config.option.shapes) if config.option.shapes else choice.in_one_shape(items)
    if config.option.weight:
        items[:] = [test for test in items if weights.weight_of(test.nodeid) == config.option.weight]
    items.sort(key=lambda test: not test.get_closest_marker("long"))


def pytest_runtest_setup(item: pytest.Function) -> None:
    process.launched.clear()
    if "shape_name" not in item.fixturenames and not item.get_closest_marker("shapeless"):
        pytest.fail("use the fixture `shape`, or say with @shapeless why this test has none", pytrace=False)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport() -> Generator[None, Any, None]:
    report = (yield).get_result()
    # Report a failed setup as a failure even if the test is marked xfail. The mark stands for a known defect, and no
    # known defect keeps the servers from starting.
    if report.when == "setup" and hasattr(report, "wasxfail"):
        del report.wasxfail
        report.outcome = "failed"
    if report.failed:
        for one in list(process.launched):
            report.sections.append((f"Captured log of {one}", "\n".join(one.log().splitlines()[-LOG_LINES:])))


@pytest.hookimpl(trylast=True)
def pytest_runtest_logreport(report: pytest.TestReport) -> None:
    """Prints each failure immediately, because pytest's full report comes only at the end of a long run."""
    if report.failed:
        reason = getattr(report.longrepr, "reprcrash", None) or report.longrepr
        print(f"\nfailed: {report.nodeid}: {reason!s:.300}", flush=True)


def pytest_unconfigure(config: pytest.Config) -> None:
    """Prints the summary line. An expected failure has proven nothing, so it counts as skipped."""
    stats = getattr(config.pluginmanager.get_plugin("terminalreporter"), "stats", None)
    if stats is None or hasattr(config, "workerinput") or config.option.collectonly:
        return
    passed, failed, skipped = ({report.nodeid for kind in kinds for report in stats.get(kind, ())}
                               for kinds in (["passed"], ["failed", "error"], ["skipped", "xfailed"]))
    print(f"{config.option.title}: {len(passed - failed)} passed, {len(failed)} failed, {len(skipped)} skipped")


@pytest.fixture(scope="session")
def holdfast(pytestconfig: pytest.Config) -> Program:
    return Program(pytestconfig.option.binary)


@pytest.fixture(autouse=True)
def supervised(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Delays a test while the machine is overloaded, records its CPU time, and fails it if a process has crashed."""
    shared = tmp_path_factory.getbasetemp()
    with admission.admitted(shared.parent if hasattr(request.config, "workerinput") else shared):
        cpu_s = sum(os.times()[:4])
        yield
        request.node.user_properties.append(("cpu_seconds", round(sum(os.times()[:4]) - cpu_s, 2)))
    for one in list(process.launched):
        one.check()
    found, crashes.found[:] = list(dict.fromkeys(crashes.found)), []
    if found:
        pytest.fail("\n".join(found), pytrace=False)


@pytest.fixture
def cleanup() -> Iterator[contextlib.ExitStack]:
    """An ExitStack that is closed when the test ends."""
    with contextlib.ExitStack() as stack:
        yield stack


@pytest.fixture
def faults(tmp_path_factory: pytest.TempPathFactory) -> Faults:
    """The switches for the faults of `faulty`."""
    return Faults(tmp_path_factory.getbasetemp())


@pytest.fixture
def faulty(holdfast: Program, faults: Faults) -> Program:
    """The `holdfast` program, with the faults that the test switches on in `faults`."""
    return faults.inject(holdfast)


@pytest.fixture
def new_shape(request: pytest.FixtureRequest, shape_name: str, holdfast: Program,
              cleanup: contextlib.ExitStack) -> Callable[..., Shape]:
    """Returns a factory for a Shape that is not yet started. The factory takes the same arguments as @started_with."""
    def make(*options: str, **setup: Any) -> Shape:
        for mark in request.node.iter_markers("started_with"):
            options, setup = (*mark.args, *options), {**mark.kwargs, **setup}
        made = Shape(topology_of(request.node, shape_name), setup.pop("program", holdfast), options,
                     is_cold=shape_name == "cold", **setup)
        cleanup.push(made)
        return made

    return make


@pytest.fixture
def shape(new_shape: Callable[..., Shape]) -> Shape:
    """A running, empty store that belongs to this test alone."""
    made = new_shape()
    made.start()
    return made
