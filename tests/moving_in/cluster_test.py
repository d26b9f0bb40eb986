"""Tests that `holdfast import` finds the masters of a Redis Cluster, and notices when they change."""

import subprocess

import pytest

from harness import HOST, Proxy, free_port, wait_until
from harness.marks import shapeless
from moving_in.redis_cluster import slot_of
from moving_in.servers import Sentinel
from moving_in.target import switch_over

pytestmark = shapeless("the tool finds the servers of its source in the same way for any store")


@pytest.fixture
def target(one_node):
    return one_node


def announce(source, ports):
    """Makes each master announce its port from `ports`, and waits until every master lists all the new ports."""
    for master, port in zip(source.masters, ports):
        master.client.must("CONFIG", "SET", "cluster-announce-port", port)
    for master in source.masters:
        wait_until("the new ports are known",
                   lambda: [row[2][1] for row in sorted(master.client.do("CLUSTER", "SLOTS"))] == ports)


class Changes:
    def test_OnlyMasterFailsOver_ItsReplicaIsFollowedAndFenced(self, target, new_source):
        source = new_source(1)
        master = source.masters[0].client
        master.must("SET", "a", 1)
        wait_until("the replica is listed", lambda: len(master.do("CLUSTER", "SLOTS")[0]) == 4)
        with target.start("import", source.url, "--follow") as follower:
            follower.await_log("following at offset")
            source.fail_over()
            source.replica.client.must("SET", "b", 2)
            target.await_value("b", b"2")
            switch_over(target.shape.tool, source.replica)
            follower.finish()
        assert "NOREPLICAS" in source.replica.client.do("SET", "b", 3)

    @pytest.mark.parametrize("masters", [1, 2])
    def test_SlotIsOnItsWayToANewMaster_NothingClaimsAllKeys(self, target, new_source, masters):
        source = new_source(masters, replicates=False)
        giver, taker = source.masters[0].client, source.replica.client
        [key] = source.keys_of(0)
        giver.must("SET", key, 1)
        with target.start("import", source.url, "--follow") as follower:
            follower.await_log("lag")
            taker.must("CLUSTER", "SETSLOT", slot_of(key), "IMPORTING", giver.do("CLUSTER", "MYID"))
            migrating = ("CLUSTER", "SETSLOT", slot_of(key), "MIGRATING", taker.do("CLUSTER", "MYID"))
            wait_until("the new master is known", lambda: giver.do(*migrating) == b"OK")
            giver.must("MIGRATE", HOST, source.replica.port, key, 0, 60000)
            assert "is moving slot" in follower.finish(1)
        assert "was not asked" in target.run("import", "--end")
        for words in (["compare"], ["import", "--all-masters"]):
            assert "is moving slot" in target.run(*words, source.url, code=1)
        assert "only a part" in target.run("import", source.url, "--only-missing")


class Routes:
    def test_OtherPortsAreAnnounced_TheMapLeadsThereButNeverToAWrongNode(self, target, client, new_source):
        source = new_source(2, replicates=False)
        first, second = source.masters
        source.fill(5)
        announce(source, ports := [free_port(), free_port()])
        words = ("import", source.url, "--all-masters")
        option = f"--source-address-map={HOST}:{ports[1]}="
        assert "--source-address-map" in target.run(*words, code=1)
        assert "another node" in target.run(*words, option + first.address, code=1)
        assert "HOST=HOST" in target.run(*words, option + HOST, code=2)
        assert client.do("DBSIZE") == 0
        target.run(*words, option + second.address, "--follow", "--switch-over")
        assert "10 keys compared" in target.run("compare", source.url, option + second.address)
        announce(source, [first.port, first.port])
        assert "another node" in target.run("compare", source.url, code=1)

    def test_MasterOfASentinel_IsReachedByTheMap(self, target, source):
        source.client.must("SET", "a", 1)
        with Sentinel(source.program, shop=source) as sentinel, Proxy(source.port, b"PSYNC") as tunnel:
            target.run("import", sentinel.url, f"--source-address-map={source.address}={tunnel.address}")
            assert tunnel.has_come.is_set()
        assert target.values("a") == [b"1"]

    def test_CertificateIsForAName_ThatOfTheUrlOrOfTheOptionCounts(self, target, client, new_source, tmp_path):
        key, certificate = tmp_path / "key", tmp_path / "certificate"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", "/CN=source", "-addext", "subjectAltName=DNS:localhost", "-keyout", key,
                        "-out", certificate], check=True, capture_output=True)
        source = new_source(2, replicates=False)
        source.fill(5)
        for master, port in zip(source.masters, ports := [free_port(), free_port()]):
            if master.client.do("CONFIG", "SET", "tls-cert-file", certificate, "tls-key-file", key,
                                "tls-auth-clients", "no", "tls-port", port) != b"OK":
                pytest.skip("this server can't turn TLS on")
        announce(source, ports)
        trust = f"--source-tls-ca-cert-file={certificate}"
        target.run("import", f"rediss://localhost:{ports[0]}", "--all-masters", trust)
        assert client.do("DBSIZE") == 10
        compare = ("compare", f"rediss://{HOST}:{ports[0]}", trust)
        assert "--source-tls-name" in target.run(*compare, code=1)
        assert "not valid for other" in target.run(*compare, "--source-tls-name=other", code=1)
        assert "10 keys compared" in target.run(*compare, "--source-tls-name=localhost")
