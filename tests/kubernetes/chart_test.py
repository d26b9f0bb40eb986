"""What docs/kubernetes.md tells an operator to do. Each test has a namespace of its own."""

import itertools
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import time
import unittest

import yaml

from control_plane import ROOT, ControlPlane, wait_until
from kubelet import Kubelet

CHART = ROOT / "packaging/chart"
MANIFEST = ROOT / "packaging/kubernetes.yaml"
KEYS = 200
PATIENCE_SECONDS = 180

binaries = {}  # the program that runs the tests sets it
plane = None
namespaces = (f"shop-{number}" for number in itertools.count(1))


def setUpModule():
    global plane
    folder = pathlib.Path(tempfile.mkdtemp(prefix="holdfast-kubernetes-"))
    unittest.addModuleCleanup(shutil.rmtree, folder)
    (folder / "hosts").write_text("127.0.0.1 localhost\n")
    subprocess.run(f"mount --bind {folder}/hosts /etc/hosts && ip link set lo up && ip address add 10.1.0.1/16 dev lo",
                   shell=True, check=True)
    plane = ControlPlane(folder)
    unittest.addModuleCleanup(plane.stop)
    plane.start()


def run(*words, stdin=None, succeeds=True):
    done = subprocess.run([*map(str, words)], input=stdin, capture_output=True, text=True, env=plane.environment)
    assert (done.returncode == 0) == succeeds, done
    return done.stdout if succeeds else done.stderr


def wait(what, holds):
    return wait_until(what, lambda: holds() or time.sleep(0.2), PATIENCE_SECONDS)  # each attempt may start a program


class Output(unittest.TestCase):
    def test_plain_manifest_is_the_default_output(self):
        self.assertEqual(run(ROOT / "scripts/render-manifest"), MANIFEST.read_text())

    def test_objects_of_operators_fit_the_others(self):
        output = run("helm", "template", "db", CHART, "--namespace=shop",
                     "--set=tls.issuerRef.name=ca,monitoring.rules=true,monitoring.serviceMonitor=true")
        objects = {(one["kind"], one["metadata"]["name"]): one for one in yaml.safe_load_all(output) if one}
        self.assertEqual(objects["PrometheusRule", "db"]["spec"],
                         yaml.safe_load((ROOT / "packaging/monitoring/alerts.yml").read_text()))
        monitor, certificate = objects["ServiceMonitor", "db"]["spec"], objects["Certificate", "db"]["spec"]
        self.assertEqual(monitor["selector"]["matchLabels"], objects["Service", "db-nodes"]["metadata"]["labels"])
        self.assertEqual(monitor["endpoints"][0]["tlsConfig"]["serverName"], "db-0.db-nodes.shop.svc")
        self.assertIn("*.db-nodes.shop.svc", certificate["dnsNames"])
        (volume,) = objects["StatefulSet", "db"]["spec"]["template"]["spec"]["volumes"]
        self.assertEqual(volume["secret"]["secretName"], certificate["secretName"])

    def test_each_shard_has_its_own_pods(self):
        output = run("helm", "template", "db", CHART, "--namespace=shop", "--set=shards=3,tls.issuerRef.name=ca")
        objects = {(one["kind"], one["metadata"]["name"]): one for one in yaml.safe_load_all(output) if one}
        for shard, name in enumerate(("db", "db-s2", "db-s3"), 1):
            pod = objects["StatefulSet", name]["spec"]["template"]
            self.assertIn({"name": "HOLDFAST_SHARD", "value": str(shard)}, pod["spec"]["containers"][0]["env"])
            self.assertEqual(objects["Service", f"{name}-nodes"]["spec"]["selector"], pod["metadata"]["labels"])
            self.assertEqual(objects["PodDisruptionBudget", name]["spec"]["selector"]["matchLabels"],
                             pod["metadata"]["labels"])
            self.assertIn(f"*.{name}-nodes.shop.svc", objects["Certificate", "db"]["spec"]["dnsNames"])
        self.assertEqual(output.count("holdfast shard add"), 2)

    def test_second_shard_restarts_no_node_that_has_a_shard_port(self):
        def first_nodes(shards):
            output = run("helm", "template", "db", CHART, f"--set=shards={shards},settings.shard-listen=0.0.0.0:7379")
            return next(each for each in yaml.safe_load_all(output) if each and each["kind"] == "StatefulSet")

        self.assertEqual(first_nodes(1), first_nodes(2))

    def test_wrong_values_are_refused(self):
        for value, named in (("replicas=2", "/replicas"), ("replica=5", "'replica'"), ("tls.secret=mine", "'secret'"),
                             ("settings.password=mine", "settings.password")):
            self.assertIn(named, run("helm", "template", CHART, "--set", value, succeeds=False))


