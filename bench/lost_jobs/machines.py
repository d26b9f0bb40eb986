"""Three machines on one switch, made of network namespaces. The clients run on the switch itself.

REQUIRES: this process has network and mount namespaces of its own.
"""

import contextlib
import fcntl
import pathlib
import socket
import struct
import subprocess
import time
import uuid
from collections.abc import Iterator

CLIENT_PORT, SENTINEL_PORT, PEER_PORT = 6379, 26379, 7379
NUMBERS = (1, 2, 3)
CLIENTS = 100  # the number in the addresses of the clients
NOBODY = 200  # Frames to this number's hardware address vanish.
RUN = pathlib.Path("/run")
WITH_BOOT_ID = 'mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"'
# Python does not name these constants of Linux.
ETH_P_ALL, SO_TIMESTAMP, SO_RCVBUFFORCE, SIOCBRADDIF, SIOCBRDELIF = 3, 29, 33, 0x89a2, 0x89a3


def host_of(number: int) -> str:
    return f"10.0.0.{number}"


def hardware_address_of(number: int) -> str:
    return f"02:00:00:00:00:{number:02x}"


def neighbor(number: int, device: str, is_reachable: bool = True) -> str:
    """Returns the command for a permanent ARP entry. A failing ARP request would reveal that a machine is gone."""
    address = hardware_address_of(number if is_reachable else NOBODY)
    return f"neighbor replace {host_of(number)} lladdr {address} dev {device} nud permanent"


def ip(*commands: str, prefix: tuple[str, ...] = ()) -> None:
    subprocess.run([*prefix, "ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


class Machine:
    def __init__(self, number: int) -> None:
        self.number = number
        self.host = host_of(number)
        self.name = f"machine{number}"  # of the namespace, and of its port at the switch
        self.folder = RUN / self.name
        self.folder.mkdir()
        self._enter = ("nsenter", f"--net={RUN}/netns/{self.name}")
        self._boot()

    @property
    def wrapper(self) -> list[object]:
        """The prefix of a command that runs on this machine."""
        return [*self._enter, "unshare", "--mount", "sh", "-c", WITH_BOOT_ID, self.folder / "boot_id"]

    def reboot(self) -> None:
        """Gives the machine a new boot id, and a network stack that knows none of the old connections."""
        ip(f"link delete {self.name}", f"netns delete {self.name}")
        self._boot()

    def set_plugged(self, is_plugged: bool) -> None:
        """Passes or drops the machine's packets, in both directions at the same instant. The link stays up."""
        # Starting `ip` would take a core from the servers just before the fault, and so change what it hits.
        with socket.socket() as any_socket:
            fcntl.ioctl(any_socket, SIOCBRADDIF if is_plugged else SIOCBRDELIF,
                        struct.pack("16si20x", b"switch", socket.if_nametoindex(self.name)))

    def is_silent(self) -> bool:
        """Tells whether a client that connects gets no answer at all, not even a refusal."""
        try:
            socket.create_connection((self.host, CLIENT_PORT), timeout=0.2).close()
        except OSError as error:
            return isinstance(error, TimeoutError)
        return False

    def set_reachable(self, others: list["Machine"], is_reachable: bool) -> None:
        """Passes or drops the packets from this machine to the others."""
        ip(*(neighbor(other.number, "eth0", is_reachable) for other in others), prefix=self._enter)

    @contextlib.contextmanager
    def recording_replies(self) -> Iterator[list[tuple[float, bytes]]]:
        """Yields a list that, after the block, has the packets which left the client port, also dropped ones.

        Each comes with its time on the monotonic clock.
        """
        replies: list[tuple[float, bytes]] = []
        ends = socket.inet_aton(self.host) + socket.inet_aton(host_of(CLIENTS)) + struct.pack("!H", CLIENT_PORT)
        with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ETH_P_ALL)) as tap:
            tap.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 256 << 20)
            tap.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMP, 1)
            yield replies
            end, epoch = time.time(), time.time() - time.monotonic()
            with contextlib.suppress(BlockingIOError):
                while True:
                    packet, [(_, _, stamp)], _, (device, *_) = tap.recvmsg(1 << 16, 64, socket.MSG_DONTWAIT)
                    seconds, microseconds = struct.unpack("ll", stamp)
                    if seconds > end:
                        break
                    # An IPv4 header ends with both addresses, and a TCP header begins with the source port.
                    if packet[12:22] == ends and device != "switch":
                        replies.append((seconds + microseconds / 1e6 - epoch, packet))

    def _boot(self) -> None:
        (self.folder / "boot_id").write_text(f"{uuid.uuid4()}\n")
        ip(f"netns add {self.name}",
           f"link add {self.name} type veth peer eth0 address {hardware_address_of(self.number)} netns {self.name}",
           f"link set {self.name} master switch up")
        ip("link set lo up", f"address add {self.host}/24 dev eth0", "link set eth0 up",
           *(neighbor(other, "eth0") for other in (*NUMBERS, CLIENTS) if other != self.number), prefix=self._enter)


def create_machines() -> list[Machine]:
    """Their folders are in memory, so that a sync takes the simulated time and no more."""
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", RUN], check=True)
    ip("link set lo up", f"link add switch address {hardware_address_of(CLIENTS)} type bridge",
       f"address add {host_of(CLIENTS)}/24 dev switch", "link set switch up",
       *(neighbor(number, "switch") for number in NUMBERS))
    return [Machine(number) for number in NUMBERS]
