"""Runs Holdfast, or Valkey with Sentinel, on the three machines."""

import abc
import contextlib
import pathlib
import time
from typing import Any

from harness import Error, Process, ask, wait_until
from systems import SYNCING, slow_disks

from .machines import CLIENT_PORT, PEER_PORT, SENTINEL_PORT, Machine

SYNC_US = 5000
POLL_S = 0.3
MASTER = "mymaster"
# A master without replicas refuses writes. Otherwise, an old master that has restarted would take pushes and lose them.
VALKEY_SETTINGS = (*SYNCING, "--save", "", "--repl-diskless-sync-delay", "0", "--min-replicas-to-write", "1",
                   "--min-replicas-max-lag", "2", "--protected-mode", "no")
# With one second, the sentinels often suspect the master that they have just promoted, and fail over again.
SENTINEL_SETTINGS = ("protected-mode no", f"sentinel down-after-milliseconds {MASTER} 2000",
                     f"sentinel failover-timeout {MASTER} 5000")


def reply_of(machine: Machine, port: int, *words: object) -> Any:
    """Returns None after an error."""
    reply = ask(port, *words, host=machine.host, timeout=1)
    return None if isinstance(reply, Error) else reply


def fields_of(pairs: list[Any] | None) -> dict[str, Any]:
    return dict(zip(pairs[::2], pairs[1::2])) if pairs else {}


def master_among(machines: list[Machine]) -> Machine | None:
    """Returns the one of these machines that all their sentinels name as the master."""
    replies = [reply_of(one, SENTINEL_PORT, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", MASTER) for one in machines]
    return next((machine for machine in machines if all(reply and reply[0] == machine.host for reply in replies)), None)


class Store(contextlib.ExitStack, abc.ABC):
    """Leaving a `with` block saves the servers' logs in the folder `logs`, and kills the servers."""

    def __init__(self, program: str, machines: list[Machine], logs: pathlib.Path) -> None:
        super().__init__()
        self.program = program
        self.machines = machines
        self._disk = [f"{name}={value}" for name, value in slow_disks(self, SYNC_US).items()]
        self._processes: dict[Machine, list[tuple[Process, list[object]]]] = {machine: [] for machine in machines}
        for machine in machines:
            for name, words in self.configure(machine).items():
                process = self.enter_context(Process())
                process.may_end = False
                self._processes[machine].append((process, words))
                self.callback(self._save_log, process, logs / f"{name}-{machine.number}.log")
        for machine in machines:
            self.callback(self._save_info, machine, logs / f"info-{machine.number}.txt")

    @abc.abstractmethod
    def configure(self, machine: Machine) -> dict[str, list[object]]:
        """Returns the command lines of the machine's processes by their names. The first one serves the clients."""

    @abc.abstractmethod
    def is_whole(self, master: Machine) -> bool:
        """Tells whether both other machines follow this master, and could take over."""

    def start(self, machine: Machine) -> None:
        """Starts those processes of the machine that do not run."""
        for process, words in self._processes[machine]:
            if not process.is_running():
                process.launch([*machine.wrapper, "env", *self._disk, *words])

    def kill_server(self, machine: Machine) -> None:
        self._processes[machine][0][0].kill()

    def kill_all(self, machine: Machine) -> None:
        for process, _ in self._processes[machine]:
            process.kill()

    def await_successor(self, victim: Machine) -> None:
        """Waits until the sentinels of the other machines name one of those as the master."""
        others = [machine for machine in self.machines if machine is not victim]
        wait_until("a new master", lambda: master_among(others))

    def await_whole(self) -> Machine:
        """Waits until all servers are ready for a failover, and returns the master."""
        def find() -> Machine | None:
            master = master_among(self.machines)
            if master and self.is_whole(master):
                return master
            time.sleep(POLL_S)
            return None

        return wait_until("all servers", find)

    @staticmethod
    def _save_log(process: Process, file: pathlib.Path) -> None:
        if hasattr(process, "popen"):
            file.write_text(process.log())

    @staticmethod
    def _save_info(machine: Machine, file: pathlib.Path) -> None:
        file.write_text("".join(reply_of(machine, port, "INFO") or "" for port in (CLIENT_PORT, SENTINEL_PORT)))


class Holdfast(Store):
    def configure(self, machine: Machine) -> dict[str, list[object]]:
        members = ",".join(f"{one.number}={one.host}:{PEER_PORT}" for one in self.machines)
        return {"holdfast": [
            self.program, "server", f"--id={machine.number}", f"--data={machine.folder}/data", f"--cluster={members}",
            f"--listen={machine.host}:{CLIENT_PORT}", f"--peer-listen={machine.host}:{PEER_PORT}",
            f"--sentinel-listen={machine.host}:{SENTINEL_PORT}", "--redis-mode=standalone", "--protected-mode=no"]}

    def is_whole(self, master: Machine) -> bool:
        # A node answers a read only when it has applied all that the leader has committed.
        return all(reply_of(machine, CLIENT_PORT, "DBSIZE") is not None for machine in self.machines)


class Valkey(Store):
    def configure(self, machine: Machine) -> dict[str, list[object]]:
        # The roles are in files, because servers and sentinels rewrite them in a failover.
        first = f"{self.machines[0].host} {CLIENT_PORT}"
        server, sentinel = machine.folder / "server.conf", machine.folder / "sentinel.conf"
        server.write_text("" if machine is self.machines[0] else f"replicaof {first}\n")
        sentinel.write_text("\n".join([f"sentinel monitor {MASTER} {first} 2", *SENTINEL_SETTINGS, ""]))
        place = ("--bind", machine.host, "--dir", machine.folder)
        return {"valkey": [self.program, server, "--port", CLIENT_PORT, *place, *VALKEY_SETTINGS],
                "sentinel": [self.program, sentinel, "--sentinel", "--port", SENTINEL_PORT, *place]}

    def is_whole(self, master: Machine) -> bool:
        replication = reply_of(master, CLIENT_PORT, "INFO", "replication") or ""
        return replication.count("state=online") == 2 and all(map(self._sees_all, self.machines))

    @staticmethod
    def _sees_all(machine: Machine) -> bool:
        def sentinel(question: str) -> Any:
            return reply_of(machine, SENTINEL_PORT, "SENTINEL", question, MASTER)

        flags = [fields_of(entry).get("flags") for entry in [sentinel("MASTER"), *(sentinel("REPLICAS") or [])]]
        return flags == ["master", "slave", "slave"] and str(sentinel("CKQUORUM")).startswith("OK 3 ")
