"""Tests the Helm chart with the real API server and controller manager, and a stand-in for the kubelet.

Each test runs on the loopback interface of a network namespace of its own. Tests are skipped without user
namespaces, or without helm, kubectl, kube-apiserver, kube-controller-manager and etcd on PATH.
"""

import os
import subprocess

import pytest

from harness import crashes
from kubernetes.control_plane import ControlPlane
from kubernetes.release import Release
from machines.namespaces import INSIDE


@pytest.fixture
def release(holdfast, tmp_path, cleanup):
    assert INSIDE in os.environ, "without @isolated, the test would change the network of this machine"
    (tmp_path / "hosts").write_text("127.0.0.1 localhost\n")
    subprocess.run("mount --bind hosts /etc/hosts && ip link set lo up && ip address add 10.1.0.1/16 dev lo",
                   shell=True, check=True, cwd=tmp_path)
    plane = ControlPlane(tmp_path)
    cleanup.callback(plane.stop)
    plane.start()
    made = Release(plane, str(holdfast))
    yield made
    made.kubelet.stop()
    for log in made.folder.glob("*.log"):
        crashes.look_for(log.name, None, log.read_text(errors="replace"))
    subprocess.run(["tail", "-n", "12", *sorted(made.folder.glob("*.log"))], stdin=subprocess.DEVNULL)
