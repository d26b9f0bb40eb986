"""Prometheus, the page and the doctor watch a cluster whose nodes fail."""

import json
import re
import signal
import subprocess
import unittest

from watching import ALERTS, HOST, ROOT, Browser, Prometheus, Watched, free_ports, wait_until
from cluster import ask, suspend

MARKUP = "<img/src=x/onerror=document.title='broken'>"


class Files(unittest.TestCase):
    def test_EachAlert_FiresInATestAndHasAParagraph(self):
        tests = ROOT / "tests/monitoring/alerts_test.yml"
        done = subprocess.run(["promtool", "test", "rules", tests], capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        alerts = set(re.findall(r"alert: (\w+)", ALERTS.read_text()))
        self.assertEqual(set(re.findall(r"- alertname: (\w+)", tests.read_text())), alerts)
        self.assertEqual(set(re.findall(r"(?m)^\*\*(Holdfast\w+)", (ROOT / "docs/monitoring.md").read_text())), alerts)


class Failures(unittest.TestCase):
    def test_NodeAndThenMajorityLost_PrometheusAndDoctorNameBoth(self):
        with Watched() as cluster, Prometheus(cluster, patience=False) as prometheus:
            wait_until("three scrapes", lambda: len(prometheus.query("holdfast_spare_voters == 1")) == 3)
            self.check_queries(cluster, prometheus)
            wait_until("no alert", lambda: not prometheus.query('ALERTS{severity="critical"}'))

            cluster.kill(3)
            wait_until("the alert", lambda: prometheus.firing("HoldfastNodeDown") == ["Node 3 of holdfast is down."])
            wait_until("the doctor", lambda: ("node_down", 3) in cluster.problems())
            self.assertEqual(cluster.doctor().returncode, 1)
            cluster.wait_until_ready()

            suspend(cluster.processes[2])
            wait_until("the alerts", lambda: prometheus.firing("HoldfastNoMajority")
                       and prometheus.firing("HoldfastNodeFrozen"))
            wait_until("the doctor", lambda: {("no_majority", None), ("node_frozen", 2)} <= cluster.problems())
            code, body = cluster.get(1, "/readyz")
            self.assertEqual((code, "[-]majority failed" in body), (503, True))
            self.assertEqual(cluster.get(1, "/livez")[0], 200)

            cluster.processes[2].send_signal(signal.SIGCONT)
            cluster.start(3)
            wait_until("no alert", lambda: not prometheus.query('ALERTS{severity="critical"}'))
            wait_until("the doctor", lambda: "survives the loss of one node" in cluster.doctor().stdout)

    def check_queries(self, cluster, prometheus):
        """Prometheus accepts the dashboard's queries. They and the alerts use only metrics that exist."""
        panels = json.loads((ROOT / "packaging/monitoring/dashboard.json").read_text())["panels"]
        queries = [target["expr"] for panel in panels for target in panel["targets"]]
        for query in queries:
            prometheus.query(query.replace("$job", "holdfast").replace("$__rate_interval", "1m"))
        used = set(re.findall(r"\b(?:holdfast|process)_\w+", " ".join(queries) + ALERTS.read_text()))
        offered = set(re.findall(r"\w+", cluster.get(1, "/metrics")[1]))
        self.assertEqual(used - offered, {"holdfast_shard_up"})  # tests/shards has that one

    def test_DifferentSettings_AreAWarningOfTheDoctor(self):
        with Watched(2) as cluster:
            ask(cluster.ports[2], "CONFIG", "SET", "maxmemory", "4gb")
            wait_until("only warnings", lambda: cluster.doctor().returncode == 3)
            wait_until("the setting", lambda: "The setting maxmemory differs: 0 on node 1; 4294967296 on node 2."
                       in cluster.doctor().stdout)
            wait_until("RAFT HEALTH", lambda: b"maxmemory differs" in ask(cluster.ports[1], "RAFT", "HEALTH"))

    def test_NoNodeAnswers_DoctorFailsAndSaysWhy(self):
        cluster = Watched(1)
        self.addCleanup(cluster.__exit__)
        done = cluster.doctor("--json", f"--endpoints={HOST}:{free_ports(1)[0]}")
        status = json.loads(done.stdout)
        self.assertEqual((done.returncode, status["state"], len(status["problems"])), (1, "down", 2))
        self.assertIn("refused", status["problems"][0]["text"])

    def test_NodeKilled_PageShowsAndRemembersItAndKeepsKeysAsText(self):
        with Watched() as cluster, Browser() as page:
            page.open(cluster.url(1), {"width": 360, "height": 3000})
            page.wait_for("#summary", "All 3 voters are up: the cluster survives the loss of one node.")
            page.wait_for("#members .tag", "leader")

            page.wait_for("#backups", "Last whole backup none known")
            backup = [cluster.binary, "backup", f"--endpoints={HOST}:{cluster.ports[2]}"]
            subprocess.run([*backup, f"{cluster.folder}/backup"], check=True, capture_output=True)
            page.wait_for("#backups", " ago, at")
            with subprocess.Popen([*backup, "--follow", f"{cluster.folder}/archive"],
                                  stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as archiver:
                try:
                    page.wait_for("#backups", "Archive up to")
                finally:
                    archiver.kill()

            client = ["redis-cli", "-p", str(cluster.ports[1])]
            subprocess.run(client, check=True, text=True, stdout=subprocess.DEVNULL, input=(
                f'CONFIG SET slowlog-log-slower-than 0\nCLIENT SETNAME "{MARKUP}"\nGET "{MARKUP}{"k" * 80}"\n'
                "CONFIG SET slowlog-log-slower-than -1\n"
                f'XGROUP CREATE "{MARKUP}:{"s" * 80}\\xff" "{MARKUP}\u202e" 0 MKSTREAM\n'
                "ACL SETUSER reader on >r ~* +@read\n"))
            page.wait_for("td.command", MARKUP)
            page.wait_for("td.client", MARKUP)
            for cell in ("#prefixes td", "#largest td", "#streams td", "#streams .part"):
                page.wait_for(cell, MARKUP)
            page.wait_for("#streams .part", "\\u{202e}")
            self.assertEqual(page.value("document.images.length"), 0)
            self.assertEqual(page.value("document.documentElement.scrollWidth"), 360)

            wait_until("a password", lambda: ask(cluster.ports[1], "ACL", "SETUSER", "default", ">sécret")[:1] != b"-"
                       or ask(cluster.ports[1], "PING").startswith(b"-NOAUTH"))
            page.wait_for("#slow-note", "log in")
            self.assertEqual(page.text("td"), "")
            self.log_in(page, "reader", "r")
            page.wait_for("#slow-note", "Refused: this user may not run SLOWLOG GET.")
            page.wait_for("#streams td", "s\\xff")
            self.log_in(page, "default", "sécret")
            page.wait_for("td.command", MARKUP)

            cluster.kill(3)
            page.wait_for("#summary", "2 of 3 voters are up: the cluster works, but can't survive the loss of another")
            page.wait_for("#node-3 .tag", "down")
            page.wait_for("#problems", f"Node 3 ({HOST}:{cluster.ports[3]}) is down.")
            cluster.kill(2)
            page.wait_for("#events", "This node lost the majority")

            reloaded_at = page.value("Date.now()")
            self.assertEqual(page.errors(), [])
            page.open(cluster.url(1), {"width": 360, "height": 3000})
            page.wait_for("#more-events", "Show")
            page.value("document.querySelector('#more-events').click()")
            for text in ("is the leader of term", "Node 3 is down.", "This node lost the majority"):
                page.wait_for("#events", text)
            wait_until("the earlier points", lambda: page.value(f"throughput.points[0]?.at < {reloaded_at}"))
            cluster.kill(1)
            page.wait_for("#summary", "Node 1 does not answer.")
            self.assertEqual(page.errors(), [])
            self.assertEqual([url for url in page.requests() if not url.startswith((cluster.url(1), "data:"))], [])

    def log_in(self, page, user, password):
        page.value(f"document.querySelector('[name=user]').value = '{user}'")
        page.value("document.querySelector('[name=password]').focus()")
        page.type(password)
        page.value("document.querySelector('#login button').click()")
