"""Caches which translation units have passed clang-tidy. All of a user's clones share the cache."""

import functools
import hashlib
import os
import shlex
import subprocess
from pathlib import Path

FOLDER = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "holdfast/lint")


@functools.cache
def digest_of(file: str) -> str:
    return hashlib.sha256(Path(file).read_bytes()).hexdigest()


def mark_for(source: Path, flags: list[str]) -> Path | None:
    """Returns the path of the marker file that records a pass of this unit, or None if it can't be preprocessed.

    The file's name is a hash of the code, the flags, the checks and the linter, so any change invalidates the pass."""
    listed = subprocess.run(["clang++-22", "-M", "-w", *flags, source], capture_output=True, text=True)
    if listed.returncode:
        return None
    included = shlex.split(listed.stdout.replace("\\\n", " "))[2:]  # skips the Make target and the source itself
    files = [*included, ".clang-tidy", "scripts/linters/checks.py", "/usr/bin/clang-tidy-22"]
    text = "\n".join([source.read_text(), *flags, *map(digest_of, files)]).replace(os.getcwd(), "")
    FOLDER.mkdir(parents=True, exist_ok=True)
    return FOLDER / hashlib.sha256(text.encode()).hexdigest()
