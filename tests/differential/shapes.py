"""Compares the types of replies in which a server describes itself, and errors for unknown commands."""

from harness.wire import AGGREGATES

# Sent to both servers in this order. The database contains only the key `k`.
QUESTIONS = [
    "CLIENT SETNAME somebody", "CLIENT GETNAME", "CLIENT ID", "CLIENT INFO", "CLIENT LIST",
    "CLIENT LIST TYPE normal", "CLIENT LIST TYPE pubsub", "CLIENT LIST ID 1 2",
    "CLIENT NO-EVICT on", "CLIENT TRACKINGINFO", "CLIENT GETREDIR", "CLIENT KILL ID 999999",
    "CLIENT KILL 127.0.0.1:1", "CLIENT UNBLOCK 99", "CLIENT HELP",
    "COMMAND COUNT", "COMMAND INFO get", "COMMAND INFO set rename client", "COMMAND INFO nosuch",
    "COMMAND DOCS get", "COMMAND DOCS expire", "COMMAND DOCS mset", "COMMAND DOCS object",
    "COMMAND DOCS nosuch", "COMMAND LIST", "COMMAND LIST FILTERBY ACLCAT bitmap",
    "COMMAND LIST FILTERBY MODULE json", "COMMAND GETKEYS mset a 1 b 2",
    "COMMAND GETKEYSANDFLAGS mset a 1 b 2", "COMMAND HELP",
    "CONFIG GET maxmemory", "CONFIG GET max*", "CONFIG GET nosuch", "CONFIG SET maxmemory 0",
    "CONFIG SET nosuch 1", "CONFIG SET maxmemory x", "CONFIG RESETSTAT", "CONFIG HELP",
    "CONFIG SET slowlog-log-slower-than 0", "GET k", "SLOWLOG LEN", "SLOWLOG GET 1",
    "SLOWLOG GET -2", "SLOWLOG RESET", "SLOWLOG HELP",
    "LATENCY LATEST", "LATENCY HISTORY command", "LATENCY RESET", "LATENCY DOCTOR",
    "LATENCY HISTOGRAM get", "LATENCY HISTOGRAM nosuch", "LATENCY HELP",
    "MEMORY STATS", "MEMORY DOCTOR", "MEMORY USAGE k", "MEMORY USAGE none", "MEMORY PURGE",
    "MEMORY HELP", "OBJECT HELP", "INFO", "INFO all", "INFO nosuch", "INFO server clients",
    "PUBSUB CHANNELS", "PUBSUB NUMSUB a", "PUBSUB NUMPAT", "PUBSUB SHARDNUMSUB a", "PUBSUB HELP",
    "CLIENT TRACKING on", "CLIENT TRACKINGINFO", "CLIENT GETREDIR", "CLIENT TRACKING off",
    "COMMAND INFO publish subscribe", "UNSUBSCRIBE", "PUNSUBSCRIBE x",
    "SADD s a b c d", "SPOP s", "SPOP s 0", "SPOP s 2", "SPOP s 9", "SPOP s", "SPOP s 1", "SPOP s -1", "SPOP s 1 2",
    "XADD x * f v", "XADD x 99-* f v", "XGROUP CREATE x g 0", "XREADGROUP GROUP g c STREAMS x >", "XINFO CONSUMERS x g",
    "XINFO STREAM x FULL", "XINFO HELP", "XGROUP HELP", "XGROUP NOSUCH x", "COMMAND INFO xread xreadgroup xgroup",
    "RPUSH {t}q a b c d e f", "BLPOP {t}none {t}q 0", "BRPOP {t}q 0", "BLMOVE {t}q {t}p LEFT RIGHT 0",
    "BRPOPLPUSH {t}q {t}p 0", "BLMPOP 0 2 {t}none {t}q LEFT COUNT 2", "ZADD {t}z 1 a 2 b 3 c 4 d",
    "BZPOPMIN {t}none {t}z 0", "BZPOPMAX {t}z 0", "BZMPOP 0 1 {t}z MIN COUNT 2", "BLPOP {t}none 0.001",
    "BLMOVE {t}none {t}p LEFT LEFT 0.001", "BZPOPMIN {t}none 0.001", "XREAD BLOCK 1 STREAMS x $", "BLPOP k 0",
    "BLPOP {t}q -1", "BLPOP {t}q soon", "BLMPOP 0 0 {t}q LEFT", "BLMOVE {t}q {t}p UP UP 0", "MULTI", "BLPOP {t}none 0",
    "BLMOVE {t}none {t}p LEFT LEFT 0", "BZMPOP 0 1 {t}none MIN", "EXEC",
    "COMMAND INFO blpop blmove blmpop bzpopmin bzmpop", "CLIENT PAUSE 1", "CLIENT PAUSE x", "CLIENT UNPAUSE",
    "ROLE", "TIME", "DBSIZE", "LOLWUT", "LOLWUT VERSION 5", "PING", "PING hello", "ECHO hello",
    "WAIT 0 1", "WAIT 0 -1", "SELECT 0", "SELECT 9", "SELECT x", "FUNCTION FLUSH",
    "HELLO", "HELLO 3", "HELLO 2", "HELLO 9", "AUTH x", "AUTH a b", "RESET",
    "MULTI", "GET k", "EXEC", "EXEC", "DISCARD", "WATCH k", "MULTI", "MULTI", "PING", "EXEC",
    "MULTI", "TIME", "DISCARD",
]

