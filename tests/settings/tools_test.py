"""Tests that the tools read a node's address, password and certificates from the node's configuration file."""

import subprocess

import pytest

from harness.marks import shapeless
from settings.configured import ConfiguredEntry, expect, write

# This script runs in its own network and mount namespaces, so it can use the default port and configuration path.
ON_AN_OWN_MACHINE = """
set -e
ip link set lo up
cp -r /etc/passwd /etc/group .
mount -t tmpfs none /etc
cp passwd group /etc
mkdir /etc/holdfast
cp node.toml /etc/holdfast/holdfast.toml
trap 'kill $(jobs -p); wait' EXIT
serve() {
  : >log
  "$0" server "$@" 2>log &
  until grep -q 'ready: ' log; do kill -0 $!; sleep 0.02; done
}
serve --config /etc/holdfast/holdfast.toml
"$0" put whose "of the package"
"$0" get whose; echo
"$0" get whose --endpoints "$1" 2>/dev/null || echo "no password for named endpoints"
serve --data usual --disk-reserve 0
"$0" get whose 2>/dev/null || echo "the usual port: $?"
"""


class Tools:
    def test_Config_SuppliesAddressPasswordAndCertificates(self, new_shape, folder, holdfast):
        holdfast.must("certs", folder)
        secret = write(folder / "cluster-secret", "of the nodes")
        shape = new_shape("--tls-auth-clients=yes", f"--cluster-secret-file={secret}", certs=folder, password="secret")
        entry = ConfiguredEntry(shape, folder)
        entry.configure({"password-file": write(folder / "password", "secret\n")})
        entry.start()
        secret.unlink()
        expect(holdfast.run("put", "k", "v", "--config", entry.file), 0, "OK")
        expect(holdfast.run("get", "k", "--config", entry.file, "--endpoints", f"localhost:{entry.node.port}"), 0, "v")
        expect(holdfast.run("get", "k", "--config", entry.file, "--password", "wrong"), 1, "password")
        expect(holdfast.run("status", "--config", folder / "none"), 2, "can't read the configuration file")

    def test_OptionalCertificate_IsLeftOutIfItCannotBeUsed(self, new_shape, folder, holdfast):
        holdfast.must("certs", folder)
        entry = ConfiguredEntry(new_shape("--tls-auth-clients=optional", certs=folder), folder)
        entry.start()
        expect(holdfast.run("put", "k", "v", "--config", entry.file), 0, "OK")
        (folder / f"node-{entry.node.id}.key").unlink()
        expect(holdfast.run("put", "k", "v", "--config", entry.file), 0, "OK")

    def test_PasswordThatTheNodeDoesNotHaveYet_DoesNoHarm(self, entry, holdfast):
        entry.start()
        entry.configure({"password": "for the next start"})
        expect(holdfast.run("put", "k", "v", "--config", entry.file), 0, "OK")

    @shapeless("it restores a node into a cluster of its own")
    def test_Restore_TakesTheFolderAndTheIdFromTheFile(self, lone, folder, holdfast):
        lone.start()
        lone.node.redis().set("k", "v")
        expect(holdfast.run("backup", folder / "backup", "--config", lone.file), 0, "")
        lone.node.stop()
        lone.configure({"data": folder / "restored", "id": 4, "cluster": f"4={lone.node.peer_address}"})
        expect(holdfast.run("restore", folder / "backup", "--id=4"), 2, "--data is required")
        expect(holdfast.run("restore", folder / "backup", "--config", lone.file), 0, "")
        lone.start()
        assert lone.node.redis().get("k") == "v"

    @shapeless("its servers run in a network of their own")
    def test_FileOfThePackage_IsFoundUnlessTheCommandWorksWithoutIt(self, lone, folder, holdfast):
        unshare = ["unshare", "--map-root-user", "--net", "--mount"]
        if subprocess.run([*unshare, "true"], stderr=subprocess.DEVNULL).returncode != 0:
            pytest.skip("this system allows no namespaces")
        lone.configure({"password": "secret"})
        done = subprocess.run([*unshare, "bash", "-c", ON_AN_OWN_MACHINE, holdfast, lone.node.address],
                              cwd=folder, capture_output=True, text=True, timeout=200,
                              env=holdfast.having(PATH="/usr/sbin:/usr/bin:/sbin:/bin").environment())
        assert done.stdout.splitlines() == [
            "OK", "of the package", "no password for named endpoints", "the usual port: 3"], done.stderr
