"""Tests that an import executes each command of a file exactly once, even after failures such as a lost reply."""

import contextlib
import glob
import os
import re
import select
import signal
import socket
import subprocess

from harness import wait_until
from harness.marks import PLAIN, WITH_SHARDS, not_in
from moving_in.formats import encoded
from moving_in.redis_cluster import slot_of
from moving_in.workload import LATER


class Sending:
    @not_in("single", reason="there is no other node")
    def test_LeaderHangsOrDies_EachCommandIsExecutedOnceAndInOrder(self, new_target):
        parts = [encoded(*(f"RPUSH list {number}" for number in range(first, first + 1500)))
                 for first in (0, 1500, 3000)]
        three = new_target(steady=False)
        cluster = three.shape.cluster
        with three.piped() as (tool, pipe):
            def await_length(length):
                wait_until("the commands", lambda: cluster.followers()[0].ask("LLEN", "list") == length)

            pipe.write(parts[0])
            await_length(1500)
            hung = cluster.leader()
            hung.suspend()
            pipe.write(parts[1])
            await_length(3000)
            hung.resume()
            leader = cluster.leader()
            pipe.write(parts[2])
            leader.kill()
            pipe.close()
            assert "4500 commands answered" in tool.finish()
        assert cluster.leader().ask("LRANGE", "list", 0, -1) == [str(number) for number in range(4500)]

    @not_in(*PLAIN, "moving", reason="it moves the slots itself, at a chosen moment")
    def test_SlotsAreMovedMeanwhile_EachCommandIsExecutedOnce(self, target):
        with target.piped() as (tool, pipe):
            pipe.write(b"INCR n\n")
            target.await_value("n", b"1")
            move = target.start("shard", "move", slot_of("n"), "--to", 1)
            # Give the move time to finish. A timeout is fine, because the move may wait until the import has ended.
            with contextlib.suppress(subprocess.TimeoutExpired):
                move.wait(2)
            pipe.write(b"INCR n\n")
            pipe.close()
            tool.finish()
        move.finish()
        assert target.values("n") == [b"2"]

    def import_and_lose_a_reply(self, target, *options):
        """Imports through a relay that closes both connections when the node has executed INCR."""
        client, leader = target.client, target.shape.cluster.leader()
        with open(target.folder / "input", "wb") as file:
            file.write(b"SET text x\nINCR text\nINCR n\n")
        with socket.create_server(("127.0.0.1", 0)) as listener:
            endpoint = "127.0.0.1:%d" % listener.getsockname()[1]
            tool = target.start("import", file.name, "--endpoints", endpoint, *options)
            other = {}
            while client.do("GET", "n") is None and tool.is_running():
                for ready in select.select([listener, *other], [], [], 0.1)[0]:
                    if ready is listener:
                        near, far = listener.accept()[0], socket.create_connection(("127.0.0.1", leader.port))
                        other.update({target.enter_context(near): target.enter_context(far), far: near})
                    elif not (data := ready.recv(65536)):
                        del other[ready]
                    else:
                        other[ready].sendall(data)
                        if b"INCR" in data and b"*" in data:
                            wait_until("the execution", lambda: client.do("GET", "n"))
                            break
            for connection in other:
                connection.close()
        code = tool.wait()
        assert client.do("GET", "n") == b"1"
        return code, tool.log()

    def test_ReplyIsLost_TheStepIsRepeatedAndItsErrorsAreNamed(self, target):
        code, output = self.import_and_lose_a_reply(target)
        assert code == 1, output
        assert re.search(r"(?s)command 2 at offset 11: ERR value.*3 commands answered in .* 1 errors", output)

    def test_ReplyIsLostWithoutASession_TheOutcomeIsUnknown(self, target, client):
        client.must_all(["ACL SETUSER bare on >secret ~* +@all -session"])
        code, output = self.import_and_lose_a_reply(target, "--user=bare", "--password=secret")
        assert code == 4, output
        assert "3 commands, beginning with command 1 at offset 0, may or may not" in output

    def test_RefusedCommands_AreNamedWhileTheOthersGoOn(self, target):
        typed = [b"INCR n", b"NOSUCH", b"SET " + b"k" * 2000 + b" 1", b"INCR n", b"SETRANGE long 100000000 x", b"PING",
                 b"MULTI", b"INCR n", b"GET", b"EXEC", b"SUBSCRIBE news", b"INCR n", b"QUIT"]
        output = target.load(b"\n".join(typed + [b"INCR m"] * 2500), code=1)
        assert sorted(map(int, re.findall(r"command (\d+) at", output))) == [2, 3, 5, 9, 10, 11], output
        assert target.values("n m") == [b"3", b"2500"]

    @not_in(*WITH_SHARDS, reason="an import into shards refuses these commands")
    def test_WatchAndAuth_HoldForTheLaterCommands(self, target, client):
        client.must_all(["ACL SETUSER narrow on >secret ~a +@write"])
        output = target.load(b"WATCH a\nSET a 1\nMULTI\nSET a 2\nEXEC\nAUTH narrow secret\nINCR a\nINCR b\n", code=1)
        assert re.search(r"(?s)command 5 .*watched key changed.*command 8 .*NOPERM", output)
        assert target.values("a b") == [b"2", None]

    @not_in(*PLAIN, reason="one cluster takes these commands")
    def test_WatchAndAuth_StopAnImportIntoShards(self, target):
        for line in (b"WATCH a", b"AUTH narrow secret"):
            assert "can't be imported into several shards" in target.refused(line + b"\nSET a 1\n")

    def test_SessionHasExpired_ANewOneIsOpened(self, target):
        client = target.shape.cluster.leader().connect(binary=True)
        first = client.do("SESSION", "OPEN")
        with target.piped() as (tool, pipe):
            pipe.write(b"INCR n\n")
            wait_until("the command", lambda: client.do("GET", "n"))
            # Close the import's session, whose id lies between `first` and the id of a session opened now. A shard
            # assigns session ids in steps of 32.
            ids = range(first + 32, client.do("SESSION", "OPEN"), 32)
            assert b"OK" in client.do_all([["SESSION", "CLOSE", number] for number in ids])
            pipe.write(b"INCR n\n")
            pipe.close()
            tool.finish()
        assert client.do("GET", "n") == b"2"

    def test_Interrupted_TheDeadlinesAreReleased(self, target, client):
        with target.piped() as (tool, pipe):
            pipe.write(encoded(f"SET a 1 PXAT {LATER}"))
            wait_until("the key", lambda: client.do("PEXPIRETIME", "a") > LATER)
            tool.popen.send_signal(signal.SIGINT)
            assert "interrupted" in tool.finish(1)
        assert client.do("PEXPIRETIME", "a") == LATER

    def test_InterruptedWhileANamedPipeHasNoWriter_Ends(self, target, tmp_path):
        def has_opened_it():
            with contextlib.suppress(OSError):  # a descriptor may be closed meanwhile
                return any(os.readlink(link) == path for link in glob.glob(f"/proc/{tool.popen.pid}/fd/*"))

        path = os.path.realpath(f"{tmp_path}/pipe")
        os.mkfifo(path)
        with target.start("import", path) as tool:
            wait_until("the tool has opened the pipe", has_opened_it)
            tool.popen.send_signal(signal.SIGINT)
            assert "interrupted" in tool.finish(1)

    def test_ClusterEvictsKeys_TheImportFails(self, new_target):
        small = new_target("--caches=prefix=c: budget=1mb")
        values = [["SET", f"c:{number}", os.urandom(10_000)] for number in range(200)]
        small.run("import", stdin=encoded(*values[:10]))
        assert "evict" in small.run("import", stdin=encoded(*values), code=1)
        small.client.must("FLUSHALL")
        # Send a read to each node, which forces it to catch up. Otherwise a lagging node could apply the earlier
        # evictions during the next import, and the import would mistake them for new ones.
        for node in small.shape.nodes:
            node.await_answer("DBSIZE")
        small.run("import", stdin=encoded(*values[:10]))
