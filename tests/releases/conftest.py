"""Tests that this version reads the files of every release, and has the names that the last release's manual shows.

The folders in tests/releases were written by tests/releases/record.
"""

import pytest

from releases.stored import Stored


@pytest.fixture
def stored(release, holdfast, cleanup):
    return Stored(release, holdfast, cleanup)
