"""Tests backups and archives in S3 buckets, with S3 servers that run on the loopback interface.

Most tests use the fake server of stand_in.py. The tests in real_server_test.py need MinIO, SeaweedFS or Ceph. They are
skipped unless $HOLDFAST_MINIO, $HOLDFAST_WEED or $HOLDFAST_RADOSGW names the program `minio`, `weed` or `radosgw`.
`scripts/test --full` looks for these programs in the PATH.
"""

import os

import pytest

from backup.commands import Commands
from buckets.stand_in import KEY_ID, SECRET, StandIn


@pytest.fixture
def tool_for(holdfast, cleanup, tmp_path, monkeypatch):
    """Returns a function that creates a Commands object for a given S3 server, ignoring the user's AWS settings.

    TMPDIR is set to a missing directory, so that a command fails if it tries to write a temporary file.
    """
    def make(server, **variables):
        own = {name: None for name in os.environ if name.startswith("AWS_")}
        own.update(HOME=tmp_path, TMPDIR=tmp_path / "none", AWS_ENDPOINT_URL=server.url, AWS_ACCESS_KEY_ID=KEY_ID,
                   AWS_SECRET_ACCESS_KEY=SECRET)
        return Commands(holdfast.having(**{**own, **variables}), cleanup)

    monkeypatch.chdir(tmp_path)
    return make


@pytest.fixture
def s3():
    with StandIn() as server:
        yield server


@pytest.fixture
def tool(tool_for, s3):
    return tool_for(s3, HOLDFAST_TEST_PART_BYTES=20_000)
