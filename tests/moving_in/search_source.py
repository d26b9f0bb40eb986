"""A mock of Redis or Valkey with a search module. Neither Debian nor conda-forge packages the real modules."""

import contextlib
import socketserver
import threading

from harness import HOST, Error, free_port
from moving_in.formats import encoded, snapshot, string
from moving_in.module_formats import module_data

HISTORY = "5" * 40
REDIS_8 = ["redis_version:8.0.2"]
REDIS_STACK_6_2 = ["redis_version:6.2.6", "module:name=search,ver=20416,api=1", "module:name=bf,ver=20218,api=1"]
VALKEY = ["redis_version:7.2.4", "valkey_version:9.1.0", "module:name=search,ver=66049,api=1"]


def description(name, *attributes, rule="key_type HASH default_score 1", prefixes=("",), stop_words=None, options=()):
    """Returns a reply to FT.INFO. Each attribute is a string: identifier, name, type and options, space-separated."""
    rows = [["identifier", identifier, "attribute", alias, "type", *rest]
            for identifier, alias, *rest in (attribute.split(" ") for attribute in attributes)]
    return ["index_name", name, "index_options", list(options),
            "index_definition", [*rule.split(), "prefixes", list(prefixes)], "attributes", rows, "num_docs", 0,
            *([] if stop_words is None else ["stopwords_list", stop_words])]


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
        database = 0
        with contextlib.suppress(OSError):
            while line := self.rfile.readline():
                words = [self.rfile.read(int(self.rfile.readline()[1:]) + 2)[:-2].decode()
                         for _ in range(int(line[1:]))]
                database = int(words[1]) if words[0] == "SELECT" else database
                if words[0] in self.server.refused:
                    self.wfile.write(b"-NOPERM User default has no permissions to run the 'that' command\r\n")
                elif words[0] == "PSYNC":
                    self.server.attach(self.wfile)
                elif words[:2] != ["REPLCONF", "ACK"]:
                    self.wfile.write(in_protocol(self.server.answer(database, *words)))


class SearchSource(socketserver.ThreadingTCPServer):
    """A fake server with search indexes and aliases, but no keys. replicate() sends commands to its replica.

    `product` has the INFO lines that identify the server as Redis or Valkey. `database` is the database that contains
    all indexes. It matters only for Valkey, because Redis does not keep indexes per database.
    """

    daemon_threads = allow_reuse_address = True

    def __init__(self, indexes, aliases, product=REDIS_8, database=0):
        super().__init__((HOST, free_port()), Session)
        self.url = f"redis://{HOST}:{self.server_address[1]}"
        self.indexes = {index[1]: index for index in indexes}
        self.aliases = dict(aliases)
        self.product, self.database = product, database
        # The fields of the RediSearch record in the snapshot. If None, a stub with the index and alias names is sent.
        self.record = None
        self.settings, self.modules = {}, []
        self.refused = set()
        self.replica = None
        self.offset = 0
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def answer(self, database, command, *arguments):
        indexes = self.indexes if self.product != VALKEY or database == self.database else {}
        if command == "FT.INFO":
            return indexes.get(self.aliases.get(arguments[0], arguments[0]), Error("Unknown index name"))
        if command == "CONFIG" and self.settings:
            return [word for pair in self.settings.items() if pair[0] == arguments[1] for word in pair]
        info = [*self.product, "redis_mode:standalone", "cluster_enabled:0", "role:master",
                f"master_replid:{HISTORY}", f"master_repl_offset:{self.offset}", "# Keyspace", ""]
        replies = {"FT._LIST": list(indexes), "INFO": "\r\n".join(info), "PING": "PONG", "SELECT": "OK",
                   "REPLCONF": "OK", "SCAN": ["0", []], "DBSIZE": 0, "MODULE": self.modules}
        return replies.get(command, Error(f"ERR unknown command '{command}'"))

    def attach(self, replica):
        names = [*self.indexes, *self.aliases, "a field"] if self.indexes else []
        fields = self.record or [name.encode() + b"\0" for name in names]
        record = module_data("ft_index0", 0, 1, len(self.indexes), *fields)
        if self.product == VALKEY:
            record = module_data("Vk-Search", 1, 2, 66049, 1, b"the indexes in a form of its own")
        content = snapshot(b"\xfa", string(b"redis-ver"), string(b"8.0.2"), b"\xf7", record)
        self.replica = replica
        replica.write(f"+FULLRESYNC {HISTORY} {self.offset}\r\n${len(content)}\r\n".encode() + content)

    def replicate(self, *commands):
        self.offset += self.replica.write(encoded(*commands))
