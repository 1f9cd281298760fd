"""Busbar for the benchmark `fan-out`: cells and edges as `init` and `join` make them, and subscriptions as `subscription create` makes them."""

import functools
import http.client
import json
import re
import ssl
import subprocess
import urllib.parse
from pathlib import Path
from typing import Any, NamedTuple

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from end_to_end_accounts import ACCOUNTS, OWNER, REGION, SECRET, policy
from end_to_end_servers import Servers, free_ports
from fan_out_scene import (
    WEBHOOK_BATCH,
    WEBHOOK_HOST,
    Layout,
    Scene,
    Subscriber,
    subscriber_account,
    subscriber_variables,
)

HOST: str = "127.0.0.1"
CENTRAL: str = f"arn:aws:events:{REGION}:{OWNER}:event-bus/central"
RULES: str = f"arn:aws:events:{REGION}:{OWNER}:rule/central/"
PATTERN: str = '{"source": ["bench"], "detail": {"kind": ["order"]}}'
SELECTIVE_PATTERN: str = json.dumps(json.loads(PATTERN) | {"detail-type": ["selected"]})
JSON_SERVICES: dict[str, dict[str, str]] = {
    "events": {"version": "1.1", "prefix": "AWSEvents"}, "sqs": {"version": "1.0", "prefix": "AmazonSQS"},
    "retained": {"version": "1.1", "prefix": "AWSEventsV2"},
}


class Ports(NamedTuple):
    api: int
    admin: int
    peers: int
    gossip: int
    enrollment: int


class Node:
    """A cell of one member, or an edge."""

    def __init__(self, servers: Servers, program: str, name: str, ports: Ports, settings: dict[str, Any]) -> None:
        self.servers: Servers = servers
        self.program: str = program
        self.name: str = name
        self.ports: Ports = ports
        self.settings: dict[str, Any] = settings
        self.file: Path = servers.folder / f"{name}.yaml"

    def run(self, *arguments: str) -> str:
        """Raises OSError if the command fails, as it does while the node starts."""
        result = subprocess.run([self.program, *arguments, "--config", self.file], cwd=self.servers.folder, capture_output=True, text=True, check=False)
        if result.returncode:
            raise OSError(f"busbar {arguments[0]}: {result.stderr}")
        return result.stdout

    def install(self, *arguments: str) -> str:
        listeners = ["--listen", f"{HOST}:{self.ports.api}", "--admin-listen", f"{HOST}:{self.ports.admin}"]
        output = self.run(*arguments, "--data", str(self.servers.folder / self.name), *listeners)
        with self.file.open("a") as file:
            file.writelines(f"{section}: {json.dumps(value)}\n" for section, value in self.settings.items())
        with (self.servers.folder / "servers.log").open("ab") as log:
            command = [self.program, "serve", "--config", str(self.file)]
            self.servers.processes[self.name] = subprocess.Popen(command, stdout=log, stderr=log, env=self.servers.environment)
        self.servers.wait_until(lambda: self.page("/readyz"))
        return output

    def invite(self, kind: str, *arguments: str) -> str:
        output: str = self.servers.wait_until(lambda: self.run(kind, "invite", *arguments))
        return max(output.split(), key=len)

    def add_accounts(self, accounts: list[str]) -> list[Subscriber]:
        lines: str = self.servers.wait_until(lambda: self.run("tenant", "add", *accounts, "--json"))
        return [Subscriber(self.ports.api, 1, one["account"], one["accessKeyId"], one["secretAccessKey"]) for one in map(json.loads, lines.splitlines())]

    def page(self, path: str) -> str:
        token = Path(re.findall(r"""tokenFile: ["']?([^"'}\n]+)""", self.file.read_text())[0])
        headers = {"Authorization": f"Bearer {token.read_text().strip()}"}
        connection = http.client.HTTPConnection(HOST, self.ports.admin, timeout=30)
        try:
            connection.request("GET", path, headers=headers)
            response = connection.getresponse()
            text = response.read().decode()
        finally:
            connection.close()
        if response.status != 200:
            raise OSError(f"{path}: {text}")
        return text

    def count_messages(self) -> int:
        return sum(map(int, re.findall(r"^busbar_queue_messages_sent_total\S* (\d+)", self.page("/metrics"), re.MULTILINE)))


