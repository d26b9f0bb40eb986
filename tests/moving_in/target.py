"""The store into which a test imports."""

import contextlib
import os
import subprocess

from harness import wait_until
from moving_in.contents import contents

# Low limits, so that the tests need no huge values to make an import split a value into several commands.
VALUE_BYTES = 65536
LIMITS = (f"--max-value-bytes={VALUE_BYTES}", "--max-key-bytes=1000")


def output_of(tool, *words, code=0, stdin=b""):
    """Runs a command, asserts that it exits with `code`, and returns its stdout and stderr as one text."""
    done = tool.run(*words, input=stdin, binary=True, stderr=subprocess.STDOUT)
    output = done.stdout.decode(errors="replace")
    assert done.returncode == code, f"{words}: exit code {done.returncode}: {output}"
    return output


def switch_over(tool, source):
    """Runs `holdfast import --switch-over`, with up to five attempts.

    The command gives up if the source's last writes take ten seconds to arrive, which can happen on a busy machine.
    """
    for _ in range(5):
        with tool.start("import", source.url, "--switch-over") as switch:
            switch.wait()
            if "Try again" not in switch.log():
                return switch.finish()
    raise AssertionError("the switch-over has given up five times")


class Target(contextlib.ExitStack):
    """Starts the servers of `shape` as the target of imports.

    In the shape `moving`, slot moves are paused by default, because slots can't move while `import --follow` is active.
    run() lets them move for each command that is expected to succeed:
    - Normally, they move during the command.
    - With --follow or during an import, they stay in place. If the command ends the import, they then move once.
    """

    def __init__(self, shape, folder):
        super().__init__()
        shape.start()
        self.shape = shape
        self.folder = folder
        self.home = shape.clusters[0]  # the home shard, which decides when an import begins and ends
        self.client = shape.connect(binary=True)
        self._rest = self.enter_context(contextlib.ExitStack())
        self._rest.enter_context(shape.at_rest())

    @contextlib.contextmanager
    def _moving_if(self, is_wanted):
        if not is_wanted or self.shape.name != "moving" or self._import_status()[1] in ("copying", "following"):
            yield False
            return
        self._rest.close()
        self.shape.await_move()
        yield True
        self._rest.enter_context(self.shape.at_rest())

    def _import_status(self):
        return self.home.leader().ask("IMPORT", "STATUS")

    def start(self, *words, via=None):
        """Starts a `holdfast` command in the background. The command connects through the Proxy `via`, if given."""
        tool = self.shape.tool.having(HOLDFAST_ENDPOINTS=via.address) if via else self.shape.tool
        return self.enter_context(tool.start(*words))

    def run(self, *words, code=0, stdin=b""):
        with self._moving_if(code == 0 and "--follow" not in words) as has_moved:
            output = output_of(self.shape.tool, *words, code=code, stdin=stdin)
        with self._moving_if(code == 0 and not has_moved):
            return output

    def load(self, content, *options, code=0):
        """Imports a file with this content."""
        (self.folder / "input").write_bytes(content)
        return self.run("import", self.folder / "input", *options, code=code)

    def refused(self, content, *options):
        output = self.load(content, *options, code=1)
        assert self.client.do("DBSIZE") == 0, output
        return output

    @contextlib.contextmanager
    def piped(self):
        """Starts an import from a named pipe. Yields the process and the write end of the pipe."""
        os.mkfifo(path := self.folder / "pipe")
        with self.start("import", path) as tool, open(path, "wb", buffering=0) as pipe:
            yield tool, pipe

    def keys(self, db=0):
        return sorted(self.shape.ask("KEYS", "*", db=db, binary=True))

    def values(self, keys):
        """Like MGET, but also works across slots. `keys` is a space-separated string."""
        return [self.shape.ask("GET", key, binary=True) for key in keys.split()]

    def set(self, keys, value):
        self.client.must_all([["SET", key, value] for key in keys.split()])

    def await_value(self, key, value):
        wait_until(f"{key} is {value}", lambda: self.values(key) == [value])

    def start_over_option(self):
        return ["--start-over", self._import_status()[5]]

    def assert_like(self, source, more_keys_than=0):
        ours, theirs = contents(self.shape, source), contents(source, source)
        differing = [key for key in ours.keys() | theirs.keys() if ours.get(key) != theirs.get(key)]
        assert not differing, differing
        assert len(ours) > more_keys_than, ours.keys()
