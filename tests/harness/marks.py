"""Decorators for a test or a class. `pytestmark = …` applies one to a file."""

from typing import Any

import pytest

from .shapes import NAMES, PLAIN, WITH_SHARDS

__all__ = ["PLAIN", "WITH_SHARDS", "fails_in", "not_in", "shapeless", "started_with"]


def started_with(*options: str, **setup: Any) -> Any:
    """Gives the fixture `shape` these arguments of Shape. They add to those of the class and the file."""
    return pytest.mark.started_with(*options, **setup)


def not_in(*shapes: str, reason: str) -> Any:
    """The test has no meaning in these shapes."""
    assert reason and set() < set(shapes) < set(NAMES), shapes
    return pytest.mark.not_in(*shapes)


def fails_in(*shapes: str, reason: str) -> Any:
    """A known defect makes the test fail in these shapes. If it passes there, that is a failure."""
    assert reason and set() < set(shapes) <= set(NAMES), shapes
    return pytest.mark.fails_in(*shapes, reason=reason)


def shapeless(reason: str) -> Any:
    """The test needs no server, or an arrangement of its own."""
    assert reason
    return pytest.mark.shapeless(reason)
