"""Destroys the shards of a store, restores them, and rolls their disks back."""

import json
import shutil

from harness import wait_until
from shards.reaching import plain


def write(store, keys, value):
    for number, key in keys.items():
        assert plain(store[number]).set(key, value)


def row_of(number, asked):
    return next(row for row in json.loads(asked.tool.run("shard", "status", "--json").stdout) if row["shard"] == number)


def lose(store, number):
    store[number].kill()
    for shard in store:
        if shard.running():
            wait_until("it is missed", lambda: not any(node["connected"] for node in row_of(number, shard)["nodes"]))
    return store[number]


def restored(store, number, backup):
    shard = store.new_shard(number)
    store.program.must("restore", backup, "--shard", number, "--id=1", "--data", shard[1].data)
    shard.start()
    return shard


def await_stop(node, reason):
    node.await_log("has stopped serving")
    assert reason in node.ask("DBSIZE")
    assert "MASTERDOWN" in node.ask("PING")


def put_back(store, numbers, folder):
    """Restarts each shard in `numbers` from an older copy of its disk, so that it loses a write.

    Waits until each of them has noticed the loss and stopped serving.
    """
    for number in numbers:
        shutil.copytree(lose(store, number)[1].data, folder / f"early-{number}")
        store[number].start()
        wait_until("it is back", lambda: all(row_of(number, shard)["leader"] for shard in store))
    # An ACL change makes the shards tell each other how far their logs have got. The copied logs end earlier, so the
    # rollback below will be detected.
    plain(store[1]).execute_command("ACL", "SETUSER", "late")
    for number in numbers:
        node = lose(store, number)[1]
        shutil.rmtree(node.data)
        shutil.copytree(folder / f"early-{number}", node.data)
        node.start()
        await_stop(node, "put back")
