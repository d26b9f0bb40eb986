"""Runs real Redis clients, and tests messages, waiting, permissions and limits as clients see them.

Needs redis-tools, libnginx-mod-nchan, nodejs and npm.
"""

import pytest


@pytest.fixture
def new_shape(new_shape, shape_name):  # `shape_name` is unused, but pytest parametrizes only if it is listed here
    """Overrides the harness's fixture to give the nodes 0, 1 and 2 I/O threads, round-robin."""
    def make(*options, **setup):
        shape = new_shape(*options, **setup)
        for position, node in enumerate(shape.nodes):
            node.options.insert(0, f"--io-threads={position % 3}")
        return shape

    return make
