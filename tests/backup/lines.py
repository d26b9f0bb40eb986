"""TCP proxies in front of all nodes, with which a test interrupts the download of a snapshot."""

import contextlib
import socket
import threading

from harness import HOST


def in_background(work, *arguments):
    threading.Thread(target=work, args=arguments, daemon=True).start()


class Lines(contextlib.ExitStack):
    """Puts a TCP proxy in front of each node. Nodes advertise their proxy's address, so that no tool bypasses it.

    REQUIRES: `shape` has not been started.
    """

    def __init__(self, shape):
        super().__init__()
        self.shape = shape
        self.sender = None  # the node that was sending the snapshot at the last event; see endpoints()
        self._addresses = {}
        self._events = []
        self._carried = 0
        for node in shape.nodes:
            listener = self.enter_context(socket.create_server((HOST, 0)))
            self.callback(listener.shutdown, socket.SHUT_RDWR)
            self._addresses[node] = f"{HOST}:{listener.getsockname()[1]}"
            node.options.append(f"--advertise={self._addresses[node]}")
            in_background(self._serve, listener, node)

    def endpoints(self, *events):
        """Schedules `events` for the next download, and returns an --endpoints flag that points at a proxy.

        An event is a pair (byte count, callback). When that many bytes have been fetched, the callback is called once
        with the sending node. The connection is closed if the callback returns true.
        """
        self._events, self._carried = list(events), 0
        return f"--endpoints={self._addresses[self.shape.entry]}"

    def _serve(self, listener, node):
        with contextlib.suppress(OSError):
            while True:
                in_background(self._relay, listener.accept()[0], node)

    def _relay(self, near, node):
        fetches = threading.Event()

        def note_request(piece):
            if b"FETCH" in piece:
                fetches.set()

        with near, contextlib.suppress(OSError), socket.create_connection((HOST, node.port)) as far:
            requests = threading.Thread(target=self._carry, args=(near, far, note_request), daemon=True)
            requests.start()
            self._carry(far, near, lambda piece: fetches.is_set() and self._count(piece, node))
            requests.join()

    def _count(self, piece, node):
        self._carried += len(piece)
        if not self._events or self._carried < self._events[0][0]:
            return False
        self.sender = node
        return self._events.pop(0)[1](node)

    @staticmethod
    def _carry(source, target, cuts):
        with contextlib.suppress(OSError):
            while (piece := source.recv(1 << 16)) and not cuts(piece):
                target.sendall(piece)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)
