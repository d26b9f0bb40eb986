"""Prepares and runs the linters. All paths are relative to the repository, which is the current folder."""

import re
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from . import units, verdicts

SETTINGS = Path("scripts/linters")
BUILD = Path("build/lint")
# Modules to merge into one translation unit (see cmake/Units.cmake), because clang-tidy rechecks all headers per unit.
JOINED = ("raft+storage+wire+collection+script+kv+health+replica+config+frontend+node;tools+server+cli;"
          "lincheck+explore+sim+toolsim;scenarios+commands")


@dataclass
class Check:
    """One run of one linter."""

    name: str
    command: list[str | Path]

    def run(self) -> str:
        """Returns the findings, or an empty string if there are none."""
        done = subprocess.run(self.command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              errors="replace")
        return self.findings(done.returncode, done.stdout)

    def findings(self, code: int, output: str) -> str:
        return (output or f"exit code {code}\n") if code else ""


@dataclass
class TidyCheck(Check):
    unit: units.Unit
    source: Path

    def run(self) -> str:
        mark = verdicts.mark_for(self.source, self.unit.compilation.flags)
        findings = "" if mark and mark.exists() else super().run()
        if mark and not findings:
            mark.touch()
        return findings

    def findings(self, code: int, output: str) -> str:
        # Report compile errors in any file, even one that is not being linted, because they stop the whole check.
        if code:
            return super().findings(code, output)
        # Keep only the warnings in this unit's files. clang-tidy also reports a warning elsewhere, despite its filter,
        # if one of the warning's notes points into these files.
        ours = {file.resolve() for file in self.unit.files}
        warnings = re.split(r"^(?=.+:\d+:\d+: warning: )", output, flags=re.MULTILINE)[1:]
        return "".join(text for text in warnings if Path(text.partition(":")[0]).resolve() in ours)


def tidy_checks(files: list[Path], scratch: Path) -> Iterator[Check]:
    subprocess.run(["cmake", "--preset", "clang", "-B", BUILD, f"-DHOLDFAST_JOINED={JOINED}"],
                   stdout=subprocess.DEVNULL, check=True)
    for number, unit in enumerate(units.join(files, units.read_compilations(BUILD))):
        source = scratch / f"unit{number}.cpp"
        source.write_text(unit.text())
        ours = "|".join(re.escape(file.name) for file in unit.files)
        command: list[str | Path] = [
            "env", "GLIBC_TUNABLES=glibc.malloc.hugetlb=1", "clang-tidy-22", "--quiet", "--config-file=.clang-tidy",
            f"--header-filter=/({ours})$", source, "--", "-w", *unit.compilation.flags]
        yield TidyCheck(f"clang-tidy {unit.name()}", command, unit, source)


def mypy_checks(files: list[Path]) -> Iterator[Check]:
    # Run mypy once per directory, because it rejects two files with the same module name in one run.
    for folder in sorted({file.parent for file in files}):
        options = [f"--config-file={SETTINGS}/mypy.ini", f"--cache-dir={BUILD}/mypy/{folder}"]
        yield Check(f"mypy {folder}", ["mypy", *options, *(file for file in files if file.parent == folder)])


def eslint_check(files: list[Path]) -> Check:
    # Install ESLint with npm, because Debian 12's version can't parse current JavaScript.
    installed = SETTINGS / "node_modules/.package-lock.json"
    if not installed.exists() or installed.stat().st_mtime < (SETTINGS / "package-lock.json").stat().st_mtime:
        subprocess.run(["npm", "ci", "--no-audit", "--no-fund", "--loglevel=error"], cwd=SETTINGS, check=True)
    return Check("eslint", [SETTINGS / "node_modules/.bin/eslint", "--max-warnings=0",
                            f"--config={SETTINGS}/eslint.config.mjs", *files])


@contextmanager
def prepared(linters_of: dict[Path, list[str]]) -> Iterator[list[Check]]:
    """Installs the linters, and gives the checks for these files, the slow ones first."""
    def files_of(linter: str) -> list[Path]:
        return [file for file, linters in linters_of.items() if linter in linters]

    subprocess.run(["scripts/setup", "--lint" if files_of("clang-tidy") else "--text-checks"], check=True)
    with tempfile.TemporaryDirectory(prefix="holdfast-lint-") as scratch:
        checks: list[Check] = []
        if files := files_of("clang-tidy"):
            checks += tidy_checks(files, Path(scratch))
        checks += mypy_checks(files_of("mypy"))
        if files := files_of("flake8"):
            checks.append(Check("flake8", ["flake8", f"--config={SETTINGS}/flake8.ini", *files]))
        if files := files_of("shellcheck"):
            checks.append(Check("shellcheck", ["shellcheck", "--format=gcc", *files]))
        if files := files_of("eslint"):
            checks.append(eslint_check(files))
        yield checks
