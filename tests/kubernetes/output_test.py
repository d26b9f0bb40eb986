"""Tests the manifests that the Helm chart renders."""

import json
import re
import shutil
import subprocess

import pytest
import yaml

from harness import ROOT
from harness.marks import shapeless
from kubernetes.release import CHART, MANIFEST, run
from machines.namespaces import needs

pytestmark = [shapeless("no server runs"), needs("helm")]


def render(values=None, options=(), chart=CHART):
    output = run("helm", "template", "db", chart, "--values=-", *options, stdin=json.dumps(values or {}))
    objects = [one for one in yaml.safe_load_all(output) if one]
    named = {(one["kind"], one["metadata"]["name"]): one for one in objects}
    assert len(named) == len(objects)
    return named


def pods_of(objects):
    specs = (one["spec"].get("jobTemplate", one)["spec"] for one in objects.values() if "spec" in one)
    return [spec["template"] for spec in specs if "template" in spec]


def test_plain_manifest_is_the_default_output():
    assert run(ROOT / "scripts/render-manifest") == MANIFEST.read_text()


def test_objects_of_operators_fit_the_others():
    output = run("helm", "template", "db", CHART, "--namespace=shop",
                 "--set=tls.issuerRef.name=ca,monitoring.rules=true,monitoring.serviceMonitor=true")
    objects = {(one["kind"], one["metadata"]["name"]): one for one in yaml.safe_load_all(output) if one}
    alerts = yaml.safe_load((ROOT / "packaging/monitoring/alerts.yml").read_text())
    assert objects["PrometheusRule", "db"]["spec"] == alerts
    monitor, certificate = objects["ServiceMonitor", "db"]["spec"], objects["Certificate", "db"]["spec"]
    assert monitor["selector"]["matchLabels"] == objects["Service", "db-nodes"]["metadata"]["labels"]
    assert monitor["endpoints"][0]["tlsConfig"]["serverName"] == "db-0.db-nodes.shop.svc"
    assert "*.db-nodes.shop.svc" in certificate["dnsNames"]
    _, volume = objects["StatefulSet", "db"]["spec"]["template"]["spec"]["volumes"]
    assert volume["secret"]["secretName"] == certificate["secretName"]


def test_each_shard_has_its_own_pods():
    output = run("helm", "template", "db", CHART, "--namespace=shop", "--set=shards=3,tls.issuerRef.name=ca")
    objects = {(one["kind"], one["metadata"]["name"]): one for one in yaml.safe_load_all(output) if one}
    for shard, name in enumerate(("db", "db-s2", "db-s3"), 1):
        pod = objects["StatefulSet", name]["spec"]["template"]
        assert {"name": "HOLDFAST_SHARD", "value": str(shard)} in pod["spec"]["containers"][0]["env"]
        own = objects["Service", f"{name}-nodes"]["spec"]["selector"]
        assert objects["PodDisruptionBudget", name]["spec"]["selector"]["matchLabels"] == own
        assert pod["metadata"]["labels"] == {**own, **objects["Service", "db"]["spec"]["selector"]}
        assert f"*.{name}-nodes.shop.svc" in objects["Certificate", "db"]["spec"]["dnsNames"]
    assert output.count("holdfast shard add") == 2


def test_second_shard_restarts_no_node_that_has_a_shard_port():
    def first_nodes(shards):
        output = run("helm", "template", "db", CHART, f"--set=shards={shards},settings.shard-listen=0.0.0.0:7379")
        return next(each for each in yaml.safe_load_all(output) if each and each["kind"] == "StatefulSet")

    assert first_nodes(1) == first_nodes(2)


def test_wrong_values_are_refused():
    for value, named in (("replicas=2", "/replicas"), ("replica=5", "'replica'"), ("tls.secret=mine", "'secret'"),
                         ("settings.password=mine", "settings.password"), ("memory.maxmemory=3gb", "does not fit"),
                         ("settings.data-tiering=true", "dataTiering"), ("dataTiering=on", "/dataTiering"),
                         ("settings.listen=[::]:7000", "ends with :6379"), ("archive.enabled=true", "bucket.url"),
                         ("podLabels.holdfast/store=x", "selects the nodes"), ("restore.shard=2", "several shards"),
                         ("restore.file=a,restore.until=10m ago", "a fixed time"), ("fullnameOverride=A", "a letter"),
                         ("archive.enabled=true,bucket.url=s3://b/a,restore.file=s3://b/a/archive", "a new archive")):
        assert named in run("helm", "template", CHART, "--set", value, succeeds=False)


