"""Tests that the disk size recommended in docs/sizing.md is enough for a node."""

import random
import subprocess

import pytest

from harness import Cluster, wait_until
from harness.marks import shapeless

pytestmark = shapeless("one node gets a small disk")

KEYS, VALUE_BYTES = 200, 100_000
# docs/sizing.md adds a fixed overhead of 1 GB to the disk size. These settings reduce the overhead to 8 MB, so that the
# test can use a small disk.
SMALL = ("--segment-bytes=1mb", "--disk-reserve=1mb", "--snapshot-log-bytes=1mb")


def test_four_times_the_data_suffice_for_overwrites_beside_an_archive_that_has_stopped(holdfast, cleanup):
    cluster = cleanup.push(Cluster(holdfast, 1, SMALL))
    node, size = cluster[1], f"size={4 * KEYS * VALUE_BYTES + 8_000_000}"
    node.data.mkdir()
    if subprocess.run(["mount", "-t", "tmpfs", "-o", size, "none", node.data], capture_output=True).returncode:
        pytest.skip("needs the right to mount a small file system")
    cleanup.callback(subprocess.run, ["umount", "--lazy", node.data], check=True)
    cluster.start()
    client = node.connect(binary=True)
    client.must("RAFT", "ENTRIES", 1)
    for number in range(8 * KEYS):
        client.must("SET", number % KEYS, random.randbytes(VALUE_BYTES))
        if number % 20 == 0:
            wait_until("no snapshot is made", lambda: node.info()["rdb_bgsave_in_progress"] == "0")
    assert int(node.info()["rdb_saves"]) > 5
    assert "is full" not in node.log()
