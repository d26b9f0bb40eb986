"""The trial `sessions`: redis-py writes and refreshes sessions, and each reply is checked against a model."""

import collections
import random
import time
from collections.abc import Sequence
from typing import Any, NamedTuple

import redis

from harness import repeating, wait_until
from tiering.trial_store import VALUE_BYTES, TrialStore, say
from tiering.values import in_batches

# A session in use lasts longer than any trial, so that the checks don't depend on the machine's speed.
LIFETIME_MS = 24 * 3600 * 1000
LAST_LIFETIMES_MS = range(2000, 10_000)
COLD_MEGABYTES_LEFT_MAX = 8


class State(NamedTuple):
    version: int
    deadline_ms: int


ABSENT = State(0, 0)


def now_ms() -> int:
    return time.time_ns() // 1_000_000


def key_of(number: int) -> str:
    return f"session:{number}"


def value_of(number: int, version: int) -> bytes:
    return random.Random(f"{number} {version}").randbytes(VALUE_BYTES)


class Sessions:
    """Knows the possible states of each session. A session has two after a write that got an error."""

    def __init__(self, client: Any) -> None:
        self.client = client
        self.possible: list[list[State]] = []
        self.expiring: collections.deque[int] = collections.deque(maxlen=2000)
        self.counts: collections.Counter[str] = collections.Counter()
        self.errors: collections.Counter[str] = collections.Counter()

    def create(self, count: int) -> None:
        first = len(self.possible)
        self.possible += [[ABSENT] for _ in range(count)]
        self._write({number: State(1, now_ms() + LIFETIME_MS) for number in range(first, first + count)})

    def visit(self) -> None:
        """Reads some sessions, and then refreshes them, rewrites them, or lets them expire and creates others."""
        numbers = random.sample(range(len(self.possible)), 40)
        self.check([*numbers, *random.sample(self.expiring, min(10, len(self.expiring)))])
        # A write that got an error may still be executed later, so its session gets no further writes.
        states = {number: self.possible[number][0] for number in numbers if len(self.possible[number]) == 1}
        writes = {}
        for number, state in states.items():
            if not self._is_in_use(state):
                continue
            if random.random() < 0.1:
                writes[number] = self._expiring_soon(number, state)
            else:
                writes[number] = State(state.version + (random.random() < 0.3), now_ms() + LIFETIME_MS)
        self._write(writes)
        self.create(sum(not self._is_in_use(state) for state in writes.values()))

    def abandon(self, numbers: Sequence[int]) -> None:
        """Gives these sessions a few more seconds. REQUIRES: no faults, and no write whose outcome is still open."""
        deadlines = {number: now_ms() + random.choice(LAST_LIFETIMES_MS) for number in numbers
                     if any(map(self._is_in_use, self.possible[number]))}
        pipeline = self.client.pipeline(transaction=False)
        for number, deadline_ms in deadlines.items():
            pipeline.pexpireat(key_of(number), deadline_ms)
        for (number, deadline_ms), existed in zip(deadlines.items(), pipeline.execute()):
            states = self.possible[number]
            if existed:
                self.possible[number] = [State(state.version, deadline_ms) for state in states]
            else:
                assert not all(map(self._is_in_use, states)), f"{key_of(number)} is lost: {states}"
                self.possible[number] = [ABSENT]

    def check(self, numbers: Sequence[int]) -> bool:
        """Fails if a value or an expiry time is impossible. Returns whether all reads were answered."""
        began_ms = now_ms()
        replies = self._send([(name, key_of(number)) for number in numbers for name in ("GET", "PEXPIRETIME")])
        ended_ms = now_ms()
        for number, value, deadline_ms in zip(numbers, replies[::2], replies[1::2]):
            if isinstance(value, Exception) or isinstance(deadline_ms, Exception):
                continue
            states = self.possible[number]
            alive = [state for state in states if state.deadline_ms >= began_ms]
            gone = any(state.deadline_ms <= ended_ms for state in states)
            is_right = gone if value is None else any(value == value_of(number, state.version) for state in alive)
            is_timely = gone if deadline_ms == -2 else any(deadline_ms == state.deadline_ms for state in alive)
            assert is_right and is_timely, (f"from {began_ms} to {ended_ms}, {key_of(number)} had the value "
                                            f"{value!r:.40} and the deadline {deadline_ms}; expected: {states}")
            self.counts["reads of expired sessions" if value is None else "reads of live sessions"] += 1
        return not any(isinstance(reply, Exception) for reply in replies)

    def check_all(self) -> None:
        for batch in in_batches(range(len(self.possible))):
            wait_until("the sessions can be read", lambda: self.check(batch))

    @staticmethod
    def _is_in_use(state: State) -> bool:
        return state.deadline_ms > now_ms() + LAST_LIFETIMES_MS.stop

    def _expiring_soon(self, number: int, state: State) -> State:
        self.expiring.append(number)
        return State(state.version, now_ms() + random.choice(LAST_LIFETIMES_MS))

    def _write(self, writes: dict[int, State]) -> None:
        commands = [("PEXPIREAT", key_of(number), state.deadline_ms)
                    if state.version == self.possible[number][0].version
                    else ("SET", key_of(number), value_of(number, state.version), "PXAT", state.deadline_ms)
                    for number, state in writes.items()]
        for (number, state), reply in zip(writes.items(), self._send(commands)):
            if isinstance(reply, Exception):
                self.possible[number].append(state)
                self.counts["writes with an error"] += 1
            else:
                assert reply, f"{key_of(number)} was missing when it was refreshed: {self.possible[number]}"
                self.possible[number] = [state]
                self.counts["acknowledged writes"] += 1

    def _send(self, commands: Sequence[Sequence[object]]) -> list[Any]:
        """Returns a reply or an exception for each command."""
        pipeline = self.client.pipeline(transaction=False)
        for command in commands:
            pipeline.execute_command(*command)
        try:
            replies = pipeline.execute(raise_on_error=False)
        except redis.RedisError as error:
            replies = [error] * len(commands)
            time.sleep(0.05)
        self.errors.update(f"{type(reply).__name__}: {reply!s:.60}" for reply in replies
                           if isinstance(reply, Exception))
        return replies


