"""The tables that compare Holdfast with its goals, and show what bounds it.

Only the terminal shows the goals. The page is a part of the manual, and has just the measurements.
"""

import dataclasses
from collections.abc import Iterable

from cases import GOALS, Case
from summary import OURS, Row, Spread, find, ratio_between
from tables import markdown, number

FLOORS = ("floor", "floor-thread")
DISKLESS = "diskless-3"
BUSY_IDLE_MAX = 0.15
NODE_THREAD_GOAL = 0.4


def table(headings: Iterable[str], lines: list[tuple[str, ...]]) -> str:
    return "\n".join(markdown(tuple(headings), lines)) if lines else ""


def with_range(ratio: Spread) -> str:
    least, most = number(ratio.least), number(ratio.most)
    spread = f" ({least}–{most})" if least != most else ""
    return f"**{number(ratio.median)}**{spread}"


def floor_of(rows: list[Row], case: Case, part: str = "compare") -> Row | None:
    """Returns the faster of the two ways to run the floor."""
    found: list[Row] = [row for name in FLOORS if (row := find(rows, name, case, part))]
    return max(found, key=lambda row: row.rate.median) if found else None


def is_reference(system: str) -> bool:
    """Whether the system is measured only to show a bound."""
    return system in (*FLOORS, DISKLESS) or system.endswith("-copies")


@dataclasses.dataclass(frozen=True)
class Standing:
    """A row's rate divided by that of the single server, and its share of idle processors."""

    ratio: Spread
    idle: float

    def reaches(self, goal: float) -> bool:
        return round(self.ratio.median, 2) >= goal  # as it is printed


def standing(rows: list[Row], row: Row | None, peer: str) -> Standing | None:
    theirs = find(rows, f"{peer}-sync", row.case) if row else None
    ratio = ratio_between(row.rounds, theirs.rounds) if row and theirs else None
    return Standing(ratio, row.spent.get("idle_share", 1)) if row and ratio else None


def verdict(case: Case, ours: Standing, floor: Standing | None, unhindered: Standing | None) -> str:
    """A floor that is slower than Holdfast shows no bound."""
    goal = GOALS[case]
    if ours.reaches(goal):
        return "**met**"
    bounds = []
    if floor and ours.ratio.median <= floor.ratio.median and not floor.reaches(goal):
        bounds.append("system calls")
    if unhindered and unhindered.reaches(goal):
        bounds.append("the round trip" if case.kind == "GET" else "the disk")
    elif round((unhindered or ours).idle, 2) <= BUSY_IDLE_MAX:
        bounds.append("the processors")
    return ", ".join(bounds) or "not found"


def without_the_wait(rows: list[Row], case: Case) -> Row | None:
    leased = dataclasses.replace(case, lease=True)
    found: Row | None = find(rows, OURS, leased) if case.kind == "GET" else find(rows, DISKLESS, case)
    return None if case.lease else found


def comparisons(rows: list[Row], peer: str, with_goal: bool) -> str:
    lines: list[tuple[str, ...]] = []
    for case, goal in GOALS.items():
        ours, floor, unhindered, copies = (standing(rows, row, peer) for row in (
            find(rows, OURS, case), floor_of(rows, case), without_the_wait(rows, case),
            find(rows, f"{peer}-copies", case)))
        if ours:
            judged = (f"{goal:g}", verdict(case, ours, floor, unhindered)) if with_goal else ()
            lines.append((case.name, with_range(ours.ratio), *judged,
                          *(number(each.ratio.median) if each else "" for each in (floor, unhindered, copies)),
                          f"{ours.idle:.0%}"))
    return table(("", f"ratio to `{peer}-sync`", *(("goal", "bound") if with_goal else ()),
                  "floor", "without the wait", "three copies", "idle"), lines)


def micros(value: float) -> str:
    return f"{value:.1f}" if 2 <= value < 10 else f"{value:.{0 if value >= 10 else 2}f}"


def user_and_kernel(row: Row | None, role: str) -> str:
    if not row or not row.spent:
        return ""
    return f"{micros(row.spent[role + '_user'])}+{micros(row.spent[role + '_kernel'])}"


def processor_times(rows: list[Row], peer: str) -> str:
    lines: list[tuple[str, ...]] = []
    for row in rows:
        if row.system == OURS and row.spent and (row.part == "bullmq" or row.part == "compare" and row.case in GOALS):
            lines.append((row.name, user_and_kernel(row, "leader"),
                          user_and_kernel(find(rows, f"{peer}-sync", row.case, row.part), "leader"),
                          user_and_kernel(floor_of(rows, row.case, row.part), "leader"),
                          user_and_kernel(row, "followers"), user_and_kernel(row, "load"),
                          micros(row.spent["rest"]), micros(row.spent["idle"])))
    return table(("µs, user+kernel", "leader", f"`{peer}-sync`", "floor's leader", "both followers", "load", "rest",
                  "idle"), lines)


def node_thread(rows: list[Row], with_goal: bool) -> str:
    lines: list[tuple[str, ...]] = []
    for row in rows:
        alone = find(rows, "io-0", row.case, row.part)
        if not row.system.startswith("io-") or not alone or row is alone:
            continue
        if ratio := ratio_between(row.rounds, alone.rounds, lambda one: one["spent"]["node_thread"]):
            judged = ("met" if round(ratio.median, 2) <= NODE_THREAD_GOAL else "missed",) if with_goal else ()
            lines.append((row.name, row.system.removeprefix("io-"), number(alone.spent["node_thread"]),
                          number(row.spent["node_thread"]), with_range(ratio), *judged))
    return table(("", "`--io-threads`", "µs without them", "µs with them", "ratio",
                  *(("the goal is",) if with_goal else ())), lines)
