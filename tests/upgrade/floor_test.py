"""Starts the last release and this version together on the folders of an older release."""

from harness import Error
from harness.marks import shapeless
from releases.stored import Stored, expect_answers, expect_one_digest, serve
from upgrade import earlier
from upgrade.versions import WAYS_TO_UPGRADE, await_newest_rules, may_build, rules

pytestmark = [may_build, shapeless("the servers are arranged as those of the release were")]


def test_LeaderOfTheLastReleaseKeepsOlderRules_TheNewNodeServesOnlyWhenTheyAreRaised(old, holdfast, cleanup):
    stored = Stored(earlier.SIXTH_RELEASE, old, cleanup)
    cluster = stored.cluster("three")
    leader, new, absent = cluster  # node 1 has the longest log, so no other node can be elected beside it
    new.program = holdfast
    leader.start()
    new.start("--request-timeout=7500ms")
    new.await_log(WAYS_TO_UPGRADE)
    for request in (["GET", "undecided"], ["SET", "undecided", "refused"]):
        reply = new.ask(*request)
        assert isinstance(reply, Error) and reply.startswith("CLUSTERDOWN")
    assert rules([leader, new]) == [8, 8]
    serve(absent)
    await_newest_rules([leader, absent])
    new.await_answer("DBSIZE")
    assert new.ask("GET", "undecided") == "new"
    expect_answers([leader, absent], stored.read("three"))
    expect_one_digest(cluster)
