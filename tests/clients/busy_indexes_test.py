"""Tests that nothing leaves an index far behind the keys, so that searches would wait for long."""

import json
import random

import pytest

from harness import Cluster, Store, wait_until
from harness.marks import not_in, shapeless
from harness.waiting import repeating
from monitoring.watching import get, metrics

CREATE = "FT.CREATE chats ON JSON PREFIX 1 chat: SCHEMA $[*] AS text TEXT"
COUNT = 48
# A fifth of a second suffices for about five of these conversations.
CONVERSATION = json.dumps([" ".join(f"w{random.Random(n).randrange(3000)}x{k}" for k in range(50)) for n in range(200)])
BACKLOG_MAX = 16
APPEND = "return redis.call('JSON.ARRAPPEND', 'chat:{a}' .. ARGV[1], '$', '\"thanks\"')"


def backlog(node):
    fields = node.connect().info("search").get("index0", "backlog=0")
    return int(dict(pair.split("=") for pair in fields.split(","))["backlog"])


def write_all(client, prefix):
    client.must_all([("JSON.SET", f"{prefix}:{{a}}{n}", "$", CONVERSATION) for n in range(COUNT)])


def count(client, query):
    return client.must("FT.SEARCH", "chats", query, "LIMIT", 0, 0)[0]


@pytest.mark.parametrize("way", ["edit", "script", "rename"])
@not_in("moving", reason="a move adds to the backlog")
def test_ShortCommandsOnLongDocuments_AreSlowed(shape, way):
    client = shape.connect()
    client.must_all([CREATE, "FT.INFO chats"])
    write_all(client, "draft" if way == "rename" else "chat")
    count(client, "*")
    client.must_all([{"edit": ("JSON.ARRAPPEND", f"chat:{{a}}{n}", "$", '"thanks"'),
                      "script": ("EVAL", APPEND, 1, "{a}", n),
                      "rename": ("RENAME", f"draft:{{a}}{n}", f"chat:{{a}}{n}")}[way] for n in range(COUNT)])
    # Only the node that submits the writes paces them, and the others may be slower.
    assert max(min(map(backlog, cluster)) for cluster in shape.clusters) <= BACKLOG_MAX
    assert count(client, "*" if way == "rename" else "thanks") == COUNT


@shapeless("it moves the slots itself")
def test_MoveOfLongDocuments_IsSlowed(holdfast):
    with Store(holdfast) as store:
        store[1][1].await_answer("DBSIZE")
        store.join()
        store.move("0-16383", 1)
        client, seen = store[1][1].connect(), []
        client.must(*CREATE.split())
        write_all(client, "chat")
        with repeating(lambda: seen.append(backlog(store[2][1]))):
            store.move("0-16383", 2)
        assert max(seen) <= BACKLOG_MAX
        assert count(client, "*") == COUNT


@shapeless("it pauses a node of its own")
def test_FollowerReturns_IsReadyOnlyWithAShortBacklog(holdfast):
    with Cluster(holdfast, 3, listeners=["http"]) as cluster:
        leader = cluster.leader()
        late = next(node for node in cluster if node is not leader)
        leader.connect().must(*CREATE.split())
        assert count(late.connect(), "*") == 0
        late.suspend()
        write_all(leader.connect(), "chat")
        leader.connect().must("SET", "clock", 1, "PX", 500)
        wait_until("the writes are old", lambda: leader.ask("EXISTS", "clock") == 0)
        late.resume()
        late.await_answer("DBSIZE")
        wait_until("it is ready", lambda: get(late, "/readyz")[0] == 200)
        assert backlog(late) <= BACKLOG_MAX
        labels = '{db="0",index="chats"}'
        wait_until("the metric", lambda: metrics(late).get("holdfast_index_backlog_keys" + labels) == 0)
