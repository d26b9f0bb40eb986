"""The settings, the tracing and the roles that the applications in Python share."""

import contextlib
import multiprocessing
import os
import random
import re
import socket
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import redis  # type: ignore[import]  # Debian's redis-py has no types.

SENTINELS = [(host, int(port)) for host, port in re.findall(r"([\d.]+):(\d+)", os.environ["SENTINELS"])]
SENTINEL_OPTIONS = {"socket_timeout": 0.5}
# A worker that waits for a job sends nothing, so only keepalive probes can show it that a machine is gone.
KEEPALIVE = {"socket_connect_timeout": 1, "socket_keepalive": True, "socket_keepalive_options": {
    socket.TCP_KEEPIDLE: 1, socket.TCP_KEEPINTVL: 1,
    socket.TCP_USER_TIMEOUT: 2000}}  # type: ignore[attr-defined]  # mypy 1.0 does not know this constant.
TRACE = os.open(os.environ["TRACE"], os.O_WRONLY | os.O_APPEND)
ROLE = sys.argv[1]
RETRY_S, RESTART_S = 0.1, 0.5


def note(kind: str, text: object, detail: str = "") -> None:
    """Adds an event to the trace, if the text names a job."""
    if found := re.search(r"job-(\d+)", str(text)):
        os.write(TRACE, f"{time.monotonic():.6f} {os.getpid()} {kind} {found[1]} {detail}\n".encode())


def observe(owner: type, method: str, observer: Callable[..., None], is_before: bool = False) -> None:
    """Calls the observer with the arguments of each call: before it, or after it has returned, with `result`."""
    original = getattr(owner, method)

    def observed(*arguments: Any, **options: Any) -> Any:
        if is_before:
            observer(*arguments)
            return original(*arguments, **options)
        result = original(*arguments, **options)
        observer(*arguments, result=result)
        return result

    setattr(owner, method, observed)


def observe_redis() -> None:
    pushed = set()

    def on_request(_: object, command: str, *words: object) -> None:
        if command in ("LPUSH", "RPUSH"):
            if ROLE != "produce":
                note("requeued", words)
            elif (job := re.findall(r"job-\d+", str(words))[0]) in pushed:
                note("resent", job)
            else:
                pushed.add(job)

    def on_reply(_: object, connection: Any, command: str, result: object) -> None:
        if command in ("BLPOP", "BRPOP"):
            note("received", result)

    def on_close(connection: Any, *_: object) -> None:
        if connection._sock and connection.pid == os.getpid():
            with contextlib.suppress(OSError):
                connection._sock.setblocking(False)
                unread = connection._sock.recv(1 << 16, socket.MSG_PEEK)
                if re.match(rb"\*2\r\n\$\d+\r\n(celery|rq:queue:default)\r\n", unread):
                    note("unread", unread)

    observe(redis.Connection, "pack_command", on_request, is_before=True)
    observe(redis.Redis, "parse_response", on_reply)
    observe(redis.Connection, "disconnect", on_close, is_before=True)


def perform(job: str) -> None:
    note("ran", job)
    time.sleep(random.uniform(0, int(os.environ["JOB_MS_MAX"]) / 1000))


def produce(push: Callable[[str], object]) -> None:
    def try_push(job: str) -> None:
        note("pushed", job)
        try:
            push(job)
        except Exception as error:  # Each library wraps the errors of redis-py in its own way.
            note("failed", job, repr(error)[:100])
            time.sleep(RETRY_S)
        else:
            note("acknowledged", job)

    with ThreadPoolExecutor(int(os.environ["PUSHERS"])) as pool:
        for line in sys.stdin:
            pool.submit(try_push, f"job-{int(line)}")


def supervise(work: Callable[[], object]) -> None:
    """Starts the worker again whenever it exits, as systemd would."""
    while True:
        worker = multiprocessing.get_context("fork").Process(target=work)
        worker.start()
        worker.join()
        time.sleep(RESTART_S)


def main(push: Callable[[str], object], work: Callable[[], object], recover: Callable[[], int]) -> None:
    observe_redis()
    if ROLE == "produce":
        produce(push)
    elif ROLE == "work":
        supervise(work)
    else:
        print(recover())
