"""Runs the last release of Holdfast, which tests/upgrade/COMMIT names, and this version in the same store.

  --all            also run *_release_test.py, in which older releases write the data, and are refused as peers

Each version is built once, which takes some minutes. Tests are skipped, with the reason, if a commit is missing,
as in a shallow clone.
"""

import pytest

from upgrade import earlier
from upgrade.versions import program_of


def pytest_addoption(parser):
    parser.addoption("--all", action="store_true", help="also build and run older releases")


def pytest_ignore_collect(collection_path, config):
    """Skips the files *_release_test.py unless --all is given. They need old releases that only --all builds."""
    return True if collection_path.name.endswith("_release_test.py") and not config.option.all else None


@pytest.fixture
def old():
    return program_of(earlier.last_release())
