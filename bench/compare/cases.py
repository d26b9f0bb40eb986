"""Defines the cases that are measured. They are grouped in parts, each with its systems."""

import dataclasses
import itertools

KEYS = 100_000
KEY_BYTES = 300  # memory that a node needs for a key besides its value
DATA_BYTES_MAX = 64 << 20  # size of all values together: with larger values there are fewer keys


@dataclasses.dataclass(frozen=True)
class Case:
    kind: str  # SET, GET, 90:10 (GET:SET) or BullMQ
    clients: int = 50
    pipeline: int = 1
    value_bytes: int = 100
    at: str = "leader"  # or follower: where the clients are connected
    keys_wanted: int = KEYS
    # If not 0: an open loop, at this share of the maximum, which is the rate of a closed loop.
    share: float = 0
    lease: bool = False  # --read-mode lease
    delay_ms: int = 0  # between the nodes, in each direction

    @property
    def keys(self):
        return max(1, min(self.keys_wanted, DATA_BYTES_MAX // self.value_bytes)
                   if self.keys_wanted == KEYS else self.keys_wanted)

    @property
    def memory_bytes(self):
        """The memory that a node needs for all keys and values."""
        return self.keys * (self.value_bytes + KEY_BYTES)

    @property
    def read_percent(self):
        return {"SET": 0, "GET": 100, "90:10": 90, "BullMQ": 0}[self.kind]

    @property
    def name(self):
        words = [self.kind, f"{self.clients:,} client" + "s" * (self.clients != 1)]
        if self.kind == "BullMQ":
            words = [f"BullMQ jobs, {self.clients} at a time"]
        if self.pipeline != 1:
            words.append(f"pipeline {self.pipeline}")
        if self.value_bytes != 100:
            words.append(size_name(self.value_bytes))
        if self.keys_wanted != KEYS:
            words.append(f"{self.keys_wanted:,} keys")
        if self.at != "leader":
            words.append(f"at a {self.at}")
        if self.lease:
            words.append("by lease")
        if self.delay_ms:
            words.append(f"delay of {self.delay_ms} ms")
        if self.share:
            words.append(f"offered {self.share:g} of the maximum")
        return ", ".join(words)


@dataclasses.dataclass(frozen=True)
class Part:
    name: str
    systems: tuple
    cases: tuple
    rounds: int
    only: dict = dataclasses.field(default_factory=dict)  # the cases of systems that skip others

    def systems_of(self, case):
        return [name for name in self.systems if case in self.only.get(name, self.cases)]


def size_name(size):
    for shift, unit in ((20, "MiB"), (10, "KiB")):
        if size >= 1 << shift and size % (1 << shift) == 0:
            return f"{size >> shift} {unit}"
    return f"{size:,} B"


# The least ratio of Holdfast's rate to that of one Valkey that syncs each write.
GOALS = {
    Case("SET", 1): 0.8,
    Case("SET"): 1,
    Case("SET", pipeline=16): 1,
    Case("SET", 500): 1.1,
    Case("SET", value_bytes=16 << 10): 0.7,
    Case("GET", 1): 0.5,
    Case("GET", 1, lease=True): 0.95,
    Case("GET"): 1,
    Case("GET", pipeline=16): 1,
    Case("90:10"): 1,
}
USUAL = ("compare", "delay", "bullmq", "threads")  # the parts of a run that names none
CORE = (Case("SET", 1), Case("SET"), Case("SET", pipeline=16),
        Case("GET"), Case("GET", pipeline=16))
DELAYED = tuple(dataclasses.replace(case, delay_ms=1) for case in CORE[:4])
FOLLOWER = (Case("SET", at="follower"), Case("GET", at="follower"))
BOTH = (Case("SET"), Case("GET"))
TLS = BOTH + (Case("SET", pipeline=16), Case("GET", pipeline=16))


# This part measures no rates, since profiling slows the servers down.
PROFILE = Part("profile", ("holdfast-3", "counted-3"),
               CORE + (Case("SET", value_bytes=16 << 10),), 1)


def grid():
    """Returns every combination, which takes hours to measure."""
    return tuple(
        Case(kind, clients, pipeline, value_bytes, at)
        for value_bytes, at, kind, clients, pipeline in itertools.product(
            (100, 1 << 10, 16 << 10), ("leader", "follower"), ("SET", "GET", "90:10"),
            (1, 50, 200), (1, 16)))


def varied(**lists):
    ((field, values),) = lists.items()
    return tuple(dataclasses.replace(case, **{field: value})
                 for value in values for case in BOTH)


def open_loop(shares):
    return tuple(Case("SET", pipeline=16, share=share) for share in shares)


def for_waitaof(cases):
    """A replica reports a sync only when the next WAITAOF asks it, or once a second. With one
    client, a measurement would only show that timer."""
    return [case for case in cases if case.kind == "SET" and case.clients > 1]


def compare(cases, peer, rounds, more=()):
    """Measures Holdfast and its peer in all cases, and the others where they matter. Reads that have
    a goal are also measured by lease."""
    writing = [case for case in cases if case.read_percent < 100]
    leased = [dataclasses.replace(case, lease=True) for case in GOALS if case.kind == "GET"]
    only = {f"{peer}-waitaof": for_waitaof(cases), f"{peer}-copies": writing, "diskless-3": writing,
            "floor": cases, "floor-thread": writing}
    if not more:
        only["etcd-3"] = (Case("SET", 1), *BOTH)
    systems = ("holdfast-3", f"{peer}-sync", *dict.fromkeys((*only, "etcd-3")))
    return Part("compare", systems + more, tuple(dict.fromkeys((*cases, *leased))), rounds, only)


def parts(size, peer="redis"):
    """Returns the parts of a run whose size is `quick`, `default` or `full`. The peer is `valkey`
    or `redis`."""
    shares = (0.1, 0.25, 0.5, 0.75, 0.9, 1, 1.25, 1.5, 2)
    two = ("holdfast-3", f"{peer}-sync")
    rounds, few = {"quick": (1, 1), "default": (3, 2), "full": (5, 3)}[size]
    usual = [
        compare(tuple(GOALS), peer, rounds) if size != "full" else
        compare(tuple(dict.fromkeys((*GOALS, *grid()))), peer, rounds,
                (f"{peer}-memory", "holdfast-5", "etcd-5")),
        Part("delay", ("holdfast-3", f"{peer}-waitaof"), DELAYED, rounds,
             {f"{peer}-waitaof": for_waitaof(DELAYED)}),
        Part("bullmq", two, (Case("BullMQ"),), rounds),
        Part("threads", ("io-0", "io-1", "io-2"), varied(clients=(50, 500)), rounds),
    ]
    if size == "quick":
        return usual + [
            Part("tls", ("holdfast-3", "tls-3", "redis-sync", "redis-tls"), TLS, 1),
            Part("nodes", ("holdfast-1", "holdfast-3", "holdfast-5"), BOTH, 1),
            Part("open", ("holdfast-3",), open_loop((0.5, 1, 2)), 1),
            PROFILE,
        ]
    return usual + [
        Part("follower", ("holdfast-3", "etcd-3"), FOLLOWER, rounds),
        Part("five", ("holdfast-5", "etcd-5"), BOTH, rounds),
        Part("tls", ("holdfast-3", "tls-3", "redis-sync", "redis-tls"), TLS, rounds),
        Part("nodes", ("holdfast-1", "holdfast-3", "holdfast-5", "holdfast-7"), BOTH, few),
        Part("values", two, varied(value_bytes=(10, 100, 1 << 10, 10 << 10, 100 << 10, 1 << 20)),
             few),
        Part("keys", two, varied(keys_wanted=(10_000, 100_000, 1_000_000, 10_000_000)), few),
        Part("clients", two, varied(clients=(1, 10, 100, 1_000, 10_000)), few),
        Part("open", (*two, "etcd-3"), open_loop(shares), 1),
        PROFILE,
    ]
