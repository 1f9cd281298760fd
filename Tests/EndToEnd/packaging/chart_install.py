"""Installs and upgrades the Helm chart with the commands of the manual, and uses its nodes. No kubelet and no cert-manager run.

`chart_install.py HELM KUBE_APISERVER`. With BUSBAR_FORMER_BINARY, that program is the image of the last release's manifests.
"""

import by_hand  # noqa: F401, I001

import atexit
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import textwrap
import time

import cluster
import harness
import namespaces
import yaml
from harness import A, B, check, equal, part, until
from kubernetes_cluster import SERVER, WORK, ControlPlane, Kubelet, children

ROOT, PROGRAMS = pathlib.Path(__file__).resolve().parents[3], pathlib.Path(sys.argv[2]).parent
RELEASE = (ROOT / "Tests/Runner/last-release.txt").read_text().strip()
SMALL = {"store": {"journalSegmentMegabytes": 4, "journalLimitMegabytes": 64, "minimumFreeMegabytes": 16}}
equal(namespaces.enter(), None)
os.environ.update(PATH=f"{pathlib.Path(sys.argv[1]).parent}:{PROGRAMS}:{os.environ['PATH']}", HOME=str(WORK))
(WORK / "hosts").write_text("127.0.0.1 localhost\n")
subprocess.run(["mount", "--bind", WORK / "hosts", "/etc/hosts"], check=True)
(WORK / "deploy").symlink_to(ROOT / "deploy")
control = ControlPlane(PROGRAMS)
kubelet = Kubelet(control)


@atexit.register
def show_logs():
    if hasattr(sys, "last_value"):
        for log in sorted(WORK.glob("pods/*/*.log")):
            print(f"== {log}", *log.read_text().splitlines()[-6:], sep="\n", file=sys.stderr)


def shell(commands, text=None, error=None):
    done = subprocess.run(["bash", "-ec", "umask 077\n" + commands], input=text, cwd=WORK, capture_output=True, text=True, check=False)
    check(done.returncode != 0 and error in done.stderr if error else done.returncode == 0, commands, done.stdout, done.stderr)
    check("Warning" not in done.stderr, done.stderr)
    return done.stdout


def block(folder, marker, language="sh"):
    """The code block of the runbook or the reference that contains a text."""
    blocks = re.findall(rf"```{language}\n(.*?)```", (ROOT / f"docs/{folder}/kubernetes.md").read_text(), re.DOTALL)
    return textwrap.dedent(next(text for text in blocks if marker in text))


def enter(namespace, *blocks):
    """Makes a restricted namespace the current one, and runs commands of the manual except those that install."""
    commands = re.sub(r"(?m)^(kubectl apply|helm) .*", "", "".join(blocks))
    shell(block("operations", "create namespace").replace("=events", f"={namespace}") + commands)
    shell(f"kubectl label namespace {namespace} pod-security.kubernetes.io/{{enforce,warn}}=restricted")


def install(example, values, options="", error=None):
    command = f"helm upgrade --install busbar deploy/chart --values deploy/chart/examples/{example}.yaml --values - {options}"
    shell(command, json.dumps(values), error)


def roll_out(namespace):
    kubelet.watched.add(namespace)
    control.run_updater(namespace)
    shell(f"kubectl --namespace {namespace} rollout status statefulset/busbar --timeout 240s")

    def is_current():
        found = control.call(f"/apis/apps/v1/namespaces/{namespace}/statefulsets/busbar")
        counts = [found["status"].get("readyReplicas"), found["status"].get("updatedReplicas"), len(endpoints(namespace))]
        return counts == [found["spec"]["replicas"]] * 3

    until("all pods are current and in the service", is_current, 360)
    if namespace in control.updaters:
        until("the updater is ready", lambda: control.is_updater_ready(namespace), 60)


def endpoints(namespace):
    subsets = control.get(namespace, "endpoints/busbar").get("subsets", [])
    return [address["ip"] for subset in subsets for address in subset.get("addresses", [])]


def client(service, namespace, key, authority):
    """A client of the first endpoint of the service."""
    with (WORK / "hosts").open("a") as file:
        file.write(f"{endpoints(namespace)[0]} busbar.{namespace}.svc\n")
    return harness.patient_session().client(
        service, harness.REGION, endpoint_url=f"https://busbar.{namespace}.svc:8443", aws_access_key_id=key[0],
        aws_secret_access_key=key[1], verify=str(WORK / authority),
    )


def tenant(pod, container, account):
    until("the cell serves", lambda: pod.run(container, "cell", "status"), 60)
    printed = pod.run(container, "tenant", "add", account)
    check(printed, "tenant add failed")
    return [re.search(rf"(?i){name}\W+?\s*([\w/+]{{20,}})", printed)[1] for name in ("access_key_id", "secret_access_key")]


