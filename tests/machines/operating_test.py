"""Runs the procedures of docs/operating.md and of the pages it links to, one after another on the same cluster.

A client writes during upgrades and replacements. After each procedure, every node must have all
acknowledged writes. As under a service manager, a server that ends is started again with the same
configuration file.
"""

import contextlib
import itertools
import json
import os
import pathlib
import shutil
import signal
import subprocess
import time

import pytest

from harness import Server, repeating, wait_until
from harness.marks import shapeless
from machines.namespaces import isolated, needs
from upgrade import earlier
from upgrade.versions import may_build, program_of

PASSWORD = "password-of-the-clients"
SECRET = 'cluster-secret-file = "secret"'
CHANGING = [SECRET, "allow-plaintext = true"]  # the settings while old and new versions mix; see docs/security.md


def shell(command):
    return subprocess.run(command, shell=True, check=True, stdout=subprocess.PIPE, text=True).stdout


class Machine(Server):
    def __init__(self, site, number, network):
        super().__init__()
        self.site, self.id, self.name = site, number, f"machine{number}"
        self.port, self.login = 6379, {"password": PASSWORD}
        self.program, self.settings = site.new, [SECRET]
        shell(f"ip netns add {self.name} && ip link add {self.name} up master switch type veth "
              f"peer eth0 netns {self.name} && ip -n {self.name} link set eth0 up && "
              f"ip -n {self.name} link set lo up")
        self.move_to(network)
        self.site[number] = self

    def move_to(self, network):
        self.host = f"10.0.{network}.{self.id}"
        shell(f"ip -n {self.name} address flush eth0 && ip -n {self.name} address add {self.host}/16 dev eth0")

    def start(self, joins=False):
        lines = [f"id = {self.id}", f'data = "{self.name}"', f'listen = "{self.host}:6379"',
                 f'peer-listen = "{self.host}:16379"', f'password = "{PASSWORD}"', *self.settings]
        if joins:
            lines += [f'join = "{self.site[1].host}:6379"', 'join-as = "learner"']
        else:
            lines += ["[cluster]", *[f'{m.id} = "{m.host}:16379"' for m in self.site.values()]]
        pathlib.Path(f"{self.name}.toml").write_text("\n".join(lines))
        self.launch(["ip", "netns", "exec", self.name, "bash", "-c", f"""
            trap 'kill $!; wait; exit' TERM
            trap 'kill -9 $!; wait; exit' USR1
            while true; do {self.program} server --config {self.name}.toml & wait; sleep 0.1; done
            """], env=self.program.environment())

    def stop(self, crashes=False):
        self.popen.send_signal(signal.SIGUSR1 if crashes else signal.SIGTERM)
        self.popen.wait()

    def restart_with(self, program, *settings):
        self.stop()
        self.program, self.settings = program, settings
        self.start()
        self.site.check_all()

    def status(self, field):
        fields = self.ask("RAFT", "STATUS")
        return fields[fields.index(field) + 1]


class Site(dict):
    """The machines, by node id."""

    def __init__(self, old, new):
        self.old, self.new, self.acknowledged = old, new, []

    def holdfast(self, command):
        endpoints = ",".join(machine.address for machine in self.values())
        return self.new.having(HOLDFAST_PASSWORD=PASSWORD).must(*command.split(), "--endpoints", endpoints)

    @contextlib.contextmanager
    def writing(self):
        def write():
            key = f"key:{time.time_ns()}"
            if next(machines).ask("SET", key, 1, timeout=1) == "OK":
                self.acknowledged.append(key)

        machines, before = itertools.cycle(list(self.values())), len(self.acknowledged)
        with repeating(write, pause_s=0.01):
            yield
            wait_until("some writes", lambda: len(self.acknowledged) > before + 20)

    def check_all(self):
        for machine in self.values():
            wait_until(f"node {machine.id} serves", lambda: machine.ask("SET", "probe", 1, timeout=2) == "OK", 60)
            keys = ["probe", *self.acknowledged]
            assert machine.ask("EXISTS", *keys) == len(keys), f"node {machine.id} lacks writes"


def restore_all(site, backup):
    for machine in site.values():
        shutil.rmtree(machine.name, ignore_errors=True)
        site.new.must("restore", backup, "--id", machine.id, "--data", machine.name)
        machine.start()


