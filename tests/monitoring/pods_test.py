"""What the Helm chart relies on, without Kubernetes. tests/kubernetes has the chart itself."""

import shutil
import subprocess
import unittest

from watching import HOST, Watched, wait_until
from cluster import ask


class Pods(unittest.TestCase):
    def test_one_command_line_serves_a_node_that_was_removed(self):
        with Watched(options=["--auto-join", "--stop-keeps-quorum"]) as cluster:
            def remove():
                wait_until("node 3 to serve", lambda: cluster.get(3, "/servez")[0] == 200)
                subprocess.run([cluster.binary, "member", "remove", "3", f"--endpoints={HOST}:{cluster.ports[1]}"],
                               check=True, stdout=subprocess.DEVNULL)
                self.assertEqual(cluster.processes[3].wait(60), 0)

            def start_again():
                cluster.start(3)
                wait_until("three voters", lambda: ask(cluster.ports[1], "RAFT", "MEMBERS").count(b"voter") == 3)

            remove()
            start_again()
            self.assertIn("was removed from the cluster earlier", cluster.log(3))
            remove()
            shutil.rmtree(f"{cluster.folder}/node-3")
            start_again()

            cluster.kill(1)
            cluster.processes[3].terminate()
            wait_until("node 3 to wait", lambda: "waits for node 1" in cluster.log(3))
            cluster.start(1)
            self.assertEqual(cluster.processes[3].wait(60), 0)
