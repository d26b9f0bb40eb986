"""Runs commands of the `holdfast` program with a controlled environment."""

import os
import subprocess
from pathlib import Path
from typing import Any

from . import crashes
from .process import Process

ROOT = Path(__file__).resolve().parents[2]
# The only HOLDFAST_* variables that programs inherit. scripts/check-release sets the first, and plugin.py the second.
INHERITED = ("HOLDFAST_IO_THREADS", "HOLDFAST_TEST_PATIENCE")


class Program:
    """The path of a binary, and the environment variables with which to run it.

    The binary inherits no HOLDFAST_* variables from the user, except for those listed in INHERITED.
    """

    def __init__(self, path: str | os.PathLike[str], **variables: object) -> None:
        self.path = Path(path).absolute()
        self.variables = variables

    def __fspath__(self) -> str:
        return str(self.path)

    __str__ = __fspath__

    def having(self, **variables: object) -> "Program":
        """Returns a copy with additional environment variables. The value None unsets a variable."""
        return Program(self.path, **{**self.variables, **variables})

    def environment(self) -> dict[str, str]:
        inherited = {name: value for name, value in os.environ.items()
                     if not name.startswith("HOLDFAST_") or name in INHERITED}
        return {name: str(value) for name, value in {**inherited, **self.variables}.items() if value is not None}

    def run(self, *words: object, binary: bool = False, **options: Any) -> "subprocess.CompletedProcess[Any]":
        """Runs a command to completion. I/O is text, or bytes with `binary`. `options` go to subprocess.run."""
        usual: dict[str, Any] = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "timeout": 300}
        if options.get("input") is None:
            usual.update(stdin=subprocess.DEVNULL)
        if not binary:
            usual.update(encoding="utf-8", errors="surrogateescape")
        done = subprocess.run([self.path, *map(str, words)], env=self.environment(), **{**usual, **options})
        errors = done.stderr.decode(errors="replace") if isinstance(done.stderr, bytes) else done.stderr
        crashes.look_for(f"{self.path.name} {words!s:.200}", done.returncode, errors or "")
        return done

    def must(self, *words: object, **options: Any) -> Any:
        """Returns the standard output of a command that must succeed."""
        done = self.run(*words, **options)
        assert done.returncode == 0, f"{words}: exit code {done.returncode}: {done.stderr} {done.stdout!s:.2000}"
        return done.stdout

    def start(self, *words: object, **options: Any) -> Process:
        """Runs a command in the background."""
        return Process([self.path, *words], env=self.environment(), **options)
