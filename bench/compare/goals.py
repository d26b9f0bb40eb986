"""The tables that compare Holdfast with its goals, and show what bounds it."""

from collections.abc import Iterable

from cases import GOALS, Case
from summary import OURS, Row, Spread, find, ratio_between
from tables import markdown, number

FLOORS = ("floor", "floor-thread")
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


def verdict(ratio: float, goal: float, floor: Spread | None) -> str:
    """Judges the ratios as they are printed. A floor that is slower than Holdfast shows no bound."""
    if round(ratio, 2) >= goal:
        return "met"
    return "out of reach" if floor and ratio <= floor.median and round(floor.median, 2) < goal else "missed"


def idle_share(row: Row) -> str:
    return f"{row.spent['idle_share']:.0%}" if row.spent else ""


def goals(rows: list[Row], peer: str) -> str:
    lines: list[tuple[str, ...]] = []
    for case, goal in GOALS.items():
        ours, theirs = find(rows, OURS, case), find(rows, f"{peer}-sync", case)
        if ours and theirs and (ratio := ratio_between(ours.rounds, theirs.rounds)):
            best = floor_of(rows, case)
            floor = ratio_between(best.rounds, theirs.rounds) if best else None
            lines.append((case.name, with_range(ratio), f"{goal:g}", verdict(ratio.median, goal, floor),
                          number(floor.median) if floor else "", idle_share(ours)))
    return table(("", f"ratio to `{peer}-sync`", "goal", "the goal is", "floor's ratio", "idle"), lines)


def micros(value: float) -> str:
    return f"{value:.1f}" if 2 <= value < 10 else f"{value:.{0 if value >= 10 else 2}f}"


def user_and_kernel(row: Row | None, role: str) -> str:
    if not row or not row.spent:
        return ""
    return f"{micros(row.spent[role + '_user'])}+{micros(row.spent[role + '_kernel'])}"


def processor_times(rows: list[Row], peer: str) -> str:
    lines: list[tuple[str, ...]] = []
    for row in rows:
        if row.system == OURS and row.spent and row.part in ("compare", "bullmq"):
            lines.append((row.name, user_and_kernel(row, "leader"),
                          user_and_kernel(find(rows, f"{peer}-sync", row.case, row.part), "leader"),
                          user_and_kernel(floor_of(rows, row.case, row.part), "leader"),
                          user_and_kernel(row, "followers"), user_and_kernel(row, "load"),
                          micros(row.spent["rest"]), micros(row.spent["idle"])))
    return table(("µs, user+kernel", "leader", f"`{peer}-sync`", "floor's leader", "both followers", "load", "rest",
                  "idle"), lines)


def node_thread(rows: list[Row]) -> str:
    lines: list[tuple[str, ...]] = []
    for row in rows:
        alone = find(rows, "io-0", row.case, row.part)
        if row.system != "io-2" or not alone:
            continue
        if ratio := ratio_between(row.rounds, alone.rounds, lambda one: one["spent"]["node_thread"]):
            lines.append((row.name, number(alone.spent["node_thread"]), number(row.spent["node_thread"]),
                          with_range(ratio), f"at most {NODE_THREAD_GOAL}",
                          "met" if round(ratio.median, 2) <= NODE_THREAD_GOAL else "missed"))
    return table(("µs", "`--io-threads 0`", "`--io-threads 2`", "ratio", "goal", "the goal is"), lines)
