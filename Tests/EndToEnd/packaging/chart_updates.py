"""Updates the chart's pods under the real controllers, while members are down. No node runs: the test says which pods are ready.

`chart_updates.py HELM KUBE_APISERVER`.
"""

import by_hand  # noqa: F401, I001

import atexit
import os
import pathlib
import subprocess
import sys
import time

import namespaces
from harness import check, equal, part, until
from kubernetes_cluster import WORK, ControlPlane

ROOT, PROGRAMS = pathlib.Path(__file__).resolve().parents[3], pathlib.Path(sys.argv[2]).parent
# Version 0.3.0, whose chart has no updater.
RELEASE = "c16b7808"
PODS = [f"busbar-{number}" for number in range(3)]
equal(namespaces.enter(), None)
os.environ.update(PATH=f"{pathlib.Path(sys.argv[1]).parent}:{PROGRAMS}:{os.environ['PATH']}", HOME=str(WORK))
control = ControlPlane(PROGRAMS)


@atexit.register
def show_logs():
    if hasattr(sys, "last_value"):
        for log in [WORK / "control/kube-controller-manager.log", *WORK.glob("pods/*/*.log")]:
            print(f"== {log}", *log.read_text().splitlines()[-6:], sep="\n", file=sys.stderr)


def shell(commands):
    done = subprocess.run(["bash", "-ec", commands], cwd=WORK, capture_output=True, text=True, check=False)
    check(done.returncode == 0, commands, done.stdout, done.stderr)


class Release:
    def __init__(self, namespace, command):
        self.namespace, self.down, self.replaced = namespace, set(), []
        shell(f"kubectl create namespace {namespace}")
        self.run(command)
        until("all pods exist before one is ready", lambda: len(self.pods()) == 3, 60)
        until("all pods are ready", lambda: self.step().get("readyReplicas") == 3, 60)

    def run(self, command):
        shell(f"{command} --namespace {self.namespace}")
        control.run_updater(self.namespace)

    def pods(self):
        return {item["metadata"]["name"]: item for item in control.get(self.namespace, "pods")["items"]}

    def step(self):
        """In place of the kubelets. Returns the status of the StatefulSet, or nothing if it is behind."""
        pods = self.pods()
        for name, pod in pods.items():
            path = f"/api/v1/namespaces/{self.namespace}/pods/{name}"
            is_ready = name not in self.down and not pod["spec"]["containers"][0]["image"].endswith(":faulty")
            if "deletionTimestamp" in pod["metadata"]:
                self.replaced.append(name)
                control.call(path + "?gracePeriodSeconds=0", method="DELETE")
            elif "nodeName" not in pod["spec"]:
                control.call(path + "/binding", {"metadata": {"name": name}, "target": {"name": name}})
            elif not any(item["type"] == "Ready" and item["status"] == str(is_ready) for item in pod["status"].get("conditions", [])):
                condition = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": time.strftime("%FT%TZ", time.gmtime())}
                control.call(path + "/status", {"status": {"phase": "Running", "conditions": [condition]}}, "PATCH")
        found = control.call(f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/busbar")
        return found["status"] if found["status"].get("observedGeneration") == found["metadata"]["generation"] else {}

    def fail(self, name):
        self.down.add(name)
        until(f"{name} is down", lambda: self.step().get("readyReplicas") == 2, 60)

    def stalls(self, name, after):
        """Waits until the updater waits for a pod of the new revision that is down, and checks what it has replaced."""
        log = WORK / f"pods/{self.namespace}.updater/updater.log"

        def has_stalled():
            status, lines = self.step(), log.read_text().splitlines()
            check(control.updaters[self.namespace].poll() is None, lines)
            return status.get("updatedReplicas") == len(after) and lines[-1:] == [f"Waiting for {name} to be available."]

        until(f"the update waits for {name}", has_stalled, 60)
        # Long enough for the pods to become available, and for two more checks.
        end = time.monotonic() + 4
        until("nothing more happens", lambda: self.step() and time.monotonic() > end, 60)
        equal(self.replaced, after)

    def completes(self, order):
        def is_complete():
            status = self.step()
            return status.get("updatedReplicas") == status.get("readyReplicas") == 3

        until("all pods are updated", is_complete, 120)
        equal(self.replaced, order)
        self.replaced = []


shell(f"git -C {ROOT} archive {RELEASE} deploy | tar -x")
FORMER, CHART = "helm install busbar deploy/chart --set minReadySeconds=1", f"helm upgrade busbar {ROOT}/deploy/chart --reuse-values"

part("without the updater, the controller deletes a second pod")
release = Release("unguarded", FORMER)
release.fail(PODS[0])
release.run(f"{CHART} --set updater.enabled=false,image.tag=next")
until("the quorum is gone", lambda: release.step() and release.replaced[:1] == [PODS[2]], 60)

part("the first upgrade from version 0.3.0 keeps the quorum")
release = Release("guarded", FORMER)
release.fail(PODS[0])
release.run(f"{CHART} --set image.tag=next")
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

part("a rollback to version 0.3.0 gives the updates back to the controller")
release.down.clear()
until("all pods are ready", lambda: release.step() and all(pod["status"]["phase"] == "Running" for pod in release.pods().values()), 60)
release.run("helm rollback busbar 1")
release.completes(PODS[::-1])

part("the plain manifest is guarded too, also in a restart")
release = Release("plain", "kubectl apply -f deploy/kubernetes/cell.yaml")
release.run(f"kubectl apply -f {ROOT}/deploy/kubernetes/cell.yaml")
release.run("""kubectl patch statefulset busbar --patch '{"spec": {"minReadySeconds": 1}}'""")
release.fail(PODS[1])
release.run("kubectl rollout restart statefulset/busbar")
release.stalls(PODS[1], after=[PODS[1]])
release.down.clear()
release.completes([PODS[1], PODS[2], PODS[0]])
