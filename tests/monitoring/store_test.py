"""Tests that all tools report the same health for a sharded store, whichever node they ask."""

import json
import re

import pytest

from harness import HOST, Store, free_port, free_ports, wait_until
from harness.marks import shapeless
from monitoring.watching import Browser, await_readyz, get, metrics, url

pytestmark = shapeless("the shards differ from each other")


@pytest.fixture
def new_store(holdfast, cleanup):
    return lambda *sizes: cleanup.enter_context(Store(holdfast, sizes, listeners=["http"]))


def status(node):
    code, body = get(node, "/status")
    return json.loads(body) if code == 200 else {"summary": body, "problems": []}


def diagnosis(store, *nodes):
    return json.loads(store[1].tool_at(*nodes).run("doctor", "--json").stdout)


def checks(verdict):
    """Returns (check, shard) for each problem. Disk problems are ignored, because a busy test machine may have them."""
    return {(one["check"], one["shard"]) for one in verdict["problems"] if not one["check"].startswith("disk_")}


def restart(node, *options):
    node.kill()
    node.options += options
    node.start()


def test_ShardWeakensAndFails_AllToolsSaySoAtAnyNode(new_store):
    store = new_store(3, 3).join()
    entry, all_nodes = store[1][1], store[1].tool_at(*store.nodes)
    assert re.findall(r"shard (\d): 3 of 3", all_nodes.must("wait")) == ["1", "2"]
    wait_until("no problem", lambda: not checks(diagnosis(store, *store.nodes)))

    leader, first, second = store[2].leader_first()
    first.kill()
    weak = "All 2 shards serve, but shard 2 can't lose a node."
    for ask in (lambda: status(entry), lambda: status(leader), lambda: diagnosis(store, *store.nodes)):
        wait_until("the verdict", lambda: ((seen := ask())["summary"], checks(seen)) == (weak, {("node_down", 2)}))
    assert weak in store.tool.must("status")
    assert weak in str(entry.ask("RAFT", "HEALTH"))
    seen = metrics(entry)
    assert seen['holdfast_shard_problems{of="2",check="node_down",severity="critical"}'] == 1
    assert (seen["holdfast_store_spare_voters"], seen['holdfast_problems{check="node_down"}']) == (0, 0)
    for dead in (first.address, f"localhost:{first.port}"):
        done = store.tool.run("wait", "--timeout=1", f"--endpoints={entry.address},{dead}")
        assert (done.returncode, done.stdout) == (1, "") and "shard 2: " in done.stderr
    store.tool.must("wait")

    second.kill()
    for node in (entry, leader):
        wait_until("the outage", lambda: "shard 2 is down, and 8192 slots" in status(node)["summary"])
    assert [one["state"] == "down" for one in diagnosis(store, leader)["shards"]] == [False, True]
    assert store.tool.run("status", "--json").returncode == 1
    assert get(entry, "/readyz")[0] == 200


def test_ShardIsAddedAndDies_PageShowsTheWholeStore(new_store):
    store = new_store(1, 1)
    await_readyz(store[1])
    store.join()
    store[1][1].connect().must_all(
        [["SET", store.key_of(1), 1], ["SET", store.key_of(2), 1], ["SELECT", 1], ["SET", "k", 1]])
    with Browser() as page:
        page.open(url(store[2][1]))
        page.wait_for("#observer", "3 keys")
        page.open(url(store[1][1]))
        page.wait_for("#events", "Slots have moved: shard 1 has 8192, shard 2 has 8192.")
        assert page.value("document.querySelectorAll('#slots .down').length") == 0
        store[2].kill()
        page.wait_for("#events", "Shard 2 is down.")
        page.wait_for("#observer", "in 1 of 2 shards")
        page.wait_for("#slots li:has(.down)", "Shard 2 down")
        assert "2 keys" in page.text("#observer") and page.errors() == []


def test_SettingsWereCopiedOrForgotten_ShardsAreCompared(new_store):
    store = new_store(1, 1).join()
    restart(store[1][1], "--memory-limit=auto")
    restart(store[2][1], "--memory-limit=auto", "--databases=4",
            f"--advertise-shard={HOST}:{store[1][1].ports['shard']}")
    expected = {("settings", None), ("address", None), ("shared_machine", None)}
    for node in store.nodes:
        wait_until("the page", lambda: checks(status(node)) == expected)
        assert checks(diagnosis(store, node)) >= expected


def test_AdvertisedAddressDoesNotWorkHere_DoctorDoesNotCallTheShardDown(new_store):
    store = new_store(1, 1).join()
    restart(store[2][1], f"--advertise={HOST}:{free_port()}")
    for nodes in (store.nodes, store[1]):
        wait_until("a warning", lambda: checks(diagnosis(store, *nodes)) == {("no_answer", 2)})
        # Poll until only warnings remain (exit code 3). The restarted shard 2 counts as down until it has reported to
        # shard 1 again.
        wait_until("nothing worse", lambda: store[1].tool_at(*nodes).run("doctor").returncode == 3)


def test_ShardIsAddedAndRemoved_LoadBalancersUseItOnlyMeanwhile(new_store):
    store = new_store(1, 1)
    node = store[2][1]
    wait_until("it is ready to be added", lambda: get(node, "/readyz")[0] == 200)
    assert "[-]store failed" in get(node, "/servez")[1]
    store.join()
    wait_until("it serves", lambda: get(node, "/servez")[0] == 200)
    store.tool.must("shard", "remove", 2)
    wait_until("it has left", lambda: get(node, "/servez")[0] == 503)


def test_Snapshot_TakesAndNamesShards(new_store):
    store = new_store(1, 1).join()
    done = store.tool.run("snapshot", "--shard=2")
    assert done.returncode == 0 and "this concerns shard 2" in done.stderr
    assert [int(node.status()["snapshot_index"]) > 0 for node in store.nodes] == [False, True]
    both = store[1].tool_at(*store.nodes)
    assert re.findall(r"shard (\d): node 1: has a snapshot", both.must("snapshot")) == ["1", "2"]
    store[2].kill()
    assert both.run("snapshot").returncode == 1


def test_Instance_LeadsToolsToThatNode(holdfast, tmp_path, cleanup):
    client, peer, shard = free_ports(3)
    file = tmp_path / "holdfast.toml"
    file.write_text(f'data = "{tmp_path}/data"\nlisten = "{HOST}:{client - 10}"\n'
                    f'peer-listen = "{HOST}:{peer - 10}"\nshard-listen = "{HOST}:{shard - 10}"\n')
    instance = ("--config", file, "--instance=2")
    cleanup.enter_context(holdfast.start("server", *instance))
    assert f"{HOST}:{peer}" in holdfast.must("member", "list", *instance, "--timeout=60")
    assert holdfast.run("member", "list", *instance, f"--endpoints={HOST}:{client}").returncode == 2
    assert "above 65535" in holdfast.run("server", *instance, f"--listen={HOST}:65530").stderr
