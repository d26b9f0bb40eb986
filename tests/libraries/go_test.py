"""A Go application writes while its master dies, and while the next master transfers its leadership.

The cluster client of go-redis 5 is left out, because it can't read the reply to COMMAND of Redis 6 or later.
"""

import os
import pathlib
import subprocess

import pytest

from clients.steps import needs_other_nodes
from clients.writers import Writer
from harness.marks import started_with


@pytest.fixture(scope="session")
def program(tmp_path_factory):
    built = tmp_path_factory.mktemp("go") / "writer"
    debian = {"GO111MODULE": "off", "GOPATH": "/usr/share/gocode", "CGO_ENABLED": "0"}
    subprocess.run(["go", "build", "-o", built, pathlib.Path(__file__).with_name("writer.go")], check=True,
                   env=os.environ | debian)
    return built


RECOMMENDED = started_with("--redis-mode=standalone", listeners=["sentinel", "replica"])


@needs_other_nodes
@pytest.mark.parametrize("library", [
    pytest.param("go-redis-sentinel", marks=RECOMMENDED), pytest.param("redigo-sentinel", marks=RECOMMENDED),
    "redigo-cluster"])
def test_Writes_GoOnAfterAKillAndATransfer(shape, program, library):
    cluster = shape.cluster
    ports = [node.ports.get("sentinel", node.port) for node in cluster.leader_first()]
    with Writer(library, ports, [program, library]) as writer:
        writer.wait_for_writes()
        cluster.leader().kill()
        writer.wait_for_writes(50)
        cluster.tool.must("transfer", cluster.followers()[0].id)
        writer.wait_for_writes(50)
    assert writer.lost(cluster.leader().port) == set()
