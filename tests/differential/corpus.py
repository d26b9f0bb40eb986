"""Sends random commands through two nodes, and compares what both have executed.

Each command is a transaction in a session, so its replies are part of the replicated state. A client
that repeats the request gets the reply that the asked node has recorded. So each node shows what
its own version of Holdfast has answered, to reads as well.
"""

import random
import re

from differential import commands, newer
from harness import wait_until
from harness.wire import Connection, parse

BATCH = 50
IN_A_SCRIPT = [b"EVAL", b"return redis.pcall(unpack(ARGV))", b"0"]


def status(connection, *options):
    """Returns the reply to RAFT STATUS as a dictionary."""
    fields = parse(connection.ask("RAFT", "STATUS", *options))
    return {name.decode(): value for name, value in zip(fields[::2], fields[1::2])}


def state(connection):
    """Returns the applied index, and the digest of the state after that entry."""
    now = status(connection, "DIGEST")
    return now["applied_index"], now["digest"]


def known_names(connection):
    """Returns the names of the data commands that the node knows. SELECT is none: it is not in the log."""
    names = sorted(set(commands.GENERATORS) - {"select"})
    infos = parse(connection.ask("COMMAND", "INFO", *names))
    return [name for name, info in zip(names, infos) if info]


def random_batch(dice, names):
    """Returns commands of all types, of one type, or with newer options. Some of them are called by a script."""
    if dice.random() < 0.2:
        generators, frequent = dice.choice(newer.GROUPS)
        some = [*generators, *frequent]
    else:
        generators, some = commands.GENERATORS, commands.names_for_batch(dice, names)
    batch = [commands.random_command(dice, some, generators) for _ in range(BATCH)]
    return [IN_A_SCRIPT + command if dice.random() < 0.2 else command for command in batch]


def with_plain_doubles(reply):
    """A double is recorded as a number. Its text is made by the node that sends it, and is no part of the rules."""
    return re.sub(rb"(?m)^,([-+.e0-9]+)\r$", lambda found: b",%r\r" % float(found[1]), reply)


def transactions(session, first_request, batch):
    """Returns the requests for a batch. The reply to each transaction is kept until the next one."""
    for request, command in enumerate(batch, first_request):
        yield [b"MULTI"]
        yield command
        yield [b"ONCE", session, b"%d" % request, b"ACK", b"%d" % first_request, b"EXEC"]


def first_difference(ports, count, seed, rewrite=list):
    """Returns a description of the first command that the two nodes execute differently, or None."""
    dice = random.Random(seed)
    with Connection(ports[0]) as one, Connection(ports[1]) as other:
        for node in (one, other):
            status(node)  # from now on, the node keeps the connection even while it has no leader
        names = sorted(set(known_names(one)) & set(known_names(other)))
        for node in (one, other):
            node.ask("HELLO", "3")
        session = b"%d" % parse(one.ask("SESSION", "OPEN"))
        for first_request in range(1, count, BATCH):
            batch = [rewrite(command) for command in random_batch(dice, names)]
            requests = list(transactions(session, first_request, batch))
            answers = [node.ask_all(requests)[2::3] for node in (one, other)]
            for command, *replies in zip(batch, *answers):
                # A node may refuse a command before it enters the log. It is not executed then.
                is_refused = any(reply.startswith(b"-EXECABORT ") for reply in replies)
                if len(set(map(with_plain_doubles, replies))) > 1 and not is_refused:
                    return f"{command}: {replies[0][:400]!r} and {replies[1][:400]!r}"
            states = []

            def at_the_same_entry():
                states[:] = [state(one), state(other)]
                return states[0][0] == states[1][0]

            wait_until("both nodes have applied the same entries", at_the_same_entry)
            if states[0] != states[1]:
                return f"the states differ after these commands: {batch}"
    return None
