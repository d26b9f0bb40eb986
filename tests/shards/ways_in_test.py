"""A store with shards is reached as one cluster is: over TLS, and through a sentinel."""

import os
import tempfile
import unittest

import redis
from redis.sentinel import Sentinel

from cluster import HOST, free_ports, wait_until
from store import Shard, Store, run, succeeded

DATA = {f"key{n}": str(n) for n in range(200)}


def write_all(client):
    """Returns False after an error, such as UNKNOWN while a leader is replaced."""
    try:
        return all(client.set(key, value) for key, value in DATA.items())
    except redis.RedisError:
        return False


class CertifiedShard(Shard):
    """Its nodes have no secret, so peers are known by their certificates alone."""

    def __init__(self, number, certs):
        super().__init__(number, 3, ("--allow-plaintext", f"--tls-ca-cert-file={certs}/ca.crt"))
        self.certs = certs

    def start(self, node, *options):
        super().start(node, f"--tls-cert-file={self.certs}/node-{node}.crt",
                      f"--tls-key-file={self.certs}/node-{node}.key", *options)


class WatchedShard(Shard):
    def __init__(self, number):
        super().__init__(number, 3)
        self.sentinels = dict(zip(self.ports, free_ports(3)))

    def start(self, node, *options):
        super().start(node, f"--sentinel-listen={HOST}:{self.sentinels[node]}", *options)


class WaysIn(unittest.TestCase):
    def test_Tls_CarriesToolsMovesAndBothKindsOfClients(self):
        certs = self.enterContext(tempfile.TemporaryDirectory())
        succeeded(run("certs", certs))
        store = Store(0)
        store.shards = {number: CertifiedShard(number, certs) for number in (1, 2)}
        self.enterContext(store)
        tls = {"ssl": True, "ssl_ca_certs": f"{certs}/ca.crt", "ssl_certfile": f"{certs}/client.crt",
               "ssl_keyfile": f"{certs}/client.key"}
        wait_until("all keys are written", lambda: write_all(store[1].plain(**tls)))
        store.must("shard", "add", store[2].address(), f"--tls-ca-cert-file={certs}/ca.crt",
                   f"--tls-cert-file={certs}/client.crt", f"--tls-key-file={certs}/client.key")
        self.assertGreater(store[2].direct(**tls).dbsize(), 0)
        for client in (store[2].plain(**tls), store.client(**tls)):
            self.assertEqual({key: client.get(key) for key in DATA}, DATA)

    def test_SentinelsClient_ReachesAllKeysAlsoAfterAFailover(self):
        store = Store(0)
        store.shards = {number: WatchedShard(number) for number in (1, 2)}
        self.enterContext(store).join()
        sentinel = Sentinel([(HOST, port) for port in store[1].sentinels.values()], socket_timeout=10)
        client = sentinel.master_for("mymaster", decode_responses=True)
        wait_until("all keys are written", lambda: write_all(client))
        store[1].kill(store[1].leader())
        wait_until("all keys are written again", lambda: write_all(client))
        self.assertEqual((client.dbsize(), store.contents()), (len(DATA), DATA))

    def test_HandshakesWithNodes_DoNotYieldToOtherWork(self):
        secret = self.enterContext(tempfile.NamedTemporaryFile(buffering=0))
        secret.write(os.urandom(32).hex().encode())
        store = self.enterContext(Store(2, options=[f"--cluster-secret-file={secret.name}"])).join()
        threads = os.listdir(f"/proc/{store[2].processes[1].pid}/task")
        self.assertEqual({os.getpriority(os.PRIO_PROCESS, int(thread)) for thread in threads}, {os.nice(0)})
