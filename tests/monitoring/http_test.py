"""The HTTP port of a node: its routes, its limits, and who may see keys."""

import contextlib
import json
import os
import pathlib
import socket
import ssl
import subprocess
import time
import unittest

from watching import HOST, Watched, free_ports, get, wait_until
from cluster import ask


def raw(port, request):
    with socket.create_connection((HOST, port), timeout=60) as connection:
        connection.sendall(request)
        return connection.makefile("rb").read()


def started(test, cluster):
    test.addCleanup(cluster.__exit__)
    cluster.start(1)
    cluster.wait_until_ready()
    return cluster


class OneNode(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Watched(1, ["--enable-debug-command"]))
        cls.cluster.wait_until_ready()
        cls.port, cls.http = cls.cluster.ports[1], cls.cluster.http[1]

    def test_Commands_AreCountedByTheNextScrape(self):
        before = self.cluster.metrics(1)
        ask(self.port, "INCR", "counted")
        ask(self.port, "CONFIG", "SET", "maxmemory", "1")
        self.assertIn(b"-OOM", ask(self.port, "SET", "k", "v"))
        ask(self.port, "CONFIG", "SET", "maxmemory", "0")
        after = self.cluster.metrics(1)
        for name in ('command_duration_seconds_count{command="incr"}', 'refusals_total{cause="memory"}',
                     'command_duration_seconds_bucket{command="incr",le="+Inf"}', "keys"):
            self.assertEqual(after[f"holdfast_{name}"] - before.get(f"holdfast_{name}", 0), 1, name)
        for name in ("log_sync_duration_seconds_sum", "raft_commit_duration_seconds_sum", "raft_applied_index"):
            self.assertGreater(after[f"holdfast_{name}"], before[f"holdfast_{name}"], name)

    def test_Metrics_PassPromtoolAndHaveNoTextOfUsers(self):
        ask(self.port, "EVAL", "return redis.error_reply(ARGV[1])", 0, b'SECRET"\xff\\ x')
        text = self.cluster.get(1, "/metrics")[1]
        check = subprocess.run(["promtool", "check", "metrics"], input=text, capture_output=True, text=True)
        self.assertEqual((check.returncode, check.stdout + check.stderr), (0, ""))
        self.assertNotIn("SECRET", text)

    def test_BadRequests_GetTheirStatus(self):
        for request, status in ((b"POST /metrics HTTP/1.1\r\nContent-Length: 2\r\n\r\nab", b"405"),
                                (b"GET /livez HTTP/1.1\r\nContent-Length: 2\r\n\r\nab", b"413"),
                                (b"GET /livez HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", b"413"),
                                (b"GET /livez HTTP/1.1\r\n" + b"Cookie: 1234567890\r\n" * 5000, b"431"),
                                (b"GET /" + b"x" * 100_000, b"431"),
                                (b"GET /../identity HTTP/1.1\r\n\r\n", b"404"),
                                (b"*1\r\n$4\r\nPING\r\n", b"400"),
                                (b"GET /livez?verbose HTTP/1.0\r\n\r\n", b"200")):
            self.assertEqual(raw(self.http, request)[:12], b"HTTP/1.1 " + status, request[:40])
        self.assertTrue(raw(self.http, b"HEAD / HTTP/1.1\r\n\r\n").endswith(b"\r\n\r\n"))

    def test_ClientsThatStall_DoNotKeepAProbeOut(self):
        with contextlib.ExitStack() as stack:
            stalled = [stack.enter_context(socket.create_connection((HOST, self.http), 60)) for _ in range(200)]
            self.assertEqual(self.cluster.get(1, "/readyz")[0], 200)
            self.assertEqual(stalled[0].recv(1), b"")

    def test_ForeignHostName_SeesNoKeysWithoutAPassword(self):
        self.assertEqual(self.cluster.get(1, "/slowlog")[0], 200)
        for login in (None, "default:any"):
            self.assertEqual(self.cluster.get(1, "/slowlog", login=login, headers={"Host": "a.example:80"})[0], 401)


class Starts(unittest.TestCase):
    def test_BlockedNode_IsAliveAndSaysThatItIsBusy(self):
        cluster = started(self, Watched(1, ["--enable-debug-command"]))
        with socket.create_connection((HOST, cluster.ports[1])) as client:
            client.sendall(b"DEBUG SLEEP 600\r\n")
            wait_until("a busy node", lambda: cluster.metrics(1)["holdfast_busy_seconds"] > 0.5)
            self.assertEqual(cluster.get(1, "/livez"), (200, "ok\n"))

    def test_NodeThatHasNotJoinedYet_IsAliveButNotReady(self):
        cluster = Watched(1)
        self.addCleanup(cluster.__exit__)
        cluster.processes[1] = subprocess.Popen(
            [cluster.binary, "server", "--id=4", f"--data={cluster.folder}/4", f"--listen={HOST}:{cluster.ports[1]}",
             f"--peer-listen={HOST}:{cluster.peers[1]}", f"--http-listen={HOST}:{cluster.http[1]}",
             f"--join={HOST}:{free_ports(1)[0]}"], stderr=subprocess.DEVNULL)
        wait_until("the port", lambda: cluster.get(1, "/livez")[0] == 200)
        self.assertEqual(cluster.get(1, "/readyz"), (503, "[-]running failed: this node is reading its data, or "
                                                     "joining its cluster\nnot ready\n"))
        self.assertEqual(cluster.metrics(1)["holdfast_starting"], 1)

    def test_FirstNodeOfACluster_NamesThoseItWaitsFor(self):
        cluster = Watched(3)
        self.addCleanup(cluster.__exit__)
        cluster.start(1)
        wait_until("the reason", lambda: "majority failed: this node belongs to no" in cluster.get(1, "/readyz")[1])
        self.assertIn("It waits for nodes 2 and 3.", cluster.get(1, "/status")[1])

    def test_PortInUse_EndsTheServerBeforeItTouchesItsFolder(self):
        cluster = Watched(1)
        self.addCleanup(cluster.__exit__)
        with socket.create_server((HOST, cluster.http[1])):
            cluster.start(1)
            self.assertEqual(cluster.processes[1].wait(), 1)
        self.assertIn("(--http-listen): another program uses this port", cluster.log(1))
        self.assertFalse(os.path.exists(f"{cluster.folder}/node-1"))


