"""Tests that the HTTP port shows no key, value or client without a login, and that the slow log respects users."""

import json
import re

from harness import wait_until
from harness.marks import not_in, started_with
from monitoring.doctor import await_doctor, keeper
from monitoring.watching import get

NAME = "planted"
HIDDEN = "(redacted)"
ORDERS = {"username": "orders", "password": "orders"}
OPTIONS = ("--slowlog-log-slower-than=0", "--max-work-ms=20")


def paths_of(node):
    """Returns all paths of the HTTP port. The node lists them, from its table of routes, for an unknown path."""
    code, text = get(node, f"/{NAME}")
    paths = re.findall(r"/\w*", text)
    assert code == 404 and {"/", "/status", "/slowlog"} < set(paths)
    return paths


def plant(client):
    """Uses NAME in keys, values, groups, channels and scripts, and as the client's name. Returns its address."""
    client.must_all([
        f"CLIENT SETNAME {NAME}", f"CLIENT SETINFO LIB-NAME {NAME}", f"SET {NAME}:a {NAME * 10_000}",
        f"RPUSH {NAME}:list {NAME}", f"XADD {NAME}:stream * {NAME} {NAME}", f"XGROUP CREATE {NAME}:stream {NAME} 0",
        f"XREADGROUP GROUP {NAME} {NAME} STREAMS {NAME}:stream >", f"PUBLISH {NAME} {NAME}",
        "FT.CREATE numbers SCHEMA number NUMERIC", f"HSET {NAME}:hash number {NAME}"])
    # These are unknown, too long, or span slots. Whether they fail depends on the shape.
    client.do_all([NAME, f"AUTH {NAME} {NAME}", ["EVAL", f"while true do end -- {NAME}", 1, f"{NAME}:a", NAME],
                   f"MGET {NAME}:a {NAME}:b", "MULTI", f"INCR {NAME}:c", f"INCR {NAME}:d", "EXEC"])
    return re.search(r"\baddr=(\S+)", client.must("CLIENT", "INFO"))[1]


def assert_nothing_is_shown(shape, address):
    # With a login the name is shown, so the node's scan of its keys has found it.
    wait_until("the planted keys", lambda: NAME in get(keeper(shape), "/keys", login="default:secret")[1])
    for node in shape.nodes:
        for path in paths_of(node):
            code, body = get(node, path)
            assert code != 0 and not re.search(rf"{NAME}|{re.escape(address)}\b", body), f"{path} of {node}"


@started_with(*OPTIONS, listeners=["http"], password="secret")
def test_NameIsPlanted_NoPathShowsItWithoutALogin(shape):
    with shape.at_rest():
        assert_nothing_is_shown(shape, plant(shape.connect()))


@not_in("sharded", "moving", reason="only a store without shards collects the requests that span slots")
@started_with(*OPTIONS, listeners=["http", "shard"], password="secret")
def test_RequestsSpanSlots_OnlyTheDoctorNamesTheirKeys(shape):
    def has_report(node):
        code, body = get(node, "/status")
        return code == 200 and any((one["facts"] or {}).get("spanning_requests") == 2
                                   for one in json.loads(body)["members"])

    address = plant(shape.connect())
    wait_until("all nodes have heard of the requests", lambda: all(map(has_report, shape.nodes)))
    assert_nothing_is_shown(shape, address)
    await_doctor(shape, f"{NAME}:b", f"{NAME}:d")


