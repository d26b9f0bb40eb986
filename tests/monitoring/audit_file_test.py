"""Tests the file of the audit log: how it is opened and rotated, and what happens if its disk is full or hangs."""

import json
import os
import resource
import shutil
import socket
import subprocess

import pytest

from harness import ROOT, Cluster, wait_until
from harness.marks import shapeless
from monitoring.auditing import lines_of
from monitoring.watching import metrics

pytestmark = shapeless("the file belongs to one node")
LOGROTATE = shutil.which("logrotate", path=f"{os.defpath}:/usr/sbin")


@pytest.fixture
def path(tmp_path):
    return tmp_path / "audit.log"


@pytest.fixture
def cluster(holdfast, path, cleanup):
    return cleanup.push(Cluster(holdfast, 1, [f"--audit-log={path}"], listeners=["http"]))


def add_user(cluster, path, name):
    cluster[1].connect().must("ACL", "SETUSER", name)
    wait_until(f"a line about {name}", lambda: path.exists() and path.read_bytes().endswith(f'["{name}"]}}\n'.encode()))


def is_reported(cluster):
    problems = json.loads(cluster.tool.run("doctor", "--json").stdout)["problems"]
    return any(problem["check"] == "audit_log" for problem in problems)


def test_PathCannotBeOpened_StartAndCheckSayWhy(holdfast, cluster, path):
    for wrong, cause in (path / "audit.log", "No such file"), (path.parent, "Is a directory"):
        for options in [], ["--check"]:
            result = holdfast.run("server", *cluster[1].flags(f"--audit-log={wrong}", *options))
            assert result.returncode == 1 and f"{wrong} (--audit-log): {cause}" in result.stdout + result.stderr
    holdfast.must("server", *cluster[1].flags("--check"))
    assert not path.exists()


@pytest.mark.skipif(not LOGROTATE, reason="logrotate is not installed")
@pytest.mark.parametrize("how", ["nocreate", "create", "copytruncate", "postrotate\nkill -HUP {}\nendscript"])
def test_Logrotate_TheNextLineIsInTheNewFile(cluster, path, tmp_path, how):
    cluster.start()
    add_user(cluster, path, "before")
    rules = (ROOT / "packaging/holdfast.logrotate").read_text().replace("su holdfast holdfast", "")
    config = tmp_path / "logrotate.conf"
    config.touch(0o600)
    config.write_text(
        rules.replace("/var/log/holdfast", str(tmp_path)).replace("nocreate", how.format(cluster[1].popen.pid)))
    subprocess.run([LOGROTATE, "--force", "--state", tmp_path / "state", config], check=True)
    add_user(cluster, path, "after")
    assert len(lines_of(path)) == 1 and path.stat().st_mode & 0o777 == 0o600
    assert lines_of(tmp_path / "audit.log.1")[-1]["arguments"] == ["before"]


def test_FileHasNoRoom_LossesAreCountedAndNoLineIsTorn(cluster, path):
    # The file begins as a large hole, so that the limit below stops no other file. The hole is also a torn line.
    hole = 1 << 30
    path.touch()
    os.truncate(path, hole)

    def events():
        with path.open("rb") as file:
            file.seek(hole)
            return [json.loads(line) for line in file.read().split(b"\n")[1:-1]]

    cluster.start()
    node = cluster[1]
    wait_until("the first line", events)
    usual = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.prlimit(node.popen.pid, resource.RLIMIT_FSIZE, (path.stat().st_size + 20, usual[1]))
    node.connect().must_all(["FLUSHALL", "ACL SETUSER eve", "SET a 1"])
    wait_until("the metric", lambda: metrics(node).get("holdfast_audit_lost_lines_total") == 2)
    node.connect().must("CONFIG", "RESETSTAT")
    assert node.info("stats")["audit_lost_lines"] == "2" and is_reported(cluster)
    assert '"command":"FLUSHALL"' in node.log()
    resource.prlimit(node.popen.pid, resource.RLIMIT_FSIZE, usual)
    wait_until("the doctor is content", lambda: not is_reported(cluster))
    assert [(line["event"], line.get("count")) for line in events()] == [("start", None), ("lost", 2)]


