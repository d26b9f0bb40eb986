"""Starts the servers for the examples of a page. It stands in for `scripts/local`, but can start any shape.

usage: python3 -m docs.stage SHAPE

The program runs in the network namespace and the working directory of the page's test. With shards:
- Shard 1, the home shard, has the port 7010.
- The three nodes of shard 2 listen on the ports of the README's quick start.
- Shard 3 has the keys.

The test controls slot moves with lines on stdin: `move` waits until all slots have moved, and `rest` pauses the moves.
The program confirms each finished command by echoing its line.
"""

import contextlib
import sys
from pathlib import Path

from harness import Program, Shape

FOLDER = Path("holdfast-data")
PORTS = {"peer": 7100, "sentinel": 7200, "replica": 7300, "http": 7400}  # base ports, to which each node adds its id


def arrange_like_the_quick_start(cluster):
    for node in cluster:
        node.port = 7000 + node.id
        node.ports.update({name: port + node.id for name, port in PORTS.items()})
        node.data = FOLDER / f"node{node.id}"
    if len(cluster) > 1:
        for node in cluster:
            node.options.append("--cluster=" + ",".join(f"{one.id}={one.peer_address}" for one in cluster))


def main(name):
    FOLDER.mkdir()
    shape = Shape(name, Program("build/demo/holdfast"), sizes=(1, 3, 1), parent=FOLDER)
    arrange_like_the_quick_start(shape.store[2] if shape.has_shards else shape.cluster)
    if shape.has_shards:
        shape.store[1][1].port = 7010
    for number, cluster in enumerate(shape.clusters, 1):
        for node in cluster:
            node.wrapper = ["sh", "-c", f'exec "$@" 2>{FOLDER}/shard{number}-node{node.id}.log', "sh"]
    with shape, contextlib.ExitStack() as resting:
        for line in sys.stdin:
            if line == "rest\n":
                resting.enter_context(shape.at_rest())
            else:
                resting.close()
                shape.await_move()
            print(line, end="", flush=True)


if __name__ == "__main__":
    main(sys.argv[1])
