"""Turns the rounds of a run into tables, and those into the page."""

import dataclasses
import json
import pathlib
import statistics
import string
from collections.abc import Iterable

from measuring import (ALONE, AT_FOLLOWER, BOTH, LOCAL, NEARBY, PAGE, PAGE_REQUESTS, PERCENTILES, PRIMARY, SPREAD_MAX,
                       spread_of)
from systems import Rounds
from timeline import CHORES, METHOD, slowest_ms

PICTURE = "benchmarks/timeline.svg"
README_BEGIN, README_END = "<!-- scripts/bench writes from here -->\n", "<!-- to here -->\n"
OLD_ETCD = "**etcd 3.4 is out of support.** It is the version of Debian 12, and a current one may be faster.\n\n"
OTHER_RUN = string.Template("""

This table is from another run: `$command` measured **$holdfast** on $date, with $peer and $etcd installed.
The machine was: $machine. Other work took $others of the CPUs.""")


@dataclasses.dataclass
class Result:
    """The content of results.json."""

    facts: dict[str, str]  # for page.template
    peer: str  # the heading of the system that Holdfast is compared with
    failures: list[str]
    found: dict[str, dict[str, Rounds]]  # by part and load
    other_runs: dict[str, dict[str, str]] = dataclasses.field(default_factory=dict)  # parts with facts of their own

    def as_json(self) -> str:
        """Has one line for each load."""
        return json.dumps(dataclasses.asdict(self)).replace("}]}, ", "}]},\n") + "\n"


def together(results: list[Result]) -> Result:
    """Takes each row from the last run that has it, because a ratio is valid only within one run. Each part keeps the
    facts of the runs that its rows come from, and the head of the page shows those that most parts share."""
    def all_of(texts: Iterable[str]) -> str:
        return "; ".join(dict.fromkeys(texts))

    found: dict[str, dict[str, Rounds]] = {}
    facts_by_part = {}
    for part in dict.fromkeys(part for each in results for part in each.found):
        sources = {load: each for each in results for load in each.found.get(part, {})}
        found[part] = {load: each.found[part][load] for load, each in sources.items()}
        if runs := [each.other_runs.get(part, each.facts) for each in sources.values()]:
            facts_by_part[part] = {name: all_of(run[name] for run in runs) for name in runs[0]}
    all_facts = list(facts_by_part.values())
    usual = max(all_facts, key=all_facts.count, default=results[0].facts)
    return Result(usual, all_of(each.peer for each in results),
                  [failure for each in results for failure in each.failures], found,
                  {part: facts for part, facts in facts_by_part.items() if facts != usual})


def number(value: float) -> str:
    """Has about three digits."""
    return f"{value:,.{0 if value >= 100 else 1 if value >= 10 else 2}f}"


def median(rounds: Rounds, system: str, figure: str) -> float:
    return float(statistics.median(each[figure] for each in rounds[system]))


def ratio(rounds: Rounds, figure: str, system: str = "holdfast", by: str = "peer") -> float:
    return median(rounds, system, figure) / median(rounds, by, figure)


def largest_spread(rounds: Rounds, figure: str) -> float:
    return float(max(spread_of(rounds[system], figure) for system in rounds if system != ALONE))


def percent(share: float) -> str:
    """Rounds down, so that only a spread with the mark reads as 10%."""
    return f"{int(share * 100)}%" + "†" * (share >= SPREAD_MAX)


def table(headings: Iterable[str], lines: list[list[str]]) -> str:
    """Leaves out the columns that are empty."""
    columns = [column for column in zip(headings, *lines) if any(column[1:])]
    head, *rows = ["| " + " | ".join(row) + " |" for row in zip(*columns)] or ["Not measured."]
    return "\n".join([head, "|---|" + "--:|" * (len(columns) - 1), *rows]) if rows else head


def mean_of(found: dict[str, Rounds], figure: str, system: str = "holdfast", by: str = "peer") -> str:
    ratios = [ratio(rounds, figure, system, by) for rounds in found.values() if {system, by} <= set(rounds)]
    return f"{statistics.geometric_mean(ratios):.2f}" if ratios else ""


def throughput(found: dict[str, Rounds], peer: str) -> str:
    def rate(rounds: Rounds, system: str) -> str:
        return (f"{number(median(rounds, system, 'rate'))} ({percent(spread_of(rounds[system], 'rate'))})"
                if system in rounds else "")

    others = {"lease": "`lease`", LOCAL[0]: "`local`", LOCAL[1]: "`local`, at a follower", PRIMARY: "primary",
              "waitaof": "`WAITAOF`", "etcd": "etcd"}
    return table(("operations/s (spread)", "Holdfast", peer, "ratio", *others.values()), [
        [load, rate(rounds, "holdfast"), rate(rounds, "peer"),
         f"**{ratio(rounds, 'rate'):.2f}**" if set(BOTH) <= set(rounds) else "",
         *(rate(rounds, system) for system in others)] for load, rounds in found.items()])


def zones(found: dict[str, Rounds], peer: str) -> str:
    def page_ms(rounds: Rounds, system: str) -> str:
        return number(1000 * PAGE_REQUESTS / median(rounds, system, "rate")) if system in rounds else ""

    columns = {"Holdfast, `read-mode local`": LOCAL, "Holdfast": ("holdfast", "holdfast" + AT_FOLLOWER),
               "etcd": ("etcd", "etcd" + AT_FOLLOWER), f"{peer}, which syncs on one disk": ("peer" + NEARBY, "peer")}
    lines = [[name + load.removeprefix(PAGE), *(page_ms(rounds, system) for system in systems)]
             for load, rounds in found.items() for name, systems in columns.items()]
    return table(("milliseconds for a page", "in the leader's zone", "in another zone"),
                 [line for line in lines if any(line[1:])])


