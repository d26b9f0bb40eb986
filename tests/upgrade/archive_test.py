"""Tests archivers and nodes of different versions with each other."""

import os

import pytest

from backup.commands import Commands
from buckets.chores import Archive
from buckets.stand_in import KEY_ID, SECRET, StandIn
from harness import Shape, wait_until
from harness.marks import shapeless
from upgrade.versions import may_build

pytestmark = [may_build, shapeless("the node has a version of its own")]


@pytest.mark.parametrize("has_old_node", [True, False])
def test_ArchiversOfBothVersionsTakeTurns_TheArchiveHasAllWrites(holdfast, old, cleanup, tmp_path, has_old_node):
    shape = cleanup.enter_context(Shape("single", old if has_old_node else holdfast))
    s3 = cleanup.enter_context(StandIn())
    variables = {name: None for name in os.environ if name.startswith("AWS_")}
    variables.update(HOME=tmp_path, AWS_ENDPOINT_URL=s3.url, AWS_ACCESS_KEY_ID=KEY_ID, AWS_SECRET_ACCESS_KEY=SECRET)
    of_new, of_old = (Archive(Commands(program.having(**variables), cleanup), shape) for program in (holdfast, old))
    for turn, (archive, *options) in enumerate([(of_new, "--sync-interval=4s"), (of_old,), (of_new,)]):
        of_new.archiver = archive.follow(*options)
        of_new.catch_up()
        of_new.write(f"a{turn}")
        last = int(of_new.write(f"b{turn}"))
        wait_until("the node to know", lambda: int(shape.entry.info("persistence")["archive_last_index"]) >= last)
        assert archive.archiver.stop() == 0
    assert of_new.keys_at() == 6
    if has_old_node:
        assert of_old.keys_at() == 6