def first_start(site):
    for machine in [Machine(site, number, network=0) for number in (1, 2, 3)]:
        machine.program = site.old
        machine.start()


def downgrade(site):
    with site.writing():
        for number in (1, 2):
            site[number].restart_with(site.new, *CHANGING)
        for number in (1, 2):
            site[number].restart_with(site.old, SECRET)


def upgrade(site):
    with site.writing():
        for settings in (CHANGING, [SECRET]):
            for machine in site.values():
                machine.restart_with(site.new, *settings)
    wait_until("new rules", lambda: site[1].status("rules") == site[1].status("rules_known"))


def replace_each_disk(site):
    with site.writing():
        for machine in site.values():
            machine.stop(crashes=True)
            shutil.rmtree(machine.name)
            machine.start()
            site.check_all()


def replace_a_machine(site):
    with site.writing():
        shell("ip link set machine2 down")
        site.pop(2).stop(crashes=True)
        Machine(site, 4, network=0).start(joins=True)
        site.check_all()
        site.holdfast(f"member replace 2 4 {site[4].host}:16379")


def replace_a_disk_as_another_user(site):
    pathlib.Path("join").write_text("password-of-the-nodes")
    for rules in ("node on >password-of-the-nodes +raft", "default -raft"):
        site[1].connect().must("ACL", "SETUSER", *rules.split())
    site[3].stop()
    shutil.rmtree(site[3].name)
    site[3].restart_with(site.new, SECRET, 'join-user = "node"', 'join-password-file = "join"')
    site[1].connect().must("ACL", "SETUSER", "default", "+@all")


def move_all_addresses(site):
    for machine in site.values():
        machine.stop()
        machine.move_to(network=1)
    for machine in site.values():
        machine.start()
    with site.writing():
        for machine in site.values():
            site.holdfast(f"member move {machine.id} {machine.host}:16379")
    assert "10.0.0." not in site.holdfast("member list")


def restore_in_place(site):
    site.holdfast("backup monday.backup")
    site[1].redis().set("after the backup", 1)
    for machine in site.values():
        machine.stop()
    restore_all(site, "monday.backup")
    site.check_all()
    assert not site[1].redis().exists("after the backup")


def lose_a_majority(site):
    for number in (3, 4):
        site.pop(number).stop(crashes=True)
    site[1].stop()
    site.new.must("backup", "rescued.backup", "--data", "machine1")
    Machine(site, 5, network=1), Machine(site, 6, network=1)
    restore_all(site, "rescued.backup")


def large_values_on_a_slow_link(site):
    def sent():
        return json.loads(shell("ip -json -stats link show machine1"))[0]["stats64"]["rx"]["bytes"]

    site.holdfast("transfer 1")
    shell("tc -n machine1 qdisc add dev eth0 root tbf rate 100mbit burst 64kb latency 100ms")
    term, before = site[1].status("term"), sent()
    for _ in range(2):
        site[1].redis().set("large", bytes(8_000_000))
    site.check_all()
    print(f"  the leader has sent {(sent() - before) / 1e6:.0f} MB; 32 are needed")
    assert sent() - before < 40e6 and site[1].status("term") == term


@pytest.fixture
def old():
    return program_of(earlier.last_release())


@shapeless("each node has a machine of its own, and the procedures change them")
@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
@needs("ip", "tc")
@may_build
@pytest.mark.usefixtures("old")  # builds the old version outside the namespaces, where packages can be installed
@isolated
def test_procedures_one_after_the_other_lose_no_write(old, holdfast, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    shell("mount -t tmpfs tmpfs /run && ip link set lo up && ip link add switch up type bridge && "
          "ip address add 10.0.255.1/16 dev switch && "
          "head -c 32 /dev/urandom | base64 >secret")
    procedures = [first_start, downgrade, upgrade, replace_each_disk, replace_a_machine,
                  replace_a_disk_as_another_user,
                  move_all_addresses, restore_in_place, lose_a_majority, large_values_on_a_slow_link]
    site = Site(old, holdfast)
    for procedure in procedures:
        procedure(site)
        site.check_all()
        print(f"ok {procedure.__name__.replace('_', ' ')}: {len(site.acknowledged)} writes so far")
