"""Decorators for a test or a class. `pytestmark = …` applies one to a file."""

from typing import Any

import pytest

from .shapes import NAMES, PLAIN, WITH_SHARDS

__all__ = ["PLAIN", "WITH_SHARDS", "fails_in", "fills_memory", "not_in", "shapeless", "started_with"]


def started_with(*options: str, **setup: Any) -> Any:
    """Sets arguments for the Shape that the fixture `shape` creates. Marks on test, class and file are combined."""
    return pytest.mark.started_with(*options, **setup)


def not_in(*shapes: str, reason: str) -> Any:
    """Excludes the test from these shapes (server topologies), because it does not apply to them."""
    assert reason and set() < set(shapes) < set(NAMES), shapes
    return pytest.mark.not_in(*shapes)


def fails_in(*shapes: str, reason: str) -> Any:
    """Marks the test as a strict xfail in these shapes, because of a known defect."""
    assert reason and set() < set(shapes) <= set(NAMES), shapes
    return pytest.mark.fails_in(*shapes, reason=reason)


def shapeless(reason: str) -> Any:
    """Marks a test that does not use the fixture `shape`, because it needs no server or starts its own."""
    assert reason
    return pytest.mark.shapeless(reason)


fills_memory = not_in("cold", reason="the test fills the memory with values, which data tiering moves to the disk")
