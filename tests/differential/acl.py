"""Compares the categories of all commands, and what a user with random rights may do."""

import random

from harness.wire import parse

RULES = [
    "on", "off", "nopass", "resetpass", ">one", ">two", "<one", "<two",
    "#2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b", "#2bb8", "!2bb8",
    "~a", "~b*", "~*", "%R~a", "%W~a", "%RW~b", "%r~c*", "%X~a", "%~a", "allkeys", "resetkeys",
    "&news", "&n*", "&*", "allchannels", "resetchannels",
    "+@all", "-@all", "allcommands", "nocommands", "+@read", "-@read", "+@write", "-@write",
    "+@string", "-@string", "-@dangerous", "+@admin", "+@fast", "-@slow", "+@connection",
    "-@keyspace", "+@pubsub", "+@transaction", "+@scripting", "-@scripting", "+@nosuch",
    "+@list", "-@list", "+@hash", "+@set", "-@set", "+@sortedset", "-@sortedset", "+@stream", "-@stream", "+@geo",
    "+@hyperloglog", "+@bitmap", "+@blocking", "-@blocking",
    "+get", "-get", "+GET", "+set", "-set", "+mget", "+copy", "-del", "+publish", "+subscribe",
    "+sort", "-zadd", "+xgroup", "-xgroup|create", "+xinfo|stream", "+function|list", "-function", "+script|load",
    "+config", "-config", "+config|get", "-config|set", "+config|nosuch", "+client|id", "-client",
    "+config|get|save", "+select|0", "-select|0", "+select", "-select", "+select|", "+nosuch", "nosuch",
    "(+get ~a)", "(+@all ~b* &news)", "(%R~c +@read +@write)", "( -@all )", "(on)", "(+nosuch)", "(+get", ")",
    "clearselectors", "reset",
]
COMMANDS = [
    "GET a", "GET b1", "GET c", "SET a 1", "SET b 1 GET", "MGET a b c", "COPY a b", "COPY b a", "DEL a c",
    "EXISTS a", "STRLEN b", "TYPE c", "INCR a", "APPEND a x", "GETDEL b", "BITFIELD a GET u8 0",
    "BITFIELD a SET u8 0 1", "BITOP NOT a b", "OBJECT ENCODING a", "MEMORY USAGE b", "RENAME a b",
    "DBSIZE", "KEYS *", "FLUSHALL", "SWAPDB 0 1", "SCAN 0", "INFO", "ROLE", "TIME", "PING", "MULTI", "WATCH a",
    "CONFIG GET save", "CONFIG SET save x", "CLIENT ID", "CLIENT LIST", "SELECT 0", "SELECT 1",
    "PUBLISH news x", "PUBLISH other x", "SPUBLISH news x", "SUBSCRIBE news other", "PSUBSCRIBE n*", "PSUBSCRIBE news",
    "LPUSH a 1", "LRANGE b 0 1", "LMOVE a b LEFT LEFT", "BLPOP a c 0", "LMPOP 2 a b LEFT", "LINSERT c BEFORE 1 2",
    "HSET a f v", "HGETALL b", "HINCRBY a f 1", "HRANDFIELD c", "HSCAN a 0", "SADD a 1", "SINTERCARD 2 a b",
    "SUNIONSTORE a b c", "SMOVE a b 1", "SPOP b", "SRANDMEMBER a", "ZADD a 1 m", "ZUNIONSTORE a 2 b c",
    "ZRANGESTORE a b 0 1", "ZDIFF 2 a c", "BZMPOP 0 2 a b MIN", "ZPOPMIN b", "ZRANGE a 0 1", "SORT a",
    "SORT a STORE b", "SORT_RO b", "GEOADD a 1 1 m", "GEOSEARCH b FROMMEMBER m BYRADIUS 1 m",
    "GEOSEARCHSTORE a b FROMMEMBER m BYRADIUS 1 m", "GEORADIUS a 1 1 1 m", "GEORADIUS a 1 1 1 m STORE b",
    "GEORADIUS_RO b 1 1 1 m", "GEORADIUSBYMEMBER a m 1 m STOREDIST c", "PFADD a 1", "PFCOUNT a b", "PFMERGE a b c",
    "XADD a * f v", "XREAD STREAMS a b 0 0", "XREADGROUP GROUP g c STREAMS a 0", "XGROUP CREATE a g 0",
    "XGROUP DESTROY b g", "XINFO STREAM a", "XINFO GROUPS b", "XACK a g 1", "XLEN b", "XCLAIM a g c 0 1-1",
    "EVAL x 0", "EVAL x 1 a", "EVAL_RO x 2 a c", "FCALL f 1 b x", "SCRIPT LOAD x", "SCRIPT EXISTS x",
    "FUNCTION FLUSH", "FUNCTION LIST",
    "UNSUBSCRIBE other", "AUTH x", "RESET", "ACL WHOAMI", "ACL LIST", "GET", "NOSUCH x",
]


def different_categories(pair, is_old):
    """Returns a category that has different commands of those that both servers know, as text, or None."""
    def listed(*filter):
        return [set(parse(server.ask("COMMAND", "LIST", "FILTERBY", *filter))) for server in pair]

    known = set.intersection(*listed("PATTERN", "*"))
    for category in parse(pair[0].ask("ACL", "CAT")):
        redis, holdfast = (commands & known for commands in listed("ACLCAT", category.decode()))
        if is_old and category == b"blocking":
            redis.add(b"wait")  # as in Redis 8 and Valkey 9
        if redis != holdfast:
            return f"@{category.decode()}: only Redis has {redis - holdfast}, only Holdfast {holdfast - redis}"
    return None


def worded_as_in_7_0(reply):
    """Holdfast and Redis 8.0 name the user in a refusal of ACL DRYRUN."""
    is_refusal = reply.startswith(b"$")
    return parse(reply).replace(b"User ann has", b"This user has") if is_refusal else reply


def rights(server):
    """Leaves out the rules for commands: Redis 7.0 writes other ones with the same effect."""
    fields = parse(server.ask("ACL", "GETUSER", "ann")) or []
    found = {name: value for name, value in zip(fields[::2], fields[1::2])
             if name in (b"flags", b"passwords", b"keys", b"channels")}
    # In Redis 8.0, each new user has this flag.
    return found | {b"flags": [flag for flag in found.get(b"flags", []) if flag != b"sanitize-payload"]}


def first_difference(pair, seed, rounds=400):
    """Returns the first difference as text, or None."""
    dice = random.Random(seed)
    sent = []

    def differs(*commands):
        answers = [map(worded_as_in_7_0, server.ask_all(commands)) for server in pair]
        return next((f"{' '.join(command)} after {sent[-20:]}: {replies}"
                     for command, *replies in zip(commands, *answers) if replies[0] != replies[1]), None)

    for _ in range(rounds):
        rules = dice.choices(RULES, k=dice.randint(1, 3))
        found = differs(["ACL", "SETUSER", "ann", *rules])
        sent.append(" ".join(rules))
        if not found and rights(pair[0]) != rights(pair[1]):
            found = f"ACL GETUSER after {sent[-20:]}: {[rights(server) for server in pair]}"
        found = found or differs(*(f"ACL DRYRUN ann {command}".split() for command in dice.sample(COMMANDS, 12)))
        if found:
            return found
    return None
