"""Compares what the pages say about settings with the program."""

import re
import subprocess

from shell import REPOSITORY


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def wrong_settings(binary):
    """Settings that only the server has, or only the tables of docs/configuration.md."""
    shown = subprocess.run([binary, "server", "--help"], stdout=subprocess.PIPE, text=True, check=True)
    settings = set(re.findall(r"^  (--[a-z-]+)", shown.stdout, re.M))
    return settings ^ set(re.findall(r"^\| `(--[a-z-]+)`", read(f"{REPOSITORY}/docs/configuration.md"), re.M))
