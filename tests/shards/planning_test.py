"""Tests that slots move only when an operator asks for it, and that other operators can see a planned move."""

import json
import re
import urllib.request

import pytest

from harness import HOST, wait_until
from harness.marks import shapeless

pytestmark = shapeless("the tests make their own moves")


def fill(store, keys, database=0):
    with store[1][1].connect(db=database) as client:
        client.must_all([("SET", f"key{n}", "x" * 5000) for n in range(keys)])


def counts(store):
    return [len(slots) for slots in store.slots().values()]


class Plans:
    def test_AddAndRemove_LeaveTheOtherSlotsWhereTheyWerePut(self, new_store):
        store = new_store(2).join()
        store.move("1000-16383", 2)
        assert counts(store.join()) == [1000, 15384]
        store.new_shard(3).start()
        assert counts(store.join()) == [1000, 9923, 5461]
        store.tool.must("shard", "remove", 3)
        assert counts(store) == [6461, 9923]

    def test_DryRun_ShowsTheBytesAndChangesNothing(self, new_store):
        store = new_store(2)
        fill(store, 500)
        plan = store.tool.must("shard", "add", store[2].endpoints, "--dry-run")
        assert re.search(r"\n2 +0 +8192 +0 \w+ +1\.\d MiB\n", plan)
        assert counts(store) == [16384]
        store.join()
        for words in (["remove", 2], ["move", "0-16383", "--to=1"]):
            plan = store.tool.must("shard", *words, "--dry-run")
            assert "from shard 2 to shard 1: 8192 slots (8192-16383)" in plan
            assert re.search(r"\n1 +8192 +16384 +1\.\d MiB +2\.\d MiB\n", plan)
        assert counts(store) == [8192, 8192]

    def test_ByMemory_CountsTheOtherDatabases(self, new_store):
        store = new_store(2).join()
        fill(store, 600)
        fill(store, 300, database=1)
        assert "no slot would move" in store.tool.must("shard", "rebalance", "--dry-run")
        store.tool.must("shard", "rebalance", "--by=memory")
        with store[2][1].connect() as client:
            assert client.must_all([("SHARD", "ONLY"), ("DBSIZE",)])[1] == pytest.approx(450, abs=10)
        assert "no slot would move" in store.tool.must("shard", "rebalance", "--by=memory", "--dry-run")
        assert store.tool.run("shard", "rebalance", "--by=keys").returncode == 2


class Visibility:
    def test_MoveWhoseCommandWasInterrupted_ShowsEverywhere(self, new_store):
        store = new_store(1, nodes=3, listeners=["http"])
        store.new_shard(2).start()
        store.join("--no-rebalance")
        fill(store, 2000)
        follower = store[1].followers()[0]

        def fetch(path):
            with urllib.request.urlopen(f"http://{HOST}:{follower.ports['http']}{path}") as answer:
                return answer.read().decode()

        with store.tool.start("shard", "move", "0-16383", "--to=2", "--max-rate=100kb") as command:
            wait_until("it knows the time", lambda: re.search(r"move_remaining_seconds\S* [1-9]", fetch("/metrics")))
            assert command.stop() == 4
        for words in (["shard", "status"], ["status"], ["doctor"]):
            assert "moving to shard 2" in store.tool.run(*words).stdout, words
        facts = json.loads(fetch("/status"))["members"][follower.id - 1]["facts"]
        assert facts["slots_coming"]["2"].endswith("-16383") and facts["move_remaining_bytes"] > 0
        store.tool.must("shard", "cancel")
        wait_until("the doctor sees the end", lambda: "moving" not in store.tool.run("doctor").stdout)
