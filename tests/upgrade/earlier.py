"""Builds earlier versions of Holdfast: the one that tests/upgrade/COMMIT names, and those before it."""

import os
import subprocess

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.join(HERE, "..", "..")
FIRST_RELEASE = "4d25288"
SECOND_RELEASE = "89c4b18"


class Missing(Exception):
    pass


def last_release():
    with open(os.path.join(HERE, "COMMIT")) as file:
        return file.read().strip()


def binary(commit):
    """Returns the path of the program. Raises Missing if there is no source to build it from."""
    folder = os.path.join(os.path.abspath(ROOT), "build", "upgrade", commit)
    # The preset demo compiles fastest, but the first release does not have it.
    preset = "release" if commit == FIRST_RELEASE else "demo"
    program = os.path.join(folder, "build", preset, "holdfast")
    if os.path.exists(program):
        return program
    found = subprocess.run(["git", "-C", ROOT, "cat-file", "-e", commit + "^{commit}"],
                           stderr=subprocess.DEVNULL, check=False)
    if found.returncode:
        raise Missing(f"this clone lacks commit {commit}: run git fetch --unshallow")
    os.makedirs(folder, exist_ok=True)
    source = subprocess.run(["git", "-C", ROOT, "archive", commit], stdout=subprocess.PIPE, check=True)
    subprocess.run(["tar", "-x", "-C", folder], input=source.stdout, check=True)
    if commit.startswith("8544489"):
        subprocess.run([os.path.join(folder, "scripts", "setup")], check=True)
        subprocess.run(["cmake", "--preset", preset, "-Wno-dev", f"-DCMAKE_PROJECT_INCLUDE={HERE}/large_units.cmake"],
                       cwd=folder, stdout=subprocess.DEVNULL, check=True)
    subprocess.run([os.path.join(folder, "scripts", "build"), preset, "holdfast"], check=True)
    return program
