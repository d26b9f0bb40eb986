"""Draws the results as SVG files. Equal numbers give equal files."""

import os

import matplotlib

matplotlib.use("svg")
matplotlib.rcParams.update({
    "svg.hashsalt": "holdfast", "svg.fonttype": "none", "font.size": 9,
    "axes.spines.top": False, "axes.spines.right": False, "axes.grid": True, "grid.alpha": 0.3,
    "axes.axisbelow": True, "legend.frameon": False,
})

import matplotlib.pyplot as plt
from matplotlib.ticker import LogLocator, NullLocator

from cases import size_name

COLOURS = {"holdfast": "#0b6e99", "etcd": "#c2571a", "redis-sync": "#5a8f29",
           "redis-memory": "#9a9a9a", "tls": "#6fb3d1", "redis-tls": "#a3c77e",
           "scraped": "#7a5ea8"}
AXES = {  # for each part, the name of what varies, and a function that reads it from a row
    "nodes": ("nodes", lambda row: int(row.system.split("-")[1])),
    "values": ("bytes of a value", lambda row: row.case.value_bytes),
    "keys": ("keys", lambda row: row.case.keys),
    "clients": ("clients", lambda row: row.case.clients),
}


def colour(system):
    return COLOURS.get(system.replace("valkey", "redis")) or COLOURS.get(system.split("-")[0], "black")


def short(value, _=None):
    """Formats a number briefly: 20k, 3M, 0.5."""
    for least, letter in ((1e6, "M"), (1e3, "k")):
        if value >= least:
            return f"{value / least:g}{letter}"
    return f"{value:g}"


def plain(axis):
    """Labels a logarithmic axis with numbers such as 20k instead of powers of ten."""
    axis.set_major_locator(LogLocator(subs=(1, 2, 5)))
    axis.set_major_formatter(short)
    axis.set_minor_locator(NullLocator())


def edges(values):
    """Returns the two ticks of a logarithmic axis that enclose all values."""
    ticks = [digit * 10 ** power for power in range(-4, 10) for digit in (1, 2, 5)]
    return (max(tick for tick in ticks if tick <= min(values)),
            min(tick for tick in ticks if tick >= max(values)))


def save(figure, folder, name, top=1):
    figure.tight_layout(rect=(0, 0, 1, top))
    figure.savefig(os.path.join(folder, name), metadata={"Date": None})
    plt.close(figure)
    return name


def plot_open(rows, folder):
    """The rate that is served and its latency, against the rate that is offered."""
    systems = list(dict.fromkeys(row.system for row in rows))
    figure, grid = plt.subplots(2, len(systems), figsize=(3.4 * len(systems) + 0.6, 5),
                                sharex="col", sharey="row", squeeze=False)
    for column, system in enumerate(systems):
        mine = sorted((row for row in rows if row.system == system),
                      key=lambda row: row.extra["offered_rate"])
        offered = [row.extra["offered_rate"] for row in mine]
        served, late = grid[0][column], grid[1][column]
        served.plot(offered, [row.rate.median for row in mine], "o-", ms=3, color=colour(system))
        served.plot(offered, offered, ":", color="grey", lw=0.8)
        served.set(title=system, xscale="log", yscale="log")
        for style, name, value_of in (("o-", "p50", lambda row: row.p50.median),
                                      ("s--", "p99", lambda row: row.p99.median),
                                      ("^:", "p99.9", lambda row: row.extra["p999"])):
            late.plot(offered, [value_of(row) for row in mine], style, ms=3, label=name,
                      color=colour(system))
        late.set(xlabel="offered, operations a second", yscale="log")
        late.legend()
        for axis in (served.xaxis, served.yaxis, late.yaxis):
            plain(axis)
    grid[0][0].set_ylabel("served, operations a second")
    grid[1][0].set_ylabel("ms from when it was due")
    return save(figure, folder, "open.svg")


def plot_costs(rows, part, axes):
    """Draws a line for the reads and one for the writes of each system. Returns them by name."""
    label, size_of = AXES[part]
    drawn = {}
    for kind, style in (("SET", "o-"), ("GET", "s--")):
        for system in ("holdfast", "valkey-sync", "redis-sync"):
            line = sorted((size_of(row), row.cpu.median) for row in rows
                          if row.case.kind == kind and row.system.startswith(system))
            if line:
                drawn[f"{kind}, {system}"], = axes.plot(*zip(*line), style, ms=3,
                                                        color=colour(system), clip_on=False)
    sizes = sorted(set(map(size_of, rows)))
    axes.set(xlabel=label, xscale="linear" if part == "nodes" else "log", yscale="log",
             ylim=edges([row.cpu.median for row in rows]), ylabel="CPU s per million")
    axes.set_xticks(sizes, [size_name(size) if part == "values" else short(size)
                            for size in sizes])
    axes.xaxis.set_minor_locator(NullLocator())
    plain(axes.yaxis)
    return drawn


def plot_scaling(rows, folder):
    """Processor time of all servers per operation, by nodes, value size, keys and clients."""
    parts = [part for part in AXES if any(row.part == part for row in rows)]
    lines = -(-len(parts) // 2)
    figure, grid = plt.subplots(lines, min(2, len(parts)), figsize=(8, 0.6 + 2.8 * lines),
                                squeeze=False)
    for axes in grid.flat[len(parts):]:
        axes.axis("off")
    drawn = {}
    for part, axes in zip(parts, grid.flat):
        drawn |= plot_costs([row for row in rows if row.part == part], part, axes)
    # Leave room for the legend above the plots.
    figure.legend(drawn.values(), drawn.keys(), ncol=len(drawn), loc="upper center")
    return save(figure, folder, "scaling.svg", top=1 - 0.4 / figure.get_figheight())


def draw(rows, folder):
    """Draws all plots for which there are rows, and returns the names of the files."""
    drawn = []
    for plot, parts in ((plot_open, ("open",)), (plot_scaling, tuple(AXES))):
        wanted = [row for row in rows if row.part in parts]
        if wanted:
            drawn.append(plot(wanted, folder))
    return drawn
