"""Three cells share three machines: the configurations for Compose or Kubernetes run as processes.

The commands are those of docs/reference/by-hand.md and docs/reference/kubernetes.md. Only addresses, ports, directories, the size of the
journal and the delay before a leader returns differ.
"""

import by_hand  # noqa: F401, I001

import atexit
import concurrent.futures
import json
import pathlib
import re
import shutil
import subprocess
import sys
import threading

import cluster
import free_ports
import harness
import yaml
from cell_members import _loopback
from harness import A, B, check, equal, part, until

ROOT, WORK, HOSTS = pathlib.Path(__file__).resolve().parents[3], pathlib.Path(harness.WORK, "site"), _loopback()
NUMBERS = ["8443"] + [f"{kind}{cell}" for kind in (740, 750, 808, 909, 910) for cell in (1, 2, 3)]
PORTS = {number: str(free_ports.reserve()) for number in NUMBERS}
WORK.mkdir()
(WORK / "certs").symlink_to(ROOT / "certs")


def recipe(page, heading):
    return re.search(rf"## {heading}\n.*?```sh\n(.*?)```", (ROOT / page).read_text(), re.DOTALL).group(1)


class Member:
    def __init__(self, text, machine, etc, data):
        text = re.sub(r"\b\d{4}\b", lambda found: PORTS[found.group()], text)
        text = re.sub(r"\b(0\.0\.0\.0|127\.0\.0\.\d)\b", HOSTS[machine], text)
        text = re.sub(r"busbar-(\d)(\.busbar-nodes)?", lambda found: HOSTS[int(found.group(1))], text)
        self.settings = yaml.safe_load(text.replace("/etc/busbar", str(etc)).replace("/var/lib/busbar", str(data)))
        self.settings["cell"]["returnSeconds"] = 1
        self.settings["store"] = {"journalSegmentMegabytes": 4, "journalLimitMegabytes": 64, "minimumFreeMegabytes": 16}
        self.name, self.etc = self.settings["node"], etc
        self.file = WORK / f"{self.name}.yaml"
        self.file.write_text(json.dumps(self.settings))
        with open(WORK / f"{self.name}.log", "w") as log:
            self.process = subprocess.Popen([cluster.BUSBAR, "serve", "--config", self.file], stdout=log, stderr=log, start_new_session=cluster.HAS_OWN_SESSION)
        atexit.register(self.process.kill)

    def run(self, *arguments, may_fail=False):
        check(self.process.poll() is None, (WORK / f"{self.name}.log").read_text())
        done = subprocess.run([cluster.BUSBAR, *arguments, "--config", self.file], capture_output=True, text=True, timeout=120, check=False)
        check(may_fail or done.returncode == 0, done.stdout, done.stderr)
        return done.stdout

    def leads(self):
        view = json.loads(self.run("cell", "status", "--json", may_fail=True) or "{}")
        return view.get("active") == self.name and view["serving"] and view.get("spareMembers", 0) > 0


def compose():
    folder = shutil.copytree(ROOT / "deploy/compose/cluster", WORK / "deploy/compose/cluster", ignore=shutil.ignore_patterns("machines"))
    command = re.sub(r"10\.0\.0\.(\d)", lambda found: HOSTS[int(found.group(1)) - 1], recipe("docs/reference/by-hand.md", "Three cells on three machines"))
    subprocess.run(["bash", "-ec", command], cwd=folder, check=True, capture_output=True)
    for machine in range(3):
        place = folder / f"machines/{machine + 1}"
        services = yaml.safe_load((place / "compose.yaml").read_text())["services"].values()
        files = [place / service["command"][-1].replace("/etc/busbar", "etc") for service in services]
        yield [Member(file.read_text(), machine, place / "etc", place / "data") for file in files]


