"""A node that takes its settings from a file instead of flags."""

import json
import signal

from harness import Program, wait_until


def expect(done, code, text):
    output = done.stdout + done.stderr
    assert done.returncode == code and str(text) in output, done


def write(file, text):
    file.write_text(text)
    return file


class Configured:
    def __init__(self, node, folder):
        self.node = node
        self.file = folder / "node.toml"
        self.configure()

    def configure(self, settings=None):
        """Writes the node's usual flags and `settings` to its configuration file. A value of None omits a setting."""
        usual = dict(flag.removeprefix("--").split("=", 1) for flag in self.node.flags())
        self.file.write_text("".join(f"{name} = {json.dumps(value, default=str)}\n"
                                     for name, value in {**usual, **(settings or {})}.items() if value is not None))

    def start(self, *flags, **variables):
        program = Program(self.node.program, **variables)
        self.node.launch([program, "server", "--config", self.file, *flags], env=program.environment())
        self.node.await_log("ready: ")

    def run(self, *flags, **variables):
        """Runs a server that is expected to end by itself."""
        return Program(self.node.program, **variables).run("server", "--config", self.file, *flags)

    def reload(self):
        """Sends SIGHUP, and returns the lines that the server logs about the reload."""
        seen = len(self.node.log())
        self.node.popen.send_signal(signal.SIGHUP)
        wait_until("the reload", lambda: any(end in self.node.log()[seen:] for end in ("reloaded", "stay as they are")))
        return "\n".join(line for line in self.node.log()[seen:].splitlines() if "SIGHUP: " in line)


class ConfiguredEntry(Configured):
    """Starts all servers and then stops `shape.entry`, so that the test can restart it with a configuration file."""

    def __init__(self, shape, folder):
        shape.start()
        shape.entry.stop()
        self.shape = shape
        super().__init__(shape.entry, folder)

    def start(self, *flags, **variables):
        super().start(*flags, **variables)
        self.node.await_answer("EXISTS", "k")
