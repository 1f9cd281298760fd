"""The files for Docker Compose and for Kubernetes work: their nodes run here as processes, without containers.

Configurations, commands and probes are those of the files and of docs/operations/kubernetes.md. Only addresses, ports and directories are
others. `containers.py AWS` needs the path of the aws command.
"""

import atexit
import json
import os
import re
import shutil
import ssl
import socket
import subprocess
import sys
import textwrap

import boto3
import cluster
import free_ports
import harness
import yaml
from cell_members import _loopback
from harness import check, equal, part, until

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../.."))
AWS = sys.argv[1]


def read(*path):
    with open(os.path.join(ROOT, *path), encoding="utf-8") as file:
        return file.read()


class Container:
    """A process in the place of a container. `places` says what stands for an address or a directory of the configuration."""

    def __init__(self, name, text, etc, places):
        self.name, self.file, self.log = name, os.path.join(etc, name + ".yaml"), os.path.join(harness.WORK, name + ".log")
        for place in places:
            check(place in text, f"the configuration of {name} does not name {place}")
        # All at once, because a directory or a port may contain the number of another port.
        text = re.sub("|".join(map(re.escape, places)), lambda found: places[found.group()], text)
        with open(self.file, "w", encoding="utf-8") as file:
            file.write(text)
        checked = subprocess.run([cluster.BUSBAR, "config", "check", self.file], capture_output=True, text=True)
        check(checked.returncode == 0 and "warning" not in checked.stdout, checked.stdout, checked.stderr)

    def start(self):
        with open(self.log, "w", encoding="utf-8") as log:
            self.process = subprocess.Popen([cluster.BUSBAR, "serve", "--config", self.file], stdout=log, stderr=log, start_new_session=cluster.HAS_OWN_SESSION)
        atexit.register(self.process.kill)

    def answers(self, url, status=200):
        check(self.process.poll() is None, read(self.log))
        try:
            return harness.page("", url)[0] == status
        except OSError:
            return False


def compose():
    part("two cells of Docker Compose exchange an event")
    place = os.path.join(harness.WORK, "deploy/compose")
    shutil.copytree(os.path.join(ROOT, "deploy/compose"), place, ignore=shutil.ignore_patterns("data", ".env", "*.pem"))
    os.symlink(os.path.join(ROOT, "certs"), os.path.join(harness.WORK, "certs"))
    subprocess.run([os.path.join(place, "prepare")], check=True, capture_output=True)
    west, east, _ = _loopback()
    api, peers, admin = (str(free_ports.reserve()) for _ in range(3))
    for cell, host in (("west", west), ("east", east)):
        etc = os.path.join(place, cell)
        node = Container(cell, read(etc, "main.yaml"), etc, {
            "/etc/busbar": etc, "/var/lib/busbar": os.path.join(place, "data", cell), "0.0.0.0": host, "127.0.0.1": host,
            "advertiseHost: " + cell: "advertiseHost: " + host, '"west:' if cell == "east" else '"east:':
            f'"{west if cell == "east" else east}:', "8080": api, "7401": peers, "9090": admin,
        })
        node.start()
        until(f"{cell} is ready", lambda node=node, host=host: node.answers(f"http://{host}:{admin}/readyz"), 60)
    environment = dict(
        os.environ, PATH=f"{os.path.dirname(AWS)}:{os.environ['PATH']}", WEST=f"http://{west}:{api}", EAST=f"http://{east}:{api}",
    )
    shown = subprocess.run([os.path.join(place, "demonstration")], env=environment, capture_output=True, text=True, timeout=120)
    check(shown.returncode == 0, shown.stdout, shown.stderr)
    [message] = json.loads(shown.stdout[shown.stdout.rindex('{\n    "Messages"'):])["Messages"]
    event = json.loads(message["Body"])
    equal((event["account"], event["detail"]), ("111122223333", {"number": 1}))


def follow(heading, etc):
    """Runs the commands at the top of docs/operations/kubernetes.md and below a heading. What they put into secrets gets into the directory `etc`."""
    os.makedirs(etc)
    tools = os.path.join(harness.WORK, "tools")
    os.makedirs(tools, exist_ok=True)
    with open(os.path.join(tools, "kubectl"), "w", encoding="utf-8") as file:
        file.write(textwrap.dedent(f"""\
            #!/bin/bash
            case "$1 $2 $3 $4" in
                "create secret generic busbar") for file in "${{@:5}}"; do cp "${{file#--from-file=}}" '{etc}'; done ;;
                "create secret tls busbar-api") cp "${{5#--cert=}}" '{etc}/api.pem'; cp "${{6#--key=}}" '{etc}/api.key' ;;
                "create namespace events "|"config set-context --current --namespace=events"|"apply -f deploy/kubernetes/"*) ;;
                *) echo "unknown: $*" >&2; exit 1 ;;
            esac
            """))
    os.chmod(file.name, 0o755)
    page = read("docs/operations/kubernetes.md")
    section = page.split("\n## ")[0] + page.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    blocks = [textwrap.dedent(b) for b in re.findall(r"( *)```sh\n(.*?)```", section, re.S) for b in b[1:]]
    commands = "".join(blocks)
    commands = "set -e; umask 077\n" + commands[:commands.index("\n", commands.index("kubectl apply")) + 1]
    work = etc + ".work"
    os.makedirs(work)
    environment = dict(os.environ, PATH=f"{tools}:{os.environ['PATH']}")
    done = subprocess.run(["bash", "-c", commands], cwd=work, env=environment, capture_output=True, text=True)
    check(done.returncode == 0, done.stderr)


