"""A fake server for AWS S3 and STS (temporary credentials), on the loopback interface.

It checks request signatures, splits listings into small pages, and lets tests inject faults.
"""

import base64
import hashlib
import hmac
import http.server
import re
import threading
import time
import urllib.parse
import uuid
from dataclasses import dataclass, field

from harness import HOST

KEY_ID, SECRET = "tester", "a-secret/of+the-tests"
PAGE = 3
CUSTOMER_KEY = "x-amz-server-side-encryption-customer-key"


@dataclass
class Request:
    method: str
    path: str
    query: dict
    headers: dict
    body: bytes

    @property
    def key(self):
        return urllib.parse.unquote(self.path).partition("/saved/")[2]

    @property
    def operation(self):
        if "uploadId" in self.query:
            return {"PUT": "part", "POST": "complete", "DELETE": "abort"}[self.method]
        if "list-type" in self.query or "uploads" in self.query:
            return "list" if self.method == "GET" else "begin"
        return "sts" if self.method == "POST" else self.method.lower()


@dataclass
class Object:
    body: bytes
    headers: dict = field(default_factory=dict)  # the headers of the request that created the object
    etag: str = field(default_factory=lambda: f'"{uuid.uuid4().hex}"')


def xml(name, *texts, **elements):
    return f"<{name}>{''.join(texts)}{''.join(xml(key, str(text)) for key, text in elements.items())}</{name}>"


def error(status, code, message="", **headers):
    return status, headers, xml("Error", Code=code, Message=message)


def signature_of(request, secret):
    scope, names = re.search(r"Credential=[^/]+/([^,]+), SignedHeaders=([^,]+)",
                             request.headers["authorization"]).groups()
    canonical = "\n".join([
        request.method, urllib.parse.quote(urllib.parse.unquote(request.path)),
        urllib.parse.urlencode(sorted(request.query.items()), quote_via=urllib.parse.quote),
        *(f"{name}:{request.headers[name]}" for name in names.split(";")), "", names,
        hashlib.sha256(request.body).hexdigest()])
    key = f"AWS4{secret}".encode()
    digest = hashlib.sha256(canonical.encode()).hexdigest()
    text = f"AWS4-HMAC-SHA256\n{request.headers['x-amz-date']}\n{scope}\n{digest}"
    for part in (*scope.split("/"), text):
        key = hmac.digest(key, part.encode(), "sha256")
    return key.hex()


