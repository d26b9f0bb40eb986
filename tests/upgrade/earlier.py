"""Builds earlier versions of Holdfast: the one that tests/upgrade/COMMIT names, and the first release."""

import os
import subprocess

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.join(HERE, "..", "..")
FIRST_RELEASE = "4d25288"


class Missing(Exception):
    pass


def last_release():
    with open(os.path.join(HERE, "COMMIT")) as file:
        return file.read().strip()


def binary(commit):
    """Returns the path of the program. Raises Missing if there is no source to build it from."""
    folder = os.path.join(os.path.abspath(ROOT), "build", "upgrade", commit)
    program = os.path.join(folder, "build", "release", "holdfast")
    if os.path.exists(program):
        return program
    found = subprocess.run(["git", "-C", ROOT, "cat-file", "-e", commit + "^{commit}"],
                           stderr=subprocess.DEVNULL, check=False)
    if found.returncode:
        raise Missing(f"this clone lacks commit {commit}: run git fetch --unshallow")
    os.makedirs(folder, exist_ok=True)
    source = subprocess.run(["git", "-C", ROOT, "archive", commit], stdout=subprocess.PIPE, check=True)
    subprocess.run(["tar", "-x", "-C", folder], input=source.stdout, check=True)
    subprocess.run([os.path.join(folder, "scripts", "build"), "release", "holdfast"], check=True)
    return program
