"""Buckets for the section `offsite`: a directory, a small S3 with faults, and the real MinIO and SeaweedFS.

Each has `url`, `section()` for the configuration, `objects()`, `read()`, `write()`, `remove()`, `stop()` and `start()`. Names are
relative to `url`. As a program, `buckets.py fake|minio|seaweedfs [PROGRAM]` prints its section as JSON and serves until its input ends.
"""

import atexit
import base64
import contextlib
import hashlib
import http.server
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import urllib.parse
from xml.sax.saxutils import escape

import boto3
import free_ports
import harness
from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.config import Config
from botocore.credentials import Credentials
from botocore.exceptions import BotoCoreError, ClientError

BUCKET, PREFIX, KEY_ID, SECRET = "backups", "sites/hub", "offsite-tester", "an-offsite-test-secret"
TOOLS = pathlib.Path(__file__).resolve().parents[3] / ".build-tools"


def _folder():
    return pathlib.Path(tempfile.mkdtemp(prefix="bucket-", dir=harness.WORK))


class Directory:
    """While it is stopped, an empty mount point is in its place."""

    def __init__(self):
        self.path = _folder() / "hub"
        self.path.mkdir()
        (self.path / ".busbar-bucket").touch()
        self.url = f"file://{self.path}"

    def section(self, **more):
        return {"url": self.url, **more}

    def objects(self):
        """The size of each object by name."""
        sizes = {}
        for folder, _, names in os.walk(self.path):
            for path in (pathlib.Path(folder, name) for name in names):
                with contextlib.suppress(FileNotFoundError):
                    sizes[str(path.relative_to(self.path))] = path.stat().st_size
        return {name: size for name, size in sorted(sizes.items()) if not name.startswith(".")}

    def read(self, name):
        return (self.path / name).read_bytes()

    def write(self, name, content):
        (self.path / name).parent.mkdir(parents=True, exist_ok=True)
        (self.path / name).write_bytes(content)

    def remove(self, name):
        (self.path / name).unlink()

    def stop(self):
        self.path.rename(self.path.with_name("unmounted"))
        self.path.mkdir()

    def start(self):
        self.path.with_name("unmounted").rename(self.path)


class _S3:
    url = f"s3://{BUCKET}/{PREFIX}"

    def __init__(self, host):
        self.folder, self.host, self.port = _folder(), host, free_ports.reserve()
        self.endpoint = f"http://{host}:{self.port}"
        (self.folder / "bucket.secret").touch(0o600)
        (self.folder / "bucket.secret").write_text(SECRET)
        config = Config(request_checksum_calculation="when_required", retries={"total_max_attempts": 1})
        self.client = boto3.Session(KEY_ID, SECRET, region_name=harness.REGION).client(
            "s3", endpoint_url=self.endpoint, config=config,
        )

    def section(self, **more):
        credentials = {"id": KEY_ID, "secretFile": str(self.folder / "bucket.secret")}
        return {"url": self.url, "endpoint": self.endpoint, "credentials": credentials, **more}

    def objects(self):
        pages = self.client.get_paginator("list_objects_v2").paginate(Bucket=BUCKET, Prefix=f"{PREFIX}/")
        return {item["Key"][len(PREFIX) + 1:]: item["Size"] for page in pages for item in page.get("Contents", [])}

    def read(self, name):
        return self.client.get_object(Bucket=BUCKET, Key=f"{PREFIX}/{name}")["Body"].read()

    def write(self, name, content):
        self.client.put_object(Bucket=BUCKET, Key=f"{PREFIX}/{name}", Body=content)

    def remove(self, name):
        self.client.delete_object(Bucket=BUCKET, Key=f"{PREFIX}/{name}")


