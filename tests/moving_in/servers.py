"""The servers from which the tests import."""

from harness import HOST, Redis


class Source(Redis):
    """A Redis or Valkey server to import from. `self.client` is connected to it, and returns replies as bytes."""

    def __init__(self, program: str, *options: object) -> None:
        super().__init__("--repl-diskless-sync-delay", 0, *options, program=program)

    def start(self) -> None:
        super().start()
        self.client = self.connect(binary=True)
        self.version = tuple(map(int, self.info("server")["redis_version"].split(".")))

    def has(self, command: str) -> bool:
        return bool(self.client.do("COMMAND", "INFO", command) != [None])


class Sentinel(Source):
    """A Redis Sentinel that monitors each of `masters` under the name of its keyword argument."""

    def __init__(self, program: str, **masters: Source) -> None:
        super().__init__(program)
        file = self.folder / "sentinel.conf"
        file.write_text("".join(f"sentinel monitor {name} {HOST} {one.port} 1\n" for name, one in masters.items()))
        self.options = [file, "--sentinel", "--port", self.port, "--bind", HOST, "--dir", self.folder]
