"""Steps and checks shared by the tests of cluster membership."""

import contextlib
import json
import shutil
import struct

from harness import HOST, Error, repeating, wait_until
from harness.marks import not_in

WAITS = "so the cluster waits for node"

needs_others = not_in("single", reason="it needs the other members")


def expect(done, code, text):
    assert done.returncode == code and text in done.stdout + done.stderr, done


def standing_of(cluster, node):
    members = json.loads(cluster.tool.must("member", "list", "--json"))
    return next((member["standing"] for member in members if member["id"] == node.id), None)


def await_standing(cluster, node, standing):
    wait_until(f"{node} is a {standing}", lambda: standing_of(cluster, node) == standing)


def await_value(node, value):
    def has_it():
        assert node.is_running(), f"{node} has ended"
        return node.ask("GET", "k") == value

    wait_until(f"{node} has '{value}'", has_it)


def await_equal_digests(cluster):
    def are_equal():
        rows = json.loads(cluster.tool_at(*cluster.running()).run("status", "--json", "--digest").stdout)
        return all("digest" in row for row in rows) and len({(r["applied_index"], r["digest"]) for r in rows}) == 1

    wait_until("equal replicas", are_equal)


def await_equal_replicas(shape):
    with shape.at_rest():
        for cluster in shape.clusters:
            await_equal_digests(cluster)


def joining(cluster):
    """Returns the options that make an initial member start with --join instead of --cluster."""
    return "--cluster=", f"--join={cluster.endpoints}"


def damage_log(node):
    for path in (node.data / "log").iterdir():
        with path.open("r+b") as file:
            file.seek(150)
            file.write(b"damage")


def await_value_after_loss(shape, node, value):
    """Waits until GET k at `node` returns `value`, after the test has made the cluster lose a write.

    A shard that has lost a write stops serving if other shards know of the loss. This function then resumes the shard
    with `shard replace --accept-loss`.
    """
    def has_it():
        reply = node.ask("GET", "k")
        if shape.has_shards and "put back" in str(reply):
            shape.store.tool.must("shard", "replace", f"{HOST}:{node.port}", "--accept-loss")
        return reply == value

    wait_until(f"{node} has {value!r}", has_it)


def copy_disk(node):
    """Kills the node and copies its data directory, to imitate a volume snapshot."""
    node.kill()
    shutil.copytree(node.data, node.data.with_name("copy"), ignore=shutil.ignore_patterns("reserve*"))


def put_disk_back(node):
    node.wipe()
    node.data.with_name("copy").rename(node.data)


def counts_for(folder, peer):
    """Returns the folder's own count for the peer, and the count that it has heard from the peer."""
    file = (folder / "counts").read_bytes() if (folder / "counts").exists() else b""
    found = [(0, 0)]
    for slot in range(0, len(file), 4096):
        (size,) = struct.unpack_from("<I", file, slot + 8)
        rows = struct.iter_unpack("<4Q", file[slot + 44:slot + 12 + size])
        found += [(own, heard) for id, own, _, heard in rows if id == peer.id]
    return min(found[1:] or found)  # the older slot is certainly durable


@contextlib.contextmanager
def writing(shape):
    """Keeps pushing numbers to lists in several slots and databases while the `with` block runs.

    The test fails if an acknowledged push is lost or duplicated.
    """
    lists = [(db, f"list{n}") for n, db in enumerate((0, 0, 0, 1))]
    clients = {db: shape.connect(db=db) for db in (0, 1)}
    replies = []

    def write():
        db, key = lists[len(replies) % len(lists)]
        replies.append(clients[db].do("RPUSH", key, len(replies)))

    def await_writes():
        begin = len(replies)
        wait_until("writes to all lists", lambda: len(lists) == len(
            {n % len(lists) for n in range(begin, len(replies)) if not isinstance(replies[n], Error)}))

    with repeating(write, pause_s=0.005):
        await_writes()
        yield
        await_writes()
    for first, (db, key) in enumerate(lists):
        stored = [int(number) for number in clients[db].must("LRANGE", key, 0, -1)]
        assert len(stored) == len(set(stored))
        assert [n for n in stored if not str(replies[n]).startswith("UNKNOWN")] == [
            n for n in range(first, len(replies), len(lists)) if not isinstance(replies[n], Error)]
