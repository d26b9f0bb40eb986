"""Runs the shell examples of README.md and docs/, and compares their output with the output that the page shows.

usage: tests/docs/run [BINARY] [PAGE…] [OPTION…]

holdfast-lab and tests/test_scenarios must be beside BINARY. PAGE is a file; without one, all pages are tested.
tests/docs/page.py describes how a page marks its blocks, and in which shapes it runs. The tests need redis-server,
redis-tools, curl and iproute2.
"""

from pathlib import Path


def is_left_out(test):
    params = test.callspec.params if hasattr(test, "callspec") else {}
    if test.path == Path(__file__).with_name("examples_test.py") and not isinstance(params["page"], Path):
        return True  # drops the placeholder that pytest creates when a test function has no page to run
    return any(params.get("shape_name") in mark.args for mark in test.iter_markers("not_in"))


def pytest_collection_modifyitems(items):
    """Drops each test whose page has a `not_in` mark for the test's shape.

    The harness does not do this, because it sees only marks on test functions, and a page is a parameter.
    """
    items[:] = [test for test in items if not is_left_out(test)]
