"""Tools take a node's address, password and certificates from its file."""

import subprocess

import nodes
from nodes import HOST, NodeTest, holdfast

# Runs in a network and a file system of its own, where the usual port and the package's file are free.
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


class Tools(NodeTest):
    def test_Config_SuppliesAddressPasswordAndCertificates(self):
        self.assertEqual(holdfast("certs", self.folder).returncode, 0)
        self.configure({"password-file": self.write("password", "secret\n"), "tls-auth-clients": "yes",
                        "tls-cert-file": self.folder / "node-1.crt", "tls-key-file": self.folder / "node-1.key",
                        "tls-ca-cert-file": self.folder / "ca.crt",
                        "cluster-secret-file": self.write("cluster-secret", "of the nodes")})
        self.start()
        (self.folder / "cluster-secret").unlink()
        self.expect(holdfast("put", "k", "v", "--config", self.file), 0, "OK")
        self.expect(holdfast("get", "k", "--config", self.file, "--endpoints", f"localhost:{self.port}"), 0, "v")
        self.expect(holdfast("get", "k", "--config", self.file, "--password", "wrong"), 1, "password")
        self.expect(holdfast("status", "--config", self.folder / "none"), 2, "can't read the configuration file")

    def test_OptionalCertificate_IsLeftOutIfItCannotBeUsed(self):
        self.assertEqual(holdfast("certs", self.folder).returncode, 0)
        self.configure({"tls-auth-clients": "optional", "tls-cert-file": self.folder / "node-1.crt",
                        "tls-key-file": self.folder / "node-1.key", "tls-ca-cert-file": self.folder / "ca.crt"})
        self.start()
        self.expect(holdfast("put", "k", "v", "--config", self.file), 0, "OK")
        (self.folder / "node-1.key").unlink()
        self.expect(holdfast("put", "k", "v", "--config", self.file), 0, "OK")

    def test_PasswordThatTheNodeDoesNotHaveYet_DoesNoHarm(self):
        self.start()
        self.configure({"password": "for the next start"})
        self.expect(holdfast("put", "k", "v", "--config", self.file), 0, "OK")

    def test_Restore_TakesTheFolderAndTheIdFromTheFile(self):
        self.start()
        self.connect().set("k", "v")
        self.expect(holdfast("backup", self.folder / "backup", "--config", self.file), 0, "")
        self.stop()
        self.configure({"data": self.folder / "restored", "id": 4, "cluster": f"4={HOST}:{self.peer_port}"})
        self.expect(holdfast("restore", self.folder / "backup", "--id=4"), 2, "--data is required")
        self.expect(holdfast("restore", self.folder / "backup", "--config", self.file), 0, "")
        self.start()
        self.assertEqual(self.connect().get("k"), "v")

    def test_FileOfThePackage_IsFoundUnlessTheCommandWorksWithoutIt(self):
        unshare = ["unshare", "--map-root-user", "--net", "--mount"]
        if subprocess.run([*unshare, "true"], stderr=subprocess.DEVNULL).returncode != 0:
            self.skipTest("this system allows no namespaces")
        self.configure({"password": "secret"})
        done = subprocess.run([*unshare, "bash", "-c", ON_AN_OWN_MACHINE, nodes.binary, f"{HOST}:{self.port}"],
                              cwd=self.folder, capture_output=True, text=True, timeout=200,
                              env=nodes.environment({"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}))
        self.assertEqual(done.stdout.splitlines(),
                         ["OK", "of the package", "no password for named endpoints", "the usual port: 3"], done.stderr)
