"""Cold files on real file systems, under a limit of open files, and when all of them are lost."""

import contextlib
import os
import shutil
import subprocess

import pytest

from harness import Cluster, wait_until
from harness.marks import shapeless
from tiering.values import SMALL, await_figure, cold_files, figure, load, mount_tmpfs, wrong_among

pytestmark = shapeless("the nodes get their own disks and limits")

LIMITED = ["prlimit", "--nofile=56"]


def mount_image(node, kind, megabytes, cleanup):
    image = node.data.with_suffix(".image")
    node.data.mkdir()
    image.touch()
    os.truncate(image, megabytes << 20)
    commands = ([f"mkfs.{kind}", "-q", image], ["mount", "-o", "loop", image, node.data])
    if not shutil.which(f"mkfs.{kind}") or any(subprocess.run(one, capture_output=True).returncode for one in commands):
        pytest.skip(f"needs mkfs.{kind}, and the right to mount its image")
    cleanup.callback(subprocess.run, ["umount", "--lazy", node.data], check=True)


def excess_bytes(node):
    """Returns, for each cold file, how much more of the disk it takes than it is long."""
    excess = []
    for path in cold_files(node):
        with contextlib.suppress(FileNotFoundError):
            status = path.stat()
            excess.append(512 * status.st_blocks - status.st_size)
    return excess


@pytest.mark.parametrize("kind", ["xfs", "btrfs"])
def test_OverwritesNearTheRoom_AreAcceptedAndFilesTakeTheirLength(holdfast, cleanup, kind):
    cluster = cleanup.push(Cluster(holdfast, 1, (*SMALL, "--disk-reserve=8mb")))
    node = cluster[1]
    mount_image(node, kind, 320, cleanup)
    cleanup.callback(cluster.kill)
    cluster.start()
    await_figure(node, "tiered_data_bytes_max", bool)
    keys = range(int(0.85 * figure(node, "tiered_data_bytes_max")) // 4300)
    load(node, keys)
    assert sum(excess > 128 << 10 for excess in excess_bytes(node)) <= 1  # the newest file still grows
    load(node, keys[::2], 1)
    assert wrong_among(node, keys[::200], 1) == {}
    node.connect().must("RAFT", "SNAPSHOT")
    cluster.kill()
    for path in cold_files(node) if kind == "xfs" else ():  # as a power cut may leave them
        subprocess.run(["fallocate", "--keep-size", "--length", str(path.stat().st_size + (1 << 20)), path], check=True)
    cluster.start()
    assert sum(excess > 128 << 10 for excess in excess_bytes(node)) <= 1


def test_MoreColdFilesThanDescriptors_NodesGrowRestartJoinAndAreBackedUp(holdfast, cleanup, tmp_path):
    cluster = cleanup.push(Cluster(holdfast, 3, (*SMALL, "--disk-reserve=8mb")))
    for node in cluster:
        node.wrapper = LIMITED
        if not mount_tmpfs(node, 200, cleanup):  # a small disk has small files
            pytest.skip("needs the right to mount a small file system")
    cleanup.callback(cluster.kill)
    cluster.start()
    leader, joining, _ = cluster.leader_first()
    keys = range(0)
    # 42 files may stay open. Cooling runs in the background, so the number of batches for each file varies.
    while len(keys) < 15_000 or len(cold_files(leader)) <= 42:
        keys = range(len(keys) + 120)
        load(leader, keys[-120:])
        with leader.connect() as client:
            client.must("RAFT", "SNAPSHOT")  # it ends the newest file
    with contextlib.ExitStack() as clients:
        for _ in range(12):
            clients.enter_context(leader.connect()).must("PING")
        assert wrong_among(leader, keys[::7]) == {}
    joining.kill()
    for path in joining.data.iterdir():
        if path.is_dir():
            shutil.rmtree(path)
        else:
            path.unlink()
    joining.start()
    joining.await_answer("EXISTS", "k0")
    assert wrong_among(joining, keys[::7]) == {}
    cluster.kill()
    subprocess.run([*LIMITED, holdfast, "backup", tmp_path / "backup", "--data", leader.data], check=True)
    cluster.start()
    assert wrong_among(leader, keys[::7]) == {}
    assert not any("limit of open files is reached" in node.log() or "damaged" in node.log() for node in cluster)


def test_FollowerLosesAllColdFiles_ItsRepairBlocksNoPeerAndStaysInItsMemory(holdfast, cleanup):
    cluster = cleanup.enter_context(Cluster(holdfast, 3, SMALL))
    leader, node, other = cluster.leader_first()
    keys = range(15_000)
    load(leader, keys)
    assert wrong_among(node, keys[-1:]) == {}
    node.connect().must("RAFT", "SNAPSHOT")
    node.kill()
    shutil.rmtree(node.data / "cold")
    hot = keys[:100]
    for _ in range(3):
        assert wrong_among(leader, hot) == {}
    cluster.start()
    wait_until("all values are repaired", lambda: figure(node, "cold_repaired_keys") and not wrong_among(node, keys))
    assert [figure(peer, "cold_blocking_reads") for peer in (leader, other)] == [0, 0]
    assert node.resident_bytes(peak=True) < 128 << 20
    reads = figure(leader, "cold_reads")
    assert wrong_among(leader, hot) == {}
    assert figure(leader, "cold_reads") == reads
