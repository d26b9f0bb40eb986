"""Helpers that run `holdfast backup`, `verify` and `restore` on stores with or without shards."""

import json
import shlex

from harness import Shape


def endpoints(shape):
    return "--endpoints=" + shape.tool.variables["HOLDFAST_ENDPOINTS"]


def shard_option(shape, cluster=None):
    """Returns the --shard flag of `restore` for `cluster` (default: `shape.cluster`), or no flag without shards."""
    return [f"--shard={shape.clusters.index(cluster or shape.cluster) + 1}"] if shape.has_shards else []


def do(client, *commands):
    """Runs the commands, whose arguments are quoted as in a shell, and returns the last reply."""
    return [client.must(*shlex.split(command)) for command in commands][-1]


def kill(shape):
    for node in shape.nodes:
        node.kill()


def says(done, *texts):
    """Tells whether a result of Commands.run() has all these texts, in either of its outputs."""
    return all(text in done.stdout.decode(errors="replace") + done.stderr for text in texts)


def reports_in(output):
    """Parses the output of `holdfast verify --json`, and returns a list with one report per cluster."""
    report = json.loads(output)
    return report.get("shards", [report])


class Commands:
    def __init__(self, program, cleanup):
        self.program = program
        self.cleanup = cleanup

    def run(self, *words, code=0, env=None, **options):
        """Runs `holdfast`, and asserts that it exits with `code`, unless `code` is None.

        Returns the CompletedProcess. stdin and stdout are bytes, but stderr is decoded to text.
        """
        done = self.program.having(**env or {}).run(*words, binary=True, **options)
        done.stderr = done.stderr.decode()
        assert code in (None, done.returncode), f"{words}: exit code {done.returncode}: {done.stderr}"
        return done

    def keys_in(self, backup, name="-"):
        """Runs `verify` on the bytes `backup`, or on the file `name`, and returns the number of keys."""
        return sum(report["keys"] for report in reports_in(self.run("verify", name, "--json", input=backup).stdout))

    def restored(self, like, *words, nodes=None, **options):
        """Creates a store with `holdfast restore WORDS`, and starts it. The Shape `like` gives the topology.

        `nodes` overrides the number of nodes. With shards, only the last shard gets that many nodes.
        """
        nodes = nodes or len(like.cluster)
        name = like.name if like.has_shards else {1: "single", 3: "follower"}[nodes]
        shape = Shape(name, self.program, sizes=(1, 1, nodes))
        self.cleanup.push(shape)
        for cluster in shape.clusters:
            for node in cluster:
                self.run("restore", *words, *shard_option(shape, cluster), "--id", node.id, "--data", node.data,
                         **options)
        shape.start()
        return shape
