"""Tests the Helm chart with the real API server and controller manager, and a stand-in for the kubelet.

  --earlier BINARY   the program of 0.3.0, for the update from its manifest; by default the tested one runs there too

Each test runs on the loopback interface of a network namespace of its own. Tests are skipped without user
namespaces, or without helm, kubectl, kube-apiserver, kube-controller-manager and etcd on PATH.
"""

import os


def pytest_addoption(parser):
    parser.addoption("--earlier", type=os.path.abspath, help="the program of 0.3.0")
