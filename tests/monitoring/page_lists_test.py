"""Tests in a browser that the status page's keys, slow commands and load show what matters, and show it truly."""

import json

import pytest

from harness import wait_until
from harness.marks import not_in, started_with
from monitoring.doctor import keeper
from monitoring.watching import Browser, get, metrics, url

pytestmark = started_with(listeners=["http"])

LARGE = "x" * 2_000_000
SLOW_SCRIPT = "for i = 1, 1e6 do end"
THREE_DAYS_LATER = """{
  const Real = Date;
  const now = () => Real.now() + 3 * 86400e3;
  window.Date = class extends Real {
    constructor(ms = now()) { super(ms); }
    static now() { return now(); }
  };
}"""


@pytest.fixture
def page(shape, cleanup):
    """A browser. A node's page covers only its own shard, so no slots move while it is open."""
    cleanup.enter_context(shape.at_rest())
    with Browser() as browser:
        yield browser
        assert browser.errors() == []


def open_at(page, node):
    page.open(url(node), {"width": 360, "height": 3000})


def rows_of(page, table):
    """Returns the texts of the cells, for each row of the table."""
    return page.value(f"""[...document.querySelectorAll("{table} tbody tr")].map(
        (row) => [...row.cells].map((cell) => cell.textContent.trim()))""")


def surveyed(page, node, table):
    open_at(page, node)
    page.wait_for("#keys-note", "Counted in")
    assert page.value("document.documentElement.scrollWidth") == 360
    return rows_of(page, table)


class Prefixes:
    def test_ThousandsOfSmallOnes_TheLargestLeadWithExactAmounts(self, shape, page):
        # The survey goes by slot. So it meets the keys with the tag {b} early, and those with {a} late.
        shape.connect().must_all([
            *(["SET", f"tenant{i}:k", "x" * 100] for i in range(2000)),
            *(["SET", f"report:{{a}}{i}", LARGE] for i in range(5)),
            ["SET", "mail:{b}", ""], *(["SET", f"mail:{{a}}{i}", "x" * 1000] for i in range(300))])
        rows = surveyed(page, keeper(shape), "#prefixes")
        assert [row[:3] for row in rows[:2]] == [["report:", "5", "9.5 MiB"], ["mail:", "301", "296 KiB"]]
        assert rows[-1][:2] == ["other prefixes", "1,992"]

    def test_ManySecondParts_TheLargestAreListed(self, shape, page):
        shape.connect().must_all([
            *(["SET", f"app:{i}:k", "x" * 100] for i in range(2000)),
            ["SET", "app:report:{b}", ""], *(["SET", f"app:report:{{a}}{i}", LARGE] for i in range(5))])
        assert [row[:2] for row in surveyed(page, keeper(shape), "#prefixes")] == [
            ["app:", "2,006"], ["app:report:", "6"]]


@not_in("cold", reason="the page does not read the groups of cold streams")
class Streams:
    def test_OneOfManyGroupsLags_ItComesFirst(self, shape, page):
        shape.connect().must_all([
            *(f"XADD orders {i}-0 n {i}" for i in range(1, 31)),
            *(f"XGROUP CREATE orders group{i:03} {0 if i in (20, 140) else '$'}" for i in range(1, 151)),
            "XREADGROUP GROUP group020 worker COUNT 30 STREAMS orders >", "XACK orders group020 1-0"])
        rows = surveyed(page, keeper(shape), "#streams")
        assert rows[1:3] == [["group140", "", "30", "0", "0"], ["group020", "", "0", "29", "1"]]
        assert rows[-1][0] == "and 145 more"

    def test_ShortStreamLagsBesideLongOnes_ItComesFirst(self, shape, page):
        shape.connect().must_all([
            *(f"XADD long{number} * n {i}" for number in range(12) for i in range(5)),
            "XADD short * n 1", "XGROUP CREATE short late 0"])
        rows = surveyed(page, keeper(shape), "#streams")
        assert [row[:3] for row in rows[:2]] == [["short", "1", ""], ["late", "", "1"]]
        assert len(rows) == 12