class Fake(_S3):
    """An S3 in this process that verifies signatures with botocore, and has small pages.

    `requests` has the (operation, name) of each request; operations are PUT, GET, DELETE and LIST. Each request takes a fault from
    the list `planned`, which `POST /faults?FAULT,...` extends, or else from `faults(operation, name)`, which may block:

    throttle, error, deny   a response with 503, 500 or 403, without an effect
    lose                    the effect, and then a closed connection
    cut                     half of the response, with its full length announced
    short                   half of the response, which seems complete
    page                    a web page with status 200, without an effect

    Like a bucket with Object Lock and a default retention, it takes no upload without a checksum.
    """

    def __init__(self, page_size=3, host="127.0.0.1"):
        super().__init__(host)
        self.page_size, self.stored, self.requests, self.planned = page_size, {}, [], []
        self.archived = set()
        self.faults = lambda _operation, _name: None
        self.lock, self.connections = threading.Lock(), set()
        self.start()

    def start(self):
        self.server = http.server.ThreadingHTTPServer((self.host, self.port), _Handler)
        self.server.fake = self
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def stop(self):
        self.server.shutdown()
        self.server.server_close()
        for connection in list(self.connections):
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)

    def objects(self):
        with self.lock:
            found = sorted(self.stored.items())
        return {key[len(PREFIX) + 1:]: len(content) for key, content in found if key.startswith(f"{PREFIX}/")}

    def read(self, name):
        return self.stored[f"{PREFIX}/{name}"]

    def write(self, name, content):
        with self.lock:
            self.stored[f"{PREFIX}/{name}"] = content

    def remove(self, name):
        with self.lock:
            del self.stored[f"{PREFIX}/{name}"]

    def archive(self, names):
        """Moves objects to Glacier, until they are stored again."""
        with self.lock:
            self.archived |= {f"{PREFIX}/{name}" for name in names}

    def perform(self, operation, key, query, body):
        with self.lock:
            if operation == "LIST":
                return 200, self.listing(query)
            if operation == "PUT":
                self.stored[key] = body
                self.archived.discard(key)
                return 200, b""
            if operation == "DELETE":
                self.stored.pop(key, None)
                return 204, b""
            if key in self.stored and key in self.archived:
                return _error(403, "InvalidObjectState")
            return (200, self.stored[key]) if key in self.stored else _error(404, "NoSuchKey")

    def listing(self, query):
        token = query.get("continuation-token")
        start = base64.b64decode(token[2:]).decode() if token else query.get("start-after", "")
        keys = sorted(key for key in self.stored if key.startswith(query.get("prefix", "")) and key > start)
        shown, is_truncated = keys[:self.page_size], len(keys) > self.page_size
        text = f"<IsTruncated>{str(is_truncated).lower()}</IsTruncated>"
        if is_truncated:
            # Real tokens have characters that need escaping.
            text += f"<NextContinuationToken>+/{base64.b64encode(shown[-1].encode()).decode()}</NextContinuationToken>"
        for key in shown:
            kind = "GLACIER" if key in self.archived else "STANDARD"
            text += f"<Contents><Key>{escape(key)}</Key><Size>{len(self.stored[key])}</Size><StorageClass>{kind}</StorageClass></Contents>"
        return f'<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">{text}</ListBucketResult>'.encode()


