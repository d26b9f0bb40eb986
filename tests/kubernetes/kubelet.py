"""A stand-in for the scheduler, the kubelet, the volumes and the DNS of Kubernetes.

It runs each pod's command as a local process, with the pod's environment variables and volumes, and polls the pod's
probes. Each pod gets its own IP address on the loopback interface. That address replaces 0.0.0.0 and [::] in the pod's
command and variables. User ids, container images and resource limits are not imitated.
"""

import base64
import http.client
import itertools
import os
import re
import shlex
import ssl
import subprocess
import threading
import time

PAUSE_SECONDS = 0.4
RESTART_SECONDS = 1
HOSTS_BYTES = 4096


class Pod:
    def __init__(self, description, address):
        self.description, self.address = description, address
        self.name = description["metadata"]["name"]
        (self.container,) = description["spec"]["containers"]
        if "[::]" in str(self.container["command"]):
            self.address = f"fd00::{address.rpartition('.')[2]}"
            subprocess.run(["ip", "address", "add", self.address, "dev", "lo", "nodad"], check=True)
        self.process, self.status, self.start_at, self.kill_at = None, None, 0, None

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def localize(self, text):
        return text.replace("0.0.0.0", self.address).replace("[::]", f"[{self.address}]")

    def passes(self, probe):
        request = self.container[probe]["httpGet"]
        (port,) = [port["containerPort"] for port in self.container["ports"] if port["name"] == request["port"]]
        # Like the kubelet, this does not verify the certificate.
        connection = (http.client.HTTPSConnection(self.address, port, timeout=5,
                                                  context=ssl._create_unverified_context())
                      if request["scheme"] == "HTTPS" else http.client.HTTPConnection(self.address, port, timeout=5))
        try:
            connection.request("GET", request["path"])
            return connection.getresponse().status == 200
        except OSError:
            return False
        finally:
            connection.close()


