"""Tests credential_process, a container's credentials, and profiles as people type them.

No test may set AWS_CONTAINER_CREDENTIALS_RELATIVE_URI, or a host other than loopback. The unit tests in
tests/tools/bucket check those addresses without connecting to them.
"""

import json
import time
from pathlib import Path

import pytest

from backup.commands import endpoints, says
from buckets.chores import BACKUP, Archive, fill
from buckets.stand_in import KEY_ID, SECRET, StandIn
from harness import wait_until
from harness.marks import WITH_SHARDS, not_in

pytestmark = not_in("follower", *WITH_SHARDS, reason="it is about the bucket")


def replace(name, text, encoding="utf-8"):
    Path("next").write_text(text, encoding)
    Path("next").rename(name)


def use_script(script):
    replace("get keys", script)
    replace("config", '[default]\ncredential_process = sh "get keys" hunter2  # for backups\n')


def keys(key_id=KEY_ID, **members):
    return json.dumps({"Version": 1, "AccessKeyId": key_id, "SecretAccessKey": SECRET, **members})


def in_seconds(seconds):
    return time.strftime("%FT%TZ", time.gmtime(time.time() + seconds))


@pytest.fixture
def agent():
    with StandIn() as server:
        yield server


@pytest.fixture
def tool(tool_for, s3, agent):
    return tool_for(s3, AWS_ACCESS_KEY_ID=None, AWS_SECRET_ACCESS_KEY=None, AWS_CONFIG_FILE="config",
                    AWS_CONTAINER_CREDENTIALS_FULL_URI=agent.url + "/v1/keys/?pod=1",
                    AWS_CONTAINER_AUTHORIZATION_TOKEN="hunter2", HOLDFAST_TEST_PART_BYTES=20_000)


def test_Process_RunsOnceForAllRequests(tool, s3, shape):
    fill(shape)
    s3.logins[KEY_ID] = SECRET, "session"
    replace("keys", keys(SessionToken="session", Expiration=in_seconds(3600)) + "\r\n", "utf-16")
    use_script("echo run >>runs; cat keys")
    tool.run("backup", BACKUP, endpoints(shape))
    assert s3.count("part") > 3 and Path("runs").read_text() == "run\n"


def test_KeysAreRevokedDuringAnUpload_TheProcessRunsAgainWithoutOurFiles(tool, s3, shape):
    def revoke(request):
        if request.operation == "part" and KEY_ID in s3.logins:
            s3.logins["next"] = s3.logins.pop(KEY_ID)
            use_script(f"[ -e files ] || {{ ls -l /proc/self/fd >files; exit 1; }}; echo '{keys('next')}'")

    fill(shape)
    use_script(f"echo '{keys()}'")
    s3.fault = revoke
    tool.run("backup", BACKUP, endpoints(shape))
    assert "0 -> /dev/null" in Path("files").read_text() and "socket:" not in Path("files").read_text()
    assert tool.keys_in(None, BACKUP) == 100


def test_ProcessFails_TheCauseIsNamedWithoutASecret(tool, s3, agent, shape):
    for script, cause in [
            (f"echo '{keys()}'; echo Please log in >&2; exit 7", "exited with code 7: Please log in"),
            (f"set -x; echo '{keys()}'; false", "may contain a secret"),
            ("kill -9 $$", "signal 9"),
            (f"yes {SECRET}", "more than 1 MiB"),
            (f"echo '{keys()[:-1]}'", "no valid JSON"),
            (f"echo '{keys(Version=2)}'", "Version"),
            (f"echo '{keys(None)}'", "no AccessKeyId"),
            ("printf %s '" + keys(SessionToken="a\nb: c") + "'", "line break"),
            (f"echo '{keys(Expiration=SECRET)}'", "Expiration"),
            (f"echo '{keys(Expiration='2020-01-01T00:00:00.5+01:00')}'", "expired at 2020")]:
        use_script(script)
        said = tool.run("verify", BACKUP, code=1).stderr
        assert "credential_process" in said and cause in said and SECRET not in said and "hunter2" not in said
    replace("config", '[default]\ncredential_process = "~/keys hunter2"')
    assert says(tool.run("verify", BACKUP, code=1), "(~/keys…) can't be started", "full path")
    assert not s3.requests and not agent.requests


