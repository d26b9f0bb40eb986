"""Tests redis-py as a plain client of any node, and as a cluster client."""

import itertools
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import redis
import redis.cluster

from clients.steps import await_waiting, cluster_port, needs_other_nodes, open_session, refused, three_nodes
from harness import HOST, repeating, wait_until


def cluster_client(shape):
    return redis.cluster.RedisCluster(
        startup_nodes=[redis.cluster.ClusterNode(HOST, node.port) for node in shape.nodes],
        cluster_error_retry_attempts=10, decode_responses=True,
    )


class OneNode:
    def test_every_node_serves_reads_and_writes(self, shape):
        clients = [node.redis(decode_responses=False) for node in shape.nodes]
        for number, client in enumerate(clients):
            assert client.set(f"py:{number}", b"\x00\xff\r\n")
            for reader in clients:
                assert reader.get(f"py:{number}") == b"\x00\xff\r\n"

    def test_the_commands_of_the_store(self, shape):
        client = shape.redis()
        client.flushall()
        assert client.append("a", "xy") == 2
        assert client.strlen("a") == 2
        assert client.incr("{a}n") == 1
        assert client.incrby("{a}n", 9) == 10
        assert client.decr("{a}n") == 9
        assert client.decrby("{a}n", 4) == 5
        assert client.mset({"{m}1": "1", "{m}2": "2"})
        shape.await_move()
        assert client.mget("{m}1", "{m}none", "{m}2") == ["1", None, "2"]
        assert client.exists("a", "{a}n", "{a}none") == 2
        assert client.dbsize() == 4
        assert client.delete("a", "{a}none") == 1
        client.set("a", "text")
        with refused("not an integer"):
            client.incr("a")

    def test_locks_and_scripts(self, shape):
        leader = shape.cluster.leader().redis()
        lock = shape.redis().lock("py:lock", timeout=600)
        assert lock.acquire(blocking=False)
        assert lock.extend(30)
        shape.await_move()
        assert not leader.lock("py:lock").acquire(blocking=False)
        lock.release()
        sha = leader.script_load("return {KEYS[1], ARGV[1]}")
        for node in shape.nodes:
            assert node.redis().evalsha(sha, 1, "k", "a") == ["k", "a"]

    def test_pipeline_keeps_order(self, shape):
        pipeline = shape.redis().pipeline(transaction=False)
        for i in range(500):
            pipeline.set("pipe", str(i))
            pipeline.get("pipe")
            pipeline.ping()
        assert pipeline.execute() == [reply for i in range(500) for reply in (True, str(i), True)]

    def test_info_and_client_commands(self, shape):
        client = shape.redis(client_name="tester")
        info = client.info()
        assert info["cluster_enabled"] == 1
        assert info["loading"] == 0
        assert info["used_memory"] > 0
        assert info["used_memory_peak"] >= info["used_memory_rss"]
        assert client.client_getname() == "tester"
        assert "tester" in [entry["name"] for entry in client.client_list()]
        assert client.config_get("maxmemory")

    def test_once_is_executed_once(self, shape):
        client = shape.redis()
        once = ("ONCE", open_session(shape), 1, "APPEND", "once", "x")
        first = client.execute_command(*once)
        shape.await_move()
        for node in shape.nodes:
            assert node.redis().execute_command(*once) == first
        assert client.get("once") == "x"


class Messages:
    def subscribe(self, node, pattern):
        subscriber = node.redis().pubsub()
        subscriber.psubscribe(pattern)
        assert subscriber.get_message(timeout=60)["type"] == "psubscribe"
        return subscriber

    def test_a_message_reaches_the_subscribers_of_all_nodes(self, shape):
        subscribers = [self.subscribe(node, "news*") for node in shape.nodes]
        for cluster in shape.clusters:  # there is one order for each publishing shard
            shape.await_move()
            for node in cluster:
                assert node.redis().publish("news:1", f"from {node}") >= 1
            for subscriber in subscribers:
                got = [subscriber.get_message(timeout=60)["data"] for _ in cluster]
                assert got == [f"from {node}" for node in cluster]

    def test_keyspace_notifications_are_on_at_all_nodes(self, shape):
        shape.cluster.leader().redis().config_set("notify-keyspace-events", "Egx")
        subscribers = [self.subscribe(node, "__keyevent@0__:*") for node in shape.nodes]
        shape.await_move()
        with shape.at_rest():  # events from two shards have no order
            shape.redis().set("event", 1, px=20)
            for subscriber in subscribers:
                got = [subscriber.get_message(timeout=60)["channel"] for _ in range(2)]
                assert got == ["__keyevent@0__:expire", "__keyevent@0__:expired"]