class StandIn:
    """A fake S3 with the bucket `saved`.

    The callback `fault` sees each request first. It may return a response, or DROP to close the connection.
    """

    DROP = object()

    def __init__(self, tls=None):
        self.objects, self.uploads, self.requests = {}, {}, []
        self.logins = {KEY_ID: (SECRET, None)}  # maps an access key id to its secret key and session token
        self.credentials_last_s = 3600
        self.fault = lambda request: None
        self.matches = lambda given, etag: given == etag  # judges the If-Match of a write
        self._lock = threading.Lock()
        self._server = http.server.ThreadingHTTPServer((HOST, 0), Handler)
        self._server.stand_in = self
        self._server.handle_error = lambda *_: None  # broken connections are expected, because tests kill clients
        if tls:
            self._server.socket = tls.wrap_socket(self._server.socket, server_side=True)
        self.url = f"{'https' if tls else 'http'}://{HOST}:{self._server.server_port}"

    def __enter__(self):
        threading.Thread(target=self._server.serve_forever, args=(0.02,)).start()
        return self

    def __exit__(self, *_):
        self._server.shutdown()
        self._server.server_close()

    def count(self, operation):
        return sum(request.operation == operation for request in self.requests)

    def names(self, pattern=""):
        return sorted(key for key in list(self.objects) if re.search(pattern, key))

    def execute(self, request):
        with self._lock:
            return self._refusal(request) or getattr(self, "_" + request.operation)(request)

    def _refusal(self, request):
        if request.operation == "sts":
            return None
        login = self.logins.get(re.search("Credential=([^/]+)", request.headers["authorization"])[1])
        if not login or login[1] != request.headers.get("x-amz-security-token"):
            return error(403, "InvalidAccessKeyId")
        if not request.headers["authorization"].endswith(signature_of(request, login[0])):
            return error(403, "SignatureDoesNotMatch")
        if request.path.split("/")[1] != "saved":
            return error(404, "NoSuchBucket")
        if "uploadId" in request.query and request.query["uploadId"] not in self.uploads:
            return error(404, "NoSuchUpload")
        digest = base64.b64encode(hashlib.md5(request.body).digest()).decode()
        return error(400, "InvalidDigest") if request.headers.get("content-md5", digest) != digest else None

    def _sts(self, request):
        key_id, secret, token = (uuid.uuid4().hex for _ in range(3))
        self.logins[key_id] = (secret, token)
        end = time.strftime("%FT%TZ", time.gmtime(time.time() + self.credentials_last_s))
        credentials = xml("Credentials", AccessKeyId=key_id, SecretAccessKey=secret, SessionToken=token, Expiration=end)
        return 200, {}, xml("AssumeRoleWithWebIdentityResponse", xml("AssumeRoleWithWebIdentityResult", credentials))

    def _get(self, request):
        if not (found := self.objects.get(request.key)):
            return error(404, "NoSuchKey")
        if request.headers.get(CUSTOMER_KEY) != found.headers.get(CUSTOMER_KEY):
            return error(400, "InvalidRequest", "The object was stored using a form of Server Side Encryption")
        if request.headers.get("if-match", found.etag) != found.etag:
            return error(412, "PreconditionFailed")
        first, last = map(int, re.findall(r"\d+", request.headers["range"]))
        if not (body := found.body[first:last + 1]):
            return error(416, "InvalidRange")
        headers = {name: text for name, text in found.headers.items() if name.startswith("x-amz-meta-")}
        span = f"bytes {first}-{first + len(body) - 1}/{len(found.body)}"
        return 206, {**headers, "ETag": found.etag, "Content-Range": span}, body

    def _put(self, request, made=None):
        old = self.objects.get(request.key)
        if "if-match" in request.headers and not old:
            return error(404, "NoSuchKey")
        wanted = request.headers.get("if-match")
        if old and ("if-none-match" in request.headers or wanted and not self.matches(wanted, old.etag)):
            return error(412, "PreconditionFailed")
        made = self.objects[request.key] = made or Object(request.body, request.headers)
        return 200, {"ETag": made.etag}, ""

    def _delete(self, request):
        self.objects.pop(request.key, None)
        return 204, {}, ""

    def _list(self, request):
        prefix, after = request.query["prefix"], request.query.get("continuation-token", "")
        names = {prefix + re.match("[^/]*/?", key[len(prefix):])[0] for key in self.objects if key.startswith(prefix)}
        names = sorted(name for name in names if name.encode().hex() > after
                       and name > request.query.get("start-after", ""))
        items = [xml("CommonPrefixes", Prefix=urllib.parse.quote_plus(name, "/")) if name not in self.objects
                 else xml("Contents", Key=urllib.parse.quote_plus(name, "/"), Size=len(self.objects[name].body))
                 for name in names[:PAGE]]
        more = {"NextContinuationToken": names[PAGE - 1].encode().hex()} if len(names) > PAGE else {}
        return 200, {}, xml("ListBucketResult", *items, EncodingType="url", IsTruncated=str(bool(more)).lower(), **more)

    def _begin(self, request):
        number = uuid.uuid4().hex + "+/"
        self.uploads[number] = {"headers": request.headers}
        return 200, {}, xml("InitiateMultipartUploadResult", UploadId=number)

    def _part(self, request):
        upload = self.uploads[request.query["uploadId"]]
        if request.headers.get(CUSTOMER_KEY) != upload["headers"].get(CUSTOMER_KEY):
            return error(400, "InvalidRequest")
        part = upload[request.query["partNumber"]] = Object(request.body)
        return 200, {"ETag": part.etag}, ""

    def _complete(self, request):
        upload = self.uploads[request.query["uploadId"]]
        named = re.findall("<PartNumber>(.*?)</PartNumber><ETag>(.*?)</ETag>", request.body.decode())
        if any(upload[number].etag != etag for number, etag in named):
            return error(400, "InvalidPart")
        answer = self._put(request, Object(b"".join(upload[number].body for number, _ in named), upload["headers"]))
        if answer[0] != 200:
            return answer
        self._abort(request)
        return 200, {}, "\n  " + xml("CompleteMultipartUploadResult", ETag=answer[1]["ETag"].replace('"', "&quot;"))

    def _abort(self, request):
        del self.uploads[request.query["uploadId"]]
        return 204, {}, ""


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def serve(self):
        stand_in = self.server.stand_in
        path, _, query = self.path.partition("?")
        request = Request(self.command, path, dict(urllib.parse.parse_qsl(query, keep_blank_values=True)),
                          {name.lower(): text for name, text in self.headers.items()},
                          self.rfile.read(int(self.headers.get("content-length", 0))))
        stand_in.requests.append(request)
        answer = stand_in.fault(request) or stand_in.execute(request)
        if answer is StandIn.DROP:
            self.close_connection = True
            return
        status, headers, body = answer
        body = body.encode() if isinstance(body, str) else body
        self.send_response(status)
        for name, text in {"Content-Length": len(body), **headers}.items():
            self.send_header(name, text)
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = do_POST = do_DELETE = serve

    def log_message(self, *_):
        pass
