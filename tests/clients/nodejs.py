"""Runs Node.js with the libraries of package.json."""

import fcntl
import subprocess
from pathlib import Path

from harness import Process
from harness.waiting import PATIENCE_S

HERE = Path(__file__).resolve().parent


def install_libraries():
    """Runs `npm ci` if needed, and returns the folder for NODE_PATH. Several processes may call this at once."""
    installed, wanted = HERE / "node_modules/.package-lock.json", HERE / "package-lock.json"
    with wanted.open() as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not installed.exists() or installed.stat().st_mtime < wanted.stat().st_mtime:
            subprocess.run(["npm", "ci", "--no-audit", "--no-fund", "--loglevel=error"], cwd=HERE, check=True,
                           stdout=subprocess.DEVNULL)
    return installed.parent


def start(*words, **options):
    install_libraries()
    return Process(["node", *words], cwd=HERE, **options)


def run(*words):
    """Runs Node.js with these arguments, asserts that it succeeds, and returns its standard output."""
    with start(*words, stdout=subprocess.PIPE, text=True) as program:
        output = program.popen.communicate(timeout=PATIENCE_S)[0]
        program.finish()
        return output


def evaluate(script):
    return run("--input-type=module", "-e", script)
