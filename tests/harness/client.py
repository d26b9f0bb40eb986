"""A thin wrapper around one redis-py connection. It never retries, and does not convert replies."""

import contextlib
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, Self

import redis

from .ports import HOST
from .waiting import PATIENCE_S

# A sequence of arguments, or a string that is split at whitespace.
Command = str | Sequence[object]


class Error(str):
    """The text of an error reply, including its prefix, such as ERR."""


class _Parser(redis.connection.DefaultParser):  # type: ignore
    @classmethod
    def parse_error(cls, response: str) -> Error:
        return Error(response)


_packer = redis.Connection()


def encode(*words: object) -> bytes:
    """Encodes one request in RESP, for example to write it to a file of commands."""
    return b"".join(_packer.pack_command(
        *(word if isinstance(word, bytes) else str(word).encode(errors="surrogateescape") for word in words)))


class Client:
    """One connection to a server. Strings in replies are decoded to text, unless `binary` is set.

    A lost connection raises ConnectionError or TimeoutError.
    """

    def __init__(self, port: int, *, host: str = HOST, db: int = 0, username: str | None = None,
                 password: str | None = None, binary: bool = False, timeout: float = PATIENCE_S, ssl: bool = False,
                 **options: Any) -> None:
        if redis.VERSION[0] >= 5:
            options.update(lib_name=None, lib_version=None)  # keeps redis-py from sending CLIENT SETINFO
        self._connection = (redis.SSLConnection if ssl else redis.Connection)(
            host=host, port=port, socket_timeout=timeout, parser_class=_Parser, decode_responses=not binary,
            encoding_errors="surrogateescape", **options)
        self._is_closed = False
        with self._connected() as connection:
            connection.connect()
        if password is not None:
            self._prepare("AUTH", *filter(None, [username]), password)
        if db:
            self._prepare("SELECT", db)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._is_closed = True
        self._connection.disconnect()

    def send(self, *words: object) -> None:
        self.send_all([words])

    def send_all(self, commands: Iterable[Command]) -> None:
        requests = b"".join(encode(*(one.split() if isinstance(one, str) else one)) for one in commands)
        with self._connected() as connection:
            connection.send_packed_command([requests])

    def read(self) -> Any:
        """Returns the next reply or message."""
        with self._connected() as connection:
            return connection.read_response()

    def has_reply(self, seconds: float = 0) -> bool:
        with self._connected() as connection:
            return bool(connection.can_read(seconds))

    def do(self, *words: object) -> Any:
        """Sends one command and returns its reply. An error reply is returned as an Error, not raised."""
        return self.do_all([words])[0]

    def do_all(self, commands: Sequence[Command]) -> list[Any]:
        """Sends the commands as a pipeline."""
        self.send_all(commands)
        return [self.read() for _ in commands]

    def must(self, *words: object) -> Any:
        """Sends one command, asserts that the reply is not an Error, and returns the reply."""
        return self.must_all([words])[0]

    def must_all(self, commands: Sequence[Command]) -> list[Any]:
        replies = self.do_all(commands)
        for command, reply in zip(commands, replies):
            assert not isinstance(reply, Error), f"{command!s:.200}: {reply}"
        return replies

    def info(self, *sections: str) -> dict[str, str]:
        reply = self.must("INFO", *sections)
        lines = (reply.decode() if isinstance(reply, bytes) else reply).splitlines()
        return dict(line.split(":", 1) for line in lines if ":" in line)

    def _prepare(self, *words: object) -> None:
        if isinstance(reply := self.do(*words), Error):
            self.close()
            raise ConnectionError(reply)

    @contextlib.contextmanager
    def _connected(self) -> Iterator[Any]:
        if self._is_closed:  # without this check, redis-py would silently reconnect
            raise ConnectionError("the connection is closed")
        try:
            yield self._connection
        except (redis.ConnectionError, redis.TimeoutError) as error:
            self.close()
            raise (TimeoutError if isinstance(error, redis.TimeoutError) else ConnectionError)(error) from None


def ask(port: int, *words: object, **options: Any) -> Any:
    """Sends one command over a new Client. If the connection fails, it returns an Error with the code UNREACHABLE."""
    try:
        with Client(port, **options) as client:
            return client.do(*words)
    except OSError as error:
        return Error(f"UNREACHABLE {error}")
