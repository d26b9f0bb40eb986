"""Tests, without Kubernetes, the server behavior that the Helm chart relies on. tests/kubernetes tests the chart."""

from harness import wait_until
from monitoring.doctor import needs_peers
from monitoring.watching import get


class Pods:
    @needs_peers
    def test_one_command_line_serves_a_node_that_was_removed(self, new_shape):
        shape = new_shape(listeners=["http"])
        for node in shape.cluster:
            node.options += ["--auto-join", "--stop-keeps-quorum"]
        shape.start()
        first, _, third = shape.cluster

        def remove():
            wait_until("node 3 to serve", lambda: get(third, "/servez")[0] == 200)
            shape.cluster.tool_at(first).must("member", "remove", 3)
            third.finish()

        def start_again():
            third.start()
            wait_until("three voters", lambda: sum("voter" in row for row in first.ask("RAFT", "MEMBERS")) == 3)

        remove()
        start_again()
        assert "was removed from the cluster earlier" in third.log()
        remove()
        third.wipe()
        start_again()

        first.kill()
        third.terminate()
        third.await_log("waits for node 1")
        first.start()
        third.finish()
