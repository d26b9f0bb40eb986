"""Lets a test install the Helm chart, and operate it with helm, kubectl and holdfast."""

import json
import os
import re
import subprocess
import time

import pytest

from harness import ROOT, wait_until
from harness.marks import shapeless
from kubernetes.kubelet import Kubelet
from machines.namespaces import needs

CHART = ROOT / "packaging/chart"
MANIFEST = ROOT / "packaging/kubernetes.yaml"
KEYS = 200
PATIENCE_SECONDS = 180
MARKS = [
    shapeless("the chart arranges the servers"), pytest.mark.long,
    needs("helm", "kubectl", "kube-apiserver", "kube-controller-manager", "etcd", "ip", "openssl", "redis-cli")]
WAIT = ["--wait", f"--timeout={PATIENCE_SECONDS}s"]


def packaging_of_last_release(folder):
    """Unpacks the last release's folder `packaging` below `folder`, and returns its path."""
    archive, commit = folder / "last.tar", (ROOT / "tests/upgrade/COMMIT").read_text().strip()
    run("git", "-c", "safe.directory=*", "-C", ROOT, "archive", f"--output={archive}", commit, "packaging")
    run("tar", "-xf", archive, "-C", folder)
    return folder / "packaging"


def run(*words, stdin=None, succeeds=True, env=None):
    done = subprocess.run([*map(str, words)], input=stdin, capture_output=True, text=True, env=env)
    assert (done.returncode == 0) == succeeds, done
    return done.stdout if succeeds else done.stderr


def wait(what, holds):
    # Poll slowly, because each attempt may start a program.
    return wait_until(what, lambda: holds() or time.sleep(0.2), PATIENCE_SECONDS)


