"""Nodes behind a real nginx and a real HAProxy, configured as docs/operations/proxy.md says."""

import collections
import functools
import http.client
import json
import re
import socket
import ssl
import threading
from pathlib import Path

import boto3
import cell_members
import cluster
import free_ports
import gateway_scene
import harness
import pages
import pytest
import reverse_proxies
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from botocore.exceptions import BotoCoreError, ClientError
from harness import A, until
from prerequisites import last_release, need

pytestmark = pytest.mark.long

# The proxies connect from 127.0.0.1.
CLIENT, STRANGER = "127.0.0.7", "127.0.0.8"
HEADERS = {"addresses": ["127.0.0.1"], "use": ["x-forwarded-for", "x-forwarded-proto"]}
PROTOCOL = {"addresses": ["127.0.0.1"], "use": ["proxy-protocol"]}
FORGED = {"X-Forwarded-For": CLIENT, "X-Forwarded-Proto": "https", "Forwarded": f'for={CLIENT};proto=https;x="'}


def documented(language):
    return re.search(rf"```{language}\n(.*?)```", pages.read("docs/operations/proxy.md"), re.DOTALL)[1]


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Scene:
    """Starts proxies, and calls through them."""

    def __init__(self, workspace):
        need("reverse proxies")
        self.workspace = workspace
        self.folder = workspace.folder()
        reverse_proxies.link(self.folder)
        self.certificate = self.folder / "events.pem"
        workspace.run(
            "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=events",
            "-addext", "subjectAltName=IP:127.0.0.1", "-out", self.certificate, "-keyout", f"{self.certificate}.key",
        ).succeeds()
        self.tls = {"certificate": str(self.certificate), "key": f"{self.certificate}.key"}

    def start(self, program, server, *changes, others=()):
        """Starts a proxy with the manual's configuration for one server, or for it and two others. Returns its port."""
        port = free_ports.reserve()
        text = documented(program)
        for number, other in enumerate(others, 2):
            text = pages.replace(text, f"10.0.0.{number}:8080", other)
        text = re.sub(r".*10\.0\.0\.[23]:.*\n", "", text)
        for old, new in changes:
            text = pages.replace(text, old, new)
        text = re.sub(r"(listen |bind ):?443", rf"\g<1>127.0.0.1:{port}", text)
        text = pages.replace(text, "10.0.0.1:8080", server).replace("/etc/ssl/", f"{self.folder}/")
        file = self.folder / f"{port}.conf"
        if program == "nginx":
            paths = "".join(f"{kind}_temp_path .;" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
            file.write_text(f"daemon off; master_process off; pid {port}.pid; events {{}} http {{ access_log off; {paths}\n{text}}}")
            child = self.workspace.start(self.folder / "nginx", "-e", "stderr", "-p", self.workspace.folder(), "-c", file)
        else:
            file.write_text(f"global\n    maxconn 100\n{text}")
            child = self.workspace.start(self.folder / "haproxy", "-db", "-f", file)
        child.until("its port", lambda: listens(port))
        return port

    def call(self, port, operation, source=CLIENT, tls=True, headers=None, host="127.0.0.1", **members):
        """The status and the text of a call of SQS by the account A."""
        request = AWSRequest("POST", f"http://{host}:{port}/", data=json.dumps(members).encode(), headers={
            "X-Amz-Target": f"AmazonSQS.{operation}", "Content-Type": "application/x-amz-json-1.0",
        })
        SigV4Auth(Credentials(*gateway_scene.legacy_key(A)), "sqs", harness.REGION).add_auth(request)
        options = {"timeout": 120, "source_address": (source, 0)}
        if tls:
            connection = http.client.HTTPSConnection(host, port, context=ssl.create_default_context(cafile=self.certificate), **options)
        else:
            connection = http.client.HTTPConnection(host, port, **options)
        connection.request("POST", "/", request.data, dict(request.headers) | (headers or {}))
        response = connection.getresponse()
        result = response.status, response.read().decode()
        connection.close()
        return result

    def is_denied(self, port, **options):
        status, text = self.call(port, "SendMessage", QueueUrl="guarded", MessageBody="a", **options)
        assert status == 200 or "AccessDenied" in text, (status, text)
        return status != 200

    def check(self, port):
        """The node sees the address and the TLS of each client, whatever headers that sends."""
        status, text = self.call(port, "GetQueueUrl", QueueName="guarded")
        assert (status, json.loads(text).get("QueueUrl")) == (200, f"https://127.0.0.1:{port}/{A}/guarded"), text
        assert [self.is_denied(port, source=source, headers=FORGED) for source in (CLIENT, STRANGER, CLIENT)] == [False, True, False]


def guard_queue(node):
    """A queue that takes messages only from CLIENT, and only over TLS."""
    conditions = [{"Bool": {"aws:SecureTransport": "false"}}, {"NotIpAddress": {"aws:SourceIp": CLIENT}}]
    statements = [{"Effect": "Deny", "Principal": "*", "Action": "sqs:SendMessage", "Resource": "*", "Condition": one} for one in conditions]
    node.service("sqs").create_queue(QueueName="guarded", Attributes={"Policy": json.dumps({"Version": "2012-10-17", "Statement": statements})})


def add_listeners(node, *sections):
    """Gives a node further API listeners, and returns their addresses."""
    host = getattr(node, "host", "127.0.0.1")
    added = [{"host": host, "port": free_ports.reserve()} | section for section in sections]
    node.extra["listeners"] = [{"host": host, "port": node.ports["api"]}, *added]
    return [f"{host}:{listener['port']}" for listener in added]


def add_monitoring(node, **section):
    """Returns the change that points HAProxy's health check at it."""
    node.extra["monitoring"] = {"host": getattr(node, "host", "127.0.0.1"), "port": free_ports.reserve()} | section
    return "port 9091", f"port {node.extra['monitoring']['port']}"


@pytest.mark.parametrize("threads", [0, 2])
def test_every_kind_of_proxy_names_its_clients(workspace, threads):
    scene = Scene(workspace)
    node = cluster.Node("home", "home-1", [A], extra={"ioThreads": threads})
    headers, standard, protocol, passed, assumed = add_listeners(
        node, {"trustedProxies": HEADERS}, {"trustedProxies": HEADERS | {"use": ["forwarded"]}}, {"trustedProxies": PROTOCOL},
        {"trustedProxies": PROTOCOL, "tls": scene.tls}, {"trustedProxies": PROTOCOL | {"assumeTLS": True}},
    )
    health = add_monitoring(node, trustedProxies=PROTOCOL)
    cluster.issue([node])
    guard_queue(node.start())
    forwarded = ("X-Forwarded-For $proxy_add_x_forwarded_for", 'Forwarded "$http_forwarded, for=$remote_addr;proto=$scheme"')
    ends_tls = (" ssl crt /etc/ssl/events.pem", "")
    for proxy in [
        ("nginx", headers),
        ("nginx", standard, forwarded),
        ("haproxy", protocol, health),
        ("haproxy", protocol, ("check port", "check-send-proxy check port"), health),
        ("haproxy", passed, health, ends_tls, ("-v2-ssl", "-v2")),
        ("haproxy", assumed, health, ("-v2-ssl", "")),
        # HTTP/2 to the node.
        ("haproxy", headers, health, ("mode tcp", "mode http\n option forwardfor\n http-request set-header X-Forwarded-Proto https"),
         ("send-proxy-v2-ssl", "proto h2 check-proto h1")),
    ]:
        scene.check(scene.start(*proxy))

    for proxy in [("nginx", headers, ("443 ssl", "443")), ("haproxy", protocol, health, ends_tls)]:
        assert scene.is_denied(scene.start(*proxy), tls=False, headers=FORGED), proxy
    for listener in (headers, standard, protocol):
        assert scene.is_denied(int(listener.split(":")[1]), tls=False, headers=FORGED), listener

    # The health checks of the proxies have run meanwhile.
    assert node.metrics()["busbar_http_protocol_errors_total"] == 0
    assert not [child.errors for child in workspace.children if "is DOWN" in child.errors]
    audit = Path(node.directory, "data/audit/audit.jsonl")
    until("the audit log has the stranger's address", lambda: f'"sourceIPAddress":"{STRANGER}"' in audit.read_text())


def start_both(scene, node, listeners):
    return [scene.start("nginx", listeners[0]), scene.start("haproxy", listeners[1], ("port 9091", f"port {node.extra['monitoring']['port']}"))]


def prepare(node):
    add_monitoring(node)
    return add_listeners(node, {"trustedProxies": HEADERS}, {"trustedProxies": PROTOCOL})


def test_an_orderly_restart_fails_no_call(workspace):
    """With the default retries of the SDK, through both proxies."""
    scene = Scene(workspace)
    cell = cell_members.Cell()
    cluster.issue(cell.members)
    health = free_ports.reserve()
    listeners = [prepare(member) for member in cell.members]
    for member in cell.members:
        member.extra["monitoring"]["port"] = health
    cell.start().await_active().service("sqs").create_queue(QueueName="calls")
    plain, proxied = zip(*listeners)
    ports = [
        scene.start("nginx", plain[0], others=plain[1:]),
        scene.start("haproxy", proxied[0], ("port 9091", f"port {health}"), others=proxied[1:]),
    ]
    key = dict(zip(("aws_access_key_id", "aws_secret_access_key"), gateway_scene.legacy_key(A)))
    stopped, counts, failures = threading.Event(), collections.Counter(), []

    def call(number, action):
        while not stopped.wait(0.02):
            try:
                action()
            except (BotoCoreError, ClientError) as error:
                failures.append((number, repr(error)))
            counts[number] += 1

    actions = []
    for port in ports:
        sqs = boto3.client("sqs", harness.REGION, endpoint_url=f"https://127.0.0.1:{port}", verify=str(scene.certificate), **key)
        send = functools.partial(sqs.send_message, QueueUrl="calls", MessageBody="a")
        actions += [send, send, send, functools.partial(sqs.receive_message, QueueUrl="calls", WaitTimeSeconds=2)]
    threads = [threading.Thread(target=call, args=pair, daemon=True) for pair in enumerate(actions)]
    for thread in threads:
        thread.start()
    for _ in range(2):
        leader = cell.await_whole()
        for member in [*cell.others(leader), leader]:
            member.stop()
            member.start()
            until("the member is ready", lambda member=member: harness.page("/readyz", member.admin_url)[0] == 200, 60)
            cell.await_whole()
            before = counts.copy()
            until("every client has called", lambda before=before: all(counts[number] > before[number] + 3 for number in range(len(actions))), 60)
    stopped.set()
    for thread in threads:
        thread.join()
    assert not failures
    cell.kill()


@pytest.mark.former_release
def test_a_standby_relays_the_client_to_the_last_release_and_then_leads(workspace):
    scene = Scene(workspace)
    cell = cell_members.Cell()
    cluster.issue(cell.members)
    for member in cell.members:
        member.program = last_release()
    leader = cell.start().await_active()
    guard_queue(leader)
    standby = cell.others(leader)[0]
    standby.stop()
    standby.program = cluster.BUSBAR
    listeners = prepare(standby)
    standby.start()
    until("the standby is ready", lambda: harness.page("/readyz", standby.admin_url)[0] == 200)
    ports = start_both(scene, standby, listeners)
    assert not standby.is_active
    for port in ports:
        scene.check(port)
    # The leader does not read the headers that a standby relays.
    assert scene.is_denied(standby.ports["api"], host=standby.host, tls=False, headers=FORGED)

    cell.await_whole().run("cell", "hand-over", standby.name)
    cell.await_active([standby])
    for port in ports:
        scene.check(port)
    cell.kill()


@pytest.mark.parametrize("is_former", [False, pytest.param(True, marks=pytest.mark.former_release)])
def test_a_gateway_relays_the_client(workspace, is_former):
    scene = Scene(workspace)
    west = cluster.Node("west", "west-1", [A], gossip={})
    if is_former:
        west.program = last_release()
    else:
        # The hosting cell trusts the gateway's address, and the client's. It must still not read a relayed request's headers.
        trusted = HEADERS | {"addresses": ["127.0.0.0/8"]}
        west.extra["listeners"] = [{"host": "127.0.0.1", "port": west.ports["api"], "trustedProxies": trusted}]
    cluster.issue([west])
    guard_queue(west.start())
    gateway_scene.issue("door/door=+gateway")
    door = cluster.Node("door", "door", [], gossip={"seeds": [west.peer_address]}, extra=gateway_scene.documented_section())
    listeners = prepare(door)
    gateway_scene.await_route(door.start(), gateway_scene.legacy_key(A))
    for port in start_both(scene, door, listeners):
        scene.check(port)
    assert scene.is_denied(door.ports["api"], tls=False, headers=FORGED)
