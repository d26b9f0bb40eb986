"""Tests the fields of CLIENT LIST by which an operator finds the client that causes a load."""

from harness.client import encode
from harness.marks import started_with

TOTALS = ["tot-net-in", "tot-net-out", "tot-cmds"]


def fields_of(line):
    return dict(field.split("=", 1) for field in line.split())


@started_with("--io-threads=2")
def test_ClientSendsCommands_ItsLineHasTheirNumberAndBytes(shape):
    client, operator = shape.connect(), shape.connect()
    number = client.must("CLIENT", "ID")

    def totals():
        fields = fields_of(operator.must("CLIENT", "LIST", "ID", number))
        return [int(fields[name]) for name in TOTALS]

    commands = [("SET", "k", "x" * 5000), ("GET", "k"), ("PING",), ("MULTI",), ("STRLEN", "k"), ("DEL", "k"), ("EXEC",),
                ("RPUSH", "q", "a"), ("BLPOP", "q", 0), ("GET", "k"), ("GET", "k")]
    replies = ("+OK\r\n$5000\r\n" + "x" * 5000 + "\r\n+PONG\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:5000\r\n:1\r\n"
               ":1\r\n*2\r\n$1\r\nq\r\n$1\r\na\r\n$-1\r\n$-1\r\n")
    before = totals()
    client.must_all(commands)
    assert [after - earlier for after, earlier in zip(totals(), before)] == [
        sum(len(encode(*command)) for command in commands), len(replies), len(commands)]


def test_ClientInfo_EndsWithTheTotalsUnlessGoRedisAsks(shape):
    """Most versions of go-redis fail to parse a reply to CLIENT INFO that has these fields."""
    client = shape.connect()
    assert list(fields_of(client.must("CLIENT", "INFO")))[-3:] == TOTALS
    client.must("CLIENT", "SETINFO", "LIB-NAME", "go-redis(,go1.22)")
    assert "tot-cmds" not in fields_of(client.must("CLIENT", "INFO"))
    assert "tot-cmds" in fields_of(client.must("CLIENT", "LIST", "ID", client.must("CLIENT", "ID")))
