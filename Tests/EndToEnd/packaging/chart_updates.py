"""Updates the chart's pods under the real controllers, while members are down or behind.

No node runs: the test says which pods are ready, and answers on their monitoring ports.

`chart_updates.py HELM KUBE_APISERVER`.
"""

import by_hand  # noqa: F401, I001

import atexit
import http.server
import json
import os
import pathlib
import subprocess
import sys
import threading
import time

import namespaces
from harness import check, equal, part, until
from kubernetes_cluster import WORK, ControlPlane

ROOT, PROGRAMS = pathlib.Path(__file__).resolve().parents[3], pathlib.Path(sys.argv[2]).parent
LAST_RELEASE = (ROOT / "Tests/Runner/last-release.txt").read_text().strip()
PODS = [f"busbar-{number}" for number in range(3)]
equal(namespaces.enter(), None)
os.environ.update(PATH=f"{pathlib.Path(sys.argv[1]).parent}:{PROGRAMS}:{os.environ['PATH']}", HOME=str(WORK))
control = ControlPlane(PROGRAMS, "deployment", "replicaset")


@atexit.register
def show_logs():
    if hasattr(sys, "last_value"):
        for log in [WORK / "control/kube-controller-manager.log", *WORK.glob("pods/*/*.log")]:
            print(f"== {log}", *log.read_text().splitlines()[-6:], sep="\n", file=sys.stderr)


def shell(commands):
    done = subprocess.run(["bash", "-ec", commands], cwd=WORK, capture_output=True, text=True, check=False)
    check(done.returncode == 0, commands, done.stdout, done.stderr)


