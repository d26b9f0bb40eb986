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
    """Returns the path of a marker file that exists if the unit passed with these headers, flags, checks and linter."""
    listed = subprocess.run(["clang++-19", "-M", "-w", *flags, source], capture_output=True, text=True)
    if listed.returncode:
        return None
    included = shlex.split(listed.stdout.replace("\\\n", " "))[2:]  # the target and the source come first
    files = [*included, ".clang-tidy", "scripts/linters/checks.py", "/usr/bin/clang-tidy-19"]
    text = "\n".join([source.read_text(), *flags, *map(digest_of, files)]).replace(os.getcwd(), "")
    FOLDER.mkdir(parents=True, exist_ok=True)
    return FOLDER / hashlib.sha256(text.encode()).hexdigest()
