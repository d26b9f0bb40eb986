"""Tests the HTTP port, the doctor, the logs, the alerts and the page on real servers.

Needs redis-server, prometheus, openssl, nodejs and chromium.
"""

import pytest


@pytest.fixture
def certs(holdfast, tmp_path):
    holdfast.must("certs", tmp_path / "certs")
    return tmp_path / "certs"
