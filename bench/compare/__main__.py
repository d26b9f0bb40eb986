"""Compares Holdfast's throughput, CPU time and memory with those of Valkey or Redis, and of etcd.

Prints tables, and writes them as a page. All servers run on this machine, in folders under $TMPDIR. A whole run
takes about 20 minutes and 15 GB of disk. Exit code 1: a measurement has failed.
"""

import argparse
import datetime
import json
import os
import pathlib
import re
import shlex
import signal
import sys

TREE = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(TREE / "bench"))

import machine  # noqa: E402
import page  # noqa: E402
from measuring import PARTS, Measuring  # noqa: E402
from systems import Programs  # noqa: E402


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/bench", description=__doc__, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--parts", nargs="+", choices=PARTS, default=list(PARTS), help="measure only these tables")
    add("--only", metavar="REGEX", default="", help="measure only the rows whose names match")
    add("--list", action="store_true", help="only print the names of the rows")
    add("--rounds", type=int, metavar="N", default=3, help="rounds for each system and load (default: 3)")
    add("--seconds", type=float, metavar="N", help="least length of a round (default: 3; workloads: 1.5)")
    add("--binary", metavar="FILE", default=str(TREE / "build/tuned/holdfast"),
        help="measure this holdfast instead of building a tuned one")
    add("--tools", metavar="DIR", default=str(TREE / "build/release/bench"),
        help="use bench_load and bench_relay from this folder instead of building them")
    peer = parser.add_mutually_exclusive_group().add_argument
    peer("--valkey", metavar="FILE", help="compare with this server (default: valkey-server, otherwise redis-server)")
    peer("--against", metavar="FILE", help="compare with three nodes of this holdfast, and with nothing else")
    add("--publish", action="store_true", help="write the page to docs instead of build/bench")
    add("--report", metavar="FILE", type=argparse.FileType(), help="measure nothing, but take this results.json")
    options = parser.parse_args()
    if options.rounds < 1 or options.seconds is not None and options.seconds <= 0:
        parser.error("--rounds and --seconds must be positive")
    if options.against and options.publish:
        parser.error("--against prints only tables, so there is no page for --publish")
    try:
        options.loads = {part: names for part in options.parts if (names := [
            name for name in PARTS[part] if re.search(options.only, name.replace("`", ""))])}
    except re.error as error:
        parser.error(f"--only: {error}")
    if not options.loads:
        parser.error("no row matches --only; see --list")
    return options


def command_line() -> str:
    """Leaves out the options that only name places on this machine."""
    places = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    for name in ("--binary", "--valkey", "--tools"):
        places.add_argument(name)
    return shlex.join(["scripts/bench", *places.parse_known_args()[1]])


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
    if machine.file_system() == "tmpfs":
        sys.exit("bench: the temporary folder is in memory, where a sync costs nothing; set TMPDIR to one on a disk")
    systems = {"holdfast", "peer"}
    if not options.against:
        systems |= {"alone", "lease", "waitaof", "etcd"}
        for name, lacks, reason in (("etcd", not etcd, "it is not installed"),
                                    ("waitaof", re.match(r"Redis ([0-6]|7\.0)\.", theirs), f"{theirs} lacks it")):
            if lacks and "throughput" in options.loads:
                systems.remove(name)
                print(f"bench: skipping {name}, because {reason}", file=sys.stderr)

    facts = {"command": command_line(), "date": datetime.date.today().isoformat(), "machine": machine.describe(),
             "holdfast": ours, "peer": theirs, "etcd": etcd or "etcd", "rounds": str(options.rounds)}
    programs = Programs(options.binary, peer, bool(options.against), options.tools)
    measuring = Measuring(programs, systems, options.rounds, options.seconds)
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
    options = parse()
    if options.list:
        print("\n".join(f"{part}: {name}".replace("`", "") for part, names in options.loads.items() for name in names))
        return
    # Exit normally on SIGTERM, so that the servers are stopped and their folders are removed.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    result = page.Result(**json.load(options.report)) if options.report else measure(options)
    if any(result.found.values()):
        print(page.for_terminal(result))
        if not options.against:
            folder = TREE / ("docs" if options.publish else "build/bench")
            (folder / "benchmarks").mkdir(parents=True, exist_ok=True)
            (folder / "benchmarks/results.json").write_text(result.as_json())
            (folder / "benchmarks.md").write_text(page.text_of(result))
            print(f"written: {os.path.relpath(folder / 'benchmarks.md')}")
    if result.failures:
        sys.exit("bench: these measurements failed: " + "; ".join(result.failures))


if __name__ == "__main__":
    main()
