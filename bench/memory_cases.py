"""The cases of bench/memory-limit: ways for a client to use up memory, and ways to remove most of a value."""

import dataclasses
from collections.abc import Callable, Sequence

from harness import Client, Error, Node
from harness.client import Command

Step = Callable[[Client, int], object]
LONG = "x" * 50_000
ELEMENTS = 100_000
KEPT = 1000


@dataclasses.dataclass
class Growth:
    """A way to use up memory: `step(client, number)` runs `steps` times, or until the node keeps rejecting it."""

    step: Step
    steps: int
    setup: Sequence[Command] = ()
    at_full_store: bool = True
    has_own_clients: bool = False  # each step gets a new client, which stays connected
    # Commands that free memory again after the case. start_application() sends them before it checks that a script can
    # still be loaded and run.
    remedy: Sequence[Command] = ()

    def run(self, nodes: list[Node]) -> None:
        clients: dict[Node, Client] = {}
        refusals = 0
        for number in range(self.steps):
            node = nodes[number % len(nodes)]
            if self.has_own_clients or node not in clients:
                clients[node] = node.connect(binary=True)
            try:
                reply = self.step(clients[node], number)
            except ConnectionError:  # the node may disconnect a client that uses too much memory
                del clients[node]
                continue
            if isinstance(reply, Error) and "memory" not in reply and not reply.startswith("NOSESSION"):
                raise AssertionError(f"the step fails for another reason than memory: {reply[:300]}")
            refusals = refusals + 1 if isinstance(reply, Error) else 0
            if refusals == 10:
                return


def each(command: Callable[[int], Command], at_once: int = 1) -> Step:
    return lambda client, step: client.do_all([command(step * at_once + i) for i in range(at_once)])[-1]


def library(number: int, body: str = "") -> Command:
    source = f"#!lua name=l{number}\n{body}\nredis.register_function('f{number}', function() return t end)"
    return "FUNCTION", "LOAD", source


def in_sessions(sessions: int, *commands: Sequence[object]) -> Step:
    def step(client: Client, _: int) -> object:
        ids = client.must_all(["SESSION OPEN"] * sessions)
        return client.do_all([("ONCE", id, n, *words) for id in ids for n, words in enumerate(commands, 1)])[-1]

    return step


def subscribing(command: str, count: int, ending: str = "") -> Step:
    def step(client: Client, number: int) -> object:
        first = client.do(command, *(f"{number}:{i}{ending}" for i in range(count)))
        return first if isinstance(first, Error) else [client.read() for _ in range(count - 1)]

    return step


def tracking(keys: Callable[[int], Sequence[object]]) -> Step:
    return lambda client, number: client.do_all(["CLIENT TRACKING ON", ("EXISTS", *keys(number))])[-1]


def failing(command: Callable[[int], Command]) -> Step:
    return lambda client, number: client.do_all([command(number)])


def lua(body: str, first: int, last: int) -> Command:
    names = "local call, v = redis.call, ('v'):rep(150)"
    return "EVAL", f"{names} for i = {first}, {last} do {body} end", 0


def fill(node: Node) -> None:
    """Writes keys until the store is full."""
    with node.connect() as client:
        for number in range(10_000):
            if isinstance(client.do("SETRANGE", f"page:{number}", 250_000, "x"), Error):
                return
    raise AssertionError("the store takes keys without end")


def start_application(node: Node, remedy: Sequence[Command]) -> None:
    with node.connect() as client:
        client.must_all(remedy)
        script, session = client.must_all([("SCRIPT", "LOAD", "return redis.call('del', KEYS[1])"), "SESSION OPEN"])
        client.must("ONCE", session, 1, "EVALSHA", script, 1, "page:0")


STREAM = [lua("call('xadd', 's', i, 'f', i)", 1, 5000), lua("call('xgroup', 'create', 's', i, 0)", 0, 400)]
SET = [lua("call('sadd', 'set', v .. i)", 1, 20_000)]
TEXT = "local t = 'x' for i = 1, 20 do t = t .. t end "
FUNCTIONS = "for i = 1, 1000 do redis.register_function('g' .. i, function() return i end) end"
DESCRIBED = "for i = 1, 200 do redis.register_function{function_name='g' .. i, callback=function() end, description=t}"

