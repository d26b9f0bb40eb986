"""Tests `holdfast import`, `export` and `compare` with real servers.

The optional command-line argument (WORD) names the Redis or Valkey server program. The default is redis-server.
"""

import subprocess
from pathlib import Path

import pytest

from harness import Shape
from moving_in.redis_cluster import RedisCluster
from moving_in.servers import Source
from moving_in.target import LIMITS, Target


@pytest.fixture(scope="session")
def program(pytestconfig):
    return [*pytestconfig.option.argument, "redis-server"][0]


@pytest.fixture
def source(program):
    with Source(program) as server:
        yield server


@pytest.fixture(scope="session")
def json_modules(tmp_path_factory):
    """Compiles json_module.c twice: as a fake of the module RedisJSON, and as a fake of valkey-json.

    Returns a dict from each module's name to the server options that load it.
    """
    folder = tmp_path_factory.mktemp("modules")
    for name, version in (("ReJSON", 20411), ("json", 10002)):
        subprocess.run(["cc", "-shared", "-fPIC", f'-DNAME="{name}"', f"-DVERSION={version}", "-o", folder / name,
                        Path(__file__).with_name("json_module.c")], check=True)
    return {module.name: ("--loadmodule", str(module)) for module in folder.iterdir()}


@pytest.fixture
def new_source(source, cleanup):
    """Returns a function that starts a RedisCluster."""
    if source.version < (7,):
        pytest.skip("this server can't choose the port of its cluster bus")
    return lambda *arguments, **setup: cleanup.enter_context(RedisCluster(source.program, *arguments, **setup))


@pytest.fixture
def new_target(new_shape, cleanup, tmp_path):
    """Returns a factory for a started Target. The factory takes the same arguments as `new_shape`."""
    return lambda *options, **setup: cleanup.enter_context(Target(new_shape(*options, **setup), tmp_path))


@pytest.fixture
def target(new_target):
    return new_target(*LIMITS)


@pytest.fixture
def one_node(holdfast, cleanup, tmp_path):
    """A single-node import target, for tests that do not use the fixture `shape`."""
    return cleanup.enter_context(Target(cleanup.push(Shape("single", holdfast, LIMITS)), tmp_path))


@pytest.fixture
def client(target):
    return target.client