def expire_all(store: TrialStore, sessions: Sessions) -> None:
    numbers, before = range(len(sessions.possible)), store.cold_megabytes()
    for batch in in_batches(numbers):
        sessions.abandon(batch)
    last_ms = max(state.deadline_ms for states in sessions.possible for state in states)
    # Only a sample is read, so that the store must find most of the expired sessions by itself.
    sample = random.sample(numbers, min(200, len(numbers)))
    while now_ms() <= last_ms:
        sessions.check(sample)
        time.sleep(0.1)
    wait_until("all sessions are removed", lambda: sessions.client.dbsize() == 0)
    say("all sessions have expired")
    try:
        wait_until("the cold files are deleted", lambda: max(store.cold_megabytes()) <= COLD_MEGABYTES_LEFT_MAX)
    finally:
        say(f"the nodes' cold files went from {before} to {store.cold_megabytes()} MiB")


def try_sessions(store: TrialStore, count: int, has_faults: bool) -> None:
    sessions = Sessions(store.redis())

    def await_writes(more: int) -> None:
        goal = sessions.counts["acknowledged writes"] + more
        while (done := sessions.counts["acknowledged writes"]) < goal:
            wait_until("a further write", lambda: sessions.counts["acknowledged writes"] > done)

    with repeating(lambda: sessions.create(250)):
        await_writes(count // 2)
        if has_faults:
            store.kill_leader()
        await_writes(count - sessions.counts["acknowledged writes"])
    say(f"the sessions have {store.describe_data()}")
    with repeating(sessions.visit, pause_s=0.02):
        await_writes(1000)
        for fault in (store.kill_leader, store.replace_disk, store.add_shard) if has_faults else ():
            fault()
            await_writes(1000)
    sessions.check_all()
    say(f"all {len(sessions.possible)} sessions are right")
    expire_all(store, sessions)
    say(", ".join(f"{number} {name}" for name, number in sorted(sessions.counts.items())))
    for text, number in sessions.errors.items():
        say(f"{number} times: {text}")
