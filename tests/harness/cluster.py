"""The nodes of one Raft group."""

import contextlib
import tempfile
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, Self

from .node import Node
from .program import Program
from .waiting import wait_until

# Timeouts so long that delays on a busy machine cause no election and no failed request. A killed leader is still
# replaced at once, because its connections close. A suspended leader is replaced only after the election timeout.
STEADY = ("--election-timeout-min=5s", "--election-timeout-max=7500ms", "--request-timeout=30s")


class Servers(contextlib.ExitStack):
    """Base class for a set of nodes. Entering `with` starts them, and leaving it kills them and deletes their data."""

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as unless_started:
            unless_started.push(self)
            self.start()
            unless_started.pop_all()
        return self

    def start(self) -> None:
        raise NotImplementedError


class Cluster(Servers):
    """The nodes of one Raft group, indexed by id: `cluster[2]` is node 2.

    Before start(), a test may change a node's attributes or fill its data directory.
    """

    def __init__(self, program: Program, size: int = 3, options: Iterable[str] = (), *, listeners: Iterable[str] = (),
                 password: str | None = None, certs: Path | None = None, parent: Path | str | None = None,
                 steady: bool = True) -> None:
        """Creates `size` nodes without starting them. Their data is stored under the directory `parent`.

        `certs` is a directory made by `holdfast certs`, and turns on TLS. `steady` selects the long timeouts of STEADY.
        Without it, the nodes have the default timeouts, so a busy machine may cause an election at any time.
        """
        super().__init__()
        self.program = program.having(HOLDFAST_PASSWORD=password) if password else program
        self.options = (*(STEADY if steady else ()), *options)
        self.listeners = tuple(listeners)
        self.password = password
        self.certs = certs
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="holdfast-", dir=parent)))
        self.nodes: dict[int, Node] = {}
        for id in range(1, size + 1):
            self._new_node(id)
        # For a single node, "--id=" removes the flag --id. With that flag, the node would wait two seconds at its first
        # start, in case members of an existing cluster connect to it.
        members = "--cluster=" + ",".join(f"{node.id}={node.peer_address}" for node in self)
        for node in self:
            node.options.insert(0, members if size > 1 else "--id=")

    def __getitem__(self, id: int) -> Node:
        return self.nodes[id]

    def __iter__(self) -> Iterator[Node]:
        return iter(list(self.nodes.values()))

    def __len__(self) -> int:
        return len(self.nodes)

    @property
    def endpoints(self) -> str:
        return ",".join(node.address for node in self)

    @property
    def tool(self) -> Program:
        """The `holdfast` program, configured with the endpoints of all nodes and the credentials for them."""
        return self.tool_at(*self)

    def tool_at(self, *nodes: Node) -> Program:
        tls = {f"HOLDFAST_{name}".upper().replace("-", "_"): file for name, file in self._tls_files(1).items()}
        return self.program.having(HOLDFAST_ENDPOINTS=",".join(node.address for node in nodes), **tls)

    def launch(self) -> None:
        """Starts the nodes that do not run, without waiting."""
        for node in self:
            if not node.is_running():
                node.start()

    def start(self) -> None:
        """Starts the nodes that do not run, and waits until all serve and one leads."""
        self.launch()
        for node in self:
            node.await_ready()
        self.leader()

    def kill(self) -> None:
        for node in self:
            node.kill()

    def add(self, *options: str) -> Node:
        """Creates a new node without starting it. The node joins the cluster when it is started."""
        return self._new_node(max(self.nodes) + 1, f"--join={self.endpoints}", *options)

    def forget(self, node: Node) -> None:
        """Kills a node and drops it from this object, so that start() skips it. The Raft membership is unchanged."""
        self.nodes.pop(node.id).kill()

    def running(self) -> list[Node]:
        """Returns the nodes that are neither killed nor suspended."""
        return [node for node in self if node.is_awake()]

    def leader(self) -> Node:
        """Waits for a leader."""
        def find() -> Node | None:
            statuses = [(node, node.status()) for node in self]
            term = max(status.get("term", 0) for _, status in statuses)
            return next((node for node, status in statuses
                         if status.get("role") == "leader" and status["term"] == term), None)

        return wait_until("a leader", find)

    def followers(self) -> list[Node]:
        return self.leader_first()[1:]

    def leader_first(self) -> list[Node]:
        """Returns the running nodes, with the leader first."""
        leader = self.leader()
        return sorted(self.running(), key=lambda node: node is not leader)

    def _new_node(self, id: int, *options: str) -> Node:
        tls = [f"--{name}={file}" for name, file in self._tls_files(id).items()]
        node = Node(self.program, self.folder / f"node-{id}", id, [*tls, *self.options, *options], self.listeners)
        node.login = self._login()
        self.nodes[id] = self.enter_context(node)
        return node

    def _login(self) -> dict[str, Any]:
        login: dict[str, Any] = {"password": self.password} if self.password else {}
        if self.certs:
            login.update(zip(("ssl_ca_certs", "ssl_certfile", "ssl_keyfile"), self._tls_files(1).values()), ssl=True)
        return login

    def _tls_files(self, id: int) -> dict[str, str]:
        files = {"tls-ca-cert-file": "ca.crt", "tls-cert-file": f"node-{id}.crt", "tls-key-file": f"node-{id}.key"}
        return {name: f"{self.certs}/{file}" for name, file in files.items() if self.certs}
