"""Finds the programs of a run, and what they can do."""

import dataclasses
import os
import re
import shutil
import subprocess

MEMORY_FOLDER, MEMORY_FOLDER_BYTES = "/dev/shm", 4 << 30  # for the files of a cluster without a disk
WAITAOF_SINCE = (7, 2)  # in Redis, and so in every Valkey


def printed_by(*command: str) -> str:
    """Returns nothing if the program is missing."""
    try:
        return subprocess.run(command, capture_output=True, text=True).stdout
    except OSError:
        return ""


@dataclasses.dataclass(frozen=True)
class Peer:
    """A valkey-server or redis-server."""

    kind: str  # valkey or redis, as the program calls itself
    path: str
    version: str

    @classmethod
    def at(cls, path: str) -> "Peer | None":
        found = re.match(r"(Valkey|Redis|Server)(?: server)? v=([\d.]+)", printed_by(path, "--version"))
        return cls("redis" if found[1] == "Redis" else "valkey", path, found[2]) if found else None

    @property
    def title(self) -> str:
        return f"{self.kind.capitalize()} {self.version}"

    @property
    def has_waitaof(self) -> bool:
        return tuple(map(int, self.version.split(".")[:2])) >= WAITAOF_SINCE


def free_bytes(folder: str) -> int:
    return shutil.disk_usage(folder).free if os.path.isdir(folder) else 0


def find_peers(valkey: str | None) -> dict[str, Peer]:
    """Returns the servers by their kind. The first is the one to compare with."""
    if valkey and not ((named := Peer.at(valkey)) and named.kind == "valkey"):
        raise SystemExit(f"bench: {valkey} is no valkey-server")
    peers: dict[str, Peer] = {}
    for path in (valkey or "valkey-server", "redis-server"):
        if peer := Peer.at(path):
            peers.setdefault(peer.kind, peer)
    return peers


@dataclasses.dataclass(frozen=True)
class Programs:
    holdfast: str
    other: str | None  # a second holdfast, to compare with
    tools: str  # the folder with bench_load and the like
    peers: dict[str, Peer]

    def tool(self, name: str) -> str:
        path = os.path.join(self.tools, name)
        if not os.path.exists(path):
            raise SystemExit(f"bench: there is no {path}; scripts/bench builds it")
        return path

    def reason_to_skip(self, system: str) -> str | None:
        kind, _, rest = system.partition("-")
        if kind in ("valkey", "redis"):
            if kind not in self.peers:
                return f"there is no {kind}-server"
            if rest in ("waitaof", "copies") and not self.peers[kind].has_waitaof:
                return f"{self.peers[kind].title} has no WAITAOF"
        if kind == "diskless" and free_bytes(MEMORY_FOLDER) < MEMORY_FOLDER_BYTES:
            return f"{MEMORY_FOLDER} has less than {MEMORY_FOLDER_BYTES >> 30} GiB free"
        if kind == "etcd" and not shutil.which("etcd"):
            return "there is no etcd"
        if kind == "io" and "--io-threads" not in printed_by(self.holdfast, "server", "--help"):
            return "this Holdfast has no --io-threads"
        return None