class Rights(unittest.TestCase):
    def test_SlowLog_NeedsAUserWhoMaySeeIt(self):
        cluster = started(self, Watched(1, ["--password=pä:ss"]))
        subprocess.run(["redis-cli", "-p", str(cluster.ports[1])], check=True, stdout=subprocess.DEVNULL,
                       env={**os.environ, "REDISCLI_AUTH": "pä:ss"},
                       input=b"ACL SETUSER app on >a ~* +@read\nACL SETUSER ops on >oo +slowlog|get\n"
                             b'CONFIG SET slowlog-log-slower-than 0\nSET "hidden\\xff\\n" 1\n')
        for login, status in ((None, 401), ("default:pä:ss", 200), ("ops:oo", 200), ("app:a", 403),
                              ("ops:o", 401), ("nobody:a", 401)):
            code, body = cluster.get(1, "/slowlog", login=login)
            self.assertEqual((code, "hidden" in body), (status, status == 200), login)
        self.assertEqual(json.loads(cluster.get(1, "/slowlog", login="ops:oo")[1])[0]["command"],
                         ["SET", "hidden\\xff\\x0a", "1"])
        wait_until("the warning", lambda: "sent a wrong password for the user 'ops'" in cluster.log(1))
        for path in ("/", "/metrics", "/status"):
            code, body = cluster.get(1, path)
            self.assertEqual((code, "hidden\\" in body), (200, False))

    def test_NodeThatDemandsCertificates_ServesProbesButNoKeysWithoutOne(self):
        cluster = Watched(1, ["--tls-auth-clients=yes"])
        cluster.use_tls()
        started(self, cluster)
        self.assertEqual(get(cluster.http[1], "/metrics"), (400, "this port speaks HTTPS only\n"))
        self.assertEqual(cluster.get(1, "/slowlog")[0], 403)
        context = ssl.create_default_context(cafile=cluster.certs / "ca.crt")
        context.load_cert_chain(cluster.certs / "node-1.crt", cluster.certs / "node-1.key")
        self.assertEqual(cluster.get(1, "/slowlog", context=context)[0], 200)

    def test_RenewedCertificate_ShowsItsEnd(self):
        cluster = Watched(1)
        cluster.use_tls()
        started(self, cluster)
        self.assertNotIn(("certificate", 1), cluster.problems())
        cluster.shorten_certificate(1, days=7)
        wait_until("the warning", lambda: "'node-1' of node 1 ends in 7 days" in cluster.doctor().stdout)
        end = cluster.metrics(1)['holdfast_certificate_expiry_timestamp_seconds{depth="0",name="node-1"}']
        self.assertEqual(round((end - time.time()) / 86400), 7)


class Logs(unittest.TestCase):
    def test_JsonLog_HasOneObjectWithTheNodeInEachLine(self):
        cluster = started(self, Watched(1, ["--log-format=json"]))
        ask(cluster.ports[1], "ACL", "SETUSER", b'"\\\xff')
        cluster.processes[1].terminate()
        cluster.processes[1].wait()
        lines = [json.loads(line) for line in cluster.log(1).splitlines()]
        self.assertEqual({(*line, line["node"]) for line in lines}, {("time", "level", "node", "message", 1)})
        self.assertTrue(any("SETUSER" in line["message"] for line in lines))

    def test_Hangup_AppliesWhatChangedOrNothing(self):
        cluster = Watched(1)
        config = pathlib.Path(cluster.folder, "node.toml")
        config.write_text('maxmemory = "1gb"\ntimeout = "1h"\n')
        cluster.options = [f"--config={config}"]
        started(self, cluster)

        def reload(text, answer):
            config.write_text(text)
            seen = len(cluster.log(1))
            cluster.processes[1].send_signal(1)
            wait_until(answer, lambda: answer in cluster.log(1)[seen:])

        def setting(name):
            return int(ask(cluster.ports[1], "CONFIG", "GET", name).split()[-1])

        ask(cluster.ports[1], "CONFIG", "SET", "maxmemory", "3gb")
        reload('maxmemory = "1gb"\nmax-clients = 77\ndatabases = 4\n', "max-clients=77 timeout=(default)")
        self.assertIn("warning node=1 SIGHUP: these changes need a restart: databases\n", cluster.log(1))
        wait_until("the new limit", lambda: cluster.metrics(1)["holdfast_clients_max"] == 77)
        self.assertEqual((setting("maxmemory"), setting("timeout"), setting("databases")), (3 << 30, 0, 16))
        reload('maxmemory = "2gb"\ntimeout = "soon"\n', "all settings stay as they are: " + f"{config}:2: timeout")
        reload('maxmemory = "2gb"\nmaxmemory-clients = 1\n', "stay as they are: --maxmemory-clients must be")
        reload("maxmemory = \n", f"stay as they are: {config}:1")
        self.assertEqual(setting("maxmemory"), 3 << 30)
        reload('maxmemory = "2gb"\nlog-level = "error"\nlog-format = "json"\n', '"message":"SIGHUP: reloaded')
        wait_until("the new maxmemory", lambda: setting("maxmemory") == 2 << 30)
