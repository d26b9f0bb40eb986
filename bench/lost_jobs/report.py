"""Keeps the measured rows, judges them, and writes them as tables."""

import collections
import dataclasses
import itertools
import json
import pathlib
import statistics
from collections.abc import Iterable, Iterator

from harness import ROOT

from .application import LIBRARIES
from .trace import DOUBLED, LEFT_OUT, LOST, Fate
from .trial import FAULTS

PAGE, PUBLISHED = ROOT / "docs/internals/lost-jobs.md", ROOT / "docs/benchmarks/lost-jobs.json"
BEGIN, END = "<!-- bench/lost-jobs writes from here -->\n", "<!-- to here -->\n"
OURS, OLD, VALKEY = SYSTEMS = ("holdfast", "old", "valkey")
TIMES = 15
ALLOWED_JOBS, ALLOWED_SHARE = 3, 0.1


@dataclasses.dataclass(frozen=True)
class Row:
    system: str
    library: str
    fault: str
    program: str  # its name and version
    machine: str
    resends: bool
    jobs: int  # the acknowledged pushes
    fates: dict[str, int]
    pauses: list[float]  # the seconds for each fault


def count(rows: Iterable[Row], fates: Iterable[Fate] = (*LOST, *DOUBLED)) -> int:
    return sum(row.fates.get(fate, 0) for row, fate in itertools.product(rows, fates))


def table(header: list[str], lines: Iterable[list[str]], left_columns: int) -> str:
    rule = "|" + "---|" * left_columns + "--:|" * (len(header) - left_columns) + "\n"
    first, *rest = ("| " + " | ".join(cells) + " |\n" for cells in (header, *lines))
    return "".join([first, rule, *rest])


class Report:
    """The rows in a file. A new row replaces the one of the same system, library and fault."""

    def __init__(self, file: pathlib.Path) -> None:
        self.file = file
        rows = [Row(**fields) for fields in json.loads(file.read_text())] if file.exists() else []
        self.rows = {(row.system, row.library, row.fault): row for row in rows}

    def add(self, row: Row) -> None:
        self.rows[row.system, row.library, row.fault] = row
        self.save(self.file)

    def remove(self, key: tuple[str, str, str]) -> None:
        self.rows.pop(key, None)
        self.save(self.file)

    def save(self, file: pathlib.Path) -> None:
        lines = (json.dumps(dataclasses.asdict(row)) for _, row in sorted(self.rows.items()))
        file.write_text("[\n" + ",\n".join(lines) + "\n]\n")

    def select(self, system: str, libraries: Iterable[str] = LIBRARIES, faults: Iterable[str] = FAULTS) -> list[Row]:
        return [self.rows[key] for key in itertools.product([system], libraries, faults) if key in self.rows]

    def is_complete(self) -> bool:
        """Tells whether all rows are there, each with all its faults, and with the same kind of producer."""
        rows = [row for system in SYSTEMS for row in self.select(system) if len(row.pauses) == TIMES]
        return len(rows) == len(SYSTEMS) * len(LIBRARIES) * len(FAULTS) and len({row.resends for row in rows}) == 1

    def misses(self) -> Iterator[str]:
        """Describes each limit that Holdfast exceeds. REQUIRES: is_complete()."""
        for key, library in LIBRARIES.items():
            ours, old = (count(self.select(system, [key])) for system in (OURS, OLD))
            if ours > max(ALLOWED_JOBS, ALLOWED_SHARE * old):
                yield (f"{library.name}: {ours} jobs were lost or doubled, which is more than {ALLOWED_JOBS}, "
                       f"and more than a tenth of the old release's {old}")
        ours, theirs = (count(self.select(system)) for system in (OURS, VALKEY))
        if ours > theirs:
            yield f"all libraries: {ours} jobs were lost or doubled, and {theirs} with Valkey"

    def text(self) -> str:
        systems = [system for system in SYSTEMS if self.select(system)]
        names = [self.select(system)[0].program.partition(" at ")[0] for system in systems]
        totals = [[library.name, *(str(count(self.select(system, [key]))) for system in systems)]
                  for key, library in LIBRARIES.items()]
        totals.append(["all four", *(f"**{count(self.select(system))}**" for system in systems)])
        totals.append(["acknowledged jobs",
                       *(f"{sum(row.jobs for row in self.select(system)):,}" for system in systems)])
        faults = [[library.name, fault, *(self._cell(system, key, fault) for system in systems)]
                  for (key, library), fault in itertools.product(LIBRARIES.items(), FAULTS)]
        fates = [[library.name, fate, *map(str, counts)]
                 for (key, library), fate in itertools.product(LIBRARIES.items(), (*LOST, *DOUBLED, *LEFT_OUT))
                 if any(counts := [count(self.select(system, [key]), [fate]) for system in systems])]
        return "\n".join([table(["lost or doubled jobs", *names], totals, 1),
                          "Each cell below has the lost jobs, the doubled jobs, and the median and longest pause.\n",
                          table(["library", "fault", *names], faults, 2),
                          "The trace gives each job its cause. Those \"by the library\" are not counted above.\n",
                          table(["library", "cause", *names], fates, 2), self._origins()])

    def publish(self) -> None:
        before, rest = PAGE.read_text().split(BEGIN)
        PAGE.write_text(before + BEGIN + self.text() + END + rest.split(END)[1])
        self.save(PUBLISHED)

    def _cell(self, system: str, library: str, fault: str) -> str:
        row = self.rows.get((system, library, fault))
        if row is None:
            return "not measured"
        return (f"{count([row], LOST)} lost, {count([row], DOUBLED)} doubled, "
                f"{statistics.median(row.pauses):.1f} to {max(row.pauses):.1f} s")

    def _origins(self) -> str:
        programs = collections.defaultdict(list)
        for machine, program in sorted({(row.machine, row.program) for row in self.rows.values()}):
            programs[machine].append(program)
        return "".join(f"`bench/lost-jobs` measured {', '.join(names)} on {machine}.\n"
                       for machine, names in programs.items())