def test_job_of_a_rendered_chart_makes_room_for_the_next_apply():
    output = run("helm", "template", CHART, "--set=backup.schedule=@daily")
    (job,) = (one for one in yaml.safe_load_all(output) if one and one["kind"] == "Job")
    assert job["spec"]["ttlSecondsAfterFinished"] == 0
    (of_argo_cd,) = (one for one in render(options=["--api-versions=batch/v1/Job"]).values() if one["kind"] == "Job")
    assert of_argo_cd["spec"]["ttlSecondsAfterFinished"] > 0


def test_memory_limit_alone_gives_settings_that_a_node_accepts(holdfast, tmp_path):
    for limit, mib, request in (("512Mi", 512, "512Mi"), ("1.5Gi", 1536, "1.5Gi"), ("2Gi", 2048, "2Gi"),
                                ("2750Mi", 2750, "2Gi"), ("3G", 2861, "2Gi")):
        output = run("helm", "template", CHART, f"--set=memory.limit={limit}")
        nodes = next(one for one in yaml.safe_load_all(output) if one and one["kind"] == "StatefulSet")
        (container,) = nodes["spec"]["template"]["spec"]["containers"]
        assert container["resources"]["requests"]["memory"] == request
        flags = [f"--maxmemory={one['value']}" for one in container["env"] if one["name"] == "HOLDFAST_MAXMEMORY"]
        holdfast.must("server", "--check", f"--data={tmp_path}/data", "--listen=127.0.0.1:0",
                      "--peer-listen=127.0.0.1:0", f"--memory-limit={mib}mb", *flags)


@pytest.mark.parametrize("mib, settings", [
    (128, {}), (4096, {}), (40000, {}), (4096, {"max-value-bytes": "256mb", "max-pending-bytes": "0.5gb"}),
    (1000, {"maxmemory-clients": "10%"}), (2048, {"max-pending-bytes": 4000000, "maxmemory-clients": "300M"})])
def test_chart_and_server_accept_the_same_maxmemory(holdfast, tmp_path, mib, settings):
    def template(maxmemory):
        values = {"memory": {"limit": f"{mib}Mi", "maxmemory": maxmemory}, "settings": settings}
        return subprocess.run(["helm", "template", CHART, "--values=-"], input=json.dumps(values), text=True,
                              capture_output=True)

    highest = int(re.search(r"at most (\d+)mb", template("1tb").stderr)[1])
    for maxmemory, fits in ((f"{highest}mb", True), ((highest << 20) + 1, False), ("0", False)):
        check = holdfast.run("server", "--check", f"--data={tmp_path}/data", "--listen=127.0.0.1:0",
                             "--peer-listen=127.0.0.1:0", f"--memory-limit={mib}mb", f"--maxmemory={maxmemory}",
                             *(f"--{name}={value}" for name, value in settings.items()))
        assert (template(maxmemory).returncode == 0, check.returncode == 0) == (fits, fits)


def test_sizes_that_a_node_refuses_are_refused():
    for value in ("memory.limit=100Mi", "memory.limit=512m", "memory.limit=4GB", "memory.maxmemory=half",
                  "settings.max-value-bytes=1gb", "settings.max-value-bytes=200mb", "settings.segment-bytes=4kb",
                  "settings.maxmemory-clients=0", "settings.maxmemory-clients=4gb", "settings.max-key-bytes=100mb"):
        refusal = run("helm", "template", CHART, "--set", value, succeeds=False)
        assert value.partition("=")[0].partition(".")[2] in refusal


ALL_OBJECTS = {"shards": 2, "backup": {"schedule": "@daily"}, "tls": {"issuerRef": {"name": "ca"}},
               "monitoring": {"rules": True, "serviceMonitor": True}, "serviceAccount": {"create": True},
               "bucket": {"url": "s3://b/db", "secretName": "aws"}, "archive": {"enabled": True}}


def test_chart_is_a_dependency_with_a_name_of_its_own(tmp_path):
    shutil.copytree(CHART, tmp_path / "charts/holdfast")
    (tmp_path / "Chart.yaml").write_text(json.dumps({
        "apiVersion": "v2", "name": "shop", "version": "1.0.0",
        "dependencies": [{"name": "holdfast", "version": "*", "condition": "holdfast.enabled"}]}))
    assert render({"holdfast": {"enabled": False}}, chart=tmp_path) == {}
    for naming, name in (({"nameOverride": "store"}, "db-store"), ({"fullnameOverride": "cache"}, "cache")):
        values = {"enabled": True, "rescue": {"file": "x"}, **naming, **ALL_OBJECTS}
        objects = render({"holdfast": values}, chart=tmp_path)
        assert ("StatefulSet", f"{name}-s2") in objects
        assert not re.search(r"(?<!/)\bdb\b", json.dumps(list(objects.values())).replace("db-store", ""))


