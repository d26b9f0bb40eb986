"""Lets a test archive a store into the directory `archive` with `holdfast backup --follow`, and inspect the result."""

import re
from pathlib import Path

from backup.commands import reports_in
from harness import wait_until


class Archive:
    """Runs the archiver (`holdfast backup --follow`), and inspects the archive that it writes.

    Each shard has its own log. All log indexes in this class refer to the log of `shape.cluster`, which is archived in
    the directory `self.part`.
    """

    def __init__(self, tool, shape):
        self.tool = tool
        self.shape = shape
        self.part = Path(f"archive/shard-{len(shape.clusters)}" if shape.has_shards else "archive")
        self.command = ("backup", "--follow", "archive", "--endpoints", shape.clusters[0].endpoints)

    def follow(self, *options, program=None, at=None):
        """Starts the archiver. If the node `at` is given, it is the archiver's only endpoint."""
        words = (*self.command[:-1], at.address) if at else self.command
        self.archiver = self.tool.cleanup.enter_context((program or self.tool.program).start(*words, *options))

    def begin(self, *options):
        """Starts the archiver, and waits until it has caught up.

        In the shape `moving`, also waits until all slots have moved once, so that the archive contains a move. The
        slots then stay at `shape.cluster` for the rest of the test.
        """
        self.follow(*options)
        self.catch_up()
        self.end_moves()

    def end_moves(self):
        self.shape.await_move()
        self.tool.cleanup.enter_context(self.shape.at_rest())
        self.catch_up()

    def stop(self):
        assert self.archiver.stop() == 0, self.archiver.log()

    def await_warning(self, text):
        """Waits until the archiver has printed `text` once for each cluster."""
        self.archiver.await_log(text)
        wait_until(text, lambda: self.archiver.log().count(text) >= len(self.shape.clusters))

    def reports(self):
        """Returns the report of `holdfast verify` for each cluster, or [] if the archive is not usable yet."""
        done = self.tool.run("verify", "archive", "--json", code=None)
        return reports_in(done.stdout) if done.returncode == 0 else []

    def end_ms(self):
        return min(report["ranges"][-1]["to_ms"] for report in self.reports())

    def catch_up(self):
        """Waits until all committed entries are archived. Returns the gaps in the archives of all clusters."""
        commits = [cluster.leader().status()["commit_index"] for cluster in self.shape.clusters]

        def complete_reports():
            assert self.archiver.is_running(), self.archiver.log()
            reports = [one for one, commit in zip(self.reports(), commits) if one["ranges"][-1]["to_index"] >= commit]
            return len(reports) == len(commits) and reports

        return [gap for report in wait_until("the archive", complete_reports) for gap in report["gaps"]]

    def bases(self):
        return sorted(self.part.glob("base-*"))

    def find(self, *options, code=0):
        return self.tool.run("log", self.part, *options, code=code).stdout.decode()

    def requests(self, *options):
        return re.findall(r' #\d+[^:]*: (?:database \d+\W+)?"?([\w|-]+)', self.find(*options))

    def moment_of(self, index):
        """Returns the --until argument that selects this log index of `shape.cluster`."""
        return f"{len(self.shape.clusters)}/{index}" if self.shape.has_shards else index

    def keys_at(self, *options, folder="archive", **more):
        return self.tool.keys_in(self.tool.run("backup", "-", "--data", folder, *options, **more).stdout)

    def keys_before(self, index):
        return self.keys_at("--until", index, folder=self.part)