GROWTH = {
    "long loaded scripts": Growth(each(lambda n: ("SCRIPT", "LOAD", f"return '{n}{LONG}'"), 10), 300,
                                  at_full_store=False, remedy=["SCRIPT FLUSH"]),
    "short loaded scripts": Growth(each(lambda n: ("SCRIPT", "LOAD", f"return {n}"), 200), 5000,
                                   remedy=["SCRIPT FLUSH"]),
    "scripts of EVAL": Growth(each(lambda n: ("EVAL", f"return #'{n}{LONG * 4}'", 0)), 150),
    "a script that compiles to much": Growth(each(lambda n: ("EVAL", "f = function() end " * 100_000, 0)), 2),
    "small libraries": Growth(each(library, 1000), 6, at_full_store=False),
    "libraries with large variables": Growth(each(lambda n: library(n, TEXT), 5), 20, at_full_store=False),
    "a library that never stops allocating": Growth(each(lambda n: library(n, TEXT + "while 1 do t = t .. t end")), 2),
    "descriptions of functions": Growth(each(lambda n: library(n, f"{TEXT}{DESCRIBED} end")), 2),
    "called functions": Growth(each(lambda n: f"FCALL g{n + 1} 0", 100), 10, [library(0, FUNCTIONS)]),
    "sessions": Growth(in_sessions(500, ("DEL", "k")), 30),
    "long replies of sessions": Growth(in_sessions(1, ("GETEX", "k")), 200, ["SETRANGE k 900000 x"]),
    "many replies of sessions": Growth(in_sessions(5, *[("GETEX", "k")] * 100), 100, ["SETRANGE k 3000 x"]),
    "users": Growth(each(lambda n: f"ACL SETUSER u{n} on >secret ~a{n}:* &b{n}:* +@read", 100), 300,
                    at_full_store=False),
    "users with long names": Growth(each(lambda n: f"ACL SETUSER {n}{LONG}", 10), 300, at_full_store=False),
    "rules of one user": Growth(each(lambda n: ("ACL", "SETUSER", "u", *(f"~{n}:{i}" for i in range(300)))), 200),
    "rules of one request": Growth(each(lambda n: ("ACL", "SETUSER", "u", *(f"(~{i})" for i in range(60_000)))), 2),
    "groups": Growth(each(lambda n: lua(f"call('xgroup', 'create', 's', '{n}:' .. i, 0)", 1, 5000)), 300, STREAM,
                     at_full_store=False),
    "consumers": Growth(each(lambda n: f"XREADGROUP GROUP 0 {n:01000} STREAMS s 0", 300), 500, STREAM),
    "pending entries": Growth(each(lambda n: f"XREADGROUP GROUP {n} {n:0100} STREAMS s >"), 400, STREAM),
    "claimed entries": Growth(each(lambda n: ("XCLAIM", "s", n, "c" * 1000, 0, *range(3000), "FORCE", "JUSTID")), 40,
                              STREAM),
    "renamed keys": Growth(each(lambda n: f"RENAME {n} {n}{LONG}", 10), 300, [lua("call('set', i, 1)", 0, 3000)]),
    "keys of moved elements": Growth(each(lambda n: f"RPOPLPUSH l {n}{LONG}", 10), 300,
                                     [lua("call('rpush', 'l', i)", 0, 3000)]),
    "scripts with allow-oom": Growth(each(
        lambda n: ("EVAL", "#!lua flags=allow-oom\nreturn redis.call('setrange', KEYS[1], 1e6, 1)", 1, n)), 200),
    "copies": Growth(each(lambda n: f"COPY set {n}"), 60, SET, at_full_store=False),
    "stored results": Growth(each(lambda n: f"ZUNIONSTORE {n} 1 set"), 60, SET, at_full_store=False),
    "feeds": Growth(each(lambda n: f"FEED CREATE {n:04000} {n:04001}", 10), 100, at_full_store=False),
    "channels": Growth(subscribing("SUBSCRIBE", 500, "x" * 500), 150, has_own_clients=True),
    "patterns": Growth(subscribing("PSUBSCRIBE", 300, "*"), 100, has_own_clients=True),
    "patterns of one request": Growth(subscribing("PSUBSCRIBE", 30_000, "*"), 2),
    "long tracked keys": Growth(tracking(lambda n: [f"{n}:{i}{LONG}" for i in range(10)]), 500),
    "readers of tracked keys": Growth(tracking(lambda n: range(8000)), 500, has_own_clients=True),
    "tracked prefixes": Growth(each(lambda n: "CLIENT TRACKING ON BCAST" + "".join(
        f" PREFIX {n}:{i}:" for i in range(850))), 800, has_own_clients=True),
    "watched keys": Growth(each(lambda n: ("WATCH", *range(10_000))), 100, has_own_clients=True),
    "awaited keys": Growth(lambda client, n: client.send("BLPOP", *(f"{n}:{i}" for i in range(5000)), 0), 200,
                           has_own_clients=True),
    "statistics of errors": Growth(failing(lambda n: ("EVAL_RO", "return {err = ARGV[1]:rep(2e5)}", 0, 10_000 + n)),
                                   256),
}


def loop(body: str, last: int = ELEMENTS) -> list[Command]:
    return [lua(body, first, min(first + 19_999, last)) for first in range(1, last + 1, 20_000)]


