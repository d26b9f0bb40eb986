"""Clients for the failover tests: a wrapper for Clerk (the exactly-once C++ client), and background writers."""

import contextlib
import functools
import subprocess
import time

from failover.steps import built_beside
from harness import Error, Process, repeating, wait_until

PIPELINE_DEPTH = 8


class Clerk(Process):
    """Drives the C++ client through clerk_driver.cpp, which documents the available calls.

    It connects to `nodes` if any are given, and otherwise to `store`, which is a Shape or a Cluster.
    """

    def __init__(self, store, *nodes):
        driver = built_beside(store.tool, "tests/clerk_driver")
        endpoints = [node.address for node in nodes] or driver.variables["HOLDFAST_ENDPOINTS"].split(",")
        super().__init__([driver, *endpoints], env=driver.environment(), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                         text=True)

    def __exit__(self, *_):
        with self.popen:  # closes the pipes
            self.kill()

    def do(self, *words):
        """Makes one call, and returns its result as a string, None or an Error."""
        print(*words, file=self.popen.stdin, flush=True)
        line = self.popen.stdout.readline()
        assert line, f"{self} has ended: {self.log()}"
        return {"+": str, "-": Error, "_": lambda _: None}[line[0]](line[1:-1])

    def must(self, *words):
        reply = self.do(*words)
        assert not isinstance(reply, Error), f"{words}: {reply}"
        return reply


class Appends(contextlib.ExitStack):
    """Clients that append "0;", "1;" and so on to keys of their own, during a `with` block.

    When the block ends, each key must have exactly the appends that were acknowledged, once and in order.
    """

    def __init__(self, store, keys):
        super().__init__()
        self._store = store
        self.times = []  # the time of each acknowledgement
        self._counts = dict.fromkeys(keys, 0)
        self._has_failed = False
        self.push(self._check)

    def go_on(self, count):
        """Waits for `count` more acknowledged appends."""
        wanted = len(self.times) + count
        wait_until("more appends", lambda: self._has_failed or len(self.times) >= wanted)
        assert not self._has_failed, "a client has failed"

    def _repeat(self, step):
        def watched():
            try:
                step()
            except BaseException:
                self._has_failed = True
                raise

        self.enter_context(repeating(watched))

    def _acknowledge(self, key):
        self._counts[key] += 1
        self.times.append(time.monotonic())

    def _check(self, failure, *_):
        if failure:
            return
        with Clerk(self._store) as clerk:
            for key, count in self._counts.items():
                assert (clerk.must("get", key) or "") == "".join(f"{number};" for number in range(count)), key


class Appenders(Appends):
    """Appends through Clerks, which retry each request until they get its reply."""

    def __init__(self, store, *nodes, count=4):
        super().__init__(store, [f"appender{number}" for number in range(count)])
        for key in self._counts:
            self._repeat(functools.partial(self._append, self.enter_context(Clerk(store, *nodes)), key))

    def _append(self, clerk, key):
        clerk.must("append", key, f"{self._counts[key]};")
        self._acknowledge(key)


class Pipeliners(Appends):
    """Appends in pipelines over plain connections, without retries. An error or a lost connection fails the test."""

    def __init__(self, store, nodes, count, name="pipeliner"):
        super().__init__(store, [f"{name}.{number}" for number in range(count)])
        self._clients = {key: self.enter_context(nodes[number % len(nodes)].connect())
                         for number, key in enumerate(self._counts)}
        for key, client in self._clients.items():
            client.send_all([("APPEND", key, f"{number};") for number in range(PIPELINE_DEPTH)])
        self.push(self._read_last_replies)
        self._repeat(self._take_turns)

    def _take_turns(self):
        for key, client in self._clients.items():
            self._read(key)
            client.send("APPEND", key, f"{self._counts[key] + PIPELINE_DEPTH - 1};")

    def _read_last_replies(self, failure, *_):
        if not failure:
            for key in list(self._clients) * PIPELINE_DEPTH:
                self._read(key)

    def _read(self, key):
        reply = self._clients[key].read()
        assert not isinstance(reply, Error), f"{key}: {reply}"
        self._acknowledge(key)
