"""The servers of the benchmarks `end-to-end` and `cost`, on fresh data, each with the queues q0, q1 and so on that get every event."""

import contextlib
import json
import os
import re
import secrets
import socket
import ssl
import subprocess
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

from end_to_end_accounts import ACCOUNTS, prepare_accounts

ROOT: Path = Path(__file__).resolve().parents[3]


class Case(NamedTuple):
    nodes: int = 1
    batch: int = 10
    queues: int = 1
    rate: int = 0
    backlog: int = 0
    # Where the load enters production's path: "standby" or "gateway". Otherwise it goes to the leader, with a root's key and without TLS.
    entry: str = ""
    fsync_milliseconds: int = 0


CASES: dict[str, Case] = {
    "batches": Case(),
    "single-entry": Case(batch=1),
    "five-queues": Case(queues=5),
    "latency": Case(rate=2_000),
    "backlog": Case(backlog=1_000_000),
    "cell": Case(nodes=3),
    "cell-single-entry": Case(nodes=3, batch=1),
    "cell-five-queues": Case(nodes=3, queues=5),
    "cell-backlog": Case(nodes=3, backlog=100_000),
    "production": Case(nodes=3, entry="standby"),
    "production-gateway": Case(nodes=3, entry="gateway"),
    "slow-disk": Case(fsync_milliseconds=2),
    "slow-disk-single-entry": Case(batch=1, fsync_milliseconds=2),
}


def processor() -> str:
    found = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    return found[1] if found else os.uname().machine


def build_load(folder: Path, name: str = "load", patterns: tuple[str, ...] = ("*.c",)) -> str:
    sources = sorted(file for pattern in patterns for file in (ROOT / "Tests/Benchmarks/Load").glob(pattern))
    subprocess.run(["cc", "-O2", "-Wall", "-Wextra", "-Werror", "-o", folder / name, *sources, "-lssl", "-lcrypto", "-lm"], check=True)
    return str(folder.resolve() / name)


def build_library(source: Path, folder: Path) -> str:
    library = folder.resolve() / f"{source.stem}.so"
    subprocess.run(["cc", "-O2", "-shared", "-fPIC", "-Wall", "-Werror", "-o", library, source], check=True)
    return str(library)


def root_key(folder: str | Path) -> dict[str, Any]:
    """The section of a node's configuration that encrypts its store, with a new key."""
    file = Path(folder).resolve() / "root.key"
    file.touch(0o600)
    file.write_text(secrets.token_hex(32))
    return {"encryption": {"rootKey": {"file": str(file)}}}


def make_certificates(folder: Path, *nodes: str) -> None:
    subprocess.run([ROOT / "certs/make-cluster-certs", folder, *nodes], check=True, stdout=subprocess.DEVNULL)


def free_ports(servers: int, each: int) -> dict[str, list[int]]:
    with contextlib.ExitStack() as probes:
        return {
            f"n{number}": [probes.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(each)]
            for number in range(servers)
        }


