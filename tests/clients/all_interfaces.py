"""Tests the sentinel ports of nodes that listen on 0.0.0.0. sentinel_test.py runs this in a network namespace."""

import sys

from harness import HOST, Cluster, Program, wait_until


def two_nodes(program):
    """Returns a cluster, not yet started, in which node 2 will join node 1.

    Both listen for clients at 0.0.0.0 and have no --advertise. So node N has to derive the host that it announces to
    clients from its peer address, 127.0.0.N.
    """
    cluster = Cluster(program, 1, listeners=["sentinel"])
    cluster[1].options += ["--id=1", f"--cluster=1={cluster[1].peer_address}"]
    cluster.add()
    for node in cluster:
        node.options += [f"--listen=0.0.0.0:{node.port}", f"--sentinel-listen=0.0.0.0:{node.ports['sentinel']}",
                         f"--peer-listen=127.0.0.{node.id}:{node.ports['peer']}"]
    return cluster


with two_nodes(Program(sys.argv[1])) as (first, second):
    def ask_sentinel(*words):
        return first.ask(*words, port=first.ports["sentinel"])

    address = ["127.0.0.2", str(second.port)]
    wait_until("node 2 to vote", lambda: "OK 2" in ask_sentinel("SENTINEL", "CKQUORUM", "mymaster"))
    assert ask_sentinel("SENTINEL", "SENTINELS", "mymaster")[0][2:4] == ["ip", "127.0.0.2"]
    events = first.connect(port=first.ports["sentinel"])
    events.must("SUBSCRIBE", "+switch-master")
    first.await_answer("RAFT", "TRANSFER", 2)
    assert events.read()[2].split()[1:] == [HOST, str(first.port), *address]
    wait_until("the master", lambda: ask_sentinel("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster") == address)
    # The sentinel port must answer PONG even without a quorum, or liveness probes would restart the node.
    second.kill()
    wait_until("node 1 to be cut off", lambda: "cut off" in first.ask("PING"))
    assert ask_sentinel("PING") == "PONG"
