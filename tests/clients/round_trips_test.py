"""Tests that read-only transactions bypass the Raft log, and that reads keep their place among pipelined writes."""

from harness import Error
from harness.marks import not_in

in_one_log = not_in("moving", reason="a move adds entries of its own")


def entries(shape):
    """Returns the last log index of the cluster that has the keys."""
    return int(shape.cluster.leader().info()["raft_last_index"])


@in_one_log
def test_TransactionsOfReads_AddNoEntries(shape):
    client = shape.connect()
    client.must_all([["SET", "{k}a", 1], ["RPUSH", "{k}b", "x"]])
    before = entries(shape)
    for _ in range(100):
        replies = client.do_all(["MULTI", ["GET", "{k}a"], "PING", ["LRANGE", "{k}b", 0, -1], ["GET", "{k}b"], "EXEC"])
        assert replies[-1][:3] == ["1", "PONG", ["x"]] and "WRONGTYPE" in replies[-1][3]
    assert entries(shape) - before < 50, "the nodes write a few entries of their own"


def test_WatchedKeyChanges_TransactionOfReadsIsAborted(shape):
    client, other = shape.connect(), shape.connect()
    other.must("SET", "k", 1)
    client.must("WATCH", "k")
    other.must("SET", "k", 2)
    assert client.do_all(["MULTI", ["GET", "k"], "EXEC"])[-1] is None
    assert client.do_all(["MULTI", ["GET", "k"], "EXEC"])[-1] == ["2"]


def test_TransactionOfReadsBetweenWrites_KeepsItsPlace(shape):
    client = shape.connect()
    replies = client.do_all([command for _ in range(200) for command in ("MULTI", "GET n", "EXEC", "INCR n")])
    assert [int(reply[0] or 0) for reply in replies[2::4]] == list(range(200))


def test_ReadsBeforeAWrite_SeeTheOldValue(shape):
    client = shape.connect()
    for reads in (1, 50, 500):
        client.must("SET", "k", "old")
        replies = client.do_all([["GET", "k"]] * reads + [["SET", "k", "new"], ["GET", "k"]])
        assert replies == ["old"] * reads + ["OK", "new"]


def test_RightIsRevokedBeforeExec_TransactionOfReadsIsRefused(shape):
    shape.connect().must("ACL", "SETUSER", "reader", "on", ">secret", "~*", "+@all")
    client = shape.connect(username="reader", password="secret")
    client.must_all(["MULTI", ["GET", "k"]])
    shape.connect().must("ACL", "SETUSER", "reader", "-get")
    assert isinstance(client.do("EXEC"), Error)
