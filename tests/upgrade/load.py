"""Clients that write all the time, and remember which writes were acknowledged."""

import threading

from wire import Connection

CLIENTS = 4
KEYS_AT_ONCE = 1000


class Load:
    """Writes new keys to all nodes in turn, from several threads, while the `with` block runs."""

    def __init__(self, ports):
        self.ports = list(ports)
        self.ended = threading.Event()
        self.acknowledged = [0] * CLIENTS
        self.errors = []  # the error replies; a connection that is closed or refused is none
        self.threads = [threading.Thread(target=self.write, args=(n,)) for n in range(CLIENTS)]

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
                with Connection(self.ports[asked % len(self.ports)]) as connection:
                    while not self.ended.is_set():
                        number = self.acknowledged[client]
                        reply = connection.ask("SET", f"{client}:{number}", str(number))
                        if reply != b"+OK\r\n":
                            self.errors.append(reply)
                            break
                        self.acknowledged[client] = number + 1
            except (OSError, AssertionError):
                pass  # the node is down, or stops
            asked += 1
            self.ended.wait(0.01)

    def lost(self, port):
        """Returns the acknowledged keys that the node does not have."""
        keys = [b"%d:%d" % (client, number)
                for client, count in enumerate(self.acknowledged) for number in range(count)]
        missing = []
        with Connection(port) as connection:
            for begin in range(0, len(keys), KEYS_AT_ONCE):
                some = keys[begin:begin + KEYS_AT_ONCE]
                replies = connection.ask_all([[b"EXISTS", key] for key in some])
                missing += [key for key, reply in zip(some, replies) if reply != b":1\r\n"]
        return missing
