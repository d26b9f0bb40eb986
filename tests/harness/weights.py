"""Reads tests/heavy.txt, which lists the "heavy" C++ and Python tests. scripts/test skips those by default."""

import functools
import re
from pathlib import Path

LIST = Path(__file__).resolve().parents[1] / "heavy.txt"


@functools.cache
def patterns() -> dict[str, re.Pattern[str]]:
    lines = (line.partition("#")[0].strip() for line in LIST.read_text().splitlines())
    return {line: re.compile(re.escape(line.removeprefix("!")).replace(r"\*", ".*") + r"(?:$|[/.:\[])")
            for line in lines if line}


def has_light_tests(file: str) -> bool:
    return not is_heavy(file) or any(line.startswith(f"!{file}") for line in patterns())


def is_heavy(name: str) -> bool:
    """Tells whether tests/heavy.txt marks a test as heavy. The last matching line decides.

    `name` is FOLDER/SUITE.TEST for a C++ test, and FOLDER/FILE::TEST for a Python test.
    """
    matching = [line for line, pattern in patterns().items() if pattern.match(name)]
    return bool(matching) and not matching[-1].startswith("!")