class Kubelet:
    """Runs the pods of one namespace. The program `binary` stands in for each image."""

    def __init__(self, api, namespace, folder, binary):
        self.api, self.namespace, self.folder, self.binary = api, namespace, folder, binary
        self.base = f"/api/v1/namespaces/{namespace}"
        self.addresses = (f"10.1.1.{number}" for number in itertools.count(1))
        self.pods = {}  # by their uid
        self.sick = set()  # a test adds a pod's name here to kill the pod and keep it from restarting
        self.starts = []  # the pod's name is appended each time a node starts
        self.fewest_nodes = 0  # the minimum number of running nodes since a test last set this field
        self.failure, self.is_stopping = None, False
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def stop(self):
        self.is_stopping = True
        self.thread.join()
        self.api.close()
        for pod in self.pods.values():
            self.kill(pod)

    def nodes(self):
        assert not self.failure, self.failure
        return {pod.name: pod for pod in list(self.pods.values()) if "readinessProbe" in pod.container}

    def log(self, name):
        return (self.folder / f"{name}.log").read_text()

    def volume(self, claim):
        """Returns the directory that backs `claim`, a PersistentVolumeClaim object from the API server."""
        folder = self.folder / claim["metadata"]["uid"]
        (folder / "lost+found").mkdir(parents=True, exist_ok=True)
        return folder

    def run(self):
        try:
            while not self.is_stopping:
                self.step()
                time.sleep(PAUSE_SECONDS)
        except BaseException as failure:
            self.failure = failure
            raise

    def step(self):
        listed = {pod["metadata"]["uid"]: pod for pod in self.api.call("GET", f"{self.base}/pods")["items"]}
        for uid in set(self.pods) - set(listed):
            self.kill(self.pods.pop(uid))
        for uid, description in listed.items():
            if uid not in self.pods:
                self.pods[uid] = Pod(description, next(self.addresses))
                self.api.call("POST", f"{self.base}/pods/{self.pods[uid].name}/binding",
                              {"metadata": {"name": self.pods[uid].name}, "target": {"name": "stand-in"}})
            self.pods[uid].description = description
        self.publish_names()
        for pod in self.pods.values():
            self.tend(pod)
        self.fewest_nodes = min(self.fewest_nodes, sum(pod.is_running() for pod in self.nodes().values()))

    def publish_names(self):
        lines = [f"{pod.address} {name}.{pod.description['spec']['subdomain']}.{self.namespace}.svc\n"
                 for name, pod in self.nodes().items()]
        with open("/etc/hosts", "r+") as hosts:  # without truncation, so that no reader finds it empty
            hosts.write("".join(["127.0.0.1 localhost\n", *lines]).ljust(HOSTS_BYTES, "\n"))

    def tend(self, pod):
        metadata, now = pod.description["metadata"], time.monotonic()
        if pod.name in self.sick:
            self.kill(pod)
        is_deleted = "deletionTimestamp" in metadata
        if pod.is_running():
            if is_deleted and pod.kill_at is None:
                pod.kill_at = now + metadata["deletionGracePeriodSeconds"]
                pod.process.terminate()
            elif is_deleted and now >= pod.kill_at:
                self.kill(pod)
            pod.start_at = now + RESTART_SECONDS
            return self.report(pod, "Running", "readinessProbe" not in pod.container or pod.passes("readinessProbe"))
        has_succeeded = pod.process is not None and pod.process.returncode == 0
        policy = pod.description["spec"]["restartPolicy"]
        if is_deleted or (pod.process and (policy == "Never" or (policy == "OnFailure" and has_succeeded))):
            self.report(pod, "Succeeded" if has_succeeded else "Failed", False)
            if is_deleted:
                self.api.call("DELETE", f"{self.base}/pods/{pod.name}",
                              {"gracePeriodSeconds": 0, "preconditions": {"uid": metadata["uid"]}})
            return
        self.report(pod, "Running" if pod.process else "Pending", False)
        if pod.name not in self.sick and now >= pod.start_at:
            pod.start_at = now + RESTART_SECONDS
            try:
                self.start(pod)
            except FileNotFoundError:
                pass  # a Secret, ConfigMap or claim is missing; retry later, as the real kubelet does

    def report(self, pod, phase, is_ready):
        if pod.status == (phase, is_ready):
            return
        ready = {"type": "Ready", "status": str(is_ready),
                 "lastTransitionTime": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())}
        if self.api.call("PATCH", f"{self.base}/pods/{pod.name}/status", {
                "metadata": {"resourceVersion": pod.description["metadata"]["resourceVersion"]},
                "status": {"phase": phase, "conditions": [ready]}}):
            pod.status = (phase, is_ready)

    @staticmethod
    def kill(pod):
        if pod.is_running():
            os.killpg(pod.process.pid, 9)
            pod.process.wait()

    def start(self, pod):
        with open(self.folder / f"{pod.name}.log", "a") as log:
            pod.process = self.execute(pod, pod.container["command"], self.api, stdout=log, stderr=log)
        if pod.name in self.nodes():
            self.starts.append(pod.name)

    def execute(self, pod, command, api, **options):
        """Starts `command` with the environment variables and volumes of the pod's container."""
        def fetch(kind, name):
            found = api.call("GET", f"{self.base}/{kind}/{name}")
            if not found:
                raise FileNotFoundError(name)
            return found

        variables = self.variables(pod, fetch)
        steps = ["mount -t tmpfs none /var/lib", "mount -t tmpfs none /run"]
        volumes = {volume["name"]: volume for volume in pod.description["spec"].get("volumes", [])}
        for mount in pod.container.get("volumeMounts", []):
            folder = self.folder_of(pod, volumes[mount["name"]], fetch, api)
            steps += [f"mkdir -p {mount['mountPath']}", f"mount --bind {shlex.quote(str(folder))} {mount['mountPath']}"]
        steps += ["mkdir /run/bin", f"ln -s {shlex.quote(self.binary)} /run/bin/holdfast"]
        words = [pod.localize(expand(word, variables)) for word in command]
        return subprocess.Popen(["unshare", "--mount", "sh", "-ec", "; ".join([*steps, 'exec "$@"']), "sh", *words],
                                env={"PATH": "/run/bin:/usr/bin:/bin", **variables}, start_new_session=True, **options)

    def variables(self, pod, fetch):
        variables = {name: base64.b64decode(value).decode() for source in pod.container.get("envFrom", [])
                     for name, value in fetch("secrets", source["secretRef"]["name"])["data"].items()}
        for variable in pod.container.get("env", []):
            name = variable["name"]
            ((kind, source),) = variable.get("valueFrom", {"value": None}).items()
            if kind == "value":
                variables[name] = pod.localize(expand(variable.get("value", ""), variables))
            elif kind == "fieldRef":
                variables[name] = pod.description["metadata"][source["fieldPath"].removeprefix("metadata.")]
            elif kind == "configMapKeyRef":
                variables[name] = fetch("configmaps", source["name"])["data"][source["key"]]
            elif source["key"] in (keys := fetch("secrets", source["name"])["data"]) or not source.get("optional"):
                variables[name] = base64.b64decode(keys[source["key"]]).decode()
        return variables

    def folder_of(self, pod, volume, fetch, api):
        if "emptyDir" in volume:
            folder = self.folder / f"{pod.description['metadata']['uid']}-{volume['name']}"
            folder.mkdir(exist_ok=True)
            return folder
        if "persistentVolumeClaim" in volume:
            name = volume["persistentVolumeClaim"]["claimName"]
            claim = fetch("persistentvolumeclaims", name)
            api.call("PATCH", f"{self.base}/persistentvolumeclaims/{name}/status", {"status": {"phase": "Bound"}})
            return self.volume(claim)
        secret = fetch("secrets", volume["secret"]["secretName"])
        folder = self.folder / f"secret-{secret['metadata']['resourceVersion']}"
        if not folder.exists():
            folder.mkdir()
            for name, value in secret["data"].items():
                (folder / name).write_bytes(base64.b64decode(value))
                (folder / name).chmod(volume["secret"]["defaultMode"])
        return folder


def expand(text, variables):
    """Replaces $(NAME) and $$, as Kubernetes does in commands and variables."""
    return re.sub(r"\$\$|\$\(([^)]*)\)", lambda found: variables.get(found[1], found[0]) if found[1] else "$", text)
