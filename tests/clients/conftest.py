"""Tests Holdfast with real Redis clients: Pub/Sub, blocking commands, permissions and limits.

Needs redis-tools, libnginx-mod-nchan, nodejs, npm, ruby-sidekiq, python3-celery and python3-rq.
"""

import pytest


@pytest.fixture
def new_shape(new_shape, shape_name):  # without the unused `shape_name`, pytest would not vary the shape
    """Overrides the harness's fixture to vary the number of I/O threads from node to node, between 0 and 2."""
    def make(*options, **setup):
        shape = new_shape(*options, **setup)
        for position, node in enumerate(shape.nodes):
            node.options.insert(0, f"--io-threads={position % 3}")
        return shape

    return make
