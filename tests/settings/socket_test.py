"""Tests a node that listens on a Unix socket."""

import socket

import pytest
import redis

from harness import HOST, free_port
from harness.marks import not_in, shapeless, started_with
from settings.configured import ConfiguredEntry, expect


@pytest.fixture
def path(folder):
    return folder / "a:b.sock"


class UnixSocket:
    def test_Client_IsLocalAndListedAsInRedis(self, entry, path):
        entry.configure({"unixsocket": path, "unixsocketperm": 770})
        for threads in (0, 1):
            entry.start("--io-threads", threads)
            assert path.stat().st_mode & 0o777 == 0o770
            client = entry.node.redis(unix_socket_path=str(path))
            client.set("k", "v" * 1_000_000)
            entry.shape.await_move()
            assert len(client.get("k")) == 1_000_000
            (listed,) = client.client_list(client_id=[str(client.client_id())])
            assert [listed[name] for name in ("addr", "laddr", "flags")] == [f"{path}:0", f"{path}:0", "U"]
            assert client.config_get("unixsocketperm") == {"unixsocketperm": "770"}
            entry.node.stop()
            assert not path.exists()

    def test_WithTlsAndAPassword_NeedsOnlyThePassword(self, new_shape, path, folder, holdfast):
        holdfast.must("certs", folder)
        entry = ConfiguredEntry(new_shape(certs=folder, password="p"), folder)
        entry.start(f"--unixsocket={path}", "--password=p")
        pytest.raises(redis.AuthenticationError, entry.node.redis(unix_socket_path=str(path), password=None).get, "k")
        assert entry.node.redis(unix_socket_path=str(path), password="p").get("k") is None

    @shapeless("it concerns only the file of the socket")
    def test_SocketOfAKilledServer_IsReplacedButNoOtherFile(self, lone, path, folder, holdfast):
        lone.start(f"--unixsocket={path}")
        lone.node.kill()
        assert path.is_socket()
        lone.start(f"--unixsocket={path}")
        assert lone.node.redis(unix_socket_path=str(path)).ping()
        second = (f"--data={folder}/second", f"--listen={HOST}:0", f"--peer-listen={HOST}:0")
        for flags, text in (((f"--unixsocket={path}",), "another program uses this socket"),
                            ((f"--unixsocket={lone.file}",), "is no socket"),
                            ((f"--unixsocket={folder}/none/s",), "No such file"),
                            ((f"--unixsocket={folder}/{'s' * 108}",), "at most 107 bytes"),
                            ((f"--unixsocket={folder}/s", "--unixsocketgroup=no such group"), "no group")):
            expect(holdfast.run("server", *second, *flags), 1, text)
        assert lone.node.redis(unix_socket_path=str(path)).ping() and lone.file.is_file()

    @shapeless("it concerns only the file of the socket")
    def test_PathThatAnotherServerHasTaken_StaysAtTheStop(self, lone, path, folder, cleanup):
        lone.start(f"--unixsocket={path}")
        path.rename(folder / "moved")
        cleanup.enter_context(socket.socket(socket.AF_UNIX)).bind(str(path))
        lone.node.stop()
        assert path.is_socket()

    @not_in("single", reason="there is no follower")
    @started_with(sizes=(1, 3, 1))
    def test_Follower_WritesAndNeverCallsItselfAReplica(self, entry, path):
        entry.start(f"--unixsocket={path}", f"--sentinel-listen={HOST}:{free_port()}")
        client = entry.node.redis(unix_socket_path=str(path))
        assert client.set("k", "v")
        assert client.get("k") == "v"
        assert client.info("replication")["role"] == "master"
