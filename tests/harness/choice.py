"""Decides which of the collected tests run, and in which shapes (the server topologies of shapes.py)."""

import random
from collections import defaultdict
from typing import Any

from .shapes import NAMES

# The relative weights with which in_one_shape() picks one of the shapes that a test supports.
SHARES = {"single": 25, "follower": 30, "sharded": 45}
COLD_SHARE = 0.1  # of the tests that support this shape


def shape_of(test: Any) -> str | None:
    return test.callspec.params.get("shape_name") if hasattr(test, "callspec") else None


def in_shapes(tests: list[Any], shapes: tuple[str, ...]) -> list[Any]:
    """Returns the tests that use one of `shapes`. Tests without a shape are kept only if all shapes are chosen."""
    return [test for test in tests if shapes == NAMES or shape_of(test) in shapes]


def in_one_shape(tests: list[Any]) -> list[Any]:
    """Keeps one shape of each test. The choice is seeded with the test's name, so it is the same in every run.

    The shape `moving` is not reproducible, so it is chosen only if the test has no other shape to choose from.
    """
    variants = defaultdict(list)
    for test in tests:
        name, _, parameters = test.nodeid.removesuffix("]").partition("[")
        variants[" ".join([name, *(word for word in parameters.split("-") if word != shape_of(test))])].append(test)
    chosen = set()
    for name, all_shapes in variants.items():
        resting = [test for test in all_shapes if shape_of(test) != "moving"] or all_shapes
        working = [test for test in resting if not test.get_closest_marker("xfail")] or resting
        cold = [test for test in working if shape_of(test) == "cold"]
        warm = [test for test in working if test not in cold] or cold
        if cold and random.Random(f"cold {name}").random() < COLD_SHARE:
            chosen.add(cold[0])
        else:
            chosen.add(random.Random(name).choices(warm, [SHARES.get(shape_of(test), 1) for test in warm])[0])
    return [test for test in tests if test in chosen]
