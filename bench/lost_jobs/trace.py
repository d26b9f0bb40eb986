"""Reads the trace of a trial, and decides from it what has become of each job.

All processes append lines of the form `SECONDS WHO KIND JOB [DETAIL]` to one file. The kinds are:

  pushed        the producer calls the library
  acknowledged  that call has returned
  failed        that call has raised an error, so the job may or may not exist
  resent        the library sends the push once more
  sent          a reply with the job has left the failing machine
  received      a worker's library has read a reply that delivers the job
  unread        a worker's library closes a connection whose socket has such a reply
  ran           the job's code begins
  finished      the server has confirmed that the library is done with the job
  requeued      the library puts the job back into the queue
  fault, over   a fault begins, and all works again; JOB is the number of the fault
"""

import collections
import enum
import itertools
from collections.abc import Iterable
from typing import NamedTuple


class Event(NamedTuple):
    seconds: float
    who: str
    kind: str
    job: int
    detail: str = ""

    @classmethod
    def parse(cls, line: str) -> "Event":
        seconds, who, kind, job, *detail = line.split(maxsplit=4)
        return cls(float(seconds), who, kind, int(job), "".join(detail).strip())

    def __str__(self) -> str:
        return f"{self.seconds:.6f} {self.who} {self.kind} {self.job} {self.detail}".rstrip()


class Fate(enum.StrEnum):
    """What has gone wrong with a job."""

    VANISHED = "lost, and no reply was seen"
    LOST_ON_ITS_WAY = "lost with a reply on its way"
    DELIVERED_TWICE = "delivered twice"
    PUSHED_TWICE = "pushed twice"
    DROPPED = "dropped by the library"
    REPEATED = "repeated by the library"


LOST = (Fate.VANISHED, Fate.LOST_ON_ITS_WAY)
DOUBLED = (Fate.DELIVERED_TWICE, Fate.PUSHED_TWICE)
LEFT_OUT = (Fate.DROPPED, Fate.REPEATED)  # The library had the reply, so no server could have prevented these.


def fate_of(kinds: list[str]) -> Fate | None:
    """Takes the kinds of one job's events in their order. Returns None if nothing went wrong."""
    runs = kinds.count("ran")
    if runs == 0 and "acknowledged" in kinds:
        moves = [kind for kind in kinds if kind in ("received", "unread", "requeued")]
        if moves and moves[-1] != "requeued":
            return Fate.DROPPED
        return Fate.LOST_ON_ITS_WAY if "sent" in kinds else Fate.VANISHED
    if runs <= 1:
        return None
    # If a library finds a job to requeue after the server has confirmed its end, the server has lost a write.
    requeues = list(itertools.takewhile(lambda kind: kind != "finished", kinds)).count("requeued")
    if runs <= 1 + requeues:
        return Fate.REPEATED
    return Fate.PUSHED_TWICE if runs <= 1 + requeues + kinds.count("resent") else Fate.DELIVERED_TWICE


class Trace:
    def __init__(self, lines: Iterable[str]) -> None:
        self.faults: list[Event] = []
        self.ends: list[Event] = []
        self.jobs: dict[int, list[Event]] = collections.defaultdict(list)
        for event in sorted(map(Event.parse, lines)):
            if event.kind == "fault":
                self.faults.append(event)
            elif event.kind == "over":
                self.ends.append(event)
            else:
                self.jobs[event.job].append(event)

    def times_of(self, kind: str) -> list[float]:
        return sorted(event.seconds for events in self.jobs.values() for event in events if event.kind == kind)

    def fates(self) -> dict[int, Fate]:
        return {job: fate for job, events in self.jobs.items() if (fate := fate_of([event.kind for event in events]))}

    def pauses(self) -> list[float]:
        """Returns, for each fault, the longest time in which no job began."""
        gaps = list(itertools.pairwise(self.times_of("ran")))
        return [max(later - earlier for earlier, later in gaps if fault.seconds < later <= end.seconds)
                for fault, end in zip(self.faults, self.ends)]

    def story_of(self, job: int) -> str:
        """Returns the job's events, with their times relative to the fault that was nearest to its turn."""
        # A job that was in no reply had its turn just after its predecessor.
        turn_s = next((event.seconds for number in range(job, 0, -1) for event in self.jobs.get(number, [])
                       if event.kind in ("sent", "received")), 0)
        fault = min(self.faults, key=lambda fault: abs(fault.seconds - turn_s))
        lines = [f"  {event.seconds - fault.seconds:+9.4f} s  {event.kind} ({event.who}) {event.detail}".rstrip()
                 for event in self.jobs[job]]
        return "\n".join([f"near fault {fault.job} ({fault.detail})", *lines])
