"""Sends commands with small inputs to Holdfast and to Redis, and compares their replies."""

import hashlib

import pytest

from differential import acl, agreed, info, newer, shapes, snapshots, trails
from differential.arguments import DATABASES
from differential.placements import OneSlot, WholeDatabases
from differential.references import OLD, REDIS, VALKEY
from harness.marks import not_in, started_with

# A low limit, so that the random commands reach it.
VALUE_BYTES_MAX = 1 << 20
# With shards, the number of random commands is divided by this factor. Only the routing needs testing there, because a
# shard executes commands with the same code as an unsharded cluster.
FEWER_WITH_SHARDS = 10

pytestmark = [pytest.mark.skipif("config.option.commands <= 0", reason="--commands is 0"),
              started_with(f"--max-value-bytes={VALUE_BYTES_MAX}", f"--databases={DATABASES}")]


@pytest.fixture
def panel(new_panel):
    return new_panel("--proto-max-bulk-len", VALUE_BYTES_MAX, "--databases", DATABASES)


@pytest.fixture(params=[2, 3], ids="RESP{}".format)
def protocol(request, panel):
    for server in panel.servers:
        server.ask("HELLO", str(request.param))
    return request.param


def compare_random(shape, panel, draw_batch, count, seed, protocol):
    if shape.has_shards:
        count = max(1, count // FEWER_WITH_SHARDS)
    for placement in [OneSlot(), WholeDatabases()] if shape.has_shards else [panel.placement]:
        panel.placement = placement
        if not trails.run(panel, draw_batch, count, seed, protocol):
            pytest.fail(f"replies differ, beginning in database {placement.database}", pytrace=False)


@pytest.mark.long
def test_RandomCommands_RepliesAreThoseOfRedis(shape, panel, protocol, options):
    names = trails.names_to_try(panel.references[OLD], panel.holdfast)
    compare_random(shape, panel, trails.batch_of(names), options.commands // 2, options.seed, protocol)


@pytest.mark.skipif("not config.option.redis8", reason="it needs --redis8")
def test_NewerCommands_RepliesAreThoseOfRedis8(shape, panel, protocol, options):
    for generators, frequent in newer.GROUPS:
        judges = panel.only([REDIS, VALKEY] if generators in newer.ALSO_IN_VALKEY else [REDIS])
        draw_batch = trails.batch_of_newer(generators, frequent)
        compare_random(shape, judges, draw_batch, options.commands // 20, options.seed, protocol)


def test_InfoHelloAndRole_HaveTheFieldsOfRedis(panel):
    for name, server in panel.references.items():
        found = set(info.differences((server, panel.holdfast))) - {"INFO lacks db0"}  # the next test covers db0
        assert not found, f"beside {name}: {found}"


def test_DatabaseHasAKey_InfoListsIt(shape):
    with shape.at_rest():
        shape.connect().must("SET", "k", "v")
        assert "db0" in shape.entry.info("everything")


def test_ScriptWasEvaluated_ItExists(shape):
    """SCRIPT EXISTS must find the script even if it ran at another shard."""
    client = shape.connect(db=shape.whole_db)
    with shape.at_rest():
        client.must("EVAL", "return 1", 1, "k")
        assert client.do("SCRIPT", "EXISTS", hashlib.sha1(b"return 1").hexdigest()) == [1]


def test_NewerServersAgree_HoldfastRepliesAlike(panel):
    for name, server in {**panel.only([REDIS, VALKEY]).references, "Holdfast": panel.holdfast}.items():
        assert agreed.wrong_replies(name, server) == []


def test_ServerDescribesItself_TypesAreThoseOfRedis(panel, protocol):
    """Fails if Holdfast differs from Debian's Redis, or differs from both Redis 8 and Valkey 9 in the same way."""
    found = {name: shapes.compare((server, panel.holdfast), protocol) for name, server in panel.references.items()}
    lines = found[OLD] + [line for line in found.get(REDIS, []) if line in found.get(VALKEY, [])]
    assert not lines, "\n".join(lines)


def test_RandomRights_AllowWhatRedisAllows(panel, protocol, options):
    for name, server in panel.references.items():
        found = acl.different_categories((server, panel.holdfast), is_old=name == OLD)
        assert not found, f"beside {name}: {found}"
    found = acl.first_difference((panel.references[OLD], panel.holdfast), options.seed + protocol)
    assert not found, found


@pytest.mark.long
@not_in("single", reason="it compares two nodes")
def test_NodeHasLoadedASnapshot_RepliesAsOneThatHasNot(shape, options):
    found = snapshots.first_difference(shape, options.seed, rounds=3 if shape.has_shards else 15)
    assert not found, found
