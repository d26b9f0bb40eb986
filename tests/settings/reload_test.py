"""Tests that a reload applies what it can while other settings wait for a restart."""

import pytest

from harness import wait_until
from harness.marks import shapeless
from settings.configured import Configured

pytestmark = shapeless("a reload of these settings concerns one node")
MIB = 1 << 20
LIMITS = ("memory-limit", "maxmemory", "maxmemory-clients", "max-value-bytes", "tracking-table-max-keys",
          "data-tiering")
Lines = dict[str, object]


def limits_of(lone: Configured) -> dict[str, str]:
    return dict(lone.node.redis().config_get(*LIMITS))


def reload_with(lone: Configured, lines: Lines, marker: int) -> list[str]:
    """Reloads these lines and a harmless one, which must apply. Returns the settings that wait for a restart."""
    lone.configure({**lines, "slowlog-max-len": marker})
    log = lone.reload()
    assert "reloaded" in log
    wait_until("the reload", lambda: lone.node.ask("CONFIG", "GET", "slowlog-max-len")[1] == str(marker))
    return log.partition("need a restart: ")[2].split("\n")[0].split(", ")


@pytest.mark.parametrize("before, after, waiting", [
    ({"memory-limit": "256mb"}, {"memory-limit": "512mb"}, "memory-limit"),
    ({"memory-limit": "512mb"}, {"memory-limit": "256mb"}, "memory-limit"),
    ({"memory-limit": "256mb"}, {}, "memory-limit"),
    ({}, {"memory-limit": "256mb"}, "memory-limit"),
    ({"maxmemory": "100mb"}, {"memory-limit": "512mb"}, "maxmemory"),
    ({"memory-limit": "256mb"}, {"memory-limit": "1gb", "maxmemory": "300mb"}, "maxmemory"),
    ({"memory-limit": "256mb"}, {"memory-limit": "2gb", "maxmemory-clients": "200mb"}, "maxmemory-clients"),
    ({"memory-limit": "0"}, {"memory-limit": "1gb", "data-tiering": "yes"}, "data-tiering"),
    ({"memory-limit": "512mb"}, {"memory-limit": "512mb", "max-pending-bytes": "4mb"}, "max-pending-bytes")])
def test_ChangeNeedsARestart_WhatDependsOnItWaitsAndTheRestApplies(lone: Configured, before: Lines, after: Lines,
                                                                   waiting: str) -> None:
    lone.configure(before)
    lone.start()
    limits = limits_of(lone)
    for marker in 500, 501:
        assert waiting in reload_with(lone, after, marker)
        assert limits_of(lone) == limits
    assert reload_with(lone, before, 502) == [""]


def test_LimitsFitTheRunningMemoryLimit_TheyApplyAtOnce(lone: Configured) -> None:
    lone.configure({"memory-limit": "256mb"})
    lone.start()
    usual = int(limits_of(lone)["maxmemory"])
    reload_with(lone, {"memory-limit": "1gb", "maxmemory-clients": "32mb"}, 500)
    assert limits_of(lone)["maxmemory-clients"] == str(32 * MIB) and int(limits_of(lone)["maxmemory"]) < usual
    waiting = reload_with(lone, {"memory-limit": "2gb", "maxmemory": "20mb", "maxmemory-clients": "200mb"}, 501)
    assert "maxmemory-clients" in waiting and limits_of(lone)["maxmemory"] == str(20 * MIB)


def test_FileContradictsItself_NothingChangesAndTheErrorHasItsValues(lone: Configured) -> None:
    lone.configure({"memory-limit": "256mb"})
    lone.start()
    lone.configure({"memory-limit": "512mb", "maxmemory": "500mb", "slowlog-max-len": 500})
    assert "stay as they are: --memory-limit 512mb needs" in lone.reload()
    assert lone.node.ask("CONFIG", "GET", "slowlog-max-len")[1] == "128"
