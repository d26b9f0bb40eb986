"""Tests that clients of different nodes see each other, as on one server."""

from clients import nodejs
from clients.steps import needs_other_nodes, subscribe
from harness import HOST, wait_until
from harness.marks import started_with

PUBLISH = "return redis.call('publish', ARGV[1], 'x')"


def expect_everywhere(shape, reply, *words):
    for node in shape.nodes:
        if node.is_running():
            wait_until(f"{reply} for {words} at {node}", lambda: node.ask(*words) == reply)


@needs_other_nodes
def test_subscribers_are_counted_everywhere_until_their_node_dies(shape):
    for node in shape.cluster:
        subscribe(node, "SUBSCRIBE", "news")
    subscribe(shape.cluster[1], "PSUBSCRIBE", "ne*")
    expect_everywhere(shape, ["news", 3], "PUBSUB", "NUMSUB", "news")
    expect_everywhere(shape, 4, "PUBLISH", "news", "x")
    expect_everywhere(shape, 4, "EVAL", PUBLISH, 0, "news")
    expect_everywhere(shape, 1, "EVAL", "return redis.call('pubsub', 'numpat')", 0)
    cluster_client = shape.cluster[2].connect(port=shape.cluster[2].ports.get("shard", shape.cluster[2].port))
    assert cluster_client.must_all(["CLUSTER SLOTS", "PUBSUB NUMSUB news"])[1] == ["news", 1]
    shape.cluster[1].kill()
    expect_everywhere(shape, 2, "EVAL", PUBLISH, 0, "news")


def test_ioredis_in_cluster_mode_adds_up_the_nodes_to_the_right_number(shape):
    for node in shape.cluster:
        subscribe(node, "SUBSCRIBE", "sum")
    expect_everywhere(shape, ["sum", len(shape.cluster)], "PUBSUB", "NUMSUB", "sum")
    script = ('const { Cluster } = await import("ioredis");'
              f'const cluster = new Cluster([{{ host: "{HOST}", port: {shape.entry.port} }}]);'
              'await cluster.get("k");'
              'const counts = await Promise.all(cluster.nodes().map((node) => node.pubsub("NUMSUB", "sum")));'
              'console.log(counts.reduce((sum, [, count]) => sum + count, 0)); process.exit(0);')
    # Pause slot moves. ioredis asks only the nodes that have slots, so a move would change the sum.
    with shape.at_rest():
        wait_until("the sum", lambda: int(nodejs.evaluate(script)) == len(shape.cluster))


@needs_other_nodes
def test_named_clients_are_listed_and_killed_from_another_node(shape):
    first, second, _ = shape.cluster
    assert shape.ask("ACL", "SETUSER", "ann", "on", ">secret", "+@all") == "OK"
    for node in shape.cluster:
        node.connect(username="ann", password="secret").must("CLIENT", "SETNAME", f"w{node.id}")
    operator = first.redis()

    def listed():
        return {line["name"]: line["id"] for line in operator.client_list() if line["user"] == "ann"}

    wait_until("all names", lambda: len(set(listed().values())) == 3)
    assert first.ask("CLIENT", "KILL", "ID", listed()["w2"]) == 1
    wait_until("one name less", lambda: set(listed()) == {"w1", "w3"})
    assert second.ask("CLIENT", "KILL", "USER", "ann") == 2
    wait_until("no names", lambda: not listed())


@needs_other_nodes
@started_with(steady=False)
def test_frozen_node_has_no_lag_of_zero_and_wait_says_so(shape):
    shape.cluster.tool.must("wait", "--all")
    leader, follower, _ = shape.cluster.leader_first()
    follower.suspend()
    tool = shape.cluster.tool_at(leader)

    def lag_when_down():
        rows = [line.split() for line in tool.run("member", "list").stdout.splitlines()]
        return [row[-2] for row in rows if row[0] == str(follower.id) and row[-1] == "no"]

    assert wait_until("the node to be down", lag_when_down) != ["0"]
    waited = tool.run("wait", "--timeout", "0.2")
    assert waited.returncode == 1 and "not ready in time" in waited.stderr