@started_with("--data-tiering=yes", "--cool-at-once=yes", "--memory-limit=0", listeners=["http"])
def test_KeysAreCold_LookingAtThemReadsNone(shape, page):
    node = keeper(shape)
    wait_until("data tiering", lambda: node.info("memory")["data_tiering"] == "1")
    shape.connect().must_all([
        words for i in range(9) for words in (
            ["XGROUP", "CREATE", f"stream{i}", "workers", 0, "MKSTREAM"], ["XADD", f"stream{i}", "*", "n", "x" * 999],
            ["RPUSH", f"list{i}", "x" * 999], ["SET", f"string{i}", "x" * 999])])
    before = node.info("memory")["cold_reads"]
    open_at(page, node)
    page.wait_for("#streams", "cold")
    page.wait_for("#keys-note", "The groups of cold streams are on the disk")
    assert len(json.loads(get(node, "/keys")[1])["streams"]) == 9
    assert node.info("memory")["cold_reads"] == before


class SlowCommands:
    def test_TransactionOfThreeDaysAgo_HasTheClientsCommandsAndItsDate(self, shape, page):
        shape.connect().must_all(["CONFIG SET slowlog-log-slower-than 1", "SLOWLOG RESET",
                                  "MULTI", ["EVAL", SLOW_SCRIPT, 1, "k"], "SET k 1", "EXEC",
                                  "CONFIG SET slowlog-log-slower-than -1"])
        words = ["MULTI", ";", "EVAL", SLOW_SCRIPT, "1", "k", ";", "SET", "k", "1", ";", "EXEC"]
        (seconds,) = [entry[1] for entry in shape.ask("SLOWLOG", "GET") if entry[3] == words]
        day = f"new Date({seconds * 1000}).toLocaleDateString()"
        open_at(page, shape.entry)
        page.wait_for("td.command", " ".join(words))
        page.value(THREE_DAYS_LATER)
        page.wait_for("#slow td:first-child", page.value(day))
        assert page.value("document.documentElement.scrollWidth") == 360

    def test_ManyFasterOnesFollow_TheSlowestStaysOnThePage(self, shape, page):
        client = shape.connect()
        client.must("CONFIG", "SET", "slowlog-log-slower-than", 0)
        client.must("EVAL", SLOW_SCRIPT, 0)
        client.must_all(["PING"] * 60)
        open_at(page, shape.entry)
        page.wait_for("td.command", SLOW_SCRIPT)
        assert [row[3] for row in rows_of(page, "#slow-table")[:5]] == ["PING"] * 5


@not_in("single", "follower", reason="there is no other shard")
def test_WritesAreForwarded_OnlyTheClientsNodeCountsThem(shape, page):
    def total(name):
        return sum(metrics(node).get(f"holdfast_{name}", 0) for node in shape.nodes)

    client = shape.connect()
    hosted = total("hosted_requests_total")
    client.must_all([["SET", f"k{i}", 1] for i in range(200)])
    client.must("GET", "k0")
    assert total('command_duration_seconds_count{command="set"}') == 200
    assert (total("keyspace_hits_total"), total("hosted_requests_total") - hosted) == (1, 201)

    # The chart has samples of a rate, so the writes go on until it has caught some.
    open_at(page, shape.entry)
    wait_until("writes in the chart", lambda: client.must_all(["SET k 1"] * 20) and page.value(
        "throughput.points.filter((point) => point.writes > 0).length >= 3"))
    open_at(page, keeper(shape))
    wait_until("the other shard's chart", lambda: client.must_all(["SET k 1"] * 20) and page.value(
        "hasHistory && throughput.points.length >= 3"))
    assert page.value("throughput.points.slice(-2).map((point) => point.writes)") == [0, 0]
