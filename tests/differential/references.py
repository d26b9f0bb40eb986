"""Starts the servers that Holdfast is compared with, and decides whose reply is right."""

import contextlib
import shutil
import subprocess
import tempfile

import cluster as holdfast_servers
import differences
from wire import Connection, parse

# Debian 12 has Redis 7.0, and Debian 13 has 8.0. Both are only asked for the commands of 7.0.
OLD, REDIS, VALKEY = "Debian's Redis", "Redis 8", "Valkey 9"
# In Redis 7.0, SORT fails if an earlier command got a number out of range, unless a command like this one follows it.
BEFORE_SORT = [b"GEORADIUS_RO", b"none", b"0", b"0", b"1", b"m"]


@contextlib.contextmanager
def reference_server(program, options):
    """Runs redis-server or valkey-server, and yields a connection to it."""
    folder = tempfile.mkdtemp(prefix="holdfast-redis-")
    [port] = holdfast_servers.free_ports(1)

    def is_up():
        try:
            return holdfast_servers.ask(port, "PING") == b"+PONG\r\n"
        except OSError:
            return False

    # Without compression, all servers return the same bytes of a string for DUMP.
    process = subprocess.Popen(
        [program, "--port", str(port), "--bind", "127.0.0.1", "--save", "", "--appendonly", "no", "--dir", folder,
         "--rdbcompression", "no", *options], stdout=subprocess.DEVNULL)
    try:
        holdfast_servers.wait_until(f"{program} serves", is_up)
        with Connection(port) as connection:
            yield connection
    finally:
        process.kill()
        process.wait()
        shutil.rmtree(folder)


@contextlib.contextmanager
def started(binary, programs, holdfast_options=(), reference_options=()):
    """Yields a Panel of new servers. `programs` maps OLD, REDIS and VALKEY, or some of them, to programs."""
    with contextlib.ExitStack() as stack:
        references = {name: stack.enter_context(reference_server(program, reference_options))
                      for name, program in programs.items()}
        node = stack.enter_context(holdfast_servers.Cluster(binary, 1, holdfast_options))
        yield Panel(references, stack.enter_context(Connection(node.ports[1])))


def is_right(args, replies, holdfast, with_old):
    """Whether Holdfast's reply is right. `replies` has those of the other servers, by their names.

    `with_old` lists the intended differences from the server OLD.
    Where Redis 8 and Valkey 9 agree, they are right. Otherwise any server is.
    """
    newer = [reply for name, reply in replies.items() if name != OLD]
    if any(differences.is_meant(args, reply, holdfast) for reply in newer):
        return True
    if len(newer) == 2 and newer[0] == newer[1]:
        return False
    if OLD not in replies:
        # Errors of the newest commands have no common texts.
        return holdfast.startswith(b"-ERR ") and any(reply.startswith(b"-ERR ") for reply in newer)
    return differences.is_meant(args, replies[OLD], holdfast, with_old)


class Panel:
    """Holdfast and the servers that judge its replies."""

    def __init__(self, references, holdfast):
        self.references = references
        self.holdfast = holdfast
        self.servers = [*references.values(), holdfast]
        self.only_reading = set(parse(holdfast.ask("COMMAND", "LIST", "FILTERBY", "ACLCAT", "read")))
        self.only_reading |= {b"xinfo", b"object", b"memory"}
        self.has_same_data = True
        self.has_7_0 = OLD in references and b"redis_version:7.0." in references[OLD].ask("INFO", "server")
        self.with_old = differences.WITH_OLD_REDIS if self.has_7_0 else differences.WITH_REDIS_8_0

    def only(self, names):
        """Returns a panel of those of the named servers that run."""
        some = {name: server for name, server in self.references.items() if name in names}
        return Panel(some, self.holdfast)

    def reset(self):
        for server in self.servers:
            server.ask("FLUSHALL")
            server.ask("SCRIPT", "FLUSH")
            server.ask("FUNCTION", "FLUSH")
            server.ask("SELECT", "0")
        self.has_same_data = True

    def first_difference(self, batch):
        """Returns the position of the first wrong reply and all replies to that command, or None.

        Servers that disagree about a write have different data afterwards. The rest of the batch is not
        compared then, and has_same_data is false until the next reset.
        """
        sent = [args for command in batch
                for args in ([BEFORE_SORT, command] if command[0].lower().startswith(b"sort") else [command])]
        answers = [[reply for args, reply in zip(sent, server.ask_all(sent)) if args is not BEFORE_SORT]
                   for server in self.servers]
        for at, (args, *others, holdfast) in enumerate(zip(batch, *answers)):
            if all(reply == holdfast for reply in others):
                continue
            replies = dict(zip(self.references, others))
            if not is_right(args, replies, holdfast, self.with_old):
                return at, {**replies, "Holdfast": holdfast}
            if args[0].lower() not in self.only_reading and not all(
                    differences.has_same_effect(args, reply, holdfast) for reply in others):
                self.has_same_data = False
                break
        return None
