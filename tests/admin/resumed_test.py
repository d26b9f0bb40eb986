"""Tests a machine that is resumed from a snapshot of its memory and its disk."""

import shutil

import pytest

from admin.chores import WAITS, await_equal_digests, await_value, counts_for
from harness import Cluster, Node, Proxy, wait_until
from harness.marks import shapeless

pytestmark = shapeless("a proxy stands before each node")


def behind_proxies(cluster, cleanup):
    proxies = {node.id: cleanup.enter_context(Proxy(node.ports["peer"])) for node in cluster}
    for node in cluster:
        node.options[0] = "--cluster=" + ",".join(f"{id}={proxy.address}" for id, proxy in proxies.items())
    return proxies


def lead_to(proxy, node):
    proxy.far_port = node.ports["peer"]
    for end in proxy.sockets[1:]:
        proxy.hang_up(end)


@pytest.mark.parametrize("place", [0, 1], ids=["leader", "follower"])
def test_ResumedNodeHasForgottenAWrite_TheClusterWaitsForItsHolder(holdfast, cleanup, place):
    """A suspended process plays the snapshot. A second process, on a copy of its disk, plays the life after it."""
    cluster = cleanup.push(Cluster(holdfast, 3, ["--request-timeout=1s"], steady=False))
    proxies = behind_proxies(cluster, cleanup)
    cluster.start()
    wait_until("the first write", lambda: cluster[1].ask("SET", "k", "old") == "OK")
    await_equal_digests(cluster)
    nodes = cluster.leader_first()
    resumed = nodes.pop(place)
    holder, witness = nodes
    wait_until("the first count", lambda: counts_for(resumed.data, witness)[0] > 0)

    resumed.suspend()
    later = cleanup.enter_context(Node(holdfast, cluster.folder / "later", resumed.id, resumed.options))
    shutil.copytree(resumed.data, later.data, ignore=shutil.ignore_patterns("reserve*"))
    lead_to(proxies[resumed.id], later)
    later.start()
    wait_until("the evidence", lambda: counts_for(witness.data, resumed)[1] > counts_for(resumed.data, witness)[0] + 2)
    witness.kill()
    wait_until("the write", lambda: holder.ask("SET", "k", "acknowledged") == "OK")
    holder.kill()
    later.kill()

    witness.start()
    wait_until("the witness runs", witness.status)
    lead_to(proxies[resumed.id], resumed)
    resumed.resume()
    for node in (resumed, witness):
        node.await_log(f"{WAITS} {holder.id}")
        assert str(node.ask("GET", "k")).startswith("CLUSTERDOWN")
    holder.start()
    for node in cluster:
        await_value(node, "acknowledged")
    resumed.await_log("counts for majorities again")
