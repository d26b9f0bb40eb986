"""Tests that clients can reach a sharded store over TLS and through a sentinel port."""

import os

import redis
from redis.sentinel import Sentinel

from harness import HOST, wait_until
from harness.marks import shapeless
from shards.reaching import contents, direct, plain, routing

pytestmark = shapeless("the tests add the shards themselves, each with a share of the slots")

DATA = {f"key{n}": str(n) for n in range(200)}


def write_all(client):
    """Writes all keys of DATA, and tells whether that succeeded. A write may fail while a leader is being replaced."""
    try:
        return all(client.set(key, value) for key, value in DATA.items())
    except redis.RedisError:
        return False


class WaysIn:
    def test_Tls_CarriesToolsMovesAndBothKindsOfClients(self, new_store, holdfast, tmp_path):
        # No cluster secret is set, so the nodes authenticate each other only by their certificates.
        certs = tmp_path
        holdfast.must("certs", certs)
        store = new_store(2, nodes=3, certs=certs)
        tls = {"ssl": True, "ssl_ca_certs": f"{certs}/ca.crt", "ssl_certfile": f"{certs}/client.crt",
               "ssl_keyfile": f"{certs}/client.key"}
        wait_until("all keys are written", lambda: write_all(plain(store[1], **tls)))
        store.tool.must("shard", "add", store[2].endpoints, f"--tls-ca-cert-file={certs}/ca.crt",
                        f"--tls-cert-file={certs}/client.crt", f"--tls-key-file={certs}/client.key")
        assert direct(store[2], **tls).dbsize() > 0
        for client in (plain(store[2], **tls), routing(store, **tls)):
            assert {key: client.get(key) for key in DATA} == DATA

    def test_SentinelsClient_ReachesAllKeysAlsoAfterAFailover(self, new_store):
        store = new_store(2, nodes=3, listeners=["sentinel"]).join()
        sentinel = Sentinel([(HOST, node.ports["sentinel"]) for node in store[1]], socket_timeout=10)
        client = sentinel.master_for("mymaster", decode_responses=True)
        wait_until("all keys are written", lambda: write_all(client))
        store[1].leader().kill()
        wait_until("all keys are written again", lambda: write_all(client))
        assert (client.dbsize(), contents(store)) == (len(DATA), DATA)

    def test_HandshakesWithNodes_DoNotYieldToOtherWork(self, new_store, tmp_path):
        secret = tmp_path / "secret"
        secret.write_text(os.urandom(32).hex())
        store = new_store(2, options=[f"--cluster-secret-file={secret}"]).join()
        threads = os.listdir(f"/proc/{store[2][1].popen.pid}/task")
        assert {os.getpriority(os.PRIO_PROCESS, int(thread)) for thread in threads} == {os.nice(0)}
