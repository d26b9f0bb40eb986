#!/usr/bin/python3
"""Checks that the identifiers and paths in the documents exist in the sources. scripts/check-docs runs this script.

Only text in backticks is checked, outside of fenced blocks. Each kind of name (left) must meet a condition (right):

    `Core::propose`, `kv::Call`   one file defines the class or namespace, and has the name in its code
    `server/net/Poller`           a file of this folder defines the class
    `src/kv`, `sim/run.hpp`       this is a path of the repository, or the end of one
    `kRules`, `Clerk`, `end_turn` some file that is no document has the word
"""

import os
import re
import subprocess
import sys
from collections import defaultdict

# These names belong to other programs.
FOREIGN = {"GlideClient", "GlideClusterClient", "RedisClusterException"}
# This page is not checked, because it is generated from the table of commands.
GENERATED = "docs/commands.md"

WORD = re.compile(r"\w+")
DEFINITION = re.compile(r"\b(?:class|struct|enum class|namespace|using) (?:\[\[\w+\]\] )?([\w:]+)(?=[ \n])")


def read(path: str) -> str:
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.read()


class Sources:
    def __init__(self, files: list[str]) -> None:
        self.words: set[str] = set()
        # Maps the name of a class or namespace to the set of words in each file that defines it.
        self.scopes: dict[str, list[set[str]]] = defaultdict(list)
        self.paths: set[str] = set()  # all subpaths: a/b/c also adds a/b, b/c, b and so on
        self.folders: set[str] = set()
        for path in files:
            self.folders.update(path.split("/")[:-1])
            self.add_path(path)
            if not path.endswith((".md", ".svg")) and path != "scripts/linters/doc_names.py":
                self.add_text(path, read(path))

    def add_path(self, path: str) -> None:
        parts = path.split("/")
        self.paths.update("/".join(parts[begin:end]) for end in range(len(parts) + 1) for begin in range(end))

    def add_text(self, path: str, text: str) -> None:
        is_cpp = path.endswith((".cpp", ".hpp"))
        code = re.sub(r"(?m)(^|\s)//.*", "", text) if is_cpp else text
        words = set(WORD.findall(code))
        self.words |= words
        # These files name the metrics without their prefix holdfast_.
        if path in ("src/server/monitoring/metrics.cpp", "src/frontend/shared/figures.cpp"):
            self.words |= {f"holdfast_{word}" for word in words}
        for name in set(WORD.findall(" ".join(DEFINITION.findall(code)))) if is_cpp else ():
            self.scopes[name].append(words)
            self.add_path(f"{os.path.dirname(path)}/{name}")

    def lacks(self, name: str) -> bool:
        """Tells whether `name` looks like an identifier or a path, but does not exist in the sources."""
        if name in FOREIGN or name.startswith("std::"):
            return False
        if re.fullmatch(r"\w+(::\w+)+", name):
            parts = name.split("::")
            return not all(any(inner in words for words in self.scopes[outer])
                           for outer, inner in zip(parts, parts[1:]))
        if re.fullmatch(r"[\w./-]+", name) and (name.endswith((".cpp", ".hpp", ".py"))
                                                or "/" in name and name.split("/")[0] in self.folders):
            return name.rstrip("/") not in self.paths
        if re.fullmatch(r"k[A-Z]\w+|[A-Z][a-z]\w+|[a-z]+(_[a-z0-9]+)+", name):
            return name not in self.words
        return False


def names_in(page: str) -> set[str]:
    prose = re.sub(r"(?ms)^ *```.*?^ *```$", "", read(page))
    return {name.removesuffix("()") for name in re.findall(r"`([^`]+)`", prose)}


def main() -> int:
    os.chdir(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
    listed = subprocess.run(["git", "ls-files", "-zco", "--exclude-standard"], stdout=subprocess.PIPE, text=True,
                            check=True)
    files = [path for path in listed.stdout.split("\0") if os.path.isfile(path)]
    sources = Sources(files)
    # Skip the changelog, because it also names code that only earlier versions had.
    pages = [path for path in files if path.endswith(".md") and path not in (GENERATED, "CHANGELOG.md")]
    missing = [(page, name) for page in pages for name in sorted(names_in(page)) if sources.lacks(name)]
    for page, name in missing:
        print(f"{page}: there is no {name}", file=sys.stderr)
    return 1 if missing else 0


if __name__ == "__main__":
    sys.exit(main())
