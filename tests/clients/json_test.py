"""The replies, errors and limits of the JSON commands."""

import json
import random
import struct

from harness import Error, wire
from harness.marks import started_with

ORDER = '{"n":7,"s":"tea","on":true,"l":[1,2,3],"o":{"n":0.5,"l":[]}}'
NO_KEY = "ERR could not perform this operation on a key that doesn't exist"


def with_order(shape):
    client = shape.connect()
    client.must("JSON.SET", "d", "$", ORDER)
    shape.await_move()
    return client


def expect(client, *steps):
    commands = [command for command, _ in steps]
    assert list(zip(commands, client.do_all(commands))) == list(steps)


def nested(levels):
    return "[" * levels + "]" * levels


class Replies:
    def test_Reads_GiveAllMatchesOfAJsonPathAndTheFirstOfALegacyPath(self, shape):
        expect(with_order(shape),
               ("JSON.GET d", ORDER), ("JSON.GET d $..n", "[7,0.5]"), ("JSON.GET d ..n", "7"),
               ("JSON.GET d n .s", '{"n":7,".s":"tea"}'), ("JSON.GET d n $.x", '{"n":[7],"$.x":[]}'),
               ("JSON.GET d INDENT > NEWLINE | SPACE _ NOESCAPE o", '{|>"n":_0.5,|>"l":_[]|}'),
               ("JSON.GET d x", "ERR Path '$.x' does not exist"), ("JSON.GET none $", None),
               ("JSON.MGET d {d}none $.s", ['["tea"]', None]),
               ("JSON.TYPE d $..n", ["integer", "number"]), ("JSON.TYPE d", "object"), ("JSON.TYPE d x", None),
               ("JSON.STRLEN d $['s','n']", [3, None]),
               ("JSON.STRLEN d n", "WRONGTYPE wrong type of path value - expected string but found integer"),
               ("JSON.ARRLEN d $..l", [3, 0]), ("JSON.ARRLEN none", None), ("JSON.ARRLEN none $", NO_KEY),
               ("JSON.OBJLEN d", 5), ("JSON.OBJKEYS d $.o", [["n", "l"]]),
               ("JSON.ARRINDEX d $..l 3", [2, -1]), ("JSON.ARRINDEX d l 3 0 2", -1), ("JSON.ARRINDEX d l 3 -1", 2),
               ("JSON.RESP d o", ["{", "n", "0.5", "l", ["["]]), ("JSON.DEBUG MEMORY d", len(ORDER)))

    def test_Writes_ChangeAllMatches(self, shape):
        expect(with_order(shape),
               ("JSON.SET d $.n 1 NX", None), ("JSON.SET d $.x 1 XX", None), ("JSON.SET d $.x.y 1", None),
               ("JSON.SET d $.x 1 NX", "OK"), ("JSON.FORGET d x", 1),
               ("JSON.NUMINCRBY d ..n 1", "1.5"), ("JSON.NUMMULTBY d $..['n','s'] 2", "[16,null,3.0]"),
               ("JSON.TOGGLE d on", "false"), ('JSON.STRAPPEND d s "é\\n"', 6),
               ("JSON.ARRAPPEND d $..l 4 5", [5, 2]), ("JSON.ARRINSERT d l -1 null", 6),
               ("JSON.ARRPOP d $..l", ["5", "5"]), ("JSON.ARRTRIM d l 3 99", 2),
               ("JSON.GET d", '{"n":16,"s":"teaé\\n","on":false,"l":[4,null],"o":{"n":3.0,"l":[4]}}'),
               ('JSON.MERGE d $ {"s":null,"on":{"a":null,"b":1}}', "OK"), ("JSON.CLEAR d $['n','l','o']", 3),
               ("JSON.MSET {d}2 $ {} {d}2 $.a 1 d $.o.a 2", "OK"),
               ("JSON.MGET d {d}2 .", ['{"n":0,"on":{"b":1},"l":[],"o":{"a":2}}', '{"a":1}']),
               ("JSON.CLEAR d", 1), ("JSON.GET d", "{}"), ("JSON.DEL d", 1),
               ("JSON.DEL {d}2 a", 1), ("EXISTS d {d}2", 0))

    def test_Resp3_HasOtherShapesExceptForGlide(self, shape):
        with_order(shape)
        commands = [("JSON.NUMINCRBY", "d", "$..n", 0), ("JSON.TYPE", "d", "l")]
        with wire.Connection(shape.entry.port) as connection:
            connection.ask("HELLO", 3)
            for library, replies in (("other", [b"*2\r\n:7\r\n,0.5\r\n", b"*1\r\n$5\r\narray\r\n"]),
                                     ("GlidePy", [b"$7\r\n[7,0.5]\r\n", b"$5\r\narray\r\n"])):
                connection.ask("CLIENT", "SETINFO", "LIB-NAME", library)
                assert connection.ask_all(commands) == replies
                assert connection.ask_all([["MULTI"], *commands, ["EXEC"]])[-1] == b"*2\r\n" + b"".join(replies)

    def test_TypesInALargeDocument_HaveTheShapeThatTheLibraryWants(self, shape):
        shape.connect().must("JSON.SET", "d", "$", json.dumps([{"n": 1}] * 30_000))
        shape.await_move()
        types = b"*30000\r\n" + b"$7\r\ninteger\r\n" * 30_000
        with wire.Connection(shape.entry.port) as connection:
            assert connection.ask("JSON.TYPE", "d", "$..n") == types
            connection.ask("HELLO", 3)
            assert connection.ask("JSON.TYPE", "d", "$..n") == b"*1\r\n" + types
            connection.ask("CLIENT", "SETINFO", "LIB-NAME", "GlidePy")
            assert connection.ask("JSON.TYPE", "d", "$..n") == types
            assert connection.ask("JSON.DEBUG", "MEMORY", "d", "$..n") == b"*30000\r\n" + b":1\r\n" * 30_000

    def test_Numbers_ComeBackExactly(self, shape):
        doubles = [one for one in struct.unpack("2000d", random.Random(1).randbytes(16000)) if one == one]
        numbers = [2**53 + 1, 2**63 - 1, -2**63, 2**64 - 1, 1.0, -0.0, 5e-324, *doubles]
        client = shape.connect()
        client.must("JSON.SET", "d", "$", json.dumps(numbers))
        assert list(map(repr, json.loads(client.must("JSON.GET", "d")))) == list(map(repr, numbers))
        expect(client, ("JSON.NUMINCRBY d [0] 2", str(2**53 + 3)), ("JSON.NUMINCRBY d [1] 1", "ERR numeric overflow"))

    def test_LargeDocument_IsReadAndKeepsItsExpiryWhenReplaced(self, shape):
        client = with_order(shape)
        rows = [{"id": n, "text": "x" * 500} for n in range(4000)]
        client.must_all(["EXPIRE d 9000", ("JSON.SET", "d", "$", json.dumps(rows))])
        shape.await_move()
        assert json.loads(client.must("JSON.GET", "d")) == rows
        expect(client, ("JSON.GET d $[?(@.id>3997)].id", "[3998,3999]"), ("JSON.MGET d [-1].id", ["3999"]),
               ("JSON.SET d $ 1", "OK"), ("PERSIST d", 1))

    def test_CommandsOnSeveralSlots_CanBeSplit(self, shape):
        expect(shape.connect(), ("CONFIG SET cross-slot-commands split", "OK"), ("JSON.MSET a $ [1] b $ [2]", "OK"),
               ("JSON.MGET b none a [0]", ["2", None, "1"]))


