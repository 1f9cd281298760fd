"""What the tests of root keys share."""

import atexit
import hashlib
import secrets
import subprocess
from pathlib import Path

from by_hand import ACCOUNT

# isort: split

import cluster
import harness
from harness import check, equal, until

WORK = Path(harness.WORK)


def start_server(arguments, log, environment=None):
    with log.open("w") as output:
        server = subprocess.Popen(arguments, env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    atexit.register(server.kill)
    return server


def secret_file(name, text):
    path = WORK / name
    path.write_text(text + "\n")
    path.chmod(0o600)
    return str(path)


def new_key(name):
    return {"file": secret_file(name, secrets.token_hex(32))}


def use(node, key, *previous):
    node.extra["encryption"] = {"rootKey": key, "previousRootKeys": list(previous)}
    return node._write_configuration()


def busbar(status, text, *arguments):
    result = subprocess.run([cluster.BUSBAR, *arguments], capture_output=True, text=True, timeout=90, check=False)
    check(result.returncode == status and text in result.stdout + result.stderr, result)


def command(node, status, text, *arguments):
    busbar(status, text, *arguments, "--admin", node.admin_url)


def data_files(node):
    return [path for path in Path(node.directory, "data").rglob("*") if path.is_file()]


def expect_refusal(node, text):
    """A stopped node does not start, and changes no file."""

    def snapshot():
        return {path: (path.stat().st_mtime_ns, hashlib.sha256(path.read_bytes()).digest()) for path in data_files(node)}

    before = snapshot()
    busbar(1, text, "serve", "--config", node._write_configuration())
    equal(snapshot(), before, "the files")


def await_encrypted(node):
    until("the store is encrypted", lambda: node.get("/encryption")["state"] == "on", 90)


def _queue(node):
    sqs = node.service("sqs") if hasattr(node, "service") else node.client("sqs", ACCOUNT)
    return sqs, sqs.create_queue(QueueName="kept")["QueueUrl"]


def store_message(node):
    sqs, url = _queue(node)
    sqs.send_message(QueueUrl=url, MessageBody="a-kept-message")


def expect_message(node):
    sqs, url = _queue(node)
    messages = sqs.receive_message(QueueUrl=url, VisibilityTimeout=0, WaitTimeSeconds=10)["Messages"]
    equal(messages[0]["Body"], "a-kept-message")
