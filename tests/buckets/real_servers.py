"""Starts MinIO, SeaweedFS or Ceph on the loopback interface, with a bucket named `saved`."""

import json
import os
import subprocess
import textwrap
import uuid
from pathlib import Path

from buckets.stand_in import KEY_ID, SECRET
from harness import HOST, Process, free_port, wait_until


class RealServer(Process):
    def __init__(self, program, folder):
        super().__init__()
        self.program, self.folder, self.port = program, folder, free_port()
        self.url = f"http://{HOST}:{self.port}"
        folder.mkdir()
        self.command = self.prepare()

    def start(self):
        self.launch([self.program, *self.command], cwd=self.folder, env={
            "PATH": os.environ["PATH"], "HOME": str(self.folder), "MINIO_ROOT_USER": KEY_ID,
            "MINIO_ROOT_PASSWORD": SECRET, "MINIO_UPDATE": "off", "MINIO_BROWSER": "off"})

    def create_bucket(self):
        def takes_an_object():
            assert self.is_running(), self.log()
            self.ask("PUT", "saved")
            return self.ask("PUT", "saved/probe", "--data-binary", "x" * 5000) == "200"

        wait_until("the bucket", takes_an_object)

    def ask(self, method, path, *options, digest="UNSIGNED-PAYLOAD"):
        """Sends a signed request, and returns the HTTP status code."""
        return subprocess.run(
            ["curl", "-s", "--noproxy", "*", "-m", "20", "-o", os.devnull, "-w", "%{http_code}", "-X", method, *options,
             "--aws-sigv4", "aws:amz:us-east-1:s3", "-u", f"{KEY_ID}:{SECRET}", "-H",
             f"x-amz-content-sha256: {digest}", f"{self.url}/{path}"], capture_output=True, text=True).stdout


class Minio(RealServer):
    variable = "HOLDFAST_MINIO"

    def prepare(self):
        return ["server", "--quiet", "--address", f"{HOST}:{self.port}", self.folder / "data"]


class SeaweedFs(RealServer):
    variable = "HOLDFAST_WEED"

    def prepare(self):
        user = {"name": KEY_ID, "credentials": [{"accessKey": KEY_ID, "secretKey": SECRET}], "actions": ["Admin"]}
        (self.folder / "s3.json").write_text(json.dumps({"identities": [user]}))
        ports = [f"-{part}.port{kind}={free_port()}"
                 for part in ("master", "volume", "filer") for kind in ("", ".grpc")]
        return ["server", f"-dir={self.folder}", f"-ip={HOST}", f"-ip.bind={HOST}", *ports, "-master.telemetry=false",
                "-master.volumeSizeLimitMB=1024", "-volume.max=100", "-s3", "-s3.config=s3.json",
                f"-s3.port={self.port}", f"-s3.port.grpc={free_port()}", "-s3.port.iceberg=0",
                "-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock"]


class Ceph(RealServer):
    """Runs Ceph's S3 gateway, with one monitor and one storage daemon that keeps its objects in memory."""

    variable = "HOLDFAST_RADOSGW"

    def __exit__(self, *_):
        for process in (self, self.storage, self.monitor):
            process.kill()

    def prepare(self):
        self.monitor, self.storage = Process(), Process()
        (self.folder / "ceph.conf").write_text(textwrap.dedent(f"""
            [global]
            fsid = {uuid.uuid4()}
            mon host = v2:{HOST}:{free_port()}
            auth cluster required = none
            auth service required = none
            auth client required = none
            ms bind msgr1 = false
            ms mon client mode = crc
            admin socket =
            log file =
            mon cluster log to file = false
            run dir = {self.folder}
            crash dir = {self.folder}
            mon data = {self.folder}/monitor
            mon data avail crit = 0
            osd data = {self.folder}/storage
            osd objectstore = memstore
            osd pool default size = 1
            osd pool default pg num = 1
            osd crush chooseleaf type = 0
            rgw data = {self.folder}
            rgw frontends = beast endpoint={HOST}:{self.port}
            [osd]
            public addr = {HOST}
            cluster addr = {HOST}
            """))
        return ["-c", self.folder / "ceph.conf", "-d"]

    def start(self):
        if not self.monitor.is_running():
            self._run("ceph-mon", "-i", "a", "--mkfs")
            self.monitor.launch(self._words("ceph-mon", "-i", "a", "-f"))
            (self.folder / "storage").mkdir()
            self._run("ceph", "osd", "create")
            self._run("ceph-osd", "-i", "0", "--mkfs")
            self.storage.launch(self._words("ceph-osd", "-i", "0", "-f"))
            self._run("radosgw-admin", "user", "create", "--uid=tests", "--display-name=tests",
                      f"--access-key={KEY_ID}", f"--secret={SECRET}")
        super().start()

    def _words(self, name, *words):
        return [Path(self.program).with_name(name), "-c", self.folder / "ceph.conf", *words]

    def _run(self, name, *words):
        Process(self._words(name, *words)).finish()
