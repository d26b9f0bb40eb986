#!/usr/bin/python3
"""Checks the structure and the wording of the manual. scripts/check-docs runs this script.

The wording is checked in the users' pages: README.md and the pages directly in docs/. Every page must be in the index
of its folder, and every page that the code names must exist. Every error code and doctor check must have a row in the
manual's tables. The README may quote only figures that the benchmark pages have. The written pages have a limit of
words, so that a user can read them all.
"""

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

# Maps each pattern that is forbidden in the users' pages to advice on what to write instead.
UNWANTED = {
    r"rules\]?(\([^)]*\))?\s+\d": "name the release, or the feature",
    r"goals?|\*\*met\*\*|\| (met|missed) \|": "give only the measured figure",
    r"rights": "say permissions",
    r"processors?": "say CPU or core",
}
# These two pages are generated from the program's help texts.
GENERATED = ("commands.md", "settings.md")
WRITTEN_WORDS_MAX = 46_200  # as `wc -w` counts them
# The first page lists the errors that applications get, and the second those that only the tools get.
ERROR_PAGES = ("docs/errors.md", "docs/internals/client.md")


def users_pages() -> list[Path]:
    return [Path("README.md"), *sorted(Path("docs").glob("*.md"))]


def unwanted_words() -> Iterator[str]:
    for page in (page for page in users_pages() if page.name not in GENERATED):
        for pattern, advice in UNWANTED.items():
            if found := re.search(rf"(?i)(?<!\w)(?:{pattern})(?!\w)", page.read_text()):
                yield f"{page}: \"{found[0]}\": {advice}"


def excess_words() -> Iterator[str]:
    written = [page for page in Path("docs").glob("*.md") if page.name not in (*GENERATED, "benchmarks.md")]
    if (words := sum(len(page.read_text().split()) for page in written)) > WRITTEN_WORDS_MAX:
        yield (f"docs: the written pages have {words:,} words, and may have {WRITTEN_WORDS_MAX:,}; "
               "move what only a developer needs to docs/internals")


def pages_outside_the_index() -> Iterator[str]:
    for page in sorted(Path("docs").rglob("*.md")):
        index = page.with_name("README.md")
        if page == index:
            continue
        if not re.search(rf"\]\({re.escape(page.name)}[#)]", index.read_text()):
            yield f"{index}: there is no link to {page.name}"


def visible_waiting_loops() -> Iterator[str]:
    for page in users_pages():
        if re.search(r"(?m)^(?! *<!--).*\bdo sleep\b", page.read_text()):
            yield f"{page}: an example waits in a loop; use `first await` or `then await` of tests/docs/page.py"


def missing_pages() -> Iterator[str]:
    """Reports references in the code to a missing page or heading. Example: `docs/operating.md, \\"Snapshots\\"`."""
    found = subprocess.run(["git", "grep", "-IoP", r'(?<![\w-])docs/[\w/-]+\.md(, \\"[^\\"]+\\")?', "--", ":!*.md"],
                           stdout=subprocess.PIPE, text=True, check=True)
    for source, page, heading in re.findall(r'(?m)^(.*?):(\S+\.md)(?:, \\"(.*)\\")?$', found.stdout):
        if not os.path.exists(page):
            yield f"{source}: there is no {page}"
        elif heading and f"# {heading}\n" not in Path(page).read_text():
            yield f"{source}: {page} has no heading \"{heading}\""


def missing_rows() -> Iterator[str]:
    """Reports error codes and doctor checks that the manual's tables lack.

    Only error codes in string literals are found. A test in tests/resp covers resp::ErrorCode.
    """
    sources = "".join(path.read_text() for path in Path("src").rglob("*.?pp"))
    checks = sources.partition(" kCheckNames = ")[2].partition(";")[0]
    for pages, names in ((ERROR_PAGES, re.findall(r'Reply::error\(\s*"([A-Z]{3,}) ', sources)),
                         (("docs/doctor.md",), re.findall(r'"(\w+)"', checks))):
        rows = re.findall(r"(?m)^\| `(\w+)", "".join(Path(page).read_text() for page in pages))
        for name in sorted(set(names) - set(rows)):
            yield f"{pages[0]}: there is no row for {name}"


def stale_figures() -> Iterator[str]:
    readme = Path("README.md").read_text()
    figures = re.findall(r"\[([\d,]+)\]\(docs/benchmarks\.md", readme)
    figures += re.findall(r"\b\d\.\d\d\b", readme.partition("\n## Speed\n")[2].partition("\n## ")[0])
    for figure in figures:
        if not re.search(rf"(\| |\*\*){re.escape(figure)}\b", Path("docs/benchmarks.md").read_text()):
            yield f"README.md: {figure} is not a figure of docs/benchmarks.md"


def main() -> int:
    os.chdir(Path(__file__).resolve().parents[2])
    problems = [*unwanted_words(), *pages_outside_the_index(), *visible_waiting_loops(), *excess_words(),
                *missing_pages(), *missing_rows(), *stale_figures()]
    for problem in problems:
        print(problem, file=sys.stderr)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
