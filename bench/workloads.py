"""The workloads that scripts/bench measures and bench/train runs, and how bench_load sends them.

`bench_load --help` explains the placeholders in angle brackets.
"""

import contextlib
import dataclasses
import hashlib
import json
import random
import shlex
import subprocess
from collections.abc import Iterator

from harness import Process, Server, wait_until


@dataclasses.dataclass(frozen=True)
class Load:
    # The commands of one operation, quoted as in a shell. If empty, bench_load sends SET or GET.
    commands: str = ""
    keys: int = 1
    clients: int = 16
    pipeline: int = 16
    options: tuple[str, ...] = ()


@dataclasses.dataclass(frozen=True)
class Workload:
    load: Load
    trained: int = 0  # how many operations bench/train sends to the leader
    before: tuple[Load, ...] = ()  # setup loads, each of which runs once per key
    beside: Load | None = None  # background clients, whose operations are not counted
    has_large_values: bool = False


class Failed(Exception):
    """A load has got an error or no reply."""


@dataclasses.dataclass(frozen=True)
class Generator:
    program: tuple[str, ...]  # the command that starts bench_load

    def command(self, server: Server, load: Load, *options: str) -> list[str]:
        return [*self.program, server.address, f"--keys={load.keys}", f"--clients={load.clients}",
                f"--pipeline={load.pipeline}", f"--seed={random.getrandbits(60)}", *load.options, *options,
                "--", *shlex.split(load.commands)]

    def run(self, server: Server, load: Load, *options: str) -> dict[str, float]:
        done = subprocess.run(self.command(server, load, *options), capture_output=True, text=True)
        if done.returncode != 0 or done.stderr:
            raise Failed(done.stderr.strip() or f"bench_load has ended with {done.returncode}")
        found: dict[str, float] = json.loads(done.stdout)
        if found["unanswered"]:
            raise Failed(f"{found['unanswered']} operations got no reply")
        return found

    def prepare(self, server: Server, workload: Workload) -> None:
        with server.connect() as client:
            client.must("FLUSHDB", "SYNC")
        for load in workload.before:
            self.run(server, load, "--fill")

    @contextlib.contextmanager
    def beside(self, server: Server, load: Load | None) -> Iterator[None]:
        """Runs `load` in the background. Its clients have sent their command by the time the `with` block begins."""
        if load is None:
            yield
            return
        name = "|".join(load.commands.split()[:2 if load.commands.startswith("CLIENT") else 1]).lower()

        def connected() -> int:
            with server.connect() as client:
                return int(client.must("CLIENT", "LIST").count(f" cmd={name} "))

        with Process(self.command(server, load, "--seconds=86400")) as process:
            wanted = load.clients
            wait_until(f"{wanted} clients that send {name}", lambda: connected() == wanted)
            yield
            if not process.is_running():
                raise Failed(f"the clients that send {name} were disconnected: {process.log()}")
        wait_until(f"the end of the clients that send {name}", lambda: connected() == 0)


def repeated(count: int, words: str, separator: str = " ") -> str:
    return separator.join([words] * count)


def script(source: str, arguments: str, keys: int, trained: int, *before: Load) -> Workload:
    digest = hashlib.sha1(source.encode()).hexdigest()
    return Workload(Load(f"EVALSHA {digest} {arguments}", keys), trained,
                    (Load(f"SCRIPT LOAD {shlex.quote(source)}"), *before))


def listeners(count: int, command: str) -> Load:
    return Load(command, clients=count, pipeline=1, options=("--listen",))


def strings(size: int, keys: int, clients: int = 16, pipeline: int = 1) -> Load:
    return Load(f"SET page:<key> <text:{size}>", keys, clients, pipeline)


def quota_rule(number: int) -> str:
    """Returns the source of a Lua function that differs for each `number`, to build large scripts and libraries."""
    return f"""function(keys, args)
  local used = tonumber(redis.call('HGET', keys[1], 'used{number}') or 0)
  if used > 1e9 + {number} then return redis.error_reply('quota {number} is used up') end
  if args[2] then redis.call('RPUSH', keys[1] .. ':notes', args[2]) end
  return redis.call('HINCRBY', keys[1], 'used{number}', args[1])
end"""


