"""Tests retrying a failed restore from an archive.

The retry must work although `--until now` and the end of the archive both mean a later time than in the first attempt.
"""

import os
import re

import pytest

from backup.commands import do, endpoints, says
from harness.marks import not_in

pytestmark = [not_in("moving", reason="a restore needs settled slots"),
              not_in("cold", reason="the first attempt must run out of memory")]


@pytest.fixture
def cramped(shape, new_shape, archive):
    """An empty store in which the keys of the archive don't fit."""
    shape.connect().must_all([["SET", f"key{n}", os.urandom(100_000)] for n in range(100)])
    archive.begin()
    target = new_shape("--maxmemory=8mb")
    target.start()
    return target


def make_room_and_write(cramped, shape, archive):
    for node in cramped.nodes:
        do(node.connect(), "CONFIG SET maxmemory 0")
    do(shape.connect(), "SET later 1")
    archive.catch_up()


def test_RelativeTime_BothMessagesNameTheMomentThatFinishesIt(tool, shape, archive, cramped):
    restore = ("restore", "archive", endpoints(cramped), "--no-room-check", "--until")
    (moment,) = re.findall("command with --until '(.*?)'", tool.run(*restore, "now", code=4).stderr)
    make_room_and_write(cramped, shape, archive)
    assert says(tool.run(*restore, "now", code=1), f"with --until '{moment}'")
    assert says(tool.run(*restore, moment), "resuming", "restored 100 keys")
    assert says(tool.run(*restore, moment), "restored already")


def test_NoUntil_TheSameCommandTakesTheNewEnd(tool, shape, archive, cramped):
    restore = ("restore", "archive", endpoints(cramped), "--no-room-check")
    tool.run(*restore, code=4)
    make_room_and_write(cramped, shape, archive)
    assert says(tool.run(*restore), "has grown", "restored 101 keys")
