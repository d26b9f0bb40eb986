"""Tests what the audit log records, and that no client can hide a line or put a secret into one."""

import hashlib
import re
import signal

import pytest

from harness import Cluster, Error
from harness.marks import not_in, shapeless, started_with
from monitoring.auditing import Audit
from monitoring.watching import await_readyz, get

SECRET = "hunter2"
LIBRARY = f"#!lua name=tools\nredis.register_function('wipe', function() redis.call('FLUSHDB') end) -- {SECRET}"


@pytest.fixture
def shape(new_shape, tmp_path):
    made = new_shape()
    made.audit = Audit(made.nodes, tmp_path)
    made.start()
    return made


def log_in(shape, name, *rules, **options):
    """Creates a user. Returns its client, and the fields by which lines name that client."""
    shape.connect().must("ACL", "SETUSER", name, "on", f">{SECRET}", "~*", "&*", "+@all", *rules)
    client = shape.connect(username=name, password=SECRET, **options)
    return client, {"user": name, "address": re.search(r" addr=(\S+)", client.must("CLIENT", "INFO"))[1]}


def story(shape, **fields):
    shape.audit.settle()
    return [f"{line['command']} {line['outcome']}" for line in shape.audit.lines(**fields)]


def test_AdministrativeCommands_GetOneLineEachAlsoIfDenied(shape):
    commands = {"FLUSHALL": [], "FLUSHDB": ["ASYNC"], "SWAPDB": [1, 2], "ACL SETUSER": ["eve"], "ACL DELUSER": ["eve"],
                "CONFIG SET": ["notify-keyspace-events", "KEA"], "FUNCTION LOAD": [LIBRARY], "FUNCTION FLUSH": [],
                "FEED CREATE": ["{a}feed", "{a}:"], "FEED DROP": ["{a}feed"], "ACL LIST": [], "ACL GETUSER": ["ann"],
                "ACL LOG": ["RESET"], "CLIENT KILL": ["NAME", "nobody"], "CLIENT PAUSE": [0], "MONITOR": []}
    for name, rules, outcome in ("ann", [], "ok"), ("bob", ["-@all", "+client|info"], "denied"):
        client, who = log_in(shape, name, *rules)
        client.do_all(["SET a 1", "GET a", "ACL LOG 1",
                       *([*command.split(), *rest] for command, rest in commands.items())])
        assert story(shape, **who) == ["AUTH ok", *(f"{command} {outcome}" for command in commands)]
    assert shape.audit.lines(arguments=["tools"], node=shape.entry.id, shard=2 if shape.has_shards else 1)
    assert shape.audit.lines(user="bob", command="ACL SETUSER", arguments=["eve"])


def test_FlushIsWrappedOrSilenced_StillHasItsLine(shape):
    client, who = log_in(shape, "ann", db=shape.whole_db)
    assert isinstance(client.do("CONFIG", "SET", "audit-log", ""), Error)
    client.must("CONFIG", "SET", "loglevel", "error")
    session = client.must("SESSION", "OPEN")
    client.must_all([f"ONCE {session} 1 FLUSHDB", "MULTI", "SELECT 3", "FLUSHDB", f"ONCE {session} 2 EXEC"])
    client.must_all(["SELECT 0", "FT.CREATE i SCHEMA a TAG", "HSET h a b", "FT.DROPINDEX i DD"])
    client.send_all(["CLIENT REPLY OFF", "FLUSHALL", "ACL DELUSER ann"])
    shape.audit.wait(command="ACL DELUSER", **who)
    assert story(shape, event="flush", **who) == ["FLUSHDB ok", "FLUSHDB ok", "FT.DROPINDEX ok", "FLUSHALL ok"]
    assert shape.audit.lines(via="transaction", database=3)
    shape.entry.await_log("(user 'ann') sent ACL DELUSER ann")


def test_ScriptsFlush_LinesNameTheClientAndARestartAddsNone(shape):
    client, who = log_in(shape, "ann", "-swapdb", db=shape.whole_db)
    client.must("FUNCTION", "LOAD", LIBRARY)
    client.must_all(["MULTI", "FCALL wipe 0", "EXEC", "SELECT 0"])
    for rest in "error('late')", "redis.pcall('SWAPDB', 1, 2)", "redis.call('SETRANGE', 'a', 2^28, 'undone')":
        client.do("EVAL", f"redis.call('SELECT', 1) redis.pcall('FLUSHDB') {rest}", 0)
    expected = [*["FLUSHDB ok"] * 3, "SWAPDB denied", "FLUSHDB failed"]
    assert story(shape, via="script", **who) == expected
    with shape.at_rest():
        for cluster in shape.clusters:
            cluster.kill()
        shape.start()
        for node in shape.nodes:
            node.await_answer("DBSIZE")
        assert story(shape, via="script") == expected


