"""Records client histories on real servers, and checks them for linearizability with `holdfast-lab check`."""

import contextlib
import functools
import itertools
import json
import time

from admin.chores import needs_others
from failover.clients import Clerk
from failover.steps import built_beside, restart
from harness import Error, repeating, wait_until


def record(history, clerk, client, numbers):
    """Makes one call on one of three keys, and adds it to `history`. An error is recorded as an unknown outcome."""
    number = next(numbers)
    call = {"op": ("put", "append", "get", "get")[(number + client) % 4], "key": f"k{number % 3}"}
    if call["op"] != "get":
        call["value"] = f"[{client}.{number}]"
    operation = {"client": client, **call, "call": time.monotonic_ns(), "return": None}
    reply = clerk.do(*call.values())
    if not isinstance(reply, Error):
        operation["return"] = time.monotonic_ns()
        if call["op"] != "put":
            operation["output"] = int(reply) if call["op"] == "append" else reply
    history.append(operation)


@needs_others
def test_LeadersAreKilledUnderClerksThatShareKeys_TheHistoryIsLinearizable(shape, holdfast):
    lab, history = built_beside(holdfast, "holdfast-lab"), []
    with contextlib.ExitStack() as clients:
        for client in range(1, 6):
            clerk = clients.enter_context(Clerk(shape))
            clients.enter_context(repeating(functools.partial(record, history, clerk, client, itertools.count())))
        for _ in range(4):
            wanted = len(history) + 200
            wait_until("more operations", lambda: len(history) > wanted)
            shape.cluster.leader().kill()
            shape.cluster.leader()
            restart(shape)
    lab.must("check", "-", input="\n".join(map(json.dumps, history)))