@pytest.mark.parametrize("words", [["backup"], ["verify"]], ids=" ".join)
def test_ProcessHangs_ASignalEndsBoth(tool, shape, words):
    use_script("echo $$ >next; mv next pid; exec sleep 600")
    with tool.program.start(*words, BACKUP, *([endpoints(shape)] if "backup" in words else [])) as command:
        wait_until("the process runs", Path("pid").exists)
        command.stop()
    wait_until("the process has ended", lambda: not Path("/proc", Path("pid").read_text().strip(), "cwd").exists())


def test_Container_IsAskedAgainWithTheNewTokenAndMayBeDown(tool, s3, agent, shape):
    def grant(_):
        return 200, {}, keys(Token="session", Expiration=in_seconds(4))

    def while_writing(condition):
        return lambda: fill(shape, 1) or condition()

    s3.logins[KEY_ID] = SECRET, "session"
    agent.fault = grant
    replace("token", "\ufefffirst\r\n")
    tool.program = tool.program.having(AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE="token")
    archive = Archive(tool, shape)
    archiver = archive.follow()
    archive.catch_up()
    asked = agent.requests[0]
    assert (asked.path, asked.query, asked.headers["authorization"]) == ("/v1/keys/", {"pod": "1"}, "first")
    replace("token", "second")
    wait_until("the renewal", while_writing(lambda: agent.requests[-1].headers["authorization"] == "second"))
    agent.fault = lambda _: (500, {}, "restarting")
    wait_until("the expiry", while_writing(lambda: "restarting; trying again" in archiver.log()))
    agent.fault = grant
    archive.catch_up()


def test_ContainerRefuses_TheCauseIsNamedWithoutASecret(tool, s3, agent, shape):
    for answer, cause in [((401, {}, "hunter2 is too old"), "status 401: … is too old"),
                          ((307, {"Location": s3.url}, ""), "Redirects are not followed"),
                          ((200, {}, SECRET), "no valid JSON")]:
        agent.fault = lambda _: answer
        said = tool.run("verify", BACKUP, code=1).stderr
        assert "container's credentials" in said and cause in said and SECRET not in said and "/v1/keys" not in said
    assert not s3.requests


def test_ProfileIsEmptiedDuringARun_TheContainersRoleIsNotUsed(tool, s3, agent, shape):
    def revoke(request):
        if request.method != "GET":
            replace("config", "")
            s3.logins.clear()

    replace("config", f"[default]\naws_access_key_id={KEY_ID}\naws_secret_access_key={SECRET}")
    s3.fault = revoke
    assert says(tool.run("backup", BACKUP, endpoints(shape), code=1), "profile no longer has")
    assert not agent.requests


@pytest.mark.parametrize("form", ['"{}"', "'{}' # for backups", "\u00a0{}"])
def test_ValuesHaveQuotesOrComments_OnlyAProfileDropsThem(tool, s3, shape, form):
    values = {"aws_access_key_id": KEY_ID, "aws_secret_access_key": SECRET, "region": "lab"}
    replace("config", "[default]\n" + "".join(f"{name} = {form.format(text)}\n" for name, text in values.items()))
    tool.run("backup", BACKUP, endpoints(shape))
    assert "/lab/s3/" in s3.requests[0].headers["authorization"]
    variables = {"AWS_ACCESS_KEY_ID": form.format(KEY_ID), "AWS_SECRET_ACCESS_KEY": SECRET}
    assert says(tool.run("verify", BACKUP, env=variables, code=1), "InvalidAccessKeyId", "contain a quote")
