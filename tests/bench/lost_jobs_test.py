"""Tests how bench/lost-jobs reads a trace, and how it judges and publishes its rows."""

import itertools

import pytest

from harness import ROOT, Program
from harness.marks import shapeless
from lost_jobs import report
from lost_jobs.application import LIBRARIES
from lost_jobs.trace import Fate, Trace, fate_of
from lost_jobs.trial import FAULTS

pytestmark = shapeless("it needs no server")
BENCH = Program(ROOT / "bench/lost-jobs")


@pytest.mark.parametrize("kinds, fate", [
    ("acknowledged received ran finished", None),
    ("failed", None),
    ("failed received ran", None),
    ("acknowledged received requeued received ran", None),
    ("acknowledged", Fate.VANISHED),
    ("acknowledged received requeued", Fate.VANISHED),
    ("acknowledged sent", Fate.LOST_ON_ITS_WAY),
    ("acknowledged received sent", Fate.DROPPED),
    ("acknowledged unread", Fate.DROPPED),
    ("acknowledged received ran received ran", Fate.DELIVERED_TWICE),
    ("failed received ran received ran", Fate.DELIVERED_TWICE),
    ("acknowledged received ran finished requeued received ran", Fate.DELIVERED_TWICE),
    ("acknowledged received ran requeued received ran received ran", Fate.DELIVERED_TWICE),
    ("resent acknowledged received ran received ran", Fate.PUSHED_TWICE),
    ("acknowledged received ran requeued received ran finished", Fate.REPEATED)])
def test_EventsOfAJob_GiveItsFate(kinds, fate):
    assert fate_of(["pushed", *kinds.split()]) == fate


def test_TraceWithAFault_GivesThePauseAndTheStory():
    trace = Trace(["1 a ran 1", "9 a received 2", "9 a ran 2", "9.5 p acknowledged 3", "10 bench fault 1 killed",
                   "12 a ran 4", "12.5 a ran 5", "13 bench over 1", "30 a ran 6"])
    assert trace.pauses() == [3]
    assert trace.fates() == {3: Fate.VANISHED}
    assert trace.story_of(3).split() == "near fault 1 (killed) -0.5000 s acknowledged (p)".split()


def report_in(folder, **lost):
    """Returns all rows. In each system, Sidekiq loses so many jobs by kills, and every library drops many."""
    rows = report.Report(folder / "results.json")
    for system, library, fault in itertools.product(report.SYSTEMS, LIBRARIES, FAULTS):
        fates = {Fate.DROPPED: 50, Fate.VANISHED: lost[system] * ((library, fault) == ("sidekiq", "kill"))}
        rows.add(report.Row(system, library, fault, system, "a machine", False, 1000, fates, [1.0] * report.TIMES))
    return rows


@pytest.mark.parametrize("holdfast, old, valkey, miss", [
    (3, 0, 3, None), (4, 39, 100, "Sidekiq"), (4, 40, 100, None), (2, 100, 1, "all libraries")])
def test_Limits_DecideTheExitCode(tmp_path, holdfast, old, valkey, miss):
    report_in(tmp_path, holdfast=holdfast, old=old, valkey=valkey)
    done = BENCH.run("--report", "--out", tmp_path)
    assert done.returncode == bool(miss)
    assert done.stderr.startswith(f"lost-jobs: {miss}: ") if miss else done.stderr == ""


def test_RowIsMissing_TheReportDoesNotPass(tmp_path):
    report_in(tmp_path, holdfast=0, old=0, valkey=0).remove(("holdfast", "rq", "kill"))
    done = BENCH.run("--report", "--out", tmp_path)
    assert done.returncode == 1 and "lacks rows" in done.stderr and "not measured" in done.stdout


def test_PublishedRows_MeetTheLimitsAndMatchThePage():
    published = report.Report(report.PUBLISHED)
    assert published.is_complete() and list(published.misses()) == []
    assert report.BEGIN + published.text() + report.END in report.PAGE.read_text()


@pytest.mark.parametrize("words, error", [
    ("--systems old", "--old must name"), ("--binary=/missing", "--binary must name"), ("--times=0", "positive"),
    ("--faults flood", "invalid choice"), ("--report --out=/missing", "there are no rows")])
def test_WrongOption_IsExplained(words, error):
    done = BENCH.run(*words.split())
    assert done.returncode == 2 and error in done.stderr
