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
                         ("settings.password=mine", "settings.password"), ("memory.maxmemory=3gb", "does not fit")):
        assert named in run("helm", "template", CHART, "--set", value, succeeds=False)


def test_job_of_a_rendered_chart_makes_room_for_the_next_apply():
    output = run("helm", "template", CHART, "--set=backup.schedule=@daily")
    (job,) = (one for one in yaml.safe_load_all(output) if one and one["kind"] == "Job")
    assert job["spec"]["ttlSecondsAfterFinished"] == 0


def test_service_of_a_rendered_chart_can_keep_the_pods_of_0_4_0():
    for values in ("shards=1", "shards=3,serviceOfFirstShard=true"):
        output = run("helm", "template", "db", CHART, "--set", values, "--show-only=templates/services.yaml")
        assert next(yaml.safe_load_all(output))["spec"]["selector"] == {"app.kubernetes.io/name": "db"}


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
