"""Starts MinIO or SeaweedFS on the loopback interface, with a bucket named `saved`."""

import json
import os
import subprocess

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

    def ask(self, method, path, *options):
        """Sends a signed request, and returns the HTTP status code."""
        return subprocess.run(
            ["curl", "-s", "--noproxy", "*", "-m", "20", "-o", os.devnull, "-w", "%{http_code}", "-X", method, *options,
             "--aws-sigv4", "aws:amz:us-east-1:s3", "-u", f"{KEY_ID}:{SECRET}", "-H",
             "x-amz-content-sha256: UNSIGNED-PAYLOAD", f"{self.url}/{path}"], capture_output=True, text=True).stdout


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
