"""A bash into which blocks are pasted, in a folder like a fresh clone that was built."""

import contextlib
import fcntl
import functools
import os
import pty
import re
import select
import signal
import socket
import subprocess
import tempfile
import termios
import time
from pathlib import Path

from harness import ROOT, crashes

PASTE_SECONDS_MAX = 300  # far more than a block takes, for a machine that has much else to do
# The pages use these ports.
PORTS = (6379, 16379, 6380, *(port for first in range(7001, 7502, 100) for port in range(first, first + 31)))

END = "end of the block"
FAILED = "failed with exit code"
REPORT_FAILURES = f"trap 'echo \"{FAILED} $?: $BASH_COMMAND\"' ERR"


@functools.cache
def private_network():
    """The command that runs another one with a network and processes of its own; [] if none can."""
    for who in ([], ["--map-root-user"]):
        command = ["unshare", *who, "--net", "--pid", "--fork", "--kill-child"]
        if subprocess.run([*command, "ip", "link", "set", "lo", "up"], capture_output=True).returncode == 0:
            return command
    return []


@contextlib.contextmanager
def ports_of_the_pages():
    """Without private networks, the pages take turns, and their ports must be free."""
    with open(__file__) as lock:
        if not private_network():
            fcntl.flock(lock, fcntl.LOCK_EX)
            for port in PORTS:
                try:
                    socket.create_server(("127.0.0.1", port)).close()
                except OSError as error:
                    raise OSError(f"without `unshare --net`, the pages need port {port}: {error.strerror}") from None
        yield


def link_clone(folder, build):
    """Links to all that is in the repository, and to what was built."""
    os.makedirs(f"{folder}/build/release")
    os.symlink("release", f"{folder}/build/demo")
    for name in os.listdir(ROOT):
        if name not in ("build", "data", "holdfast-data") and not name.startswith("."):
            os.symlink(f"{ROOT}/{name}", f"{folder}/{name}")
    for name in os.listdir(build):
        os.symlink(f"{build}/{name}", f"{folder}/build/release/{name}")


def as_shown(output):
    """The lines that a terminal shows in the end."""
    text = re.sub(r"\x1b\[[0-9;]*[A-Za-z]", "", output).rstrip()
    return [line.rpartition("\r")[2].rstrip() for line in text.split("\n")] if text else []


class Shell:
    def __init__(self, program):
        self.folder = tempfile.TemporaryDirectory(prefix="holdfast-docs-")
        link_clone(self.folder.name, program.path.parent)
        # On a terminal, as redis-cli prints replies differently into a pipe.
        self.terminal, bash_side = pty.openpty()
        settings = termios.tcgetattr(bash_side)
        settings[1] &= ~termios.OPOST
        termios.tcsetattr(bash_side, termios.TCSANOW, settings)
        # Debian's Python has the packages that scripts/setup installs; another one may not.
        environment = dict(program.environment(), PATH=f"/usr/bin:{os.environ['PATH']}", HOME=self.folder.name)
        self.bash = subprocess.Popen(
            [*private_network(), "bash"], cwd=self.folder.name, env=environment,
            stdin=subprocess.PIPE, stdout=bash_side, stderr=bash_side, start_new_session=True)
        os.close(bash_side)
        if private_network():
            self.paste(["ip link set lo up"])
        self.paste([REPORT_FAILURES])

    def __enter__(self):
        return self

    def __exit__(self, *_):
        # The servers in the background, too. They have the terminal open as long as they live.
        os.killpg(self.bash.pid, signal.SIGKILL)
        self.bash.wait()
        with contextlib.suppress(OSError):
            while os.read(self.terminal, 1 << 16):
                pass
        self.bash.stdin.close()
        os.close(self.terminal)
        for folder, _, names in os.walk(self.folder.name):
            for log in (Path(folder, name) for name in names if name.endswith(".log")):
                crashes.look_for(log.name, None, log.read_text(errors="replace"))
        self.folder.cleanup()

    def paste(self, lines):
        """Returns the lines that were printed. Raises OSError if the block or the shell does not go on."""
        text = "\n".join([*lines, f"printf '\\n{END}\\n'\n"])
        self.bash.stdin.write(text.encode())
        self.bash.stdin.flush()
        printed = b""
        deadline = time.monotonic() + PASTE_SECONDS_MAX
        while not printed.endswith(f"\n{END}\n".encode()):
            if not select.select([self.terminal], [], [], max(0, deadline - time.monotonic()))[0]:
                raise TimeoutError("it does not end, and has printed:\n" + printed.decode(errors="replace"))
            printed += os.read(self.terminal, 1 << 16)
        crashes.look_for("a command", None, printed.decode(errors="replace"))
        return as_shown(printed.decode(errors="replace").removesuffix(f"{END}\n"))
