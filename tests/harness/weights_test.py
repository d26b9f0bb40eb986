"""Checks tests/heavy.txt, which divides the tests into light ones (run by default), heavy ones and the heaviest."""

import re

from harness import ROOT, weights
from harness.marks import shapeless

pytestmark = shapeless("it needs no server")
TESTS = ROOT / "tests"


def test_TestIsNotListed_IsLight():
    assert weights.weight_of("kv/NewSuite.NewTest") == "light"
    assert weights.weight_of("clients/new_test.py::test_New[single]") == "light"


def test_FileIsListed_OnlyItsExceptionsAreLight():
    assert weights.weight_of("clients/redis_py_test.py::OneNodeMore::test_New[single]") == "heavy"
    assert weights.weight_of("clients/redis_py_test.py::OneNode::test_New[single]") == "light"


def test_TestOfAHeavyFileHasAPlus_OnlyItIsAmongTheHeaviest():
    installed = "packages/installed_test.py::Installed"
    assert weights.weight_of(f"{installed}::test_ClientByFetchContent_SurvivesAFailover") == "heaviest"
    assert weights.weight_of(f"{installed}::test_ClientByFindPackage_SurvivesAFailover[follower]") == "heavy"


def test_EachLineForPython_NamesSomethingThatExists():
    """Finds stale names in tests/heavy.txt.

    A line that begins with `!` marks a test as light. If that test were renamed, it would silently become heavy.
    """
    for line in (line for line in weights.patterns() if ".py" in line):
        file, *names = weights.without_mark(line).partition("[")[0].split("::")
        text = (TESTS / file).read_text()
        assert all(re.search(rf"(class|def) {name.replace('*', '.*')}\b", text) for name in names), line


def test_EachSuite_HasALightTest():
    files = [str(file.relative_to(TESTS)) for file in TESTS.glob("*/*_test.py")]
    without = {file.split("/")[0] for file in files} - {file.split("/")[0] for file in files
                                                        if weights.has_light_tests(file)}
    # Only these suites may be missing from the default run, because they need Helm or an earlier release.
    assert without == {"kubernetes", "machines", "upgrade"}
