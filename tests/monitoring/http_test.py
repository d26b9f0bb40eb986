"""Tests the HTTP port of a node: its routes, its limits, and which users may see key names."""

import json
import signal
import socket
import ssl
import subprocess
import time

from harness import HOST, Node, free_port, wait_until
from harness.marks import not_in, shapeless, started_with
from monitoring.doctor import await_doctor, keeper, problems
from monitoring.watching import await_readyz, fetch, get, metrics, shorten_certificate, url

pytestmark = started_with(listeners=["http"])


def raw(node, request):
    with socket.create_connection((HOST, node.ports["http"]), timeout=60) as connection:
        connection.sendall(request)
        return connection.makefile("rb").read()


class OneNode:
    def test_Commands_AreCountedByTheNextScrape(self, shape):
        with shape.at_rest():
            node = keeper(shape)
            before = {one: metrics(one) for one in shape.nodes}
            shape.ask("INCR", "counted")
            node.ask("CONFIG", "SET", "maxmemory", 1)
            assert shape.ask("SET", "k", "v").startswith("OOM")
            node.ask("CONFIG", "SET", "maxmemory", 0)
            after = {one: metrics(one) for one in shape.nodes}

        def growth(one, name):
            return after[one].get(f"holdfast_{name}", 0) - before[one].get(f"holdfast_{name}", 0)

        for name in ('command_duration_seconds_count{command="incr"}', 'refusals_total{cause="memory"}',
                     'command_duration_seconds_bucket{command="incr",le="+Inf"}'):
            assert growth(shape.entry, name) == 1, name
        assert growth(node, "keys") == 1
        for name in ("log_sync_duration_seconds_sum", "raft_commit_duration_seconds_sum", "raft_applied_index"):
            assert max(growth(one, name) for one in shape.cluster) > 0, name

    def test_Metrics_PassPromtoolAndHaveNoTextOfUsers(self, shape):
        shape.ask("EVAL", "return redis.error_reply(ARGV[1])", 0, b'SECRET"\xff\\ x')
        text = get(shape.entry, "/metrics")[1]
        check = subprocess.run(["promtool", "check", "metrics"], input=text, capture_output=True, text=True)
        assert (check.returncode, check.stdout + check.stderr) == (0, "")
        assert "SECRET" not in text

    def test_BadRequests_GetTheirStatus(self, shape):
        for request, status in ((b"POST /metrics HTTP/1.1\r\nContent-Length: 2\r\n\r\nab", b"405"),
                                (b"GET /livez HTTP/1.1\r\nContent-Length: 2\r\n\r\nab", b"413"),
                                (b"GET /livez HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", b"413"),
                                (b"GET /livez HTTP/1.1\r\n" + b"Cookie: 1234567890\r\n" * 5000, b"431"),
                                (b"GET /" + b"x" * 100_000, b"431"),
                                (b"GET /../identity HTTP/1.1\r\n\r\n", b"404"),
                                (b"*1\r\n$4\r\nPING\r\n", b"400"),
                                (b"GET /livez?verbose HTTP/1.0\r\n\r\n", b"200")):
            assert raw(shape.entry, request)[:12] == b"HTTP/1.1 " + status, request[:40]
        assert raw(shape.entry, b"HEAD / HTTP/1.1\r\n\r\n").endswith(b"\r\n\r\n")

    def test_ClientsThatStall_DoNotKeepAProbeOut(self, shape, cleanup):
        await_readyz([shape.entry])
        address = (HOST, shape.entry.ports["http"])
        stalled = [cleanup.enter_context(socket.create_connection(address, 60)) for _ in range(200)]
        assert get(shape.entry, "/readyz")[0] == 200
        assert stalled[0].recv(1) == b""

    def test_ForeignHostName_SeesNoKeysWithoutAPassword(self, shape):
        assert get(shape.entry, "/slowlog")[0] == 200
        for login in (None, "default:any"):
            assert get(shape.entry, "/slowlog", login=login, headers={"Host": "a.example:80"})[0] == 401


class Starts:
    @started_with("--enable-debug-command")
    def test_BlockedNode_IsAliveAndSaysThatItIsBusy(self, shape):
        shape.connect().send("DEBUG", "SLEEP", 600)
        wait_until("a busy node", lambda: metrics(shape.entry)["holdfast_busy_seconds"] > 0.5)
        assert get(shape.entry, "/livez") == (200, "ok\n")

    @shapeless("the node never reaches a cluster")
    def test_NodeThatHasNotJoinedYet_IsAliveButNotReady(self, holdfast, tmp_path):
        with Node(holdfast, tmp_path / "data", id=4, listeners=["http"]) as node:
            node.start(f"--join={HOST}:{free_port()}")
            wait_until("the port", lambda: get(node, "/livez")[0] == 200)
            assert get(node, "/readyz") == (
                503, "[-]running failed: this node is reading its data, or joining its cluster\nnot ready\n")
            assert metrics(node)["holdfast_starting"] == 1

    @not_in("single", "moving", reason="it needs several nodes, whose cluster never begins")
    def test_FirstNodeOfACluster_NamesThoseItWaitsFor(self, new_shape):
        node = new_shape().cluster[1]
        node.start()
        wait_until("the reason", lambda: "majority failed: this node belongs to no" in get(node, "/readyz")[1])
        assert "It waits for nodes 2 and 3." in get(node, "/status")[1]

    @shapeless("the node never reaches a cluster")
    def test_PortInUse_EndsTheServerBeforeItTouchesItsFolder(self, holdfast, tmp_path):
        node = Node(holdfast, tmp_path / "data", options=["--id="], listeners=["http"])
        with node, socket.create_server((HOST, node.ports["http"])):
            node.start()
            assert "(--http-listen): another program uses this port" in node.finish(code=1)
        assert not node.data.exists()