def test_DiskIsFullAtTheStart_TheNodeServesAndCreatesTheFileLater(cluster, tmp_path, cleanup):
    disk = tmp_path / "disk"
    disk.mkdir()
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "nr_inodes=2", "none", disk], capture_output=True).returncode:
        pytest.skip("this user can't mount a file system")
    cleanup.callback(subprocess.run, ["umount", "--lazy", disk], check=True)
    (disk / "filler").touch()
    cluster[1].options.append(f"--audit-log={disk}/audit.log")
    cluster.start()
    wait_until("the first line is lost", lambda: cluster[1].info("stats")["audit_lost_lines"] == "1")
    (disk / "filler").unlink()
    lines = wait_until("the file", lambda: lines_of(disk / "audit.log"))
    assert [(line["event"], line["count"]) for line in lines] == [("lost", 1)]


def test_DiskIsNearlyFull_ItsRestIsKeptForAdministrators(cluster, tmp_path, cleanup):
    disk = tmp_path / "disk"
    disk.mkdir()
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64k", "none", disk], capture_output=True).returncode:
        pytest.skip("this user can't mount a file system")
    cleanup.callback(subprocess.run, ["umount", "--lazy", disk], check=True)
    (disk / "filler").write_bytes(b"x" * 40_000)
    cluster[1].options.append(f"--audit-log={disk}/audit.log")
    cluster.start()
    admin = cluster[1].connect()
    admin.must("ACL", "SETUSER", "app", "on", ">pass", "+@all", "-@dangerous")
    application = cluster[1].connect(username="app", password="pass")
    application.do_all([["FUNCTION", "DELETE", number] for number in range(300)] + ["FLUSHALL"] * 300)
    wait_until("the doctor reports it", lambda: is_reported(cluster))
    admin.must("FLUSHALL")
    wait_until("the flush", lambda: lines_of(disk / "audit.log")[-1]["user"] == "default")
    assert [line["event"] for line in lines_of(disk / "audit.log")[-2:]] == ["lost", "flush"]


@pytest.mark.parametrize("prefix", ["", "<6>"], ids=["socket", "journal"])
def test_StandardOutputIsASocket_GetsTheLines(holdfast, cluster, cleanup, prefix):
    reader, output = map(cleanup.enter_context, socket.socketpair())
    status = os.fstat(output.fileno())
    journal = {"JOURNAL_STREAM": f"{status.st_dev}:{status.st_ino}"} if prefix else {}
    cluster[1].launch([holdfast, "server", *cluster[1].flags("--audit-log=/dev/stdout")], stdout=output,
                      env={**holdfast.environment(), **journal})
    output.close()
    cluster[1].await_answer("FLUSHALL")
    assert cluster[1].stop() == 0
    lines = reader.makefile().readlines()
    assert all(line.startswith(prefix + "{") for line in lines)
    assert {json.loads(line.removeprefix(prefix))["event"] for line in lines} == {"start", "flush", "stop"}


def test_PaddingOverflowsTheQueue_TheNodesLogHasTheRest(cluster):
    cluster.start()
    cluster[1].connect().must("ACL", "DELUSER", *[b"\xff" * 256] * 4000, "victim")
    assert int(cluster[1].info("stats")["audit_lost_lines"]) > 0
    cluster[1].await_log('"victim"]}')


def test_WritesHang_TheNodeServesAndStops(cluster, path):
    os.mkfifo(path)
    cluster.start()
    client = cluster[1].connect()
    client.must_all(["CONFIG SET slowlog-max-len 1"] * 10_000)
    wait_until("the doctor reports it", lambda: is_reported(cluster))
    client.must_all(["FLUSHALL", "SET a 1"])
    assert cluster[1].stop() == 0
