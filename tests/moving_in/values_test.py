"""Tests that an import finds each value that the store would refuse, before it writes anything."""

import struct

import pytest

from harness.marks import shapeless
from moving_in.formats import GREETING, encoded, string, with_checksum
from moving_in.target import VALUE_BYTES, Target

pytestmark = shapeless("the tool reads a file in the same way for any store")


def listpack(*items: bytes) -> bytes:
    body = b""
    for item in items:
        entry = b"\xf0" + struct.pack("<I", len(item)) + item
        size = len(entry)
        body += entry + bytes(1 if size < 128 else 2 if size < 16383 else 3)
    return string(struct.pack("<IH", len(body) + 7, len(items)) + body + b"\xff")


def stream(ids: list[int], *, count: int | None = None, last: int | None = None, groups: bytes = b"\0",
           size: int = 1) -> bytes:
    """Returns a stream of Redis 5 with one entry in each listpack. The ids must be below 64."""
    items = [string(struct.pack(">QQ", ms, 0))
             + listpack(b"1", b"0", b"1", b"f", b"0", b"2", b"0", b"0", b"v" * size, b"4") for ms in ids]
    return b"\x0f" + bytes([len(ids)]) + b"".join(items) + bytes([count or len(ids), last or max(ids), 0]) + groups


def checked_snapshot(value: bytes) -> bytes:
    return with_checksum(b"REDIS0011" + GREETING + value[:1] + string(b"odd") + value[1:] + b"\xff")


def restore(value: bytes) -> bytes:
    return encoded("SET greeting hello", ["RESTORE", "odd", 0, with_checksum(value + b"\x0b\0")])


PART_BYTES = VALUE_BYTES // 4  # an entry of this size fills a part of a split stream
UNOWNED_PENDING = b"\1" + string(b"g") + b"\1\0" + b"\1" + struct.pack(">QQ", 1, 0) + bytes(8) + b"\1" + b"\0"
MALFORMED = {
    "ids that fall": stream([2, 1]),
    "a wrong length": stream([1, 2], count=3),
    "a last id below an entry": stream([1, 2], last=1),
    "a pending entry without a consumer": stream([1], groups=UNOWNED_PENDING),
    "ids that fall between parts": stream([1, 2, 4, 3], size=PART_BYTES),
    "a last id below an earlier part": stream([1, 2, 3, 4], last=3, size=PART_BYTES),
    "a member twice": b"\2\2\1a\1a",
    "a field without a value": b"\x10" + listpack(b"f"),
    "a score that is no number": b"\5\1\1a" + struct.pack("<d", float("nan")),
}


@pytest.mark.parametrize("flaw", MALFORMED)
def test_ValueIsMalformedUnderARightChecksum_NothingIsImported(one_node: Target, flaw: str) -> None:
    for data in (checked_snapshot(MALFORMED[flaw]), restore(MALFORMED[flaw])):
        output = one_node.refused(data)
        assert "damaged" in output and "nothing was imported" in output


def test_SoundStreams_AreImported(one_node: Target) -> None:
    for size in (1, PART_BYTES):
        one_node.load(checked_snapshot(stream([1, 2, 3, 4], size=size)), "--overwrite")
        assert one_node.client.do("XLEN", "odd") == 4


def test_PackedElementIsAboveTheLimit_NothingIsImported(one_node: Target) -> None:
    assert "--max-value-bytes" in one_node.refused(checked_snapshot(stream([1], size=VALUE_BYTES + 1)))


def test_MalformedValuePrecedesAnAllowedCut_NothingIsImported(one_node: Target) -> None:
    whole = checked_snapshot(stream([2, 1]))
    for data in (whole[:-9], whole + encoded("SET a 1")[:-3]):
        assert "the value of 'odd' is damaged" in one_node.refused(data, "--allow-truncated")
