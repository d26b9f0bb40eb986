"""Sends the same commands to one store in different ways (alone, in MULTI, in a script…), and compares the replies."""

import itertools
import random
import re

from differential import commands, newer
from differential.arguments import Key, tagged
from harness.wire import parse

YEAR_2100 = "4102444800"
# Examples of the commands that have no random generator. A word that begins with @ is a key. No command may block.
EXAMPLES = f"""
    RPUSH @l a b c d e f; BLPOP @l 1; BRPOP @none @l 1; BLMOVE @l @m LEFT RIGHT 1; BRPOPLPUSH @l @m 1
    BLMPOP 1 1 @l LEFT COUNT 2; ZADD @z 1 a 2 b 3 c; BZPOPMIN @z 1; BZPOPMAX @z 1; BZMPOP 1 1 @z MIN
    SADD @s a; SPOP @s; SPOP @s; SADD @s a b; SPOP @s 5; SET @k v; REVISION @k; DELIFEQ @k w; DELIFEQ @k v
    HSET @h f 1 g 2; HEXPIRE @h 5000 FIELDS 2 f no; HPEXPIRE @h 5000000 FIELDS 1 g; HTTL @h FIELDS 2 f no
    HPTTL @h FIELDS 1 g; SET @k v EXAT {YEAR_2100}; TTL @k; EXPIRETIME @k
    BF.RESERVE @f 0.01 2; BF.ADD @f a; BF.MADD @f a b c; BF.INSERT @f ITEMS d; BF.CARD @f; BF.EXISTS @f a
    BF.MEXISTS @f a z; BF.INFO @f; BF.INFO @f SIZE; BF.SCANDUMP @f 0; BF.LOADCHUNK @g 1 bad; BF.ADD @k a
    JSON.SET @j $ {{"a":[1,2.5],"s":"x","t":true}}; JSON.MSET @i $ [1] @j $.n 3; JSON.GET @j; JSON.GET @j $.a .s
    JSON.MGET @j @i @none $.s; JSON.ARRAPPEND @j $.a 3; JSON.ARRINDEX @j $.a 3; JSON.ARRINSERT @j $.a 0 0
    JSON.ARRLEN @j $..*; JSON.ARRPOP @j $.a; JSON.ARRTRIM @j $.a 0 1; JSON.NUMINCRBY @j $.n 0.5
    JSON.NUMMULTBY @j .n 2; JSON.OBJKEYS @j; JSON.OBJLEN @j $; JSON.RESP @j; JSON.STRAPPEND @j $.s "y"
    JSON.STRLEN @j $.s; JSON.TOGGLE @j $.t; JSON.TYPE @j $.*; JSON.TYPE @j; JSON.MERGE @j $ {{"s":null}}
    JSON.CLEAR @j $.a; JSON.DEBUG MEMORY @j; JSON.DEL @j $.t; JSON.FORGET @j $.n; JSON.GET @k; JSON.GET @j $[
    FT.CREATE i PREFIX 1 {{t}}doc SCHEMA n NUMERIC; FT._CREATEIFNX i SCHEMA n TAG; FT.ALTER i SCHEMA ADD c TAG
    FT._ALTERIFNX i SCHEMA ADD c TAG; FT.ALIASADD a i; FT._ALIASADDIFNX a i; FT.ALIASUPDATE b i; FT._LIST
    HSET @doc1 n 1 c red; HSET @doc2 n 2 c blue; FT.SEARCH a * SORTBY n; FT.TAGVALS i c; FT._DEFINITIONS
    FT.AGGREGATE i * GROUPBY 0 REDUCE COUNT 0; FT.INFO none; FT.CURSOR READ i 1; FT.ALIASDEL a; FT._ALIASDELIFX b
    FT.DROPINDEX i; FT._DROPINDEXIFX i
    FEED CREATE @changes {{t}}fed; SET @fed v; XLEN @changes; FEED LIST; FEED DROP @changes
    FUNCTION DUMP; FUNCTION RESTORE bad; SCRIPT SHOW 0; CLUSTER COUNTKEYSINSLOT 1; CLUSTER GETKEYSINSLOT 1 1
"""
# Not tested: the commands of sessions and of `holdfast import`, which each have their own way of being executed.
LEFT_OUT = ("once", "session", "import|")

# These replies are random, or depend on the time or on earlier batches. Only their types must agree.
VARYING = {"randomkey", "srandmember", "hrandfield", "zrandmember", "ttl", "pttl", "httl", "hpttl", "expiretime",
           "pexpiretime", "revision", "xpending", "xinfo|stream", "xinfo|consumers", "feed|create", "feed|list"}
# The manual says that these commands can't be part of a transaction or of ONCE.
ONLY_ALONE = ("feed|", "ft._list", "ft._definitions", "ft.search", "ft.tagvals", "ft.aggregate", "ft.info", "ft.cursor")
# With shards, these commands can't be part of a transaction, of ONCE or of a script.
OF_ALL_SHARDS = {"keys", "scan", "dbsize", "randomkey", "flushdb", "flushall", "swapdb", "cluster|countkeysinslot",
                 "cluster|getkeysinslot"}
# These errors are worded differently inside a script (as in Redis) and inside ONCE.
MALFORMED = (b"-ERR wrong number of arguments", b"-ERR unknown subcommand", b"-ERR unknown command")


