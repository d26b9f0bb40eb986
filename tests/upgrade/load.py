"""Clients that write all the time, and remember which writes were acknowledged."""

import threading

from harness import Client, wait_until

CLIENTS_MIN = 4


class Load:
    """Writes new keys to all nodes in turn, from several threads, while the `with` block runs."""

    def __init__(self, nodes):
        self.ports = [node.port for node in nodes]
        self.ended = threading.Event()
        self.acknowledged = [0] * max(CLIENTS_MIN, len(self.ports))
        self.errors = []  # the error replies; a connection that is closed or refused is none
        self.threads = [threading.Thread(target=self.write, args=(n,)) for n in range(len(self.acknowledged))]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        for thread in self.threads:
            thread.join()

    def write(self, client):
        """Repeats each write until a node acknowledges it. The nodes take turns after an error."""
        asked = client
        while not self.ended.is_set():
            try:
                with Client(self.ports[asked % len(self.ports)]) as connection:
                    while not self.ended.is_set():
                        number = self.acknowledged[client]
                        reply = connection.do("SET", self.key(client, number), number)
                        if reply != "OK":
                            self.errors.append(reply)
                            break
                        self.acknowledged[client] = number + 1
            except OSError:
                pass  # the node is down, or stops
            asked -= 1  # nodes are restarted in rising order, so the clients don't gather at the last one
            self.ended.wait(0.01)

    @staticmethod
    def key(client, number):
        return f"{{{client}:{number % 16}}}:{number}"

    def await_writes(self, count=10):
        """Waits until each client has made so many further writes."""
        before = list(self.acknowledged)
        wait_until("more writes", lambda: all(now >= then + count for now, then in zip(self.acknowledged, before)))

    def lost(self, node):
        """Returns the acknowledged keys that the node does not have."""
        by_slot = [[self.key(client, number) for number in range(first, count, 16)]
                   for client, count in enumerate(self.acknowledged) for first in range(min(count, 16))]
        with node.connect() as connection:
            return [key for keys in by_slot for key, value in zip(keys, connection.must("MGET", *keys))
                    if value is None]
