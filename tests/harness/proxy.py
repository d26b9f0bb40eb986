"""A proxy that records what clients send, and can hold a request back."""

import contextlib
import socket
import threading
from typing import Any, Callable

from .ports import HOST, free_port


class Proxy:
    """A TCP proxy for `port`. Calls `action` before forwarding the first request that contains `word`."""

    def __init__(self, port: int, word: bytes = b"", action: Callable[[], Any] = lambda: None) -> None:
        self.port = free_port()
        self.far_port = port  # a test may change it, for the connections that come later
        self.address = f"{HOST}:{self.port}"
        self.url = f"redis://{self.address}"
        self.has_come = threading.Event()
        self.has_passed = threading.Event()
        self.requests: list[bytearray] = []  # the bytes that each client has sent
        self.sockets = [socket.create_server((HOST, self.port))]
        threading.Thread(target=self.serve, args=(word, action), daemon=True).start()

    def __enter__(self) -> "Proxy":
        return self

    def __exit__(self, *_: object) -> None:
        for end in self.sockets:
            self.hang_up(end)
            end.close()

    @staticmethod
    def hang_up(end: socket.socket) -> None:
        with contextlib.suppress(OSError):
            end.shutdown(socket.SHUT_RDWR)

    def serve(self, word: bytes, action: Callable[[], Any]) -> None:
        def pump(origin: socket.socket, goal: socket.socket, is_watched: bool) -> None:
            seen = bytearray()
            if is_watched:
                self.requests.append(seen)
            with contextlib.suppress(OSError):
                while piece := origin.recv(1 << 16):
                    seen += piece * is_watched
                    strikes = is_watched and word in piece and not self.has_come.is_set()
                    if strikes:
                        self.has_come.set()
                        action()
                    goal.sendall(piece)
                    if strikes:
                        self.has_passed.set()
            self.hang_up(goal)

        with contextlib.suppress(OSError):
            while True:
                near = self.sockets[0].accept()[0]
                self.sockets.append(near)
                try:
                    far = socket.create_connection((HOST, self.far_port))
                except OSError:
                    self.hang_up(near)
                    continue
                self.sockets.append(far)
                for ends in ((near, far, True), (far, near, False)):
                    threading.Thread(target=pump, args=ends, daemon=True).start()
