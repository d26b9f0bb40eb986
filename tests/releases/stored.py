"""Opens copies of the files that tests/releases/record has stored."""

import json
import shutil
from pathlib import Path

from harness import Cluster, Store, wait_until
from releases import workload

HERE = Path(__file__).resolve().parent


def releases_with(name):
    return sorted(path.parent.name for path in HERE.glob(f"*/{name}"))


RELEASES = releases_with("one")


class Stored:
    """The recorded files of one release. `stored / name` gives the path of the file `name` among them."""

    def __init__(self, release, program, cleanup):
        self.release, self.program, self.cleanup = release, program, cleanup

    def __truediv__(self, name):
        return HERE / self.release / name

    def read(self, name):
        return json.loads((self / f"{name}.json").read_text())

    def cluster(self, name, *options):
        """Returns a cluster that is not started, with copies of the data directories recorded under `name`."""
        cluster = self.cleanup.push(Cluster(self.program, len(list((self / name).iterdir())), options))
        self._copy(name, cluster)
        return cluster

    def store(self, name=None):
        """Returns a two-shard store, not yet started. If `name` is given, it has the data recorded under that name."""
        store = self.cleanup.push(Store(self.program, (1, 1)))
        for number in store.shards if name else ():
            self._copy(f"{name}/shard-{number}", store[number])
        return store

    def restored(self, *source):
        """Restores `source` into a single node, and returns the running cluster."""
        cluster = self.cleanup.push(Cluster(self.program, 1))
        self.program.must("restore", *source, "--id=1", f"--data={cluster[1].data}")
        serve(*cluster)
        return cluster

    def restored_store(self, *source):
        """Restores `source` into two shards, and returns the running store."""
        store = self.store()
        for number, (node,) in store.shards.items():
            self.program.must("restore", *source, "--id=1", f"--shard={number}", f"--data={node.data}")
        return opened(store)

    def _copy(self, name, cluster):
        for node in cluster:
            shutil.copytree(self / name / node.data.name, node.data)
            (node.data / "snapshot").mkdir(exist_ok=True)  # git does not keep empty folders


def serve(*nodes):
    for node in nodes:
        node.start()
    for node in nodes:
        node.await_answer("EXISTS", "k")


def opened(store):
    """Starts the store, and runs `shard add` again, because the shards now have other ports than in the recording.

    --no-rebalance keeps that command from changing any slot move that was planned in the recording.
    """
    store.start()
    return store.join("--no-rebalance")


def fields(reply):
    return dict(zip(reply[::2], reply[1::2]))


def files_in(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file() and path.name != "lock"}


def expect_answers(nodes, answers):
    for node in nodes:
        found = workload.answers(node, [question for question, _ in answers])
        wrong = [f"{now[0]}: {now[1]!r} instead of {then[1]!r}" for now, then in zip(found, answers) if now != then]
        assert not wrong, "\n".join([str(node), *wrong])


def expect_one_digest(cluster):
    def digests_at_one_entry():
        states = [fields(node.ask("RAFT", "STATUS", "DIGEST")) for node in cluster]
        return len({state["applied_index"] for state in states}) == 1 and {state["digest"] for state in states}

    assert len(wait_until("all nodes have applied the same entries", digests_at_one_entry)) == 1
    assert not list(cluster.folder.glob("*/damaged-*")), "a node has replaced its state by that of the others"


def expect_whole_archive(program, archive, shards=1):
    summary = json.loads(program.must("verify", archive, "--json"))
    parts = summary.get("shards", [summary])
    assert [(part["gaps"], len(part["ranges"])) for part in parts] == [([], 1)] * shards, summary


def continue_archive(tool, archive, writes):
    """Runs the archiver on an existing archive, and checks that new writes are added to it.

    `writes` is a dict of {key: directory}. Each key is written, and must then appear in that directory of the archive.
    """
    with tool.start("backup", "--follow", archive) as archiver:
        for key, folder in writes.items():
            tool.must("put", key, "v")
            # Filter by command too, because --key alone would also match the archive's old FLUSHALL.
            search = ["log", folder, "--command=SET", f"--key={key}"]
            wait_until("the write is archived", lambda: not archiver.is_running() or tool.run(*search).returncode == 0)
        assert archiver.stop() == 0, archiver.log()
