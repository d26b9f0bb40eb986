"""A file system for each node of a trial, and the kills and power cuts that hit the nodes. It needs root."""

import contextlib
import fcntl
import os
import random
import struct
import subprocess

from harness import Cluster, Node

EXT4_IOC_SHUTDOWN, WITHOUT_FLUSH = 0x8004587D, 2


class Volume(contextlib.ExitStack):
    """A file system in a file, mounted as the parent of a node's data folder."""

    def __init__(self, node: Node, gigabytes: int, kind: str = "ext4") -> None:
        super().__init__()
        self.image, self.folder = node.data.with_suffix(".img"), node.data.with_suffix(".mnt")
        self.folder.mkdir()
        with self.image.open("wb") as file:
            file.truncate(gigabytes << 30)
        subprocess.run([f"mkfs.{kind}", "-q", self.image], check=True, stdout=subprocess.DEVNULL)
        self.mount()
        self.callback(subprocess.run, ["umount", "--lazy", self.folder], check=True)
        node.data = self.folder / "data"

    def mount(self) -> None:
        subprocess.run(["mount", "-o", "loop,discard", self.image, self.folder], check=True)

    def cut(self) -> None:
        descriptor = os.open(self.folder, os.O_RDONLY)
        fcntl.ioctl(descriptor, EXT4_IOC_SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))
        os.close(descriptor)

    def mount_again(self) -> None:
        subprocess.run(["umount", self.folder], check=True)
        self.mount()


def strike(cluster: Cluster, volumes: dict[int, Volume], victims: list[Node]) -> None:
    cuts_power = random.random() < 0.6
    for node in victims:
        node.suspend()
        if cuts_power:
            volumes[node.id].cut()
    for node in victims:
        node.kill()
        if cuts_power:
            volumes[node.id].mount_again()
    cluster.launch()
