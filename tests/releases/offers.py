"""Lists the flags, commands, settings, fields and metrics of a build, and finds those that a release's manual shows."""

import json
import re
import subprocess
from collections.abc import Iterator

from harness import ROOT, Client, Cluster, Node, Program, Store
from monitoring.watching import get

# This file lists the names that the manual of the last release shows.
PROMISED = ROOT / "tests/releases/offers.txt"
# These fields of INFO are there only after certain commands or errors.
VARYING_FIELD = re.compile(r"cmdstat_|errorstat_|latency_percentiles_")


def flags(program: Program, *path: str) -> Iterator[str]:
    """Yields each subcommand, flag and environment variable that --help lists.

    The settings of the configuration file need no list of their own, because they match the flags of `holdfast server`.
    """
    text = program.must(*path, "--help")
    name = " ".join(("holdfast", *path))
    yield name
    for names in re.findall(r"^ {2,10}(-[-\w]+(?:, *-[-\w]+)*)", text, re.MULTILINE):
        yield from (f"{name} {flag.strip()}" for flag in names.split(","))
    yield from (f"{name} ${variable}" for variable in re.findall(r"Env:\s*(\w+)", text))
    listed = re.search(r"^subcommands:\n(.*?)(\n\n|\Z)", text, re.MULTILINE | re.DOTALL | re.IGNORECASE)
    for subcommand in re.findall(r"^  (\w[-\w]*)", listed[1] if listed else "", re.MULTILINE):
        yield from flags(program, *path, subcommand)


def commands(node: Client) -> Iterator[str]:
    for row in node.must("COMMAND"):
        yield from (f"command {command[0]}" for command in [row, *row[9]])


def fields(node: Client, role: str) -> Iterator[str]:
    for command in ("CONFIG GET *", "HELLO", "RAFT STATUS DIGEST", "MEMORY STATS"):
        yield from (f"{role} {command}: {name}" for name in node.must(*command.split())[::2])
    yield from (f"{role} RAFT MEMBERS: {name}" for name in node.must("RAFT", "MEMBERS")[0][::2])
    for command in ("INFO everything", "CLIENT INFO", "CLUSTER INFO"):
        text = node.must(*command.split())
        names = re.findall(r"([-\w]+)=" if command == "CLIENT INFO" else r"(?m)^(\w+):", text)
        yield from (f"{role} {command}: {name}" for name in names if not VARYING_FIELD.match(name))


def metrics(node: Node) -> Iterator[str]:
    yield from (f"metric: {name}" for name in re.findall(r"(?m)^# TYPE (\w+)", get(node, "/metrics")[1]))


def json_fields(value: object) -> Iterator[str]:
    if isinstance(value, dict):
        for name, inner in value.items():
            yield name
            yield from json_fields(inner)
    elif isinstance(value, list):
        for inner in value:
            yield from json_fields(inner)


def printed_fields(tool: Program, name: str, *args: object) -> Iterator[str]:
    for line in tool.must(*name.split(), *args, "--json").splitlines():
        yield from (f"holdfast {name} --json: {field}" for field in json_fields(json.loads(line)))


def offered(program: Program) -> set[str]:
    names = set(flags(program))
    with Cluster(program, 2, listeners=["http"]) as cluster:
        for role, node in zip(("leader", "follower"), cluster.leader_first()):
            node.await_answer("SET", "k", "v")
            names.update(commands(node.connect()), fields(node.connect(), role), metrics(node))
        for call in (["log", cluster[1].data], ["status"], ["member list"]):
            names.update(printed_fields(cluster.tool, *call))
        # The doctor's exit code tells of its warnings.
        report = json.loads(cluster.tool.run("doctor", "--json").stdout)
        names.update(f"holdfast doctor --json: {field}" for field in report)
        # A backup compacts the log, so it must come after `holdfast log`, which needs entries to print.
        cluster.tool.must("backup", cluster.folder / "backup")
        names.update(printed_fields(program, "verify", cluster.folder / "backup"))
    with Store(program, (1, 1)) as store:
        names.update(printed_fields(store.join().tool, "shard status"))
        for command in ("SHARD STATUS", "SHARD MOVES", "CLUSTER SHARDS"):
            names.update(f"{command}: {name}" for name in store[1][1].connect().must(*command.split())[0][::2])
    return names


def words_of(name: str) -> list[str]:
    """Returns what a manual must contain to show a name of offered()."""
    place, _, field = name.rpartition(": ")
    if place:
        return [field]
    if name.startswith("command "):
        return [name.removeprefix("command ").replace("|", " ").upper()]
    # The manual lists each setting once, without dashes, and says how its flag and its variable are spelled.
    if setting := re.fullmatch(r"holdfast server (?:--|\$HOLDFAST_)(.+)", name):
        return [setting[1].lower().replace("_", "-")]
    return re.split(r" \$| (?=-)", name)


def code_in(markdown: str) -> str:
    return "\n".join(code for _, code in re.findall(r"(?s)(```|`)(.+?)\1", markdown))


def shown_in_manual(commit: str, names: set[str]) -> list[str]:
    """Returns the names that the code in the users' pages of `commit` contains, inline or in blocks."""
    pages = subprocess.check_output(["git", "-C", ROOT, "grep", "-h", "", commit, "--", "README.md",
                                     ":(glob)docs/*.md"], text=True)
    all_code = code_in(pages)
    # Many fields of JSON have common words as their names, so they count only beside the flag.
    json_code = code_in("\n".join(paragraph for paragraph in pages.split("\n\n") if "`--json`" in paragraph))

    def is_shown(name: str) -> bool:
        code = json_code if "--json: " in name else all_code
        return all(re.search(rf"(?<![\w-])(--|HOLDFAST_)?{re.escape(word)}(?![\w-])", code) for word in words_of(name))

    return sorted(filter(is_shown, names))
