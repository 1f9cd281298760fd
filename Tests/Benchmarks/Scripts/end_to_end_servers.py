"""The servers of the end-to-end benchmark, on fresh data, each with the queues q0, q1 and so on that get every event."""

import contextlib
import json
import secrets
import socket
import subprocess
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

import boto3

ACCOUNT: str = "111111111111"
REGION: str = "us-east-1"
KEY: str = "AKIABENCHENDTOEND000"
SECRET: str = "a-secret-for-benchmarks-of-forty-letters"
MAKE_CERTIFICATES: Path = Path(__file__).resolve().parents[3] / "certs/make-cluster-certs"


def free_ports(servers: int, each: int) -> dict[str, list[int]]:
    with contextlib.ExitStack() as probes:
        return {
            f"n{number}": [probes.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(each)]
            for number in range(servers)
        }


class Servers:
    """The processes of one measurement. The load goes to `port`, which is the leader's."""

    def __init__(self, folder: Path) -> None:
        self.folder: Path = folder
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.leader: str = "n0"
        self.port: int = 0
        self.admin_port: int = 0

    def start(self, name: str, command: list[str], configuration: dict[str, Any]) -> None:
        file = self.folder / f"{name}.json"
        file.write_text(json.dumps(configuration, indent=1))
        with (self.folder / "servers.log").open("ab") as log:
            self.processes[name] = subprocess.Popen([*command, str(file)], stdout=log, stderr=log)

    def wait_until(self, probe: Callable[[], Any]) -> Any:
        """Polls while the servers start and elect a leader."""
        deadline, failure = time.monotonic() + 90, "no leader"
        while time.monotonic() < deadline and all(process.poll() is None for process in self.processes.values()):
            try:
                if result := probe():
                    return result
            except OSError as error:
                failure = str(error)
            time.sleep(0.05)
        raise SystemExit(f"the servers did not start: {failure}\n{(self.folder / 'servers.log').read_text()}")

    def close(self) -> None:
        for process in self.processes.values():
            process.kill()
            process.wait()


def start_busbar(
    servers: Servers, program: str, count: int, queues: int, is_encrypted: bool, settings: dict[str, Any], is_ordered: bool = False,
) -> None:
    folder, ports = servers.folder, free_ports(count, 3)
    shared = {"cell": "bench", "accounts": [{"id": ACCOUNT, "keys": [{"id": KEY, "secret": SECRET}]}], **settings}
    if is_encrypted:
        (folder / "root.key").touch(0o600)
        (folder / "root.key").write_text(secrets.token_hex(32))
        shared["encryption"] = {"rootKey": {"file": str(folder / "root.key")}}
    if count > 1:
        subprocess.run([MAKE_CERTIFICATES, folder, *(f"bench/{name}={ACCOUNT}" for name in ports)], check=True, stdout=subprocess.DEVNULL)
        shared["cell"] = {"name": "bench", "members": {name: f"127.0.0.1:{own[2]}" for name, own in ports.items()}}
        shared["trustDomain"] = "busbar.local"
    for name, own in ports.items():
        api, admin, peers = ({"host": "127.0.0.1", "port": port} for port in own)
        configuration = {**shared, "node": name, "data": str(folder / name), "listeners": [api], "admin": admin}
        if count > 1:
            configuration["peers"] = {**peers, "certificate": f"{folder}/{name}.pem", "key": f"{folder}/{name}.key", "roots": f"{folder}/ca.pem"}
        servers.start(name, [program, "serve", "--config"], configuration)

    def leads(name: str) -> bool:
        with urllib.request.urlopen(f"http://127.0.0.1:{ports[name][1]}/{'cell' if count > 1 else 'readyz'}", timeout=5) as response:
            return count == 1 or json.load(response).get("spareMembers", 0) > 0

    servers.leader = servers.wait_until(lambda: next(filter(leads, ports), None))
    servers.port, servers.admin_port = ports[servers.leader][:2]
    session = boto3.Session(KEY, SECRET, region_name=REGION)
    sqs, events = (session.client(name, endpoint_url=f"http://127.0.0.1:{servers.port}") for name in ("sqs", "events"))
    statement = {"Effect": "Allow", "Principal": {"Service": "events.amazonaws.com"}, "Action": "sqs:SendMessage", "Resource": "*"}
    tags = [{"Key": "busbar:order-by", "Value": "detail.device"}] if is_ordered else []
    events.put_rule(Name="orders", EventPattern='{"source": ["bench"], "detail": {"kind": ["order"]}}', Tags=tags)
    for queue in (f"q{number}" for number in range(queues)):
        sqs.create_queue(QueueName=queue, Attributes={"Policy": json.dumps({"Version": "2012-10-17", "Statement": [statement]})})
        events.put_targets(Rule="orders", Targets=[{"Id": queue, "Arn": f"arn:aws:sqs:{REGION}:{ACCOUNT}:{queue}"}])


def offsite_status(servers: Servers) -> Any:
    with urllib.request.urlopen(f"http://127.0.0.1:{servers.admin_port}/backup/offsite", timeout=5) as response:
        return json.load(response)


def call_jetstream(port: int, subject: str, request: dict[str, Any]) -> Any:
    body = json.dumps(request)
    with socket.create_connection(("127.0.0.1", port), timeout=1) as server, server.makefile() as lines:
        server.sendall(f'CONNECT {{"verbose":false}}\r\nSUB reply 1\r\nPUB $JS.API.{subject} reply {len(body)}\r\n{body}\r\n'.encode())
        response = next((json.loads(line) for line in lines if line.startswith("{")), {"error": "the connection has closed"})
    if "error" in response:
        raise OSError(response["error"])
    return response


def start_nats(servers: Servers, program: str, count: int, queues: int, syncs: bool) -> None:
    ports = free_ports(count, 2)
    for name, (clients, cluster) in ports.items():
        store = {"store_dir": str(servers.folder / name), **({"sync_interval": "always"} if syncs else {})}
        configuration = {"server_name": name, "listen": f"127.0.0.1:{clients}", "jetstream": store}
        if count > 1:
            routes = [f"nats://127.0.0.1:{own[1]}" for own in ports.values()]
            configuration["cluster"] = {"name": "bench", "listen": f"127.0.0.1:{cluster}", "routes": routes}
        servers.start(name, [program, "-c"], configuration)

    def create(subject: str, request: dict[str, Any]) -> Any:
        return servers.wait_until(lambda: call_jetstream(ports["n0"][0], subject, request))

    # A work queue has one consumer for a subject. With interest retention, a message stays until all consumers have acknowledged it.
    retention = "workqueue" if queues == 1 else "interest"
    stream = create("STREAM.CREATE.bench", {"name": "bench", "storage": "file", "retention": retention, "num_replicas": count})
    for queue in (f"q{number}" for number in range(queues)):
        consumer = {"durable_name": queue, "ack_policy": "explicit", "max_ack_pending": 5000}
        create(f"CONSUMER.CREATE.bench.{queue}", {"stream_name": "bench", "config": consumer})
    servers.leader = stream["cluster"]["leader"] if count > 1 else "n0"
    servers.port = ports[servers.leader][0]