# Applications recognize a command that the server lacks by the text of the error, so these replies
# must be equal to the byte.
UNKNOWN = [
    "NOSUCH", "NoSuch a b", "nosuch " + "long" * 50, "NOSUCH " + "arg " * 50, "CLIENT NoSuch", "CLIENT NOSUCH a",
    "OBJECT NOSUCH k", "CONFIG NOSUCH",
]


class Node:
    """A parsed reply: its type, and its elements or its text."""

    def __init__(self, kind, items=(), text=b""):
        self.kind, self.items, self.text = kind, items, text


def read(raw):
    node, rest = _read(raw)
    assert not rest, rest
    return node


def _read(raw):
    line, rest = raw.split(b"\r\n", 1)
    kind, text = line[:1], line[1:]
    if kind in b"$=" and text != b"-1":
        size = int(text)
        return Node(kind, text=rest[:size]), rest[size + 2:]
    if kind in AGGREGATES and text != b"-1":
        items = []
        for _ in range(AGGREGATES[kind] * int(text)):
            item, rest = _read(rest)
            items.append(item)
        return Node(kind, items), rest
    return Node(b"null" if text == b"-1" and kind in b"$*" else kind, text=text), rest


def differences(there, here, path):
    """Returns a line of text for each place where the types of two replies differ."""
    if there.kind != here.kind:
        return [f"{path}: Redis {there.kind.decode()}, Holdfast {here.kind.decode()}"]
    if there.kind == b"-":
        one, other = (node.text.split(b" ")[0].decode() for node in (there, here))
        return [] if one == other else [f"{path}: Redis -{one}, Holdfast -{other}"]
    if _is_map(there) and _is_map(here):
        mine = dict(_pairs(here))
        pairs = [(name, value, mine[name]) for name, value in _pairs(there) if name in mine]
    else:
        pairs = [(i, *both) for i, both in enumerate(zip(there.items, here.items))]
    return [line for name, one, other in pairs for line in differences(one, other, f"{path}/{name}")]


def _is_map(node):
    """Whether the reply is a map. In RESP2, that is an array of alternating names and values."""
    names = node.items[::2]
    return len(node.items) % 2 == 0 and all(name.kind == b"$" for name in names) and node.kind in b"%*"


def _pairs(node):
    names = [item.text.decode() for item in node.items[::2]]
    return zip(names, node.items[1::2])


def compare(pair, protocol):
    """Sends QUESTIONS and UNKNOWN to both servers, and returns a line of text for each difference."""
    for server in pair:
        server.ask("FLUSHALL")
        server.ask("SELECT", "0")
        server.ask("SET", "k", "v")
    found = []
    for question in QUESTIONS:
        there, here = (read(server.ask(*question.split())) for server in pair)
        found += differences(there, here, f"RESP{protocol} {question}")
        if question in ("RESET", "HELLO 3", "HELLO 2"):
            for server in pair:
                server.ask("HELLO", str(protocol))
    for command in UNKNOWN:
        there, here = (server.ask(*command.split()) for server in pair)
        if there != here:
            found.append(f"RESP{protocol} {command}: Redis {there!r}, Holdfast {here!r}")
    return found
