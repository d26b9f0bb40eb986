"""A tool that reaches a node before it has applied the entry that made it a shard."""

import contextlib
import subprocess
import unittest

import store as stores
from cluster import STEADY, ask, wait_until
from store import Store


def raft_id(port):
    with contextlib.suppress(OSError):
        return ask(port, "RAFT", "ID")
    return None


class Starting(unittest.TestCase):
    def test_EndOfAnImport_OpensAllShards(self):
        store = self.enterContext(Store(2, nodes=2)).join()
        for number, slots in ((1, "0-8191"), (2, "8192-16383")):
            store[number].direct().execute_command("IMPORT", "BEGIN", "redis://source", "SLOTS", slots)
        shard, port = store[2], store[2].ports[1]
        shard.kill_all()
        shard.start(1)
        wait_until("the node listens", lambda: raft_id(port))
        self.assertNotIn(b"/", raft_id(port))

        tool = self.enterContext(subprocess.Popen([stores.binary, "import", "--end", "--endpoints", shard.address()],
                                                  stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True))
        self.addCleanup(tool.kill)
        self.assertIn("waiting for the cluster", tool.stderr.readline())
        shard.start(2, STEADY)
        self.assertEqual(tool.wait(), 0, tool.stderr.read())
        for each in store.shards.values():
            self.assertEqual(each.direct().execute_command("IMPORT", "STATUS")[:2], ["phase", "none"])
