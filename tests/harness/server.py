"""The base class for server processes that speak RESP, and its subclass for Redis and Valkey."""

import contextlib
import tempfile
from pathlib import Path
from typing import Any, Self

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from .client import Client, Error, ask
from .ports import HOST, free_port
from .process import Process
from .waiting import PATIENCE_S, wait_until


class Server(Process):
    """A process with a RESP port. Leaving a `with` block kills the process, and closes the clients opened for it."""

    def __init__(self) -> None:
        super().__init__()
        self.host = HOST
        self.port = free_port()
        self.login: dict[str, Any] = {}  # the password and TLS options that each redis-py client needs
        self._cleanup = contextlib.ExitStack()

    def __exit__(self, *_: object) -> None:
        self.kill()
        self._cleanup.close()

    @property
    def address(self) -> str:
        return f"{self.host}:{self.port}"

    @property
    def url(self) -> str:
        return f"redis://{self.address}"

    def connect(self, **options: Any) -> Client:
        """Opens a Client with these options. Pass `port` to connect to another listener of this server."""
        return self._cleanup.enter_context(Client(**self._reach(options)))

    def redis(self, **options: Any) -> Any:
        """Returns an ordinary redis-py client, as applications use. It decodes replies, and does not retry."""
        usual = {"decode_responses": True, "socket_timeout": PATIENCE_S, "retry": Retry(NoBackoff(), 0)}
        client = redis.Redis(**self._reach(usual | options))
        self._cleanup.callback(client.connection_pool.disconnect)
        return client

    def ask(self, *words: object, **options: Any) -> Any:
        options = self._reach(options)
        return ask(options.pop("port"), *words, **options)

    def info(self, *sections: str) -> dict[str, str]:
        with Client(**self._reach({})) as client:
            return client.info(*sections)

    def await_answer(self, *words: object, seconds: float = PATIENCE_S) -> None:
        """Repeats the command `words` until the reply is not an error."""
        def answers() -> bool:
            assert self.is_running(), f"{self} has ended: {self.log()[-2000:]}"
            return not isinstance(self.ask(*words), Error)

        wait_until(f"{self} answers {words}", answers, seconds)

    def _reach(self, options: dict[str, Any]) -> dict[str, Any]:
        return {"host": self.host, "port": self.port, **self.login, **options}


class Redis(Server):
    """A Redis or Valkey server that runs during a `with` block. By default, it keeps its data only in memory."""

    def __init__(self, *options: object, program: str = "redis-server") -> None:
        super().__init__()
        self.program = program
        self.folder = Path(self._cleanup.enter_context(
            tempfile.TemporaryDirectory(prefix="holdfast-redis-", ignore_cleanup_errors=True)))
        self.options = ["--port", self.port, "--bind", HOST, "--dir", self.folder, "--save", "", *options]

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as unless_started:
            unless_started.push(self)
            self.start()
            unless_started.pop_all()
        return self

    def start(self) -> None:
        """Launches the server, and waits until it has loaded its data."""
        self.launch([self.program, *self.options])
        self.await_answer("PING", seconds=600)
