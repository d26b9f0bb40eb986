"""Tests that a program written for the C++ client of the first release still works."""

from failover.clients import Clerk
from harness import Error
from harness.marks import started_with


@started_with(password="open sesame")
def test_PasswordInPlaceOfAnAccess_IsSent(shape):
    cluster = shape.cluster
    with shape.at_rest(), Clerk(cluster) as program:
        assert isinstance(program.do("who-answered"), Error)
        program.must("set", "k", "v")
        node = cluster[int(program.must("who-answered"))]
        assert program.must("count-members", node.address) == str(len(cluster))
        assert "NOAUTH" in program.do("status-without-password", node.address)
        node.kill()
        assert isinstance(program.do("who-answered"), Error)
