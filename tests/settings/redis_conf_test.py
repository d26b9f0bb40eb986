"""Tests `holdfast settings --from-redis`, which translates a redis.conf into a Holdfast configuration file."""

import re
import tomllib

import pytest

from harness import free_port
from harness.marks import shapeless

pytestmark = shapeless("the command reads only files")


@pytest.fixture
def translate(holdfast, tmp_path):
    """Returns a function that translates the text of a redis.conf, and saves the result as node.toml.

    That function returns the parsed settings and the tool's stderr.
    """
    def run(text, code=0, encoding="utf-8"):
        (tmp_path / "redis.conf").write_bytes(text.encode(encoding))
        done = holdfast.run("settings", "--from-redis", tmp_path / "redis.conf")
        assert done.returncode == code and "tulip" not in done.stdout + done.stderr, done
        (tmp_path / "node.toml").write_text(done.stdout)
        return tomllib.loads(done.stdout), done.stderr
    return run


def test_UsualFile_GivesSettingsThatAServerTakesAndNamesTheRest(holdfast, translate, tmp_path):
    port = free_port()
    (tmp_path / "local.inc").write_text("MAXCLIENTS 70\n")
    text = f"""# The shop's
        bind 127.0.0.1
        port {port}
        save 900 1
        rename-command CONFIG tulip
        masterauth tulip
        user shop on >tulip
        tls-key-file key.pem
        maxclients 50
        include *.inc
        proto-max-bulk-len 500m
        loglevel notice
        maxmemory-policy "allkeys-lru"
        client-output-buffer-limit normal 1k 0 0
        client-output-buffer-limit pubsub 0 0 0"""
    for encoding, end in (("utf-16", "\r\n"), ("utf-8-sig", "\r"), ("utf-8", "\n")):
        settings, messages = translate(text.replace("\n", end), encoding=encoding)
        assert re.findall(r"redis.conf:(\d+):", messages) == ["5", "6", "7", "4", "8"]
        assert settings == {
            "data": "/var/lib/holdfast", "listen": f"127.0.0.1:{port}", "redis-mode": "standalone", "max-clients": 70,
            "max-value-bytes": 500_000_000, "max-pending-bytes": 10**9, "log-level": "info",
            "maxmemory-policy": "allkeys-lru",
            "client-output-buffer-limit": "normal 1000 0 0 slave 268435456 67108864 60 pubsub 0 0 0"}
    holdfast.must("server", "--check", "--config", tmp_path / "node.toml", "--data", tmp_path / "data",
                  "--peer-listen", f"127.0.0.1:{free_port()}")


def test_PasswordAndTls_StillProtectTheNode(translate):
    settings, _ = translate("requirepass tulip\nport 0\ntls-port 6380\ntls-cert-file 'a\\b\"'\ntls-key-file k\n"
                            "tls-ca-cert-file c\ncluster-enabled yes\ncluster-announce-ip 10.0.0.1\n")
    assert settings.items() >= {"password-file": "/etc/holdfast/password", "tls-auth-clients": "yes",
                                "tls-cert-file": 'a\\b"', "listen": "0.0.0.0:6380", "advertise": "10.0.0.1:6380",
                                "redis-mode": "cluster"}.items()


def test_ManyNotes_MistakesComeFirstAndHarmlessOnesLast(translate):
    conf = "hz 20\nappendonly yes\ntls-key-file k\nloadmodule x.so\nrequirepass tulip\nport 70000\n"
    _, messages = translate(conf, 1)
    assert re.findall(r"redis.conf:(\d+):", messages) == ["6", "4", "5", "1", "2", "3"]


def test_Mistake_IsNamedAndFails(translate):
    for line, code, cause in (("maxmemory 1,5gb", 1, ":2: maxmemory"), ("port 70000", 1, ":2: port"),
                              ("requirepass 'tulip", 2, ":2:"), ("tulip", 2, ":2:"), ("id = 1", 2, ":2:"),
                              ("include none", 2, "No such file"), ("include redis.conf", 2, "includes itself")):
        assert cause in translate(f"timeout 5\n{line}\n", code)[1]


def test_AclFileAsASetting_IsRefusedWithAdvice(holdfast, tmp_path):
    (tmp_path / "node.toml").write_text('aclfile = "users.acl"\n')
    for words in (["--config", tmp_path / "node.toml"], ["--aclfile", "users.acl"]):
        assert "holdfast import" in holdfast.run("server", "--check", *words).stderr
