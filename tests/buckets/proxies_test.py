"""Tests the tools behind a proxy that answers in the place of the S3 server."""

import itertools

import pytest

from backup.commands import endpoints, says
from buckets.chores import BACKUP, Archive, fill
from buckets.stand_in import Handler
from harness import wait_until
from harness.marks import WITH_SHARDS, not_in

pytestmark = not_in("follower", *WITH_SHARDS, reason="it is about the bucket")

PAGE = "<!DOCTYPE html>\n<html><head><title>Back soon</title></head><body><hr></body></html>"
NO_ROUTE = 404, {"Content-Type": "text/plain"}, "404 page not found\n"
FORBIDDEN = 403, {"Content-Type": "text/html"}, PAGE
MAINTENANCE = 200, {"Content-Type": "text/html", "ETag": '"page"'}, PAGE


def test_ProxyAnswersEachRequestFirst_BackupsAreMadeAndRead(tool, s3, shape):
    fill(shape, 30)
    turns = itertools.cycle([NO_ROUTE, FORBIDDEN, MAINTENANCE, None])
    s3.fault = lambda _: next(turns)
    tool.run("backup", BACKUP, endpoints(shape))
    assert tool.keys_in(None, BACKUP) == 30
    assert says(tool.run("backup", BACKUP, endpoints(shape), code=1), "already exists")


def test_ProxyAnswersForAWhile_TheArchiverQuotesItAndWaits(tool, s3, shape):
    archive = Archive(tool, shape)
    archiver = archive.follow()
    archive.catch_up()
    s3.fault = lambda _: NO_ROUTE
    fill(shape, 1)
    wait_until("the notice", lambda: "not like S3 (status 404): 404 page not found" in archiver.log())
    s3.fault = lambda _: None
    archive.catch_up()
    assert archive.keys_at() == 1


@pytest.mark.parametrize("body", [b"Too large", b"cut"])
def test_ProxyRefusesALargeBodyUnread_TheBackupFailsAtOnceWithAdvice(tool_for, s3, shape, monkeypatch, body):
    refused = []

    def refuse(handler):
        refused.append(handler.path)
        handler.wfile.write(b"HTTP/1.1 413 Too large\r\nContent-Length: 9\r\n\r\n" + body)
        handler.close_connection = True

    fill(shape, 7, 1 << 20)
    monkeypatch.setattr(Handler, "do_PUT", refuse)
    assert says(tool_for(s3).run("backup", BACKUP, endpoints(shape), code=1), "status 413", "limit on request bodies")
    assert len(refused) == 1