class Client:
    """The calls of one account. boto3 would take longer to start than they take."""

    def __init__(self, key: Subscriber, trust: ssl.SSLContext) -> None:
        self.key: Subscriber = key
        self.connection: http.client.HTTPConnection = (
            http.client.HTTPSConnection(HOST, key.port, timeout=60, context=trust) if key.tls else http.client.HTTPConnection(HOST, key.port, timeout=60)
        )

    def sign(self, service: str, operation: str, **fields: Any) -> tuple[str, dict[str, str]]:
        """The body and the headers of a call."""
        if protocol := JSON_SERVICES.get(service):
            body = json.dumps(fields, separators=(",", ":"))
            headers = {"Content-Type": f"application/x-amz-json-{protocol['version']}", "X-Amz-Target": f"{protocol['prefix']}.{operation}"}
        else:
            body = urllib.parse.urlencode({"Action": operation, "Version": "2010-05-08", **fields})
            headers = {"Content-Type": "application/x-www-form-urlencoded"}
        request = AWSRequest("POST", f"http://{HOST}:{self.key.port}/", headers, body)
        SigV4Auth(Credentials(self.key.key_id, self.key.secret), "events" if service == "retained" else service, REGION).add_auth(request)
        return body, dict(request.headers)

    def call(self, service: str, operation: str, **fields: Any) -> str:
        """Returns the body of the response. Raises OSError if the call is refused, as it is until the cells know each other's accounts."""
        self.connection.request("POST", "/", *self.sign(service, operation, **fields))
        response = self.connection.getresponse()
        text = response.read().decode()
        if response.status != 200 or '"ErrorCode"' in text:
            raise OSError(f"{operation} of {self.key.account}: {text}")
        return text or "{}"


def share_bus(owner: Client, accounts: list[str]) -> None:
    own_rules = {"StringEqualsIfExists": {"events:creatorAccount": "${aws:PrincipalAccount}"}}
    statement = {"Sid": "teams", "Principal": {"AWS": accounts}, "Action": ["events:PutRule", "events:PutTargets"], "Resource": f"{RULES}*"}
    owner.call("events", "CreateEventBus", Name="central")
    owner.call("events", "PutPermission", EventBusName="central", Policy=policy(statement | {"Condition": own_rules}))


def subscribe(client: Client, number: int, servers: Servers) -> None:
    account = client.key.account
    name = f"subscriber-{number}"
    bus = f"arn:aws:events:{REGION}:{account}:event-bus/{name}"
    queue = f"arn:aws:sqs:{REGION}:{account}:q{number}"
    role = f"arn:aws:iam::{account}:role/{name}"
    rules = {"ArnEquals": {"aws:SourceArn": [RULES + name, f"arn:aws:events:{REGION}:{account}:rule/{name}/{name}"]}}
    trust = policy({"Principal": {"Service": "events.amazonaws.com"}, "Action": "sts:AssumeRole", "Condition": rules})
    permissions = policy({"Action": "events:PutEvents", "Resource": bus}, {"Action": "sqs:SendMessage", "Resource": queue})
    servers.wait_until(lambda: client.call("sqs", "CreateQueue", QueueName=f"q{number}"))
    client.call("iam", "CreateRole", RoleName=name, AssumeRolePolicyDocument=trust)
    client.call("iam", "PutRolePolicy", RoleName=name, PolicyName="subscription", PolicyDocument=permissions)
    client.call("events", "CreateEventBus", Name=name)
    client.call("events", "PutRule", EventBusName=name, Name=name, EventPattern='{"source": [{"prefix": ""}]}')
    client.call("events", "PutTargets", EventBusName=name, Rule=name, Targets=[{"Id": "queue", "Arn": queue, "RoleArn": role}])
    servers.wait_until(lambda: client.call("events", "PutRule", EventBusName=CENTRAL, Name=name, EventPattern=PATTERN))
    target = {"Id": "bus", "Arn": bus, "RoleArn": role}
    servers.wait_until(lambda: client.call("events", "PutTargets", EventBusName=CENTRAL, Rule=name, Targets=[target]))
    client.connection.close()


def share_retained_bus(owner: Client, accounts: list[str]) -> str:
    bus: str = json.loads(owner.call("retained", "CreateEventBus", Name="central"))["EventBusArn"]
    statement = {"Principal": {"AWS": accounts}, "Action": "events:CreateSubscriber", "Resource": bus}
    owner.call("retained", "PutResourcePolicy", ResourceArn=bus, PolicyDocument=policy(statement))
    return bus


