"""Compares the speed of Holdfast with that of Valkey or Redis, and of etcd.

Run it by scripts/bench, which installs and builds what it needs."""

import argparse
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
import goals
import machine
import page
import results
from load import Loads
from measuring import Measuring
from programs import Programs, find_peers
from summary import summarize
from systems import TREE
from tables import for_terminal

FILES = 16_384  # files that a server may have open; most of them are connections of clients

EPILOG = """parts: compare, delay, bullmq, threads
       and if named, or with --full: follower, five, tls, nodes, values, keys, clients, open, profile
systems: holdfast-1, -3, -5, -7, tls-3, etcd-1, -3, -5, -7,
         valkey-sync, -memory, -tls, -waitaof (a primary with two replicas),
         -copies (the same without waiting for replicas), all of these with redis-,
         diskless-3 (as holdfast-3, with its files in memory),
         floor, floor-thread (only the system calls of a cluster, without and with a log thread),
         io-0, io-2 and so on (as holdfast-3, with that many --io-threads),
         scraped-3 (as holdfast-3, with a scrape of each node every second)

All servers run on this machine, on free ports and in temporary folders."""


def parse(arguments):
    parser = argparse.ArgumentParser(
        prog="scripts/bench",
        description="Compares the speed of Holdfast with that of Valkey or Redis, and of etcd, on this\n"
        "machine. Writes a page with tables. Exit code 1: a measurement has failed.",
        epilog=EPILOG, formatter_class=argparse.RawDescriptionHelpFormatter)
    size = parser.add_mutually_exclusive_group()
    size.add_argument("--quick", dest="size", action="store_const", const="quick",
                      help="take three minutes instead of ten")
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
                        "otherwise 1.5)")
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
                        help="the holdfast to measure (default: build/tuned/holdfast)",
                        default=os.path.join(TREE, "build", "tuned", "holdfast"))
    parser.add_argument("--against", metavar="FILE",
                        help="a second holdfast, which takes turns with the first as other-3")
    parser.add_argument("--valkey", metavar="FILE",
                        help="the valkey-server to compare with (default: the one in PATH, "
                        "otherwise redis-server)")
    parser.add_argument("--tools", metavar="DIR",
                        help="folder with bench_load, bench_floor and bench_relay (default: "
                        "build/release/bench)", default=os.path.join(TREE, "build", "release", "bench"))
    parser.set_defaults(size="default")
    return parser.parse_args(arguments)


def programs_of(options):
    return Programs(os.path.abspath(options.binary),
                    options.against and os.path.abspath(options.against),
                    os.path.abspath(options.tools), find_peers(options.valkey))


def chosen(options, programs):
    """Yields the parts to measure, reduced to the chosen cases, systems and rounds."""
    parts = cases.parts(options.size, next(iter(programs.peers), "redis"))
    known = [part.name for part in parts]
    usual = known if options.size == "full" else cases.USUAL
    names = options.parts.split(",") if options.parts else usual
    for name in names:
        if name not in known:
            raise SystemExit(f"bench: there is no part {name}; this size has {', '.join(known)}")
    for part in parts:
        kept = tuple(case for case in part.cases if re.search(options.cases or "", case.name))
        if part.name not in names or not kept:
            continue
        if part.name != "profile":  # only one Holdfast can be profiled
            if options.systems:
                part = dataclasses.replace(part, systems=tuple(options.systems.split(",")), only={})
            if programs.other and "holdfast-3" in part.systems and "other-3" not in part.systems:
                part = dataclasses.replace(part, systems=(*part.systems, "other-3"))
        yield dataclasses.replace(part, cases=kept, rounds=options.rounds or part.rounds)


def possible(parts, programs):
    """Returns the parts without the systems that can't run here, and the reasons for that."""
    kept, skipped = [], {}
    for part in parts:
        reasons = {name: programs.reason_to_skip(name) for name in part.systems}
        skipped |= {name: reason for name, reason in reasons.items() if reason}
        if systems := tuple(name for name in part.systems if not reasons[name]):
            kept.append(dataclasses.replace(part, systems=systems))
    for name, reason in skipped.items():
        print(f"bench: skipping {name}, because {reason}", file=sys.stderr)
    return kept, [f"`{name}`, because {reason}" for name, reason in skipped.items()]


def allow_many_connections():
    """Raises the limit of open files, which servers and load generators inherit. Without the
    privilege to go beyond the hard limit, takes as much as that allows."""
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    wanted = max(most, FILES)
    try:
        resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, wanted))
    except (ValueError, OSError):
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))


def command_of(arguments):
    """Returns the command line without the options that only name places on this machine."""
    places = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    for name in ("--binary", "--valkey", "--tools", "--data", "--out", "--note"):
        places.add_argument(name)
    return shlex.join(["scripts/bench", *places.parse_known_args(arguments)[1]])


def measure(options, folder):
    programs = programs_of(options)
    for binary in filter(None, (programs.holdfast, programs.other)):
        if not os.access(binary, os.X_OK):
            raise SystemExit(f"bench: there is no program {binary}")
    parts, skipped = possible(chosen(options, programs), programs)
    if not parts and skipped:
        raise SystemExit("bench: none of the chosen systems can run here")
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
    seconds = options.seconds or {"quick": 1, "default": 1.5, "full": 5}[options.size]
    loads = Loads(programs.tool("bench_load"), seconds)
    described = machine.describe(programs.holdfast, data, programs.peers)
    measuring = Measuring(loads, programs, parts, folder, options.tries)
    measuring.run()
    return {"command": command_of(sys.argv[1:]), "machine": described, "skipped": skipped,
            "failures": measuring.failures, "profiles": measuring.profiles,
            "found": measuring.found}


def main():
    options = parse(sys.argv[1:])
    if options.list:
        for part in chosen(options, programs_of(options)):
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
    rows = summarize(result["found"])
    print(for_terminal(rows))
    for table in filter(None, (goals.comparisons(rows, page.peer_of(result), with_goal=True),
                               goals.node_thread(rows, with_goal=True))):
        print(f"\n{table}")
    page.write(result, target, folder, options.note)
    print(f"\nwritten: {os.path.relpath(target)}")
    if result["failures"] and not options.report:
        raise SystemExit("bench: these measurements failed: " + "; ".join(result["failures"]))


if __name__ == "__main__":
    main()
