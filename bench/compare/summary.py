"""Calculates medians, spreads, and the ratios of the systems within each round."""

import collections
import dataclasses
import statistics

from cases import Case

OURS = "holdfast-3"
# These parts compare systems with each other.
COMPARED = ("compare", "delay", "bullmq", "follower", "five", "tls")


@dataclasses.dataclass(frozen=True)
class Spread:
    median: float
    least: float
    most: float

    @classmethod
    def of(cls, values):
        values = list(values)
        return cls(statistics.median(values), min(values), max(values))


@dataclasses.dataclass(frozen=True)
class Row:
    """The results of all rounds of one case with one system."""

    part: str
    case: Case
    system: str
    rate: Spread
    p50: Spread
    p99: Spread
    cpu: Spread  # processor seconds per million operations
    memory_bytes: float
    elections: int
    errors: int
    others: float  # the largest share of the processors that other programs took
    ratio: Spread | None  # Holdfast's rate divided by this one, in the same round
    extra: dict  # an open loop's p999, offered_rate and most_rate
    spent: dict  # microseconds of the processors for each operation, by who took them
    rounds: dict  # the measurements, by the number of their round

    @property
    def name(self):
        return self.case.name


def ours_of(system):
    """The Holdfast cluster to compare a system with: as many nodes as etcd has, three for Redis."""
    kind, _, nodes = system.partition("-")
    return f"holdfast-{nodes}" if kind == "etcd" else OURS


def ratio_of(measured, system):
    ours = ours_of(system)
    return ratio_between(measured.get(ours, {}), measured[system]) if system != ours else None


def ratio_between(rounds, others, value_of=lambda measurement: measurement["rate"]):
    """Divides within each round. Returns None if the measurements have no round in common."""
    ratios = [value_of(measurement) / value_of(others[number])
              for number, measurement in rounds.items() if number in others]
    return Spread.of(ratios) if ratios else None


def summarize(found):
    """Returns a row for each part, case and system, in the order of the first measurements."""
    groups = collections.defaultdict(lambda: collections.defaultdict(dict))
    for row in found:
        groups[row["part"], Case(**row["case"])][row["system"]][row["round"]] = row
    return [summarize_one(part, case, system, measured)
            for (part, case), measured in groups.items() for system in in_order(measured)]


def in_order(names):
    kinds = ["holdfast", "other", "diskless", "io", "counted", "scraped", "tls", "valkey", "redis", "etcd",
             "floor"]
    return sorted(names, key=lambda name: (kinds.index(name.split("-")[0]),
                                           not name.endswith("-sync"), name))


def summarize_one(part, case, system, measured):
    rows = list(measured[system].values())
    spread = lambda name: Spread.of(row[name] for row in rows)
    ratio = ratio_of(measured, system) if not system.startswith("holdfast") else None
    extra = {name: statistics.median(row[name] for row in rows)
             for name in ("p999", "offered_rate", "most_rate", "unsent") if name in rows[0]}
    spent = {name: statistics.median(row["spent"][name] for row in rows)
             for name in rows[0].get("spent", ())}
    return Row(part, case, system, spread("rate"), spread("p50"), spread("p99"),
               spread("cpu_per_million"), max(row["memory_bytes"] for row in rows),
               sum(row["elections"] for row in rows), sum(row["errors"] for row in rows),
               max(row["others"] for row in rows), ratio, extra, spent, measured[system])


def summarize_profiles(found):
    """Returns a row for each workload, with the medians of its rounds."""
    groups = {}
    for row in found:
        for name, value in row.items():
            if value is not None:
                groups.setdefault(row["name"], {}).setdefault(name, []).append(value)
    return [{name: values[-1] if isinstance(values[-1], str) else statistics.median(values)
             for name, values in group.items()} for group in groups.values()]


def find(rows, system, case, part="compare"):
    for row in rows:
        if (row.part, row.system, row.case) == (part, system, case):
            return row
    return None
