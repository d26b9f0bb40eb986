"""Causes each disaster of docs/disasters.md, and tests that the commands suggested by `holdfast doctor` repair it.

Two suggestions are tested elsewhere: admin/lost_writes_test.py covers lost writes, and serving_test.py covers restores.
"""

import re
import shutil

import pytest

from harness import Cluster, Store, wait_until
from harness.marks import shapeless
from shards.mishaps import lose, put_back, write
from shards.reaching import contents

pytestmark = shapeless("the tests destroy their own stores")


class Advice:
    def __init__(self, tool, *words):
        """Waits until the output of `holdfast doctor` contains all `words`."""
        def ask():
            self.text = " ".join(tool.run("doctor").stdout.split())
            return all(word in self.text for word in words)
        wait_until(f"the doctor says {words}", ask)

    def follow(self, tool, beginning, *options, **values):
        """Runs the first command in the doctor's output that starts with `holdfast BEGINNING`.

        Uppercase words in that command are placeholders, and `values` maps each of them to its replacement.
        """
        named = re.search(f"`holdfast ({beginning}[^`]*)`", self.text)
        assert named, self.text
        tool.must(*(values[word] if word.isupper() else word for word in named[1].split()), *options)


@pytest.fixture
def store(holdfast, cleanup):
    return cleanup.enter_context(Store(holdfast, (1, 1))).join()


@pytest.fixture
def keys(store, tmp_path):
    """Writes one key to each shard, and then takes a backup. Returns the keys by shard number."""
    made = {number: store.key_of(number) for number in store.shards}
    write(store, made, "saved")
    store.tool.must("backup", tmp_path / "backup")
    return made


def test_MajorityIsGone_TheSurvivorBecomesANewCluster(holdfast, cleanup, tmp_path):
    old = cleanup.enter_context(Cluster(holdfast, 3, steady=False))
    old.tool.must("put", "order", "paid")
    survivor = old[1]
    wait_until("it has the write", lambda: survivor.ask("GET", "order") == "paid")
    old[2].kill()
    old[3].kill()
    advice = Advice(old.tool_at(survivor), "The majority is lost")
    advice.follow(old.tool_at(survivor), "backup", FILE=tmp_path / "rescued")
    new = cleanup.enter_context(Cluster(holdfast, 1))
    advice.follow(new.tool, "restore", FILE=tmp_path / "rescued")
    assert new[1].ask("GET", "order") == "paid"


def test_WholeStoreIsGone_ItsBackupGoesIntoANewOne(holdfast, cleanup, store, keys, tmp_path):
    for shard in store:
        shard.kill()
    advice = Advice(store.tool, "No node answers")
    new = cleanup.enter_context(Cluster(holdfast, 1))
    advice.follow(new.tool, "restore", BACKUP=tmp_path / "backup")
    assert [new[1].ask("GET", key) for key in keys.values()] == ["saved", "saved"]


@pytest.mark.parametrize("lost, other", [(1, 2), (2, 1)])
@pytest.mark.parametrize("starts_empty", [False, True])
def test_ShardIsLost_ItIsRestoredAndReplaced(holdfast, store, keys, tmp_path, lost, other, starts_empty):
    node = lose(store, lost)[1]
    node.wipe()
    if starts_empty:
        node.start()
        Advice(store[lost].tool, "`holdfast shard replace")
        assert store[lost].tool.run("status").returncode == 1
    advice = Advice(store[other].tool, "Another cluster runs at" if starts_empty else f"Shard {lost} is down")
    assert "TLS" not in advice.text or not starts_empty
    lose(store, lost)
    shutil.rmtree(node.data, ignore_errors=True)
    advice.follow(holdfast, "restore", "--id=1", "--data", node.data, BACKUP=tmp_path / "backup")
    node.start()
    advice.follow(store[other].tool, "shard replace", ADDRESS=node.address)
    assert contents(store) == dict.fromkeys(keys.values(), "saved")
    store.tool.must("status")


def test_SlotsCameAfterTheBackup_TheyAreGivenUp(holdfast, store, keys, tmp_path):
    store.move(min(store.slots()[1]), 2)
    node = lose(store, 2)[1]
    node.wipe()
    holdfast.must("restore", tmp_path / "backup", "--shard=2", "--id=1", "--data", node.data)
    store[2].start()
    assert store.tool.run("shard", "replace", node.address).returncode == 4
    Advice(store.tool, "does not serve 1 slots").follow(store.tool, "shard replace", ADDRESS=node.address)
    store.tool.must("status")


@pytest.mark.parametrize("lost, other", [(1, 2), (2, 1)])
def test_ShardIsPutBack_TheLossIsAccepted(store, keys, tmp_path, lost, other):
    put_back(store, [lost], tmp_path)
    advice = Advice(store[other].tool, "put back")
    advice.follow(store[other].tool, "shard replace ADDRESS --accept-loss", ADDRESS=store[lost].endpoints)
    assert contents(store) == dict.fromkeys(keys.values(), "saved")
