"""Runs bench/backlog with a short queue, and tests how it reads its options."""

import pytest

from harness import ROOT, Program
from harness.marks import shapeless

pytestmark = shapeless("the benchmark starts its own servers")
BENCH = Program(ROOT / "bench/backlog")
TINY = ("--jobs=1000", "--histories=10", "--messages=100", "--seconds=0.1")


@pytest.mark.parametrize("rows, columns", [
    ("time written", "list with tiering | list in memory | stream with tiering | stream in memory"),
    ("histories slow-disk start", "list with tiering | stream with tiering"),
    ("groups", "stream with tiering | stream in memory")], ids=["queue", "cold", "groups"])
def test_ShortQueue_EachChosenRowGetsATable(holdfast, rows, columns):
    lines = BENCH.must(f"--binary={holdfast}", *TINY, *rows.split()).splitlines()
    assert [head for head, below in zip(lines, lines[1:]) if below.startswith("|---")] == [
        f"| {row} | {columns} |" for row in rows.split()]


@pytest.mark.parametrize("words, error", [
    ("times", "there is no row"), ("--memory-mb=64", "at least 128"), ("--job-bytes=0", "must be between"),
    ("--system=rabbitmq", "needs --rabbitmq"), ("time --publish", "needs all rows"),
    ("--binary=/missing", "there is no program")])
def test_WrongOption_IsExplained(words, error):
    done = BENCH.run(*words.split())
    assert done.returncode == 2 and error in done.stderr