def name_of(command):
    first = command[0].lower().decode("latin-1")
    both = "|".join([first, *(word.lower().decode("latin-1") for word in command[1:2])])
    return both if first in ("cluster", "feed", "function", "memory", "object", "script", "xgroup", "xinfo") else first


def examples():
    return [[Key(word[1:]) if word.startswith(b"@") else word for word in line.split()]
            for line in re.split(rb"[;\n]", EXAMPLES.encode()) if line.strip()]


def command_named(dice, name, generators):
    while name_of(command := commands.random_command(dice, [name], generators)) != name:
        pass  # try again: the generator returned a FLUSHALL, or corrupted the command's name
    return command


def batches(seed):
    """Yields lists of commands whose keys share one slot. Each command that has a generator occurs at least once."""
    dice = random.Random(seed)
    yield [tagged(command) for command in examples()]
    with_own_keys = {name for generators, _ in commands.TYPES for name in generators}
    general = {name: commands.GENERATORS[name] for name in commands.GENERATORS.keys() - with_own_keys - {"select"}}
    for generators, frequent in [(general, ["set"]), *commands.TYPES, *newer.GROUPS]:
        names = sorted(generators) + frequent * 2
        dice.shuffle(names)
        yield [tagged(command_named(dice, name, generators)) for name in frequent * 4 + names]


def data_commands(connection):
    """Returns the flags of each command that reads or writes data."""
    rows = [row for outer in parse(connection.ask("COMMAND")) for row in outer[9] or [outer]]
    return {row[0].decode(): {flag[1:].decode() for flag in row[2]} for row in rows
            if {b"+readonly", b"+write"} & set(row[2])}


WRITE = [b"PUBLISH", b"nobody", b""]  # a harmless write: it goes through the Raft log, but changes no key
CALL = b"return redis.pcall(unpack(ARGV))"


class Forms:
    """Each method sends a command in a different form, such as inside a script, and returns the command's reply.

    in_script() and in_reading_script() fall back to alone() for a command that such a script may not call.
    """

    def __init__(self, connection):
        self.connection = connection
        self.flags = data_commands(connection)
        self.session = b"%d" % parse(connection.ask("SESSION", "OPEN"))
        self.numbers = itertools.count(1)

    def alone(self, command):
        return self.connection.ask(*command)

    def before_a_write(self, command):
        return self.connection.ask_all([command, WRITE])[0]

    def after_a_write(self, command):
        return self.connection.ask_all([WRITE, command])[1]

    def in_once(self, command):
        number = b"%d" % next(self.numbers)
        return self.connection.ask(b"ONCE", self.session, number, b"ACK", number, *command)

    def in_transaction(self, command, before=()):
        *_, queued, reply = self.connection.ask_all([[b"MULTI"], *before, command, [b"EXEC"]])
        if queued.startswith(b"-"):
            return queued
        return reply.split(b"\r\n", 1 + len(before))[-1] if reply.startswith(b"*") else reply

    def in_writing_transaction(self, command):
        return self.in_transaction(command, [WRITE])

    def in_script(self, command, runner=b"EVAL"):
        if "noscript" in self.flags.get(name_of(command), {"noscript"}):
            return self.alone(command)
        return self.connection.ask(runner, CALL, b"1", b"{t}", *command)

    def in_reading_script(self, command):
        is_read = "readonly" in self.flags.get(name_of(command), ())
        return self.in_script(command, b"EVAL_RO") if is_read else self.alone(command)


ENCLOSING_FORMS = [Forms.in_once, Forms.in_transaction, Forms.in_writing_transaction]
FORMS = [Forms.alone, Forms.before_a_write, Forms.after_a_write, *ENCLOSING_FORMS]
SCRIPT_FORMS = [Forms.in_script, Forms.in_reading_script]
# The only forms in which a node can answer a read locally, under its read lease.
READING_FORMS = [Forms.alone, Forms.in_transaction, Forms.in_reading_script]


def replies_to(batch, forms, form, has_shards):
    def must_go_alone(name):
        if has_shards and name in OF_ALL_SHARDS:
            return form in ENCLOSING_FORMS + SCRIPT_FORMS
        return name.startswith(ONLY_ALONE) and form in ENCLOSING_FORMS

    forms.connection.ask_all([["FLUSHALL"], ["FUNCTION", "FLUSH"], ["SCRIPT", "FLUSH"]])
    return [forms.alone(command) if must_go_alone(name_of(command)) else form(forms, command) for command in batch]


def as_lua_sees(reply):
    """Converts all integers in a parsed reply to floats, so that they lose the same precision as in a Lua script."""
    if isinstance(reply, list):
        return [as_lua_sees(item) for item in reply]
    return float(reply) if isinstance(reply, int) else reply


def agree(command, form, expected, found):
    if expected.startswith(b"-CROSSSLOT "):
        return found.startswith(b"-CROSSSLOT ")  # the rest of the message depends on the execution path
    if expected.startswith(MALFORMED):
        return found.startswith(b"-ERR ")
    if name_of(command) in VARYING and not expected.startswith(b"-"):
        return expected[:1] == found[:1]
    if form in SCRIPT_FORMS:
        return as_lua_sees(parse(expected)) == as_lua_sees(parse(found))
    return expected == found