RATE_LIMITER = """local calls = redis.call('INCR', KEYS[1])
if calls == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end
return {calls, redis.call('PTTL', KEYS[1])}"""
JOB_STEP = """local waiting, running, events = KEYS[1], KEYS[2], KEYS[3]
redis.call('LPUSH', waiting, ARGV[1])
local job = redis.call('LMOVE', waiting, running, 'RIGHT', 'LEFT')
redis.call('HSET', 'task:' .. job, 'status', 'running', 'options', cjson.encode({job = job, attempt = 1}))
redis.call('XADD', events, 'MAXLEN', '~', 10000, '*', 'status', 'running', 'job', job)
redis.call('LREM', running, -1, job)
return redis.call('DEL', 'task:' .. job)"""
LONG_SCRIPT = "".join(f"local rule{n} = {quota_rule(n)}\n" for n in range(56)) + "return rule9(KEYS, ARGV)"
LIBRARY = "#!lua name=quotas\n" + "".join(f"redis.register_function('rule{n}', {quota_rule(n)})\n" for n in range(300))

PROFILE = "login <text:12> email <text:20> tier gold views <number:0-999> since <number:1700000000-1799999999> lang en"
QUEUE = Load("LPUSH jobs <text:200>", 20_000)
EVENT = "XADD clicks MAXLEN ~ 50000 * page home details <text:100>"
SMALL = strings(100, 100_000, pipeline=16)
PUBLISH = "PUBLISH updates <text:200>"

WORKLOADS = {
    "`SET`, 100 bytes": Workload(SMALL, 100_000),
    "`SET`, beside 200 clients with `BCAST`": Workload(
        SMALL, 30_000, beside=listeners(200, "CLIENT TRACKING ON BCAST PREFIX flags:")),
    "`SET`, expiring after 100 ms": Workload(Load("SET lock:<key> <text:100> PX 100", 10**12), 100_000),
    "`SET`, 1 KiB": Workload(strings(1 << 10, 20_000, pipeline=16), 80_000),
    "`SET`, 16 KiB": Workload(strings(16 << 10, 4000, 50), 8000),
    "`SET`, 128 KiB": Workload(strings(128 << 10, 500), 1000, has_large_values=True),
    "`SET`, 1 MiB": Workload(strings(1 << 20, 60, 8), 120, has_large_values=True),
    "`GET`, 16 KiB": Workload(Load("GET page:<key>", 1000, 50, 1), 20_000, (strings(16 << 10, 1000),)),
    "`GET`, 1 MiB": Workload(Load("GET page:<key>", 16, 8, 1), 500, (strings(1 << 20, 16),), has_large_values=True),
    "hash: `HSET` of 6 fields, `EXPIRE`": Workload(
        Load(f"HSET profile:<key> {PROFILE} ; EXPIRE profile:<key> 3600", 50_000), 50_000),
    "hash: `HGETALL`": Workload(
        Load("HGETALL profile:<key>", 20_000), 80_000, (Load(f"HSET profile:<key> {PROFILE}", 20_000),)),
    "list: `LPUSH`, `RPOP`": Workload(Load(f"{QUEUE.commands} ; RPOP jobs"), 50_000, (QUEUE,)),
    "list: `LPUSH`, `LTRIM`": Workload(Load("LPUSH feed:<key> <text:30> ; LTRIM feed:<key> 0 999", 100), 50_000,
                                       (Load("LPUSH feed:<key> " + repeated(1000, "<text:30>"), 100),)),
    "sorted set: `ZINCRBY`, `ZREVRANK`": Workload(
        Load("ZINCRBY ranking <number:0-99> member:<key> ; ZREVRANK ranking member:<key>", 100_000), 50_000,
        (Load("ZADD ranking <number:0-9999> member:<key>", 100_000),)),
    "stream: 10 `XADD`, `XREADGROUP`, `XACK`": Workload(
        Load("XACK clicks readers <ids> ; " + repeated(10, EVENT, " ; ")
             + " ; XREADGROUP GROUP readers reader<key> COUNT 10 STREAMS clicks >", 16, pipeline=1), 6000,
        (Load("XGROUP CREATE clicks readers $ MKSTREAM"),)),
    "stream: `XADD` beside 500 groups": Workload(
        Load(EVENT), 40_000, (Load("XGROUP CREATE clicks group<key> $ MKSTREAM", 500),)),
    "transaction: a sliding window": Workload(
        Load("MULTI ; ZREMRANGEBYRANK calls:<key> 0 -50 ; ZADD calls:<key> <now> <text:16> ; ZCARD calls:<key> ; "
             "EXPIRE calls:<key> 60 ; EXEC", 1000), 60_000),
    "transaction: `LPUSH`, `RPOP`": Workload(Load(f"MULTI ; {QUEUE.commands} ; RPOP jobs ; EXEC"), 40_000, (QUEUE,)),
    "script: a rate limiter": script(RATE_LIMITER, "1 calls:<key> 60000", 10_000, 40_000),
    "script: a job's step, 6 commands": script(JOB_STEP, "3 waiting running events <key>", 10**9, 15_000,
                                               Load("LPUSH waiting <key>", 20_000)),
    "script: 18 kB, by `EVALSHA`": script(LONG_SCRIPT, "1 quota:<key> 1", 1000, 15_000),
    "script: 18 kB, by `EVAL`": Workload(
        Load(f"EVAL {shlex.quote(LONG_SCRIPT)} 1 quota:<key> 1", 1000, pipeline=2), 3000),
    "function: one of 300": Workload(Load("FCALL rule9 1 quota:<key> 1", 1000), 40_000,
                                     (Load(f"FUNCTION LOAD REPLACE {shlex.quote(LIBRARY)}"),)),
    "`PUBLISH` to 1": Workload(Load(PUBLISH), 100_000, beside=listeners(1, "SUBSCRIBE updates")),
    "`PUBLISH` to 200": Workload(Load(PUBLISH, clients=4, pipeline=4), 3000,
                                 beside=listeners(200, "SUBSCRIBE updates")),
    "job queue: Sidekiq's push, 25 workers in `BRPOP`": Workload(
        Load("MULTI ; SADD queues mail ; LPUSH queue:mail <text:250> ; EXEC", clients=20, pipeline=1), 20_000,
        beside=Load("BRPOP queue:urgent queue:mail 2", clients=25, pipeline=1)),
}

