"""Tests that `holdfast import` says whether its source fits into the target."""

import re

import pytest

from harness import Shape
from harness.marks import not_in, shapeless
from moving_in.servers import Source
from moving_in.target import Target
from tiering.values import SMALL, figure

UNITS = {"bytes": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}


def needed_in(output, place):
    """Returns the bytes that the tool has announced for this place, summed over the shards."""
    return sum(float(number) * UNITS[unit] for number, unit in re.findall(rf"about ([\d.]+) (\w+) {place}", output))


def write(source, keys, command, times=1):
    """Runs the Lua arguments `command` for each key number i, and for each j up to `times`."""
    source.client.must("EVAL", f"for i = 1, {keys} do for j = 1, {times} do redis.call({command}) end end", 0)


def write_30_mb(source):
    write(source, 1500, "'SET', i, string.rep('x', 20000)")


@pytest.fixture
def small_target(holdfast, cleanup, tmp_path):
    return lambda *options: cleanup.enter_context(Target(cleanup.push(Shape("single", holdfast, options)), tmp_path))


@not_in("cold", reason="the test compares memory without tiering")
def test_KeysOfTwoDatabases_EachShardIsToldItsPart(target, source):
    write(source, 1000, "'SET', i, string.rep('x', 1000)")
    source.client.must_all([("SELECT", 1), *(("SET", key, "x" * 50_000) for key in range(10))])
    output = target.run("import", source.url, "--source-database=0", "--target-database=0")
    assert needed_in(output, "in memory") == pytest.approx(1_150_000, rel=0.1)
    output = target.run("import", source.url, "--source-database=1")
    assert output.count("should fit") == 1 and output.index("should fit") < output.index("answered")
    assert ("shard 1: the source's keys" in output) == target.shape.has_shards


@shapeless("the memory of one node is limited or measured")
class Room:
    @pytest.mark.parametrize("keys, command, times", [
        (5000, "'SET', 'key:' .. i, 'value', 'EX', 9999", 1), (1000, "'HSET', i, 'field' .. j, 'value' .. j", 10),
        (1, "'HSET', i, 'field' .. j, 'value' .. j", 20000), (1, "'ZADD', i, j, 'member:' .. j", 20000),
        (1, "'RPUSH', i, string.rep('x', 100)", 10000), (1, "'SADD', i, 'member:' .. j", 20000),
        (1, "'XADD', i, '*', 'field', string.rep('x', 50)", 10000)])
    def test_EachType_TheEstimateIsNearTheMemory(self, one_node, source, keys, command, times):
        write(source, keys, command, times)
        needed = needed_in(one_node.run("import", source.url), "in memory")
        assert needed == pytest.approx(figure(one_node.shape.entry, "used_memory_data_estimate"), rel=0.3)

    def test_MoreThanTheMemory_IsAnnouncedAndTieringIsAdvised(self, small_target, source):
        write_30_mb(source)
        output = small_target("--memory-limit=128mb").run("import", source.url, code=1)
        assert output.index("will probably not fit") < output.index("With the setting data-tiering")

    def test_MoreThanTheMemory_FitsIntoATieredTarget(self, small_target, source):
        write_30_mb(source)
        target = small_target(*SMALL)
        with target.start("import", source.url, "--follow") as follower:
            follower.await_log("following at offset")
            output = follower.log()
        assert "should fit" in output and target.client.do("DBSIZE") == 1500
        assert needed_in(output, "in memory") == pytest.approx(figure(target.shape.entry, "pinned_bytes"), rel=0.3)
        assert needed_in(output, "on disk") == pytest.approx(figure(target.shape.entry, "tiered_data_bytes"), rel=0.05)

    @pytest.mark.parametrize("options", [SMALL, SMALL[1:]], ids=["tiered", "plain"])
    def test_SetThatCannotBeCold_DoesNotFitWithTieringEither(self, small_target, source, options):
        write(source, 1, "'SADD', i, j .. string.rep('x', 20000)", 1500)
        output = small_target(*options).run("import", source.url, code=1)
        assert "will probably not fit" in output and "With the setting" not in output

    def test_SameKeysAgain_FitOnlyByReplacing(self, small_target, source):
        write_30_mb(source)
        target = small_target("--maxmemory=64mb")
        assert "should fit" in target.run("import", source.url)
        assert "fit only if they replace" in target.run("import", source.url)

    def test_CommandsAfterTheSnapshot_AreSaidToBeLeftOut(self, one_node, source):
        source.client.must_all(["SET a 1", "SAVE"])
        snapshot = (source.folder / "dump.rdb").read_bytes()
        assert "leaves out the commands" not in one_node.load(snapshot)
        assert "leaves out the commands" in one_node.load(snapshot + b"*2\r\n$4\r\nINCR\r\n$1\r\na\r\n")

    def test_SourceWithoutSnapshots_IsEstimatedFromItsInfo(self, small_target, program):
        with Source(program, "--rename-command", "PSYNC", "", "--rename-command", "SYNC", "") as source:
            write_30_mb(source)
            output = small_target(*SMALL).run("import", source.url)
        assert "SCAN and DUMP" in output and "should fit" in output
        assert needed_in(output, "on disk") == pytest.approx(30e6, rel=0.2)
