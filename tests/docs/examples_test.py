"""Runs the examples of each page."""

import os
import re
import time
from pathlib import Path

import pytest

from docs.page import AT_REST, commands_of, difference, reasons
from docs.shell import FAILED, Shell, ports_of_the_pages
from harness import ROOT, STEADY
from harness.marks import WITH_SHARDS, not_in, shapeless
from harness.shapes import COLD_OPTIONS

# These generated pages are not tested, because the only shell commands in them run benchmarks.
GENERATED = ("benchmarks.md", "commands.md", "settings.md")
LOG_LINES = 15


def all_pages():
    pages = [ROOT / "README.md", ROOT / "CONTRIBUTING.md", *sorted(ROOT.glob("docs/**/*.md"))]
    return [page for page in pages if page.name not in GENERATED]


def pytest_generate_tests(metafunc):
    chosen = []
    for page in [Path(word).resolve() for word in metafunc.config.option.argument] or all_pages():
        blocks = commands_of(page)
        if blocks and (blocks[0].heading == "quick-start") == ("shape_name" in metafunc.fixturenames):
            left_out = reasons("page not", page.read_text(encoding="utf-8"))
            marks = [not_in(name, reason=reason) for name, reason in left_out.items()]
            chosen.append(pytest.param(page, marks=marks, id=os.path.relpath(page, ROOT)))
    metafunc.parametrize("page", chosen)


@pytest.fixture
def shell(holdfast):
    with ports_of_the_pages(), Shell(holdfast) as bash:
        yield bash


def logs(shell):
    folder = Path(shell.folder.name)
    files = [file for place in (".", "holdfast-data", "restored") for file in sorted((folder / place).glob("*.log"))]
    return [f"{file.relative_to(folder)}: {line}" for file in files
            for line in file.read_text(errors="replace").splitlines()[-LOG_LINES:]]


def report(shell, problems):
    if problems:
        print(*logs(shell), sep="\n")
        pytest.fail("\n\n".join(problems), pytrace=False)


def with_steady_leaders(line, options=()):
    """Adds long timeouts to any `holdfast local` in `line`, so that delays on a busy machine cause no election."""
    return re.sub(r"\bholdfast local [^>]*", rf"\g<0>-- {' '.join([*STEADY, *options])} ", line)


def problems_of(shell, block, shape_name=None):
    """Runs a code block of a page. Returns [] if it succeeds with the expected output, and otherwise [message]."""
    if shape_name in WITH_SHARDS:
        block = block.with_shards()
    lines = [with_steady_leaders(line, COLD_OPTIONS if shape_name == "cold" else ()) for line in block.commands()]
    if shape_name == "single":  # the ports of nodes 2 and 3 become those of node 1
        lines = [re.sub(r"\b(7[0-4]0)[23]\b", r"\g<1>1", line) for line in lines]
    print(block.place, end=" ")
    begin = time.monotonic()
    try:
        printed = shell.paste(lines)
    except OSError as error:
        report(shell, [f"{block.place}: {error}"])  # fail now, because the shell can't run another block
    found = "\n".join(printed) if any(line.startswith(FAILED) for line in printed) else difference(block, printed)
    print(f"{time.monotonic() - begin:.1f} s", *printed[-LOG_LINES:], sep="\n    ")
    return [f"{block.place}:\n{found}"] if found else []


def prepare(shell, line):
    """Runs a setup command that is not from the page. Any output fails the test."""
    report(shell, shell.paste([line]))


@pytest.mark.long
@shapeless("the page does not use the nodes of the quick start")
def test_PageWithoutQuickStart_PrintsWhatItShows(page, shell):
    report(shell, [problem for block in commands_of(page) for problem in problems_of(shell, block)])


def test_Page_PrintsWhatItShows(page, shape_name, shell):
    start, *blocks = commands_of(page)
    is_staged = shape_name not in ("follower", "cold")
    if is_staged:
        prepare(shell, f"coproc STAGE {{ PYTHONPATH=tests python3 -m docs.stage {shape_name}; }}")
    else:
        report(shell, problems_of(shell, start, shape_name))
        prepare(shell, "until build/demo/holdfast transfer 2 --endpoints 127.0.0.1:7001; do sleep 1; done &>lead.log")
    problems, defects = [], []
    for block in blocks:
        if shape_name in reasons("not", block.comments):
            continue
        if is_staged:
            order = "rest" if AT_REST.search(block.comments) else "move"
            prepare(shell, f"echo {order} >&${{STAGE[1]}}; read -u ${{STAGE[0]}}")
        found = problems_of(shell, block, shape_name)
        if defect := reasons("fails", block.comments).get(shape_name):
            defects.append(f"{block.place}: {defect}")
            found = [] if found else [f"{block.place} passes, but the page says that it fails: {defect}"]
        problems += found
    report(shell, problems)
    if defects:
        pytest.xfail("; ".join(defects))
