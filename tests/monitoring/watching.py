"""A cluster with HTTP ports, and the programs that watch it: Prometheus and a browser."""

import base64
import http.client
import json
import pathlib
import re
import ssl
import subprocess
import sys
import urllib.parse

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "clients"))

from cluster import HOST, Cluster, free_ports, wait_until  # noqa: E402

ALERTS = ROOT / "packaging/monitoring/alerts.yml"
binary = "holdfast"  # the program that runs the tests sets it


def get(port, path, login=None, headers=None, method="GET", context=None, host=HOST):
    """Returns the status and the body. The status is zero if the server does not answer."""
    headers = dict(headers or {})
    if login:
        headers["Authorization"] = "Basic " + base64.b64encode(login.encode()).decode()
    connection = (http.client.HTTPSConnection(host, port, timeout=60, context=context) if context
                  else http.client.HTTPConnection(host, port, timeout=60))
    try:
        connection.request(method, path, headers=headers)
        response = connection.getresponse()
        return response.status, response.read().decode()
    except (ConnectionError, ssl.SSLEOFError):
        return 0, ""
    finally:
        connection.close()


def problems_in(status):
    return {(problem["check"], problem["node"]) for problem in status["problems"]}


class Watched(Cluster):
    def __init__(self, nodes=3, options=(), environment=None):
        super().__init__(binary, nodes, options, environment)
        self.http = dict(zip(self.ports, free_ports(nodes)))
        self.certs = None
        self.context = None

    def use_tls(self):
        """To be called before the nodes start. Cluster's own functions can't ask them then."""
        self.certs = pathlib.Path(self.folder, "certs")
        subprocess.run([self.binary, "certs", self.certs], check=True, stdout=subprocess.DEVNULL)
        self.context = ssl.create_default_context(cafile=self.certs / "ca.crt")

    def shorten_certificate(self, node, days):
        certs, own = self.certs, self.certs / f"node-{node}.crt"
        common = ["openssl", "x509", "-copy_extensions", "copy"]
        request = subprocess.run([*common, "-x509toreq", "-in", own, "-key", own.with_suffix(".key")],
                                 check=True, capture_output=True).stdout
        own.write_bytes(subprocess.run(
            [*common, "-req", "-CA", certs / "ca.crt", "-CAkey", certs / "ca.key", "-days", str(days)],
            input=request, check=True, capture_output=True).stdout)

    def tls_options(self, name):
        return [] if not self.certs else [
            f"--tls-ca-cert-file={self.certs}/ca.crt", f"--tls-cert-file={self.certs}/{name}.crt",
            f"--tls-key-file={self.certs}/{name}.key"]

    def start(self, node, *options):
        super().start(node, f"--http-listen={HOST}:{self.http[node]}", *self.tls_options(f"node-{node}"), *options)

    def get(self, node, path, **arguments):
        return get(self.http[node], path, **{"context": self.context, **arguments})

    def url(self, node):
        return f"{'https' if self.certs else 'http'}://{HOST}:{self.http[node]}/"

    def wait_until_ready(self):
        wait_until("all nodes to be ready", lambda: all(self.get(node, "/readyz")[0] == 200 for node in self.processes))

    def metrics(self, node):
        lines = self.get(node, "/metrics")[1].splitlines()
        return {name: float(value) for name, value in (line.rsplit(" ", 1) for line in lines if line[0] != "#")}

    def log(self, node):
        return pathlib.Path(self.folder, f"{node}.log").read_text()

    def doctor(self, *options, node=1):
        command = [self.binary, "doctor", f"--endpoints={HOST}:{self.ports[node]}", *self.tls_options(f"node-{node}")]
        return subprocess.run([*command, *options], stdout=subprocess.PIPE, text=True, env=self.environment)

    def problems(self):
        return problems_in(json.loads(self.doctor("--json").stdout))


class Prometheus:
    """Scrapes a cluster every second. Without `patience`, an alert fires as soon as its condition holds."""

    def __init__(self, cluster, patience):
        folder = pathlib.Path(cluster.folder)
        rules = ALERTS.read_text()
        (folder / "alerts.yml").write_text(rules if patience else re.sub(r"(?m)^ +for: .*\n", "", rules))
        job = {"job_name": "holdfast", "static_configs": [
            {"targets": [f"{HOST}:{port}" for port in cluster.http.values()]}]}
        if cluster.certs:
            job |= {"scheme": "https", "tls_config": {"ca_file": f"{cluster.certs}/ca.crt"}}
        (folder / "prometheus.yml").write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": ["alerts.yml"], "scrape_configs": [job]}))
        (self.port,) = free_ports(1)
        self.process = subprocess.Popen(
            ["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=series", "--log.level=error",
             f"--web.listen-address={HOST}:{self.port}"], cwd=folder)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def ask(self, path):
        code, body = get(self.port, f"/api/v1/{path}")
        assert code in (0, 200, 503), body
        return json.loads(body)["data"] if code == 200 else {}

    def query(self, expression):
        return self.ask("query?" + urllib.parse.urlencode({"query": expression})).get("result", [])

    def firing(self, name):
        """Returns the summaries of the alerts with this name that fire."""
        return [alert["annotations"]["summary"] for alert in self.ask("alerts").get("alerts", [])
                if alert["labels"]["alertname"] == name and alert["state"] == "firing"]


class Browser:
    """Has the functions of tests/pages/remote.mjs as methods."""

    def __enter__(self):
        self.process = subprocess.Popen(["node", ROOT / "tests/pages/remote.mjs"], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, text=True)
        return self

    def __exit__(self, *_):
        self.process.communicate()

    def __getattr__(self, name):
        def call(*arguments):
            print(json.dumps([name, *arguments]), file=self.process.stdin, flush=True)
            return json.loads(self.process.stdout.readline())
        return call

    def text(self, selector):
        return self.value(f"[...document.querySelectorAll({json.dumps(selector)})].map((e) => e.textContent).join()")

    def wait_for(self, selector, text):
        wait_until(f"'{text}' in {selector}", lambda: text in self.text(selector))
