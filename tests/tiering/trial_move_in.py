"""The trial `move-in`: `holdfast import` follows a Redis that keeps getting writes, and switches over."""

import collections
import random
from typing import Any

from harness import Client, Error, Process, repeating, wait_until
from moving_in.servers import Source
from moving_in.workload import LATER
from tiering.trial_store import LONG_S, VALUE_BYTES, TrialStore, say
from tiering.values import figure, in_batches

KINDS = ("string", "hash", "list", "set", "zset", "stream")
READS = {"string": ["GET"], "hash": ["HGETALL"], "list": ["LRANGE", 0, -1], "set": ["SMEMBERS"],
         "zset": ["ZRANGE", 0, -1, "WITHSCORES"], "stream": ["XRANGE", "-", "+"]}


def key_of(number: int) -> str:
    return f"{KINDS[number % len(KINDS)]}:{number}"


def kind_of(key: str) -> str:
    return key.partition(":")[0]


def addition_to(key: str, size: int) -> list[Any]:
    """Returns a write that adds `size` random bytes to the key, and creates the key if it is missing."""
    a, b = random.randbytes(size // 2), random.randbytes(size // 2)
    return {"string": ["APPEND", key, a + b], "hash": ["HSET", key, a[:4], a, b[:4], b], "list": ["RPUSH", key, a, b],
            "set": ["SADD", key, a, b], "zset": ["ZADD", key, random.randrange(1000), a, 0.5, b],
            "stream": ["XADD", key, "*", "a", a, "b", b]}[kind_of(key)]


def fill(source: Source, count: int) -> None:
    for batch in in_batches(range(count)):
        source.client.must_all([addition_to(key_of(number), VALUE_BYTES) for number in batch]
                               + [["PEXPIREAT", key_of(number), LATER + number] for number in batch[::7]])


class Writer:
    """Changes random keys at the source. Most of them are cold in the store by then."""

    def __init__(self, client: Client, count: int) -> None:
        self.client, self.count = client, count
        self.counts: collections.Counter[str] = collections.Counter()

    def step(self) -> None:
        keys = [key_of(random.randrange(self.count)) for _ in range(20)]
        commands = [["DEL", keys[0]], addition_to(keys[0], VALUE_BYTES), ["DEL", keys[1]], ["PERSIST", keys[2]],
                    ["PEXPIREAT", keys[3], LATER], *(addition_to(key, 40) for key in keys[4:])]
        for reply in self.client.do_all(commands):
            assert not isinstance(reply, Error) or reply.startswith("NOREPLICAS"), reply
            self.counts["refused" if isinstance(reply, Error) else "acknowledged"] += 1

    def await_more(self, name: str) -> None:
        goal = self.counts[name] + 200
        wait_until(f"more writes are {name}", lambda: self.counts[name] >= goal)


def contents_of(client: Client, keys: list[str]) -> list[Any]:
    """Returns the value and the expiry time of each key, in a form that does not depend on the server."""
    def in_order(key: str, value: Any) -> Any:
        if kind_of(key) == "hash":
            return sorted(zip(value[::2], value[1::2]))
        return sorted(value) if kind_of(key) == "set" else value

    values = client.must_all([[READS[kind_of(key)][0], key, *READS[kind_of(key)][1:]] for key in keys])
    deadlines = client.must_all([["PEXPIRETIME", key] for key in keys])
    return [(in_order(key, value), deadline) for key, value, deadline in zip(keys, values, deadlines)]


def compare(store: TrialStore, source: Source, count: int) -> None:
    """Compares all keys with ordinary reads, so that the verdict does not rely on `holdfast compare`."""
    with store.home.leader().connect(binary=True) as client:
        different = [key for keys in in_batches(map(key_of, range(count)))
                     for key, ours, theirs in zip(keys, contents_of(client, keys), contents_of(source.client, keys))
                     if ours != theirs]
        sizes = client.must("DBSIZE"), source.client.must("DBSIZE")
    say(f"the store has {sizes[0]} keys, and the source {sizes[1]}; {len(different)} differ")
    assert not different and sizes[0] == sizes[1], different[:10]


def follow(store: TrialStore, follower: Process, count: int, has_faults: bool) -> None:
    def has_copied(share: float) -> bool:
        assert follower.is_running(), f"the import has ended: {follower.log()[-2000:]}"
        return figure(store.home.leader(), "tiered_data_bytes") >= share * count * VALUE_BYTES

    if has_faults:
        wait_until("a third is copied", lambda: has_copied(1 / 3), LONG_S)
        store.kill_leader()
        wait_until("two thirds are copied", lambda: has_copied(2 / 3), LONG_S)
        store.replace_disk()
    follower.await_log("When you are ready", LONG_S)
    say(f"the import follows, with {store.describe_data()}")
    if has_faults:
        store.kill_leader()
        refusal = store.try_add_shard()
        assert refusal and "follows an import" in refusal, f"shard add during the import: {refusal}"
        say(f"shard add is refused during the import: {refusal}")


def try_move_in(store: TrialStore, count: int, has_faults: bool, program: str) -> None:
    tool = store.home.tool
    with Source(program, "--repl-backlog-size", "256mb", "--rdbcompression", "no") as source:
        fill(source, count)
        say(f"the source has {count} keys in {source.info('memory')['used_memory_human']}")
        writer = Writer(source.connect(binary=True), count)
        with repeating(writer.step, pause_s=0.05), tool.start("import", source.url, "--follow") as follower:
            follow(store, follower, count, has_faults)
            writer.await_more("acknowledged")
            switched = tool.must("import", source.url, "--switch-over")
            say(next(line for line in switched.splitlines() if "Switched over" in line))
            follower.finish()
            writer.await_more("refused")
        say(f"the source acknowledged {writer.counts['acknowledged']} writes during the import")
        if has_faults:
            store.add_shard()
        compare(store, source, count)
        say("holdfast compare: " + tool.must("compare", source.url, timeout=LONG_S).splitlines()[-1])
