"""Draws the latency of writes over time as SVG, with one panel for each system."""

import html
import math
from collections.abc import Iterator

from systems import Figures, Rounds
from timeline import CHORES, DATA_MB, DOWN_AFTER_MS, ELECTION_MS, RATE, SECONDS, WRITES_PER_SLICE, slowest_ms

WIDTH, LEFT, RIGHT = 880, 72, 856
HEAD, PANEL, PLOT = 112, 218, 150  # the heights of the heading, of a panel, and of the plot in a panel
DECADES = ("0.1 ms", "1 ms", "10 ms", "100 ms", "1 s", "10 s")
INK, GREY = "#1f2328", "#59636e"


def x_of(second: float) -> float:
    return round(LEFT + (RIGHT - LEFT) * second / int(SECONDS), 1)


def y_of(ms: float) -> float:
    return round(PLOT * max(0, 1 - math.log10(max(1, ms * 10)) / (len(DECADES) - 1)), 1)


def text(x: float, y: float, words: str, color: str = GREY, anchor: str = "start", is_heading: bool = False) -> str:
    font = ' font-size="16" font-weight="bold"' * is_heading
    return f'<text x="{x:g}" y="{y:g}" fill="{color}" text-anchor="{anchor}"{font}>{html.escape(words)}</text>'


def plot(slices: list[Figures], chores: list[Figures], color: str) -> Iterator[str]:
    for chore in chores:
        begin, end = x_of(chore["begin"]), x_of(chore["end"])
        yield f'<rect x="{begin}" width="{max(2, end - begin):.1f}" height="{PLOT}" fill="#eaeef2"/>'
    for power, label in enumerate(DECADES, -1):
        yield f'<path d="M{LEFT} {y_of(10 ** power)}H{RIGHT}" stroke="#d1d9e0" stroke-width="0.6"/>'
        yield text(LEFT - 8, y_of(10 ** power) + 4, label, anchor="end")
    for figure, opacity in (("p50", 0.4), ("most", 1)):
        points = " ".join(f"{x_of(one['at'])},{y_of(one[figure])}" for one in slices)
        yield (f'<polyline points="{points}" fill="none" stroke="{color}" stroke-width="1.3" '
               f'stroke-linejoin="round" opacity="{opacity}"/>')
    for name, chore in zip(CHORES, chores):
        yield text(x_of(chore["begin"]) + 5, 15, f"{name}: up to {slowest_ms(slices, chore):,.0f} ms", INK)


def draw(found: dict[str, Rounds], peer: str) -> str:
    panels = (("holdfast", "Holdfast, three nodes", "#0b62c4",
               f"election timeout {ELECTION_MS[0]}–{ELECTION_MS[1]} ms; a killed process is noticed at once"),
              ("peer", f"{peer}, two replicas and Sentinel", "#c4500b",
               f"down-after-milliseconds {DOWN_AFTER_MS}, appendfsync always"))
    title = f"Latency of {RATE:,} writes a second, counted from when each was due"
    bottom = HEAD + PANEL + PLOT
    lines = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" viewBox="0 0 {WIDTH} {bottom + 36}" role="img" '
             'font-family="Helvetica, Arial, sans-serif" font-size="13">',
             f"<title>{title}</title>", '<rect width="100%" height="100%" rx="6" fill="white"/>',
             text(LEFT, 28, title, INK, is_heading=True),
             text(LEFT, 47, f"Dark: the slowest write in each {WRITES_PER_SLICE / RATE} s. Light: the median. "
                            f"{DATA_MB} MB of data; all servers on one machine.")]
    for number, (system, heading, color, timeouts) in enumerate(panels):
        writes = found["writes"][system][0]
        lines += [f'<g transform="translate(0 {HEAD + number * PANEL})">',
                  text(LEFT, -29, heading, color, is_heading=True), text(LEFT, -11, timeouts),
                  text(RIGHT, -29, f"{writes['lost']:,} lost", color, "end", is_heading=True),
                  text(RIGHT, -11, f"of {writes['acknowledged']:,} acknowledged writes", anchor="end"),
                  *plot(found["slices"][system], found["chores"][system], color), "</g>"]
    lines += [text(x_of(second), bottom + 20, f"{second} s", anchor="middle") for second in range(0, SECONDS + 1, 5)]
    return "\n".join([*lines, "</svg>\n"])
