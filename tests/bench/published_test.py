"""Tests that the figures in the README and docs/benchmarks.md match docs/benchmarks/results.json."""

import json
import re

import pytest

import page
from harness import ROOT
from harness.marks import shapeless

pytestmark = shapeless("it only reads files")


@pytest.fixture
def result():
    return page.Result(**json.loads((ROOT / "docs/benchmarks/results.json").read_text()))


@pytest.fixture
def readme():
    return (ROOT / "README.md").read_text()


def test_the_written_tables_are_those_of_the_results(result, readme):
    text = (ROOT / "docs/benchmarks.md").read_text()
    assert [part for part, table in page.tables(result).items() if table not in text] == []
    assert page.readme_with(result, readme) == readme


@pytest.mark.parametrize("row, load, systems", [
    ("Writes per second of 50 clients", "`SET`, 50 clients", ("holdfast", "primary", "waitaof")),
    ("Reads per second of one client", "`GET`, 1 client", ("holdfast", "local", "peer"))])
def test_the_readmes_rates_are_those_of_the_results(result, readme, row, load, systems):
    cells = re.search(rf"(?m)^\| {row}[^|]*(.*)$", readme)[1]
    rates = [page.number(page.median(result.found["throughput"][load], system, "rate")) for system in systems]
    assert re.findall(r"\d[\d,]*\d", cells) == rates
    assert f"those of {result.facts['peer'].rpartition('.')[0]}," in readme


def test_the_readmes_means_are_those_of_the_results(result, readme):
    found, text = result.found["workloads"], " ".join(readme.split())
    assert f"[{len(found)} workloads]" in text
    assert f"reach {page.mean_of(found, 'rate')} of its throughput" in text
    assert f"needs {page.mean_of(found, 'leader')} times its CPU time" in text