# The kinds of data whose memory is measured. Each value is (load that creates the data, elements per operation).
SHAPES = {
    "string of 40 bytes, with an expiry": (Load("SET session:<key> <text:40> EX 3600", 250_000), 1),
    "counter": (Load("INCR views:<key>", 500_000), 1),
    "string of 1 KiB": (strings(1 << 10, 25_000, pipeline=16), 1),
    "string of 4 KiB": (strings(4 << 10, 6000), 1),
    "string of 8 to 24 KiB": (Load("SET page:<key> <text:8192-24576>", 2000), 1),
    "hash of 6 fields": (Load(f"HSET profile:<key> {PROFILE}", 250_000), 1),
    "hash of 24 numbers": (
        Load("HSET hours:<key> " + " ".join(f"{n} <number:0-99999>" for n in range(24)), 100_000), 1),
    "integer in sets of 200": (Load("SADD follows:<key> " + repeated(200, "<number:0-99999999>"), 15_000), 200),
    "integer in one set": (Load("SADD visited " + repeated(100, "<number:0-999999999999>"), 5000), 100),
    "member of sorted sets of 20": (
        Load("ZADD latest:<key> " + repeated(20, "<number:1700000000-1799999999> <number:0-9999999>"), 50_000), 20),
    "member of one sorted set": (
        Load("ZADD ranking " + repeated(100, "<number:0-999999> member:<number:0-999999999999>"), 3000), 100),
    "job of about 300 bytes in a list": (Load("LPUSH jobs " + repeated(10, "<text:150-450>"), 8000), 10),
    "integer in a list": (Load("RPUSH numbers " + repeated(200, "<number:0-99999999>"), 15_000), 200),
    "stream entry of 2 numbers": (Load("XADD meter * device <number:0-999> level <number:0-99999>", 500_000), 1),
}
