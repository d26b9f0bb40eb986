"""The Celery application of `tests/tiering/trial BINARY celery`. trial_backlog.py describes its roles."""

import base64
import contextlib
import os
import re
import socket
import sys
import time
import zlib
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import celery
import kombu.exceptions
import redis

PUSHERS = 8
TRACE = os.open(os.environ["TRACE"], os.O_WRONLY | os.O_APPEND)

app = celery.Celery(broker=";".join(f"sentinel://127.0.0.1:{port}/1" for port in os.environ["SENTINELS"].split(",")))
app.conf.broker_transport_options = {"master_name": "mymaster", "socket_timeout": 60,
                                     "sentinel_kwargs": {"socket_timeout": 5}}


def note(kind: str, number: int) -> None:
    os.write(TRACE, f"{kind} {number}\n".encode())


@app.task(name="perform")
def perform(number: int, payload: str, checksum: int) -> None:
    note("done" if zlib.crc32(payload.encode(), number) == checksum else "wrong", number)


def push(number: int) -> None:
    # Celery encodes the body in Base64 again, so two factors of 3/4 give the job its size.
    payload = base64.b64encode(os.urandom(int(os.environ["JOB_BYTES"]) * 9 // 16))
    while True:
        try:
            perform.apply_async([number, payload.decode(), zlib.crc32(payload, number)], task_id=f"job-{number}")
        except (kombu.exceptions.OperationalError, redis.RedisError) as error:
            print(repr(error), file=sys.stderr)
            note("failed", number)
            time.sleep(0.1)
        else:
            note("pushed", number)
            return


def trace_deliveries() -> None:
    """Notes each job that reaches the worker's socket, because Celery drops it if its next request fails."""
    parse_response, disconnect = redis.Redis.parse_response, redis.Connection.disconnect

    def note_job_in(reply: bytes) -> None:
        if found := re.search(rb'"id": "job-(\d+)"', reply):
            note("delivered", int(found[1]))

    def traced_parse_response(client: Any, connection: Any, command: str, **options: Any) -> Any:
        reply = parse_response(client, connection, command, **options)
        if command == "BRPOP" and reply:
            note_job_in(reply[1])
        return reply

    def traced_disconnect(connection: Any, *arguments: Any) -> None:
        if connection._sock:
            with contextlib.suppress(OSError):
                connection._sock.setblocking(False)
                if (unread := connection._sock.recv(1 << 20, socket.MSG_PEEK)).startswith(b"*2\r\n$6\r\ncelery\r\n"):
                    note_job_in(unread)
        disconnect(connection, *arguments)

    redis.Redis.parse_response, redis.Connection.disconnect = traced_parse_response, traced_disconnect


def recover() -> int:
    """Restores the messages in `unacked`, as a worker does after the visibility timeout of one hour."""
    with app.connection_for_write() as connection:
        channel = connection.default_channel
        for tag in channel.client.zrange(channel.unacked_index_key, 0, -1):
            channel.qos.restore_by_tag(tag)
        return int(channel.client.llen("celery"))


if sys.argv[1] == "work":
    trace_deliveries()
    app.worker_main(["--quiet", "worker", "--pool=solo", f"--hostname={os.getpid()}", "--loglevel=WARNING",
                     "--without-gossip", "--without-mingle", "--without-heartbeat"])
elif sys.argv[1] == "push":
    with ThreadPoolExecutor(PUSHERS) as pool:
        list(pool.map(push, range(int(sys.argv[2]), int(sys.argv[3]))))
else:
    print(recover())
