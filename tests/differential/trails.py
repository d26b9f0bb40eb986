"""Sends batches of random commands to a panel. After a wrong reply, it prints a few commands that reproduce it."""

import random

from differential import commands, differences
from harness.wire import parse

BATCH = 100
BATCHES_BETWEEN_MOVES = 20


def scanned(server, count):
    keys, cursor = set(), b"0"
    for _ in range(100_000):
        cursor, page = parse(server.ask(b"SCAN", cursor, b"COUNT", b"%d" % count))
        keys.update(page)
        if cursor == b"0":
            return keys
    raise AssertionError("SCAN does not come to an end")


def differently_scanned(panel, count):
    return sorted(scanned(panel.servers[0], count) ^ scanned(panel.holdfast, count))


def differs(panel, trail):
    panel.reset()
    return panel.first_difference(trail) is not None


def shortest(panel, trail):
    """Returns as few of the last commands as still show a difference, or None if they show none."""
    size = 1
    while size < len(trail) and not differs(panel, trail[-size:]):
        size *= 2
    trail = trail[-size:]
    if not differs(panel, trail):
        return None
    while size := size // 2:
        at = 0
        while at + size < len(trail):
            without = trail[:at] + trail[at + size:]
            if differs(panel, without):
                trail = without
            else:
                at += size
    return trail


def is_newer_than_7_0(redis, name):
    _, fields = parse(redis.ask("COMMAND", "DOCS", name))
    return [int(part) for part in fields[fields.index(b"since") + 1].split(b".")[:2]] > [7, 0]


def names_to_try(redis, holdfast):
    """Returns SELECT and the data commands that Holdfast and Redis 7.0 have, except for differences.NOT_TRIED."""
    listed = sorted(name.decode() for name in parse(holdfast.ask("COMMAND", "LIST", "FILTERBY", "PATTERN", "*")))
    infos = zip(listed, *(parse(server.ask("COMMAND", "INFO", *listed)) for server in (holdfast, redis)))
    names = []
    for name, here, there in infos:
        on_data = here and ({b"+write", b"+readonly"} & set(here[2]) or name == "select")
        if not there or not on_data or name in differences.NOT_TRIED or is_newer_than_7_0(redis, name):
            continue
        assert name in commands.GENERATORS, f"tests/differential/commands.py lacks {name}"
        names.append(name)
    return names


def show(args):
    return " ".join(repr(arg)[1:] if len(arg) <= 100 else f"<{len(arg)} bytes>" for arg in args)


def explain(panel, trail, replies, seed, protocol):
    print(f"seed {seed}, RESP{protocol}: replies differ")
    shown = shortest(panel, trail)
    for args in shown or trail[-5:]:
        print("  " + show(args))
    if shown:
        panel.reset()
        _, replies = panel.first_difference(shown)
    else:
        print("  (not shown again by the commands alone)")
    for server, reply in replies.items():
        print(f"{server}: {reply[:1000]!r}")


def run(panel, draw_batch, count, seed, protocol):
    dice = random.Random(f"{seed} {protocol}")
    panel.reset()
    trail = []
    for number in range(0, count, BATCH):
        if number // BATCH % BATCHES_BETWEEN_MOVES == 1:
            panel.await_move()  # the flushes among the commands end most other moves
        batch = panel.placement.adapt(draw_batch(dice))
        found = panel.first_difference(batch)
        if found:
            at, replies = found
            explain(panel, (trail + batch[:at + 1])[-5000:], replies, seed, protocol)
            return False
        trail += batch
        if not panel.has_same_data:
            panel.reset()
            trail = []
        elif number // BATCH % 10 == 0 and (keys := differently_scanned(panel, dice.choice([1, 2, 10, 1000]))):
            print(f"SCAN returns {keys} of one of the servers")
            explain(panel, (trail + [[b"TYPE", *keys[:1]]])[-5000:], {}, seed, protocol)
            return False
    return True


def batch_of(names):
    def draw(dice):
        some = commands.names_for_batch(dice, names)
        return [commands.random_command(dice, some) for _ in range(BATCH)]
    return draw


def batch_of_newer(generators, frequent):
    return lambda dice: [commands.random_command(dice, [*generators, *frequent], generators) for _ in range(BATCH)]
