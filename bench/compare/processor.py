"""Measures who used the processors: the system, the load generator or other programs."""

import os
import resource
import time


def idle_seconds():
    """Time that all processors were idle since the machine started, or waited for the disk."""
    with open("/proc/stat") as file:
        idle, waiting = map(int, file.readline().split()[4:6])
    return (idle + waiting) / os.sysconf("SC_CLK_TCK")


def process_seconds(pid):
    """The exact processor time of all threads of a process, by the clock of clock_getcpuclockid."""
    return time.clock_gettime(~pid << 3 | 2)


def times_of(pids):
    """Returns the exact processor time of the processes, and their ticks as user and in the kernel."""
    seconds = user = kernel = 0
    for pid in pids:
        with open(f"/proc/{pid}/stat") as file:
            fields = file.read().rsplit(")", 1)[1].split()
        seconds += process_seconds(pid)
        user += int(fields[11])
        kernel += int(fields[12])
    return seconds, user, kernel


def load_times():
    """As times_of, for the load generators: the programs that this one ran and waited for."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime, usage.ru_utime, usage.ru_stime


def main_thread_seconds(pid):
    with open(f"/proc/{pid}/task/{pid}/schedstat") as file:
        return int(file.read().split()[0]) / 1e9


class Watch:
    """Measures how the processors' time is spent, from its construction to stop()."""

    def __init__(self, system):
        self.leader = system.leader_pid()
        self.roles = {"leader": [self.leader], "relays": system.relays.pids(),
                      "followers": [pid for pid in system.pids() if pid != self.leader]}
        self.begin = self.now()

    def now(self):
        return {"load": load_times(), **{role: times_of(pids) for role, pids in self.roles.items()},
                "machine": (time.monotonic() * os.cpu_count(), idle_seconds(),
                            main_thread_seconds(self.leader))}

    def stop(self):
        """Returns the seconds of each role, and the seconds that all processors had together.
        `rest` is that of other programs, the kernel's own threads and the hypervisor.
        `node_thread` is a part of the leader's time."""
        passed = {name: [end - begin for end, begin in zip(values, self.begin[name])]
                  for name, values in self.now().items()}
        whole, idle, node_thread = passed.pop("machine")
        spent = {"idle": idle}
        for role, (seconds, user, kernel) in passed.items():
            share = user / (user + kernel) if user else 0
            spent |= {f"{role}_user": seconds * share, f"{role}_kernel": seconds * (1 - share)}
        return spent | {"rest": max(0, whole - sum(spent.values())), "node_thread": node_thread}, whole