class Servers:
    """The processes of one measurement. The load goes to `port`."""

    def __init__(self, folder: Path) -> None:
        self.folder: Path = folder
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.leader: str = "n0"
        self.port: int = 0
        self.admin_port: int = 0
        self.environment: dict[str, str] = dict(os.environ)
        self.required_leader: str | None = None
        self.protocol: str = "aws"
        self.load_variables: dict[str, str] = {}

    def start(self, name: str, command: list[str], configuration: dict[str, Any]) -> None:
        file = self.folder / f"{name}.json"
        file.write_text(json.dumps(configuration, indent=1))
        with (self.folder / "servers.log").open("ab") as log:
            self.processes[name] = subprocess.Popen([*command, str(file)], stdout=log, stderr=log, env=self.environment)

    def run_load(self, program: str, case: Case, on_pause: Callable[[], None], **more: int) -> dict[str, float]:
        """Calls `on_pause` before and after the load, while the connections are open and idle."""
        options = {"port": self.port, "batch": case.batch, "queues": case.queues, "rate": case.rate, "tls": int(bool(case.entry))} | more
        command = [program, self.protocol, *(f"{name}={value}" for name, value in options.items())]
        with subprocess.Popen(command, env=os.environ | self.load_variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as load:
            for line in load.stdout or []:
                if line.startswith("{"):
                    return dict(json.loads(line))
                on_pause()
                print(file=load.stdin, flush=True)
        raise SystemExit("the load failed")

    def wait_until(self, probe: Callable[[], Any]) -> Any:
        """Polls while the servers start and elect a leader."""
        deadline, failure = time.monotonic() + 240, "no leader"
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


def leads(admin_port: int, case: Case) -> bool:
    with urllib.request.urlopen(f"http://127.0.0.1:{admin_port}/{'cell' if case.nodes > 1 else 'readyz'}", timeout=5) as response:
        return case.nodes == 1 or bool(json.load(response).get("spareMembers", 0) > 0)


def start_busbar(servers: Servers, program: str, case: Case, is_encrypted: bool, settings: dict[str, Any], is_ordered: bool = False) -> None:
    folder, ports = servers.folder, free_ports(case.nodes + (case.entry == "gateway"), 4)
    members = {name: f"127.0.0.1:{own[2]}" for name, own in list(ports.items())[:case.nodes]}
    accounts = dict(list(ACCOUNTS.items())[:2 if case.entry else 1])
    shared = {"cell": "bench", "accounts": [{"id": account, "keys": [key]} for account, key in accounts.items()], **settings}
    shared |= root_key(folder) if is_encrypted else {"encryption": {"enabled": False}}
    if case.fsync_milliseconds:
        (folder / "delay").write_text(str(case.fsync_milliseconds))
        library = build_library(ROOT / "Tests/EndToEnd/lib/bad_disk.c", folder)
        servers.environment |= {"LD_PRELOAD": library, "DISK_DELAY": str(folder / "delay")}
    if case.nodes > 1:
        make_certificates(folder, *(f"bench/{name}={','.join(accounts)}" if name in members else f"door/{name}=+gateway" for name in ports))
        shared |= {"cell": {"name": "bench", "members": members}, "trustDomain": "busbar.local"}
    for name, own in ports.items():
        api, admin, peers, secure = ({"host": "127.0.0.1", "port": port} for port in own)
        files = {"certificate": f"{folder}/{name}.pem", "key": f"{folder}/{name}.key"}
        listeners = [api, {**secure, "tls": files}] if case.entry else [api]
        configuration = {**shared, "node": name, "data": str(folder / name), "listeners": listeners, "admin": admin}
        if case.nodes > 1:
            configuration["peers"] = {**peers, **files, "roots": f"{folder}/ca.pem"}
        if name not in members:
            nodes = [{"uri": f"spiffe://busbar.local/cell/bench/node/{member}", "address": address} for member, address in members.items()]
            configuration |= {"cell": "door", "gateway": {"enabled": True}, "cells": [{"name": "bench", "accounts": list(accounts), "nodes": nodes}]}
            del configuration["accounts"]
        servers.start(name, [program, "serve", "--config"], configuration)

    def find_leader() -> str | None:
        leader = next((name for name in members if leads(ports[name][1], case)), None)
        if leader and servers.required_leader and leader != servers.required_leader:
            command = [program, "cell", "hand-over", servers.required_leader, "--admin", f"http://127.0.0.1:{ports[leader][1]}"]
            raise OSError(subprocess.run(command, check=False, capture_output=True, text=True).stderr)
        return leader

    servers.leader = servers.wait_until(find_leader)
    servers.port, servers.admin_port = ports[servers.leader][:2]
    servers.load_variables = prepare_accounts(f"http://127.0.0.1:{servers.port}", case.queues, is_ordered, is_production=bool(case.entry))
    if case.entry:
        # The last one is the gateway, if there is one.
        servers.port = [own[3] for name, own in ports.items() if name != servers.leader][-1]


def offsite_status(servers: Servers) -> Any:
    with urllib.request.urlopen(f"http://127.0.0.1:{servers.admin_port}/backup/offsite", timeout=5) as response:
        return json.load(response)


def call_jetstream(port: int, subject: str, request: dict[str, Any], authority: Path | None, user: str | None = None) -> Any:
    """A user's password is its name."""
    greeting = json.dumps({"verbose": False} | ({"user": user, "pass": user} if user else {}))
    body, server = json.dumps(request), socket.create_connection(("127.0.0.1", port), timeout=1)
    if authority:
        context = ssl.create_default_context(cafile=authority)
        context.check_hostname = False
        server = context.wrap_socket(server)
    with server, server.makefile() as lines:
        server.sendall(f"CONNECT {greeting}\r\nSUB reply 1\r\nPUB $JS.API.{subject} reply {len(body)}\r\n{body}\r\n".encode())
        response = next((json.loads(line) for line in lines if line.startswith("{")), {"error": "the connection has closed"})
    if "error" in response:
        raise OSError(response["error"])
    return response


def start_nats(servers: Servers, program: str, case: Case, syncs: bool) -> None:
    folder, count, queues, ports = servers.folder, case.nodes, case.queues, free_ports(case.nodes, 2)
    if case.entry:
        make_certificates(folder, *(f"bench/{name}=*" for name in ports))
    for name, (clients, cluster) in ports.items():
        store = {"store_dir": str(servers.folder / name), **({"sync_interval": "always"} if syncs else {})}
        configuration: dict[str, Any] = {"server_name": name, "listen": f"127.0.0.1:{clients}", "jetstream": store}
        if count > 1:
            routes = [f"nats://127.0.0.1:{own[1]}" for own in ports.values()]
            configuration["cluster"] = {"name": "bench", "listen": f"127.0.0.1:{cluster}", "routes": routes}
        if case.entry:
            files = {"cert_file": f"{folder}/{name}.pem", "key_file": f"{folder}/{name}.key", "ca_file": f"{folder}/ca.pem"}
            configuration["tls"] = {**files, "handshake_first": True}
            # The certificates name nodes, not hosts.
            configuration["cluster"]["tls"] = {**files, "insecure": True}
        servers.start(name, [program, "-c"], configuration)

    def create(subject: str, request: dict[str, Any]) -> Any:
        return servers.wait_until(lambda: call_jetstream(ports["n0"][0], subject, request, folder / "ca.pem" if case.entry else None))

    # A work queue has one consumer for a subject. With interest retention, a message stays until all consumers have acknowledged it.
    retention = "workqueue" if queues == 1 else "interest"
    stream = create("STREAM.CREATE.bench", {"name": "bench", "storage": "file", "retention": retention, "num_replicas": count})
    for queue in (f"q{number}" for number in range(queues)):
        consumer = {"durable_name": queue, "ack_policy": "explicit", "max_ack_pending": 5000}
        create(f"CONSUMER.CREATE.bench.{queue}", {"stream_name": "bench", "config": consumer})
    servers.leader = stream["cluster"]["leader"] if count > 1 else "n0"
    servers.port = next(own[0] for name, own in ports.items() if (name == servers.leader) != bool(case.entry))
    servers.protocol = "nats"
