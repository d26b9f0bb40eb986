"""Tests that backups, exports, archives and moves keep all times after the clocks of a store were ahead."""

import time

import pytest

from harness import Cluster, Store, wait_until
from harness.faults import Faults
from harness.marks import shapeless

AHEAD_S = 8 * 3600
DAY_MS = 86_400_000


def now_ms():
    return int(time.time() * 1000)


def await_correction(cluster):
    wait_until("the offset", lambda: cluster.leader().status()["clock_offset_ms"] > 1000 * (AHEAD_S - 60))


def write_times(client, tag, expiry_ms):
    client.must("SET", f"{{{tag}}}string", "v", "PXAT", expiry_ms)
    client.must("HSETEX", f"{{{tag}}}hash", "PXAT", expiry_ms, "FIELDS", 1, "f", "v")
    client.must("XGROUP", "CREATE", f"{{{tag}}}stream", "g", 0, "MKSTREAM")
    client.must("XADD", f"{{{tag}}}stream", "1-1", "f", "v")
    client.must("XCLAIM", f"{{{tag}}}stream", "g", "c", 0, "1-1", "FORCE", "TIME", expiry_ms - 2 * DAY_MS)


def assert_times(client, tag, expiry_ms):
    assert client.must("PEXPIRETIME", f"{{{tag}}}string") == expiry_ms
    assert client.must("HPEXPIRETIME", f"{{{tag}}}hash", "FIELDS", 1, "f") == [expiry_ms]
    assert client.must("PTTL", f"{{{tag}}}string") == pytest.approx(DAY_MS, abs=3_600_000)
    assert client.must("XPENDING", f"{{{tag}}}stream", "g", "-", "+", 1)[0][2] == pytest.approx(DAY_MS, abs=3_600_000)


class Clocks:
    @shapeless("only one of two shards has a wrong clock")
    def test_OneShardBootedAhead_MovesBackupsAndMomentsKeepAllTimes(self, tool, holdfast, cleanup, tmp_path):
        faults = Faults(tmp_path)
        store = cleanup.push(Store(holdfast, sizes=(1, 1)))
        store[2][1].program = faults.inject(holdfast)
        store.start()
        store.join()
        tags = [store.key_of(1), store.key_of(2)]
        cleanup.enter_context(store.tool.start("backup", "--follow", "archive"))
        wait_until("the archive", lambda: b"can restore" in tool.run("verify", "archive", code=None).stdout)
        store[2].kill()
        faults["clock"] = AHEAD_S
        store[2].start()
        store[2][1].await_answer("SET", tags[1], "booted")
        faults["clock"] = 0
        await_correction(store[2])

        client, expiry_ms = store[1][1].connect(), now_ms() + DAY_MS
        for tag in tags:
            write_times(client, tag, expiry_ms)
        store.move(client.must("CLUSTER", "KEYSLOT", tags[0]), 2)
        store.move(client.must("CLUSTER", "KEYSLOT", tags[1]), 1)
        for tag in tags:
            assert_times(client, tag, expiry_ms)
        moment_ms = now_ms() + 1000
        wait_until("the moment", lambda: now_ms() > moment_ms + 1000)
        for tag in tags:
            client.must("SET", f"{{{tag}}}later", "v")
        store.tool.must("backup", "backup")
        store.tool.must("export", "--output", "export")

        def restored_folder(*source):
            cluster = cleanup.push(Cluster(holdfast, 1))
            tool.run("restore", *source, "--id", 1, "--data", cluster[1].data)
            cluster.start()
            return cluster

        def filled(*command):
            cluster = cleanup.push(Cluster(holdfast, 1))
            cluster.start()
            cluster.tool.must(*command)
            return cluster

        copies = [restored_folder("archive", "--until", moment_ms), restored_folder("backup"),
                  filled("restore", "backup"), filled("import", "export")]
        for copy in copies:
            for tag in tags:
                assert_times(copy[1].connect(), tag, expiry_ms)
                assert copy[1].ask("EXISTS", f"{{{tag}}}later") == (copy is not copies[0])

    def test_AllClocksJumpAhead_TheDoctorComparesTheClusterTimeWithThem(self, new_shape, holdfast, tmp_path):
        faults = Faults(tmp_path)
        shape = new_shape(program=faults.inject(holdfast))
        shape.start()
        faults["clock"] = AHEAD_S
        wait_until("the finding", lambda: "behind the clocks" in shape.cluster.tool.run("doctor").stdout)

    @shapeless("the clock is wrong from the first start on")
    def test_BackupIsMadeWhileTheClockIsAhead_KeysKeepTheTimeThatTheyHaveLeft(self, tool, holdfast, cleanup, tmp_path):
        faults = Faults(tmp_path)
        faults["clock"] = AHEAD_S
        old = cleanup.push(Cluster(faults.inject(holdfast), 1))
        old.start()
        old[1].await_answer("SET", "k", "v", "PX", DAY_MS)
        old.tool.must("backup", "backup")
        faults["clock"] = 0
        in_folder = cleanup.push(Cluster(holdfast, 1))
        tool.run("restore", "backup", "--id", 1, "--data", in_folder[1].data)
        in_folder.start()
        await_correction(in_folder)
        await_correction(old)
        old[1].ask("FLUSHALL")
        old.tool.must("restore", "backup")
        for cluster in (in_folder, old):
            assert cluster[1].ask("PTTL", "k") == pytest.approx(DAY_MS, abs=3_600_000)
            assert cluster[1].ask("PEXPIRETIME", "k") == pytest.approx(now_ms() + DAY_MS, abs=3_600_000)