@started_with("--slowlog-log-slower-than=0", listeners=["http"])
def test_SlowLog_ShowsAUserOnlyTheKeysThatItMayRead(shape, cleanup):
    cleanup.enter_context(shape.at_rest())
    client, node = shape.connect(), keeper(shape)
    client.must_all(["ACL SETUSER orders on >orders ~{o}:* %W~{o}write:* +@all (%R~{o}more:* +get)"])
    own, other, long = "{o}:1", "{o}" + NAME, "{o}:" + "k" * 200
    expected = [
        (["SET", own, "paid"], ["SET", own, "paid"]),
        (["GET", "{o}more:1"], ["GET", "{o}more:1"]),
        (["GET", long], ["GET", long[:128] + "... (76 more bytes)"]),
        (["SET", other, NAME], ["SET", HIDDEN, HIDDEN]),
        (["SET", "{o}write:" + NAME, 1], ["SET", HIDDEN, HIDDEN]),
        (["MSET", own, 1, other, NAME], ["MSET", own, HIDDEN, HIDDEN, HIDDEN]),
        (["MGET", *[own] * 40, other], ["MGET", *[own] * 30, "... (11 more arguments)"]),
        (["OBJECT", "ENCODING", other], ["OBJECT", "ENCODING", HIDDEN]),
        (["EVAL", f"return redis.call('GET', '{other}')", 1, own], ["EVAL", HIDDEN, HIDDEN, own])]
    client.must_all([words for words, _ in expected])
    client.must_all([f"WATCH {other}", "MULTI", f"SET {own} 1", "EXEC", "MULTI", f"SET {other} {NAME}", "EXEC",
                     f"ONCE {client.must('SESSION', 'OPEN')} 1 SET {other} {NAME}", f"SCAN 0 MATCH {other}",
                     f"COMMAND GETKEYS GET {other}", f"PUBLISH news {NAME}"])

    wait_until("the user", lambda: node.ask("PING", **ORDERS) == "PONG")
    shown = [entry[3] for entry in node.ask("SLOWLOG", "GET", -1, **ORDERS)]
    assert [words for _, words in expected if words not in shown] == []
    assert NAME not in str(shown)
    assert NAME not in str(node.ask("SLOWLOG", "GET", -1, "WAITING", **ORDERS))
    code, body = get(node, "/slowlog", login="orders:orders")
    assert (code, own in body, NAME in body) == (200, True, False)
    assert ["SET", other, NAME] in [entry[3] for entry in node.ask("SLOWLOG", "GET", -1)]


@started_with("--slowlog-log-slower-than=0", "--slowlog-max-len=1000", listeners=["http"])
def test_NodesRewriteRequests_ReportsHaveOnlyWhatTheClientSent(shape, cleanup):
    cleanup.enter_context(shape.at_rest())
    client = shape.connect()
    session = client.must("SESSION", "OPEN")
    script = client.must("SCRIPT", "LOAD", "return 1")
    alone = ["WATCH k", "UNWATCH", f"ONCE {session} 1 RPUSH k a b", "BLPOP k 1", f"EVALSHA {script} 1 k",
             "FT.SEARCH numbers *"]
    of_catalog = ["FT.CREATE numbers SCHEMA n NUMERIC", "CONFIG SET notify-keyspace-events KEA", "ACL DELUSER nobody"]
    client.must_all([
        *of_catalog, *alone, "HSET document n 1", "FT.DROPINDEX numbers DD", f"ACL SETUSER other >{NAME}",
        "WATCH k", "MULTI", f"ECHO {NAME}", "LLEN k", f"ONCE {session} 2 EXEC",
        "MULTI", *["LLEN k"] * 40, ["EVALSHA", script, 1, "k"], "EXEC",
        "SELECT 1", "MULTI", "SET a 1", "EXEC", "WATCH a"])
    assert " cmd=watch " in shape.ask("CLIENT", "LIST")
    client.must("SUBSCRIBE", "news")

    def logged(node):
        return [" ".join(entry[3]) for entry in node.ask("SLOWLOG", "GET", -1)]

    expected = {*alone, f"MULTI ; LLEN k ; ONCE {session} 2 EXEC", "MULTI ; SET a 1 ; EXEC", "SUBSCRIBE news",
                f"MULTI ; {'LLEN k ; ' * 7}EVALSHA {script} 1 k ; ... (33 more commands) ; EXEC"}
    if not shape.has_shards:  # otherwise shard 1 executes these, and the client's node does not time them
        expected |= {*of_catalog, f"ACL SETUSER other {HIDDEN}"}
    assert expected - set(logged(shape.entry)) == set()
    for node in shape.nodes:
        assert [line for line in logged(node) if line != f"ECHO {NAME}" and re.search(rf"\||{NAME}", line)] == []
        assert "cmdstat_|" not in str(node.info("commandstats")) and '"|' not in get(node, "/metrics")[1]
