"""Checks that this version opens what each release has stored, and offers what each has offered.

BINARY needs holdfast-lab beside it. The folders in tests/releases were written by tests/releases/record.
"""

import pytest

from releases.stored import Stored


@pytest.fixture
def stored(release, holdfast, cleanup):
    return Stored(release, holdfast, cleanup)
