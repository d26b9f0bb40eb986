"""Operators see the search indexes, and the documents that they lack."""

from harness import wait_until
from harness.marks import started_with
from monitoring.doctor import await_doctor, keeper
from monitoring.watching import Browser, metrics, url


@started_with(listeners=["http"])
def test_a_document_with_a_wrong_field_shows_everywhere(shape, cleanup):
    cleanup.enter_context(shape.at_rest())
    name, node = 'a,"b\n', keeper(shape)
    shape.connect().must_all([("FT.CREATE", name, "SCHEMA", "n", "NUMERIC"), "HSET x n 1", "HSET y n 2", "HSET z n ?"])
    client = node.connect()
    client.must("FT.INFO", name)
    assert client.info("search")["index0"].startswith(
        r'name=a\x2c"b\x0a,db=0,state=ready,percent=100,documents=2,failures=1,bytes=')
    labels = r'{db="0",index="a,\"b\\x0a"}'
    wait_until("the metric", lambda: metrics(node).get("holdfast_index_failed_documents" + labels) == 1)
    await_doctor(shape, "with 2 documents", "could not be indexed: 1")
    with Browser() as page:
        page.open(url(node), {"width": 360, "height": 3000})
        page.wait_for("#members dd", "; 1 not indexed")
