"""Tests shards that are lost, replaced, emptied or restarted from an old disk, and failures to add or remove one."""

import shutil

import pytest

from harness import wait_until
from harness.marks import shapeless
from shards.mishaps import await_stop, lose, put_back, restored, row_of, write
from shards.reaching import contents, plain

pytestmark = shapeless("the tests destroy shards of their own stores")

either_shard = pytest.mark.parametrize("lost, other", [(1, 2), (2, 1)])


@pytest.fixture
def store(new_store):
    return new_store(2).join()


@pytest.fixture
def backup(store, keys, tmp_path):
    write(store, keys, "saved")
    store.tool.must("backup", tmp_path / "backup")
    return tmp_path / "backup"


class Replacing:
    @either_shard
    def test_LostShard_GoesBackAloneAndNeverServesAgain(self, store, keys, backup, lost, other):
        write(store, keys, "later")
        plain(store[1]).execute_command("ACL", "SETUSER", "later")
        old = lose(store, lost)
        new = restored(store, lost, backup)
        for _ in range(2):
            store[other].tool.must("shard", "replace", new.endpoints)
        assert "later" in plain(new).acl_users()
        plain(store[2]).execute_command("ACL", "DELUSER", "later")

        old[1].start()
        await_stop(old[1], "has replaced it")
        assert "CLUSTERDOWN" in old[1].ask("SET", keys[lost], "astray")
        assert old.tool.run("shard", "status").returncode == 1
        assert contents(store) == {keys[lost]: "saved", keys[other]: "later"}

    def test_HungShard_IsToldWhenItWakesUp(self, store, keys, backup):
        old = store[2][1]
        old.suspend()
        wait_until("it is missed", lambda: not row_of(2, store[1])["nodes"][0]["connected"])
        store.tool.must("shard", "replace", restored(store, 2, backup).endpoints)
        old.resume()
        await_stop(old, "has replaced it")
        assert plain(store[1]).get(keys[2]) == "saved"

    def test_TwoLostShards_NeedForce(self, new_store, tmp_path):
        store = new_store(3).join()
        keys = {number: store.key_of(number) for number in store.shards}
        write(store, keys, "saved")
        store.tool.must("backup", tmp_path / "backup")
        lose(store, 1)
        lose(store, 2)
        first, second = (restored(store, number, tmp_path / "backup") for number in (1, 2))
        refused = store[3].tool.run("shard", "replace", first.endpoints, "--timeout=2")
        assert (refused.returncode, "--force" in refused.stderr) == (1, True)
        store[3].tool.must("shard", "replace", first.endpoints, "--force")
        store[3].tool.must("shard", "replace", second.endpoints)
        assert contents(store) == dict.fromkeys(keys.values(), "saved")

    @either_shard
    def test_ShardOfACopy_IsRefusedWithoutAChange(self, new_store, store, backup, lost, other):
        copy = new_store(2, restore=[backup]).join()
        cluster = row_of(lost, store[other])["cluster"]
        lose(store, lost)
        assert store[other].tool.run("shard", "replace", copy[lost].endpoints).returncode == 1
        assert row_of(lost, store[other])["cluster"] == cluster
        assert set(contents(copy).values()) == {"saved"}

    @either_shard
    def test_PasswordOfTheBackup_GoesIntoTheAddress(self, store, keys, tmp_path, lost, other):
        def set_password(password):
            plain(store[1]).execute_command(*f"ACL SETUSER admin reset on >{password} ~* &* +@all".split())

        set_password("old")
        store.tool.must("backup", tmp_path / "backup")
        set_password("new")
        lose(store, lost)
        new = restored(store, lost, tmp_path / "backup")
        tool = store[other].tool.having(HOLDFAST_USER="admin", HOLDFAST_PASSWORD="new")
        assert "redis://USER:PASSWORD" in tool.run("shard", "replace", new.endpoints).stderr
        for _ in range(2):
            tool.must("shard", "replace", f"redis://admin:old@{new.endpoints}")
        assert plain(new, username="admin", password="new").set(keys[lost], "v")

    @either_shard
    def test_SlotsFromAfterTheBackup_FailTheStatusUntilTheyAreGivenUp(self, store, backup, lost, other):
        store.move(min(store.slots()[other]), lost)
        lose(store, lost)
        new = restored(store, lost, backup)
        assert store[other].tool.run("shard", "replace", new.endpoints).returncode == 4
        status = new.tool.run("shard", "status")
        assert (status.returncode, "lacks the keys of 1 slots" in status.stdout) == (1, True)
        store[other].tool.must("shard", "replace", new.endpoints, "--accept-loss")
        for shard in store:
            shard.tool.must("shard", "status")


