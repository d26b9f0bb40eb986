"""Compares the speed of Holdfast with that of etcd and Redis.

Run it by scripts/bench, which installs and builds what it needs."""

import argparse
import contextlib
import dataclasses
import os
import re
import resource
import shlex
import signal
import sys
import tempfile

sys.dont_write_bytecode = True

import cases
import machine
import page
import results
from load import Loads
from measuring import Measuring
from summary import summarize
from systems import TREE
from tables import for_terminal

FILES = 16_384  # files that a server may have open; most of them are connections of clients

EPILOG = """parts: compare, follower, five, tls, nodes, values, keys, clients, open, profile
systems: holdfast-1, -3, -5, -7, tls-3, etcd-1, -3, -5, -7, redis-sync, redis-tls, redis-memory,
         scraped-3 (as holdfast-3, with a scrape of each node every second)

All servers run on this machine, on free ports and in temporary folders."""


def parse(arguments):
    parser = argparse.ArgumentParser(
        prog="scripts/bench",
        description="Compares the speed of Holdfast with that of etcd and Redis on this machine.\n"
        "Writes a page with tables and plots.",
        epilog=EPILOG, formatter_class=argparse.RawDescriptionHelpFormatter)
    size = parser.add_mutually_exclusive_group()
    size.add_argument("--quick", dest="size", action="store_const", const="quick",
                      help="take two minutes instead of twenty")
    size.add_argument("--full", dest="size", action="store_const", const="full",
                      help="measure every combination, which takes many hours")
    parser.add_argument("--parts", help="measure only these parts, separated by commas")
    parser.add_argument("--systems", help="measure these systems instead of those that each part "
                        "has, separated by commas")
    parser.add_argument("--cases", metavar="REGEX",
                        help="measure only cases whose names match")
    parser.add_argument("--list", action="store_true",
                        help="only print what would be measured")
    parser.add_argument("--rounds", type=int, metavar="N",
                        help="how often each case is measured (default: depends on the part)")
    parser.add_argument("--seconds", type=float, metavar="N",
                        help="duration of a measurement (default: 1 with --quick, 5 with --full, "
                        "otherwise 2)")
    parser.add_argument("--tries", type=int, metavar="N", default=2,
                        help="measure up to N times if other programs disturb it (default: 2)")
    parser.add_argument("--data", metavar="DIR",
                        help="folder on a disk, for the servers' data (default: the temporary "
                        "folder)")
    parser.add_argument("--out", metavar="DIR", default=os.path.join(TREE, "build", "bench"),
                        help="folder for the page, the plots and the numbers (default: "
                        "build/bench)")
    parser.add_argument("--publish", action="store_true",
                        help="write docs/benchmarks.md instead of a page in --out")
    parser.add_argument("--report", metavar="FILE", nargs="+",
                        help="measure nothing, but write the page from these results.json; each "
                        "part is taken from the last file that has it")
    parser.add_argument("--note", metavar="TEXT", default="",
                        help="a remark for the page, for example on other work on the machine")
    parser.add_argument("--binary", metavar="FILE",
                        help="the holdfast to measure (default: build/release/holdfast)",
                        default=os.path.join(TREE, "build", "release", "holdfast"))
    parser.set_defaults(size="default")
    return parser.parse_args(arguments)


def chosen(options):
    """Yields the parts to measure, reduced to the chosen cases, systems and rounds."""
    names = options.parts.split(",") if options.parts else None
    systems = tuple(options.systems.split(",")) if options.systems else None
    for part in cases.parts(options.size):
        if names and part.name not in names:
            continue
        kept = tuple(case for case in part.cases if re.search(options.cases or "", case.name))
        if kept:
            # Only Holdfast can be profiled.
            replaced = systems if systems and part.name != "profile" else part.systems
            yield dataclasses.replace(part, cases=kept, systems=replaced,
                                      rounds=options.rounds or part.rounds)


def allow_many_connections():
    """Raises the limit of open files, which servers and load generators inherit. Without the
    privilege to go beyond the hard limit, takes as much as that allows."""
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    wanted = max(most, FILES)
    try:
        resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, wanted))
    except (ValueError, OSError):
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))


def measure(options, folder):
    parts = list(chosen(options))
    if not parts:
        raise SystemExit("bench: no case matches these options; see scripts/bench --list")
    # Exit normally on SIGTERM, so that the servers are killed and their folders are removed.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    if options.data:
        tempfile.tempdir = os.path.abspath(options.data)
    allow_many_connections()
    data = tempfile.gettempdir()
    if machine.file_system(data) == "tmpfs":
        raise SystemExit(f"bench: {data} is in memory, where a sync costs nothing: choose a folder "
                         "on a disk with --data")
    seconds = options.seconds or {"quick": 1, "default": 2, "full": 5}[options.size]
    loads = Loads(os.path.join(TREE, "build", "release", "bench", "bench_load"), seconds)
    described = machine.describe(options.binary, data)
    measuring = Measuring(loads, os.path.abspath(options.binary), parts, folder,
                          options.tries)
    measuring.run()
    return {"command": shlex.join(["scripts/bench", *sys.argv[1:]]), "machine": described,
            "failures": measuring.failures, "profiles": measuring.profiles,
            "found": measuring.found}


def main():
    options = parse(sys.argv[1:])
    if options.list:
        for part in chosen(options):
            print(f"{part.name}: {', '.join(part.systems)}; {part.rounds} rounds")
            print("".join(f"  {case.name}\n" for case in part.cases), end="")
        return
    docs = os.path.join(TREE, "docs")
    target = os.path.join(docs if options.publish else options.out, "benchmarks.md")
    folder = os.path.join(os.path.dirname(target), "benchmarks")
    os.makedirs(folder, exist_ok=True)
    result = results.read(options.report, folder) if options.report else measure(options, folder)
    if not result["found"] and not result["profiles"]:
        raise SystemExit("bench: nothing was measured: " + "; ".join(result["failures"]))
    print(for_terminal(summarize(result["found"])))
    from plots import draw  # not at the top: it takes a while, and --help does without

    page.write(result, target, folder, draw, options.note)
    print(f"\nwritten: {os.path.relpath(target)}")


if __name__ == "__main__":
    main()
