"""Tests that the tools of this version replace no keys or users of a store that still runs the last release."""

import pytest

from harness import Cluster
from harness.marks import shapeless
from upgrade.versions import await_newest_rules, may_build

pytestmark = [may_build, shapeless("the node has a version of its own")]


@pytest.fixture
def cluster(old, cleanup):
    started = cleanup.enter_context(Cluster(old, 1, password="own"))
    await_newest_rules(started)
    return started


@pytest.fixture
def tool(holdfast, cluster):
    return holdfast.having(HOLDFAST_ENDPOINTS=cluster.endpoints, HOLDFAST_PASSWORD="own")


@pytest.mark.parametrize("form", ["commands", "rdb"])
def test_ExportOfTheLastReleaseIsImportedAgain_NewerKeysStay(cluster, tool, tmp_path, form):
    client = cluster[1].connect()
    client.must_all(["SET balance 100", "RPUSH jobs a b"])
    cluster.tool.must("export", f"--format={form}", "--output", tmp_path / "saved")
    client.must("FLUSHALL")
    for _ in range(2):
        tool.must("import", tmp_path / "saved")
    client.must("DECRBY", "balance", 70)
    assert tool.run("import", tmp_path / "saved").returncode == 1
    assert client.do_all(["GET balance", "LRANGE jobs 0 -1", "DBSIZE"]) == ["30", ["a", "b"], 2]


def test_BackupIsRestored_TheUsersOfTheStoreStay(cluster, tool, tmp_path):
    client = cluster[1].connect()
    client.must_all(["ACL SETUSER default >leaked", "ACL SETUSER app on >old ~* +@all"])
    tool.must("backup", tmp_path / "backup")
    client.must_all(["ACL SETUSER default <leaked", "ACL SETUSER app resetpass >new -@write (~a +set)"])
    before = client.must("ACL", "LIST")
    tool.must("restore", tmp_path / "backup")
    assert client.must("ACL", "LIST") == before
