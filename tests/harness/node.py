"""Runs one `holdfast server` process for a test."""

import shutil
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from .client import Error
from .ports import HOST, free_port
from .program import Program
from .server import Server


class Node(Server):
    """A `holdfast server` process. A test may change the attributes before each start."""

    may_end = False

    def __init__(self, program: Program, data: Path, id: int = 1, options: Iterable[str] = (),
                 listeners: Iterable[str] = ()) -> None:
        """`listeners` names the additional ports to open: http, sentinel, replica or shard."""
        super().__init__()
        self.program = program
        self.wrapper: list[object] = []  # a command prefix to run the server under, such as `prlimit` with options
        self.data = data
        self.id = id
        self.options = list(options)
        self.ports = {name: free_port() for name in ("peer", *listeners)}

    def __repr__(self) -> str:
        return " ".join([f"node {self.id} at {self.address}", *(o for o in self.options if o.startswith("--shard="))])

    @property
    def peer_address(self) -> str:
        return f"{HOST}:{self.ports['peer']}"

    def flags(self, *options: str) -> list[str]:
        """Returns the server's command-line flags, including `options`.

        Each option is `--name=value` or `--name`, and overrides an earlier one of that name. `--name=` removes the
        flag.
        """
        listeners = (f"--{name}-listen={HOST}:{port}" for name, port in self.ports.items())
        words = (f"--id={self.id}", f"--data={self.data}", f"--listen={self.address}", *listeners, *self.options,
                 *options)
        assert all(word.startswith("--") for word in words), words
        by_name = {word.partition("=")[0]: word for word in words}
        return [word for name, word in by_name.items() if word != name + "="]

    def start(self, *options: str) -> None:
        """Launches the server without waiting until it is ready. `options` apply only to this launch."""
        self.launch([*self.wrapper, self.program, "server", *self.flags(*options)], env=self.program.environment())

    def await_ready(self) -> None:
        """Waits until the node is a member and has loaded its data."""
        self.await_answer("PING")

    def wipe(self) -> None:
        """Kills the node and deletes its data directory."""
        self.kill()
        shutil.rmtree(self.data)

    def status(self) -> dict[str, Any]:
        """Returns the fields of RAFT STATUS, or an empty dict if the node does not answer."""
        reply = self.ask("RAFT", "STATUS") if self.is_awake() else []
        return {} if isinstance(reply, Error) else dict(zip(reply[::2], reply[1::2]))
