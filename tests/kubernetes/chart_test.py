"""Tests the procedures of docs/kubernetes.md. Each test has its own Kubernetes control plane."""

import os
import subprocess

from kubernetes.release import KEYS, MANIFEST, MARKS, PATIENCE_SECONDS, WAIT, packaging_of_last_release, run, wait
from machines.namespaces import isolated

pytestmark = MARKS


@isolated
def test_wait_of_helm_ends_although_the_job_ends_before_the_pods_are_ready(release):
    def jobs():
        return {job["metadata"]["name"]: job for job in release.get("jobs", group="apis/batch/v1")["items"]}

    release.helm(options=[*WAIT, "--wait-for-jobs"])
    (first,) = jobs()
    release.helm("settings.max-clients=777", "minReadySeconds=2", options=WAIT)
    ((second, job),) = jobs().items()
    assert second != first and "ttlSecondsAfterFinished" not in job["spec"]
    release.run("helm", "rollback", "holdfast", *WAIT, "--wait-for-jobs")
    assert list(jobs()) == [first]


@isolated
def test_wait_of_helm_ends_before_the_first_backup(release):
    """`helm --wait` waits until the backup volume is bound, which must not take until the first scheduled backup.

    Like a WaitForFirstConsumer storage class, the fake kubelet binds a volume only when a pod uses it. The chart runs
    the job `holdfast-bind` for that purpose.
    """
    release.helm("backup.schedule=0 0 29 2 *", options=[*WAIT, "--wait-for-jobs"])
    release.helm("backup.keepDays=30", options=WAIT)
    assert "holdfast-bind" not in release.kubectl("get", "jobs")


@isolated
def test_scale_up_down_and_up_with_the_volumes_left_over(release):
    release.helm()
    release.fill()
    release.helm("replicas=5")
    release.settle(5)
    # Scale down while holdfast-4 is dead, to cover both cases: holdfast-3 learns of its removal while it runs, and
    # holdfast-4 only when it starts again.
    release.kubelet.sick.add("holdfast-4")
    release.helm("replicas=3")
    release.settle(3)
    release.wait_for_doctor()
    release.kubelet.sick.clear()
    assert len(release.get("persistentvolumeclaims")["items"]) == 5
    release.redis(0, "SET", "meanwhile", "1")
    release.helm("replicas=5")
    release.settle(5, KEYS + 1)
    release.wait_for_doctor()
    assert sorted(release.kubelet.starts) == [f"holdfast-{ordinal}" for ordinal in (0, 1, 2, 3, 3, 4, 4)]


@isolated
def test_scale_down_by_more_than_a_majority(release):
    release.helm("replicas=7")
    release.fill(7)
    release.helm("replicas=3")
    release.settle(3)


@isolated
def test_one_replica_with_ipv6_grows_and_shrinks(release):
    release.helm("replicas=1", "ipv6=true", "serviceAccount.create=true", "service.type=NodePort",
                 "service.preferSameZone=true", options=[*WAIT, "--wait-for-jobs"])
    release.fill(1)
    assert release.get("services", "holdfast")["spec"]["trafficDistribution"]
    for replicas in (3, 1):
        release.helm(f"replicas={replicas}")
        release.settle(replicas)
    assert all(":" in pod.address for pod in release.kubelet.nodes().values())
    release.helm("shards=2", options=[*WAIT, "--wait-for-jobs"])
    release.wait_for_keys()
    assert "8192" in release.holdfast("shard", "status")[1]


@isolated
def test_enlarge_the_volumes(release):
    release.api.call("POST", "/apis/storage.k8s.io/v1/storageclasses", {
        "metadata": {"name": "growing"}, "provisioner": "stand-in", "allowVolumeExpansion": True})
    release.helm("storage.className=growing")
    release.fill()
    for ordinal in range(3):
        release.kubectl("patch", "pvc", f"data-holdfast-{ordinal}", "--patch",
                        '{"spec": {"resources": {"requests": {"storage": "20Gi"}}}}')
    release.kubectl("delete", "statefulset", "holdfast", "--cascade=orphan")
    release.helm("storage.size=20Gi", "replicas=4")
    release.settle(4)
    assert {claim["spec"]["resources"]["requests"]["storage"]
            for claim in release.get("persistentvolumeclaims")["items"]} == {"20Gi"}
    assert len(release.kubelet.starts) == 4


@isolated
def test_update_with_a_sick_pod_takes_no_second_voter(release):
    release.helm()
    release.fill()
    release.kubelet.fewest_nodes = 3
    release.kubelet.sick.add("holdfast-0")
    wait("the sick pod to be unready", lambda: not release.is_ready(0))
    release.helm("settings.max-clients=777")
    wait("the deleted pod to wait", lambda: "not stopping yet" in release.kubelet.log("holdfast-2"))
    wait("a write", lambda: release.redis(1, "SET", "meanwhile", "1") == "OK")
    release.kubelet.sick.clear()
    release.settle(3, KEYS + 1)
    assert release.kubelet.fewest_nodes == 2
    assert "777" in release.redis(0, "CONFIG", "GET", "max-clients")


