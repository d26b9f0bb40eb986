"""Tests the HTTP port, `holdfast doctor`, the logs, the Prometheus alerts and the status page on real servers.

Needs redis-server, prometheus, openssl, nodejs and chromium.
"""

import pytest


@pytest.fixture
def certs(holdfast, tmp_path):
    holdfast.must("certs", tmp_path / "certs")
    return tmp_path / "certs"