class Operating(unittest.TestCase):
    def setUp(self):
        self.namespace, self.password, self.tls = next(namespaces), "first-password", []
        self.api, self.folder = plane.api, plane.folder / self.namespace
        self.folder.mkdir()
        self.api.call("POST", "/api/v1/namespaces", {"metadata": {
            "name": self.namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        self.kubectl("create", "secret", "generic", "holdfast", f"--from-literal=password={self.password}")
        self.kubelet = Kubelet(plane.connect(), self.namespace, self.folder, binaries)
        self.addCleanup(self.kubelet.stop)

    def run(self, result=None):
        before = len(result.failures + result.errors)
        super().run(result)
        if len(result.failures + result.errors) > before:
            subprocess.run(["tail", "-n", "12", *sorted(self.folder.glob("*.log"))], stdin=subprocess.DEVNULL)

    def kubectl(self, *words, **options):
        return run("kubectl", "--namespace", self.namespace, *words, **options)

    def helm(self, *values, options=(), succeeds=True):
        return run("helm", "--namespace", self.namespace, "upgrade", "--install", "holdfast", CHART, "--reuse-values",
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
        pod = self.kubelet.nodes()["holdfast-1"]
        endpoints = [] if self.tls else [f"--endpoints={pod.address}:6379"]  # it does not listen at 127.0.0.1 here
        process = self.kubelet.execute(pod, ["holdfast", *words, *endpoints], self.api, stdout=subprocess.PIPE,
                                       stderr=subprocess.STDOUT, text=True)
        output = process.communicate()[0]
        return process.returncode, output

    def is_ready(self, ordinal):
        pod = self.kubelet.nodes().get(f"holdfast-{ordinal}")
        return pod is not None and pod.status == ("Running", True)

    def settle(self, replicas, keys=KEYS):
        """Waits until all pods are up to date and are the voters, and checks that each has the data."""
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
            self.assertTrue(self.kubelet.nodes()[f"holdfast-{ordinal}"].passes("livenessProbe"))
            wait(f"pod {ordinal} to have {keys} keys", lambda: self.redis(ordinal, "DBSIZE") == str(keys))

    def fill(self, replicas=3):
        self.settle(replicas, keys=0)
        self.redis(0, "MSET", *(f"{word}:{number}" for number in range(KEYS) for word in ("key", "value")))

    def restart(self):
        self.kubectl("rollout", "restart", "statefulset", "holdfast")
        self.kubelet.fewest_nodes = 3
        self.settle(3)
        self.assertEqual(self.kubelet.fewest_nodes, 2)

    def delete_with_volumes(self, *ordinals):
        self.kubectl("delete", "--wait=false", "pvc", *(f"data-holdfast-{ordinal}" for ordinal in ordinals))
        self.kubectl("delete", "pod", *(f"holdfast-{ordinal}" for ordinal in ordinals))

    def wait_for_doctor(self):
        wait("the doctor to find no fault of members or settings", lambda: not {
            problem["check"] for problem in json.loads(self.holdfast("doctor", "--json")[1])["problems"]
        } - {"disk_slow", "disk_low"})

    def test_scale_up_down_and_up_with_the_volumes_left_over(self):
        self.helm()
        self.fill()
        self.helm("replicas=5")
        self.settle(5)
        # One node learns of its removal while it runs, and the other one only when it returns.
        self.kubelet.sick.add("holdfast-4")
        self.helm("replicas=3")
        self.settle(3)
        self.wait_for_doctor()
        self.kubelet.sick.clear()
        self.assertEqual(len(self.get("persistentvolumeclaims")["items"]), 5)
        self.redis(0, "SET", "meanwhile", "1")
        self.helm("replicas=5")
        self.settle(5, KEYS + 1)
        self.wait_for_doctor()
        self.assertEqual(sorted(self.kubelet.starts), [f"holdfast-{ordinal}" for ordinal in (0, 1, 2, 3, 3, 4, 4)])

    def test_scale_down_by_more_than_a_majority(self):
        self.helm("replicas=7")
        self.fill(7)
        self.helm("replicas=3")
        self.settle(3)

    def test_shards_go_up_down_and_up(self):
        def slots():
            return re.findall(r"(?m)^\d+ +(\d+) +3 of 3", self.holdfast("shard", "status")[1])

        def set_shards(count):
            self.helm(f"shards={count}")
            wait("the pods of these shards", lambda: len(self.kubelet.nodes()) == 3 * count)
            wait("even shares of the slots", lambda: slots() == [str(16384 // count)] * count)
            self.settle(3)
            values = self.redis(0, stdin="".join(f"GET key:{number}\n" for number in range(KEYS)))
            self.assertEqual(values.split(), [f"value:{number}" for number in range(KEYS)])

        self.helm()
        self.fill()
        set_shards(2)
        set_shards(1)
        self.kubectl("delete", "pvc", "--selector=app.kubernetes.io/name=holdfast-s2")
        set_shards(2)

    def test_update_with_a_sick_pod_takes_no_second_voter(self):
        self.helm()
        self.fill()
        self.kubelet.fewest_nodes = 3
        self.kubelet.sick.add("holdfast-0")
        wait("the sick pod to be unready", lambda: not self.is_ready(0))
        self.helm("settings.max-clients=777")
        wait("the deleted pod to wait", lambda: "not stopping yet" in self.kubelet.log("holdfast-2"))
        wait("a write", lambda: self.redis(1, "SET", "meanwhile", "1") == "OK")
        self.kubelet.sick.clear()
        self.settle(3, KEYS + 1)
        self.assertEqual(self.kubelet.fewest_nodes, 2)
        self.assertIn("777", self.redis(0, "CONFIG", "GET", "max-clients"))

    def test_empty_pods_found_no_second_cluster(self):
        self.helm("replicas=5")
        self.fill(5)
        self.delete_with_volumes(1)
        self.settle(5)
        self.helm("replicas=0")
        wait("all pods to end", lambda: not self.kubelet.nodes())
        self.kubectl("delete", "pvc", *(f"data-holdfast-{ordinal}" for ordinal in range(3)))
        self.kubelet.sick |= {"holdfast-3", "holdfast-4"}
        for log in self.folder.glob("*.log"):
            log.unlink()
        self.helm("replicas=5")
        wait("the empty pods to wait for the others", lambda: self.is_logged(0, "Missing: 4 at"))
        self.kubelet.sick.clear()
        for ordinal in range(3):
            wait("the empty pods to find the cluster", lambda: self.is_logged(ordinal, "the cluster exists already"))
        self.assertFalse(any(self.is_logged(ordinal, "a new cluster begins: ") for ordinal in range(5)))

    def is_logged(self, ordinal, text):
        return (self.folder / f"holdfast-{ordinal}.log").exists() and text in self.kubelet.log(f"holdfast-{ordinal}")

    def test_change_the_password_and_the_secret(self):
        old, new = self.password, "second-password"
        self.helm()
        self.fill()
        self.assertEqual(self.redis(0, "ACL", "SETUSER", "default", f">{new}"), "OK")
        self.set_secret({"password": new, "cluster-secret": old})
        self.restart()
        self.password = new
        self.assertEqual(self.redis(0, "ACL", "SETUSER", "default", f"<{old}"), "OK")
        for own, other in ((old, "a-secret"), ("a-secret", old), ("a-secret", "")):
            self.set_secret({"cluster-secret": own, "other-cluster-secret": other})
            self.restart()
        self.delete_with_volumes(2)
        self.settle(3)
        self.wait_for_doctor()
        self.password = old
        self.assertIn("WRONGPASS", self.redis(1, "DBSIZE"))

    def test_back_up_and_restore_with_tls(self):
        certs = self.folder / "certs"
        run(binaries[None], "certs", certs, "--hosts", ",".join(map(self.host, range(3))))
        self.kubectl("create", "secret", "generic", "tls", f"--from-file=ca.crt={certs}/ca.crt",
                     f"--from-file=tls.crt={certs}/node-1.crt", f"--from-file=tls.key={certs}/node-1.key")
        self.helm()
        self.fill()
        self.tls = ["--tls", "--cacert", str(certs / "ca.crt")]
        values = ("tls.secretName=tls", "backup.schedule=0 0 29 2 *")
        for allows_plaintext in ("true", "false"):
            self.helm(*values, f"settings.allow-plaintext={allows_plaintext}")
            self.settle(3)
        self.wait_for_doctor()
        backups = self.kubelet.volume(self.get("persistentvolumeclaims", "holdfast-backups"))
        outdated = backups / "2001-01-01T000000Z.backup"
        outdated.touch()
        os.utime(outdated, (1e9, 1e9))
        self.kubectl("create", "job", "now", "--from=cronjob/holdfast-backup")
        self.kubectl("wait", "--for=condition=complete", "job/now", f"--timeout={PATIENCE_SECONDS}s")
        (backup,) = backups.glob("*.backup")
        self.assertNotEqual(backup, outdated)
        self.redis(0, "FLUSHALL")

        restore = f"restore.file={backup.name}"
        self.assertIn("this one runs", self.helm(restore, succeeds=False))
        run("helm", "--namespace", self.namespace, "uninstall", "holdfast")
        wait("all pods to end", lambda: not self.kubelet.nodes())
        self.assertIn("an earlier cluster", self.helm(*values, restore, succeeds=False))
        self.kubectl("delete", "pvc", "--selector=app.kubernetes.io/name=holdfast")
        self.helm(*values, restore, options=["--wait", "--wait-for-jobs"])
        self.helm("restore.file=")
        self.settle(3)

    def test_manifest_applies_over_that_of_0_3_0(self):
        earlier = run("git", "-c", "safe.directory=*", "-C", ROOT, "show", "8544489:packaging/kubernetes.yaml")
        self.kubectl("apply", "--filename=-", stdin=earlier)
        self.fill()
        self.kubelet.fewest_nodes = 3
        self.kubectl("apply", "--filename", MANIFEST)
        self.settle(3)
        self.helm("replicas=4", options=["--take-ownership", "--server-side=false"])
        self.settle(4)
        self.assertEqual(self.kubelet.fewest_nodes, 2)

    def test_full_disks_stay_in_the_service_and_deleting_helps(self):
        self.kubelet.sick |= {f"holdfast-{ordinal}" for ordinal in range(3)}
        self.helm()
        wait("the claims", lambda: len(self.get("persistentvolumeclaims")["items"]) == 3)
        volumes = [self.kubelet.volume(claim) for claim in self.get("persistentvolumeclaims")["items"]]
        for volume in volumes:
            run("mount", "-t", "tmpfs", "-o", "size=32m", "none", volume)
            self.addCleanup(run, "umount", "--lazy", volume)
        self.kubelet.sick.clear()
        self.fill()
        for number in range(12):
            self.redis(0, "-x", "SET", f"large:{number}", stdin=os.urandom(500_000).hex())
        self.assertEqual(self.holdfast("snapshot")[0], 0)  # so one node has a short log and a large snapshot

        def is_full_everywhere():  # another program takes all space that is free, again and again
            for volume in volumes:
                subprocess.run(f"cat /dev/zero >>{volume}/other", shell=True, stderr=subprocess.DEVNULL)
            return all(f"the disk of node {ordinal + 1} is full" in self.redis(ordinal, "SET", "key:0", "0")
                       for ordinal in range(3))

        wait("all disks to be full", is_full_everywhere)
        self.assertTrue(is_full_everywhere())
        wait("all pods to be ready", lambda: all(pod.passes("readinessProbe") for pod in self.kubelet.nodes().values()))
        self.assertEqual(self.redis(1, "DEL", *(f"large:{number}" for number in range(12))), "12")
        for ordinal in range(3):
            wait("a write", lambda: self.redis(ordinal, "SET", "key:0", "0") == "OK")