class Rights:
    @started_with(password="pä:ss")
    def test_SlowLog_NeedsAUserWhoMaySeeIt(self, shape, cleanup):
        # Pause slot moves, so that the test knows which node executes the SET. Only that node's slow log records it.
        cleanup.enter_context(shape.at_rest())
        client, node = shape.connect(), keeper(shape)
        client.must_all(["ACL SETUSER app on >a ~* +@read", "ACL SETUSER ops on >oo %R~* +slowlog|get"])
        node.ask("CONFIG", "SET", "slowlog-log-slower-than", 0)
        client.must("SET", b"hidden\xff\n", 1)
        for login, status in ((None, 401), ("default:pä:ss", 200), ("ops:oo", 200), ("app:a", 403),
                              ("ops:o", 401), ("nobody:a", 401)):
            code, body = get(node, "/slowlog", login=login)
            assert (code, "hidden" in body) == (status, status == 200), login
        assert json.loads(get(node, "/slowlog", login="ops:oo")[1])[0]["command"] == ["SET", "hidden\\xff\\x0a", "1"]
        node.await_log("sent a wrong password for the user 'ops'")

    def test_NodeThatDemandsCertificates_ServesProbesButNoKeysWithoutOne(self, new_shape, certs):
        shape = new_shape("--tls-auth-clients=yes", certs=certs)
        shape.start()
        await_readyz([shape.entry])
        assert fetch(shape.entry.ports["http"], "/metrics") == (400, "this port speaks HTTPS only\n")
        assert get(shape.entry, "/slowlog")[0] == 403
        context = ssl.create_default_context(cafile=certs / "ca.crt")
        context.load_cert_chain(certs / "node-1.crt", certs / "node-1.key")
        assert get(shape.entry, "/slowlog", context=context)[0] == 200
        assert json.loads(get(shape.entry, "/login", context=context)[1])["user"] == "default"
        facts = json.loads(get(shape.entry, "/status")[1])["members"][shape.entry.id - 1]["facts"]
        assert facts["page_url"] == url(shape.entry)

    def test_RenewedCertificate_ShowsItsEnd(self, new_shape, certs):
        shape = new_shape(certs=certs)
        shape.start()
        node = shape.nodes[-1]
        assert "certificate" not in [problem["check"] for problem in problems(shape)]
        shorten_certificate(certs, node, days=7)
        await_doctor(shape, f"'node-{node.id}' of node {node.id} ends in 7 days")
        end = metrics(node)[f'holdfast_certificate_expiry_timestamp_seconds{{depth="0",name="node-{node.id}"}}']
        assert round((end - time.time()) / 86400) == 7


class Logs:
    @started_with("--log-format=json")
    def test_JsonLog_HasOneObjectWithTheNodeInEachLine(self, shape):
        node = shape.entry
        node.ask("ACL", "SETUSER", b'"\\\xff')
        node.stop()
        lines = [json.loads(line) for line in node.log().splitlines()]
        assert {(*line, line["node"]) for line in lines} == {("time", "level", "node", "message", node.id)}
        assert any("SETUSER" in line["message"] for line in lines)

    def test_Hangup_AppliesWhatChangedOrNothing(self, new_shape, tmp_path):
        config = tmp_path / "node.toml"
        config.write_text('maxmemory = "1gb"\ntimeout = "1h"\n')
        shape = new_shape(f"--config={config}")
        shape.start()
        node = shape.entry

        def reload(text, answer):
            config.write_text(text)
            seen = len(node.log())
            node.popen.send_signal(signal.SIGHUP)
            wait_until(answer, lambda: answer in node.log()[seen:])

        def setting(name):
            return int(node.ask("CONFIG", "GET", name)[1])

        node.ask("CONFIG", "SET", "maxmemory", "3gb")
        reload('maxmemory = "1gb"\nmax-clients = 77\ndatabases = 4\n', "max-clients=77 timeout=(default)")
        assert f"warning node={node.id} SIGHUP: these changes need a restart: databases\n" in node.log()
        wait_until("the new limit", lambda: metrics(node)["holdfast_clients_max"] == 77)
        assert (setting("maxmemory"), setting("timeout"), setting("databases")) == (3 << 30, 0, 16)
        reload('maxmemory = "2gb"\ntimeout = "soon"\n', "all settings stay as they are: " + f"{config}:2: timeout")
        reload('maxmemory = "2gb"\nmaxmemory-clients = 1\n', "stay as they are: --maxmemory-clients must be")
        reload("maxmemory = \n", f"stay as they are: {config}:1")
        assert setting("maxmemory") == 3 << 30
        reload('maxmemory = "2gb"\nlog-level = "error"\nlog-format = "json"\n', '"message":"SIGHUP: reloaded')
        wait_until("the new maxmemory", lambda: setting("maxmemory") == 2 << 30)
