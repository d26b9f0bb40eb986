"""Starts the servers that Holdfast is compared with, and decides whose reply is right."""

import contextlib

from differential import differences
from harness import Redis
from harness.wire import Connection, parse

# The names of the reference servers. OLD is Redis 7.0 on Debian 12 and Redis 8.0 on Debian 13. In both cases, it is
# sent only the commands that 7.0 has.
OLD, REDIS, VALKEY = "Debian's Redis", "Redis 8", "Valkey 9"
# In Redis 7.0, a bug makes SORT fail if an earlier command had an out-of-range number. Sending this command before each
# SORT avoids the bug.
BEFORE_SORT = [b"GEORADIUS_RO", b"none", b"0", b"0", b"1", b"m"]


@contextlib.contextmanager
def reference_server(program, options):
    """Runs redis-server or valkey-server, and yields a connection to it."""
    # Turn off compression, so that DUMP of a string returns the same bytes on all servers.
    with Redis("--rdbcompression", "no", *options, program=program) as server, Connection(server.port) as connection:
        yield connection


def is_right(args, replies, holdfast, with_old):
    """Tells whether Holdfast's reply `holdfast` is right. `replies` maps each reference server's name to its reply.

    `with_old` lists the intended differences from the server OLD.
    If Redis 8 and Valkey 9 agree, Holdfast must match them. Otherwise it may match any server.
    """
    newer = [reply for name, reply in replies.items() if name != OLD]
    if any(differences.is_meant(args, reply, holdfast) for reply in newer):
        return True
    if len(newer) == 2 and newer[0] == newer[1]:
        return False
    if OLD not in replies:
        # OLD is left out for commands that are newer than Redis 7.0. The other servers word the errors of those
        # commands differently, so if one of them replies with ERR, Holdfast may use any text after ERR.
        return holdfast.startswith(b"-ERR ") and any(reply.startswith(b"-ERR ") for reply in newer)
    return differences.is_meant(args, replies[OLD], holdfast, with_old)


class Panel:
    """Holdfast and the reference servers with which its replies are compared."""

    def __init__(self, references, holdfast, placement, await_move):
        self.references = references
        self.holdfast = holdfast
        self.placement = placement
        self.await_move = await_move
        self.servers = [*references.values(), holdfast]
        self.only_reading = set(parse(holdfast.ask("COMMAND", "LIST", "FILTERBY", "ACLCAT", "read")))
        self.only_reading |= {b"xinfo", b"object", b"memory"}
        self.has_same_data = True
        self.has_7_0 = OLD in references and b"redis_version:7.0." in references[OLD].ask("INFO", "server")
        self.with_old = differences.WITH_OLD_REDIS if self.has_7_0 else differences.WITH_REDIS_8_0

    def only(self, names):
        """Returns a Panel with only the reference servers in `names`. Names of absent servers are ignored."""
        some = {name: server for name, server in self.references.items() if name in names}
        return Panel(some, self.holdfast, self.placement, self.await_move)

    def reset(self):
        for server in self.servers:
            server.ask("FLUSHALL")
            server.ask("SCRIPT", "FLUSH")
            server.ask("FUNCTION", "FLUSH")
            server.ask("SELECT", str(self.placement.database))
        self.has_same_data = True

    def first_difference(self, batch):
        """Sends `batch` to all servers. Returns the index of the first wrongly answered command, and its replies.

        Returns None if no reply is wrong. If the servers disagree about a write, their data diverges. The rest of the
        batch is then not compared, and has_same_data is false until the next reset().

        A command that Holdfast rightly rejects because of sharding is not sent to the reference servers. If it has
        changed Holdfast's data nevertheless, later replies will differ.
        """
        redis = self.servers[0]
        executed = [(at, args, reply) for at, (args, reply) in enumerate(zip(batch, self.holdfast.ask_all(batch)))
                    if not self.placement.is_rightly_refused(args, reply, redis)]
        sent = [args for _, command, _ in executed
                for args in ([BEFORE_SORT, command] if command[0].lower().startswith(b"sort") else [command])]
        answers = [[reply for args, reply in zip(sent, server.ask_all(sent)) if args is not BEFORE_SORT]
                   for server in self.references.values()]
        for (at, args, holdfast), *others in zip(executed, *answers):
            if all(differences.is_meant(args, reply, holdfast, self.placement.differences) for reply in others):
                continue
            replies = dict(zip(self.references, others))
            if not is_right(args, replies, holdfast, self.with_old):
                return at, {**replies, "Holdfast": holdfast}
            if args[0].lower() not in self.only_reading and not all(
                    differences.has_same_effect(args, reply, holdfast) for reply in others):
                self.has_same_data = False
                break
        return None
