"""Tests the S3 settings for credentials, TLS and encryption.

No test may connect to the default endpoints, which are the real servers of AWS. The unit tests in tests/tools/bucket
check those URLs.
"""

import base64
import os
import ssl
import urllib.parse

import pytest

from backup.commands import endpoints, says
from buckets.chores import BACKUP, Archive, fill
from buckets.stand_in import CUSTOMER_KEY, KEY_ID, SECRET, StandIn, error
from harness import wait_until
from harness.marks import WITH_SHARDS, not_in

pytestmark = not_in("follower", *WITH_SHARDS, reason="it is about the bucket")

NO_KEYS = {"AWS_ACCESS_KEY_ID": None, "AWS_SECRET_ACCESS_KEY": None}


@pytest.fixture
def secure(holdfast, tmp_path):
    holdfast.must("certs", tmp_path / "certs")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "certs/node-1.crt", tmp_path / "certs/node-1.key")
    with StandIn(context) as server:
        yield server


def test_Profile_ItsKeysAndRegionAreUsedAndReadAgain(tool_for, s3, shape, tmp_path):
    (tmp_path / ".aws").mkdir()
    (tmp_path / ".aws/config").write_text("[default]\nregion = wrong\n[profile saver]\nregion = eu-north-1\n")

    def write_keys(key_id):
        text = f"\ufeff[saver]\r\naws_access_key_id={key_id}\r\naws_secret_access_key = {SECRET}"
        (tmp_path / "next").write_text(text)
        (tmp_path / "next").rename(tmp_path / ".aws/credentials")

    write_keys(KEY_ID)
    archive = Archive(tool_for(s3, AWS_PROFILE="saver", **NO_KEYS), shape)
    archive.follow()
    archive.catch_up()
    assert "/eu-north-1/s3/" in s3.requests[0].headers["authorization"]
    s3.logins["next"] = s3.logins[KEY_ID]
    write_keys("next")
    del s3.logins[KEY_ID]
    archive.catch_up()


def test_WebIdentity_IsExchangedAgainBeforeItsCredentialsExpire(tool_for, s3, shape, tmp_path):
    def forms():
        return [dict(urllib.parse.parse_qsl(one.body.decode())) for one in s3.requests if one.operation == "sts"]

    s3.credentials_last_s = 3
    (tmp_path / "token").write_text("first.token\n")
    tool = tool_for(s3, AWS_WEB_IDENTITY_TOKEN_FILE="token", AWS_ROLE_ARN="arn:aws:iam::1:role/saver", **NO_KEYS)
    archive = Archive(tool, shape)
    archive.follow()
    archive.catch_up()
    assert forms()[0] == {"Action": "AssumeRoleWithWebIdentity", "RoleArn": "arn:aws:iam::1:role/saver",
                          "RoleSessionName": "holdfast", "Version": "2011-06-15", "WebIdentityToken": "first.token"}
    (tmp_path / "next").write_text("second.token")
    (tmp_path / "next").rename(tmp_path / "token")
    wait_until("the renewal", lambda: forms()[-1]["WebIdentityToken"] == "second.token")
    assert archive.archiver.stop() == 0
    s3.fault = lambda request: error(400, "ExpiredTokenException", "second.token is too old")
    refused = tool.run("verify", archive.url, code=1).stderr
    assert "ExpiredTokenException" in refused and "second.token" not in refused


def test_Tls_NeedsTheAuthorityAndTheCustomersKeyIsSentOnlyThere(tool_for, s3, secure, shape, tmp_path):
    fill(shape)
    key = os.urandom(32)
    (tmp_path / "raw").write_bytes(key)
    (tmp_path / "text").write_bytes(base64.b64encode(key) + b"\n")
    tool = tool_for(secure, HOLDFAST_TEST_PART_BYTES=20_000)
    assert says(tool.run("verify", BACKUP, code=1), "certificate", "AWS_CA_BUNDLE") and not secure.requests
    tool.run("backup", BACKUP, endpoints(shape), "--s3-ca-file=certs/ca.crt", "--s3-sse-c-key-file=raw")
    assert {request.headers[CUSTOMER_KEY] for request in secure.requests} == {base64.b64encode(key).decode()}
    trusting = {"AWS_CA_BUNDLE": "certs/ca.crt"}
    assert says(tool.run("verify", BACKUP, env=trusting, code=1), "Encryption")
    tool.run("verify", BACKUP, env={**trusting, "HOLDFAST_S3_SSE_C_KEY_FILE": "text"})
    assert says(tool.run("verify", BACKUP, "--s3-sse-c-key-file=raw", "--s3-endpoint", s3.url, code=2), "https://")
    assert not s3.requests


def test_EncryptionByKms_EachObjectAsksForIt(tool, s3, shape):
    fill(shape)
    archive = Archive(tool, shape)
    archive.follow("--s3-sse=aws:kms", "--s3-sse-kms-key-id=alias/saver")
    archive.catch_up()
    tool.run("backup", BACKUP, endpoints(shape), env={"HOLDFAST_S3_SSE_KMS_KEY_ID": "alias/saver"})
    for made in list(s3.objects.values()):
        assert made.headers["x-amz-server-side-encryption"] == "aws:kms"
        assert made.headers["x-amz-server-side-encryption-aws-kms-key-id"] == "alias/saver"


def test_Mistakes_AreNamedWithoutASecret(tool, s3, shape):
    def refusal(path=BACKUP, *options, code=1, **variables):
        said = tool.run("backup", path, endpoints(shape), *options, code=code, env=variables).stderr
        assert "hunter2" not in said and SECRET not in said and "fetching" not in said
        return said

    assert "Check the secret key" in refusal(AWS_SECRET_ACCESS_KEY="hunter2")
    assert "NoSuchBucket" in refusal("s3://other/backup")
    assert "no metadata service" in refusal(code=2, **NO_KEYS)
    assert "s3://BUCKET/PATH" in refusal("s3://me:hunter2@saved/backup", code=2)
    assert "without a login" in refusal(code=2, AWS_ENDPOINT_URL=s3.url.replace("//", "//me:hunter2@"))
    assert "line break" in refusal(code=2, AWS_SESSION_TOKEN="hunter2\nx: y")
    assert "empty" in refusal(BACKUP, "--s3-endpoint", "", code=2)
    s3.fault = lambda request: error(400, "InvalidToken", request.headers["x-amz-security-token"])
    assert "InvalidToken" in refusal(AWS_SESSION_TOKEN="hunter2")
    with StandIn() as elsewhere:
        s3.fault = lambda _: error(307, "Redirect", Location=elsewhere.url, **{"x-amz-bucket-region": "eu-west-1"})
        assert "Set AWS_REGION to eu-west-1" in refusal()
        assert not elsewhere.requests
