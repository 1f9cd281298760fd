"""Every command reads a file in the same way: docs/reference/mistakes.md."""

import dataclasses
import json
import shlex
import ssl
import subprocess
from pathlib import Path

import free_ports
import pytest
import webhook
from cluster import BUSBAR, CERTS
from harness import A, bus_arn

POLICY = {"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Action": "events:PutRule", "Resource": "*"}]}
EVENT = {
    "version": "0", "id": "6a7e8feb-b491-4cf7-a9f1-bf3703467718", "account": A, "region": "us-east-1", "resources": [],
    "time": "2020-01-01T00:00:00Z", "source": "shop", "detail-type": "order", "detail": {"name": "Zürich"},
}


def pretty(value):
    return json.dumps(value, indent=1, ensure_ascii=False) + "\n"


@dataclasses.dataclass
class Reader:
    """A command in which FILE stands for the file, a sound text for it, and what it prints then.

    Some commands cannot succeed on this node. Their result is an error that comes only after the file has been read.
    """

    command: str
    text: str
    result: str
    is_json: bool = False
    is_streamed: bool = False
    takes_folders: bool = False


def readers(node, folder):
    admin, api = f"--admin {node.admin_url}", f"--endpoint http://127.0.0.1:{node.ports['api']}"
    event, pattern, identities = folder / "event.json", folder / "pattern.json", folder / "identities.json"
    event.write_text(pretty(EVENT))
    pattern.write_text(pretty({"detail": {"name": ["Zürich"]}}))
    usage = json.loads(node.run("tenant", "usage", "--json")) | {"cells": ["other"]}
    authority = Path(CERTS, "ca.pem").read_text()
    stack = {"Resources": {"Orders": {"Type": "AWS::SQS::Queue"}}}
    template = folder / "template.json"
    queue = {"Type": "AWS::SQS::Queue", "Properties": {"QueueName": {"Ref": "Name"}}}
    template.write_text(pretty({"Parameters": {"Name": {"Type": "String"}}, "Resources": {"Orders": queue}}))
    closed = f"https://127.0.0.1:{free_ports.reserve()}"
    token = Path(node.configuration["admin"]["users"][0]["tokenFile"]).read_text()
    user = f"arn:aws:iam::{A}:user/u"
    identities.write_text(pretty({"version": 1, "accounts": [{"id": A, "keys": [], "principals": []}]}))
    return [
        Reader("config check FILE", pretty(node.configuration), "is good"),
        Reader("policy check --kind identity FILE", pretty(POLICY), "is valid", is_json=True),
        Reader(f"policy explain --principal {user} --action events:PutEvents --resource * --identity-policy FILE",
               pretty(POLICY).replace("Deny", "Allow").replace("PutRule", "*"), "llow", is_json=True),
        Reader(f"policy simulate --from {A} --bus {bus_arn(A, 'default')} {admin} --event FILE", pretty(EVENT), "default", is_json=True),
        Reader(f"pattern test --event {event} --pattern FILE", pattern.read_text(), "match"),
        Reader(f"pattern test --pattern {pattern} --event FILE", pretty(EVENT), "match", is_json=True),
        Reader(f"principal put {user} --identities {identities} --policy FILE", pretty(POLICY), "", is_json=True),
        Reader(f"guardrail put g --attach {A} {admin} FILE", pretty(POLICY), "in force", is_json=True),
        Reader(f"network put n --to {A} {admin} --authorities FILE", authority, "networks.n"),
        Reader(f"tenant usage {admin} --add FILE", pretty(usage), "", is_json=True),
        Reader(f"stack diff --name s {api} FILE", pretty(stack), "Orders", is_json=True, takes_folders=True),
        Reader(f"stack diff --name s {api} {template} --parameters FILE", pretty({"Name": "given"}), "given", is_json=True),
        Reader(f"stack diff --name s {api} {template} --parameter-file Name=FILE", "given\n", "given"),
        Reader(f"stack list --endpoint {closed} --ca FILE", authority, "refused"),
        Reader(f"doctor --admin {closed} --ca FILE", authority, "refused"),
        Reader(f"tenant list {admin} --token-file FILE", token, A),
        Reader("config get --config FILE limits.rulesPerBus", pretty(node.configuration), "the default applies"),
        Reader("principal list --identities FILE", identities.read_text(), ""),
        Reader(f"source create --kind github {api} --secret-file FILE 'bad name'", "a-secret-of-twenty-four-\n", "name"),
        Reader(f"destination create d --url mqtts://broker.invalid --topic t {api} --authorities FILE", authority, ""),
        Reader(f"backup enable s3://bucket/prefix --endpoint {closed} {admin} --access-key-id k --secret-file FILE", "secret\n", "bucket"),
        Reader(f"fleet apply --select a=b --yes {admin} FILE", "name: shops\n", "edge"),
        Reader("kit show FILE", pretty({"format": 1}), "is not a recovery kit"),
        Reader(f"archive import kept {admin} FILE", json.dumps(EVENT, ensure_ascii=False) + "\n", "1 event was added", is_streamed=True),
    ]


