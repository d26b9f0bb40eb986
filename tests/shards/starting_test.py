"""Tests a tool against a restarted node that has not yet replayed enough of its log to know its shard."""

from harness import STEADY
from harness.marks import shapeless
from shards.reaching import direct

pytestmark = shapeless("it needs a shard of two nodes that starts node by node")


class Starting:
    def test_EndOfAnImport_OpensAllShards(self, new_store):
        store = new_store(2, nodes=2, steady=False).join()
        for number, slots in ((1, "0-8191"), (2, "8192-16383")):
            direct(store[number]).execute_command("IMPORT", "BEGIN", "redis://source", "SLOTS", slots)
        first, second = store[2]
        store[2].kill()
        first.start()
        first.await_answer("RAFT", "ID")
        assert "/" not in first.ask("RAFT", "ID")

        with store[2].tool_at(first).start("import", "--end") as tool:
            tool.await_log("waiting for the cluster")
            second.start(*STEADY)
            tool.finish()
        for each in store:
            assert direct(each).execute_command("IMPORT", "STATUS")[:2] == ["phase", "none"]