class Refusals:
    @started_with("--max-value-bytes=64kb")
    def test_BadCommand_SaysWhyAndChangesNothing(self, shape):
        client = with_order(shape)
        _, revision = client.must_all(["SET {d}string 1", "REVISION d"])
        for command, cause in (
                ("JSON.SET d $ [1,]", "line 1 column 4"), ("JSON.ARRAPPEND d l 1 tea", "invalid JSON"),
                ("JSON.DEL d $.l[", "position 5"), ("JSON.SET d $ 1 NX XX", "syntax"),
                ("JSON.SET {d}new $.a 1", "at the root"), ("JSON.SET d $.l[3] 1", "out of range"),
                ("JSON.ARRINSERT d $..l 2 0", "out of bounds"), ("JSON.NUMMULTBY d $.l[*] 1e308", "not a number"),
                ("JSON.NUMINCRBY d n true", "number"), ("JSON.STRAPPEND d s 1", "expected string"),
                ("JSON.TOGGLE {d}new $", NO_KEY), ("JSON.ARRTRIM d l 0 x", "integer"),
                ("JSON.MSET d $ 1 {d}new $ 2 {d}string $ 3", "wrong Redis type"), ("JSON.MSET d $ 1 d", "arguments"),
                ("JSON.GET d FORMAT EXPAND $", "FORMAT"), ("JSON.NUMPOWBY d n 2", "NUMPOWBY"),
                (f"JSON.SET d $.n {nested(128)}", "128 levels"), (f"JSON.ARRAPPEND d l {nested(127)}", "128 levels"),
                (f'JSON.MERGE d o {{"x":{nested(127)}}}', "128 levels"),
                (f'JSON.SET d $.* "{"x" * 20_000}"', "65536 bytes")):
            reply = client.do(*command.split())
            assert isinstance(reply, Error) and cause in reply, command[:80]
        expect(client, ("JSON.GET d", ORDER), ("EXISTS {d}new", 0))
        assert shape.name == "moving" or client.must("REVISION", "d") == revision
        client.must("JSON.SET", "d", "$.n", nested(127))

    def test_CostlyPath_ChangesNothing(self, shape):
        client = shape.connect()
        client.must_all([f"JSON.SET d $ {nested(100)}", "CONFIG SET max-work-ms 2"])
        assert "too much work" in client.do("JSON.DEL", "d", "$..*..*..*..*")
        assert "too much work" in client.do("JSON.GET", "d", "$..*..*..*..*..none")
        assert "use JSON.GET" in client.do("JSON.RESP", "d")
        assert client.must("JSON.GET", "d") == nested(100)