def run(command, path, memory="unlimited"):
    words = [word.replace("FILE", str(path)) for word in shlex.split(command)]
    return subprocess.run(
        ["bash", "-c", f'ulimit -d {memory}; exec "$@"', "bash", BUSBAR, *words], env=webhook.credentials(A), stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", check=False,
    )


def test_every_command_reads_the_same_variants_of_a_file(node, workspace):
    node.client("events", A).create_archive(ArchiveName="kept", EventSourceArn=bus_arn(A, "default"))
    folder = workspace.folder()
    file, huge = folder / "input", folder / "huge"
    with huge.open("wb") as sparse:
        sparse.truncate(3 << 30)
    der = ssl.PEM_cert_to_DER_cert(Path(CERTS, "ca.pem").read_text())
    failures = []

    def expect(reader, variant, content, words, memory="unlimited"):
        if isinstance(content, bytes):
            file.write_bytes(content)
        result = run(reader.command, file if isinstance(content, bytes) else content, memory)
        # A crash has a negative status.
        is_right = result.returncode >= 0 and "cannot be read" not in result.stdout if words is reader.result else result.returncode > 0
        if words not in result.stdout or not is_right:
            failures.append(f"{reader.command}, {variant}: status {result.returncode}: {result.stdout[:400]}")

    for reader in readers(node, folder):
        windows = reader.text.replace("\n", "\r\n")
        expect(reader, "UTF-8 with a mark", windows.encode("utf-8-sig"), reader.result)
        expect(reader, "UTF-16", windows.encode("utf-16"), reader.result)
        if not reader.takes_folders:
            expect(reader, "a folder", folder, "it is a folder")
        expect(reader, "3 GB", huge, "longer than any event" if reader.is_streamed else "which is the limit", memory=1_500_000)
        if not reader.is_streamed:
            expect(reader, "DER", der, "is DER, not PEM" if "--ca" in reader.command else "not text in UTF-8")
        # OpenSSL skips whatever stands before a certificate.
        if not reader.is_streamed and "--ca" not in reader.command:
            expect(reader, "Latin-1", b"\n# Z\xfcrich\n" + reader.text.encode(), "not text in UTF-8")
        if reader.is_json:
            expect(reader, "a trailing comma", reader.text.replace("\n}", ",\n}").encode(), "remove the comma")
    assert not failures, "\n".join(failures)


@pytest.mark.parametrize(("number", "words"), [("1,000", "without separators: 1000"), ("1" + ":00" * 11, "whole number")])
def test_a_misspelt_number_gets_the_same_words_everywhere(node, number, words):
    for command in ("config set limits.rulesPerBus FILE", "dlq peek kept:bus/default --limit FILE"):
        result = run(f"{command} --admin {node.admin_url}", number)
        assert result.returncode > 0 and words in result.stdout, result.stdout
    assert node.process.poll() is None