class Stopping:
    def test_EmptiedFirstShard_FoundsNoSecondStore(self, store, keys, tmp_path):
        write(store, keys, "kept")
        node = lose(store, 1)[1]
        node.wipe()
        node.start()
        await_stop(node, "it is empty")
        assert "has stopped serving" in store.tool.run("backup", tmp_path / "nothing").stderr
        assert "another shard" in store.tool.run("shard", "add", store[2].endpoints).stderr
        assert store[2].tool.run("shard", "replace", store[1].endpoints).returncode == 1
        store[2].tool.must("shard", "replace", store[1].endpoints, "--accept-loss")
        assert contents(store) == {keys[2]: "kept"}

    @either_shard
    def test_ShardThatIsPutBack_WaitsUntilTheLossIsAccepted(self, store, keys, tmp_path, lost, other):
        write(store, keys, "early")
        node = lose(store, lost)[1]
        shutil.copytree(node.data, tmp_path / "early")
        store[lost].start()
        write(store, keys, "late")
        token = plain(store[lost]).execute_command("REVISION", keys[lost])
        wait_until("it is back", lambda: row_of(lost, store[other])["leader"])
        # An ACL change makes both shards report their state. Shard `other` thus learns how far the log of shard `lost`
        # has got, and can detect the rollback below.
        plain(store[1]).execute_command("ACL", "SETUSER", "late")
        lose(store, lost)
        shutil.rmtree(node.data)
        shutil.copytree(tmp_path / "early", node.data)
        node.start()
        await_stop(node, "put back")
        wait_until("the other shard knows", lambda: row_of(lost, store[other])["stopped"] == "put back")

        # The rolled-back shard must still refuse to serve after both shards have been killed.
        store[other].kill()
        node.kill()
        node.start()
        node.await_answer("SCRIPT", "EXISTS", "none")
        assert "put back" in node.ask("GET", keys[lost])
        store[other].start()

        assert store[other].tool.run("shard", "replace", store[lost].endpoints).returncode == 1
        store[other].tool.must("shard", "replace", store[lost].endpoints, "--accept-loss")
        assert plain(store[other]).get(keys[lost]) == "early"
        assert "late" in plain(store[lost]).acl_users()
        assert plain(store[other]).set(keys[lost], "anew")
        assert plain(store[lost]).execute_command("REVISION", keys[lost]) > token

    def test_ThreeNodesPutBack_AreNoticedAfterAPowerCutOfAll(self, new_store, tmp_path):
        store = new_store(1, steady=False)
        shard = store.new_shard(2, 3)
        shard.start()
        key = store.join().key_of(2)
        for node in lose(store, 2):
            shutil.copytree(node.data, tmp_path / str(node.id))
        noted = store[1][1].status()["applied_index"]
        shard.start()
        assert plain(shard).set(key, "lost")
        wait_until("shard 1 has noted the election", lambda: store[1][1].status()["applied_index"] > noted)
        store[1].kill()
        for node in shard:
            node.wipe()
            shutil.copytree(tmp_path / str(node.id), node.data)
        store[1].start()
        shard.launch()
        for node in shard:
            await_stop(node, "put back")
        assert store.tool.run("doctor").returncode == 1

        shard.tool.must("shard", "replace", shard.endpoints, "--accept-loss")
        assert plain(store[1]).get(key) is None
        subscriber = plain(store[1]).pubsub()
        subscriber.subscribe("news")
        assert subscriber.get_message(timeout=60)["type"] == "subscribe"
        plain(shard).publish("news", "back")
        assert subscriber.get_message(timeout=60)["data"] == "back"

    @pytest.mark.parametrize("into", ["folder", "running store"])
    def test_StoreRestoredAsAWhole_OnlyWarnsOfAnOldShard(self, store, keys, backup, into):
        node, old = lose(store, 1)[1], lose(store, 2)[1]
        node.wipe()
        if into == "folder":
            store.program.must("restore", backup, "--id=1", "--data", node.data)
        store[1].start()
        if into == "running store":
            store.tool.must("restore", backup)
        node.connect().must("RAFT", "SNAPSHOT")
        old.start()
        for _ in range(2):
            wait_until("the warning", lambda: "Shard 2 of an earlier store" in store.tool.run("doctor").stdout)
            assert node.ask("GET", keys[2]) == "saved"
            node.kill()
            store[1].start()
        assert "has stopped serving" not in node.log()

    def test_NewStoreStoppedByAnOldShard_GoesOnWhenThatIsGoneAndNeverStopsAgain(self, store):
        node, old = lose(store, 1)[1], lose(store, 2)[1]
        node.wipe()
        store[1].start()
        assert node.ask("SET", "order", "paid") == "OK"
        old.start()
        await_stop(node, "it is empty")
        command = ("shard", "replace", node.address)
        assert "add --accept-loss" in store.tool.run(*command).stderr
        refused = store.tool.run(*command, "--accept-loss", "--timeout=1")
        assert (refused.returncode, "still runs" in refused.stderr) == (1, True)
        old.kill()
        for _ in range(2):
            store.tool.must(*command, "--accept-loss")
        old.start()
        wait_until("the warning", lambda: "Shard 2 of an earlier store" in store.tool.run("doctor").stdout)
        assert node.ask("GET", "order") == "paid"

    def test_FirstShardPutBackAndAllOthersLost_GoesOnByForce(self, store, keys, backup, tmp_path):
        put_back(store, [1], tmp_path)
        lose(store, 2)
        command = ("shard", "replace", store[1].endpoints, "--accept-loss")
        assert "--force" in store.tool.run(*command, "--timeout=1").stderr
        store.tool.must(*command, "--force")
        store.tool.must("shard", "replace", restored(store, 2, backup).endpoints)
        assert contents(store) == dict.fromkeys(keys.values(), "saved")

    def test_AllShardsHaveStopped_GoOnOneByOne(self, store, keys, backup, tmp_path):
        put_back(store, [2, 1], tmp_path)
        for lost, other in ((1, 2), (2, 1)):
            store[other].tool.must("shard", "replace", store[lost].endpoints, "--accept-loss")
        assert contents(store) == dict.fromkeys(keys.values(), "saved")

    def test_ShardThatStartsAlone_LetsItsClientsWaitAndServes(self, store, keys):
        write(store, keys, "kept")
        for shard in store:
            shard.kill()
        store[2][1].start()
        store[2][1].await_answer("RAFT", "ID")
        assert plain(store[2]).get(keys[2]) == "kept"


