"""These tests need `scripts/build release holdfast bench_load bench_relay`."""

import sys

import pytest

from harness import ROOT, Cluster

sys.path += [str(ROOT / "bench"), str(ROOT / "bench/compare")]  # the modules under test


@pytest.fixture
def tools(holdfast):
    """The folder with bench_load and bench_relay."""
    return holdfast.path.parent / "bench"


@pytest.fixture
def node(holdfast):
    with Cluster(holdfast, 1) as cluster:
        yield cluster[1]
