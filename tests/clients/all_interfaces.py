"""Tests the sentinels of nodes that listen on all interfaces. description_test.py runs this in a private network."""

import contextlib
import subprocess
import sys
import unittest

from cluster import HOST, Cluster, free_ports, wait_until
from sentinels import call, client


class NodesOnAllInterfaces(Cluster):
    """Node N has its peers' port at 127.0.0.N. No option tells it its host for clients."""

    def __init__(self, binary):
        super().__init__(binary, 2)
        self.sentinels = dict(zip(self.ports, free_ports(2)))

    def start(self, node):
        how = f"--join={HOST}:{self.ports[1]}" if node > 1 else f"--cluster=1={HOST}:{self.peers[1]}"
        self.processes[node] = subprocess.Popen(
            [self.binary, "server", f"--id={node}", f"--data={self.folder}/{node}", how,
             f"--listen=0.0.0.0:{self.ports[node]}", f"--sentinel-listen=0.0.0.0:{self.sentinels[node]}",
             f"--peer-listen=127.0.0.{node}:{self.peers[node]}"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


class Sentinels(unittest.TestCase):
    def test_NodeThatHasJoinedWithoutAdvertise_IsNamedByItsHost(self):
        nodes = self.enterContext(NodesOnAllInterfaces(sys.argv[1]))
        sentinel, second = nodes.sentinels[1], ["127.0.0.2", str(nodes.ports[2])]
        wait_until("node 2 to vote", lambda: "OK 2" in call(sentinel, "SENTINEL", "CKQUORUM", "mymaster"))
        self.assertEqual(call(sentinel, "SENTINEL", "SENTINELS", "mymaster")[0][2:4], ["ip", "127.0.0.2"])
        with contextlib.closing(client(sentinel)) as events:
            events.execute_command("SUBSCRIBE", "+switch-master")
            wait_until("a transfer", lambda: call(nodes.ports[1], "RAFT", "TRANSFER", 2) == "OK")
            self.assertEqual(events.connection.read_response()[2].split()[1:], [HOST, str(nodes.ports[1]), *second])
        wait_until("the master", lambda: call(sentinel, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster") == second)
        # Probes made for Sentinel restart a node that does not answer PONG.
        nodes.kill(2)
        wait_until("node 1 to be cut off", lambda: "cut off" in call(nodes.ports[1], "PING"))
        self.assertEqual(call(sentinel, "PING"), "PONG")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
