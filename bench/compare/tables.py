"""Formats the results as tables, for the terminal and in Markdown."""

from summary import in_order

HEADINGS = ("", "operations/s", "least – most", "p50 ms", "p99 ms", "memory MB", "Holdfast is",
            "µs: leader", "its main thread", "followers", "load", "rest", "idle")


def number(value):
    """Formats a number with about three digits."""
    if value >= 100:
        return f"{value:,.0f}"
    return f"{value:.1f}" if value >= 10 else f"{value:.2f}"


def times(ratio):
    if ratio is None:
        return ""
    text = f"{number(ratio.median)} times"
    if ratio.least == ratio.most:
        return text
    return f"{text} ({number(ratio.least)} – {number(ratio.most)})"


def troubles(row):
    elections = f" ({row.elections:g} elections!)" if row.elections else ""
    return elections + (f" ({row.errors} errors!)" if row.errors else "")


def cells(row):
    name = row.system + troubles(row)
    return (name, number(row.rate.median), f"{number(row.rate.least)} – {number(row.rate.most)}",
            f"{row.p50.median:.2f}", f"{row.p99.median:.2f}", f"{row.memory_bytes / 1e6:,.0f}",
            times(row.ratio), *spent_cells(row.spent))


def spent_cells(spent):
    """The processors' time for each operation, as user+kernel. Earlier versions did not record it."""
    if not spent:
        return ("",) * 6
    both = lambda role: f"{number(spent[role + '_user'])}+{number(spent[role + '_kernel'])}"
    return (both("leader"), number(spent["node_thread"]), both("followers"), both("load"),
            number(spent["rest"]), f"{number(spent['idle'])} ({spent['idle_share']:.0%})")


def by_case(rows):
    groups = {}
    for row in rows:
        groups.setdefault((row.part, row.name), []).append(row)
    return groups


def for_terminal(rows):
    lines = []
    for (_, name), group in by_case(rows).items():
        table = [HEADINGS, *map(cells, group)]
        widths = [max(len(line[i]) for line in table) for i in range(len(HEADINGS))]
        lines += ["", name]
        for line in table:
            text = [cell.ljust(width) if i == 0 else cell.rjust(width)
                    for i, (cell, width) in enumerate(zip(line, widths))]
            lines.append("  " + "  ".join(text).rstrip())
    return "\n".join(lines)


def markdown(headings, lines):
    """Yields the lines of a table. The first column is left-aligned, the others right-aligned."""
    yield "| " + " | ".join(headings) + " |"
    yield "|---|" + "---:|" * (len(headings) - 1)
    for line in lines:
        yield "| " + " | ".join(line) + " |"


def line_of(row):
    """The name of a case, with the number of nodes unless that is three."""
    nodes = "" if row.system.startswith("io") else row.system.partition("-")[2]
    return row.name + {"1": ", 1 node", "5": ", 5 nodes", "7": ", 7 nodes"}.get(nodes, "")


def by_system(rows, title, cell):
    """Returns a table with a line for each case, and a column for each system."""
    columns = list(dict.fromkeys(map(column_of, in_order({row.system for row in rows}))))
    lines = {}
    for row in rows:
        lines.setdefault(line_of(row), {}).setdefault(column_of(row.system), cell(row))
    return "\n".join(markdown([title, *columns],
                              ([name, *(line.get(column, "") for column in columns)]
                               for name, line in lines.items())))


def overview(rows):
    """Returns the rates of all systems, and how many times faster than the others Holdfast is."""
    return by_system(rows, "operations/s (Holdfast's rate divided by it)", overview_cell)


def column_of(system):
    return system if system.startswith(("redis", "valkey", "io")) else system.split("-")[0]


def overview_cell(row):
    rate = number(row.rate.median)
    if row.ratio is None:
        return (f"**{rate}**" if row.system.startswith("holdfast") else rate) + troubles(row)
    least, most = number(row.ratio.least), number(row.ratio.most)
    spread = f", {least}–{most}" if least != most else ""
    return f"{rate} ({number(row.ratio.median)}{spread}){troubles(row)}"


def open_loop(rows):
    headings = ("", "share of the maximum", "offered /s", "served /s", "p50 ms", "p99 ms",
                "p99.9 ms", "elections")
    return "\n".join(markdown(headings, (
        (row.system, f"{row.case.share:g}", number(row.extra["offered_rate"]),
         number(row.rate.median), number(row.p50.median), number(row.p99.median),
         number(row.extra["p999"]), f"{row.elections:g}") for row in rows)))
