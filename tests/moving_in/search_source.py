"""A mock of Redis with its search module, for which Debian and conda-forge have no package."""

import contextlib
import socketserver
import threading

from harness import HOST, Error, free_port
from moving_in.formats import encoded, module_id, snapshot, string

HISTORY = "5" * 40


def description(name, *attributes, rule="key_type HASH default_score 1", prefixes=("",), stop_words=None):
    """Returns a reply to FT.INFO. An attribute has its identifier, name, type and options, between single blanks."""
    rows = [["identifier", identifier, "attribute", alias, "type", *rest]
            for identifier, alias, *rest in (attribute.split(" ") for attribute in attributes)]
    return ["index_name", name, "index_options", [], "index_definition", [*rule.split(), "prefixes", list(prefixes)],
            "attributes", rows, "num_docs", 0, *([] if stop_words is None else ["stopwords_list", stop_words])]


def in_protocol(reply):
    if isinstance(reply, Error):
        return f"-{reply}\r\n".encode()
    if isinstance(reply, int):
        return b":%d\r\n" % reply
    if isinstance(reply, list):
        return b"*%d\r\n" % len(reply) + b"".join(map(in_protocol, reply))
    return f"${len(reply.encode())}\r\n{reply}\r\n".encode()


class Session(socketserver.StreamRequestHandler):
    def handle(self):
        with contextlib.suppress(OSError):
            while line := self.rfile.readline():
                words = [self.rfile.read(int(self.rfile.readline()[1:]) + 2)[:-2].decode()
                         for _ in range(int(line[1:]))]
                if words[0] in self.server.refused:
                    self.wfile.write(b"-NOPERM User default has no permissions to run the 'that' command\r\n")
                elif words[0] == "PSYNC":
                    self.server.attach(self.wfile)
                elif words[:2] != ["REPLCONF", "ACK"]:
                    self.wfile.write(in_protocol(self.server.answer(*words)))


class SearchSource(socketserver.ThreadingTCPServer):
    """Has indexes and aliases, but no keys. Its replica gets the commands of replicate()."""

    daemon_threads = allow_reuse_address = True

    def __init__(self, indexes, aliases):
        super().__init__((HOST, free_port()), Session)
        self.url = f"redis://{HOST}:{self.server_address[1]}"
        self.indexes = {index[1]: index for index in indexes}
        self.aliases = dict(aliases)
        self.refused = set()
        self.replica = None
        self.offset = 0
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def answer(self, command, *arguments):
        if command == "FT.INFO":
            return self.indexes.get(self.aliases.get(arguments[0], arguments[0]), Error("Unknown index name"))
        info = ["redis_version:8.0.2", "redis_mode:standalone", "cluster_enabled:0", "role:master",
                f"master_replid:{HISTORY}", f"master_repl_offset:{self.offset}", "# Keyspace", ""]
        replies = {"FT._LIST": list(self.indexes), "INFO": "\r\n".join(info), "PING": "PONG", "SELECT": "OK",
                   "REPLCONF": "OK", "SCAN": ["0", []], "DBSIZE": 0}
        return replies.get(command, Error(f"ERR unknown command '{command}'"))

    def attach(self, replica):
        names = [*self.indexes, *self.aliases, "a field"] if self.indexes else []
        content = snapshot(b"\xfa", string(b"redis-ver"), string(b"8.0.2"), b"\xf7", module_id("ft_index0"),
                           bytes([2, 1, 2, len(self.indexes)]),
                           *(b"\5" + string(name.encode() + b"\0") for name in names), b"\0")
        self.replica = replica
        replica.write(f"+FULLRESYNC {HISTORY} {self.offset}\r\n${len(content)}\r\n".encode() + content)

    def replicate(self, *commands):
        self.offset += self.replica.write(encoded(*commands))
