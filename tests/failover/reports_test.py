"""Tests that the reports between members are small. A path with a wrong MTU loses large packets, and a large report
would then block a connection that heartbeats and votes need."""

import json
import struct

from harness import Cluster, Proxy, wait_until
from harness.marks import shapeless

PACKET_BYTES = 1200  # this fits the smallest MTU of IPv6
REPORT = 23


def reports_in(stream):
    """Returns the sizes of the reports in what a peer has sent; see wire/frame.hpp."""
    if len(stream) < 22 or not stream.startswith(b"HOLDFAST"):
        return []
    sizes, at = [], 22 + struct.unpack_from("<I", stream, 10)[0]
    while at + 20 < len(stream):
        size = 20 + sum(struct.unpack_from("<II", stream, at))
        sizes += [size] * (stream[at + 20] == REPORT)
        at += size
    return sizes


@shapeless("a proxy stands before one node")
def test_ClusterWithTiering_AReportFitsIntoOnePacketAndHasTheHealth(holdfast, cleanup):
    cluster = cleanup.push(Cluster(holdfast, 3, ["--data-tiering=yes", "--maxmemory=100mb"]))
    proxy = cleanup.enter_context(Proxy(cluster[3].ports["peer"]))
    for node in cluster:
        node.options[0] = node.options[0].replace(cluster[3].peer_address, proxy.address)
    cluster.start()
    wait_until("tiering", lambda: all(node.info("memory")["data_tiering"] == "1" for node in cluster))
    earlier = [len(reports_in(bytes(stream))) for stream in proxy.requests]

    def later():
        return [size for stream, count in zip(proxy.requests, earlier) for size in reports_in(bytes(stream))[count:]]

    wait_until("some more reports", lambda: len(later()) >= 20)
    assert 300 < max(later()[-5:]) < PACKET_BYTES
    members = json.loads(cluster.tool_at(cluster[3]).run("doctor", "--json").stdout)["members"]
    assert [member["facts"]["data_tiering"] for member in members] == [True] * 3