def create_webhook(client: Client, url: str) -> str:
    key = {"ApiKeyAuthParameters": {"ApiKeyName": "x-key", "ApiKeyValue": SECRET}}
    connection = json.loads(client.call("events", "CreateConnection", Name="webhook", AuthorizationType="API_KEY", AuthParameters=key))
    destination = client.call(
        "events", "CreateApiDestination", Name="webhook", ConnectionArn=connection["ConnectionArn"], InvocationEndpoint=url, HttpMethod="POST",
        InvocationRateLimitPerSecond=1_000_000,
    )
    return str(json.loads(destination)["ApiDestinationArn"])


def prepare_subscriber(client: Client, number: int, layout: Layout, webhook_port: int, servers: Servers) -> dict[str, Any]:
    """Creates the role and the receiver for a retained bus, and returns the fields of CreateSubscriber except the bus."""
    account = client.key.account
    name = f"subscriber-{number}"
    trust = policy({"Principal": {"Service": "events.amazonaws.com"}, "Action": "sts:AssumeRole"})
    servers.wait_until(lambda: client.call("iam", "CreateRole", RoleName=name, AssumeRolePolicyDocument=trust))
    fields: dict[str, Any] = {}
    if layout.has_webhooks:
        action, target = "events:InvokeApiDestination", create_webhook(client, f"https://{WEBHOOK_HOST}:{webhook_port}/{number}")
        fields["BatchConfiguration"] = {"MaxBatchSize": WEBHOOK_BATCH}
    else:
        action, target = "sqs:SendMessage", f"arn:aws:sqs:{REGION}:{account}:q{number}"
        client.call("sqs", "CreateQueue", QueueName=f"q{number}", tags={"busbar:pull": "true"} if layout.has_pull_queues else {})
    client.call("iam", "PutRolePolicy", RoleName=name, PolicyName="subscription", PolicyDocument=policy({"Action": action, "Resource": target}))
    client.connection.close()
    if layout.reads_past:
        fields |= {"StartingPosition": "POINT_IN_TIME", "PointInTimeConfiguration": {"PointType": "HORIZON"}}
    return fields | {
        "Name": name, "FilterConfiguration": {"Filters": [{"Scope": "DATA", "Pattern": SELECTIVE_PATTERN if layout.is_selective else PATTERN}]},
        "InvokeConfiguration": {"TargetArn": target, "RoleArn": f"arn:aws:iam::{account}:role/{name}"},
    }


def create_subscribers(bus: str, requests: dict[Client, dict[str, Any]], servers: Servers) -> None:
    for client, fields in requests.items():
        servers.wait_until(functools.partial(client.call, "retained", "CreateSubscriber", EventBusArn=bus, **fields))
        client.connection.close()


def open_queue(client: Client, owner: Client, number: int, servers: Servers) -> None:
    """The owner's rule sends to the queue itself, so the subscriber has no bus, rule or role."""
    queue = f"arn:aws:sqs:{REGION}:{client.key.account}:q{number}"
    rule = {"ArnEquals": {"aws:SourceArn": f"{RULES}queue-{number}"}}
    delivery = policy({"Principal": {"Service": "events.amazonaws.com"}, "Action": "sqs:SendMessage", "Resource": queue, "Condition": rule})
    servers.wait_until(lambda: client.call("sqs", "CreateQueue", QueueName=f"q{number}", Attributes={"Policy": delivery}))
    owner.call("events", "PutRule", EventBusName="central", Name=f"queue-{number}", EventPattern=PATTERN)
    owner.call("events", "PutTargets", EventBusName="central", Rule=f"queue-{number}", Targets=[{"Id": "queue", "Arn": queue}])
    client.connection.close()


def numbered_subscriber(number: int, port: int = 0) -> Subscriber:
    return Subscriber(port, 0, subscriber_account(number), f"AKIABENCH{number:011}", SECRET)


def configured_subscribers(count: int) -> dict[str, Any]:
    """The accounts of the owner and the subscribers, for a node that `init` has not made."""
    subscribers = [{"id": one.account, "keys": [{"id": one.key_id, "secret": one.secret}]} for one in map(numbered_subscriber, range(count))]
    return {"accounts": [{"id": OWNER, "keys": [ACCOUNTS[OWNER]]}, *subscribers]}


