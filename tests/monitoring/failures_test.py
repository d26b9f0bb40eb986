"""Checks what Prometheus, the status page and `holdfast doctor` report when nodes fail."""

import json
import re
import subprocess

import pytest

from harness import HOST, ROOT, free_port, wait_until
from harness.marks import not_in, shapeless, started_with
from monitoring.doctor import await_doctor, await_problem, bystander, doctor, keeper, needs_peers, problems
from monitoring.watching import ALERTS, Browser, Prometheus, await_readyz, get, url

pytestmark = started_with(listeners=["http"])

MARKUP = "<img/src=x/onerror=document.title='broken'>"


@shapeless("it needs no server")
class Files:
    @pytest.mark.long
    def test_EachAlert_FiresInATestAndHasAParagraph(self):
        tests = ROOT / "tests/monitoring/alerts_test.yml"
        done = subprocess.run(["promtool", "test", "rules", tests], capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr
        alerts = set(re.findall(r"alert: (\w+)", ALERTS.read_text()))
        assert set(re.findall(r"- alertname: (\w+)", tests.read_text())) == alerts
        assert set(re.findall(r"(?m)^\*\*(Holdfast\w+)", (ROOT / "docs/monitoring.md").read_text())) == alerts


class Failures:
    @pytest.mark.long
    @needs_peers
    @started_with(steady=False)
    def test_NodeAndThenMajorityLost_PrometheusAndDoctorNameBoth(self, shape, tmp_path, cleanup):
        prometheus = cleanup.enter_context(Prometheus(shape.nodes, tmp_path, patience=False))
        witness = keeper(shape)
        frozen, killed = (node for node in shape.cluster if node is not witness)
        wait_until("three scrapes", lambda: len(prometheus.query("holdfast_spare_voters == 1")) == 3)
        self.check_queries(shape, prometheus)
        wait_until("no alert", lambda: not prometheus.query('ALERTS{severity="critical"}'))

        killed.kill()
        summary = f"Node {killed.id} of holdfast{', shard 3,' if shape.has_shards else ''} is down."
        wait_until("the alert", lambda: prometheus.firing("HoldfastNodeDown") == [summary])
        assert await_problem(shape, "node_down", killed.address, at=witness)["node"] == killed.id
        assert doctor(shape).returncode == 1
        await_readyz([witness, frozen])

        frozen.suspend()
        alerts = ["HoldfastNoMajority", "HoldfastNodeFrozen", *(["HoldfastShardDown"] if shape.has_shards else [])]
        wait_until("the alerts", lambda: all(map(prometheus.firing, alerts)))
        wait_until("the doctor", lambda: {("no_majority", None), ("node_frozen", frozen.id)} <= {
            (problem["check"], problem["node"]) for problem in problems(shape, at=witness)})
        code, body = get(witness, "/readyz")
        assert (code, "[-]majority failed" in body) == (503, True)
        assert get(witness, "/livez")[0] == 200

        frozen.resume()
        killed.start()
        wait_until("no alert", lambda: not prometheus.query('ALERTS{severity="critical"}'))
        await_doctor(shape, "survives the loss of one node")

    def check_queries(self, shape, prometheus):
        """Checks that the dashboard's queries are valid, and that all metrics in the queries and alerts exist."""
        panels = json.loads((ROOT / "packaging/monitoring/dashboard.json").read_text())["panels"]
        queries = [target["expr"] for panel in panels for target in panel["targets"]]
        for query in queries:
            prometheus.query(query.replace("$job", "holdfast").replace("$__rate_interval", "1m"))
        used = set(re.findall(r"\b(?:holdfast|process)_\w+", " ".join(queries) + ALERTS.read_text()))
        offered = set(re.findall(r"\w+", get(shape.entry, "/metrics")[1]))
        assert used - offered == (set() if shape.has_shards else {"holdfast_shard_up"})

    @needs_peers
    def test_NodeKilled_IsAProblemInTheStatusOfAnyNode(self, shape):
        node = bystander(shape)
        node.kill()
        await_problem(shape, "node_down", node.address)
        for other in set(shape.nodes) - {node}:
            wait_until(f"{other} knows it", lambda: f"({node.address}) is down" in get(other, "/status")[1])

    @needs_peers
    def test_DifferentSettings_AreAWarningOfTheDoctor(self, shape):
        shape.cluster[3].ask("CONFIG", "SET", "maxmemory", "4gb")
        await_doctor(shape, "The setting maxmemory differs: 0 on nodes 1 and 2; 4294967296 on node 3.", code=3)
        wait_until("RAFT HEALTH", lambda: "maxmemory differs" in str(shape.cluster[1].ask("RAFT", "HEALTH")))

    @shapeless("it needs no server")
    def test_NoNodeAnswers_DoctorFailsAndSaysWhy(self, holdfast):
        done = holdfast.run("doctor", "--json", f"--endpoints={HOST}:{free_port()},{HOST}:{free_port()}")
        status = json.loads(done.stdout)
        assert (done.returncode, status["state"], len(status["problems"])) == (1, "down", 2)
        assert "refused" in status["problems"][0]["text"]

    @pytest.mark.long
    @needs_peers
    @not_in("moving", reason="a page lists the keys and commands of its own shard, which must keep its slots")
    def test_NodeKilled_PageShowsAndRemembersItAndKeepsKeysAsText(self, shape, tmp_path):
        node, second, third = shape.cluster
        with Browser() as page:
            page.open(url(node), {"width": 360, "height": 3000})
            page.wait_for("#summary", "All 3 voters are up: the cluster survives the loss of one node.")
            page.wait_for("#members .tag", "leader")

            page.wait_for("#backups", "Last whole backup none known")
            shape.tool.must("backup", tmp_path / "backup")
            page.wait_for("#backups", " ago, at")
            with shape.clusters[0].tool.start("backup", "--follow", tmp_path / "archive"):
                page.wait_for("#backups", "Archive up to")

            client = node.connect()
            for words in (("CONFIG", "SET", "slowlog-log-slower-than", 0), ("CLIENT", "SETNAME", MARKUP),
                          ("GET", MARKUP + "k" * 80), ("CONFIG", "SET", "slowlog-log-slower-than", -1),
                          ("XGROUP", "CREATE", f"{MARKUP}:{'s' * 80}\udcff", f"{MARKUP}\u202e", 0, "MKSTREAM"),
                          ("ACL", "SETUSER", "reader", "on", ">r", "~*", "+@read")):
                client.must(*words)
            page.wait_for("td.command", MARKUP)
            page.wait_for("td.client", MARKUP)
            for cell in ("#prefixes td", "#largest td", "#streams td", "#streams .part"):
                page.wait_for(cell, MARKUP)
            page.wait_for("#streams .part", "\\u{202e}")
            assert page.value("document.images.length") == 0
            assert page.value("document.documentElement.scrollWidth") == 360

            client.must("ACL", "SETUSER", "default", ">sécret")
            page.wait_for("#slow-note", "log in")
            assert page.text("td:not(#shards td)") == ""
            page.log_in("reader", "r")
            page.wait_for("#slow-note", "Refused: this user may not run SLOWLOG GET.")
            page.wait_for("#streams td", "s\\xff")
            page.wait_for("#login-note", "as another user")
            page.log_in("default", "sécret")
            page.wait_for("td.command", MARKUP)

            third.kill()
            page.wait_for("#summary", "2 of 3 voters are up: the cluster works, but can't survive the loss of another")
            page.wait_for("#node-3 .tag", "down")
            page.wait_for("#problems", f"Node 3 ({third.address}) is down.")
            second.kill()
            page.wait_for("#events", "This node lost the majority")

            reloaded_at = page.value("Date.now()")
            assert page.errors() == []
            page.open(url(node), {"width": 360, "height": 3000})
            page.wait_for("#more-events", "Show")
            page.value("document.querySelector('#more-events').click()")
            for text in ("is the leader of term", "Node 3 is down.", "This node lost the majority"):
                page.wait_for("#events", text)
            wait_until("the earlier points", lambda: page.value(f"throughput.points[0]?.at < {reloaded_at}"))
            node.kill()
            page.wait_for("#summary", "Node 1 does not answer.")
            assert page.errors() == []
            assert [one for one in page.requests() if not one.startswith((url(node), "data:"))] == []
