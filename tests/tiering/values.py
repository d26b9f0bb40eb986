"""Values of 4 KiB that follow from their keys' numbers, and ways to see and to damage a node's cold files."""

import contextlib
import random
import subprocess

from harness import wait_until

# The smallest memory-limit leaves about 17 MB for the data.
SMALL = ("--data-tiering=yes", "--memory-limit=128mb", "--snapshot-log-bytes=4mb", "--segment-bytes=1mb")
VALUE_BYTES = 4096


def value_of(number, version=0):
    return random.Random(number * 1000 + version).randbytes(VALUE_BYTES)


def write_of(number, version=0):
    """The keys are strings, hashes and documents in turn."""
    key, value = f"k{number}", value_of(number, version)
    return [("SET", key, value), ("HSET", key, "f", value), ("JSON.SET", key, "$", as_document(value))][number % 3]


def as_document(value):
    return b'{"f":"%s"}' % value[:VALUE_BYTES // 2].hex().encode()


def read_of(number):
    return [("GET", f"k{number}"), ("HGET", f"k{number}", "f"), ("JSON.GET", f"k{number}")][number % 3]


def reply_of(number, version=0):
    value = value_of(number, version)
    return as_document(value) if number % 3 == 2 else value


def in_batches(numbers, size=250):
    numbers = list(numbers)
    return (numbers[at:at + size] for at in range(0, len(numbers), size))


def load(node, numbers, version=0):
    if "--data-tiering=yes" in node.options:  # it takes effect when all members have written it to the log
        await_figure(node, "data_tiering", bool)
    with node.connect(binary=True) as client:
        for batch in in_batches(numbers):
            client.must_all([write_of(number, version) for number in batch])


def wrong_among(node, numbers, version=0):
    """Returns the numbers whose keys don't have their values, with the replies."""
    with node.connect(binary=True) as client:
        return {number: reply for batch in in_batches(numbers)
                for number, reply in zip(batch, client.do_all([read_of(number) for number in batch]))
                if reply != reply_of(number, version)}


def figure(node, name):
    return int(node.info("memory").get(name, 0))


def await_figure(node, name, holds):
    wait_until(f"another value of {name} at {node}", lambda: holds(figure(node, name)))


def cold_files(node):
    return sorted((node.data / "cold").glob("*.cold"))


def cold_bytes(node):
    total = 0
    for path in cold_files(node):
        with contextlib.suppress(FileNotFoundError):
            total += path.stat().st_size
    return total


def flip_bit_in(node, value):
    """Damages each record that holds the value. Returns whether there is one."""
    found = False
    for path in cold_files(node):
        with contextlib.suppress(FileNotFoundError), path.open("r+b") as file:
            if (at := file.read().find(value)) >= 0:
                file.seek(at)
                file.write(bytes([value[0] ^ 1]))
                found = True
    return found


def mount_tmpfs(node, megabytes, cleanup):
    """Gives the node a small disk. Returns False if this process has no right to."""
    node.data.mkdir()
    command = ["mount", "-t", "tmpfs", "-o", f"size={megabytes}m", "none", node.data]
    if subprocess.run(command, capture_output=True).returncode:
        return False
    cleanup.callback(subprocess.run, ["umount", "--lazy", node.data], check=True)
    return True
