"""Tests that a command gets the same reply however it is executed.

It may run as a plain read, under a read lease, through the Raft log, in a transaction, in a script, or at another
shard.
"""

from collections import Counter

import pytest

from differential import paths
from differential.arguments import DATABASES
from differential.trails import show
from harness import Store, wait_until
from harness.marks import shapeless
from harness.shapes import Shape
from harness.wire import Connection
from releases.stored import fields

OPTIONS = ["--max-value-bytes=1mb", f"--databases={DATABASES}"]


@shapeless("it only lists the commands")
def test_EachCommandOnData_IsCompared(holdfast, options):
    with Shape("single", holdfast) as shape, Connection(shape.entry.port) as connection:
        wanted = {name for name in paths.data_commands(connection) if not name.startswith(paths.LEFT_OUT)}
    sent = {paths.name_of(command) for batch in paths.batches(options.seed) for command in batch}
    assert len(wanted) > 200 and sorted(wanted - sent) == []


@shapeless("each of the two shapes has paths that the other one lacks")
@pytest.mark.parametrize("name", ["follower", "sharded"])
@pytest.mark.parametrize("protocol", [2, 3], ids="RESP{}".format)
def test_AllCommands_GetTheRepliesOfTheLeaderOnEachPath(holdfast, cleanup, options, name, protocol):
    shape = cleanup.enter_context(Shape(name, holdfast, OPTIONS))

    def connect(node):
        connection = cleanup.enter_context(Connection(node.port))
        connection.ask("HELLO", str(protocol))
        return paths.Forms(connection)

    def differences(forms):
        # Skip the script forms in RESP3. There, as in Redis, a reply may change its type when it passes through Lua.
        for form in (form for form in forms if protocol == 2 or form not in paths.SCRIPT_FORMS):
            for batch, replies in zip(batches, expected):
                own = paths.replies_to(batch, entry, form, shape.has_shards)
                for command, wanted, found in zip(batch, replies, own):
                    if not paths.agree(command, form, wanted, found):
                        yield f"{form.__name__}: {show(command)[:200]}: {found[:200]!r} instead of {wanted[:200]!r}"

    leader, entry = connect(shape.cluster.leader()), connect(shape.entry)
    batches = list(paths.batches(options.seed + protocol))
    expected = [paths.replies_to(batch, leader, paths.Forms.alone, shape.has_shards) for batch in batches]
    assert list(differences(paths.FORMS + paths.SCRIPT_FORMS)) == []

    shape.connect().must("CONFIG", "SET", "read-mode", "local")
    wait_until("the leases", lambda: all(node.info()["raft_has_lease"] == "1" for node in shape.cluster))
    assert list(differences(paths.READING_FORMS)) == []
    assert sum(int(node.info()["raft_local_reads"]) for node in shape.cluster) > 0


def test_RandomCommandsInThePipelineOfRedisPy_DrawIndependently(shape):
    client, members = shape.redis(), range(1000)
    client.sadd("{t}set", *members)
    client.hset("{t}hash", mapping=dict.fromkeys(members, 1))
    client.zadd("{t}zset", dict.fromkeys(members, 1))
    for command in (["SRANDMEMBER", "{t}set"], ["HRANDFIELD", "{t}hash"], ["ZRANDMEMBER", "{t}zset"]):
        pipeline = client.pipeline()
        for _ in range(40):
            pipeline.execute_command(*command)
        assert len(set(pipeline.execute())) > 25, command


@shapeless("it needs keys in two shards")
def test_ShardsDifferInSize_RandomKeyFollowsTheirKeys(holdfast):
    with Store(holdfast, (1, 1)) as store:
        client, lone, tag = store.join()[1][1].connect(), store.key_of(1), store.key_of(2)
        client.must_all([["SET", lone, "v"], *(["SET", f"{{{tag}}}{number}", "v"] for number in range(19))])
        wait_until("shard 2 has reported its keys",
                   lambda: [fields(row)["keys"] for row in client.must("SHARD", "STATUS")] == [1, 19])
        assert 30 < Counter(client.must_all(["RANDOMKEY"] * 2000))[lone] < 200
