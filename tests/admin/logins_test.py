"""Tests that changing users or passwords can't lock out the administrators.

Also tests that anyone who controls the machines can regain access.
"""

import json
import signal

import pytest

from admin.chores import expect
from harness import Cluster, Store, wait_until
from harness.marks import not_in, shapeless, started_with

ADMIN = ("on", ">secret", "~*", "&*", "+@all")
RESCUE = {"username": "rescue", "password": "way in"}


@pytest.fixture
def rescue_file(tmp_path):
    path = tmp_path / "rescue"
    path.write_text(RESCUE["password"] + "\n")
    return path


def logs_in(node, user, password):
    return node.ask("AUTH", user, password, password=None) == "OK"


def await_rescue(*nodes):
    wait_until("rescue logs in", lambda: all(logs_in(node, *RESCUE.values()) for node in nodes))


def test_ChangeWouldLeaveNoAdministrator_IsRefusedUntilThereIsAnother(shape):
    client = shape.connect()
    users = client.must("ACL", "LIST")
    for rule in ("off", "reset", "resetpass", "-@dangerous", "-@admin", "-acl", "-acl|setuser", "nocommands"):
        assert "no administrator" in str(client.do("ACL", "SETUSER", "default", rule)), rule
    assert client.must("ACL", "LIST") == users
    client.must("ACL", "SETUSER", "admin", *ADMIN)
    client.must("ACL", "SETUSER", "default", "-@dangerous")
    admin = shape.connect(username="admin", password="secret")
    assert "no administrator" in str(admin.do("ACL", "DELUSER", "nobody", "admin"))
    admin.must("ACL", "SETUSER", "default", "+@all")
    assert client.must("ACL", "DELUSER", "admin") == 1


@shapeless("it needs certificates")
def test_ClientsLogInByCertificate_AdministratorNeedsNoPassword(holdfast, tmp_path):
    holdfast.must("certs", tmp_path / "certs", "--cluster", "1=127.0.0.1:1")
    with Cluster(holdfast, 1, ["--tls-auth-clients=yes"], certs=tmp_path / "certs") as cluster:
        cluster[1].connect().must("ACL", "SETUSER", "default", "resetpass")
        assert "no administrator" in str(cluster[1].connect().do("ACL", "SETUSER", "default", "off"))


@not_in("moving", reason="the moves need the password")
@started_with(password="first")
def test_PasswordIsForgotten_OneNodeWithTheSettingLetsTheOwnerIn(shape, rescue_file):
    shape.connect().must_all([["SET", "order", "paid"], ["ACL", "SETUSER", "default", "resetpass", ">forgotten"]])
    node = shape.clusters[0][1]
    node.stop()
    node.start(f"--rescue-password-file={rescue_file}")
    await_rescue(*shape.nodes)
    assert not logs_in(shape.entry, "rescue", "first") and logs_in(shape.entry, "default", "forgotten")
    node.await_log("run ACL DELUSER rescue")
    shape.connect(**RESCUE).must("ACL", "SETUSER", "default", "resetpass", ">first")
    assert shape.ask("ACL", "DELUSER", "rescue") == 1
    assert shape.ask("GET", "order") == "paid" and not logs_in(node, *RESCUE.values())


@shapeless("the node needs a file of settings")
def test_SettingIsReloaded_NoRestartIsNeeded(holdfast, tmp_path, rescue_file):
    config = tmp_path / "holdfast.toml"
    config.write_text("")
    with Cluster(holdfast, 1, [f"--config={config}"], password="first") as cluster:
        def warnings():
            return json.dumps(json.loads(cluster.tool.run("doctor", "--json").stdout)["problems"])

        config.write_text(f'rescue-password-file = "{rescue_file}"\n')
        cluster[1].popen.send_signal(signal.SIGHUP)
        await_rescue(cluster[1])
        wait_until("the doctor names the setting", lambda: "rescue-password" in warnings())
        config.write_text("")
        cluster[1].popen.send_signal(signal.SIGHUP)
        wait_until("the setting is gone", lambda: "rescue-password" not in warnings())
        assert "ACL DELUSER rescue" in warnings()
        assert cluster[1].ask("ACL", "DELUSER", "rescue") == 1
        wait_until("the doctor is content", lambda: "rescue" not in warnings())


@started_with(password="first")
def test_LoginIsRefused_CommandsSaySoAndNameTheRescue(shape):
    shape.connect().must("ACL", "SETUSER", "app", "on", ">secret", "+get")
    wait_until("app logs in", lambda: all(logs_in(node, "app", "secret") for node in shape.nodes))
    for login in (["--password=wrong"], ["--user=app", "--password=secret"]):
        done = shape.tool.run("doctor", *login)
        expect(done, 1, "rescue-password-file")
        assert done.stdout.startswith("The cluster refuses this login") and "client port" not in done.stdout
    tool = shape.tool.having(HOLDFAST_PASSWORD="wrong")
    for command in ("status", "wait", "snapshot", "transfer", "member list", "member remove 9", "shard status"):
        expect(tool.run(*command.split()), 1, "rescue-password-file")


@shapeless("shard 1 is lost")
def test_ShardOneIsDown_AnotherShardLetsTheOwnerInUntilTheUserIsDeleted(holdfast, rescue_file):
    with Store(holdfast, (1, 1), password="first") as store:
        store.join()
        key, node = store.key_of(2), store[2][1]
        store[1].kill()
        node.stop()
        node.start(f"--rescue-password-file={rescue_file}")
        await_rescue(node)
        node.await_answer("GET", key)
        assert node.connect(**RESCUE).do("SET", key, "v") == "OK"
        store[1].start()
        store[1][1].await_answer("ACL", "DELUSER", "rescue")
        assert not logs_in(node, *RESCUE.values())


