"""Tests the maintainer scripts of the Debian package, such as postinst, by running dpkg in a temporary root.

The test packages contain the configuration file, but not the program.
"""

import os
import pathlib
import re
import shutil
import subprocess
import tomllib

import pytest
import yaml

from harness import ROOT
from harness.marks import shapeless
from settings.configured import write

RELEASED = pathlib.Path(__file__).with_name("holdfast-0.3.0.toml")
GIB = 1 << 30


def memory_rule():
    """Returns (N, M) from the rule in docs/sizing.md that memory must be N times the data plus M GB."""
    rule = re.search(r"\| memory \| \[(\d+) times the data\]\S+, plus (\d+) GB", (ROOT / "docs/sizing.md").read_text())
    return int(rule[1]), int(rule[2])


@shapeless("it only reads the pages")
def test_RuleForMemory_IsTheSameWhereItIsRepeated():
    times, plus = memory_rule()
    assert f"{times} times the data, plus {plus} GB" in (ROOT / "README.md").read_text()


@shapeless("it only reads the file")
def test_ComposeFile_ShowsASingleRedisAtThePublishedPorts():
    for service in yaml.safe_load((ROOT / "compose.yaml").read_text())["services"].values():
        settings = service["environment"]
        assert settings["HOLDFAST_REDIS_MODE"] == "standalone" and "HOLDFAST_REPLICA_LISTEN" in settings


@shapeless("it only reads the files")
def test_ComposeFileAndManifest_DemandAClusterSecret():
    for service in yaml.safe_load((ROOT / "compose.yaml").read_text())["services"].values():
        assert service["environment"]["HOLDFAST_CLUSTER_SECRET"].startswith("${HOLDFAST_CLUSTER_SECRET:?")
    manifest = (ROOT / "packaging/kubernetes.yaml").read_text()
    assert "key: cluster-secret}" in manifest and "$HOLDFAST_PASSWORD" not in manifest


