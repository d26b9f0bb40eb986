"""Tests what the metrics, the doctor and the status page say about data tiering."""

import json
import re

import pytest

from harness import Cluster, Error, wait_until
from harness.marks import shapeless
from monitoring.watching import Browser, get, metrics, url
from tiering.values import SMALL, figure, flip_bit_in, in_batches, load, value_of, wrong_among

pytestmark = shapeless("it fills the memory of one node")
KEYS = range(9000)  # 36 MB, which is twice the memory


@pytest.fixture
def start(holdfast, cleanup):
    return lambda *options: cleanup.enter_context(Cluster(holdfast, 1, options, listeners=["http"]))[1]


def status_of(node):
    return json.loads(get(node, "/status")[1])


def memory_problem(node):
    return next((one for one in status_of(node)["problems"] if one["check"] == "memory"), None)


def fill(node, write):
    """Writes until the node refuses."""
    with node.connect(binary=True) as client:
        for batch in in_batches(range(10_000_000)):
            if isinstance(client.do_all([write(number) for number in batch])[-1], Error):
                return


def test_MoreDataThanMemory_MetricsAndPageShowItWithoutAWarning(start):
    node = start(*SMALL)
    load(node, KEYS)
    assert wrong_among(node, KEYS[:600]) == {}
    seen = {name.removeprefix("holdfast_"): value for name, value in metrics(node).items()}
    assert seen["data_tiering"] == 1 and seen["cold_bytes"] > seen["hot_bytes"] > 0
    assert 0 < seen["pinned_bytes"] < seen["pinned_max_bytes"] < seen["memory_max_bytes"]
    assert len(KEYS) * 4096 < seen["tiered_data_bytes"] < seen["tiered_data_max_bytes"]
    assert seen["cold_reads_total"] == figure(node, "cold_reads") > 0
    assert seen["value_lookups_total"] == figure(node, "value_lookups") >= 600
    assert seen["cold_read_seconds_total"] == figure(node, "cold_read_usec") / 1e6 > 0
    assert memory_problem(node) is None
    with Browser() as page:
        page.open(url(node), {"width": 360, "height": 3000})
        wait_until("cold reads", lambda: wrong_among(node, KEYS[::30]) == {} and " each" in page.text("#members dd"))
        assert re.search(r" left of .* left of .*MiB hot, \d+ MiB cold,.* %, .* each,", page.text("#members dd"))
        assert int(re.search(r"9,000 keys, (\d+) MiB", page.text("#observer"))[1]) >= 35
        assert page.errors() == []


def test_DamagedValue_IsCountedByAMetric(start):
    node = start(*SMALL, "--cool-at-once=yes")
    load(node, range(0, 300, 3))
    number = next(one for one in range(0, 300, 3) if flip_bit_in(node, value_of(one)))
    assert "TRYAGAIN" in str(wrong_among(node, [number]))
    wait_until("the metric", lambda: metrics(node)["holdfast_cold_damaged_keys"] == 1)
    assert metrics(node)["holdfast_cold_halted"] == 0


def test_ValuesThatCannotBeColdFillTheMemory_TheDoctorWarns(start):
    node = start(*SMALL)
    fill(node, lambda number: ("SADD", "set", value_of(number)))
    assert "values that can't be cold" in wait_until("the problem", lambda: memory_problem(node))["text"]


def test_FullWithoutTiering_TheDoctorSaysWhatTieringFrees(start):
    node = start("--maxmemory=24mb")
    node.ask("FT.CREATE", "i", "PREFIX", 1, "indexed:", "SCHEMA", "n", "NUMERIC")
    with node.connect(binary=True, db=3) as client:
        client.must_all([("SET", number, value_of(number)) for number in range(2000)])
    fill(node, lambda number: ("HSET", f"{'indexed' if number % 2 else 'other'}:{number}", "f", value_of(number)))

    def advised_bytes():
        advice = re.search(r"tiering could free about ([\d.]+) MiB", (memory_problem(node) or {}).get("advice", ""))
        return advice and float(advice[1]) * (1 << 20)
    advised = wait_until("the advice", advised_bytes)
    node.ask("CONFIG", "SET", "data-tiering", "yes")
    freed = figure(node, "used_memory_data_estimate") + figure(node, "cold_bytes") - figure(node, "pinned_bytes")
    assert advised == pytest.approx(freed, rel=0.25)