def lasting(namespace):
    """What an upgrade must not change."""
    services = {item["metadata"]["name"]: item["spec"] for item in control.get(namespace, "services")["items"]}
    claims = {item["metadata"]["name"]: item["metadata"]["uid"] for item in control.get(namespace, "persistentvolumeclaims")["items"]}
    found = control.call(f"/apis/apps/v1/namespaces/{namespace}/statefulsets/busbar")
    containers = [(item["name"], item["ports"], item["volumeMounts"]) for item in found["spec"]["template"]["spec"]["containers"]]
    files = {name: yaml.safe_load(text) for name, text in control.get(namespace, "configmaps/busbar")["data"].items()}
    return services, claims, found["metadata"]["uid"], containers, files


def apply_release(example):
    shell("kubectl apply -f -", subprocess.check_output(["git", "show", f"{RELEASE}:deploy/kubernetes/{example}.yaml"], cwd=ROOT, text=True))


def manifests():
    for example, pods in (("node", 1), ("cell", 3), ("cluster", 3)):
        part(f"{example}.yaml of the last release is upgraded by the manifest, and then by the chart")
        namespace = f"plain-{example}"
        enter(namespace)
        apply_release(example)
        until("the pods are admitted", lambda namespace=namespace, pods=pods: len(control.get(namespace, "pods")["items"]) == pods, 60)
        before = lasting(namespace)
        shell(f"kubectl apply -f deploy/kubernetes/{example}.yaml")
        equal(lasting(namespace), before)
        shell(f"kubectl diff -f deploy/kubernetes/{example}.yaml")
        shell(block("reference", "--take-ownership").replace("cell.yaml", f"{example}.yaml"))
        equal(lasting(namespace), before)


