"""Whatever happens to a switch-over, the two sides never both take writes."""

import threading

from server_test import OneNode
from servers import Client, Cluster, Proxy, Redis, Tool, ask, suspend, wait_until

cluster = None  # one node
program = None


class Switching(OneNode):
    def setUp(self):
        super().setUp()
        self.source = self.enterContext(Redis(program))
        if self.source.version < (6, 2):
            self.skipTest("this server can't pause only its writers")
        self.source.client.must(["SET n 0"])

    def follow(self, nodes):
        self.follower = self.enterContext(Tool(nodes, "import", self.source.url, "--follow"))
        self.follower.await_output("following at offset")

    def held_back(self, port, word):
        """Returns a proxy, and the event that lets the request pass."""
        passes = threading.Event()
        self.addCleanup(passes.set)
        return self.enterContext(Proxy(port, word, passes.wait)), passes

    def stall_follower(self):
        suspend(self.follower.process)
        self.source.client.must(["CLIENT UNPAUSE", "INCR n"])

    def open_sides(self):
        sides = {"source": self.source.port, "cluster": cluster.ports[1]}
        return [name for name, port in sides.items() if isinstance(ask(port, "INCR n"), int)]

    def test_LastWritesDoNotArrive_WritersOnlyWait(self):
        self.follow(cluster)
        with Proxy(self.source.port, b"PAUSE", self.stall_follower) as line, \
                Tool(cluster, "import", line.url, "--switch-over") as switch:
            wait_until("the writers are paused", line.has_passed.is_set)
            while switch.process.poll() is None:
                self.source.client.must(["INCR n"])
            self.assertIn("Nothing was switched", switch.finish(1))
        self.assertEqual(self.open_sides(), ["source"])

    def test_WriteSlipsInBeforeTheFence_ItIsAwaitedAndTheFenceIsLifted(self):
        self.follow(cluster)
        with Proxy(self.source.port, b"1000000", self.stall_follower) as line:
            self.assertIn("Nothing was switched", Tool(cluster, "import", line.url, "--switch-over").finish(1))
        self.assertEqual(self.open_sides(), ["source"])

    def test_InterruptedBehindTheFence_TheSourceIsOpened(self):
        self.follow(cluster)
        line, passes = self.held_back(self.source.port, b"REWRITE")
        with Tool(cluster, "import", line.url, "--switch-over") as switch:
            wait_until("the fence stands", line.has_come.is_set)
            switch.process.terminate()
            passes.set()
            switch.finish(1)
        self.assertEqual(self.open_sides(), ["source"])

    def test_KilledWhileItsEndIsUnderWay_TheNextOneKeepsTheFence(self):
        self.follow(cluster)
        line, passes = self.held_back(cluster.ports[1], b"END")
        with Tool(cluster, "import", self.source.url, "--switch-over", via=line.port):
            wait_until("IMPORT END is under way", line.has_come.is_set)
        second, may_pause = self.held_back(self.source.port, b"PAUSE")
        with Tool(cluster, "import", second.url, "--switch-over") as switch:
            wait_until("the second one has begun", second.has_come.is_set)
            switch.process.terminate()
            may_pause.set()
            self.assertIn("outcome is unknown", switch.finish(4))
        self.assertEqual(self.open_sides(), [])
        passes.set()
        self.follower.finish()
        Tool(cluster, "import", self.source.url, "--switch-over").finish()
        self.assertEqual(self.open_sides(), ["cluster"])

    def test_NodeDiesAtTheEnd_TheFenceStaysAndTheToolGoesOn(self):
        self.follow(cluster)
        with Proxy(cluster.ports[1], b"END", cluster.kill_all) as line, \
                Tool(cluster, "import", self.source.url, "--switch-over", via=line.port) as switch:
            try:
                switch.await_output("may have been opened")
                self.assertIn(b"NOREPLICAS", self.source.client.do("INCR n"))
            finally:
                cluster.start_all()
            switch.finish()
        self.assertEqual(self.open_sides(), ["cluster"])

    def test_FirstOneHangsBehindItsFence_ItCannotLiftItAfterTheSecond(self):
        self.follow(cluster)
        line, passes = self.held_back(self.source.port, b"REWRITE")
        with Tool(cluster, "import", line.url, "--switch-over") as first:
            wait_until("the fence stands", line.has_come.is_set)
            first.process.terminate()
            self.assertIn("another switch-over", Tool(cluster, "import", self.source.url, "--switch-over").finish())
            passes.set()
            first.finish(4)
        self.assertEqual(self.open_sides(), ["cluster"])

    def test_LeaderHangsDuringThePause_TheOthersTakeOver(self):
        with Cluster(cluster.binary) as three:
            self.follow(three)
            leader, other = three.leader_and_follower()

            def hang():
                suspend(three.processes[leader])
                self.source.client.must(["INCR n"])

            with Proxy(self.source.port, b"PAUSE", hang) as line, \
                    Tool(three, "import", line.url, "--switch-over") as switch:
                # On a busy machine, the election may take all of the ten seconds.
                if "Nothing was switched" in switch.outcome():
                    Tool(three, "import", line.url, "--switch-over").finish()
            self.follower.finish()
            with Client(three.ports[other]) as node:
                self.assertEqual(node.do("GET n"), b"1")
            self.assertIn(b"NOREPLICAS", self.source.client.do("INCR n"))
