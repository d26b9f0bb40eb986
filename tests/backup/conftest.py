"""Tests backups, exports, archives and restores. The tests need redis-server, redis-tools and a C compiler.

In `tests/backup/run WORD…`, each WORD selects a test class, or a single test as CLASS.TEST. Set $REDIS_SERVER to use
another program in place of redis-server.
"""

import os
import subprocess
from pathlib import Path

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


@pytest.fixture(scope="session")
def fault_library(tmp_path_factory):
    library = tmp_path_factory.mktemp("faults") / "faults.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, Path(__file__).with_name("faults.c")], check=True)
    return library


@pytest.fixture
def faulty(holdfast, fault_library, tmp_path):
    """The `holdfast` program with the fault injection library faults.c preloaded."""
    return holdfast.having(LD_PRELOAD=fault_library, FAULTS=tmp_path,
                           ASAN_OPTIONS=os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0")


@pytest.fixture
def set_fault(tmp_path):
    def switch(name, value):
        (tmp_path / "next").symlink_to(str(value))
        (tmp_path / "next").rename(tmp_path / name)

    return switch
