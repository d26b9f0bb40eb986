"""Finds the names that a build of Holdfast offers to programs: flags, commands, settings and fields."""

import json
import re
import subprocess
from collections.abc import Iterator

from cluster import HOST, Cluster, wait_until
from wire import Connection, parse

# These fields of INFO are there only after certain commands or errors.
VARYING_FIELD = re.compile(r"cmdstat_|errorstat_|latency_percentiles_")


def output_of(binary: str, *args: str) -> str:
    return subprocess.run([binary, *args], stdout=subprocess.PIPE, text=True, check=True).stdout


def flags(binary: str, *path: str) -> Iterator[str]:
    """The flags of `holdfast server` are also the settings of its configuration file."""
    text = output_of(binary, *path, "--help")
    name = " ".join(("holdfast", *path))
    yield name
    for names in re.findall(r"^ {2,10}(-[-\w]+(?:, *-[-\w]+)*)", text, re.MULTILINE):
        yield from (f"{name} {flag.strip()}" for flag in names.split(","))
    yield from (f"{name} ${variable}" for variable in re.findall(r"Env:\s*(\w+)", text))
    listed = re.search(r"^subcommands:\n(.*?)(\n\n|\Z)", text, re.MULTILINE | re.DOTALL | re.IGNORECASE)
    for subcommand in re.findall(r"^  (\w[-\w]*)", listed[1] if listed else "", re.MULTILINE):
        yield from flags(binary, *path, subcommand)


def commands(node: Connection) -> Iterator[str]:
    for row in parse(node.ask("COMMAND")):
        yield from (f"command {command[0].decode()}" for command in [row, *row[9]])


def fields(node: Connection, role: str) -> Iterator[str]:
    for command in ("CONFIG GET *", "HELLO", "RAFT STATUS DIGEST", "MEMORY STATS"):
        yield from (f"{role} {command}: {name.decode()}" for name in parse(node.ask(*command.split()))[::2])
    yield from (f"{role} RAFT MEMBERS: {name.decode()}" for name in parse(node.ask("RAFT", "MEMBERS"))[0][::2])
    for command in ("INFO everything", "CLIENT INFO", "CLUSTER INFO"):
        text = parse(node.ask(*command.split())).decode()
        names = re.findall(r"([-\w]+)=" if command == "CLIENT INFO" else r"(?m)^(\w+):", text)
        yield from (f"{role} {command}: {name}" for name in names if not VARYING_FIELD.match(name))


def json_fields(value: object) -> Iterator[str]:
    if isinstance(value, dict):
        for name, inner in value.items():
            yield name
            yield from json_fields(inner)
    elif isinstance(value, list):
        for inner in value:
            yield from json_fields(inner)


def printed_fields(cluster: Cluster) -> Iterator[str]:
    """The fields of the JSON that the subcommands print."""
    endpoints = "--endpoints=" + ",".join(f"{HOST}:{port}" for port in cluster.ports.values())
    backup = f"{cluster.folder}/backup"
    calls = {"log": [f"{cluster.folder}/node-1"], "status": [endpoints], "member list": [endpoints],
             "verify": [backup]}
    for name, args in calls.items():
        if name == "verify":  # a backup shortens the log, so it comes last
            output_of(cluster.binary, "backup", backup, endpoints)
        for line in output_of(cluster.binary, *name.split(), *args, "--json").splitlines():
            yield from (f"holdfast {name} --json: {field}" for field in json_fields(json.loads(line)))


def offered(binary: str) -> set[str]:
    names = set(flags(binary))
    with Cluster(binary, nodes=2) as cluster, cluster.steady():
        for role, node in zip(("leader", "follower"), cluster.leader_and_follower()):
            with Connection(cluster.ports[node]) as connection:
                wait_until("a write", lambda: connection.ask("SET", "k", "v") == b"+OK\r\n")
                names.update(commands(connection), fields(connection, role))
        names.update(printed_fields(cluster))
    return names
