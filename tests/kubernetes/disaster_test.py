"""Tests the procedures of docs/kubernetes-recovery.md. None may delete or change the data of a surviving pod."""

import json
import re
import time

import pytest

from buckets.stand_in import KEY_ID, SECRET, StandIn
from kubernetes.release import KEYS, MARKS, PATIENCE_SECONDS, WAIT, wait
from machines.namespaces import isolated

pytestmark = MARKS
WAIT_FOR_JOBS = [*WAIT, "--wait-for-jobs"]


def lose(release, *pods):
    """Deletes the pods and their volume claims, so that the pods come back with empty volumes."""
    release.kubelet.sick |= set(pods)
    wait("the pods to die", lambda: not any(release.kubelet.nodes()[pod].is_running() for pod in pods))
    release.kubectl("delete", "--wait=false", "pvc", *(f"data-{pod}" for pod in pods))
    release.kubectl("delete", "pod", *pods)
    release.kubelet.sick.clear()


def rescue(release, file):
    release.helm(f"rescue.file={file}")
    release.kubectl("wait", "--for=condition=complete", "job", "--selector=holdfast/rescues=holdfast",
                    f"--timeout={PATIENCE_SECONDS}s")
    (log,) = release.folder.glob("holdfast-rescue-*.log")
    assert "may lack the last writes" in log.read_text()


def first_folder(release, pod):
    return release.kubelet.volume(release.get("persistentvolumeclaims", f"data-{pod}")) / "data"


@isolated
def test_quorum_is_lost_and_the_survivor_is_restored(release, holdfast):
    release.helm()
    release.fill()
    revision = int(release.redis(0, "REVISION", f"key:{KEYS - 1}"))
    lose(release, "holdfast-1", "holdfast-2")
    release.kubelet.kill(release.kubelet.nodes()["holdfast-0"])
    wait("the survivor to run again", lambda: release.kubelet.starts.count("holdfast-0") == 2)
    wait("it to refuse clients", lambda: "CLUSTERDOWN" in release.redis(0, "DBSIZE"))
    rescue(release, "rescued.backup")

    assert "raise storage.generation" in release.helm("restore.file=rescued.backup", succeeds=False)
    assert "only with restore.file" in release.helm("storage.generation=1", succeeds=False)
    release.helm("rescue.file=", "restore.file=misspelled.backup", "storage.generation=1")
    release.kubectl("wait", "--for=condition=failed", "job", "--selector=holdfast/restores=holdfast",
                    f"--timeout={PATIENCE_SECONDS}s")
    assert "would start empty" in release.helm("restore.file=", succeeds=False)

    release.helm("restore.file=rescued.backup", "storage.generation=2", options=WAIT_FOR_JOBS)
    release.helm("restore.file=", options=WAIT_FOR_JOBS)
    release.settle(3)
    release.wait_for_keys()
    release.redis(1, "SET", "key:0", "new")
    assert int(release.redis(1, "REVISION", "key:0")) > revision
    assert "while the nodes are stopped" in release.helm("storage.generation=0", succeeds=False)
    survivor = first_folder(release, "holdfast-0")
    assert f"{KEYS} keys" in holdfast.must("backup", release.folder / "old", "--data", survivor)


@isolated
def test_each_shard_loses_its_quorum_and_is_replaced(release):
    release.helm("shards=2", options=WAIT_FOR_JOBS)
    release.fill()
    for shard, name in ((2, "holdfast-s2"), (1, "holdfast")):
        lose(release, f"{name}-0", f"{name}-1")
        for log in release.folder.glob("holdfast-rescue-*.log"):
            log.unlink()
        rescue(release, f"{name}.backup")
        starts = len(release.kubelet.starts)
        release.helm("rescue.file=", f"restore.file={name}.backup", f"restore.shard={shard}",
                     f"storage.shardGenerations.{shard}=1", options=WAIT_FOR_JOBS)
        release.helm("restore.file=", options=WAIT_FOR_JOBS)
        release.wait_for_slots(8192, 8192)
        release.wait_for_keys()
        assert all(pod.rpartition("-")[0] == name for pod in release.kubelet.starts[starts:])
        assert (first_folder(release, f"{name}-2") / "identity").exists()
        release.helm(options=WAIT_FOR_JOBS)  # checks that running the chart's job again succeeds too


@pytest.fixture
def s3(release):
    with StandIn() as server:
        release.kubectl("create", "secret", "generic", "aws", f"--from-literal=AWS_ACCESS_KEY_ID={KEY_ID}",
                        f"--from-literal=AWS_SECRET_ACCESS_KEY={SECRET}")
        yield server


@isolated
def test_shard_moment_and_backup_come_back_from_a_bucket(release, holdfast, s3):
    tool = holdfast.having(AWS_ENDPOINT_URL=s3.url, AWS_ACCESS_KEY_ID=KEY_ID, AWS_SECRET_ACCESS_KEY=SECRET)
    archive = "s3://saved/shop/archive"

    def await_archive():
        now_ms = time.time() * 1000

        def is_current():
            done = tool.run("verify", archive, "--json")
            return done.returncode == 0 and json.loads(done.stdout)["ranges"][-1]["to_ms"] > now_ms

        wait("the archive to have this moment", is_current)

    def restore(*values):
        release.helm(*values, options=WAIT_FOR_JOBS)
        release.helm("restore.file=", "restore.until=", options=WAIT_FOR_JOBS)
        release.wait_for_keys()

    release.helm("replicas=1", "shards=2", "bucket.url=s3://saved/shop", "bucket.secretName=aws",
                 "archive.enabled=true", f"bucket.env.AWS_ENDPOINT_URL={s3.url}", "backup.schedule=0 0 29 2 *",
                 options=WAIT_FOR_JOBS)
    release.fill(1)
    release.kubectl("create", "job", "now", "--from=cronjob/holdfast-backup")
    release.kubectl("wait", "--for=condition=complete", "job/now", f"--timeout={PATIENCE_SECONDS}s")
    (backup,) = s3.names("^shop/backups/")
    await_archive()

    lose(release, "holdfast-s2-0")
    restore(f"restore.file={archive}", "restore.shard=2", "storage.shardGenerations.2=1")
    await_archive()

    assert release.redis(0, "FLUSHALL") == "OK"
    await_archive()
    entry = re.findall(r"--until (\S+)", tool.must("log", archive, "--command=FLUSHALL"))[0]
    restore(f"restore.file={archive}", f"restore.until={entry}", "restore.shard=0", "storage.generation=1",
            "bucket.url=s3://saved/second")
    wait("a new archive", lambda: s3.names("^second/archive/base"))

    assert release.redis(0, "FLUSHALL") == "OK"
    restore(f"restore.file=s3://saved/{backup}", "storage.generation=2", "archive.enabled=false")


@isolated
def test_survivor_goes_through_a_bucket(release, s3):
    release.helm("bucket.secretName=aws", f"bucket.env.AWS_ENDPOINT_URL={s3.url}")
    release.fill()
    lose(release, "holdfast-0", "holdfast-2")
    rescue(release, "s3://saved/rescued.backup")
    release.helm("rescue.file=", "restore.file=s3://saved/rescued.backup", "storage.generation=1",
                 options=WAIT_FOR_JOBS)
    release.helm("restore.file=", options=WAIT_FOR_JOBS)
    release.wait_for_keys()
    assert release.get("persistentvolumeclaims", "holdfast-backups") is None
