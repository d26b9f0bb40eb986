"""Runs a Kubernetes control plane: etcd, the API server and the controller manager.

They use hard-coded ports, which is safe because each test has its own network namespace.

This file and kubelet.py need only the standard library, so that a script can use them without the harness.
"""

import http.client
import json
import os
import secrets
import select
import ssl
import subprocess
import time

CONTROLLERS = ("statefulset,deployment,replicaset,job,cronjob,ttl-after-finished,disruption,garbagecollector,"
               "pvc-protection")


class Api:
    """One connection to the API server, for one thread."""

    def __init__(self, folder, token):
        context = ssl.create_default_context(cafile=folder / "api.crt")
        self.connection = http.client.HTTPSConnection("127.0.0.1", 6443, timeout=60, context=context)
        self.token = token

    def close(self):
        self.connection.close()

    def call(self, method, path, body=None):
        """Sends a request and returns the response, or None if the object is missing or was changed concurrently."""
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        if self.connection.sock and select.select([self.connection.sock], [], [], 0)[0]:
            self.connection.close()  # the server has closed the idle connection, so reconnect
        self.connection.request(method, path, body and json.dumps(body),
                                {"Authorization": f"Bearer {self.token}", "Content-Type": kind})
        response = self.connection.getresponse()
        text = response.read()
        if response.status in (404, 409):
            return None
        assert response.status < 300, (method, path, text)
        return json.loads(text)


class ControlPlane:
    def __init__(self, folder):
        self.folder, self.token, self.processes = folder, secrets.token_hex(16), []
        self.api = None
        self.environment = {
            "PATH": os.environ["PATH"], "HOME": str(folder), "KUBECONFIG": str(folder / "kubeconfig")}

    def start(self):
        subprocess.run("openssl req -x509 -newkey rsa:2048 -nodes -keyout api.key -out api.crt -subj /CN=api "
                       "-addext subjectAltName=IP:127.0.0.1".split(), cwd=self.folder, check=True, capture_output=True)
        (self.folder / "tokens").write_text(f"{self.token},admin,1,system:masters\n")
        (self.folder / "kubeconfig").touch(0o600)
        (self.folder / "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {
                "server": "https://127.0.0.1:6443", "certificate-authority": str(self.folder / "api.crt")}}],
            "users": [{"name": "admin", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}]}))
        self.spawn("etcd --data-dir=etcd --unsafe-no-fsync --log-level=error")
        self.spawn("kube-apiserver --etcd-servers=http://127.0.0.1:2379 --bind-address=127.0.0.1 "
                   "--advertise-address=10.1.0.1 --endpoint-reconciler-type=none --tls-cert-file=api.crt "
                   "--tls-private-key-file=api.key --token-auth-file=tokens --service-account-issuer=test "
                   "--service-account-key-file=api.key --service-account-signing-key-file=api.key "
                   "--service-cluster-ip-range=10.2.0.0/24 --disable-admission-plugins=ServiceAccount")
        self.api = self.connect()
        deadline = time.monotonic() + 180
        while not self.is_ready():
            assert time.monotonic() < deadline, "the API server does not start"
            time.sleep(0.3)
        self.spawn("kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --secure-port=0 "
                   f"--controllers={CONTROLLERS}")

    def spawn(self, command):
        with open(self.folder / f"{command.split()[0]}.log", "w") as log:
            self.processes.append(
                subprocess.Popen(command.split(), cwd=self.folder, stdout=log, stderr=log, env=self.environment))

    def is_ready(self):
        for process in self.processes:
            assert process.poll() is None, (self.folder / f"{process.args[0]}.log").read_text()[-2000:]
        try:
            return self.api.call("GET", "/api/v1/namespaces/default/services/kubernetes")
        except (OSError, AssertionError):
            self.api.close()
            return False

    def connect(self):
        return Api(self.folder, self.token)

    def stop(self):
        if self.api:
            self.api.close()
        for process in self.processes:
            process.kill()
            process.wait()