class Monitoring(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        release, pod, cell = self.server.member
        found = release.page(pod, cell, self.path)
        if found:
            self.send_response_only(found[0])
            self.send_header("x-busbar-member", f"{cell}/{cell}-{pod[-1]}")
            self.send_header("content-length", str(len(found[1])))
            self.end_headers()
            self.wfile.write(found[1].encode())


class Release:
    """`down` has pods that are not ready. `behind` has pairs of a pod and a cell, and their pods stay ready."""

    count = 0

    def __init__(self, namespace, command):
        self.namespace, self.down, self.behind, self.replaced, self.images, self.servers = namespace, set(), set(), [], {}, {}
        self.is_reachable, self.helm = True, None
        Release.count += 1
        self.network = f"127.2.{Release.count}"
        shell(f"kubectl create namespace {namespace}")
        self.run(command)
        until("all pods exist before one is ready", lambda: len(self.pods()) == 3, 60)
        until("all pods are ready", lambda: self.step().get("readyReplicas") == 3, 60)

    def run(self, command):
        shell(f"{command} --namespace {self.namespace}")
        control.run_updater(self.namespace)

    def begin(self, command):
        """Starts a command that must wait for the end of the update."""
        self.helm = subprocess.Popen([*command.split(), "--namespace", self.namespace], cwd=WORK, stdout=subprocess.DEVNULL)

    def pods(self, app="busbar"):
        return {item["metadata"]["name"]: item for item in control.get(self.namespace, f"pods?labelSelector=app%3D{app}")["items"]}

    def runs(self, pod):
        return pod not in self.down and not self.images.get(pod, ":faulty").endswith(":faulty")

    def page(self, pod, cell, path):
        """The status and the body of a member's response, or nothing."""
        if not self.runs(pod) or not self.is_reachable:
            return None
        sound = [name for name in PODS if self.runs(name) and (name, cell) not in self.behind]
        leader, node = sound[0] if len(sound) > 1 else None, {name: f"{cell}-{name[-1]}" for name in PODS}
        if path != "/quorum" or self.images[pod].endswith(":0.4.0"):
            return 404, "There is nothing here.\n"
        members = [{"name": node[name], "votes": True, "drained": False} | ({} if name in sound else {"trouble": "is behind"}) for name in PODS]
        return 200, json.dumps({"node": node[pod], "leader": node.get(leader), "members": members})

    def listen(self, name, pod):
        host = f"{self.network}.{int(name[-1]) + 1}"
        for container in pod["spec"]["containers"]:
            [port] = [item["containerPort"] for item in container["ports"] if item["name"].startswith("monitoring")]
            if (host, port) not in self.servers:
                server = self.servers[host, port] = http.server.HTTPServer((host, port), Monitoring)
                server.member = self, name, container["name"]
                threading.Thread(target=server.serve_forever, daemon=True).start()
        return host

    def report(self, name, pod, is_ready, host):
        path = f"/api/v1/namespaces/{self.namespace}/pods/{name}"
        if "deletionTimestamp" in pod["metadata"]:
            control.call(path + "?gracePeriodSeconds=0", method="DELETE")
        elif "nodeName" not in pod["spec"]:
            control.call(path + "/binding", {"metadata": {"name": name}, "target": {"name": name}})
        elif not any(item["type"] == "Ready" and item["status"] == str(is_ready) for item in pod["status"].get("conditions", [])):
            condition = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": time.strftime("%FT%TZ", time.gmtime())}
            control.call(path + "/status", {"status": {"phase": "Running", "podIP": host, "conditions": [condition]}}, "PATCH")

    def step(self):
        """In place of the kubelets. Returns the status of the StatefulSet, or nothing if it is behind."""
        for name, pod in self.pods().items():
            self.images[name] = pod["spec"]["containers"][0]["image"]
            if "deletionTimestamp" in pod["metadata"]:
                self.replaced.append(name)
            self.report(name, pod, self.runs(name), self.listen(name, pod))
        updaters = self.pods("busbar-updater")
        control.run_updater(self.namespace)
        for name, pod in updaters.items():
            is_ready = self.namespace in control.updaters and control.is_updater_ready(self.namespace)
            self.report(name, pod, is_ready, control.updater_host(self.namespace))
        found = control.call(f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/busbar")
        return found["status"] if found["status"].get("observedGeneration") == found["metadata"]["generation"] else {}

    def fail(self, name):
        self.down.add(name)
        until(f"{name} is down", lambda: self.step().get("readyReplicas") == 2, 60)

    def stalls(self, name, after, because=None):
        """Waits until the updater waits for a pod that is down, or needed for a reason, and checks what it has replaced."""
        log = WORK / f"pods/{self.namespace}.updater/updater.log"
        line = f"Waiting until {name} can be spared: {because}." if because else f"Waiting for {name} to be available."

        def has_stalled():
            status, lines = self.step(), log.read_text().splitlines()
            check(control.updaters[self.namespace].poll() is None, lines)
            return status.get("updatedReplicas", 0) == len(after) and lines[-1:] == [line]

        until(f"the update waits for {name}", has_stalled, 60)
        # Long enough for the pods to become available, and for two more checks.
        end = time.monotonic() + 4
        until("nothing more happens", lambda: self.step() and time.monotonic() > end, 60)
        equal(self.replaced, after)
        check(not control.is_updater_ready(self.namespace), "the updater is ready too early")
        check(not self.helm or self.helm.poll() is None, "Helm has not waited")

    def completes(self, order):
        def is_complete():
            has_returned = self.helm and self.helm.poll() is not None
            status = self.step()
            is_updated = self.replaced and status.get("updatedReplicas") == status.get("readyReplicas") == 3
            check(is_updated or not has_returned, "Helm has not waited")
            return is_updated

        until("all pods are updated", is_complete, 120)
        if self.helm:
            until("Helm returns", lambda: self.step() and self.helm.poll() is not None, 60)
            equal(self.helm.returncode, 0)
            self.helm = None
        equal(self.replaced, order)
        self.replaced = []


shell(f"mkdir former && git -C {ROOT} archive {LAST_RELEASE} deploy | tar -x -C former")
FORMER, CHART = "helm install busbar former/deploy/chart --set minReadySeconds=1", f"helm upgrade busbar {ROOT}/deploy/chart --reuse-values"

part("without the updater, the controller deletes a second pod")
release = Release("unguarded", f"{FORMER},updater.enabled=false")
release.fail(PODS[0])
release.run(f"{CHART} --set image.tag=next")
until("the quorum is gone", lambda: release.step() and release.replaced[:1] == [PODS[2]], 60)

part("the upgrade that adds the updater keeps the quorum")
release = Release("guarded", f"{FORMER},updater.enabled=false")
release.fail(PODS[0])
release.run(f"{CHART} --set updater.enabled=true,image.tag=next")
release.stalls(PODS[0], after=[PODS[0]])
release.down.clear()
release.completes([PODS[0], PODS[2], PODS[1]])

part("a faulty update stops at one pod, and its correction needs no help")
release.run(f"{CHART} --set image.tag=faulty")
release.stalls(PODS[2], after=[PODS[2]])
release.run(f"{CHART} --set image.tag=corrected")
release.completes([PODS[2], PODS[2], PODS[1], PODS[0]])

part("a cold start creates all pods at once, with the present revision")
release.down.update(PODS)
release.run("kubectl delete pods --all --force")
until("all pods exist", lambda: len(release.pods()) == 3, 60)
equal({pod["spec"]["containers"][0]["image"] for pod in release.pods().values()}, {"busbar:corrected"})

part("a rollback to a revision without the updater gives the updates back to the controller")
release.down.clear()
until("all pods are ready", lambda: release.step() and all(pod["status"]["phase"] == "Running" for pod in release.pods().values()), 60)
release.run("helm rollback busbar 1")
release.completes(PODS[::-1])

part("an upgrade from the last release keeps the quorum of each cell, although a pod that is behind is ready")
release = Release("shared", f"{FORMER},mode=cluster")
release.behind.update({(PODS[0], "b"), (PODS[1], "c")})
release.begin(f"{CHART} --set image.tag=next --wait")
release.stalls(PODS[2], after=[], because="in cell b, b-0 is behind")

part("a pod that is behind goes first, and the next one waits for it")
release.behind.remove((PODS[1], "c"))
release.stalls(PODS[2], after=[PODS[0]], because="in cell b, b-0 is behind")

part("an updater that reaches no member replaces none")
release.is_reachable = False
release.behind.clear()
release.stalls(PODS[2], after=[PODS[0]], because="no pod responds on its monitoring port, which must be open to the updater")

part("Helm returns when the update is complete")
release.is_reachable = True
release.completes([PODS[0], PODS[2], PODS[1]])
release.behind.add((PODS[2], "a"))
release.begin(f"{CHART} --set image.tag=later --wait=legacy")
release.stalls(PODS[1], after=[PODS[2]], because="in cell a, a-2 is behind")
release.behind.clear()
release.completes([PODS[2], PODS[1], PODS[0]])
release.begin("helm rollback busbar 2 --wait")
release.completes(PODS[::-1])

part("a later failure does not undo the update")
release.fail(PODS[0])
log = WORK / "pods/shared.updater/updater.log"
until("the updater has seen it", lambda: log.read_text().endswith(f"Waiting for {PODS[0]} to be available.\n"), 60)
check(control.is_updater_ready("shared"))

part("the plain manifest is guarded too, also in a restart")
release = Release("plain", "kubectl apply -f former/deploy/kubernetes/cell.yaml")
release.run(f"kubectl apply -f {ROOT}/deploy/kubernetes/cell.yaml")
release.run("""kubectl patch statefulset busbar --patch '{"spec": {"minReadySeconds": 1}}'""")
until("the new manifest runs", lambda: (status := release.step()).get("updatedReplicas") == status.get("readyReplicas") == 3, 120)
release.replaced.clear()
release.fail(PODS[1])
release.run("kubectl rollout restart statefulset/busbar")
release.stalls(PODS[1], after=[PODS[1]])
release.down.clear()
release.completes([PODS[1], PODS[2], PODS[0]])

part("members of 0.4.0, which do not report their quorum, stay, and the updater names the step")
release = Release("old", f"{FORMER},image.tag=0.4.0")
release.run(f"{CHART} --set image.tag=next")
log = WORK / "pods/old.updater/updater.log"
until("the updater refuses", lambda: release.step() and log.read_text().endswith("upgrade its cell to 0.5.0 first\n"), 60)
equal(release.replaced, [])
