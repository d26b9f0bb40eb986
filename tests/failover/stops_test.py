"""Tests stopping nodes with SIGTERM and restarting them, while clients write."""

from admin.chores import await_equal_replicas, needs_others
from failover.clients import Appenders, Pipeliners
from failover.steps import at_the_keys, others, restart


@needs_others
def test_LeaderIsStopped_ClerksLoseNothing(shape):
    with Appenders(shape) as appenders:
        for _ in range(3):
            appenders.go_on(50)
            assert shape.cluster.leader().stop() == 0
            restart(shape)
    await_equal_replicas(shape)


@at_the_keys
def test_RollingRestart_ClientsOfTheOtherNodesSeeNoErrorNoLossAndNoRepetition(shape):
    for node in shape.cluster:
        with Pipeliners(shape, others(shape.cluster, node), 50, name=f"restart{node.id}") as clients:
            clients.go_on(1000)
            assert node.stop() == 0
            clients.go_on(1000)
            restart(shape)
            clients.go_on(1000)
    await_equal_replicas(shape)