@shapeless("it restores one store into another")
@pytest.mark.parametrize("shards", [1, 2])
@pytest.mark.parametrize("rules, option, admitted", [
    ([], [], ["new"]), (["nopass"], [], ["new"]), (["off"], [], ["new"]), ([], ["--take-user=default"], ["old"]),
    ([], ["--skip-user=default", "--skip-user=nobody"], ["new"])])
def test_RestoreIntoARunningStore_OnlyAnOptionChangesItsLogin(holdfast, tmp_path, shards, rules, option, admitted):
    with Cluster(holdfast, 1, password="old") as old, Store(holdfast, [1] * shards, password="new") as new:
        old[1].connect().must_all([["ACL", "SETUSER", "admin", *ADMIN], ["ACL", "SETUSER", "default", *rules]])
        old.tool.must("backup", tmp_path / "backup", "--user=admin", "--password=secret")
        expect(new.join().tool.run("restore", tmp_path / "backup", *option), 0, "users have come")
        for cluster in new:
            cluster.kill()
        for node in new.nodes:
            node.login = {"username": "admin", "password": "secret"}
        new.start()
        for node in new.nodes:
            assert [password for password in ("new", "old") if logs_in(node, "default", password)] == admitted
            assert logs_in(node, "admin", "secret")
        new[shards][1].await_answer("ACL", "SETUSER", "another")


@not_in("moving", reason="a restore is refused while slots move")
@pytest.mark.parametrize("source", ["backup", "archive"])
def test_StoreHasDeniedAccessSinceTheBackup_ARestoreDoesNotGiveItBack(new_shape, cleanup, tmp_path, source):
    shape = new_shape(password="own")
    shape.start()
    client = shape.connect()
    client.must_all([*(["ACL", "SETUSER", name, *ADMIN] for name in ("rotated", "limited", "off", "deleted", "taken")),
                     "ACL SETUSER reader on nopass ~* +@all", "SET k v"])
    if source == "backup":
        shape.tool.must("backup", tmp_path / source)
    else:
        with shape.tool.start("backup", "--follow", tmp_path / source) as archiver:
            wait_until("the archive is whole", lambda: shape.tool.run("verify", tmp_path / source).returncode == 0)
            assert archiver.stop() == 0
    client.must_all(["ACL SETUSER rotated resetpass >new", "ACL SETUSER limited -@write", "ACL SETUSER off off",
                     "ACL SETUSER reader -@write", "ACL DELUSER deleted taken", "FLUSHALL"])
    before = client.must("ACL", "LIST")
    for node in shape.clusters[0]:  # the store must also remember the deletions in its snapshots
        node.connect().must("RAFT", "SNAPSHOT")
    shape.clusters[0].kill()
    shape.clusters[0].start()
    expect(shape.tool.run("restore", tmp_path / source, "--take-user=nobody"), 1, "--take-user")
    expect(shape.tool.run("restore", tmp_path / source, "--take-user=taken"), 0, "'deleted' is left out")
    assert [line for line in shape.connect().must("ACL", "LIST") if not line.startswith("user taken ")] == before
    assert shape.connect(username="taken", password="secret").do("GET", "k") == "v"


@shapeless("it restores one store into another")
@pytest.mark.parametrize("password", [None, "new"])
def test_BackupHasAUserWithoutAPassword_OnlyAnOpenStoreLetsItIn(holdfast, tmp_path, password):
    with Cluster(holdfast, 1) as old, Cluster(holdfast, 1, password=password) as new:
        old[1].connect().must_all(["ACL SETUSER guest on nopass ~* +@all"])
        old.tool.must("backup", tmp_path / "backup")
        new.tool.must("restore", tmp_path / "backup")
        assert logs_in(new[1], "guest", "any") == (password is None)


@shapeless("it restores one store into another")
@pytest.mark.parametrize("configured, admitted", [("new", "new"), ("first", "changed")])
def test_RestoredFolderIsStarted_ANewPasswordReplacesTheOldOnes(holdfast, tmp_path, cleanup, configured, admitted):
    with Cluster(holdfast, 1, password="first") as old:
        wait_until("the newest rules", lambda: old[1].status()["rules"] == old[1].status()["rules_known"])
        old[1].connect().must("ACL", "SETUSER", "default", "resetpass", ">changed")
        old.tool.must("backup", tmp_path / "backup", "--password=changed")
    (node,) = cleanup.push(Cluster(holdfast, 1, password=configured))
    holdfast.must("restore", tmp_path / "backup", "--id=1", f"--data={node.data}")
    node.login = {"password": admitted}
    node.start()
    node.await_answer("SET", "k", "v")
    assert [password for password in ("first", "changed", "new") if logs_in(node, "default", password)] == [admitted]


def test_UserMayOnlyWrite_CommandsOfOperatorsAreRefused(shape):
    shape.connect().must("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@write")
    app = shape.connect(username="app", password="secret")
    app.must("SET", "k", "v")
    for command in ("ABORT 0", "LOAD 0 0 0 x", "END", "BEGIN redis://source"):
        assert str(app.do("IMPORT", *command.split())).startswith("NOPERM"), command