class Release:
    """A Helm release. At first only its namespace and its Secret exist. `binary` is passed to Kubelet."""

    def __init__(self, plane, binary):
        self.environment = plane.environment
        self.namespace, self.password, self.tls = "shop", "first-password", []
        self.secret = "first-secret"
        self.api, self.folder = plane.api, plane.folder / self.namespace
        self.folder.mkdir()
        self.api.call("POST", "/api/v1/namespaces", {"metadata": {
            "name": self.namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        self.kubectl("create", "secret", "generic", "holdfast", f"--from-literal=password={self.password}",
                     f"--from-literal=cluster-secret={self.secret}")
        self.kubelet = Kubelet(plane.connect(), self.namespace, self.folder, binary)

    def run(self, program, *words, **options):
        return run(program, "--namespace", self.namespace, *words, env=self.environment, **options)

    def kubectl(self, *words, **options):
        return self.run("kubectl", *words, **options)

    def helm(self, *values, options=(), succeeds=True, chart=CHART):
        return self.run("helm", "upgrade", "--install", "holdfast", chart, "--reuse-values",
                        "--set", ",".join(["minReadySeconds=0", *values]), *options, succeeds=succeeds)

    def set_secret(self, keys):
        self.kubectl("patch", "secret", "holdfast", "--patch", json.dumps({"stringData": keys}))

    def get(self, kind, name="", group="api/v1"):
        return self.api.call("GET", f"/{group}/namespaces/{self.namespace}/{kind}/{name}")

    def host(self, ordinal):
        return f"holdfast-{ordinal}.holdfast-nodes.{self.namespace}.svc"

    def redis(self, ordinal, *words, stdin=None):
        return subprocess.run(["redis-cli", "-h", self.host(ordinal), *self.tls, *words], input=stdin, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              env={**os.environ, "REDISCLI_AUTH": self.password}).stdout.strip()

    def holdfast(self, *words):
        """Like `kubectl exec holdfast-1 -- holdfast …`. Returns the exit code and the output."""
        pod = self.kubelet.nodes().get("holdfast-1") or self.kubelet.nodes()["holdfast-0"]
        host = f"[{pod.address}]" if ":" in pod.address else pod.address
        # Give the pod's own address, because unlike a real pod, a fake one is not reachable at the default 127.0.0.1.
        endpoints = [] if self.tls else [f"--endpoints={host}:6379"]
        process = self.kubelet.execute(pod, ["holdfast", *words, *endpoints], self.api, stdout=subprocess.PIPE,
                                       stderr=subprocess.STDOUT, text=True)
        output = process.communicate()[0]
        return process.returncode, output

    def is_ready(self, ordinal):
        pod = self.kubelet.nodes().get(f"holdfast-{ordinal}")
        return pod is not None and pod.status == ("Running", True)

    def settle(self, replicas, keys=KEYS):
        """Waits until the rollout has finished and the `replicas` pods are the Raft voters. Then checks their data."""
        def is_rolled_out():
            nodes = self.get("statefulsets", "holdfast", "apis/apps/v1")
            pods = [pod.description["metadata"] for name, pod in self.kubelet.nodes().items()
                    if not name.startswith("holdfast-s")]
            return (nodes["status"].get("observedGeneration") == nodes["metadata"]["generation"]
                    and len(pods) == replicas and all(map(self.is_ready, range(replicas)))
                    and all(pod["labels"]["controller-revision-hash"] == nodes["status"]["updateRevision"]
                            and "deletionTimestamp" not in pod for pod in pods))

        def members():
            return re.findall(r"(?m)^ +(\d+) +(\w+)", self.holdfast("member", "list")[1])

        wait(f"{replicas} pods to be ready", lambda: all(map(self.is_ready, range(replicas))) and is_rolled_out())
        wait(f"{replicas} voters", lambda: members() == [(str(node + 1), "voter") for node in range(replicas)])
        for ordinal in range(replicas):
            assert self.kubelet.nodes()[f"holdfast-{ordinal}"].passes("livenessProbe")
            wait(f"pod {ordinal} to have {keys} keys", lambda: self.redis(ordinal, "DBSIZE") == str(keys))

    def fill(self, replicas=3):
        self.settle(replicas, keys=0)
        self.redis(0, stdin="".join(f"SET key:{number} value:{number}\n" for number in range(KEYS)))

    def restart(self):
        self.kubectl("rollout", "restart", "statefulset", "holdfast")
        self.kubelet.fewest_nodes = 3
        self.settle(3)
        assert self.kubelet.fewest_nodes == 2

    def delete_with_volumes(self, *ordinals):
        self.kubectl("delete", "--wait=false", "pvc", *(f"data-holdfast-{ordinal}" for ordinal in ordinals))
        self.kubectl("delete", "pod", *(f"holdfast-{ordinal}" for ordinal in ordinals))

    def wait_for_doctor(self):
        wait("the doctor to find no fault of members or settings", lambda: not {
            problem["check"] for problem in json.loads(self.holdfast("doctor", "--json")[1])["problems"]
        } - {"disk_slow", "disk_low"})

    def is_logged(self, ordinal, text):
        return (self.folder / f"holdfast-{ordinal}.log").exists() and text in self.kubelet.log(f"holdfast-{ordinal}")

    def wait_for_slots(self, *counts):
        def slots():
            if "holdfast-1" not in self.kubelet.nodes():
                return None
            return re.findall(r"(?m)^\d+ +(\d+) +3 of 3", self.holdfast("shard", "status")[1])

        wait(f"whole shards with {counts} slots", lambda: slots() == [*map(str, counts)])

    def wait_for_keys(self):
        reads = "".join(f"GET key:{number}\n" for number in range(KEYS))
        wait("all values", lambda: self.redis(0, stdin=reads).split() == [f"value:{number}" for number in range(KEYS)])

    def served_pods(self):
        """Returns the names of the pods to which the clients' Service routes connections."""
        selector = self.get("services", "holdfast")["spec"]["selector"]
        return {name for name, pod in self.kubelet.nodes().items()
                if pod.status == ("Running", True) and "deletionTimestamp" not in pod.description["metadata"]
                and selector.items() <= pod.description["metadata"]["labels"].items()}