def _error(status, code):
    return status, f"<Error><Code>{code}</Code><Message>A test's response.</Message></Error>".encode()


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        self.server.fake.connections.add(self.connection)
        with contextlib.suppress(OSError):
            super().handle()
        self.server.fake.connections.discard(self.connection)

    def log_message(self, *_):
        pass

    def do_POST(self):
        self.server.fake.planned += self.path.removeprefix("/faults?").split(",")
        self.respond(200, b"")

    def do_CONNECT(self):
        """As a node's proxy, it stands for a bucket at any endpoint."""
        self.send_response(200)
        self.end_headers()

    def serve(self):
        fake, target = self.server.fake, urllib.parse.urlsplit(self.path)
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        bucket, _, key = target.path[1:].partition("/")
        query = dict(urllib.parse.parse_qsl(target.query))
        operation = self.command if key else "LIST"
        name = (key or query.get("prefix", "")).removeprefix(f"{PREFIX}/")
        with fake.lock:
            fake.requests.append((operation, name))
            fault = fake.planned.pop(0) if fake.planned else None
        fault = fault or fake.faults(operation, name)
        refusals = {
            "throttle": _error(503, "SlowDown"), "error": _error(500, "InternalError"), "deny": _error(403, "AccessDenied"),
            "page": (200, b"<html><body>It works!</body></html>"),
        }
        refusal = refusals.get(fault) or self.refusal(bucket, body)
        status, content = refusal or fake.perform(operation, key, query, body)
        self.close_connection |= fault in ("lose", "cut")
        if fault != "lose":
            sent = content[:len(content) // 2] if fault in ("cut", "short") else content
            tag = hashlib.sha256(body).hexdigest() if operation == "PUT" and not refusal else None
            self.respond(status, sent, len(content) if fault == "cut" else None, tag)

    do_GET = do_PUT = do_DELETE = serve

    def refusal(self, bucket, body):
        claim = re.search(r"Credential=([^/]+)/.*SignedHeaders=([^,]+), ?Signature=(\w+)", self.headers.get("authorization", ""))
        if not claim or claim[1] != KEY_ID:
            return _error(403, "InvalidAccessKeyId")
        request = AWSRequest(self.command, f"http://{self.headers['host']}{self.path}")
        for name in claim[2].split(";"):
            request.headers[name] = self.headers[name]
        request.context["timestamp"] = self.headers["x-amz-date"]
        signer = S3SigV4Auth(Credentials(KEY_ID, SECRET), "s3", harness.REGION)
        if claim[3] != signer.signature(signer.string_to_sign(request, signer.canonical_request(request)), request):
            return _error(403, "SignatureDoesNotMatch")
        if self.headers["x-amz-content-sha256"] != hashlib.sha256(body).hexdigest():
            return _error(400, "XAmzContentSHA256Mismatch")
        if "content-md5" in self.headers:
            if self.headers["content-md5"] != base64.b64encode(hashlib.md5(body, usedforsecurity=False).digest()).decode():
                return _error(400, "BadDigest")
        elif self.command == "PUT" and not any(name.lower().startswith("x-amz-checksum-") for name in self.headers):
            return _error(400, "InvalidRequest")
        return None if bucket == BUCKET else _error(404, "NoSuchBucket")

    def respond(self, status, content, length=None, tag=None):
        self.send_response(status)
        self.send_header("Content-Length", str(length or len(content)))
        if tag:
            self.send_header("ETag", f'"{tag}"')
        self.end_headers()
        self.wfile.write(content)


class _Server(_S3):
    """A real store. `stop()` kills it, and its data stays."""

    has_object_lock = False

    def __init__(self, program, host):
        super().__init__(host)
        self.program, self.process = str(program), None
        (self.folder / "data").mkdir()
        atexit.register(self.stop)
        self.command, self.variables = self.prepare()
        self.start()

    def start(self):
        variables = {"PATH": os.environ["PATH"], "HOME": str(self.folder), **self.variables}
        with open(self.folder / "server.log", "ab") as log:
            self.process = subprocess.Popen([self.program, *self.command], env=variables, stdout=log, stderr=log, cwd=self.folder)
        harness.until(f"{self.program} stores an object", self.is_ready, 180)

    def is_ready(self):
        harness.check(self.process.poll() is None, (self.folder / "server.log").read_text(errors="replace")[-2000:])
        with contextlib.suppress(BotoCoreError, ClientError):
            self.client.create_bucket(Bucket=BUCKET, **({"ObjectLockEnabledForBucket": True} if self.has_object_lock else {}))
        with contextlib.suppress(BotoCoreError, ClientError):
            return self.client.put_object(Bucket=BUCKET, Key="ready", Body=b"ready")
        return False

    def stop(self):
        if self.process:
            self.process.kill()
            self.process.wait()


class MinIO(_Server):
    def __init__(self, program=None, host="127.0.0.1", has_object_lock=False):
        self.has_object_lock = has_object_lock
        super().__init__(program or os.environ.get("BUSBAR_MINIO") or TOOLS / "minio/bin/minio", host)
        if has_object_lock:
            rule = {"ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 1}}}
            self.client.put_object_lock_configuration(Bucket=BUCKET, ObjectLockConfiguration=rule)

    def prepare(self):
        variables = {"MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "MINIO_ROOT_USER": KEY_ID, "MINIO_ROOT_PASSWORD": SECRET}
        return ["server", "--quiet", "--address", f"{self.host}:{self.port}", "data"], variables


class SeaweedFS(_Server):
    def __init__(self, program=None, host="127.0.0.1"):
        super().__init__(program or os.environ.get("BUSBAR_SEAWEEDFS") or TOOLS / "weed/bin/weed", host)

    def prepare(self):
        identity = {"name": "tester", "credentials": [{"accessKey": KEY_ID, "secretKey": SECRET}], "actions": ["Admin"]}
        (self.folder / "s3.json").write_text(json.dumps({"identities": [identity]}))
        ports = [f"{part}.port{kind}" for part in ("master", "volume", "filer") for kind in ("", ".grpc")] + ["s3.port.grpc"]
        options = {
            **free_ports.reserve_all(ports), "s3.port": self.port, "s3.port.iceberg": 0, "ip": self.host, "ip.bind": self.host,
            "s3": "true", "s3.config": "s3.json", "dir": "data", "master.telemetry": "false", "master.volumeSizeLimitMB": 256,
            "volume.max": 100, "volume.minFreeSpace": "100MiB", "filer.localSocket": "filer.sock", "s3.localSocket": "s3.sock",
        }
        return ["server", *(f"-{name}={value}" for name, value in options.items())], {}


KINDS = {"directory": Directory, "fake": Fake, "minio": MinIO, "seaweedfs": SeaweedFS}

if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    # A child of the test program inherits the blocked signals of its threads.
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGTERM])
    print(json.dumps(KINDS[sys.argv[1]](*sys.argv[2:]).section()), flush=True)
    sys.stdin.read()
