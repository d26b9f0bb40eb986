#!/usr/bin/python3 -B
"""Builds earlier versions of Holdfast: the one that tests/upgrade/COMMIT names, and those before it.

The programs are kept in ~/.cache/holdfast/releases, for all clones. As a command, it builds the last release.
"""

import fcntl
import os
import shutil
import subprocess
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.join(HERE, "..", "..")
KEPT = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "holdfast", "releases")
FIRST_RELEASE = "4d25288"
FOURTH_RELEASE = "23f9f9c"
SIXTH_RELEASE = "843bed2"
# With these options of CMake, a release compiles faster.
FASTER = {
    FOURTH_RELEASE: ["-DHOLDFAST_LARGE_UNITS=ON", "-DCMAKE_CXX_COMPILER=clang++-19"],
}


class Missing(Exception):
    pass


def last_release():
    with open(os.path.join(HERE, "COMMIT")) as file:
        return file.read().strip()


def binary(commit):
    """Returns the path of the program. Raises Missing if there is no source to build it from."""
    program = os.path.join(KEPT, commit[:7], "holdfast")
    os.makedirs(os.path.dirname(program), exist_ok=True)
    # One lock is for all releases, because each build may run apt, which fails beside another one.
    with open(os.path.join(KEPT, "lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        # After an upgrade of Debian, the program may lack its libraries.
        if not os.path.exists(program) or subprocess.run([program, "--version"], capture_output=True).returncode:
            with tempfile.TemporaryDirectory(prefix="holdfast-release-") as folder:
                os.replace(shutil.copy(build(commit, folder), program + ".new"), program)
    return program


def build(commit, folder):
    # The preset demo compiles fastest, but the first release does not have it.
    preset = "release" if commit == FIRST_RELEASE else "demo"
    found = subprocess.run(["git", "-C", ROOT, "cat-file", "-e", commit + "^{commit}"],
                           stderr=subprocess.DEVNULL, check=False)
    if found.returncode:
        raise Missing(f"this clone lacks commit {commit}: run git fetch --unshallow")
    source = subprocess.run(["git", "-C", ROOT, "archive", commit], stdout=subprocess.PIPE, check=True)
    subprocess.run(["tar", "-x", "-C", folder], input=source.stdout, check=True)
    # These releases were written for Debian's GCC and CMake, which their own scripts install.
    env = dict(os.environ, PATH="/usr/bin:" + os.environ["PATH"], CCACHE_DISABLE="1",
               GLIBC_TUNABLES="glibc.malloc.hugetlb=1")
    if commit[:7] in FASTER:
        subprocess.run([os.path.join(folder, "scripts", "setup"), "--clang"], check=True)
        subprocess.run(["cmake", "--preset", preset, "-Wno-dev", *FASTER[commit[:7]]],
                       cwd=folder, env=env, stdout=subprocess.DEVNULL, check=True)
    subprocess.run([os.path.join(folder, "scripts", "build"), preset, "holdfast"], env=env, check=True)
    return os.path.join(folder, "build", preset, "holdfast")


if __name__ == "__main__":
    try:
        print(binary(last_release()))
    except Missing as missing:
        print(f"upgrade: skipped: {missing}")
