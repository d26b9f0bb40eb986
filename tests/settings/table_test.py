"""Tests that each setting is consistent across flags, the configuration file, reloads, CONFIG and the documentation."""

import fnmatch
import os
import pathlib
import re
import resource

import pytest
import redis

from harness import HOST, ROOT, Redis, wait_until
from harness.marks import shapeless
from settings.configured import ConfiguredEntry, expect, write

# Values that differ from the defaults, as CONFIG GET shows them.
CHANGED = {"maxclients": "321", "timeout": "86400", "tcp-keepalive": "45", "maxmemory": "3000000000",
           "maxmemory-clients": "20%", "slowlog-log-slower-than": "-1", "slowlog-max-len": "7", "acllog-max-len": "0",
           "latency-monitor-threshold": "9", "tracking-table-max-keys": "500", "hz": "50", "appendonly": "no",
           "client-output-buffer-limit": "normal 0 0 0 slave 268435456 67108864 60 pubsub 1000000 2000 3",
           "save": "900 1", "hash-max-ziplist-entries": "9", "loglevel": "debug"}


class Table:
    @shapeless("it needs no server")
    def test_ThePageOfSettings_IsCurrent(self, holdfast):
        page = (ROOT / "docs/settings.md").read_text()
        assert page == holdfast.must("settings"), "regenerate it: holdfast settings >docs/settings.md"

    def test_WhatConfigSetChanges_CanBeKeptInTheFile(self, entry):
        entry.start()
        for name, value in CHANGED.items():
            entry.node.redis().config_set(name, value)
        assert entry.node.redis().config_get(*CHANGED) == CHANGED
        assert entry.node.redis().info()["maxclients"] == 321
        entry.node.stop()
        entry.configure(CHANGED)
        entry.start()
        assert entry.node.redis().config_get(*CHANGED) == CHANGED
        assert "hz: this setting of Redis has no effect" in entry.node.log()

    def test_Reload_AppliesAllOfThemAndRemovesThemAgain(self, entry):
        entry.node.options.append("--memory-limit=0")  # or maxmemory would change max-value-bytes on a small machine
        entry.configure()
        entry.start()
        defaults = entry.node.redis().config_get(*CHANGED)
        for settings in (CHANGED, defaults):
            entry.configure(settings if settings is CHANGED else {})
            assert "restart" not in entry.reload()
            wait_until(settings, lambda: entry.node.redis().config_get(*CHANGED) == settings)

    def test_EveryValueThatConfigGetShows_IsAcceptedByConfigSetAndTheFile(self, entry, holdfast):
        entry.start("--memory-limit=0")  # to set maxmemory would end the default limit
        shown = entry.node.redis().config_get("*")
        for name, value in shown.items():
            entry.node.redis().config_set(name, value)
        assert entry.node.redis().config_get("*") == shown
        flags = set(re.findall(r"^  --([a-z-]+)", holdfast.run("server", "--help").stdout, re.MULTILINE))
        assert {name for name in flags - set(shown) if not re.search("password|secret", name)} == {"check", "instance"}
        entry.configure({name: shown[name] for name in flags - {"config"} if shown.get(name)})
        members = shown["cluster"] or f"1={entry.node.peer_address}"
        expect(entry.run("--check", "--cluster", members), 0, "can start")

    @shapeless("the names are translated before the node knows a cluster")
    def test_NamesOfRedis_WorkAsFlagsAndKeysButNotAsVariables(self, lone, folder):
        lone.configure({"data": None, "dir": lone.node.data, "requirepass": "of the file", "loglevel": "notice"})
        lone.start("--maxclients", 55, "--memory-limit=0", HOLDFAST_DIR=str(folder / "other"))
        assert lone.node.redis(password="of the file").config_get("max*clients", "d[ai][tr]*", "log*level") == {
            "maxclients": "55", "max-clients": "55", "maxmemory-clients": str(1 << 30), "data": str(lone.node.data),
            "dir": str(lone.node.data), "databases": "16", "data-tiering": "no", "loglevel": "notice",
            "log-level": "info"}
        expect(lone.run("--maxclients=1", "--max-clients=2"), 2, "--max-clients")
        lone.configure({"dir": folder / "other"})
        expect(lone.run(), 2, "dir is another name of")

    def test_WrongValues_AreRefusedAndChangeNothing(self, entry):
        entry.start()
        client = entry.node.redis()
        before = client.config_get("*")
        for words, reason in ((("maxclients", 0), "between 1 and 1000000"), (("timeout", -1), "between 0 and"),
                              (("timeout", "1s"), "integer"), (("loglevel", "loud"), "one of the following"),
                              (("databases", 3), "immutable"), (("port", 1), "immutable"),
                              (("log-format", "json"), "reload"), (("requirepass", "x"), "secret"),
                              (("maxclients", 5, "MAXCLIENTS", 6), "duplicate"), (("", 1), "Unknown option")):
            with pytest.raises(redis.ResponseError, match=reason):
                client.config_set("slowlog-max-len", 1, *words)
        resource.prlimit(entry.node.popen.pid, resource.RLIMIT_NOFILE, (2000, 2000))
        with pytest.raises(redis.ResponseError, match="open files"):
            client.config_set("maxclients", 500_000)
        assert client.config_get("*") == before
        for flag, reason in (("--max-value-bytes=1gb", "from 1 to 512mb"), ("--request-timeout=2h", "at most 1h"),
                             ("--heartbeat-interval=0", "from 1ms to 1m"), ("--snapshot-rate=1", "at least 1mb"),
                             ("--max-clients=0", "from 1 to"), ("--segment-bytes=10", "from 1mb to 1gb"),
                             ("--unixsocketperm=888", "octal"), ("--notify-keyspace-events=Q", "Invalid event")):
            expect(entry.run(flag), 2, reason)

    def test_TimeoutAndMaxclientsByCommand_ApplyAtOnce(self, shape):
        idle = shape.redis()
        idle.config_set("timeout", 1)
        idle_id = str(idle.client_id())
        busy = shape.redis()
        wait_until("the idle client is closed", lambda: idle_id not in [client["id"] for client in busy.client_list()])
        busy.config_set("timeout", 0, "maxclients", 1)
        with pytest.raises(redis.RedisError, match="max number of clients"):
            shape.redis().get("k")

    def test_Secrets_AreShownNowhere(self, new_shape, folder):
        secret = write(folder / "secret", "hidden 1")
        entry = ConfiguredEntry(new_shape(f"--cluster-secret-file={secret}", password="hidden 4"), folder)
        entry.configure({"sentinel-listen": f"{HOST}:0", "join-password-file": write(folder / "join", "hidden 2")})
        entry.start("--sentinel-password", "hidden 3", "--requirepass=hidden 4")
        assert "warning" not in entry.reload()
        write(folder / "join", "hidden 5")
        assert "join-password" in entry.reload()
        secret.unlink()
        assert "the secret stays as it is" in entry.reload()
        shown = str(entry.node.redis(password="hidden 4").config_get("*"))
        command_line = pathlib.Path(f"/proc/{entry.node.popen.pid}/cmdline").read_text()
        assert "hidden" not in shown + entry.node.log() + command_line
        assert "--requirepass=xxx" in command_line

    def test_ConfigRewrite_AdvisesToEditTheFile(self, entry):
        entry.start()
        assert "edit the file" in entry.node.ask("CONFIG", "REWRITE")

    def test_PolicyInATransaction_IsAcceptedOnlyIfItChangesNothing(self, shape):
        def in_transaction(policy):
            return shape.connect().do_all(["MULTI", f"CONFIG SET maxmemory-policy {policy}", "EXEC"])[-1][0]

        assert in_transaction("noeviction") == "OK"
        assert "not allowed inside a transaction" in in_transaction("allkeys-lru")

    def test_EverySettingOfRedis_IsShownOrListedAsLeftOut(self, shape):
        with Redis(program=os.environ.get("REDIS_SERVER", "redis-server")) as other:
            theirs = set(other.redis().config_get("*"))
        ours = set(shape.redis().config_get("*"))
        page = (ROOT / "docs/internals/info-and-config.md").read_text()
        section = page.split("### Settings of Redis that are left out")[1]
        cells = re.findall(r"^\| (`.*?) \|", section.split("\n#")[0], re.MULTILINE)
        listed = {name for pattern in re.findall("`(.*?)`", "".join(cells))
                  for name in fnmatch.filter(theirs | ours, pattern)}
        assert theirs - ours - listed == set()
        assert ours & listed == set()