class AddingAndRemoving:
    def test_ShardWithAnotherSecret_LeavesTheStoreAsItWas(self, new_store, tmp_path):
        store = new_store(1)
        (tmp_path / "secret").write_text("the secret of somebody else")
        store.new_shard(2, 1, f"--cluster-secret-file={tmp_path}/secret").start()
        refused = store.tool.run("shard", "add", store[2].endpoints, "--timeout=2")
        assert (refused.returncode, "cluster secret" in refused.stderr) == (1, True)
        assert plain(store[1]).mset({"a": 1, "b": 2})

    def test_DeadShard_IsForgottenOnlyWithoutSlots(self, new_store):
        store = new_store(3).join("--no-rebalance")
        store.move(7, 2)
        lose(store, 3)
        store.tool.must("shard", "remove", 3)
        lose(store, 2)
        assert store.tool.run("shard", "remove", 2, "--timeout=1").returncode == 1
        assert {shard: len(slots) for shard, slots in store.slots().items()} == {1: 16383, 2: 1}
        assert row_of(1, store[1])["coming"] == []

    def test_RemovedShard_CanBeAddedAgain(self, store, keys):
        write(store, keys, "kept")
        store.tool.must("shard", "remove", 2)
        assert len(store.join().slots()[2]) == 8192
        assert contents(store) == dict.fromkeys(keys.values(), "kept")

    def test_ShardsOfDifferentBackups_JoinOnlyByForce(self, store, keys, backup, tmp_path):
        write(store, keys, "later")
        store.tool.must("backup", tmp_path / "later")
        restored(store, 1, backup)
        restored(store, 2, tmp_path / "later")
        refused = store.tool.run("shard", "add", store[2].endpoints)
        assert (refused.returncode, "different backups" in refused.stderr) == (1, True)
        assert contents(store.join("--force")) == {keys[1]: "saved", keys[2]: "later"}
