"""Tests clients that connect with TLS, with the certificates of `holdfast certs`."""

import os
import resource
import shutil
import socket
import ssl
import subprocess

import pytest
import redis

from clients import nodejs
from harness import HOST, wait_until
from harness.waiting import PATIENCE_S


@pytest.fixture
def certs(holdfast, tmp_path):
    holdfast.must("certs", tmp_path)
    return tmp_path


@pytest.fixture
def store(new_shape, holdfast, certs):
    """With these options, the first election may need a whole timeout, so the timeouts are short."""
    shape = new_shape("--allow-plaintext", "--tls-auth-clients=optional", certs=certs, sizes=(1, 1, 1), steady=False,
                      program=holdfast.having(HOLDFAST_CLUSTER_SECRET="secret"))
    for node in shape.nodes:
        node.login = {}  # the harness connects without TLS
    shape.start()
    return shape


@pytest.fixture
def port(store):
    return store.entry.port


def needs(program):
    return pytest.mark.skipif(shutil.which(program) is None, reason=f"{program} is not installed")


def run_program(*command):
    return subprocess.check_output(list(map(str, command)), cwd=nodejs.HERE, text=True, timeout=PATIENCE_S).split()


@pytest.mark.skipif(resource.getrlimit(resource.RLIMIT_NOFILE)[1] < 16_384,
                    reason="the hard limit of open files is low")
def test_a_pool_may_open_hundreds_of_connections_before_its_first_handshake(port, certs, cleanup):
    context = ssl.create_default_context(cafile=certs / "ca.crt")
    pool = [cleanup.enter_context(socket.create_connection((HOST, port), 60)) for _ in range(500)]
    # When the newest connection has its answer, the server has accepted all of them.
    for connection in (pool[-1], pool[0]):
        with context.wrap_socket(connection, server_hostname=HOST) as secured:
            secured.sendall(b"PING\r\n")
            assert secured.recv(100) == b"+PONG\r\n"


def test_redis_cli(port, certs):
    command = ["redis-cli", "-h", HOST, "-p", port, "--tls", "--cacert", certs / "ca.crt",
               "--cert", certs / "client.crt", "--key", certs / "client.key"]
    assert run_program(*command, "SET", "cli", "1") == ["OK"]
    assert run_program(*command, "GET", "cli") == ["1"]


def test_redis_py(port, certs):
    client = redis.Redis(HOST, port, ssl=True, ssl_ca_certs=certs / "ca.crt", ssl_check_hostname=True)
    value = os.urandom(3_000_000)
    assert client.set("py", value)
    assert client.get("py") == value


def test_an_unknown_authority_is_noticed(port):
    with pytest.raises(redis.ConnectionError, match="verify failed"):
        redis.Redis(HOST, port, ssl=True).ping()


def test_ioredis_and_node_redis(port, certs):
    assert nodejs.run("tls/ping.mjs", port, certs / "ca.crt").split() == ["PONG", "PONG"]


@needs("go")
def test_go(port, certs):
    assert run_program("go", "run", "tls/ping.go", port, certs / "ca.crt") == ["+PONG"]


@needs("java")
def test_java(port, certs):
    assert run_program("java", "tls/Ping.java", port, certs / "ca.crt") == ["+PONG"]


def test_the_commands_of_holdfast(port, certs, holdfast):
    access = (f"--endpoints={HOST}:{port}", f"--tls-ca-cert-file={certs}/ca.crt")
    for command in (["put", "k", "v"], ["get", "k"], ["status"], ["member", "list"],
                    ["snapshot"], ["backup", certs / "backup"]):
        holdfast.must(*command, *access)
    assert holdfast.must("get", "k", *access) == "v"
    assert "voter" in holdfast.must("member", "list", *access)
    untrusting = holdfast.run("get", "k", access[0], "--tls", "--timeout=1")
    assert untrusting.returncode == 1, "the operating system does not trust this authority"


def test_another_node_joins_with_the_certificate_of_the_first(store, certs):
    store.connect().must("SET", "k", "v")
    node = store.cluster.add(f"--tls-cert-file={certs}/node-1.crt", f"--tls-key-file={certs}/node-1.key")
    node.start()
    wait_until("the new node serves", lambda: node.ask("GET", "k") == "v")