@not_in("single", "follower", reason="they have no shard port")
def test_FlushAtAShardPortAndMoves_AreRecorded(shape):
    with shape.at_rest():
        client, who = log_in(shape, "ann", port=shape.cluster[2].ports["shard"])
        client.must_all(["FLUSHALL", ["EVAL", "for n = 1, 5 do redis.call('FLUSHALL') end", 0]])
        assert story(shape, event="flush", shard=3, node=2, **who) == ["FLUSHALL ok"] * 2
    assert shape.audit.lines(via="script", count=5) and shape.audit.lines(command="SHARD PLAN", outcome="ok")


def test_SecretsInAllPlaces_ReachNeitherLog(shape):
    client, _ = log_in(shape, "ann")
    digest = hashlib.sha256(SECRET.encode()).hexdigest()
    client.do_all([
        f"AUTH {SECRET} ann", f"HELLO 2 AUTH {SECRET} ann", f"ACL SETUSER bob {SECRET}", f"ACL SETUSER bob #{digest}",
        f"ACL SETUSER >{SECRET}", f"ACL DELUSER >{SECRET}", ["ACL", "DELUSER", f"bob >{SECRET}"],
        f"ACL SETUSER bob (>{SECRET})", ["ACL", "SETUSER", f"bob on >{SECRET}"],
        f"CONFIG SET requirepass {SECRET}", f"CONFIG SET requirepas {SECRET}", f"CONFIG SET {SECRET} requirepass",
        f"FLUSHALL {SECRET}", ["FUNCTION", "LOAD", LIBRARY], f"FUNCTION RESTORE {SECRET}", f"PSYNC {SECRET} 0",
        ["EVAL", f"redis.call('FLUSHDB', '{SECRET}')", 0], f"IMPORT BEGIN redis://:{SECRET}@127.0.0.1:1"])
    assert story(shape, user=None, event="login") == ["AUTH denied", "HELLO denied"]
    text = str(shape.audit.lines()) + shape.entry.log()
    assert SECRET not in text and digest not in text


def test_ArgumentsArePaddedOrBinary_AllAppearInShortLines(shape):
    client = shape.connect()
    client.must("ACL", "DELUSER", bytes(range(256)) * 9, "\u2028\x85", *[b"\xff" * 300] * 100, "victim")
    client.must("ACL", "SETUSER", "eve", "(" + "+get " * 1000 + "+@all)")
    shape.audit.settle()
    assert shape.audit.lines(command="ACL DELUSER")[-1]["arguments"][-1] == "victim"
    assert shape.audit.lines(command="ACL SETUSER")[-1]["arguments"][-1] == "+@all)"
    assert max(map(len, shape.audit.paths[shape.entry].read_bytes().splitlines())) < 8192


def test_DataIsFetched_EachConnectionAndUserGetsOneLine(shape, tmp_path):
    with shape.at_rest():
        shape.tool.must("backup", tmp_path / "backup")
    assert "RAFT FETCH ok" in story(shape, event="fetch")
    log_in(shape, "bob")
    client, who = log_in(shape, "ann")
    client.do_all(["SYNC", "RAFT SNAPSHOT", "RAFT FETCH x 1", *["RAFT FETCH 5 1"] * 9, f"AUTH bob {SECRET}",
                   "RAFT FETCH 5 1"])
    assert story(shape, event="fetch", **who) == ["SYNC failed", "RAFT FETCH failed", "RAFT FETCH ok"]
    assert story(shape, event="fetch", user="bob") == ["RAFT FETCH ok"]


@not_in("moving", reason="a shard ends")
def test_FloodAndThenShutdown_HideNothing(shape):
    client, _ = log_in(shape, "ann", "-flushall")
    client.do_all([f"AUTH ann {SECRET}", "FLUSHALL"] * 2000)
    other, who = log_in(shape, "bob")
    other.send_all(["FLUSHALL", "SHUTDOWN"])
    assert shape.entry.wait() == 0
    assert [line["command"] for line in shape.audit.lines(**who)] == ["AUTH", "FLUSHALL", "SHUTDOWN"]
    flood = shape.audit.lines(user="ann")
    assert len(flood) < 1000 and sum(line.get("count", 1) for line in flood) == 4001
    assert shape.audit.lines(event="stop")


