"""Tests that this version reads the files of every earlier release, and still has its flags, commands and fields.

BINARY needs holdfast-lab beside it. The folders in tests/releases were written by tests/releases/record.
"""

import pytest

from releases.stored import Stored


@pytest.fixture
def stored(release, holdfast, cleanup):
    return Stored(release, holdfast, cleanup)
