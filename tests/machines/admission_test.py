"""Tests which nodes are admitted without a cluster secret, and the upgrade of clusters that have only a password.

Each test has a network namespace of its own, in which REMOTE is an address of this machine, but not of loopback.
"""

import subprocess

import pytest

from harness import HOST, Cluster, Store, wait_until
from harness.marks import shapeless
from machines.namespaces import isolated, needs
from upgrade import earlier
from upgrade.versions import await_newest_rules, change_version, may_build, program_of, restart

REMOTE = "10.0.0.1"
PASSWORD = "password-of-the-clients"
REFUSAL = "it is not on loopback, and this node has neither --cluster-secret-file nor certificates"
ADVICE = "cluster-secret-file is not set, so only nodes on loopback are admitted"
WEAK_SECRET = "cluster-secret-file has the password of a client"

pytestmark = [shapeless("the nodes need addresses that are not on loopback"), needs("ip")]


@pytest.fixture
def network():
    subprocess.run(f"ip link set lo up && ip address add {REMOTE}/32 dev lo", shell=True, check=True)


@pytest.fixture
def old():
    return program_of(earlier.last_release())


def leave_loopback(cluster):
    """Moves the peer ports to REMOTE, before the first start. Clients still connect on loopback."""
    addresses = {node.id: f"{REMOTE}:{node.ports['peer']}" for node in cluster}
    members = ",".join(f"{id}={address}" for id, address in addresses.items())
    for node in cluster:
        node.options += [f"--peer-listen={addresses[node.id]}", f"--cluster={members}"]
    return cluster


def with_secret(program, secret, other=None):
    return program.having(HOLDFAST_PASSWORD=PASSWORD, HOLDFAST_CLUSTER_SECRET=secret,
                          HOLDFAST_OTHER_CLUSTER_SECRET=other)


def restart_one_by_one(cluster, program):
    """Each restarted node must take a write, which shows that it and the others admit each other."""
    for node in cluster:
        change_version(node, program)
        node.await_answer("SET", "last", node.id)
        assert [one.ask("GET", "last") for one in cluster] == [str(node.id)] * len(cluster)


def doctor_says(cluster, text):
    return text in " ".join(cluster.tool.run("doctor").stdout.split())


@may_build
@pytest.mark.usefixtures("old")  # builds the old version outside the namespaces, where packages can be installed
@isolated
def test_PasswordBecomesTheSecretAndIsThenReplaced_ClusterServesThroughout(network, old, holdfast):
    cluster = leave_loopback(Cluster(old, password=PASSWORD))
    with cluster:
        restart_one_by_one(cluster, with_secret(holdfast, PASSWORD))
        await_newest_rules(list(cluster))
        cluster[1].await_log(WEAK_SECRET)
        assert doctor_says(cluster, WEAK_SECRET)
        for secret, other in ((PASSWORD, "new secret"), ("new secret", PASSWORD), ("new secret", None)):
            restart_one_by_one(cluster, with_secret(holdfast, secret, other))
        wait_until("the warning ends", lambda: not doctor_says(cluster, "cluster-secret-file"))


@may_build
@pytest.mark.usefixtures("old")
@isolated
def test_ClusterOnLoopbackHasOnlyAPassword_UpgradeNeedsNoSecret(network, old, holdfast):
    with Cluster(old, password=PASSWORD) as cluster:
        restart_one_by_one(cluster, with_secret(holdfast, None))
        assert not doctor_says(cluster, "cluster-secret-file")


@isolated
def test_MemberHasOnlyThePassword_RefusesTheOthersAndSaysWhatToSet(network, holdfast):
    cluster = leave_loopback(Cluster(with_secret(holdfast, PASSWORD), password=PASSWORD))
    with cluster:
        node = cluster.followers()[0]
        node.options.append("--protected-mode=no")  # does not make the password a secret either
        restart(node, with_secret(holdfast, None))
        node.await_log(f"of a peer: {REFUSAL}")
        node.await_log(f"{REFUSAL}; trying again")
        node.await_log(ADVICE)
        wait_until("the doctor's advice", lambda: doctor_says(cluster, ADVICE))
        assert not node.status()["leader"]
        checked = node.program.run("server", *node.flags(), "--check")
        assert (checked.returncode, "admits only nodes on loopback" in checked.stdout + checked.stderr) == (2, True)
        change_version(node, with_secret(holdfast, PASSWORD))


@isolated
def test_ClientAddsANodeThatIsNotOnLoopback_ThatNodeGetsNoData(network, holdfast):
    for password in (PASSWORD, None):
        with Cluster(holdfast, 1, password=password) as cluster:
            member, joiner = cluster[1], cluster.add("--protected-mode=no")
            assert member.ask("SET", "key", "value") == "OK"
            joiner.options.append(f"--peer-listen={REMOTE}:{joiner.ports['peer']}")
            joiner.program = joiner.program.having(HOLDFAST_CLUSTER_SECRET=password)
            joiner.start()
            member.await_log(REFUSAL)
            wait_until("the doctor's advice", lambda: doctor_says(cluster, ADVICE))
            wait_until("the joiner's status", joiner.status)
            assert joiner.status()["applied_index"] == 0


@isolated
def test_NodeListensEverywhereWithOnlyAPassword_AdmitsAJoinerOnLoopback(network, holdfast):
    cluster = Cluster(holdfast, 1, password=PASSWORD)
    port = cluster[1].ports["peer"]
    cluster[1].options += [f"--peer-listen=0.0.0.0:{port}", f"--advertise-peer={HOST}:{port}"]
    with cluster:
        assert cluster[1].ask("SET", "key", "value") == "OK"
        joiner = cluster.add()
        joiner.start()
        wait_until("the joiner has the data", lambda: joiner.ask("GET", "key") == "value")


@isolated
def test_ShardHasOnlyThePassword_RefusesTheOtherShardAndSaysWhatToSet(network, holdfast):
    store = Store(with_secret(holdfast, PASSWORD), (1, 1), password=PASSWORD)
    for shard in store:
        leave_loopback(shard)
    with store:
        store.join("--no-rebalance")
        node = store[1][1]
        restart(node, with_secret(holdfast, None))
        node.await_log(f"of a peer: {REFUSAL}")
        node.await_log(f"{REFUSAL}; trying again")
        wait_until("the doctor's advice", lambda: doctor_says(store[1], ADVICE))