def test_ApplicationVariesAndPadsItsCommands_GetsFewLinesAndHidesNone(shape):
    other, who = log_in(shape, "bob", "-@dangerous")
    client, _ = log_in(shape, "ann", "-@dangerous", db=shape.whole_db)
    client.must("FEED", "CREATE", "feed", "prefix", *["MAXLEN", 9] * 1000)
    for number in range(20):
        client.do_all([["FEED", "CREATE", f"{number}:{feed}", b"\xff" * 300] for feed in range(3)])
        client.must_all(["MULTI", *(["FUNCTION", "LOAD", LIBRARY.replace("tools", name).replace("wipe", name)]
                                    for name in (f"l{number}_{part}" for part in range(20))), "EXEC"])
    other.must("SCRIPT", "FLUSH")
    assert story(shape, **who) == ["AUTH ok", "SCRIPT FLUSH ok"]
    assert len(str(shape.audit.lines(user="ann"))) < 100_000 and not shape.audit.lines(part=2)


def test_FeedIsCreatedAgain_OnlyARenewalHasNoLine(shape):
    client, who = log_in(shape, "ann", "-@dangerous")
    create = "FEED CREATE {a}feed {a}:"
    for command in create, create, "FEED DROP {a}feed", create:
        client.must(*command.split())
    assert story(shape, **who) == ["AUTH ok", "FEED CREATE ok", "FEED DROP ok", "FEED CREATE ok"]


def test_NamesLookLikeRules_AreShownOrRefused(shape):
    client = shape.connect()
    for name in "#night-shift", "!ops", "a>b":
        client.must_all([["ACL", "SETUSER", name, "on"], ["ACL", "DELUSER", "no such", name]])
        shape.audit.wait(command="ACL SETUSER", arguments=[name, "on"])
        shape.audit.wait(command="ACL DELUSER", arguments=["no such", name])
    for name in ">ann", "<ann", "#" + "0" * 64, "!" + "f" * 64:
        assert "looks like a password" in client.do("ACL", "SETUSER", name, "on")


@not_in("sharded", "moving", reason="this port is the same with shards")
@started_with("--sentinel-password=of-the-sentinel", password=SECRET, listeners=["sentinel"])
def test_LoginsAtTheSentinelPort_NameOnlyRealUsers(shape):
    client = shape.connect(port=shape.entry.ports["sentinel"], password=None)
    client.must_all(["AUTH of-the-sentinel", f"AUTH {SECRET}", "HELLO 2 AUTH default of-the-sentinel"])
    address = re.search(r" addr=(\S+)", client.must("CLIENT", "INFO"))[1]
    shape.audit.settle()
    assert [(line["user"], line["via"]) for line in shape.audit.lines(address=address)] == [
        (None, "sentinel-password"), ("default", "sentinel"), (None, "sentinel-password")]


@not_in("sharded", "moving", reason="these ports are the same with shards")
@started_with(password=SECRET, listeners=["http", "sentinel", "replica"])
def test_LoginsAtOtherPorts_AreRecorded(shape):
    log_in(shape, "ann")
    await_readyz([shape.entry])
    for password in SECRET, "wrong":
        for port in "sentinel", "replica":
            shape.ask("HELLO", 2, "AUTH", "ann", password, port=shape.entry.ports[port], password=None)
        get(shape.entry, "/slowlog", login=f"ann:{password}")
    shape.ask("SENTINEL", "FAILOVER", "none", port=shape.entry.ports["sentinel"], username="ann")
    assert story(shape, user="ann", command="HELLO") == ["HELLO ok"] * 2 + ["HELLO denied"] * 2
    assert [line["outcome"] for line in shape.audit.lines(user="ann", via="http")] == ["ok", "denied"]
    assert shape.audit.lines(user="ann", event="members", outcome="failed")


@shapeless("it needs certificates and a configuration file")
def test_CertificatesReloadAndRescue_AreRecorded(holdfast, tmp_path):
    for name in "certs", "foreign":
        holdfast.must("certs", tmp_path / name, "--cluster", "1=127.0.0.1:1")
    config = tmp_path / "holdfast.toml"
    config.touch()
    cluster = Cluster(holdfast, 1, ["--tls-auth-clients=yes", f"--config={config}"], certs=tmp_path / "certs")
    audit = Audit(cluster, tmp_path)
    with cluster:
        audit.wait(via="certificate", user="default", outcome="ok")
        cluster[1].ask("PING", ssl_certfile=tmp_path / "certs/node-1.crt", ssl_keyfile=tmp_path / "certs/node-1.key")
        audit.wait(via="certificate", user="default", arguments=["node-1"])
        cluster[1].ask("PING", ssl_certfile=tmp_path / "foreign/client.crt",
                       ssl_keyfile=tmp_path / "foreign/client.key")
        audit.wait(via="tls", outcome="denied")
        (tmp_path / "rescue").write_text(SECRET)
        config.write_text(f'rescue-password-file = "{tmp_path}/rescue"\nlog-level = "error"\n')
        cluster[1].popen.send_signal(signal.SIGHUP)
        audit.wait(via="reload", arguments=["rescue-password", "(redacted)", "log-level", "error"])
        audit.wait(event="users", via="rescue-password", outcome="ok")
