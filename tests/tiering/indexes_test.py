"""Search indexes in a store with data tiering."""

import pytest

from harness import wait_until
from harness.marks import not_in, started_with
from tiering.values import SMALL

OTHER_KEYS = 32_000  # four steps of the count


@started_with(*SMALL)
@not_in("moving", "cold", reason="the test counts log entries, and turns tiering on itself")
@pytest.mark.parametrize("in_transaction", [False, True], ids=["alone", "transaction"])
def test_IndexAmongManyKeys_ItsPrefixIsCountedInSeveralEntries(shape, in_transaction):
    client, leader = shape.connect(), shape.cluster.leader()
    wait_until("tiering is on", lambda: all(int(node.info("memory")["data_tiering"]) for node in shape.nodes))
    for first in range(0, OTHER_KEYS, 1000):
        client.must("MSET", *(word for number in range(first, first + 1000) for word in (f"{{a}}{number}", 1)))
    client.must("HSET", "product:1", "tag", "lamp", "text", "x" * 1000)
    client.must("HSET", "{a}session", "text", "x" * 1000)

    def entries():
        return int(leader.info("replication")["master_repl_offset"])

    before = entries()
    create = ("FT.CREATE", "products", "PREFIX", 1, "product:", "SCHEMA", "tag", "TAG")
    client.must_all([("MULTI",), create, ("EXEC",)] if in_transaction else [create])
    assert entries() >= before + 4
    wait_until("the index is built",
               lambda: client.do("FT.SEARCH", "products", "@tag:{lamp}", "NOCONTENT") == [1, "product:1"])
