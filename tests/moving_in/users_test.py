"""Tests importing ACL users from files. No message of the tool may reveal a password."""

from harness.marks import shapeless
from moving_in.servers import Source

USERS = "# The shop's\nuser shop on >tulip\"7 ~cart:* +@all -@dangerous (+get ~price:*)\n\nuser\tidle  off\n"


class FileOfUsers:
    def test_InAnyEncoding_CreatesThemAndMayBeRepeated(self, target, client):
        assert "2 users created" in target.load(USERS.replace("\n", "\r\n").encode("utf-16"))
        assert "2 were there" in target.load(USERS.replace("\n", "\r").encode("utf-8-sig"))
        assert "2 were there" in target.run("import", stdin=USERS.encode())
        assert client.do_all(['AUTH shop tulip"7', "SET cart:1 a", "GET price:1"]) == [b"OK", b"OK", None]
        assert "NOPERM" in client.do("SET", "price:1", 0)

    def test_UserThatDiffers_StaysAndIsNamed(self, target, client):
        target.load(b"user default on nopass sanitize-payload ~* &* +@all\n")
        text = b"user default off\n" + USERS.encode()
        assert "not changed: 'default'" in target.load(text, code=1)
        # Send AUTH first, because it makes a follower catch up. ACL USERS does not, so it could miss the new users.
        assert target.shape.ask("AUTH", "shop", 'tulip"7') == "OK"
        assert target.shape.ask("ACL", "USERS") == ["default", "idle", "shop"]
        target.load(text, "--only-missing")

    def test_RedisConf_GivesItsUsersOnlyOnRequest(self, target, client):
        text = b'save 60 1\nrequirepass tulip\nuser shop on ">two words" +ping\n'
        assert "--from-redis" in target.refused(text)
        target.load(text, "--copy-users")
        assert client.do("AUTH", "shop", "two words") == b"OK"


@shapeless("the tool words its messages in the same way for any store")
class Messages:
    def test_MistakeInAFileOfUsers_NamesItsLineAndCreatesNobody(self, one_node):
        for line in ("user b on tulip", "user b >red tulip", "user b #tulip", "user b <tulip", "user >tulip on",
                     "user b (+get >tulip)", "user b (>tulip", "tulip", "user a >tulip"):
            output = one_node.load(f"user a on\n{line}\n".encode(), code=1)
            assert "line 2" in output and "tulip" not in output, output
        assert one_node.client.do("ACL", "USERS") == [b"default"]

    def test_RefusedCommands_AreShownWithoutPasswords(self, one_node):
        text = b"PING\nuser a >tulip\nrequirepass tulip\ntulip-7\nACL SETUSER a on tulip\nAUHT tulip\nHELLO 2 tulip\n"
        for options in ([], ["--leave-out-unsupported"]):
            output = one_node.load(text, *options, code=1)
            assert "'AUHT'" in output and "tulip" not in output, output

    def test_MistakenUrl_IsShownWithoutItsPassword(self, one_node, program):
        with Source(program, "--rename-command", "AUTH", "") as source:
            login = f"a:tulip@{source.address}"
            for words, code in (([login], 1), ([f"redis:/{login}"], 1), ([f"redis://{login}"], 1),
                                (["--source-database", f"redis://{login}"], 2)):
                assert "tulip" not in one_node.run("import", *words, code=code)
