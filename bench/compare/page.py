"""Writes the page with the results of a run, any plots, and the numbers as JSON."""

import dataclasses
import json
import os
import re
import statistics
import string

import goals
from cases import GOALS
from summary import COMPARED, summarize, summarize_profiles
from tables import line_of, markdown, number, open_loop, overview

HERE = os.path.dirname(os.path.abspath(__file__))
SCALED = ("nodes", "values", "keys", "clients")  # the parts that vary one size
OPEN_SHARES = (0.5, 0.75, 1, 2)  # the table of the open loop has these; its plot has all

BOUNDS = """## What limits the throughput

All figures but the last are ratios to the rate of the single server. Three comparisons show what limits a load:

- The *floor* (`bench/floor`) is three processes that make only the system calls which a cluster can't avoid, and send
  fixed replies. It shows what this machine allows.
- *Without the wait* is Holdfast with its files in memory, or for `GET` with `--read-mode lease`. It shows what the
  disk, or the round trip to a follower, costs.
- *Three copies* is the other server with two replicas that sync too, but for which no write waits. It shows what the
  same work costs that server here.

*Idle* is the unused share of the CPUs under Holdfast.

"""
RATES = """## Throughput

`90:10` is 90 % `GET` and 10 % `SET`.
A *delay* is added by a relay to each direction between the nodes, and not for clients. A BullMQ job is added,
taken and completed by one Node.js process. Each client of etcd has its own connection. `WAITAOF` can stall for up to
a second when all clients wait at once, which lowers its rates; with one client, it often does.

"""
TIMES = """## CPU time for each operation

Real nodes have a machine each, so the leader's time bounds their rate. The last four columns complete Holdfast's
account; *rest* is the kernel's own threads, the hypervisor and other programs.

"""
THREADS = """## I/O threads

This is the time of the leader's node thread for each operation. It bounds the rate on a machine with many cores.
Threads beyond the number of cores interrupt the node's thread, which adds to its time.

"""
OPEN = """## Open loop

50 clients set keys at a fixed rate, up to twice what the system reached in a closed loop. Latency
counts from when a request was *due*, so above the maximum it grows for as long as the run lasts.

![Served rate and latency, by offered rate](benchmarks/open.svg)

"""
SCALING = """## Processor time and size

The plot has the user and system time of all servers for a million operations. It includes accepting
connections, which matters if thousands of clients send only a few requests each.

![Processor time by nodes, values, keys and clients](benchmarks/scaling.svg)

"""
PROFILE = """## Where the time goes

The median cost of an operation, summed over three nodes. Entries and bytes per sync are those of
one node, with the zeros that the log writes ahead. `perf` counts system calls, context switches and
page faults. `bench/counts` counts allocations and copied bytes, except in the kernel and in inlined
copies. In the flame graphs, the kernel is blue.

"""


def failures(result):
    lines = "".join(f"- {failure}\n" for failure in result["failures"])
    return f"**These measurements failed** and are missing below:\n\n{lines}\n" if lines else ""


def skipped(result):
    reasons = result.get("skipped")
    return f"Not measured: {'; '.join(reasons)}.\n\n" if reasons else ""


def profiles(found):
    if not found:
        return ""
    columns = {"operations_per_entry": "operations per entry",
               "entries_per_sync": "entries per sync", "bytes_per_sync": "bytes per sync",
               "syncs_per_second": "syncs /s", "calls": "system calls",
               "switches": "context switches", "faults": "page faults",
               "allocations": "allocations", "bytes_copied": "bytes copied"}
    lines = []
    for row in summarize_profiles(found):
        picture = f"[picture](benchmarks/{row['flame']})" if "flame" in row else ""
        lines.append((row["name"], *(number(row[column]) if column in row else ""
                                     for column in columns), picture))
    return PROFILE + "\n".join(markdown(("", *columns.values(), "flame graph"), lines)) + "\n\n"


def others(rows):
    if not rows:
        return "an unknown share of the CPUs"
    shares = sorted(row.others for row in rows)
    return f"{statistics.median(shares):.0%} of the CPUs in the median, and {shares[-1]:.0%} at most"


def rounds(rows):
    counts = sorted({len(row.rounds) for row in rows}) or [0]
    return " or ".join(map(str, counts)) + (" round" if counts == [1] else " rounds")


def titled(text, table):
    return f"{text}{table}\n\n" if table else ""


def section(rows, text, table, *parts):
    wanted = [row for row in rows if row.part in parts]
    return titled(text, wanted and table(wanted))


def peer_of(result):
    """Returns the kind of the server that Holdfast was compared with."""
    return "valkey" if any(row["system"].startswith("valkey") for row in result["found"]) else "redis"


def compared(rows, peer):
    """The table leaves out the systems and the ratios that the table of the bounds has."""
    has_goal = lambda row: (row.part, row.system) == ("compare", f"{peer}-sync") and (
        dataclasses.replace(row.case, lease=False) in GOALS)
    return section([dataclasses.replace(row, ratio=None) if has_goal(row) else row
                    for row in rows if not goals.is_reference(row.system)], RATES, overview, *COMPARED)


def scaling(rows):
    """The table leaves out the cases that the page has already, so that each figure stands once."""
    shown = {line_of(row) for row in rows if row.part in COMPARED}
    return section([row for row in rows if line_of(row) not in shown], SCALING, overview, *SCALED)


def text_of(result, note=""):
    rows = summarize(result["found"])
    machine, peer = result["machine"], peer_of(result)
    with open(os.path.join(HERE, "page.template")) as file:
        template = string.Template(file.read())
    return template.substitute(
        machine["versions"], command=result["command"], date=machine["date"],
        processor=machine["processor"], cores=machine["cores"], system=machine["system"],
        memory=round(machine["memory_bytes"] / 1e9), file_system=machine["file_system"],
        sync_ms=machine["sync_ms"], failures=failures(result), skipped=skipped(result),
        kind=peer, peer=f"{peer.capitalize()} {machine['versions'].get(peer, 'not installed')}",
        rounds=rounds(rows), others=others(rows), note=note and f" {note}",
        bounds=titled(BOUNDS, goals.comparisons(rows, peer, with_goal=False)),
        compare=compared(rows, peer),
        times=titled(TIMES, goals.processor_times(rows, peer)),
        threads=titled(THREADS, goals.node_thread(rows, with_goal=False)),
        open=section([row for row in rows if row.case.share in OPEN_SHARES], OPEN, open_loop, "open"),
        scaling=scaling(rows),
        profiles=profiles(result["profiles"]))


def write(result, page, folder, note):
    """Writes the page, and its plots and results.json to the folder. Removes the pictures that
    only an earlier page had."""
    with open(os.path.join(folder, "results.json"), "w") as file:
        file.write(as_json(result))
    rows = summarize(result["found"])
    if any(row.part in ("open", *SCALED) for row in rows):
        from plots import draw  # not at the top: it takes a while, and most runs do without

        draw(rows, folder)
    text = text_of(result, note)
    with open(page, "w") as file:
        file.write(text)
    for name in os.listdir(folder):
        if re.fullmatch(r"(rates|open|scaling|flame-.*)\.svg", name) and name not in text:
            os.remove(os.path.join(folder, name))


def as_json(result):
    """Formats the results as JSON, with one measurement per line."""
    head = {name: value for name, value in result.items() if name != "found"}
    lines = ",\n".join(json.dumps(row) for row in result["found"])
    return json.dumps(head, indent=1)[:-2] + f',\n "found": [\n{lines}\n]}}\n'