@isolated
def test_empty_pods_found_no_second_cluster(release):
    release.helm("replicas=5")
    release.fill(5)
    release.delete_with_volumes(1)
    release.settle(5)
    release.helm("replicas=0")
    wait("all pods to end", lambda: not release.kubelet.nodes())
    release.kubectl("delete", "pvc", *(f"data-holdfast-{ordinal}" for ordinal in range(3)))
    release.kubelet.sick |= {"holdfast-3", "holdfast-4"}
    for log in release.folder.glob("*.log"):
        log.unlink()
    release.helm("replicas=5")
    wait("the empty pods to wait for the others", lambda: release.is_logged(0, "Missing: 4 at"))
    release.kubelet.sick.clear()
    for ordinal in range(3):
        wait("the empty pods to find the cluster", lambda: release.is_logged(ordinal, "the cluster exists already"))
    assert not any(release.is_logged(ordinal, "a new cluster begins: ") for ordinal in range(5))


@isolated
def test_change_the_password_and_the_secret(release):
    old, new = release.password, "second-password"
    release.helm()
    release.fill()
    assert release.redis(0, "ACL", "SETUSER", "default", f">{new}") == "OK"
    release.set_secret({"password": new})
    release.restart()
    release.password = new
    assert release.redis(0, "ACL", "SETUSER", "default", f"<{old}") == "OK"
    for own, other in ((release.secret, "a-secret"), ("a-secret", release.secret), ("a-secret", "")):
        release.set_secret({"cluster-secret": own, "other-cluster-secret": other})
        release.restart()
    release.delete_with_volumes(2)
    release.settle(3)
    release.wait_for_doctor()
    release.password = old
    assert "WRONGPASS" in release.redis(1, "DBSIZE")


@isolated
def test_back_up_and_restore_with_tls(release, holdfast):
    certs = release.folder / "certs"
    holdfast.must("certs", certs, "--hosts", ",".join(map(release.host, range(3))))
    release.kubectl("create", "secret", "generic", "tls", f"--from-file=ca.crt={certs}/ca.crt",
                    f"--from-file=tls.crt={certs}/node-1.crt", f"--from-file=tls.key={certs}/node-1.key")
    release.helm()
    release.fill()
    release.tls = ["--tls", "--cacert", str(certs / "ca.crt")]
    values = ("tls.secretName=tls", "backup.schedule=0 0 29 2 *")
    for allows_plaintext in ("true", "false"):
        release.helm(*values, f"settings.allow-plaintext={allows_plaintext}")
        release.settle(3)
    release.wait_for_doctor()
    backups = release.kubelet.volume(release.get("persistentvolumeclaims", "holdfast-backups"))
    outdated = backups / "2001-01-01T000000Z.backup"
    outdated.touch()
    os.utime(outdated, (1e9, 1e9))
    release.kubectl("create", "job", "now", "--from=cronjob/holdfast-backup")
    release.kubectl("wait", "--for=condition=complete", "job/now", f"--timeout={PATIENCE_SECONDS}s")
    (backup,) = backups.glob("*.backup")
    assert backup != outdated
    release.redis(0, "FLUSHALL")

    restore = f"restore.file={backup.name}"
    assert "this one runs" in release.helm(restore, succeeds=False)
    release.run("helm", "uninstall", "holdfast")
    wait("all pods to end", lambda: not release.kubelet.nodes())
    assert "an earlier cluster" in release.helm(*values, restore, succeeds=False)
    release.kubectl("delete", "pvc", "--selector=app.kubernetes.io/name=holdfast")
    release.helm(*values, restore, options=["--wait", "--wait-for-jobs"])
    release.helm("restore.file=")
    release.settle(3)


@isolated
def test_manifest_applies_over_that_of_the_last_release(release):
    release.kubectl("apply", "--filename", packaging_of_last_release(release.folder) / "kubernetes.yaml")
    release.fill()
    release.kubelet.fewest_nodes = 3
    release.kubectl("apply", "--filename", MANIFEST)
    release.settle(3)
    release.helm("replicas=4", options=["--take-ownership", "--server-side=false"])
    release.settle(4)
    assert release.kubelet.fewest_nodes == 2


@isolated
def test_full_disks_stay_in_the_service_and_deleting_helps(release):
    release.kubelet.sick |= {f"holdfast-{ordinal}" for ordinal in range(3)}
    release.helm()
    wait("the claims", lambda: len(release.get("persistentvolumeclaims")["items"]) == 3)
    volumes = [release.kubelet.volume(claim) for claim in release.get("persistentvolumeclaims")["items"]]
    for volume in volumes:
        run("mount", "-t", "tmpfs", "-o", "size=32m", "none", volume)
    release.kubelet.sick.clear()
    release.fill()
    for number in range(12):
        release.redis(0, "-x", "SET", f"large:{number}", stdin=os.urandom(500_000).hex())
    # Only the node that gets this command makes a snapshot. That node then has a short log and a large snapshot.
    assert release.holdfast("snapshot")[0] == 0

    # Fills all volumes, as another program on the same disks might, and tells whether each node reports a full disk.
    def is_full_everywhere():
        for volume in volumes:
            subprocess.run(f"cat /dev/zero >>{volume}/other", shell=True, stderr=subprocess.DEVNULL)
        return all(f"the disk of node {ordinal + 1} is full" in release.redis(ordinal, "SET", "key:0", "0")
                   for ordinal in range(3))

    wait("all disks to be full", is_full_everywhere)
    assert is_full_everywhere()
    wait("all pods to be ready", lambda: all(pod.passes("readinessProbe") for pod in release.kubelet.nodes().values()))
    assert release.redis(1, "DEL", *(f"large:{number}" for number in range(12))) == "12"
    for ordinal in range(3):
        wait("a write", lambda: release.redis(ordinal, "SET", "key:0", "0") == "OK")
