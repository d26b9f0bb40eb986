"""Sends commands with large inputs to Holdfast and to Redis, and compares their replies."""

import pytest

from differential import large
from differential.placements import WholeDatabases
from harness.marks import started_with


@pytest.mark.skipif("config.option.elements <= 0", reason="--elements is 0")
@pytest.mark.parametrize("case", large.CASES)
@started_with("--request-timeout=300s")
def test_LargeInput_RepliesAreThoseOfRedis(shape, new_panel, options, case):
    panel = new_panel()
    if shape.has_shards and case in large.SPANNING:
        panel.placement = WholeDatabases()
    found = large.first_difference(panel, case, options.elements)
    assert not found, found
