"""Tests the key statistics at the HTTP path /keys: that they are correct, and which of them each user may see."""

import json

import pytest

from harness import wait_until
from harness.marks import started_with
from monitoring.doctor import keeper
from monitoring.watching import get

pytestmark = started_with(listeners=["http"])

FILL = [*(f"SET user:{i:03}:name ab" for i in range(300)),
        *(["SET", f"{{one}}:{i:03}", ""] for i in range(900)),
        # Hot or cold, these jobs are a large share of the prefix "app:".
        *(f"RPUSH app:queue:mail {i:0100}" for i in range(1, 31)),
        *(f"XADD app:orders {i}-0 n {i}" for i in range(1, 31)),
        "RPUSH app:queue:sms 1",
        "SET plain " + "x" * 50000,
        "XGROUP CREATE app:orders audit 27",
        "XGROUP CREATE app:orders billing 0",
        "XREADGROUP GROUP billing worker COUNT 4 STREAMS app:orders >",
        "SELECT 3",
        "SET app:elsewhere abc"]


@pytest.fixture
def node(shape):
    """Fills the store, and yields a node that has the keys of database 0.

    A node's /keys covers only its own shard. So in the shape `moving`, the slots move once and then stay at that shard.
    """
    shape.connect().must_all(FILL)
    shape.await_move()
    with shape.at_rest():
        yield keeper(shape)


def user(shape, name, rules):
    assert shape.ask("ACL", "SETUSER", name, "reset", "on", ">pw", *rules.split()) == "OK"
    return f"{name}:pw"


def survey(node, login=None, holds=lambda report: True):
    def whole():
        code, body = get(node, "/keys", login=login)
        assert code == 200, (code, body)
        report = json.loads(body)
        return report["share"] == 1 and holds(report) and report
    return wait_until("a whole survey", whole)


def amounts(shape, login=None):
    """Returns the key count and bytes of each prefix, from all shards. No prefix may be listed by two shards."""
    nodes = [shape.entry if shape.entry in cluster else cluster.leader() for cluster in shape.clusters]
    rows = [row for node in nodes for row in survey(node, login)["prefixes"]]
    found = {(row["database"], row["prefix"]): (row["keys"], row["bytes"]) for row in rows}
    assert len(found) == len(rows), rows
    return found


def names(rows):
    return [row["key"] for row in rows]


def is_cold(shape, stream):
    """Whether the report lacks the stream's groups, because they are only on the disk."""
    return shape.is_cold and stream.get("cold")


class Survey:
    def test_WholeSurvey_CountsEachKeyOnceAndRanksThem(self, shape, node):
        report = survey(node)
        found = amounts(shape)
        assert found.pop((0, "app:"))[0] == 3
        assert found == {
            (0, ""): (1, 50005), (0, "{one}:"): (900, 8100), (0, "user:"): (300, 4500), (3, "app:"): (1, 16)}
        assert [part["prefix"] for row in report["prefixes"] for part in row.get("parts", [])] == ["app:queue:"]
        assert report["largest"][0] == {"database": 0, "key": "plain", "type": "string", "bytes": 50005}
        assert [(row["key"], row["length"]) for row in report["lists"] + report["streams"]] == [
            ("app:queue:mail", 30), ("app:queue:sms", 1), ("app:orders", 30)]
        if not is_cold(shape, report["streams"][0]):
            groups = {group.pop("name"): group for group in report["streams"][0]["groups"]}
            assert shape.is_cold or list(groups) == ["billing", "audit"]
            # The group has not counted its entries, so its lag may include the whole part in which it stands.
            assert groups["audit"].pop("lag") in range(3, 31 if shape.is_cold else 4)
            assert groups == {"billing": {"lag": 26, "pending": 4, "consumers": 1},
                              "audit": {"pending": 0, "consumers": 0}}
        assert not report["restricted"]

    def test_UserWithoutTheCommands_IsRefused(self, shape, node):
        for rules in ("~* +@all -scan", "~* +@all -memory|usage", "~* +slowlog|get"):
            assert get(node, "/keys", login=user(shape, "few", rules)) == (
                403, "this user may not run SCAN and MEMORY USAGE\n")
        assert get(node, "/keys", login="few:wrong")[0] == 401
        assert get(node, "/keys", headers={"Host": "a.example:80"})[0] == 401

    def test_RestrictedUser_SeesOnlyWhatItsCommandsWouldShow(self, shape, node):
        survey(node)
        login = user(shape, "app", "~app:* +@read")
        report = survey(node, login)
        assert (list(amounts(shape, login)), report["other_keys"], report["restricted"]) == ([(0, "app:")], 0, True)
        assert sorted(names(report["largest"])) == ["app:orders", "app:queue:mail", "app:queue:sms"]
        assert is_cold(shape, report["streams"][0]) or report["streams"][0]["group_count"] == 2

        # After the user's permissions change, the report made for the old permissions must not be shown.
        login = user(shape, "app", "%W~app:o* ~app:queue:* ~app:e* +@read -llen +select|3")
        report = survey(node, login)
        assert (set(amounts(shape, login)), report["lists"]) == ({(0, "app:"), (3, "app:")}, [])
        assert report["streams"] == [] and "app:orders" not in names(report["largest"]), "it may only write that key"
        report = survey(node, user(shape, "app", "~app:* +@read -xinfo"))
        assert report["streams"][0].keys() & {"length", "groups", "group_count"} == {"length"}


class Changes:
    def test_OddAndManyNames_StayWithinLimitsAndTheNextSurveyFollows(self, shape):
        with shape.at_rest():
            node = keeper(shape)
            assert survey(node)["largest"] == []
            shape.connect().must_all([["SET", b"\xff\x00\x1b:" + b"k" * 1000, ""], ["SET", "", "x" * 100],
                                      *(["SET", f"{i}:k", ""] for i in range(600))])
            # /keys may still show the result of an earlier scan of the keys, so poll until it includes the writes.
            report = survey(node, holds=lambda report: report["other_keys"] >= 592)
            assert names(report["largest"])[:2] == ["\\xff\\x00\\x1b:" + "k" * 196 + "…", ""]
            assert (len(report["prefixes"]), report["other_keys"]) == (10, 592)
            shape.ask("FLUSHALL")
            assert survey(node)["largest"] == []
            survey(node, holds=lambda report: not report["prefixes"])
