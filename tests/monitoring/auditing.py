"""Reads the audit logs of nodes."""

import json

from harness import wait_until


def lines_of(path):
    """Parses the complete lines of a file, which must all be JSON in UTF-8."""
    content = path.read_bytes() if path.exists() else b""
    return [json.loads(line) for line in content[:content.rfind(b"\n") + 1].decode().splitlines()]


class Audit:
    def __init__(self, nodes, folder):
        """Gives each of the nodes an audit log from its next start on."""
        self.paths = {node: folder / f"audit-{node.port}.log" for node in nodes}
        for node, path in self.paths.items():
            node.options.append(f"--audit-log={path}")

    def lines(self, **fields):
        """Returns the lines of all nodes that have these fields."""
        return [line for path in self.paths.values() for line in lines_of(path) if fields.items() <= line.items()]

    def wait(self, **fields):
        return wait_until(f"an audit line with {fields}", lambda: self.lines(**fields))

    def settle(self):
        """Waits until each node has written the lines of all that it has done so far."""
        expected = len(self.lines(command="FT.CONFIG SET")) + len(self.paths)
        for node in self.paths:
            node.ask("FT.CONFIG", "SET")
        wait_until("the last lines", lambda: len(self.lines(command="FT.CONFIG SET")) == expected)
