"""Upgrades a store with two shards while each shard's clients use the keys of the other."""

import contextlib
import itertools

import pytest

from harness import Client, Error, Store, wait_until
from harness.marks import shapeless
from harness.waiting import repeating
from upgrade.versions import STATE_DIFFERS, await_newest_rules, change_version, may_build, rules

pytestmark = [may_build, shapeless("both shards need keys")]


class Roaming(contextlib.ExitStack):
    """A client that connects to the next node when it loses its connection. It never retries a request."""

    def __init__(self, nodes):
        super().__init__()
        self.nodes = itertools.cycle(nodes)
        self.client = None

    def run(self, step):
        try:
            self.client = self.client or self.enter_context(Client(next(self.nodes).port))
            step(self.client)
        except ConnectionError:
            self.client = None


class Application:
    """A job queue with a producer, a reader, a worker and a subscriber. All its keys and channels share one slot."""

    def __init__(self, key):
        self.jobs, self.done, self.newest, self.news = (f"{{{key}}}{name}" for name in ("jobs", "done", "last", "news"))
        self.numbers = itertools.count(1)
        self.acknowledged = []
        self.taken = []
        self.reads = []  # for each read: (the highest job number acknowledged before it, the number it returned)
        self.heard = {}  # heard[connection]["message" or "smessage"] lists the job numbers received
        self.errors = []

    def succeeds(self, replies):
        errors = [reply for reply in replies if isinstance(reply, Error)]
        self.errors += errors
        return not errors

    def produce(self, client):
        number = next(self.numbers)
        if self.succeeds(client.do_all([("ZADD", self.newest, "GT", number, "job"), ("RPUSH", self.jobs, number),
                                        ("SPUBLISH", self.news, number),
                                        ("EVAL", "redis.call('publish', KEYS[1], ARGV[1])", 1, self.news, number)])):
            self.acknowledged.append(number)

    def read(self, client):
        least = max(self.acknowledged, default=0)
        if self.succeeds([reply := client.do("ZSCORE", self.newest, "job")]):
            self.reads.append((least, int(reply or 0)))

    def work(self, client):
        if self.succeeds([job := client.do("BLMOVE", self.jobs, self.done, "LEFT", "RIGHT", 1)]) and job:
            self.taken.append(int(job))

    def listen(self, client):
        if client not in self.heard:
            self.heard[client] = {"message": [], "smessage": []}
            client.send_all([("SUBSCRIBE", self.news), ("SSUBSCRIBE", self.news)])
        while client.has_reply():
            if not self.succeeds([message := client.read()]):
                client.close()
            elif message[0] in self.heard[client]:
                self.heard[client][message[0]].append(int(message[2]))

    def runs_of(self, kind):
        return [heard[kind] for heard in list(self.heard.values()) if heard[kind]]

    def await_progress(self):
        wanted = max(self.acknowledged, default=0) + 5
        wait_until("a new job is taken", lambda: max(self.taken, default=0) >= wanted)
        wait_until("it is read", lambda: self.reads and self.reads[-1][1] >= wanted)
        for kind in ("message", "smessage"):
            wait_until(f"a new {kind}", lambda: any(run[-1] >= wanted for run in self.runs_of(kind)))

    def check(self, client):
        stored = [int(job) for key in (self.done, self.jobs) for job in client.must("LRANGE", key, 0, -1)]
        acknowledged = set(self.acknowledged)
        assert len(set(stored)) == len(stored) and len(set(self.taken)) == len(self.taken), "a job is doubled"
        assert [job for job in stored if job in acknowledged] == self.acknowledged
        assert [(least, found) for least, found in self.reads if found < least] == []
        for run in self.runs_of("message") + self.runs_of("smessage"):
            certain = [number for number in run if number in acknowledged]
            assert len(set(run)) == len(run), "a message is doubled"
            assert not certain or certain == [n for n in self.acknowledged if certain[0] <= n <= certain[-1]]
        assert self.errors == []


@pytest.mark.long
@pytest.mark.parametrize("order", [(1, 2), (2, 1)], ids=["home-first", "home-last"])
def test_forwarded_load_loses_and_doubles_nothing(old,  holdfast, cleanup, order):
    store = cleanup.enter_context(Store(old, (3, 3))).join()
    applications = {entry: Application(store.key_of(3 - entry)) for entry in (1, 2)}

    def await_progress():
        for application in applications.values():
            application.await_progress()

    with contextlib.ExitStack() as load:
        for entry, application in applications.items():
            for step, pause_s in ((application.listen, 0.02), (application.work, 0.002), (application.read, 0.02),
                                  (application.produce, 0.02)):
                connection = load.enter_context(Roaming(store[entry][id] for id in (2, 1, 3)))
                load.enter_context(repeating(lambda run=connection.run, step=step: run(step), pause_s))
        for number in order:
            for node in store[number]:
                await_progress()
                change_version(node, holdfast)
        await_newest_rules(store.nodes)
        await_progress()
        change_version(store[1].leader(), holdfast)
        await_progress()
    for application in applications.values():
        application.check(store[1][1].connect())
    assert not any(STATE_DIFFERS in node.log() for node in store.nodes)


def test_one_node_of_the_store_is_old_so_every_shard_can_go_back(old, holdfast, cleanup):
    store = cleanup.enter_context(Store(old, (1, 3))).join()
    before, key = rules(store.nodes), store.key_of(1)
    for program in (holdfast, old):
        for node in store.nodes[:-1]:
            change_version(node, program)
            node.await_answer("INCR", key)
        assert rules(store.nodes) == before
    assert int(store.nodes[-1].ask("GET", key)) >= 6
