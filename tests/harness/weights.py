"""Reads tests/heavy.txt, which gives each C++ and Python test a weight. The weight decides which tiers run it."""

import functools
import re
from pathlib import Path

LIST = Path(__file__).resolve().parents[1] / "heavy.txt"
MARKS = {"!": "light", "+": "heaviest"}  # at the beginning of a line; a line without one means "heavy"
NAMES = ("light", "heavy", "heaviest")


def without_mark(line: str) -> str:
    return line.lstrip("".join(MARKS))


@functools.cache
def patterns() -> dict[str, re.Pattern[str]]:
    lines = (line.partition("#")[0].strip() for line in LIST.read_text().splitlines())
    return {line: re.compile(re.escape(without_mark(line)).replace(r"\*", ".*") + r"(?:$|[/.:\[])")
            for line in lines if line}


def has_light_tests(file: str) -> bool:
    return weight_of(file) == "light" or any(line.startswith(f"!{file}") for line in patterns())


def weight_of(name: str) -> str:
    """Returns one of NAMES. The last matching line of tests/heavy.txt decides, and a test without one is light.

    `name` is FOLDER/SUITE.TEST for a C++ test, and FOLDER/FILE::TEST for a Python test.
    """
    matching = [line for line, pattern in patterns().items() if pattern.match(name)]
    return MARKS.get(matching[-1][0], "heavy") if matching else "light"