@pytest.mark.parametrize("task", [{"rescue": {"file": "x"}}, {"restore": {"file": "x"}}])
def test_usual_values_reach_all_objects_and_pods(task):
    variable, mount = {"name": "TZ", "value": "UTC"}, {"name": "ca", "mountPath": "/run/ca"}
    volume = {"name": "ca", "configMap": {"name": "ca"}}
    objects = render({
        **ALL_OBJECTS, **task, "commonLabels": {"team": "shop"}, "podLabels": {"tier": 1}, "extraEnv": [variable],
        "extraEnvFrom": [{"configMapRef": {"name": "more"}}], "extraVolumes": [volume], "extraVolumeMounts": [mount],
        "podSecurityContext": {"runAsUser": None, "fsGroup": 5}, "securityContext": {"runAsGroup": 7}})
    assert all(one["metadata"]["labels"]["team"] == "shop" for one in objects.values())
    assert len(pods_of(objects)) == 6
    for pod in pods_of(objects):
        spec, (container,) = pod["spec"], pod["spec"]["containers"]
        assert pod["metadata"]["labels"].items() >= {("team", "shop"), ("tier", "1")}
        assert spec["serviceAccountName"] == "db" and volume in spec["volumes"]
        assert "runAsUser" not in spec["securityContext"] and spec["securityContext"]["fsGroup"] == 5
        assert container["securityContext"].items() >= {"runAsGroup": 7, "readOnlyRootFilesystem": True}.items()
        assert variable in container["env"] and mount in container["volumeMounts"]
        assert {"configMapRef": {"name": "more"}} in container["envFrom"]
        assert ({"secretRef": {"name": "aws"}} in container["envFrom"]) == (container["name"] in ("backup", "archive"))


def test_data_tiering_reaches_the_nodes_of_all_shards():
    for is_on in (False, True):
        objects = render({"shards": 2, "dataTiering": is_on})
        for name in ("db", "db-s2"):
            (container,) = objects["StatefulSet", name]["spec"]["template"]["spec"]["containers"]
            assert ({"name": "HOLDFAST_DATA_TIERING", "value": "yes"} in container["env"]) == is_on


@pytest.mark.parametrize("task", ["rescue", "restore"])
def test_large_store_meets_no_deadline_and_its_jobs_get_temporary_volumes(task):
    objects = render({**ALL_OBJECTS, task: {"file": "x"}, "dataTiering": True,
                      "temporary": {"size": "1Ti", "className": "fast"}})
    assert not re.search("activeDeadlineSeconds|startupProbe", json.dumps(list(objects.values())))
    claim = {"accessModes": ["ReadWriteOnce"], "storageClassName": "fast",
             "resources": {"requests": {"storage": "1Ti"}}}
    for pod in pods_of(objects):
        (volume,) = (one for one in pod["spec"]["volumes"] if one["name"] == "temporary")
        if pod["spec"]["containers"][0]["name"] in ("backup", task):
            assert volume == {"name": "temporary", "ephemeral": {"volumeClaimTemplate": {"spec": claim}}}
        else:
            assert volume == {"name": "temporary", "emptyDir": {}}


@pytest.mark.parametrize("commit", ["da20be4e", "2f544f9d"], ids=["0.5.0", "0.7.0"])
def test_values_of_an_earlier_chart_give_the_same_objects(commit, tmp_path):
    """Renders the current templates with the values that `helm upgrade --reuse-values` keeps from the installation."""
    chart = shutil.copytree(CHART, tmp_path / "chart")
    (chart / "values.yaml").write_text(
        run("git", "-c", "safe.directory=*", "-C", ROOT, "show", f"{commit}:packaging/chart/values.yaml"))
    for values in ({"shards": 2, "backup": {"schedule": "@daily"}}, {"restore": {"file": "x"}}):
        earlier, present = (json.dumps(list(render(values, chart=one).values()), sort_keys=True)
                            for one in (chart, CHART))
        # Ignore the hashes at the end of the job names, which differ between the two charts.
        assert re.sub(r'-[0-9a-f]{8}"', "", earlier) == re.sub(r'-[0-9a-f]{8}"', "", present)


@pytest.mark.parametrize("values, version, expected", [
    ({}, "1.34.0", None), ({"service": {"preferSameZone": True}}, "1.30.0", None),
    ({"service": {"preferSameZone": True}}, "1.31.4-eks-1", "PreferClose"),
    ({"settings": {"read-mode": "local"}}, "1.35.0", "PreferSameZone"),
    ({"settings": {"read-mode": "local"}, "service": {"preferSameZone": False}}, "1.35.0", None)])
def test_clients_stay_in_their_zone_where_kubernetes_can(values, version, expected):
    service = render(values, [f"--kube-version={version}"])["Service", "db"]
    assert service["spec"].get("trafficDistribution") == expected
