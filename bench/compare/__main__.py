"""Compares Holdfast's throughput, latency, CPU time and memory with those of Valkey or Redis, and of etcd.

Prints tables, and writes them as a page. All servers run on this machine, in folders under $TMPDIR. A whole run
takes about 30 minutes and 25 GB of disk. Exit code 1: a measurement has failed.
"""

import argparse
import datetime
import json
import os
import pathlib
import re
import signal
import sys
import tempfile

TREE = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(TREE / "bench"), str(TREE / "tests")]

import machine  # noqa: E402
import page  # noqa: E402
import picture  # noqa: E402
from measuring import Measuring  # noqa: E402
from options import command_line, parse  # noqa: E402
from systems import Programs  # noqa: E402


def measure(options: argparse.Namespace) -> page.Result:
    peer = options.against or options.valkey or (
        "valkey-server" if machine.version_of("valkey-server") else "redis-server")
    ours, theirs, etcd = (machine.version_of(program) or "" for program in (options.binary, peer, "etcd"))
    for program, version, kinds in ((options.binary, ours, ("Holdfast",)),
                                    (peer, theirs, ("Holdfast",) if options.against else ("Valkey", "Redis"))):
        if not version.startswith(kinds):
            sys.exit(f"bench: {program} is missing, or is not {' or '.join(kinds)}")
    for tool in ("bench_load", "bench_relay"):
        if not os.access(f"{options.tools}/{tool}", os.X_OK):
            sys.exit(f"bench: there is no {tool} in {options.tools}")
    tempfile.tempdir = options.data and os.path.abspath(options.data)
    if machine.file_system() == "tmpfs":
        sys.exit("bench: the temporary folder is in memory, where a sync costs nothing; give --data one on a disk")
    systems = set(options.systems)
    for name, lacks, reason in (("etcd", not etcd, "it is not installed"),
                                ("waitaof", re.match(r"Redis ([0-6]|7\.0)\.", theirs), f"{theirs} lacks it")):
        if lacks and name in systems and {"throughput", "zones", "latency"} & set(options.loads):
            systems.remove(name)
            print(f"bench: skipping {name}, because {reason}", file=sys.stderr)

    facts = {"command": command_line(), "date": datetime.date.today().isoformat(), "machine": machine.describe(),
             "holdfast": ours, "peer": theirs, "etcd": etcd or "etcd", "rounds": str(options.rounds)}
    programs = Programs(options.binary, peer, bool(options.against), options.tools)
    measuring = Measuring(programs, systems, options.rounds, options.seconds, options.tries)
    before = machine.cpu_seconds()
    try:
        for part, names in options.loads.items():
            getattr(measuring, part)(names)
    except KeyboardInterrupt:
        measuring.failures.append("the run was interrupted")
    whole, others = (end - begin for end, begin in zip(machine.cpu_seconds(), before))
    return page.Result(facts | {"others": f"{max(0, others) / whole:.0%}"},
                       "other" if options.against else theirs.split()[0], measuring.failures, measuring.found)


def main() -> None:
    options = parse(sys.argv[1:], __doc__)
    if options.list:
        print("\n".join(f"{part}: {name}".replace("`", "") for part, names in options.loads.items() for name in names))
        return
    # Exit normally on SIGTERM, so that the servers are stopped and their folders are removed.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    reports = [page.Result(**json.load(file)) for file in options.report or []]
    result = page.together(reports) if reports else measure(options)
    if any(result.found.values()):
        print(page.for_terminal(result))
        folder = TREE / "docs" if options.publish else options.out or TREE / "build/bench"
        if options.out or not options.against:
            (folder / "benchmarks").mkdir(parents=True, exist_ok=True)
            (folder / "benchmarks/results.json").write_text(result.as_json())
        if not options.against:
            (folder / "benchmarks.md").write_text(page.text_of(result, options.note))
            if timeline := result.found.get("timeline"):
                (folder / page.PICTURE).write_text(picture.draw(timeline, result.peer))
            if options.publish:
                readme = TREE / "README.md"
                readme.write_text(page.readme_with(result, readme.read_text()))
            print(f"written: {os.path.relpath(folder / 'benchmarks.md')}")
    if result.failures:
        sys.exit("bench: these measurements failed: " + "; ".join(result.failures))


if __name__ == "__main__":
    main()
