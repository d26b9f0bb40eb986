"""Steps shared by the tests of S3 buckets."""

import json
import os
import re

from backup.commands import endpoints
from harness import wait_until

BACKUP = "s3://saved/daily/mön day+1.backup"
ARCHIVE = "s3://saved/the archive"
HEAD = "the archive/archive"


def fill(shape, keys=100, size=1000):
    client = shape.connect()
    for first in range(0, keys, 100):
        client.must_all([["SET", f"key{n}", os.urandom(size)] for n in range(first, min(keys, first + 100))])


def archive_status(shape):
    return {node.info("persistence")["archive_status"] for node in shape.nodes}


class Archive:
    def __init__(self, tool, shape, url=ARCHIVE):
        self.tool, self.shape, self.url = tool, shape, url

    def follow(self, *options):
        self.archiver = self.tool.cleanup.enter_context(
            self.tool.program.start("backup", "--follow", self.url, endpoints(self.shape), *options))
        return self.archiver

    def begin(self, *options):
        self.follow(*options)
        self.catch_up()
        return self.archiver

    def write(self, key):
        """Sets a new key, waits until the archive has it, and returns the --until for the state before it."""
        def moments():
            assert self.archiver.is_running(), self.archiver.log()
            found = self.tool.run("log", self.url, "--key", key, code=None).stdout.decode()
            return re.findall(r"--until (\S+) --id", found)

        self.shape.connect().must("SET", key, 1)
        return wait_until("the write in the archive", moments)[0]

    def catch_up(self):
        """Waits until the archive has reached the current time of every shard, and returns the report of `verify`."""
        times = [cluster.leader().connect().must("TIME") for cluster in self.shape.clusters]
        now_ms = max(int(seconds) * 1000 + int(micros) // 1000 for seconds, micros in times) + 1

        def report():
            assert self.archiver.is_running(), self.archiver.log()
            found = json.loads(self.tool.run("verify", self.url, "--json", code=None).stdout or "null")
            return found and found["ranges"][-1]["to_ms"] > now_ms and found

        return wait_until("the archive has the present", report)

    def moment_before(self, command):
        self.catch_up()
        found = self.tool.run("log", self.url, "--command", command).stdout.decode()
        return re.findall(r"--until (\S+) --id", found)[-1]

    def keys_at(self, *options, place=None):
        self.tool.run("backup", "s3://saved/moment", "--force", "--data", place or self.url, *options)
        return self.tool.keys_in(None, "s3://saved/moment")