@shapeless("the package's file describes a single node")
class Package:
    @pytest.fixture(autouse=True)
    def empty_root(self, folder):
        self.folder = folder
        self.root = self.folder / "root"
        self.installed = self.root / "etc/holdfast/holdfast.toml"
        for folder in ("var/lib/dpkg", "var/lib/holdfast"):
            (self.root / folder).mkdir(parents=True)
        # A fake getent tells the package's scripts that their user exists, so they do not create it on the host.
        (self.folder / "bin").mkdir()
        (self.folder / "bin/getent").symlink_to(shutil.which("true"))

    def dpkg(self, *arguments):
        subprocess.run(["dpkg", f"--root={self.root}", f"--log={self.folder}/dpkg.log", "--force-not-root",
                        "--force-script-chrootless", *arguments], check=True, stdin=subprocess.DEVNULL,
                       stdout=subprocess.DEVNULL, env={"PATH": f"{self.folder}/bin:/usr/sbin:/sbin:{os.defpath}"})

    def install(self, version, files):
        tree = self.folder / version
        for name, source in {"DEBIAN/control": write(self.folder / "control", (
                f"Package: holdfast\nVersion: {version}\nArchitecture: all\nMaintainer: none\nDescription: a test\n")),
                **files}.items():
            (tree / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(source, tree / name)
        (tree / "etc/holdfast").mkdir(parents=True, exist_ok=True)
        for path in (tree / "DEBIAN", *tree.glob("DEBIAN/p*")):
            path.chmod(0o755)
        subprocess.run(["dpkg-deb", "-Znone", "--build", tree, f"{tree}.deb"], check=True, stdout=subprocess.DEVNULL)
        self.dpkg("--install", f"{tree}.deb")

    def install_release(self):
        self.install("0.3.0", {"etc/holdfast/holdfast.toml": RELEASED,
                               "DEBIAN/conffiles": write(self.folder / "conffiles", "/etc/holdfast/holdfast.toml\n")})

    def install_present(self, version="9.0"):
        self.install(version, {"usr/share/holdfast/holdfast.toml": ROOT / "packaging/holdfast.toml",
                               **{f"DEBIAN/{path.name}": path for path in (ROOT / "packaging/deb").iterdir()}})

    def settings_in_force(self, lone):
        """Starts a node with the installed configuration file, and returns three of its settings from CONFIG GET.

        The file's data directory and ports are replaced by those of the test.
        """
        own = ("data", "listen", "peer-listen", "sentinel-listen", "replica-listen", "http-listen")
        lone.configure({name: value for name, value in tomllib.loads(self.installed.read_text()).items()
                        if name not in own})
        lone.start()
        return lone.node.redis().config_get("redis-mode", "cluster-enabled", "client-eviction")

    def limits_on_a_machine_with(self, ram_bytes, lone):
        """Returns memory-limit and maxmemory of a new installation, in GiB."""
        script = f"#!/bin/sh\ncase $1 in _PHYS_PAGES) echo {int(ram_bytes) // 4096} ;; PAGESIZE) echo 4096 ;; esac\n"
        write(self.folder / "bin/getconf", script).chmod(0o755)
        self.install_present()
        self.settings_in_force(lone)
        limits = lone.node.redis().config_get("memory-limit", "maxmemory")
        return int(limits["memory-limit"]) / GIB, int(limits["maxmemory"]) / GIB

    # 6.93 GiB is the hardest case for the sizing rule: at about that much data, the node's buffers reach their full
    # size, and leave the least memory to spare.
    @pytest.mark.parametrize("data_gib", [0.1, 3.19, 6.93, 20, 200])
    def test_MachineOfTheManualsRule_HoldsTheDataAndASixthMore(self, lone, data_gib):
        times, plus = memory_rule()
        reported = 0.95  # the share of the RAM that Linux reports; the firmware and the kernel keep the rest
        _, maxmemory = self.limits_on_a_machine_with((times * data_gib + plus) * GIB * reported, lone)
        assert maxmemory >= data_gib * 7 / 6

    @pytest.mark.parametrize("ram_gib", [2, 8, 32, 128])
    def test_MachineOfTheManualsTable_GetsItsLimits(self, lone, ram_gib):
        limit, maxmemory = self.limits_on_a_machine_with(ram_gib * GIB, lone)
        assert f"| {ram_gib} GiB | {limit:g} GiB | {maxmemory:.1f} GiB |" in (ROOT / "docs/sizing.md").read_text()

    def test_UpgradeOfTheUneditedRelease_ChangesNothing(self, lone):
        self.install_release()
        self.install_present()
        self.install_present("9.1")
        assert self.installed.read_bytes() == RELEASED.read_bytes()
        assert self.settings_in_force(lone) == {
            "redis-mode": "cluster", "cluster-enabled": "yes", "client-eviction": "yes"}
        self.dpkg("--purge", "holdfast")
        assert not self.installed.parent.exists()

    def test_FirstInstallation_IsStandaloneAndStaysSo(self, lone):
        self.install_present()
        first = self.installed.read_bytes()
        self.install_present("9.1")
        self.dpkg("--remove", "holdfast")
        self.install_present("9.2")
        assert self.installed.read_bytes() == first
        assert {"sentinel-listen", "replica-listen"} <= tomllib.loads(first.decode()).keys()
        assert self.settings_in_force(lone) == {
            "redis-mode": "standalone", "cluster-enabled": "no", "client-eviction": "no"}
        limits = {name: int(value) for name, value in lone.node.redis().config_get("memory-limit", "maxmemory").items()}
        ram = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGESIZE")
        assert 0 < limits["maxmemory"] < limits["memory-limit"] < ram
        self.dpkg("--purge", "holdfast")
        assert not self.installed.parent.exists()

    def test_FileThatWasThereBeforeTheFirstInstallation_Stays(self):
        self.installed.parent.mkdir(parents=True)
        self.installed.write_text("# of the operator\n")
        self.install_present()
        assert self.installed.read_text() == "# of the operator\n"
