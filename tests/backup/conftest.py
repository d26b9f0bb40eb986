"""Tests backups, exports, archives and restores. The tests need redis-server, redis-tools and a C compiler.

In `tests/backup/run WORD…`, each WORD selects a test class, or a single test as CLASS.TEST. Set $REDIS_SERVER to use
another program in place of redis-server.
"""

import os

import pytest

from backup.archive import Archive
from backup.commands import Commands
from harness import Redis


def pytest_collection_modifyitems(config, items):
    if config.option.title == "backup" and (words := set(config.option.argument)):
        items[:] = [test for test in items if words & {test.parent.name, f"{test.parent.name}.{test.originalname}"}]


@pytest.fixture
def tool(holdfast, cleanup, tmp_path, monkeypatch):
    """A runner for `holdfast` commands. Also changes the working directory to an empty one."""
    monkeypatch.chdir(tmp_path)
    return Commands(holdfast, cleanup)


@pytest.fixture
def archive(tool, shape):
    return Archive(tool, shape)


@pytest.fixture
def redis_server():
    with Redis(program=os.environ.get("REDIS_SERVER", "redis-server")) as server:
        yield server
