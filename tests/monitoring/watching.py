"""Helpers that read a node's HTTP port: directly, through Prometheus, or in a browser."""

import base64
import http.client
import json
import re
import ssl
import subprocess
import urllib.parse

from harness import HOST, ROOT, Process, free_port, wait_until

ALERTS = ROOT / "packaging/monitoring/alerts.yml"


def fetch(port, path, login=None, headers=None, context=None):
    """Returns the status and the body. The status is zero if the server does not answer."""
    headers = dict(headers or {})
    if login:
        headers["Authorization"] = "Basic " + base64.b64encode(login.encode()).decode()
    connection = (http.client.HTTPSConnection(HOST, port, timeout=60, context=context) if context
                  else http.client.HTTPConnection(HOST, port, timeout=60))
    try:
        connection.request("GET", path, headers=headers)
        response = connection.getresponse()
        return response.status, response.read().decode()
    except (ConnectionError, ssl.SSLEOFError):
        return 0, ""
    finally:
        connection.close()


def get(node, path, **arguments):
    authority = node.login.get("ssl_ca_certs")
    arguments.setdefault("context", authority and ssl.create_default_context(cafile=authority))
    return fetch(node.ports["http"], path, **arguments)


def url(node):
    return f"{'https' if node.login.get('ssl') else 'http'}://{HOST}:{node.ports['http']}/"


def await_readyz(nodes):
    wait_until("all nodes to be ready", lambda: all(get(node, "/readyz")[0] == 200 for node in nodes))


def metrics(node):
    """Returns the samples of /metrics by name, with the label `shard` stripped from the names."""
    lines = re.sub(r'\{shard="\d+"\}|shard="\d+",', "", get(node, "/metrics")[1]).splitlines()
    return {name: float(value) for name, value in (line.rsplit(" ", 1) for line in lines if line[0] != "#")}


def shorten_certificate(certs, node, days):
    own = certs / f"node-{node.id}.crt"
    common = ["openssl", "x509", "-copy_extensions", "copy"]
    request = subprocess.run([*common, "-x509toreq", "-in", own, "-key", own.with_suffix(".key")],
                             check=True, capture_output=True).stdout
    own.write_bytes(subprocess.run(
        [*common, "-req", "-CA", certs / "ca.crt", "-CAkey", certs / "ca.key", "-days", str(days)],
        input=request, check=True, capture_output=True).stdout)


class Prometheus(Process):
    """A Prometheus server that scrapes the nodes every second.

    If `patience` is false, the `for:` delays are removed from the alerts, so each fires as soon as its condition holds.
    """

    def __init__(self, nodes, folder, patience):
        rules = ALERTS.read_text()
        (folder / "alerts.yml").write_text(rules if patience else re.sub(r"(?m)^ +for: .*\n", "", rules))
        job = {"job_name": "holdfast", "static_configs": [
            {"targets": [f"{HOST}:{node.ports['http']}" for node in nodes]}]}
        if authority := nodes[0].login.get("ssl_ca_certs"):
            job |= {"scheme": "https", "tls_config": {"ca_file": authority}}
        (folder / "prometheus.yml").write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": ["alerts.yml"], "scrape_configs": [job]}))
        self.port = free_port()
        super().__init__(["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=series",
                          "--log.level=error", f"--web.listen-address={HOST}:{self.port}"], cwd=folder)

    def ask(self, path):
        code, body = fetch(self.port, f"/api/v1/{path}")
        assert code in (0, 200, 503), body
        return json.loads(body)["data"] if code == 200 else {}

    def query(self, expression):
        return self.ask("query?" + urllib.parse.urlencode({"query": expression})).get("result", [])

    def firing(self, name):
        """Returns the summaries of the alerts with this name that fire."""
        return [alert["annotations"]["summary"] for alert in self.ask("alerts").get("alerts", [])
                if alert["labels"]["alertname"] == name and alert["state"] == "firing"]


class Browser:
    """Controls a Chromium browser. Each method call is forwarded to the function of that name in pages/remote.mjs."""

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

    def log_in(self, user: str, password: str) -> None:
        self.value(f"document.querySelector('[name=user]').value = {json.dumps(user)}")
        self.value("document.querySelector('[name=password]').focus()")
        self.type(password)
        self.value("document.querySelector('#login button').click()")

    def wait_for(self, selector, text):
        wait_until(f"'{text}' in {selector}", lambda: text in self.text(selector))
