"""Clients that write during a backup."""

import contextlib
import functools
import itertools

from harness import repeating, wait_until


class Load(contextlib.ExitStack):
    """Appends numbers to lists in the background until close(), and records which appends were acknowledged."""

    def __init__(self, shape):
        super().__init__()
        self._nodes = shape.nodes
        self._lists = {(0, "list0"): [], (0, "list1"): [], (0, "list2"): [], (5, "list3"): []}
        for place in self._lists:
            self.enter_context(repeating(functools.partial(self._append, *place, itertools.count()), pause_s=0.01))

    def _append(self, db, key, numbers):
        number = next(numbers)
        if isinstance(self._nodes[number % len(self._nodes)].ask("RPUSH", key, number, db=db), int):
            self._lists[db, key].append(number)

    def acknowledged(self):
        return {place: set(numbers) for place, numbers in self._lists.items()}

    def go_on(self):
        goals = {place: len(numbers) + 15 for place, numbers in self._lists.items()}
        wait_until("more writes", lambda: all(len(self._lists[place]) >= goal for place, goal in goals.items()))


def assert_has_each_once(shape, acknowledged):
    """Checks that each acknowledged number is in its list exactly once. Returns the numbers in each list."""
    found = {}
    for (db, key), wanted in acknowledged.items():
        numbers = list(map(int, shape.connect(db=db).must("LRANGE", key, 0, -1)))
        found[db, key] = set(numbers)
        assert wanted <= found[db, key], f"{key} lacks {wanted - found[db, key]}"
        assert len(numbers) == len(found[db, key]), f"{key} has a number twice: {numbers}"
    return found
