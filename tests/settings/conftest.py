"""Tests settings on real servers: flags and files, CONFIG, --check, the Unix socket, the tools and the .deb package.

Needs redis-server and dpkg. With REDIS_SERVER=PROGRAM, CONFIG GET is compared with that server.
"""

import pathlib
import tempfile

import pytest

from harness import Node
from settings.configured import Configured, ConfiguredEntry


@pytest.fixture
def folder(cleanup):
    """A temporary directory.

    Unlike `tmp_path`, its path is short enough for a Unix socket, and a test can open it to other users with chmod.
    """
    return pathlib.Path(cleanup.enter_context(tempfile.TemporaryDirectory()))


@pytest.fixture
def lone(holdfast, folder):
    """A node that has never run, and has no cluster."""
    with Node(holdfast, folder / "data", options=["--id=", "--disk-reserve=0"]) as node:
        yield Configured(node, folder)


@pytest.fixture
def entry(new_shape, folder):
    return ConfiguredEntry(new_shape(), folder)
