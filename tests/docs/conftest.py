"""tests/docs pastes the shell blocks of README.md and docs/ into a shell, and compares what they print.

usage: tests/docs/run [BINARY] [PAGE…] [OPTION…]

holdfast-lab and tests/test_scenarios must be beside BINARY. PAGE is a file; without one, all pages are tested.
tests/docs/page.py describes how a page marks its blocks, and in which shapes it runs. The tests need redis-server,
redis-tools, curl and iproute2.
"""

from pathlib import Path


def is_left_out(test):
    params = test.callspec.params if hasattr(test, "callspec") else {}
    if test.path == Path(__file__).with_name("examples_test.py") and not isinstance(params["page"], Path):
        return True  # pytest creates a placeholder test if none of the chosen pages is a parameter of the function
    return any(params.get("shape_name") in mark.args for mark in test.iter_markers("not_in"))


def pytest_collection_modifyitems(items):
    """Applies the `not_in` marks of individual pages. The harness handles only marks on whole test functions."""
    items[:] = [test for test in items if not is_left_out(test)]
