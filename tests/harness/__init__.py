"""Starts servers and talks to them, for the tests and the benchmarks. CONTRIBUTING.md has an example.

Three modules must be imported separately: `marks` and `plugin`, which depend on pytest, and `wire`, which is for tests
that need the raw bytes of the protocol.
"""

from .client import Client, Error, ask, encode
from .cluster import STEADY, Cluster
from .faults import Faults
from .node import Node
from .ports import HOST, free_port, free_ports
from .process import Process
from .program import ROOT, Program
from .proxy import Proxy
from .server import Redis, Server
from .shapes import Shape
from .store import Store
from .waiting import repeating, wait_until

__all__ = ["HOST", "ROOT", "STEADY", "Client", "Cluster", "Error", "Faults", "Node", "Process", "Program", "Proxy",
           "Redis", "Server", "Shape", "Store", "ask", "encode", "free_port", "free_ports", "repeating", "wait_until"]
