"""Writes the page with the results of a run, its plots, and the numbers as JSON."""

import json
import os
import statistics
import string

from summary import COMPARED, summarize, summarize_profiles
from tables import latencies, line_of, markdown, number, open_loop, overview

HERE = os.path.dirname(os.path.abspath(__file__))
SCALED = ("nodes", "values", "keys", "clients")  # the parts that vary one size
OPEN_SHARES = (0.5, 0.75, 1, 2)  # the table of the open loop has these; its plot has all

RATES = """![Operations per second](benchmarks/rates.svg)

"""
OPEN = """### Open loop

50 clients set keys at a fixed rate, up to twice what the system reached in a closed loop. Latency
counts from when a request was *due*, so above the maximum it grows for as long as the run lasts.

![Served rate and latency, by offered rate](benchmarks/open.svg)

"""
SCALING = """### Processor time and size

The plot has the user and system time of all servers for a million operations. It includes accepting
connections, which matters if thousands of clients send only a few requests each.

![Processor time by nodes, values, keys and clients](benchmarks/scaling.svg)

"""
PROFILE = """### Where the time goes

The median cost of an operation, summed over three nodes. Entries and bytes per sync are those of
one node, with the zeros that the log writes ahead. `perf` counts system calls, context switches and
page faults. `bench/counts` counts allocations and copied bytes, except in the kernel and in inlined
copies. In the flame graphs, the kernel is blue.

"""


def elections(rows):
    count = sum(row.elections for row in rows)
    runs = len(rows)
    return f"There were {count:g} in all {runs} rows." if count else "There was none."


def failures(result):
    lines = "".join(f"- {failure}\n" for failure in result["failures"])
    return f"**These measurements failed** and are missing below:\n\n{lines}\n" if lines else ""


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
        return "an unknown share of the processors"
    shares = sorted(row.others for row in rows)
    return (f"at most {statistics.median(shares):.0%} of the processors in half of the rows, and "
            f"{shares[-1]:.0%} in one")


def section(rows, text, table, *parts):
    wanted = [row for row in rows if row.part in parts]
    return text + table(wanted) + "\n" if wanted else ""


def compared(rows):
    return section(rows, RATES, overview, *COMPARED) + "\n" + section(rows, "", latencies, *COMPARED)


def scaling(rows):
    """The table leaves out the cases that the page has already, so that each figure stands once."""
    shown = {line_of(row) for row in rows if row.part in COMPARED}
    return section([row for row in rows if line_of(row) not in shown], SCALING, overview, *SCALED)


def text_of(result, note=""):
    rows = summarize(result["found"])
    machine = result["machine"]
    with open(os.path.join(HERE, "page.template")) as file:
        template = string.Template(file.read())
    return template.substitute(
        machine["versions"], command=result["command"], date=machine["date"],
        processor=machine["processor"], cores=machine["cores"], system=machine["system"],
        memory=round(machine["memory_bytes"] / 1e9), file_system=machine["file_system"],
        sync_ms=machine["sync_ms"], elections=elections(rows),
        failures=failures(result),
        others=others(rows), note=note and f" {note}", compare=compared(rows),
        open=section([row for row in rows if row.case.share in OPEN_SHARES], OPEN, open_loop, "open"),
        scaling=scaling(rows),
        profiles=profiles(result["profiles"]))


def write(result, page, folder, draw, note):
    """Writes the page, and its plots (made by `draw`) and results.json to the folder."""
    with open(os.path.join(folder, "results.json"), "w") as file:
        file.write(as_json(result))
    draw(summarize(result["found"]), folder)
    with open(page, "w") as file:
        file.write(text_of(result, note))


def as_json(result):
    """Formats the results as JSON, with one measurement per line."""
    head = {name: value for name, value in result.items() if name != "found"}
    lines = ",\n".join(json.dumps(row) for row in result["found"])
    return json.dumps(head, indent=1)[:-2] + f',\n "found": [\n{lines}\n]}}\n'
