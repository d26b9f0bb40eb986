"""Combines the results of earlier runs, as if they came from one run."""

import contextlib
import json
import os
import shutil


def read(names, folder):
    """Reads the results from these files, and copies their flame graphs to the folder."""
    found = []
    for name in names:
        with open(name) as file:
            found.append(json.load(file))
        for picture in {row["flame"] for row in found[-1]["profiles"] if "flame" in row}:
            with contextlib.suppress(shutil.SameFileError):
                shutil.copy(os.path.join(os.path.dirname(name), picture), folder)
    return together(found)


def together(results):
    """Takes each part from the last run that has it. Rounds of different runs are never mixed,
    since ratios are valid only within a round."""
    parts = {}
    for result in results:
        parts |= by_part(result["found"])
    profiles = [result["profiles"] for result in results if result["profiles"]]
    return {"command": "` and `".join(distinct(result["command"] for result in results)),
            "machine": machine_of([result["machine"] for result in results]),
            "failures": distinct(text for result in results for text in result["failures"]),
            "skipped": distinct(text for result in results for text in result.get("skipped", ())),
            "profiles": profiles[-1] if profiles else [],
            "found": [row for rows in parts.values() for row in rows]}


def by_part(found):
    parts = {}
    for row in found:
        parts.setdefault(row["part"], []).append(row)
    return parts


def machine_of(machines):
    """Describes the last run's machine, with the dates and versions of all runs."""
    last = machines[-1]
    versions = [machine["versions"] for machine in machines]
    all_of = lambda values: ", ".join(distinct(map(str, values)))
    return last | {"date": all_of(machine["date"] for machine in machines),
                   "sync_ms": all_of(machine["sync_ms"] for machine in machines),
                   "versions": {name: all_of(each[name] for each in versions if name in each)
                                for name in distinct(name for each in versions for name in each)}}


def distinct(values):
    return list(dict.fromkeys(values))