def pods(manifest, heading, hosts):
    """The pods of a manifest, each with its address, and the ports by their names."""
    text = read("deploy/kubernetes", manifest)
    etc = os.path.join(harness.WORK, manifest)
    follow(heading, etc)
    names = {name: port for name, port in re.findall(r"\{name: (\w+), containerPort: (\d+)\}", text)} | {"admin": "9090"}
    ports = free_ports.reserve_all(names)
    found = []
    [files] = [item["data"] for item in yaml.safe_load_all(text) if item["kind"] == "ConfigMap"]
    for (file, lines), host in zip(files.items(), hosts):
        name = file.removesuffix(".yaml")
        data = os.path.join(harness.WORK, f"{manifest}.{name}")
        os.makedirs(data)
        places = {"/etc/busbar": etc, "/var/lib/busbar": data, "0.0.0.0": host, "127.0.0.1": host}
        places |= {port: str(ports[name]) for name, port in names.items()}
        if len(hosts) > 1:
            places |= {f"busbar-{n}.busbar-nodes": other for n, other in enumerate(hosts)}
        found.append(Container(name, lines, etc, places))
    equal(len(found), len(hosts), "configurations")
    for pod in found:
        pod.start()
    for pod, host in zip(found, hosts):
        for path, port in re.findall(r"httpGet: \{path: (\S+), port: (\w+)\}", text):
            url = f"http://{host}:{ports[port]}{path}"
            until(f"{pod.name} answers {path}", lambda pod=pod, url=url: pod.answers(url), 60)
    return found, ports, etc


def node():
    part("the lone node of Kubernetes serves the account of its configuration")
    [pod], ports, etc = pods("node.yaml", "One node", ["127.0.0.1"])
    secret = read(etc, "shop.secret").strip()
    events = boto3.client(
        "events", endpoint_url=f"https://localhost:{ports['api']}", region_name=harness.REGION,
        aws_access_key_id="AKIAEXAMPLESHOP00000", aws_secret_access_key=secret, verify=os.path.join(etc, "api.pem"),
    )
    harness.put(events, harness.entry(1))
    part("a worker accepts the certificate of the manual, and runs an event")
    variables = {"AWS_ACCESS_KEY_ID": "AKIAEXAMPLESHOP00000", "AWS_SECRET_ACCESS_KEY": secret, "AWS_CA_BUNDLE": os.path.join(etc, "api.pem")}
    invoked = os.path.join(harness.WORK, "invoked")
    worker = subprocess.Popen(
        [cluster.BUSBAR, "function", "run", "--name", "note", "--endpoint", events.meta.endpoint_url, "--region", harness.REGION,
         "--handler", f"touch {invoked}", "--", "sh", os.path.join(ROOT, "deploy/examples/bootstrap.sh")], env=os.environ | variables,
    )
    atexit.register(worker.kill)
    cluster.route(events, harness.A, "default", "note", f"arn:aws:lambda:{harness.REGION}:{harness.A}:function:note")
    harness.put(events, harness.entry(2))
    until("the function has run", lambda: os.path.exists(invoked), 60)
    worker.terminate()
    equal(worker.wait(40), 0, "status of the worker")
    part("the port for Prometheus has metrics, and nothing for operators")
    monitoring = f"http://127.0.0.1:{ports['monitoring']}"
    check("busbar_events_accepted_total" in harness.page("/metrics", monitoring)[1])
    for path in ("/map", "/accounts", "/config/reload", "/drain"):
        equal(harness.page(path, monitoring)[0], 404, path)
    pod.process.terminate()
    equal(pod.process.wait(40), 0, "status")


def cell():
    part("the nodes of Kubernetes form a cell")
    hosts = _loopback()
    members, ports, etc = pods("cell.yaml", "A cell of three nodes", hosts)

    def ask(host, *arguments):
        environment = dict(os.environ, BUSBAR_ADMIN=f"http://{host}:{ports['admin']}", BUSBAR_CONFIG=members[hosts.index(host)].file)
        return subprocess.run([cluster.BUSBAR, *arguments], env=environment, capture_output=True, text=True, timeout=60)

    until("the cell can lose a node", lambda: ask(hosts[0], "cell", "status").returncode == 0, 60)

    def find():
        """The active member, with its address."""
        for member, host in zip(members, hosts):
            equal(harness.page("/cell", f"http://{host}:{ports['admin']}")[0], 401)
            if "\nbusbar_cell_active 1" in harness.page("/metrics", f"http://{host}:{ports['monitoring']}")[1]:
                return member, host
        return None

    active, host = until("a member is active", find, 60)
    added = ask(host, "tenant", "add", "111122223333", "--config", active.file)
    check(added.returncode == 0, added.stdout, added.stderr)
    part("the certificate of the API has the name of the service")
    context = ssl.create_default_context(cafile=os.path.join(etc, "api.pem"))
    with socket.create_connection((hosts[1], ports["api"]), 10) as connection:
        context.wrap_socket(connection, server_hostname="busbar.events.svc").close()


compose()
node()
cell()