def add_subscribers(servers: Servers, count: int) -> None:
    """Subscribes the accounts of `configured_subscribers`."""
    subscribers = [numbered_subscriber(number, servers.port) for number in range(count)]
    trust = ssl.create_default_context()
    share_bus(Client(Subscriber(servers.port, 0, OWNER, ACCOUNTS[OWNER]["id"], SECRET), trust), [one.account for one in subscribers])
    for number, subscriber in enumerate(subscribers):
        subscribe(Client(subscriber, trust), number, servers)
    servers.load_variables |= {"EVENT_BUS": "central"} | subscriber_variables(servers, subscribers)


def join_edge(hub: Node, edge: Node, account: str) -> Subscriber:
    output = edge.install("join", hub.invite("edge", "--account", account, "--name", edge.name))
    key_id, secret = (re.findall(rf"{field}=(\S+)", output)[0] for field in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"))
    return Subscriber(edge.ports.api, 0, account, key_id, secret)


def trust_webhooks(servers: Servers) -> dict[str, Any]:
    """Makes the certificate of the load generator's webhooks, and returns the settings with which a node can call them."""
    key, certificate, both = (servers.folder / f"webhooks.{kind}" for kind in ("key", "crt", "pem"))
    request = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=webhooks"]
    subprocess.run([*request, "-addext", f"subjectAltName=IP:{WEBHOOK_HOST}", "-keyout", key, "-out", certificate], check=True, capture_output=True)
    both.write_text(key.read_text() + certificate.read_text())
    servers.load_variables["WEBHOOK_CERTIFICATE"] = str(both)
    return {"endpoints": {"allowedNetworks": [f"{WEBHOOK_HOST}/32"], "authorities": str(certificate)}}


def start_busbar(servers: Servers, program: str, layout: Layout) -> Scene:
    settings = trust_webhooks(servers) if layout.has_webhooks else {}
    nodes = [Node(servers, program, name, Ports(*own), settings) for name, own in free_ports(layout.sites, len(Ports._fields)).items()]
    hub = nodes[0]
    accounts = [subscriber_account(number) for number in range(layout.subscribers)]
    ports = ["--peer-port", hub.ports.peers, "--gossip-port", hub.ports.gossip, "--enrollment-port", hub.ports.enrollment]
    hub.install("init", "--address", HOST, "--cell", hub.name, *map(str, ports))
    owner = hub.add_accounts([OWNER])[0]
    if layout.place == "edges":
        subscribers = [join_edge(hub, edge, account) for edge, account in zip(nodes[1:], accounts, strict=True)]
    else:
        for cell in nodes[1:]:
            token = hub.invite("cell", "--new-cell", cell.name)
            cell.install("join", token, "--address", f"{HOST}:{cell.ports.peers}", "--gossip-port", str(cell.ports.gossip))
        subscribers = nodes[-1].add_accounts(accounts)
    trust = ssl.create_default_context(cafile=servers.folder / f"{hub.name}.ca.pem")
    publisher = Client(owner, trust)
    servers.port = hub.ports.api
    servers.load_variables |= {"AWS_ACCOUNT_ID": OWNER, "AWS_REGION": REGION, "PRODUCER": f"{owner.key_id} {owner.secret}"}
    clients = [Client(subscriber, trust) for subscriber in subscribers]
    peer_ports = [node.ports.peers for node in nodes] if layout.sites > 1 else []
    scene = Scene(subscribers, peer_ports, None if layout.has_pull_queues else lambda: sum(node.count_messages() for node in nodes))
    if layout.bus == "classic":
        share_bus(publisher, accounts)
        servers.load_variables["EVENT_BUS"] = "central"
        for number, client in enumerate(clients):
            if layout.is_direct:
                open_queue(client, publisher, number, servers)
            else:
                subscribe(client, number, servers)
        return scene
    bus = servers.load_variables["RETAINED_BUS"] = share_retained_bus(publisher, accounts)
    webhook_port = free_ports(1, 1)["n0"][0] if layout.has_webhooks else 0
    requests = {client: prepare_subscriber(client, number, layout, webhook_port, servers) for number, client in enumerate(clients)}
    if layout.reads_past:
        return scene._replace(webhook_port=webhook_port, start_reading=lambda: create_subscribers(bus, requests, servers))
    create_subscribers(bus, requests, servers)
    return scene._replace(webhook_port=webhook_port)