def scattered(body: str) -> list[Command]:
    return loop(f"if i % {ELEMENTS // KEPT} > 0 then {body} end")


MOST = ELEMENTS - KEPT
# For each data type: the Lua code that adds element i, and several ways to remove nearly all elements.
WAYS: dict[str, tuple[str, dict[str, Sequence[Command]]]] = {
    "keys": ("call('set', i, v)", {
        "DEL": scattered("call('del', i)"), "UNLINK": scattered("call('unlink', i)"),
        "expiry": scattered("call('pexpire', i, 1)"), "FLUSHALL": ["FLUSHALL"]}),
    "keys of one slot": ("call('set', '{a}' .. i, 1)", {"DEL": scattered("call('del', '{a}' .. i)")}),
    "string": ("call('append', 'k', v)", {"SET": [("SET", "k", LONG)], "BITOP": ["BITOP NOT k first"]}),
    "list": ("call('rpush', 'k', i % 100 > 0 and v or i)", {
        "LTRIM": [f"LTRIM k 0 {KEPT}"], "LPOP": loop("call('lpop', 'k')", MOST), "RPOP count": [f"RPOP k {MOST}"],
        "LMPOP": [f"LMPOP 1 k LEFT COUNT {MOST}"], "LREM": [f"LREM k 0 {'v' * 150}"],
        "LSET": loop("call('lset', 'k', i - 1, 1)")}),
    "set": ("call('sadd', 'k', v .. i)", {
        "SREM": scattered("call('srem', 'k', v .. i)"), "SPOP": [f"SPOP k {MOST}"],
        "SINTERSTORE": [lua("call('sadd', 'few', v .. i)", 1, KEPT), "SINTERSTORE k k few"]}),
    "hash": ("call('hset', 'k', i, v)", {
        "HDEL": scattered("call('hdel', 'k', i)"), "HGETDEL": scattered("call('hgetdel', 'k', 'fields', 1, i)"),
        "expiry": scattered("call('hpexpire', 'k', 1, 'fields', 1, i)"), "HSET": loop("call('hset', 'k', i, 1)")}),
    "sorted set": ("call('zadd', 'k', i, v .. i)", {
        "ZREM": scattered("call('zrem', 'k', v .. i)"), "ZREMRANGEBYSCORE": [f"ZREMRANGEBYSCORE k 0 {MOST}"],
        "ZREMRANGEBYRANK in steps": ["ZREMRANGEBYRANK k 0 999"] * (MOST // 1000), "ZPOPMIN": [f"ZPOPMIN k {MOST}"],
        "ZMPOP": [f"ZMPOP 1 k MAX COUNT {MOST}"], "ZRANGESTORE": [f"ZRANGESTORE k k 0 {KEPT}"],
        "trimmed, copied and moved": ["MULTI", f"ZREMRANGEBYRANK k 0 {MOST}", "COPY k copy", "MOVE k 3", "EXEC"]}),
    "large sorted set": ("for j = 1, 10 do call('zadd', 'k', i, v .. i .. ':' .. j) end", {
        "ZREMRANGEBYSCORE": [f"ZREMRANGEBYSCORE k 0 {ELEMENTS - 5 * KEPT}"]}),
    "sorted set of short names": ("call('zadd', 'k', 0, ('%040d'):format(i))", {
        "ZREMRANGEBYLEX": [f"ZREMRANGEBYLEX k - [{MOST:040}"]}),
    "stream": ("call('xadd', 's', i, 'f', v)", {
        "XDEL": scattered("call('xdel', 's', i)"), "XTRIM MAXLEN": [f"XTRIM s MAXLEN {KEPT}"],
        "XTRIM MINID": [f"XTRIM s MINID {MOST}"], "XADD MAXLEN": [f"XADD s MAXLEN {KEPT} * f v"]}),
    "pending entries": ("call('xadd', 's', i, 'f', 1) call('xclaim', 's', 'g', v, 0, i, 'force', 'justid')", {
        "XACK": scattered("call('xack', 's', 'g', i)"), "DELCONSUMER": [f"XGROUP DELCONSUMER s g {'v' * 150}"],
        "DESTROY": ["XGROUP DESTROY s g"]}),
    "consumers": ("call('xgroup', 'createconsumer', 's', 'g', v .. i)", {
        "DELCONSUMER": scattered("call('xgroup', 'delconsumer', 's', 'g', v .. i)")}),
    "groups": ("call('xgroup', 'create', 's', i, 0)", {"DESTROY": scattered("call('xgroup', 'destroy', 's', i)")}),
}
REMOVALS = {f"{kind}: {way}": (add, removal) for kind, (add, ways) in WAYS.items() for way, removal in ways.items()}
