"""Tests the commands `holdfast put`, `append`, `get`, `status` and `snapshot`."""

from admin.chores import expect
from harness import HOST, free_port


def test_CommandsOnKeys_WorkAndReportErrors(shape):
    tool = shape.tool
    assert [tool.must("put", "k", "v"), tool.must("append", "k", "w"), tool.must("get", "k")] == ["OK\n", "2\n", "vw"]
    expect(tool.run("get", "none"), 3, "there is no key 'none'")
    expect(tool.run("put", "k", "v", "--timeout", 0.3, "--endpoints", f"{HOST}:{free_port()}"), 1, "not executed")


def test_StatusAndSnapshot_NameTheNodes(shape):
    tool = shape.cluster.tool
    assert "leader" in tool.must("status")
    status = tool.must("status", "--json")
    assert '"commit_index":' in status and '"membership":"1=' in status
    assert f"node {len(shape.cluster)}: has a snapshot of the first " in tool.must("snapshot")
