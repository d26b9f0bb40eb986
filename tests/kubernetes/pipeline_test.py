"""Runs typical commands of deployment pipelines. No command may remove a shard that still owns slots."""

import concurrent.futures
import json
import shutil

import yaml

from kubernetes.release import CHART, MARKS, WAIT, packaging_of_last_release, wait
from machines.namespaces import isolated

pytestmark = MARKS
WAIT_FOR_JOBS = [*WAIT, "--wait-for-jobs"]
SHARD_PORT = "settings.shard-listen=0.0.0.0:7379"
KINDS = "statefulsets,services,poddisruptionbudgets"
SECOND_SHARD = {f"holdfast-s2-{ordinal}" for ordinal in range(3)}


def objects_of_second_shard(release):
    return release.kubectl("get", KINDS, "--output=name").count("holdfast-s2")


def assert_both_shards_serve(release):
    assert objects_of_second_shard(release) == 3
    release.wait_for_slots(8192, 8192)
    release.wait_for_keys()


def fail_to_grow(release, *options):
    """Runs a `helm upgrade` to two shards that fails after the new shard has received its slots.

    An invalid post-upgrade hook causes the failure. It imitates a failed smoke test in a deployment pipeline.
    """
    chart = shutil.copytree(CHART, release.folder / "failing")
    (chart / "templates/invalid.yaml").write_text(yaml.safe_dump({
        "apiVersion": "v1", "kind": "ConfigMap", "data": {"no valid key": ""},
        "metadata": {"name": "invalid", "annotations": {"helm.sh/hook": "post-upgrade"}}}))
    assert "post-upgrade" in release.helm("shards=2", options=[*options, *WAIT_FOR_JOBS], succeeds=False, chart=chart)


@isolated
def test_shards_go_up_down_and_up_over_the_old_volumes(release):
    release.helm()
    release.fill()
    for count in (2, 1, 2):
        release.helm(f"shards={count}", options=WAIT_FOR_JOBS)
        wait("the pods of these shards", lambda: len(release.kubelet.nodes()) == 3 * count)
        assert objects_of_second_shard(release) == 3 * (count - 1)
        release.wait_for_slots(*[16384 // count] * count)
        release.wait_for_keys()


@isolated
def test_rollback_leaves_a_shard_running_and_the_next_upgrade_empties_it(release):
    release.helm()
    release.fill()
    release.helm("shards=2", options=WAIT_FOR_JOBS)
    for revision in (1, 2, 1):
        release.run("helm", "rollback", "holdfast", revision, *WAIT_FOR_JOBS)
        assert_both_shards_serve(release)
    release.helm(options=WAIT_FOR_JOBS)
    assert objects_of_second_shard(release) == 0
    release.wait_for_slots(16384)
    release.wait_for_keys()


@isolated
def test_failed_upgrade_leaves_the_new_shard_running(release):
    release.helm(SHARD_PORT)
    release.fill()
    fail_to_grow(release, "--rollback-on-failure")
    assert_both_shards_serve(release)
    release.helm("shards=2", options=WAIT_FOR_JOBS)
    assert_both_shards_serve(release)


@isolated
def test_deleted_shard_serves_until_the_upgrade_is_repeated(release):
    """--cleanup-on-fail deletes the new shard although it has slots, so its pods must delay their termination.

    The chart's annotations can't prevent the deletion: this option ignores them, as does `kubectl apply --prune`.
    """
    release.helm(SHARD_PORT)
    release.fill()
    fail_to_grow(release, "--cleanup-on-fail")
    wait("a deleted pod to wait", lambda: "not stopping yet" in release.kubelet.log("holdfast-s2-2"))
    release.wait_for_keys()
    release.helm("shards=2", options=WAIT_FOR_JOBS)
    assert_both_shards_serve(release)


@isolated
def test_only_a_new_shard_moves_slots_and_uninstall_takes_all(release):
    release.helm("shards=2", options=WAIT_FOR_JOBS)
    assert release.holdfast("shard", "move", "0-16383", "--to=1")[0] == 0
    release.helm("backup.keepDays=30", options=WAIT_FOR_JOBS)
    release.wait_for_slots(16384, 0)
    release.helm("shards=3", options=WAIT_FOR_JOBS)
    release.wait_for_slots(5462, 5461, 5461)
    release.run("helm", "uninstall", "holdfast")
    assert release.kubectl("get", KINDS, "--output=name") == ""
    wait("all pods to end", lambda: not release.kubelet.nodes())


@isolated
def test_rendered_chart_is_applied_and_pruned_as_by_argo_cd(release):
    def sync(shards):
        output = release.run("helm", "template", "holdfast", CHART, f"--set=shards={shards},{SHARD_PORT}")
        release.kubectl("apply", "--filename=-", stdin=output)
        wanted = {(one["kind"], one["metadata"]["name"]) for one in yaml.safe_load_all(output) if one}
        for one in json.loads(release.kubectl("get", KINDS, "--output=json"))["items"]:
            name = one["kind"], one["metadata"]["name"]
            options = one["metadata"]["annotations"].get("argocd.argoproj.io/sync-options", "")
            if name not in wanted and "Prune=false" not in options:
                release.kubectl("delete", *name)
        wait("the job to end", lambda: not release.get("jobs", group="apis/batch/v1")["items"])

    sync(1)
    release.fill()
    for shards in (2, 2, 1):
        sync(shards)
        assert_both_shards_serve(release)
    assert release.holdfast("shard", "remove", "2")[0] == 0
    release.kubectl("delete", "statefulset/holdfast-s2", "pdb/holdfast-s2", "service/holdfast-s2-nodes")
    wait("the pods of the empty shard to end", lambda: len(release.kubelet.nodes()) == 3)
    release.wait_for_keys()


@isolated
def test_service_is_never_empty_from_the_last_release_to_the_loss_of_shard_1(release):
    def is_upgraded(upgrade):
        assert release.served_pods()
        return upgrade.done()

    release.helm("shards=2", chart=packaging_of_last_release(release.folder) / "chart")
    wait("all pods", lambda: len(release.served_pods()) == 6)
    release.wait_for_slots(8192, 8192)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        upgrade = pool.submit(release.helm, options=WAIT_FOR_JOBS)
        wait("the upgrade", lambda: is_upgraded(upgrade))
        upgrade.result()
    release.kubelet.sick |= {"holdfast-0", "holdfast-1"}
    wait("the service to lead to the other shard", lambda: release.served_pods() == SECOND_SHARD)
