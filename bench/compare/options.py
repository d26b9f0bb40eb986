"""The command line of scripts/bench."""

import argparse
import os
import pathlib
import re
import shlex

from harness import ROOT
from measuring import ALONE, BOTH, BULLMQ, CASES, FIXED_RATES, IN_ZONES, PARTS, PRIMARY, STRETCH_MAX

# Maps each value of --parts to the benchmark cases that it selects.
ROWS = PARTS | {"compare": [name for name, case in CASES.items() if not case.delay_us],
                "delay": [name for name, case in CASES.items() if case.delay_us], "bullmq": [BULLMQ]}
# Maps each value of --systems to the systems that it selects.
SYSTEMS = {"holdfast-3": ["holdfast", "lease", "local"], "holdfast-1": [ALONE], "other-3": ["peer"],
           "etcd-3": ["etcd"],
           "valkey-sync": ["peer"], "redis-sync": ["peer"], "valkey-waitaof": ["waitaof"], "redis-waitaof": ["waitaof"],
           "valkey-primary": [PRIMARY], "redis-primary": [PRIMARY]}


def new_parser(description: str) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="scripts/bench", description=description, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--parts", nargs="+", metavar="PART", default=list(PARTS),
        help="measure only these tables: throughput, zones, latency, timeline (with the picture), workloads, memory; "
             "or these rows: compare and delay (throughput without and with a delay), bullmq")
    add("--only", "--cases", metavar="REGEX", default="", help="measure only the rows whose names match")
    add("--systems", nargs="+", metavar="SYSTEM", default=list(SYSTEMS),
        help=f"measure only these: {', '.join(SYSTEMS)}. Workloads and memory always have both sides of their ratio")
    add("--list", action="store_true", help="only print the names of the rows")
    size = parser.add_mutually_exclusive_group().add_argument
    size("--quick", dest="size", action="store_const", const=(1, 1.0), help="default to one round of one second")
    size("--full", dest="size", action="store_const", const=(5, 5.0), help="default to five rounds of five seconds")
    add("--rounds", type=int, metavar="N", help="rounds for each system and load (default: 3)")
    add("--seconds", type=float, metavar="N", help="least length of a round (default: 3; latency: 5; workloads: 1.5)")
    add("--tries", type=int, metavar="N", default=STRETCH_MAX,
        help="measure a load up to N times while its rounds differ by a tenth (default: %(default)s)")
    add("--binary", metavar="FILE", default=str(ROOT / "build/tuned/holdfast"),
        help="measure this holdfast instead of building a tuned one")
    add("--tools", metavar="DIR", default=str(ROOT / "build/release/bench"),
        help="use bench_load and bench_relay from this folder instead of building them")
    peer = parser.add_mutually_exclusive_group().add_argument
    peer("--valkey", metavar="FILE", help="compare with this server (default: valkey-server, otherwise redis-server)")
    peer("--against", metavar="FILE", help="compare with three nodes of this holdfast, and with nothing else")
    add("--data", metavar="DIR", help="a folder on a disk for the servers (default: $TMPDIR)")
    add("--out", metavar="DIR", type=pathlib.Path,
        help="write the page and results.json here (default: build/bench); with --against, there is no page")
    add("--publish", action="store_true", help="write the page to docs instead, and the README's table of zones")
    add("--note", metavar="TEXT", default="", help="a remark for the page, for example on other work on the machine")
    add("--report", metavar="FILE", nargs="+", type=argparse.FileType(),
        help="measure nothing, but take each row from the last of these results.json that has it")
    return parser


def parse(arguments: list[str], description: str = "") -> argparse.Namespace:
    """Parses the arguments. The result also has `loads`, which maps each value of --parts to its selected cases."""
    parser = new_parser(description)
    options = parser.parse_args(arguments)
    rounds, seconds = options.size or (3, None)
    options.rounds = rounds if options.rounds is None else options.rounds
    options.seconds = seconds if options.seconds is None else options.seconds
    if min(options.rounds, options.tries) < 1 or options.seconds is not None and options.seconds <= 0:
        parser.error("--rounds, --seconds and --tries must be positive")
    if options.against and options.publish:
        parser.error("--against prints only tables, so there is no page for --publish")
    if options.data and not os.path.isdir(options.data):
        parser.error(f"--data: there is no folder {options.data}")

    def chosen(option: str, meanings: dict[str, list[str]]) -> set[str]:
        try:
            return {name for word in ",".join(getattr(options, option)).split(",") for name in meanings[word]}
        except KeyError as word:
            parser.error(f"--{option}: there is no {word}; choose from {', '.join(meanings)}")

    options.systems = chosen("systems", SYSTEMS)
    if options.against:
        options.systems = options.systems.intersection(BOTH) | {"peer"}
    rows = chosen("parts", ROWS) - {name for name, case in (CASES | IN_ZONES | FIXED_RATES).items()
                                    if options.systems.isdisjoint(case.systems)}
    if not options.systems >= {"holdfast", PRIMARY}:
        rows -= set(PARTS["timeline"])
    try:
        options.loads = {part: names for part in PARTS if (names := [
            name for name in PARTS[part] if name in rows and re.search(options.only, name.replace("`", ""))])}
    except re.error as error:
        parser.error(f"--only: {error}")
    if not options.loads:
        parser.error("no row matches --parts, --only and --systems; see --list")
    return options


def command_line() -> str:
    """Returns the command line of this run. Omits --note, and all options that only name local paths."""
    places = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    for name in ("--binary", "--valkey", "--tools", "--data", "--out", "--note"):
        places.add_argument(name)
    return shlex.join(["scripts/bench", *places.parse_known_args()[1]])
