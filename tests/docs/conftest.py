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
        return True  # pytest makes such a test if none of the named pages is of its kind
    return any(params.get("shape_name") in mark.args for mark in test.iter_markers("not_in"))


def pytest_collection_modifyitems(items):
    """The harness leaves out the shapes that a function's mark names, but here each page has a mark of its own."""
    items[:] = [test for test in items if not is_left_out(test)]
