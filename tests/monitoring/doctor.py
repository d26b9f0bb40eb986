"""Runs `holdfast doctor` against a test's servers, and chooses the nodes at which to inject faults."""

import json

from harness import wait_until
from harness.marks import not_in

needs_peers = not_in("single", reason="it needs several nodes in one cluster")


def doctor(shape, *options, at=None):
    """Runs `holdfast doctor` with a single endpoint: the node `at`, or by default `shape.entry`."""
    return shape.cluster.tool_at(at or shape.entry).run("doctor", *options)


def problems(shape, *options, at=None):
    return json.loads(doctor(shape, "--json", *options, at=at).stdout)["problems"]


def await_answer(what, ask, find):
    """Polls until `find(ask())` is truthy, and returns that result. A timeout reports the last answer of `ask`."""
    answers = []

    def found():
        answers[:] = [ask()]
        return find(*answers)
    try:
        return wait_until(what, found)
    finally:
        print(f"{what}: the doctor says", *answers)


def await_problem(shape, check, *words, options=(), at=None):
    """Waits until the doctor's check named `check` reports a problem containing all `words`. Returns the problem."""
    return await_answer(f"{check} with {words}", lambda: problems(shape, *options, at=at), lambda seen: next(
        (one for one in seen if one["check"] == check and all(word in one["text"] for word in words)), None))


def await_doctor(shape, *texts, code=None, options=()):
    def says_so(done):
        has_code = code in (None, done.returncode) or code == 0 and is_only_slow(done)
        return has_code and all(text in " ".join(done.stdout.split()) for text in texts)
    await_answer(f"exit code {code} and {texts}", lambda: doctor(shape, *options), says_so)


def is_only_slow(done):
    """Tells whether the doctor warned only about disks, which may be slow or nearly full on a busy test machine."""
    warnings = [line for line in done.stdout.splitlines() if line.startswith("warning")]
    return done.returncode == 3 and all("The disk of" in line for line in warnings)


def keeper(shape):
    """Returns the node at which requests for database 0 are executed, if the client is connected to `shape.entry`.

    The result is valid only while no slots move.
    """
    return shape.cluster.leader() if shape.has_shards else shape.entry


def bystander(shape):
    """Returns a follower other than `shape.entry` in the cluster that has the keys."""
    return next(node for node in shape.cluster.followers() if node is not shape.entry)