class Waiting:
    def test_all_commands_that_wait_get_what_another_client_adds(self, shape):
        for node, (wait, add) in zip(itertools.cycle(three_nodes(shape)), (
            (lambda c: c.brpop("w0", 60), lambda c: c.rpush("w0", "a")),
            (lambda c: c.blmove("w1", "{w1}moved", 60), lambda c: c.rpush("w1", "a")),
            (lambda c: c.bzpopmin("w2", 60), lambda c: c.zadd("w2", {"a": 1})),
            (lambda c: c.xread({"w3": "$"}, block=60000), lambda c: c.xadd("w3", {"f": "a"})),
        )):
            with ThreadPoolExecutor() as pool:
                got = pool.submit(wait, node.redis())
                await_waiting(shape)
                shape.await_move()
                add(shape.cluster.leader().redis())
                assert "a" in str(got.result())


class Users:
    def test_are_the_same_at_all_nodes_at_once(self, shape):
        for number, admin in zip(range(12), itertools.cycle(shape.nodes)):
            name = f"user{number}"
            assert admin.ask("ACL", "SETUSER", name, "on", ">secret", "~a*", "+get") == "OK"
            clients = [node.redis(username=name, password="secret") for node in shape.nodes]
            for client in clients:
                assert client.get("a user's key") is None
                with pytest.raises(redis.exceptions.NoPermissionError):
                    client.get("key")
            assert admin.ask("ACL", "DELUSER", name) == 1
            for client in clients:
                with pytest.raises(redis.exceptions.RedisError):
                    client.get("a user's key")


class ClusterClient:
    def test_finds_the_nodes_and_works(self, shape):
        with shape.at_rest():
            wait_until("the replicas", lambda: len(cluster_client(shape).get_replicas()) == len(shape.cluster) - 1)
            client = cluster_client(shape)
            assert [node.port for node in client.get_primaries()] == [cluster_port(shape.cluster.leader())]
        for i in range(100):
            client.set(f"c{i}", i)
        shape.await_move()
        assert [client.get(f"c{i}") for i in range(100)] == [str(i) for i in range(100)]

    @needs_other_nodes
    def test_follows_the_leader_when_it_moves(self, shape):
        client = cluster_client(shape)
        client.set("before", 1)
        old = shape.cluster.leader()
        assert old.ask("RAFT", "TRANSFER") == "OK"
        wait_until("another leader", lambda: shape.cluster.leader() is not old)
        client.set("after", 2)
        assert client.get("before") == "1"


class Shutdown:
    def test_stops_the_node_cleanly(self, shape):
        shape.redis().shutdown()
        assert shape.entry.wait() == 0
        shape.start()


class Failover:
    def keeps_writes(self, shape, connect, killed, goes_on):
        """Writes while a node is killed and restarted. No acknowledged write may be lost.

        If `goes_on`, the client must be able to write while the node is down.
        """
        acknowledged, numbers, client = [], itertools.count(), connect()

        def write():
            nonlocal client
            i = next(numbers)
            try:
                if client.set(f"key:{i}", i):
                    acknowledged.append(i)
            except redis.ConnectionError:
                time.sleep(0.005)
            except redis.ResponseError as error:
                assert shape.has_shards and str(error).startswith("UNKNOWN ")  # it was forwarded to that node
            except redis.exceptions.RedisClusterException:
                # redis-py 4.3 has a bug: it fails to copy its own settings when it looks for
                # other nodes.
                client = connect()

        def more(what, count):
            enough = len(acknowledged) + count
            wait_until(what, lambda: len(acknowledged) >= enough)

        with repeating(write):
            more("first writes", 100)
            killed.kill()
            if goes_on:
                more("writes after the kill", 100)
            killed.start()
            more("writes after the start", 100)
        shape.start()
        reader = connect()
        for i in acknowledged:
            assert reader.get(f"key:{i}") == str(i)
        assert killed.ask("GET", f"key:{acknowledged[-1]}") == str(acknowledged[-1])

    @needs_other_nodes
    def test_killed_leader_costs_no_write_through_a_follower(self, shape):
        self.keeps_writes(shape, shape.redis, shape.cluster.leader(), goes_on=True)

    def test_client_of_a_killed_leader_connects_again(self, shape):
        leader = shape.cluster.leader()
        self.keeps_writes(shape, leader.redis, leader, goes_on=False)

    @needs_other_nodes
    def test_client_of_a_killed_follower_connects_again(self, shape):
        self.keeps_writes(shape, shape.redis, shape.entry, goes_on=False)

    @needs_other_nodes
    def test_cluster_client_goes_on_without_a_killed_leader(self, shape):
        self.keeps_writes(shape, lambda: cluster_client(shape), shape.cluster.leader(), goes_on=True)
