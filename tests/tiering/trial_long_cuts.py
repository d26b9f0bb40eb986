"""The trial `long-cuts`: kills and power cuts hit three nodes while a long list and a long stream are in use."""

import contextlib
import itertools
import random
import time
from typing import Any

from admin.chores import await_equal_digests
from harness import Client, Cluster, Error, Program, repeating, wait_until
from tiering.jobs import GROUP, KINDS, Pipe, jobs_of, number_of
from tiering.trial_store import LONG_S, say
from tiering.values import await_figure, cold_bytes
from tiering.volumes import Volume, strike

JOB_BYTES = 1000
BATCH = 200


class Ledger:
    """Pushes and takes the jobs of one key, and records which were acknowledged and which came out.

    A request without a reply may have either outcome, also later. So no push is repeated, and a job that was taken
    stays in the store until it is confirmed. A job comes out when it is first seen among the unconfirmed ones.
    """

    kind: str

    def __init__(self, port: int, jobs: int) -> None:
        with Pipe(port) as pipe:
            queue = KINDS[self.kind](pipe, self.kind, JOB_BYTES)
            queue.create()
            queue.fill(range(jobs), BATCH)
        self.usual_length = self.pushed = jobs
        self.acknowledged = list(range(jobs))
        self.came_out: dict[int, None] = {}  # in their order
        self._unconfirmed: set[bytes] = set()  # the receipts of jobs that have come out, and may be seen again

    @property
    def waiting(self) -> int:
        return len(self.acknowledged) - len(self.came_out)

    def work(self, client: Client, push_share: float) -> None:
        """Pushes or takes a batch. The length stays between a half and three halves of the first one."""
        if 2 * self.waiting < self.usual_length or (2 * self.waiting < 3 * self.usual_length
                                                    and random.random() < push_share):
            self.push(client)
        else:
            self.take(client)

    def push(self, client: Client) -> None:
        numbers = range(self.pushed, self.pushed + BATCH)
        self.pushed = numbers.stop
        client.send_all([self._push(job) for job in jobs_of(numbers, JOB_BYTES)])
        for number in numbers:
            if not isinstance(client.read(), Error):
                self.acknowledged.append(number)

    def take(self, client: Client) -> None:
        if not (taken := self._take(client)):
            return
        assert len(dict(taken)) == len(taken), f"the {self.kind} has returned a job twice in one batch"
        for receipt, job in taken:
            if receipt not in self._unconfirmed:
                number = number_of(job)
                assert [job] == jobs_of([number], JOB_BYTES), f"the {self.kind} has returned a wrong job: {job!r:.60}"
                assert number not in self.came_out, f"job {number} has come out of the {self.kind} twice"
                self.came_out[number] = None
        self._unconfirmed = {receipt for receipt, _ in taken}
        if self._confirm(client, [receipt for receipt, _ in taken]):
            self._unconfirmed.clear()

    def check(self) -> None:
        """REQUIRES: the key is drained."""
        acknowledged = set(self.acknowledged)
        lost = acknowledged - self.came_out.keys()
        assert not lost, f"the {self.kind} has lost {len(lost)} jobs: {sorted(lost)[:5]}"
        for earlier, later in itertools.pairwise(number for number in self.came_out if number in acknowledged):
            assert earlier < later, f"job {earlier} has come out of the {self.kind} before job {later}"
        say(f"the {self.kind} has returned all {len(acknowledged)} acknowledged jobs once and in order, and "
            f"{len(self.came_out) - len(acknowledged)} of the {self.pushed - len(acknowledged)} others")

    def stored(self, client: Client) -> int:
        """Returns the number of waiting and unconfirmed jobs in the store."""
        raise NotImplementedError

    def _push(self, job: bytes) -> tuple[object, ...]:
        raise NotImplementedError

    def _take(self, client: Client) -> list[tuple[bytes, bytes]]:
        """Takes a batch. Returns all unconfirmed jobs with their receipts, oldest first, or none after an error."""
        raise NotImplementedError

    def _confirm(self, client: Client, receipts: list[bytes]) -> bool:
        """Tells whether the jobs are removed. A late or repeated removal affects no other job."""
        raise NotImplementedError


def has_error(replies: list[Any]) -> bool:
    return any(isinstance(reply, Error) for reply in replies)


class ListLedger(Ledger):
    kind = "list"

    def stored(self, client: Client) -> int:
        return sum(client.must_all(["LLEN list", "LLEN taken"]))

    def _push(self, job: bytes) -> tuple[object, ...]:
        return "LPUSH", "list", job

    def _take(self, client: Client) -> list[tuple[bytes, bytes]]:
        *moved, taken = client.do_all(["LMOVE list taken RIGHT RIGHT"] * BATCH + ["LRANGE taken 0 -1"])
        if isinstance(taken, Error):
            return []
        assert {job for job in moved if isinstance(job, bytes)} <= set(taken), "an acknowledged LMOVE is lost"
        return [(job, job) for job in taken]

    def _confirm(self, client: Client, receipts: list[bytes]) -> bool:
        return not has_error(client.do_all([("LREM", "taken", 1, job) for job in receipts]))


