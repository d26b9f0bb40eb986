"""Collects the figures of bench/tiering, checks their limits, and writes them as tables."""

import pathlib
from collections.abc import Iterator

from harness import ROOT
from tiering_rows import ALL, Figure
from tiering_systems import KVROCKS, TIERED

PAGE = ROOT / "docs/internals/tiering-speed.md"
BEGIN, END = "<!-- bench/tiering writes from here -->\n", "<!-- to here -->\n"
TOLERANCE = 0.1


def write_results(page: pathlib.Path, begin: str, text: str) -> None:
    """Replaces the lines between the marks `begin` and END."""
    before, rest = page.read_text().split(begin)
    page.write_text(f"{before}{begin}{text}\n{END}{rest.split(END, 1)[1]}")


class Report:
    def __init__(self) -> None:
        self._figures: dict[str, dict[str, Figure]] = {}  # by label and system

    def add(self, system: str, figure: Figure) -> None:
        self._figures.setdefault(figure.label, {})[system] = figure

    def missed(self) -> list[str]:
        """Returns the labels of the figures that miss their limit by more than TOLERANCE."""
        return [label for label in self._figures if self._judge(label)[1] > TOLERANCE]

    def tables(self, with_limits: bool) -> str:
        """Returns a table of the figures that several systems have, and one of the others."""
        compared = [label for label, figures in self._figures.items() if len(figures) > 1]
        others = [label for label in self._figures if label not in compared]
        return "\n".join("".join(self._lines(labels, with_limits)) for labels in (compared, others) if labels)

    def publish(self, origin: str) -> None:
        write_results(PAGE, BEGIN, f"{self.tables(with_limits=False)}\n{origin}")

    def _lines(self, labels: list[str], with_limits: bool) -> Iterator[str]:
        systems = [system for system in ALL if any(system in self._figures[label] for label in labels)]
        yield f"| measurement | {' | '.join(systems)} |{' limit |' * with_limits}\n"
        yield f"|---|{'--:|' * len(systems)}{'---|' * with_limits}\n"
        for label in labels:
            figures = (self._figures[label].get(system) for system in systems)
            cells = [label, *(format(figure.value, figure.form) if figure else "" for figure in figures)]
            if with_limits:
                limit, excess = self._judge(label)
                cells.append(limit + (": MISSED" if excess > TOLERANCE else ": just missed" if excess > 0 else ""))
            yield f"| {' | '.join(cells)} |\n"

    def _judge(self, label: str) -> tuple[str, float]:
        """Returns the limit in words, and the share of it by which the figure misses it."""
        ours, theirs = self._figures[label].get(TIERED), self._figures[label].get(KVROCKS)
        if ours is None:
            return "", 0
        if ours.least is not None:
            return f"at least {ours.least:{ours.form}}", 1 - ours.value / ours.least
        most = ours.most_of_kvrocks * theirs.value if ours.most_of_kvrocks and theirs else ours.most
        if most is None:
            return "", 0
        return f"at most {most:{ours.form}}", ours.value / most - 1 if most else ours.value
