"""Tests how bench/tiering reads its options, and how it judges and publishes its figures."""

import pytest

import tiering_report
from harness import ROOT, Program
from harness.marks import shapeless
from tiering_rows import Figure
from tiering_systems import KVROCKS, TIERED

pytestmark = shapeless("it needs no server")
BENCH = Program(ROOT / "bench/tiering")


def report_of(ours, theirs=None, **limit):
    report = tiering_report.Report()
    report.add(TIERED, Figure("row", ours, ".1f", **limit))
    if theirs is not None:
        report.add(KVROCKS, Figure("row", theirs, ".1f", **limit))
    return report


@pytest.mark.parametrize("ours, theirs, limit, is_missed", [
    (1.09, 9, {"most": 1}, False), (1.11, None, {"most": 1}, True),
    (0, None, {"most": 0}, False), (1, None, {"most": 0}, True),
    (91, None, {"least": 100}, False), (89, None, {"least": 100}, True),
    (54, 100, {"most_of_kvrocks": 0.5}, False), (56, 100, {"most_of_kvrocks": 0.5}, True),
    (56, None, {"most_of_kvrocks": 0.5}, False)])
def test_Limit_IsMissedBeyondATenth(ours, theirs, limit, is_missed):
    report = report_of(ours, theirs, **limit)
    assert report.missed() == ["row"] * is_missed
    assert ("MISSED" in report.tables(with_limits=True)) == is_missed


def test_Publish_ReplacesOnlyTheResults(tmp_path, monkeypatch):
    text = tiering_report.PAGE.read_text()
    page = tmp_path / "page.md"
    page.write_text(text)
    monkeypatch.setattr(tiering_report, "PAGE", page)
    report_of(1, 2, most=1).publish("first machine")
    report_of(3, 4, most=1).publish("second machine")
    before, _, rest = page.read_text().partition(tiering_report.BEGIN)
    results, _, after = rest.partition(tiering_report.END)
    assert results.endswith("|\n| row | 3.0 | 4.0 |\n\nsecond machine\n") and "first" not in results
    assert text.startswith(before) and text.endswith(after)


@pytest.mark.parametrize("words, error", [
    ("gets", "there is no row"), ("get --publish", "needs all rows"), ("--memory-mb=64", "at least 128"),
    ("--binary=/missing", "there is no program")])
def test_WrongOption_IsExplained(words, error):
    done = BENCH.run(*words.split())
    assert done.returncode == 2 and error in done.stderr
