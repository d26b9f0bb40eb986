"""Compares a node that has executed the whole log with one that has loaded a snapshot.

Their collections have the same elements, but trees of other shapes. No reply may depend on that.
"""

import random

from differential import corpus
from differential.arguments import HASHES, LISTS, SETS, SORTED_SETS, STREAMS, tagged
from harness import wait_until
from harness.wire import Connection


def grow_and_shrink(dice):
    """Returns commands that leave large collections from which many elements were removed."""
    members = [b"m%d" % n for n in dice.sample(range(10_000), 1500)]
    pairs = [word for member in members for word in (member[1:], member)]
    removed = dice.randrange(300, 1400)
    commands = [[b"FLUSHALL"]]
    for key in LISTS:
        commands += [[b"RPUSH", key, *members], [b"LTRIM", key, b"%d" % removed, b"-1"]]
    for key in HASHES:
        commands += [[b"HSET", key, *pairs], [b"HDEL", key, *pairs[:2 * removed]]]
    for key in SETS:
        commands += [[b"SADD", key, *pairs[dice.randrange(2)::2]], [b"SPOP", key, b"%d" % removed]]
    for key in SORTED_SETS:
        commands += [[b"ZADD", key, *pairs], [b"ZREMRANGEBYRANK", key, b"0", b"%d" % removed]]
    for key in STREAMS:
        commands += [[b"XADD", key, b"1-*", b"field", dice.choice([1, 1, 100]) * member] for member in members[:500]]
        commands += [[b"XTRIM", key, b"MAXLEN", b"%d" % (removed // 3)]]
    return commands


def first_difference(shape, seed, rounds=15):
    dice = random.Random(seed)
    rewrite = tagged if shape.has_shards else list
    leader, _, restarted = shape.cluster.leader_first()
    for _ in range(rounds):
        with Connection(restarted.port) as node:
            wait_until("the rules for collections", lambda: corpus.status(node)["rules"] > 1)
            node.ask_all([rewrite(command) for command in grow_and_shrink(dice)])
            shape.await_move()
            assert node.ask("SAVE") == b"+OK\r\n"
        restarted.kill()
        shape.start()
        # Nodes that forward a request would both show the reply of the same other node.
        with shape.at_rest():
            if found := corpus.first_difference([leader.port, restarted.port], 500, dice.random(), rewrite):
                return found
    return None
