"""Flags, the file, a reload, CONFIG and the documentation agree about every setting."""

import fnmatch
import os
import pathlib
import re
import resource
import subprocess

import redis

from nodes import HOST, ROOT, NodeTest, free_ports, holdfast, wait_until

# Values that differ from the defaults, as CONFIG GET shows them.
CHANGED = {"maxclients": "321", "timeout": "86400", "tcp-keepalive": "45", "maxmemory": "3000000000",
           "maxmemory-clients": "20%", "slowlog-log-slower-than": "-1", "slowlog-max-len": "7", "acllog-max-len": "0",
           "latency-monitor-threshold": "9", "tracking-table-max-keys": "500", "hz": "50", "appendonly": "no",
           "client-output-buffer-limit": "normal 0 0 0 slave 268435456 67108864 60 pubsub 1000000 2000 3",
           "save": "900 1", "hash-max-ziplist-entries": "9", "loglevel": "debug"}


class Table(NodeTest):
    def test_ThePageOfSettings_IsCurrent(self):
        self.assertEqual((ROOT / "docs/settings.md").read_text(), holdfast("settings").stdout,
                         "regenerate it: holdfast settings >docs/settings.md")

    def test_WhatConfigSetChanges_CanBeKeptInTheFile(self):
        self.start()
        for name, value in CHANGED.items():
            self.connect().config_set(name, value)
        self.assertEqual(self.connect().config_get(*CHANGED), CHANGED)
        self.assertEqual(self.connect().info()["maxclients"], 321)
        self.stop()
        self.configure(CHANGED)
        self.start()
        self.assertEqual(self.connect().config_get(*CHANGED), CHANGED)
        self.assertIn("hz: this setting of Redis has no effect", self.log())

    def test_Reload_AppliesAllOfThemAndRemovesThemAgain(self):
        self.start()
        defaults = self.connect().config_get(*CHANGED)
        for settings in (CHANGED, defaults):
            self.configure(settings if settings is CHANGED else {})
            self.assertNotIn("restart", self.reload())
            wait_until(settings, lambda: self.connect().config_get(*CHANGED) == settings)

    def test_EveryValueThatConfigGetShows_IsAcceptedByConfigSetAndTheFile(self):
        self.start()
        shown = self.connect().config_get("*")
        for name, value in shown.items():
            self.connect().config_set(name, value)
        self.assertEqual(self.connect().config_get("*"), shown)
        flags = set(re.findall(r"^  --([a-z-]+)", holdfast("server", "--help").stdout, re.MULTILINE))
        self.assertEqual({name for name in flags - set(shown) if not re.search("password|secret", name)},
                         {"check", "instance"})
        self.configure({name: shown[name] for name in flags - {"config"} if shown.get(name)})
        self.expect(self.server("--check", "--cluster", f"1={HOST}:{self.peer_port}"), 0, "can start")

    def test_NamesOfRedis_WorkAsFlagsAndKeysButNotAsVariables(self):
        self.configure({"data": None, "dir": self.data, "requirepass": "of the file", "loglevel": "notice"})
        self.start("--maxclients", 55, HOLDFAST_DIR=str(self.folder / "other"))
        self.assertEqual(self.connect(password="of the file").config_get("max*clients", "d[ai][tr]*", "log*level"),
                         {"maxclients": "55", "max-clients": "55", "maxmemory-clients": str(1 << 30),
                          "data": str(self.data), "dir": str(self.data), "databases": "16",
                          "loglevel": "notice", "log-level": "info"})
        self.expect(self.server("--maxclients=1", "--max-clients=2"), 2, "--max-clients")
        self.configure({"dir": self.folder / "other"})
        self.expect(self.server(), 2, "dir is another name of")

    def test_WrongValues_AreRefusedAndChangeNothing(self):
        self.start()
        client = self.connect()
        before = client.config_get("*")
        for words, reason in ((("maxclients", 0), "between 1 and 1000000"), (("timeout", -1), "between 0 and"),
                              (("timeout", "1s"), "integer"), (("loglevel", "loud"), "one of the following"),
                              (("databases", 3), "immutable"), (("port", 1), "immutable"),
                              (("log-format", "json"), "reload"), (("requirepass", "x"), "secret"),
                              (("maxclients", 5, "MAXCLIENTS", 6), "duplicate"), (("", 1), "Unknown option")):
            self.assertRaisesRegex(redis.ResponseError, reason, client.config_set, "slowlog-max-len", 1, *words)
        resource.prlimit(self.process.pid, resource.RLIMIT_NOFILE, (2000, 2000))
        self.assertRaisesRegex(redis.ResponseError, "open files", client.config_set, "maxclients", 500_000)
        self.assertEqual(client.config_get("*"), before)
        for flag, reason in (("--max-value-bytes=1gb", "from 1 to 512mb"), ("--request-timeout=2h", "at most 1h"),
                             ("--heartbeat-interval=0", "from 1ms to 1m"), ("--snapshot-rate=1", "at least 1mb"),
                             ("--max-clients=0", "from 1 to"), ("--segment-bytes=10", "from 1mb to 1gb"),
                             ("--unixsocketperm=888", "octal"), ("--notify-keyspace-events=Q", "Invalid event")):
            self.expect(self.server(flag), 2, reason)

    def test_TimeoutAndMaxclientsByCommand_ApplyAtOnce(self):
        self.start()
        idle = self.connect()
        idle.config_set("timeout", 1)
        idle_id = str(idle.client_id())
        busy = self.connect()
        wait_until("the idle client is closed", lambda: idle_id not in [client["id"] for client in busy.client_list()])
        busy.config_set("timeout", 0, "maxclients", 1)
        with self.assertRaisesRegex(redis.RedisError, "max number of clients"):
            self.connect().get("k")

    def test_Secrets_AreShownNowhere(self):
        self.configure({"cluster-secret-file": self.write("secret", "hidden 1"), "sentinel-listen": f"{HOST}:0",
                        "join-password-file": self.write("join", "hidden 2")})
        self.start("--sentinel-password", "hidden 3", "--requirepass=hidden 4")
        self.assertNotIn("warning", self.reload())
        self.write("join", "hidden 5")
        self.assertIn("join-password", self.reload())
        (self.folder / "secret").unlink()
        self.assertIn("the secret stays as it is", self.reload())
        shown = str(self.connect(password="hidden 4").config_get("*"))
        self.assertNotIn("hidden", shown + self.log() + pathlib.Path(f"/proc/{self.process.pid}/cmdline").read_text())

    def test_EverySettingOfRedis_IsShownOrListedAsLeftOut(self):
        (port,) = free_ports(1)
        other = self.enterContext(subprocess.Popen(
            [os.environ.get("REDIS_SERVER", "redis-server"), "--bind", HOST, "--port", str(port), "--save", ""],
            cwd=self.folder, stdout=subprocess.PIPE, text=True))
        self.addCleanup(other.kill)
        self.assertTrue(any("Ready to accept" in line for line in other.stdout))
        with redis.Redis(HOST, port, decode_responses=True) as client:
            theirs = set(client.config_get("*"))
        self.start()
        ours = set(self.connect().config_get("*"))
        section = (ROOT / "docs/internals/protocol.md").read_text().split("### Settings of Redis that are left out")[1]
        cells = re.findall(r"^\| (`.*?) \|", section.split("\n#")[0], re.MULTILINE)
        listed = {name for pattern in re.findall("`(.*?)`", "".join(cells))
                  for name in fnmatch.filter(theirs | ours, pattern)}
        self.assertEqual(theirs - ours - listed, set())
        self.assertEqual(ours & listed, set())
