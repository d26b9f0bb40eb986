"""Tests leadership transfers during writes. The clients never retry, so no request may fail."""

from admin.chores import await_equal_replicas, needs_others
from failover.clients import Pipeliners
from harness import wait_until

pytestmark = needs_others


def test_TransfersUnderLoad_NoClientSeesAnError(shape):
    cluster = shape.cluster
    with Pipeliners(shape, shape.nodes, 30) as clients:
        for round in range(6):
            clients.go_on(300)
            leader, *followers = cluster.leader_first()
            target = followers[round % 2]
            assert leader.ask("RAFT", "TRANSFER", target.id) == "OK"
            wait_until(f"{target} leads", lambda: target.status()["role"] == "leader")
        for _ in range(5):
            clients.go_on(300)
            assert cluster.tool.must("transfer").endswith(" leads\n")
        clients.go_on(300)
    await_equal_replicas(shape)


def test_TargetCannotLead_TheTransferIsRefusedAndTheLeaderStays(shape):
    leader, silent, follower = shape.cluster.leader_first()
    learner = shape.cluster.add("--join-as=learner")
    learner.start()
    learner.await_answer("EXISTS", "k")
    with Pipeliners(shape, [leader], 4) as clients:
        clients.go_on(100)
        assert leader.ask("RAFT", "TRANSFER", 9) == "ERR no such node: 9"
        assert leader.ask("RAFT", "TRANSFER", leader.id) == f"ERR node {leader.id} leads already"
        assert leader.ask("RAFT", "TRANSFER", learner.id) == f"ERR node {learner.id} is a learner, which can't lead"
        assert silent.ask("RAFT", "TRANSFER", follower.id).startswith("ERR this node is not the leader")
        # Poll for the refusal, because the leader needs an election timeout to notice that the follower is silent.
        # Until then it may accept the transfer, and abandon it after another election timeout.
        silent.suspend()
        refusal = f"ERR node {silent.id} does not answer"
        wait_until("a refusal", lambda: leader.ask("RAFT", "TRANSFER", silent.id) == refusal)
        clients.go_on(100)
        assert leader.status()["role"] == "leader"
        # Resume the node only after that check: it may now receive an abandoned transfer request, and become leader.
        silent.resume()
    await_equal_replicas(shape)
