"""Jobs that follow from their numbers, and clients that fill and drain long queues with little processor time."""

import contextlib
import functools
import random
import socket
from collections.abc import Iterator, Sequence

from harness import HOST, encode

NUMBER_BYTES = 12
JOB_BYTES_MAX = 1 << 20
POOL_BYTES = 64 << 20  # Jobs repeat after this many bytes, which is too far for a compressor to notice.
GROUP = "workers"


@functools.cache
def pool() -> bytes:
    """Returns random bytes without a carriage return, so that replies can be split into lines."""
    return random.Random(0).randbytes(POOL_BYTES + JOB_BYTES_MAX).replace(b"\r", b"r")


def jobs_of(numbers: Sequence[int], size: int) -> list[bytes]:
    """REQUIRES: `size` is between NUMBER_BYTES and JOB_BYTES_MAX."""
    source, rest = pool(), size - NUMBER_BYTES
    return [b"%012d%b" % (number, source[(at := number * rest % POOL_BYTES):at + rest]) for number in numbers]


def number_of(job: bytes) -> int:
    return int(job[:NUMBER_BYTES])


def windows(numbers: range, size: int) -> Iterator[range]:
    return (numbers[at:at + size] for at in range(0, len(numbers), size))


class Pipe(contextlib.ExitStack):
    """A connection that returns the lines of its replies, because parsing would take longer than the server's work."""

    LAST_REQUEST, LAST_REPLY = encode("ECHO", "end of the replies"), b"$18\r\nend of the replies\r\n"

    def __init__(self, port: int) -> None:
        super().__init__()
        self._socket = self.enter_context(socket.create_connection((HOST, port), timeout=600))
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def execute(self, requests: bytes) -> list[bytes]:
        """Sends encoded requests, and waits for all replies. Fails if one of them is an error."""
        self._socket.sendall(requests + self.LAST_REQUEST)
        replies = bytearray()
        while not replies.endswith(self.LAST_REPLY):
            if not (received := self._socket.recv(1 << 18)):
                raise ConnectionError("the server has closed the connection")
            replies += received
        lines = bytes(replies).split(b"\r\n")[:-3]
        errors = [line for line in lines if line[:1] == b"-"]
        assert not errors, errors[0].decode()
        return lines


class Queue:
    """A key that gets numbered jobs of one size. Taking jobs fails unless they are the expected ones.

    With shards, the key needs a hash tag.
    """

    def __init__(self, pipe: Pipe, key: str, job_bytes: int) -> None:
        self.pipe, self.key, self.job_bytes = pipe, key, job_bytes

    def creation(self) -> bytes:
        """Returns the requests that must come before the first job."""
        return b""

    def pushes(self, numbers: range) -> bytes:
        """Returns one request for each job."""
        return b"".join([b"%b%b\r\n" % (self._push_prefix, job) for job in jobs_of(numbers, self.job_bytes)])

    def create(self) -> None:
        self.pipe.execute(self.creation())

    def fill(self, numbers: range, window: int) -> None:
        for part in windows(numbers, window):
            self.pipe.execute(self.pushes(part))

    def drain(self, numbers: range, window: int, by_script: bool = False) -> None:
        for part in windows(numbers, window):
            self.take(part, by_script)

    def take(self, numbers: range, by_script: bool = False) -> None:
        """Takes the next jobs as a reliable worker does, and then removes them."""
        raise NotImplementedError

    def length(self) -> int:
        raise NotImplementedError

    def _push_words(self) -> tuple[object, ...]:
        raise NotImplementedError

    @functools.cached_property
    def _push_prefix(self) -> bytes:
        return encode(*self._push_words(), bytes(self.job_bytes))[:-self.job_bytes - 2]

    def _check(self, found: list[bytes], numbers: range) -> None:
        expected = jobs_of(numbers, self.job_bytes)
        if found != expected:
            for number, job, right in zip(numbers, found, expected):
                assert job == right, f"{self.key} has returned {job!r:.60} instead of job {number}"
        assert len(found) == len(numbers), f"{self.key} has returned {len(found)} jobs for {numbers}"


class ListQueue(Queue):
    MOVE = "return redis.call('LMOVE', KEYS[1], KEYS[2], 'RIGHT', 'LEFT')"

    def take(self, numbers: range, by_script: bool = False) -> None:
        keys = self.key, f"{self.key}:taken"
        move = encode("EVAL", self.MOVE, 2, *keys) if by_script else encode("LMOVE", *keys, "RIGHT", "LEFT")
        self._check(self.pipe.execute(move * len(numbers))[1::2], numbers)
        self.pipe.execute(encode("DEL", keys[1]))

    def length(self) -> int:
        return int(self.pipe.execute(encode("LLEN", self.key))[0][1:])

    def _push_words(self) -> tuple[object, ...]:
        return "LPUSH", self.key


class StreamQueue(Queue):
    READ = "return redis.call('XREADGROUP', 'GROUP', ARGV[1], 'one', 'COUNT', ARGV[2], 'STREAMS', KEYS[1], '>')"

    def creation(self) -> bytes:
        return self.group_creation(GROUP, "0")

    def group_creation(self, group: str, after: str) -> bytes:
        return encode("XGROUP", "CREATE", self.key, group, after, "MKSTREAM")

    def take(self, numbers: range, by_script: bool = False) -> None:
        ids = self._read(GROUP, numbers, by_script)
        after_last = b"%b-%d" % ((last := ids[-1].split(b"-"))[0], int(last[1]) + 1)
        self.pipe.execute(encode("MULTI") + self._acknowledgement(GROUP, ids)
                          + encode("XTRIM", self.key, "MINID", after_last) + encode("EXEC"))

    def consume(self, group: str, numbers: range) -> None:
        """Reads and acknowledges the group's next jobs, and leaves them in the stream."""
        self.pipe.execute(self._acknowledgement(group, self._read(group, numbers)))

    def length(self) -> int:
        return int(self.pipe.execute(encode("XLEN", self.key))[0][1:])

    def _push_words(self) -> tuple[object, ...]:
        return "XADD", self.key, "*", "job"

    def _read(self, group: str, numbers: range, by_script: bool = False) -> list[bytes]:
        """Returns the ids of the jobs."""
        words = (("EVAL", self.READ, 1, self.key, group, len(numbers)) if by_script
                 else ("XREADGROUP", "GROUP", group, "one", "COUNT", len(numbers), "STREAMS", self.key, ">"))
        # The reply has five lines, and then eight for each entry: its id is the third, and its job is the last.
        lines = self.pipe.execute(encode(*words))[5:]
        self._check(lines[7::8], numbers)
        return lines[2::8]

    def _acknowledgement(self, group: str, ids: list[bytes]) -> bytes:
        words = [b"XACK", self.key.encode(), group.encode(), *ids]
        return b"*%d\r\n" % len(words) + b"".join([b"$%d\r\n%b\r\n" % (len(word), word) for word in words])


KINDS: dict[str, type[Queue]] = {"list": ListQueue, "stream": StreamQueue}
