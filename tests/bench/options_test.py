"""Tests the command line of scripts/bench, which must still accept the flags of all earlier releases."""

import json
import subprocess
import sys
import tempfile

import pytest

from harness import ROOT, Program
from harness.marks import shapeless
from measuring import BULLMQ, PARTS
from options import parse

pytestmark = shapeless("the benchmarks start their own servers")
BENCH = Program(ROOT / "scripts/bench")


def parsed(line):
    return parse(line.split())


@pytest.mark.parametrize("line, expected", [
    ("", (3, None, 4)), ("--quick", (1, 1, 4)), ("--full --tries 2", (5, 5, 2)), ("--rounds 2 --quick", (2, 1, 4))])
def test_quick_and_full_change_only_the_defaults(line, expected):
    options = parsed(line)
    assert (options.rounds, options.seconds, options.tries) == expected


def test_parts_and_cases_choose_rows():
    for line in ("--parts compare,delay,bullmq", "--parts throughput bullmq"):
        assert parsed(line).loads == {"throughput": PARTS["throughput"], "workloads": [BULLMQ]}
    assert BENCH.must("--list", "--parts", "delay", "--cases", "^GET") == "throughput: GET, 50 clients, delay of 1 ms\n"


def test_systems_choose_columns_and_the_rows_that_have_them():
    options = parsed("--parts compare --systems etcd-3,valkey-waitaof")
    assert options.systems == {"etcd", "waitaof"}
    assert options.loads == {"throughput": ["`SET`, 50 clients", "`GET`, 50 clients"]}
    assert parsed("--against other --parts compare --systems holdfast-3").systems == {"holdfast", "peer"}


@pytest.mark.parametrize("line, error", [
    ("--parts compare,tls", "there is no 'tls'"), ("--systems floor", "there is no 'floor'"),
    ("--quick --full", "not allowed"), ("--tries 0", "must be positive"), ("--quick --rounds 0", "must be positive"),
    ("--data no-such-folder", "there is no folder"), ("--parts delay --systems etcd-3", "no row matches")])
def test_a_wrong_option_is_explained(line, error, capsys):
    with pytest.raises(SystemExit):
        parsed(line)
    assert error in capsys.readouterr().err


def test_a_report_goes_to_out_with_its_note(tmp_path):
    published = ROOT / "docs/benchmarks/results.json"
    BENCH.must("--report", published, published, "--out", tmp_path, "--note", "A compiler ran.")
    assert "of the CPUs. A compiler ran.\n" in (tmp_path / "benchmarks.md").read_text()
    assert (tmp_path / "benchmarks/results.json").read_text() == published.read_text()


def test_a_run_measures_the_chosen_system_with_its_files_in_data(holdfast, tools, tmp_path, cleanup):
    # The benchmark's data belongs on a real disk, so avoid /tmp, which may be a tmpfs.
    data = cleanup.enter_context(tempfile.TemporaryDirectory(dir="/var/tmp"))
    peer = tmp_path / "peer"
    peer.write_text('#!/bin/sh\necho "$@" >>"$0.calls"\nexec redis-server "$@"\n')
    peer.chmod(0o755)
    # Use a fake bench_load that prints fixed figures. The measurement is so short that, on a busy machine, the real
    # program might not get a single reply.
    (tmp_path / "bench_relay").symlink_to(tools / "bench_relay")
    figures = dict(seconds=1, offered=7, answered=7, unanswered=0, misses=0, p50=1, p99=1)
    (tmp_path / "bench_load").write_text(f"#!/bin/sh\necho '{json.dumps(figures)}'\n")
    (tmp_path / "bench_load").chmod(0o755)
    subprocess.run([sys.executable, "-B", ROOT / "bench/compare", "--quick", "--systems=redis-sync", "--parts=compare",
                    "--cases=GET, 1 client", f"--data={data}", f"--out={tmp_path}", f"--binary={holdfast}",
                    f"--tools={tmp_path}", f"--valkey={peer}"], check=True)
    assert f"--dir {data}/" in (tmp_path / "peer.calls").read_text()
    text = (tmp_path / "benchmarks.md").read_text()
    assert "| `GET`, 1 client | 7.00 (0%) |\n" in text
    assert data not in text and str(tmp_path) not in text


@pytest.mark.parametrize("name", [
    "bench/backlog", "bench/documents", "bench/instructions", "bench/tiering",
    "bench/cloud-disk", "bench/costs", "bench/job-latency", "bench/memory-limit", "bench/moves", "bench/shards",
    "bench/search", "bench/sizes", "bench/train", "scripts/bench", "scripts/bench-restart", "scripts/soak-slow-disk"])
def test_each_program_finds_its_modules_from_any_folder(name, tmp_path):
    assert "usage:" in Program(ROOT / name).must("--help", cwd=tmp_path)
