"""What the chart renders."""

import yaml

from harness import ROOT
from harness.marks import shapeless
from kubernetes.release import CHART, MANIFEST, run
from machines.namespaces import needs

pytestmark = [shapeless("no server runs"), needs("helm")]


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
    (volume,) = objects["StatefulSet", "db"]["spec"]["template"]["spec"]["volumes"]
    assert volume["secret"]["secretName"] == certificate["secretName"]


def test_each_shard_has_its_own_pods():
    output = run("helm", "template", "db", CHART, "--namespace=shop", "--set=shards=3,tls.issuerRef.name=ca")
    objects = {(one["kind"], one["metadata"]["name"]): one for one in yaml.safe_load_all(output) if one}
    for shard, name in enumerate(("db", "db-s2", "db-s3"), 1):
        pod = objects["StatefulSet", name]["spec"]["template"]
        assert {"name": "HOLDFAST_SHARD", "value": str(shard)} in pod["spec"]["containers"][0]["env"]
        assert objects["Service", f"{name}-nodes"]["spec"]["selector"] == pod["metadata"]["labels"]
        assert objects["PodDisruptionBudget", name]["spec"]["selector"]["matchLabels"] == pod["metadata"]["labels"]
        assert f"*.{name}-nodes.shop.svc" in objects["Certificate", "db"]["spec"]["dnsNames"]
    assert output.count("holdfast shard add") == 2


def test_second_shard_restarts_no_node_that_has_a_shard_port():
    def first_nodes(shards):
        output = run("helm", "template", "db", CHART, f"--set=shards={shards},settings.shard-listen=0.0.0.0:7379")
        return next(each for each in yaml.safe_load_all(output) if each and each["kind"] == "StatefulSet")

    assert first_nodes(1) == first_nodes(2)


def test_wrong_values_are_refused():
    for value, named in (("replicas=2", "/replicas"), ("replica=5", "'replica'"), ("tls.secret=mine", "'secret'"),
                         ("settings.password=mine", "settings.password")):
        assert named in run("helm", "template", CHART, "--set", value, succeeds=False)


def test_job_of_a_rendered_chart_makes_room_for_the_next_apply():
    output = run("helm", "template", CHART, "--set=backup.schedule=@daily")
    (job,) = (one for one in yaml.safe_load_all(output) if one and one["kind"] == "Job")
    assert job["spec"]["ttlSecondsAfterFinished"] == 0