def latency(found: dict[str, Rounds], peer: str) -> str:
    def percentiles(rounds: Rounds, system: str) -> list[str]:
        """If many requests were still unsent at the end, their times are only lower bounds."""
        is_behind = median(rounds, system, "unsent") > median(rounds, system, "offered") / 100
        return ["over " * is_behind + number(median(rounds, system, name)) for name in PERCENTILES]

    names = {"holdfast": "Holdfast", "peer": peer}
    return table(("milliseconds", "system", "median", "99th percentile", "99.9th percentile"), [
        [load, names.get(system, system), *percentiles(rounds, system)]
        for load, rounds in found.items() for system in rounds])


def timeline(found: dict[str, Rounds], peer: str) -> str:
    return table(("slowest write in ms", *CHORES, "acknowledged writes", "lost"), [
        ["Holdfast" if system == "holdfast" else f"{peer} with Sentinel",
         *(number(slowest_ms(found["slices"][system], chore)) for chore in found["chores"][system]),
         f"{writes['acknowledged']:,}", f"{writes['lost']:,}"]
        for system, (writes,) in found.get("writes", {}).items()])


def workloads(found: dict[str, Rounds], peer: str) -> str:
    lines = [[load, number(median(rounds, "holdfast", "leader")), number(median(rounds, "peer", "leader")),
              f"**{ratio(rounds, 'leader'):.2f}**",
              number(median(rounds, PRIMARY, "leader")) if PRIMARY in rounds else "",
              mean_of({load: rounds}, "leader", by=PRIMARY), percent(largest_spread(rounds, "leader")),
              mean_of({load: rounds}, "leader", ALONE), number(median(rounds, "holdfast", "follower")),
              f"{ratio(rounds, 'rate'):.2f}"]
             for load, rounds in found.items()]
    if found:
        lines.append(["**geometric mean**", "", "", f"**{mean_of(found, 'leader')}**", "",
                      mean_of(found, "leader", by=PRIMARY), "", mean_of(found, "leader", ALONE), "",
                      mean_of(found, "rate")])
    return table(("µs per operation", "leader", peer, "ratio", "primary", "ratio to primary", "spread",
                  "ratio of one node", "follower", "ratio of rates"), lines)


def memory(found: dict[str, Rounds], peer: str) -> str:
    lines = [[shape, number(median(rounds, "holdfast", "bytes")), number(median(rounds, "peer", "bytes")),
              f"**{ratio(rounds, 'bytes'):.2f}**"] for shape, rounds in found.items()]
    if found:
        lines.append(["**geometric mean**", "", "", f"**{mean_of(found, 'bytes')}**"])
    return table(("bytes per element", "Holdfast", peer, "ratio"), lines)


def steadiness(result: Result) -> str:
    measured = [(rounds, figure) for part, figure in (("throughput", "rate"), ("workloads", "leader"))
                for rounds in result.found[part].values()]
    if not any(len(each) > 1 for rounds, _ in measured for each in rounds.values()):
        return "No load has several rounds, so the spreads tell nothing."
    count = sum(largest_spread(rounds, figure) >= SPREAD_MAX for rounds, figure in measured)
    if count == 0:
        return "Every spread is below a tenth."
    return f"In {count} of {len(measured)} rows, a spread is a tenth or more, and is marked with †."


def tables(result: Result) -> dict[str, str]:
    return {write.__name__: write(result.found.get(write.__name__, {}), result.peer)
            for write in (throughput, zones, latency, timeline, workloads, memory)}


def for_terminal(result: Result) -> str:
    texts = []
    for part, text in tables(result).items():
        rows = [line.replace("*", "").replace("`", "").split("|")[1:-1]
                for line in text.split("\n") if not line.startswith("|-")]
        widths = [max(map(len, column)) for column in zip(*rows)]
        if result.found.get(part):
            texts.append("\n".join(row[0].ljust(widths[0]) + "".join(map(str.rjust, row[1:], widths[1:]))
                                   for row in rows))
    return "\n\n".join([*texts, f"{steadiness(result)} Other work took {result.facts['others']} of the CPUs."])


def text_of(result: Result, note: str = "") -> str:
    failures = "".join(f"- {failure}\n" for failure in result.failures)
    template = string.Template(pathlib.Path(__file__).with_name("page.template").read_text())
    texts = tables(result)
    for part, facts in result.other_runs.items():
        texts[part] += OTHER_RUN.substitute(facts)
    return template.substitute(
        result.facts | texts, kind=result.peer, steadiness=steadiness(result), note=note and f" {note}",
        old_etcd=OLD_ETCD * result.facts["etcd"].startswith("etcd 3.4."),
        method=METHOD, exception=", except for the tables that name another run" * bool(result.other_runs),
        picture=f"![The latency of writes over time]({PICTURE})\n\n" * bool(result.found.get("timeline")),
        failures=failures and f"**These measurements failed** and are missing below:\n\n{failures}\n")


def readme_with(result: Result, readme: str) -> str:
    """Renews the README's table of zones. It leaves out etcd, because only the page says which version that is."""
    lines = [line for line in tables(result)["zones"].split("\n") if not line.startswith("| etcd")]
    before, rest = readme.split(README_BEGIN)
    return before + README_BEGIN + "\n".join(lines) + "\n" + rest[rest.index(README_END):]