def kubernetes():
    # In place of kubectl: the files of the secrets go into one directory, as in the pods.
    prelude = 'umask 077; mkdir etc; namespace=events; kubectl() { for a; do [[ $a != --*=* ]] || cp "${a#*=}" etc; done; }\n'
    commands = recipe("docs/reference/kubernetes.md", "Several cells").replace("DNS:localhost", ",".join(f"IP:{host}" for host in HOSTS))
    subprocess.run(["bash", "-ec", prelude + commands], cwd=WORK, check=True, capture_output=True)
    objects = {item["kind"]: item for item in yaml.safe_load_all((ROOT / "deploy/kubernetes/cluster.yaml").read_text())}
    for pod in range(objects["StatefulSet"]["spec"]["replicas"]):
        members = []
        for container in objects["StatefulSet"]["spec"]["template"]["spec"]["containers"]:
            name = container["args"][-1].replace("/etc/busbar/$(POD_NAME)", f"busbar-{pod}")
            members.append(Member(objects["ConfigMap"]["data"][name], pod, WORK / "etc", WORK / f"pod-{pod}"))
            ports = {port["name"]: int(PORTS[str(port["containerPort"])]) for port in container["ports"]}
            for probe in (value for key, value in container.items() if key.endswith("Probe")):
                equal(ports[probe["httpGet"]["port"]], members[-1].settings["monitoring"]["port"])
        yield members


def tenant(member, account):
    """Adds an account, and returns its client at the common address."""
    printed = member.run("tenant", "add", account)
    key, secret = (re.search(rf"(?i){name}\W+?\s*([\w/+]{{20,}})", printed).group(1) for name in ("access_key_id", "secret_access_key"))
    return harness.patient_session().client(
        "sqs", harness.REGION, endpoint_url=f"https://{HOSTS[2]}:{PORTS['8443']}", aws_access_key_id=key,
        aws_secret_access_key=secret, verify=str(member.etc / "api.pem"),
    )


part("each machine leads one cell")
machines = list({"compose": compose, "kubernetes": kubernetes}[sys.argv[1]]())
leaders = [machines[number][number] for number in range(3)]
for leader in leaders:
    until(f"{leader.name} leads", leader.leads, 60)

part("busy accounts are moved apart, and keep their address and their messages")
clients = [tenant(leaders[1], account) for account in (A, B)]
until("the gateways know the accounts", lambda: B in leaders[0].run("cluster", "members", "--json"))
queues = [(sqs, sqs.create_queue(QueueName="work")["QueueUrl"]) for sqs in clients]
for sqs, url in queues:
    sqs.send_message(QueueUrl=url, MessageBody="kept")
stop = threading.Event()


def work():
    while not stop.wait(0.1):
        for sqs in clients:
            sqs.list_queues()


def balance(*options):
    others = [member.file for member in machines[0][1:]]
    command = ["cluster", "balance", "--seconds", "1", "--min-load", "1", "--json", *options, "--config", *others]
    plan = json.loads(machines[0][0].run(*command))
    print(plan)
    return plan["moves"]


with concurrent.futures.ThreadPoolExecutor() as pool:
    loads = [pool.submit(work) for _ in range(4)]
    try:
        # On a busy machine, the measured second may see too few calls.
        moves = until("the load is measured", lambda: balance("--apply", "--keep", A), 1)
        equal([(move["account"], move["from"][-2:]) for move in moves], [(B, "/b")])
        equal(balance(), [])
    finally:
        stop.set()
    for load in loads:
        load.result()
check(B not in leaders[1].run("tenant", "list"))
for sqs, url in queues:
    equal(harness.receive(sqs, url)["Body"], "kept")

if sys.argv[1] == "compose":
    part("a manual handover holds until the preferred member has led again, and a drain until it ends")
    preferred, other = leaders[2], machines[0][2]
    preferred.run("cell", "hand-over", other.name)
    until("the other member leads", other.leads, 60)
    check("an operator has handed over" in other.run("doctor", may_fail=True))
    other.run("cell", "hand-over", preferred.name)
    until("the preferred member leads", preferred.leads, 60)
    preferred.run("drain", "--node")
    until("the doctor names the drain", lambda: f"{preferred.name}: {preferred.name} is unfit" in other.run("doctor", may_fail=True))
    preferred.run("drain", "--node", "--cancel")
    until("the leadership returns", preferred.leads, 60)
