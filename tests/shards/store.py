"""Starts the shards of a store on the loopback interface."""

import contextlib
import logging
import subprocess

import redis

from cluster import HOST, Cluster, ask, free_ports

binary = ""  # the program that runs the tests sets it
logging.getLogger("redis.cluster").disabled = True  # it reports each redirect


def run(*arguments, stdin=None):
    return subprocess.run([binary, *map(str, arguments)], input=stdin, capture_output=True, encoding="latin-1",
                          timeout=300)


def succeeded(done):
    assert done.returncode == 0, done
    return done.stdout


class Shard(Cluster):
    """With one node, the leader never changes."""

    def __init__(self, number, nodes=1, options=()):
        super().__init__(binary, nodes, (f"--shard={number}", *options))
        self.number = number
        self.shard_ports = dict(zip(self.ports, free_ports(nodes)))
        self.http_ports = dict(zip(self.ports, free_ports(nodes)))

    def start(self, node, *options):
        super().start(node, f"--shard-listen={HOST}:{self.shard_ports[node]}",
                      f"--http-listen={HOST}:{self.http_ports[node]}", *options)

    def find_leader(self):
        """A shard may own no key that could be read."""
        for node in self.processes:
            with contextlib.suppress(OSError):
                if b"raft_role:leader" in ask(self.ports[node], "INFO", "raft"):
                    return node
        return None

    def address(self):
        return f"{HOST}:{self.ports[min(self.processes or self.ports)]}"

    def plain(self, **options):
        """A client without cluster mode, at --listen."""
        return redis.Redis(HOST, self.ports[min(self.processes)], decode_responses=True, **options)

    def direct(self, **options):
        """The same at the leader's shard port."""
        return redis.Redis(HOST, self.shard_ports[self.leader()], decode_responses=True, **options)


class Store(contextlib.ExitStack):
    def __init__(self, shards=3, nodes=1, options=(), restore=None):
        """`restore` are the arguments of `holdfast restore` from which the folders are made."""
        super().__init__()
        self.shards = {number: Shard(number, nodes, options) for number in range(1, shards + 1)}
        self.restore = restore

    def __getitem__(self, number):
        return self.shards[number]

    def __enter__(self):
        with contextlib.ExitStack() as cleanup:
            cleanup.push(self)
            for number, shard in self.shards.items():
                for node in shard.ports if self.restore else ():
                    succeeded(run("restore", *self.restore, "--shard", number, "--id", node,
                                  "--data", f"{shard.folder}/node-{node}"))
                self.enter_context(shard)
            cleanup.pop_all()
        return self

    def join(self):
        for shard in list(self.shards.values())[1:]:
            self.must("shard", "add", shard.address())
        return self

    def tool(self, *arguments, at=1, stdin=None):
        return run(*arguments, "--endpoints", self[at].address(), stdin=stdin)

    def must(self, *arguments, **options):
        return succeeded(self.tool(*arguments, **options))

    def client(self, at=1, **options):
        client = redis.RedisCluster(HOST, self[at].ports[min(self[at].processes)], decode_responses=True, **options)
        self.callback(client.close)
        return client

    def key_of(self, number, prefix="k"):
        """Returns a key that this shard owns."""
        port = self[number].shard_ports[self[number].leader()]
        keys = (f"{prefix}{n}" for n in range(1000))
        return next(key for key in keys if not ask(port, "EXISTS", key).startswith(b"-"))

    def contents(self):
        """Returns the strings of database 0, which each shard is asked for."""
        found = {}
        for shard in self.shards.values():
            client = shard.direct()
            keys = client.keys()
            pipeline = client.pipeline(transaction=False)
            for key in keys:
                assert key not in found, f"two shards have {key}"
                pipeline.get(key)
            found.update(zip(keys, pipeline.execute()))
        return found