def other_values():
    part("the API server admits the optional values, and a larger volume as in the manual")
    enter("options")
    anybody, text = [{"namespaceSelector": {}}], {"example.com/team": "shop"}
    values = {
        "name": "other", "members": 5, "cells": ["gate", "n"], "antiAffinity": "preferred", "env": [{"name": "TZ", "value": "UTC"}],
        "image": {"repository": "registry.example.com:5000/busbar", "digest": "sha256:" + "0" * 64, "pullSecrets": [{"name": "pull"}]},
        "user": "platform",
        "secrets": {"keys": "keys", "api": "api", "extra": ["more"]}, "storage": {"className": "fast"}, "peerServices": {"enabled": True},
        "service": {"type": "NodePort", "annotations": text, "extraPorts": [{"name": "webhooks", "port": 8444}]},
        "serviceAccount": {"name": "own", "annotations": text, "mountToken": False}, "nodeSelector": text, "podLabels": text,
        "podAnnotations": text, "tolerations": [{"operator": "Exists"}], "networkPolicy": {"apiFrom": anybody, "peersFrom": anybody},
        "topologySpreadConstraints": [{"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "ScheduleAnyway", "labelSelector": {}}],
    }
    install("cluster", values)
    until("the pods are admitted", lambda: len(control.get("options", "pods")["items"]) == 5, 60)
    pod = control.get("options", "pods/other-4")
    equal([pod["spec"][key] for key in ("nodeSelector", "serviceAccountName", "imagePullSecrets")], [text, "own", [{"name": "pull"}]])
    equal([volume["name"] for volume in pod["spec"]["volumes"]], ["data", "files"])
    shell("kubectl delete statefulset other --cascade=orphan")
    install("cluster", values | {"storage": {"className": "fast", "size": "50Gi"}})
    until("the pod is adopted", lambda: control.get("options", "pods/other-4")["metadata"].get("ownerReferences"), 60)
    equal(control.get("options", "pods/other-4")["metadata"]["uid"], pod["metadata"]["uid"])

    part("a faulty configuration does not reach the present pods, and leaves nothing behind")

    def configurations():
        return {item["metadata"]["name"]: item["data"] for item in control.get("options", "configmaps")["items"]}

    values |= {"storage": {"className": "fast", "size": "50Gi"}}
    mounted, before = pod["spec"]["volumes"][1]["projected"]["sources"][0]["configMap"]["name"], configurations()
    for mistake in ("one", "two"):
        install("cluster", values | {"config": {mistake: True}})
        equal((configurations()[mounted], len(configurations())), (before[mounted], len(before) + 1))
    shell("helm rollback busbar 2")
    equal(configurations(), before)


def cell_and_edge():
    part("a running cell of the last release is adopted and upgraded, and keeps its data")
    enter("events", block("operations", "for node in"), block("operations", "--from-file=busbar-0.pem"), "cp api.pem cell.pem")
    apply_release("cell")
    shell("""kubectl patch statefulset busbar --patch '{"spec": {"minReadySeconds": 0}}'""")
    roll_out("events")
    key = tenant(kubelet.pods["events", "busbar-0"], "busbar", A)
    sqs, events = (client(service, "events", key, "cell.pem") for service in ("sqs", "events"))
    url = harness.make_queue(sqs, A, "orders")
    cluster.route(events, A, "default", "orders", harness.queue_arn(A, "orders"))
    events.put_permission(StatementId="edge", Action="events:PutEvents", Principal=B)
    sqs.send_message(QueueUrl=url, MessageBody="kept")
    values = {"minReadySeconds": 1, "config": SMALL, "peerServices": {"enabled": True}} | yaml.safe_load(block("reference", "peersFrom:", "yaml"))
    install("cell", values, "--take-ownership --force-conflicts")
    roll_out("events")
    equal(harness.receive(sqs, url)["Body"], "kept")

    part("an upgrade that would strand the data is refused")
    for change in ({"mode": "cluster"}, {"members": 5}, {"cell": "other"}):
        install("cell", values | change, error="cannot change")

    part("an edge in another namespace sends events, also after the cell has restarted for a new setting")
    enter("shop", block("reference", "shop-7/node"))
    install("edge", {"config": SMALL})
    roll_out("shop")
    edge = client("events", "shop", ("AKIAEXAMPLEEDGE00000", (WORK / "shop.secret").read_text().strip()), "api.pem")
    cluster.route(edge, B, "default", "up", harness.bus_arn(A, "default"))
    harness.put(edge, harness.entry(1))
    equal(json.loads(harness.receive(sqs, url, 20)["Body"])["detail"], {"number": 1})
    before = {pod.uid for (namespace, _), pod in kubelet.pods.items() if namespace == "events"}
    install("cell", values | {"config": SMALL | {"log": {"level": "debug"}}}, "--namespace events")
    roll_out("events")
    check(not before & {pod.uid for pod in kubelet.pods.values()}, "a pod was not restarted")
    harness.put(edge, harness.entry(2))
    until("the second event arrives", lambda: {"number": 2} in [json.loads(body)["detail"] for body in harness.drain(sqs, url, 1)], 3)

    part("uninstalling keeps the volumes and the secrets")
    kubelet.watched.clear()
    shell("helm uninstall busbar --namespace events")
    equal(len(control.get("events", "persistentvolumeclaims")["items"]), 3)
    control.get("events", "secrets/busbar")


def define(group, *kinds):
    """Custom resources without a schema."""
    version = {"name": "v1", "served": True, "storage": True,
               "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}}
    for kind in kinds:
        names = {"kind": kind, "plural": kind.lower() + "s"}
        control.call("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
            "metadata": {"name": f"{names['plural']}.{group}"},
            "spec": {"group": group, "scope": "Namespaced", "names": names, "versions": [version]},
        })
    shell("kubectl wait --for condition=established crd --all")


def issue(namespace):
    """In place of cert-manager: signs what each Certificate asks for."""
    usages = {"server auth": "serverAuth", "client auth": "clientAuth"}
    for item in control.call(f"/apis/cert-manager.io/v1/namespaces/{namespace}/certificates")["items"]:
        spec = item["spec"]
        names = [f"URI:{name}" for name in spec.get("uris", [])] + [f"DNS:{name}" for name in spec["dnsNames"]]
        shell(f"""openssl req -x509 -CA ca.pem -CAkey ca.key -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout tls.key -out tls.crt \\
            -subj /CN={spec["commonName"]} -addext basicConstraints=critical,CA:FALSE -addext 'subjectAltName={",".join(names)}' \\
            -addext extendedKeyUsage={",".join(usages[name] for name in spec["usages"] if name in usages)}
            kubectl create secret tls {spec["secretName"]} --cert=tls.crt --key=tls.key""")


def crash(pod, cell):
    """Kills a member, which then fails at every start. Returns its sound configuration."""
    file = pod.folder / f"etc/busbar/{pod.name}-{cell}.yaml"
    sound = file.read_text()
    file.write_text("broken: true\n")
    pod.broken.add(cell)
    [first] = children(pod.processes[cell].pid)
    os.kill((children(first) or [first])[0], signal.SIGKILL)
    return sound


def relays(pod, key):
    """Whether a request through this pod's gateway reaches the tenant's queue."""
    (WORK / "hosts").write_text(f"127.0.0.1 localhost\n{pod.host} busbar.shared.svc\n")
    sqs = harness.patient_session().client(
        "sqs", harness.REGION, endpoint_url="https://busbar.shared.svc:8443", aws_access_key_id=key[0],
        aws_secret_access_key=key[1], verify=str(WORK / "ca.pem"),
    )
    return sqs.list_queues().get("QueueUrls")


def several_cells():
    part("three cells start with the certificates that the chart asks cert-manager for")
    define("cert-manager.io", "Certificate")
    define("monitoring.coreos.com", "PodMonitor", "PrometheusRule")
    enter("shared", block("operations", "gossip.keys"))
    values = {"config": SMALL, "minReadySeconds": 1, "ipFamily": "DualStack", "prometheus": {"podMonitor": True, "rules": True}}
    install("cluster", values | yaml.safe_load(block("operations", "issuerRef", "yaml")))
    issue("shared")
    roll_out("shared")
    pods = [kubelet.pods["shared", f"busbar-{number}"] for number in range(3)]
    key = tenant(pods[0], "c", A)
    sqs = client("sqs", "shared", key, "ca.pem")
    until("the gateways know the account", lambda: A in (pods[0].run("a", "cluster", "members", "--json") or ""), 60)
    url = sqs.create_queue(QueueName="work")["QueueUrl"]

    part("a pod that lacks one of its cells is not ready, and the disruption budget keeps the others")
    sound = crash(pods[2], "b")
    until("the pod leaves the service", lambda: pods[2].host not in endpoints("shared"), 60)
    budget = "/apis/policy/v1/namespaces/shared/poddisruptionbudgets/busbar"
    until("no pod may be evicted", lambda: control.call(budget)["status"]["disruptionsAllowed"] == 0, 60)
    equal(len(endpoints("shared")), 2)
    (pods[2].folder / "etc/busbar/busbar-2-b.yaml").write_text(sound)
    until("the pod is back", lambda: len(endpoints("shared")) == 3, 60)

    part("while cell b crashes in every pod, all pods stay in the service, and cell c serves")
    before = control.get("shared", "endpoints/busbar")
    for pod in pods:
        crash(pod, "b")
    end = time.monotonic() + 20
    until("the probes have had time to fail", lambda: time.monotonic() > end, 60)
    check(all((pod.folder / "b.log").read_text().count("exited with status 1") >= 2 for pod in pods))
    equal(control.get("shared", "endpoints/busbar"), before)
    sqs.send_message(QueueUrl=url, MessageBody="served")
    equal(harness.receive(sqs, url)["Body"], "served")

    part("an update repairs that cell")
    install("cluster", values | yaml.safe_load(block("operations", "issuerRef", "yaml")) | {"podAnnotations": {"repaired": "yes"}})
    roll_out("shared")
    until("cell b is whole", lambda: pods[0].run("b", "cell", "status"), 60)

    part("while the gateways' own cell has no leader, its last standby stays in the service, and cell c serves")
    last = next(pod for pod in pods if json.loads(harness.page("/quorum", f"http://{pod.host}:9101")[1])["leader"] != f"a-{pod.name[-1]}")
    others = [pod for pod in pods if pod is not last]
    until("the standby knows the routes", lambda: relays(last, key), 60)
    for pod in others:
        crash(pod, "a")
    end = time.monotonic() + 20
    until("the probes have had time to fail", lambda: check(last.is_ready) or time.monotonic() > end, 60)
    equal(endpoints("shared"), [last.host])
    check(relays(last, key))
    kubelet.watched.clear()


def lone_node():
    part("a node verifies a service account's token at the API server, with the pod's own token")
    enter("lone", block("operations", "> shop.secret"))
    kubelet.on_loopback.add("lone")
    mounted = "/run/secrets/kubernetes.io/serviceaccount"
    issuer = {"url": SERVER, "allowedNetworks": ["127.0.0.1"], "authorities": f"{mounted}/ca.crt", "tokenFile": f"{mounted}/token"}
    install("node", {"config": SMALL | {"issuers": [issuer]}})
    roll_out("lone")
    until("the node is ready", lambda: kubelet.pods["lone", "busbar-0"].is_ready, 60)
    key = ("AKIAEXAMPLESHOP00000", (WORK / "shop.secret").read_text().strip())
    iam, sts = (client(service, "lone", key, "api.pem") for service in ("iam", "sts"))
    provider = iam.create_open_id_connect_provider(Url=SERVER, ClientIDList=["busbar"])["OpenIDConnectProviderArn"]
    statement = {"Effect": "Allow", "Action": "sts:AssumeRoleWithWebIdentity", "Principal": {"Federated": provider},
                 "Condition": {"StringEquals": {SERVER.removeprefix("https://") + ":sub": "system:serviceaccount:lone:default"}}}
    role = iam.create_role(RoleName="worker", AssumeRolePolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
    token = control.token_of("lone", "default", "busbar")
    session = sts.assume_role_with_web_identity(RoleArn=role["Role"]["Arn"], RoleSessionName="test", WebIdentityToken=token)
    equal(session["SubjectFromWebIdentityToken"], "system:serviceaccount:lone:default")


manifests()
other_values()
cell_and_edge()
several_cells()
lone_node()
