"""Runs three nodes of RabbitMQ on loopback, for bench/backlog."""

import contextlib
import os
import secrets
import tempfile
from pathlib import Path

from clients.nodejs import install_libraries
from harness import HOST, Process, free_port, free_ports, wait_until
from tiering_systems import LONG_WAIT_S
from workloads import Failed

NUMBERS = (1, 2, 3)


def server_in(prefix: Path) -> Path:
    return prefix / "lib/rabbitmq/sbin/rabbitmq-server"


def version_in(prefix: Path) -> str:
    return next(prefix.glob("lib/rabbitmq/plugins/rabbit-*")).name.removeprefix("rabbit-")


class RabbitMq(contextlib.ExitStack):
    """A cluster with RabbitMQ's default settings. Leaving a `with` block kills it and deletes its data."""

    def __init__(self, prefix: Path) -> None:
        """`prefix` is the environment into which conda-forge's rabbitmq-server is installed."""
        super().__init__()
        self.nodes: list[Process] = []
        self._prefix, self._ports, self._libraries = prefix, free_ports(len(NUMBERS)), install_libraries()
        self._folder = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="holdfast-rabbitmq-")))

    def start(self) -> None:
        environment = {**os.environ, "PATH": f"{self._prefix}/bin:{os.environ['PATH']}", "HOME": str(self._folder),
                       "ERL_EPMD_ADDRESS": HOST, "ERL_EPMD_PORT": str(free_port())}
        cookie = self._folder / ".erlang.cookie"
        cookie.write_text(secrets.token_hex(16))
        cookie.chmod(0o400)
        # Erlang would otherwise start its port mapper as a daemon, which outlives the benchmark.
        self.enter_context(Process([self._prefix / "bin/epmd", "-d"], env=environment)).await_log("epmd running")
        self.nodes = [self.enter_context(Process([server_in(self._prefix)], env=environment | self._configure(number)))
                      for number in NUMBERS]
        for node in self.nodes:
            node.await_log("Server startup complete", 300)

    def run(self, phase: str, jobs: int, job_bytes: int, window: int) -> None:
        """`phase` is "fill" or "drain"."""
        words = ["node", Path(__file__).with_suffix(".cjs"), phase, self._ports[0], jobs, job_bytes, window]
        with Process(words, env={**os.environ, "NODE_PATH": str(self._libraries)}) as client:
            client.finish(seconds=4 * LONG_WAIT_S)
        try:
            wait_until("the queue's folders", lambda: all(
                any(self._folder.glob(f"data-{number}/*/quorum/*/2F_JOB*")) for number in NUMBERS))
        except AssertionError:
            raise Failed("the queue is not at all three nodes of RabbitMQ") from None

    def _configure(self, number: int) -> dict[str, str]:
        """Writes the node's file of settings, and returns its environment variables."""
        settings = {"listeners.tcp.1": f"{HOST}:{self._ports[number - 1]}", "distribution.listener.interface": HOST,
                    "log.console": "true", "log.file": "false",
                    "cluster_formation.peer_discovery_backend": "classic_config",
                    **{f"cluster_formation.classic_config.nodes.{n}": f"node{n}@localhost" for n in NUMBERS}}
        file = self._folder / f"node-{number}.conf"
        file.write_text("".join(f"{name} = {value}\n" for name, value in settings.items()))
        variables = {
            "NODENAME": f"node{number}@localhost", "CONFIG_FILE": file, "DIST_PORT": free_port(),
            "MNESIA_BASE": self._folder / f"data-{number}", "LOG_BASE": self._folder / f"log-{number}",
            "ENABLED_PLUGINS_FILE": self._folder / "plugins",
            "ALLOW_INPUT": 1,  # The start script then becomes the server, so its process id has the server's counters.
            "SERVER_ADDITIONAL_ERL_ARGS":
                f"-noinput -start_epmd false -kernel inet_dist_use_interface {{{HOST.replace('.', ',')}}}"}
        return {f"RABBITMQ_{name}": str(value) for name, value in variables.items()}