class StreamLedger(Ledger):
    kind = "stream"

    def stored(self, client: Client) -> int:
        fields = client.must("XINFO", "GROUPS", "stream")[0]
        state = dict(zip(fields[::2], fields[1::2]))
        unread = client.must("XRANGE", "stream", b"(" + state[b"last-delivered-id"], "+", "COUNT", 1)
        return int(state[b"pending"] + (client.must("XLEN", "stream") if unread else 0))

    def _push(self, job: bytes) -> tuple[object, ...]:
        return "XADD", "stream", "*", "job", job

    def _take(self, client: Client) -> list[tuple[bytes, bytes]]:
        new, pending = client.do_all([f"XREADGROUP GROUP {GROUP} one COUNT {BATCH} STREAMS stream >",
                                      f"XREADGROUP GROUP {GROUP} one STREAMS stream 0"])
        if isinstance(pending, Error):
            return []
        assert all(fields for _, fields in pending[0][1]), "a pending entry is missing in the stream"
        taken = [(id, fields[1]) for id, fields in pending[0][1]]
        if isinstance(new, list):
            assert {(id, fields[1]) for id, fields in new[0][1]} <= set(taken), "an acknowledged XREADGROUP is lost"
        return taken

    def _confirm(self, client: Client, receipts: list[bytes]) -> bool:
        if isinstance(client.do("XACK", "stream", GROUP, *receipts), Error):
            return False
        self._unconfirmed.clear()  # The trim may lose its connection.
        client.do("XTRIM", "stream", "MINID", receipts[-1])
        return True


def drain(cluster: Cluster, ledger: Ledger) -> None:
    with contextlib.ExitStack() as cleanup:
        for client in itertools.cycle([cleanup.enter_context(node.connect(binary=True)) for node in cluster]):
            if not (left := ledger.stored(client)):
                return

            def has_progress() -> bool:
                ledger.take(client)
                return ledger.stored(client) < left

            wait_until(f"the {ledger.kind} has fewer than {left} jobs", has_progress)


def use_through_faults(cluster: Cluster, volumes: dict[int, Volume], ledgers: list[Ledger], faults: int) -> None:
    push_share, failures = 0.0, []

    def step() -> None:
        try:
            with random.choice(list(cluster)).connect(binary=True, timeout=15) as client:
                random.choice(ledgers).work(client, push_share)
        except OSError:
            time.sleep(0.05)
        except Exception as failure:
            failures.append(failure)
            raise

    def progress() -> int:
        return sum(len(ledger.acknowledged) + len(ledger.came_out) for ledger in ledgers)

    with repeating(step):
        for fault in range(1, faults + 1):
            push_share = 0.8 if fault % 20 < 10 else 0.2  # The queues grow during ten faults, and then shrink.
            if fault % 50 == 25:  # The next faults hit a transfer of all files.
                cluster.start()
                node = random.choice(list(cluster))
                node.wipe()
                node.start()
                wait_until("the transfer begins", lambda: cold_bytes(node) or node.status().get("applied_index"))
            goal = progress() + random.randrange(BATCH, 100 * BATCH)
            wait_until("further jobs", lambda: failures or progress() >= goal, LONG_S)
            if failures:
                return
            strike(cluster, volumes, random.sample(list(cluster), random.choice([1, 1, 1, 1, 2, 3])))
            if fault % 10 == 0:
                states = (f"{one.kind}: {len(one.came_out)} jobs came out, {one.waiting} wait" for one in ledgers)
                say(f"{fault} faults; {'; '.join(states)}")


def try_long_cuts(program: Program, data_bytes: int, limit_mb: int, faults: int) -> None:
    options = ("--data-tiering=yes", f"--memory-limit={limit_mb}mb", "--snapshot-log-bytes=16mb", "--segment-bytes=8mb")
    with contextlib.ExitStack() as cleanup:
        cluster = cleanup.push(Cluster(program, 3, options, steady=False))
        volumes = {node.id: cleanup.enter_context(Volume(node, 4 + (6 * data_bytes >> 30))) for node in cluster}
        cleanup.callback(cluster.kill)
        try:
            cluster.start()
            await_figure(cluster.leader(), "data_tiering", bool)
            jobs = data_bytes // 2 // JOB_BYTES
            ledgers = [kind(cluster.leader().port, jobs) for kind in (ListLedger, StreamLedger)]
            say(f"the list and the stream have {jobs} jobs each; {cold_bytes(cluster[1]) >> 20} MiB of cold files")
            use_through_faults(cluster, volumes, ledgers, faults)
            cluster.launch()
            for node in cluster:
                node.await_answer("EXISTS", "list", seconds=LONG_S)
            await_equal_digests(cluster)
            for ledger in ledgers:
                drain(cluster, ledger)
                ledger.check()
            await_equal_digests(cluster)
            for node in cluster:
                assert ".cold" not in node.log(), [line for line in node.log().splitlines() if ".cold" in line]
        except Exception:
            for node in cluster:
                print(f"--- {node}", *node.log().splitlines()[-25:], sep="\n", flush=True)
            raise
