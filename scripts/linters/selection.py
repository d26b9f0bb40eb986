"""Decides which linters check which files."""

import re
import subprocess
from pathlib import Path

EXEMPT = Path("scripts/linters/exempt.txt")

LINTERS = {
    "c++": ["clang-tidy"],
    "python": ["flake8", "mypy"],
    "shell": ["shellcheck"],
    "javascript": ["eslint"],
}
ENDINGS = {
    ".cpp": "c++", ".hpp": "c++", ".py": "python", ".sh": "shell", ".bash": "shell",
    ".js": "javascript", ".mjs": "javascript", ".cjs": "javascript",
}
INTERPRETERS = {rb"python[\d.]*": "python", rb"(ba|da)?sh": "shell", rb"node(js)?": "javascript"}


class Error(Exception):
    """The files can't be checked, for the reason that the message gives."""


def language_of(file: Path) -> str | None:
    if file.suffix:
        return ENDINGS.get(file.suffix)
    with file.open("rb") as content:
        first_line = content.readline(200)
    for interpreter, language in INTERPRETERS.items():
        if re.match(rb"#!.*[/ ]" + interpreter + rb"(\s|$)", first_line):
            return language
    return None


def exempt_files(root: Path) -> set[Path]:
    lines = (root / EXEMPT).read_text().splitlines()
    names = [line for line in lines if line and not line.startswith("#")]
    if missing := [name for name in names if not (root / name).is_file()]:
        raise Error(f"{EXEMPT} names files that do not exist; rename or remove them there: {' '.join(missing)}")
    return set(map(Path, names))


def all_files(root: Path) -> list[Path]:
    """Returns the files that Git tracks or would add."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    names = subprocess.run(command, cwd=root, stdout=subprocess.PIPE, text=True, check=True).stdout.split("\0")
    return sorted({Path(name) for name in names if (root / name).is_file()})


def choose(root: Path, paths: list[Path]) -> dict[Path, list[str]]:
    """Maps each file in `paths`, relative to `root`, to its linters. An empty `paths` selects all files."""
    for path in paths:
        if not path.exists() or not path.resolve().is_relative_to(root):
            raise Error(f"{path} is no file or folder of this repository")
    wanted = [path.resolve().relative_to(root) for path in paths] or [Path()]
    exempt = exempt_files(root)
    chosen = {}
    for file in all_files(root):
        if file in exempt or not any(file.is_relative_to(path) for path in wanted):
            continue
        if language := language_of(root / file):
            is_test = file.is_relative_to("tests")
            chosen[file] = [linter for linter in LINTERS[language] if not (linter == "mypy" and is_test)]
    return chosen
