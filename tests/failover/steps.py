"""Helpers and pytest marks that the failover tests share."""

import os

from harness import Program
from harness.marks import not_in

at_the_keys = not_in("single", "moving", reason="it needs several nodes that have the keys all the time")
# For tests with short election timeouts: the long request timeout keeps a slow election from failing requests.
PATIENT_REQUESTS = "--request-timeout=1m"


def built_beside(program, name):
    """Returns the program `name` from the build directory that contains `program`."""
    path = program.path.parent / name
    assert path.is_file(), f"there is no {path}; build the target {os.path.basename(name)}"
    return Program(path, **program.variables)


def restart(shape):
    """Starts the nodes that are down, and waits until each node has a leader."""
    shape.start()
    for node in shape.cluster:
        node.await_answer("EXISTS", "k")


def others(cluster, node):
    return [other for other in cluster if other is not node]
