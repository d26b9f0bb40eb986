"""Tests that the tools handle a long list or stream part by part, and never hold it in memory whole."""

import contextlib
import subprocess
import sys
from collections import abc
from pathlib import Path
from typing import Any

import pytest

from harness import Program, Shape
from harness.marks import shapeless
from moving_in.contents import named
from moving_in.room_test import needed_in
from moving_in.servers import Source
from moving_in.target import Target
from moving_in.workload import LATER

JOB_BYTES = 16_000
LONG = 4000  # this many jobs have 61 MiB
SPLIT = 600  # this many jobs are just above the 8 MiB up to which the tools take a value whole
# A child's peak includes the memory of the process that has forked it. So a small process starts the tool.
LAUNCHER = """import os, sys
_, status, usage = os.wait4(os.spawnv(os.P_NOWAIT, sys.argv[1], sys.argv[1:]), 0)
print(os.waitstatus_to_exitcode(status), usage.ru_maxrss)"""

NewTarget = abc.Callable[..., Target]

pytestmark = shapeless("the memory of the tool is measured, which does not depend on the store")


@pytest.fixture
def new_node(holdfast: Program, cleanup: contextlib.ExitStack, tmp_path: Path) -> NewTarget:
    return lambda *options: cleanup.enter_context(Target(cleanup.push(Shape("single", holdfast, options)), tmp_path))


def fill(source: Source, jobs: int) -> None:
    """Writes a list and a stream. Some pending entries of the stream are trimmed or deleted, also the last one."""
    source.client.must("EVAL", f"""for i = 1, {jobs} do
        local job = i .. string.rep('x', {JOB_BYTES})
        redis.call('RPUSH', 'list', job)
        redis.call('XADD', 'stream', i, i % 3 == 0 and 'other' or 'job', job) end""", 0)
    source.client.must_all([
        "XGROUP CREATE stream early 0", f"XGROUP CREATE stream late {jobs - 3}", "XGROUP CREATE stream idle $",
        "XREADGROUP GROUP early one COUNT 9 STREAMS stream >", "XREADGROUP GROUP late two STREAMS stream >",
        "XGROUP CREATECONSUMER stream late unused", "XACK stream early 5", "XTRIM stream MINID 3",
        f"XDEL stream 7 {jobs}", f"PEXPIREAT list {LATER}"])


def peak_of(target: Target, *words: object, code: int = 0) -> int:
    """Runs a tool, and returns its peak resident bytes. Its allocator returns freed memory at once."""
    tool = target.shape.tool.having(MALLOC_CONF="dirty_decay_ms:0", ASAN_OPTIONS="quarantine_size_mb=1")
    done = subprocess.run([sys.executable, "-S", "-c", LAUNCHER, tool.path, *map(str, words)], env=tool.environment(),
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, check=True)
    exit_code, peak_kb = map(int, done.stdout.split()[-2:])
    assert exit_code == code, (words, done.stdout, done.stderr)
    return 1024 * peak_kb


def forbid_snapshots(source: Source) -> None:
    source.client.must("ACL", "SETUSER", "default", "-psync")


def counters_of(client: Any) -> list[Any]:
    about = named(client.must("XINFO", "STREAM", "stream"))
    groups = [(group[b"consumers"], group[b"entries-read"])
              for group in map(named, client.must("XINFO", "GROUPS", "stream"))]
    return [about[b"max-deleted-entry-id"], about[b"entries-added"], groups]


def test_EachTool_NeedsNoMoreMemoryForLongerQueues(new_node: NewTarget, source: Source, tmp_path: Path) -> None:
    backup, commands, snapshot = tmp_path / "backup", tmp_path / "commands", tmp_path / "snapshot"
    forbid_snapshots(source)

    def peaks_with(jobs: int) -> dict[str, int]:
        source.client.must("FLUSHALL")
        fill(source, jobs)
        target, other = new_node(), new_node()
        steps: dict[str, tuple[object, ...]] = {
            "copy by SCAN": ("import", source.url), "compare": ("compare", source.url), "backup": ("backup", backup),
            "verify": ("verify", backup), "export commands": ("export", backup, "--output", commands),
            "export a snapshot": ("export", backup, "--format=rdb", "--output", snapshot),
            "import equal commands": ("import", commands), "import an equal snapshot": ("import", snapshot)}
        peaks = {name: peak_of(target, *words) for name, words in steps.items()}
        peaks["restore"] = peak_of(other, "restore", backup)
        for file in (backup, commands, snapshot):
            file.unlink()
        return peaks

    short, long = peaks_with(SPLIT), peaks_with(LONG)
    growth = {name: long[name] - short[name] for name in long}
    assert max(growth.values()) < (LONG - SPLIT) * JOB_BYTES // 2, growth


@pytest.mark.parametrize("rules", [[], ["-import"]])
def test_CopyByScan_GivesTheSameKeys(new_node: NewTarget, source: Source, rules: list[str]) -> None:
    fill(source, SPLIT)
    forbid_snapshots(source)
    source.client.must("CONFIG", "RESETSTAT")
    target = new_node()
    target.client.must("ACL", "SETUSER", "default", *rules)
    target.run("import", source.url)
    target.assert_like(source)
    assert counters_of(target.client) == counters_of(source.client)
    assert "cmdstat_dump" not in source.info("commandstats")
    assert "2 keys have the same values" in target.run("import", source.url)


def test_ExportedCommands_GiveTheSameKeysInRedis(new_node: NewTarget, source: Source, tmp_path: Path) -> None:
    fill(source, SPLIT)
    expected = counters_of(source.client)
    target = new_node()
    target.run("import", source.url)
    target.run("export", "--output", tmp_path / "commands")
    source.client.must("FLUSHALL")
    subprocess.run(["redis-cli", "-p", str(source.port), "--pipe"], input=(tmp_path / "commands").read_bytes(),
                   check=True)
    target.assert_like(source)
    assert counters_of(source.client) == expected


@pytest.mark.parametrize("changes", [["LSET list 300 other", "XDEL stream 300"],
                                     ["LMOVE list list LEFT RIGHT", "XCLAIM stream early two 0 4"]])
def test_OneChange_IsADifferenceAndAConflict(new_node: NewTarget, source: Source, tmp_path: Path,
                                             changes: list[str]) -> None:
    fill(source, SPLIT)
    target = new_node()
    target.run("import", source.url)
    target.run("export", "--output", tmp_path / "commands")
    assert "2 keys have the same values" in target.run("import", tmp_path / "commands")
    target.client.must_all(changes)
    assert target.run("compare", source.url, code=1).count("has another value") == 2
    for origin in (source.url, tmp_path / "commands"):
        assert "2 conflicts" in target.run("import", origin, code=1)


def test_TieredTarget_NeedsLittleMemoryForLongQueues(new_node: NewTarget, source: Source, tmp_path: Path) -> None:
    fill(source, SPLIT)
    data_bytes = 2 * SPLIT * JOB_BYTES
    target = new_node("--data-tiering=yes", "--memory-limit=1gb")
    assert needed_in(target.run("import", source.url), "in memory") == pytest.approx(data_bytes / 640, rel=0.2)
    target.run("backup", tmp_path / "backup")
    for tiering, expected in (("yes", data_bytes / 640), ("no", data_bytes)):
        full = new_node(f"--data-tiering={tiering}", "--memory-limit=1gb", "--maxmemory=1000")
        output = full.run("restore", tmp_path / "backup", code=1)
        assert needed_in(output, "of memory") == pytest.approx(expected, rel=0.3), output
