"""Tests that the commands refuse the nodes of releases before 0.7.0, which a small server imitates."""

import socketserver
import threading

import pytest

from harness import HOST
from harness.marks import shapeless
from harness.wire import encode

pytestmark = shapeless("the server is an imitation")
ADVICE = "Or stop all nodes, and start them with this version"
QUESTIONS = {("RAFT", "ID"), ("RAFT", "STATUS"), ("RAFT", "MEMBERS")}
COMMANDS = ["status", "member list", "member remove 2", "transfer", "wait", "snapshot", "shard status",
            "shard rebalance", "watch {a}", "backup file", "backup file --without-quorum", "backup --follow archive",
            "export", "import -", "import --end", "restore --abort"]


class Conversation(socketserver.StreamRequestHandler):
    def handle(self):
        while line := self.rfile.readline():
            words = tuple(self.read_word() for _ in range(int(line[1:])))
            self.server.requests.add(words)
            self.wfile.write(self.server.replies.get(words, b"-ERR unknown subcommand 'it'\r\n"))

    def read_word(self):
        return self.rfile.read(int(self.rfile.readline()[1:]) + 2)[:-2].decode()


@pytest.fixture
def old_node(cleanup, holdfast, tmp_path):
    """Returns a function that runs a command at a leader with these rules, and returns what it has printed.

    The command must fail, and may only ask the node who it is.
    """
    server = cleanup.enter_context(socketserver.ThreadingTCPServer((HOST, 0), Conversation))
    threading.Thread(target=server.serve_forever, args=[0.02]).start()
    cleanup.callback(server.shutdown)
    tool = holdfast.having(HOLDFAST_ENDPOINTS=f"{HOST}:{server.server_address[1]}", HOLDFAST_TEST_PATIENCE=1)

    def refusal_of(command, rules, rules_known, has_raft_id=True):
        status = ["id", 1, "role", "leader", "leader", 1, "rules", rules, "rules_known", rules_known]
        server.requests = set()
        server.replies = {("RAFT", "STATUS"): encode(status), ("RAFT", "MEMBERS"): b"*0\r\n"}
        if has_raft_id:
            server.replies["RAFT", "ID"] = b"+00000000000000a1\r\n"
        done = tool.run(*command.split(), input="SET a b\n", cwd=tmp_path)
        assert done.returncode == 1, done
        assert server.requests <= QUESTIONS
        return " ".join((done.stdout + done.stderr).split())

    return refusal_of


@pytest.mark.parametrize("command", COMMANDS)
def test_NodeOfTheSixthRelease_IsRefusedWithTheWayToUpgrade(old_node, command):
    printed = old_node(command, rules=8, rules_known=8)
    assert "it runs a release before 0.7.0" in printed and ADVICE in printed


@pytest.mark.parametrize("command", ["doctor", "member list", "put a b"])
def test_NodeWithoutRaftId_IsRefusedWithTheWayToUpgrade(old_node, command):
    printed = old_node(command, rules=5, rules_known=5, has_raft_id=False)
    assert "it runs a release before 0.7.0" in printed and ADVICE in printed


def test_OldMemberKeepsTheRulesLow_AnImportGetsTheWayToUpgrade(old_node):
    printed = old_node("import -", rules=8, rules_known=9)
    assert "the rules of a release before 0.7.0 are in force" in printed and ADVICE in printed
