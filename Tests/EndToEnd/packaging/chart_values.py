"""What the Helm chart renders, without a cluster. `chart_values.py HELM` needs the path of Helm."""

import json
import os
import pathlib
import subprocess
import sys

import yaml
from harness import check, equal, part

ROOT = pathlib.Path(__file__).resolve().parents[3]
CHART = ROOT / "deploy/chart"
ISSUER = {"issuerRef": {"name": "nodes"}}


def helm(example, values, *options):
    command = [sys.argv[1], "template", "busbar", CHART, "--values", CHART / f"examples/{example}.yaml", "--values", "-", *options]
    return subprocess.run(command, input=json.dumps(values), capture_output=True, text=True, check=False)


def render(example, *options, **values):
    done = helm(example, values, *options)
    check(done.returncode == 0, done.stderr)
    return {(item["kind"], item["metadata"]["name"]): item for item in yaml.safe_load_all(done.stdout)}


def pod(objects):
    return objects["StatefulSet", "busbar"]["spec"]["template"]


def mounted(objects):
    return pod(objects)["spec"]["volumes"][0]["projected"]["sources"][0]["configMap"]["name"]


part("the plain manifests and the versions are current")
subprocess.run([ROOT / "deploy/manifests", "--check"], check=True)
version = subprocess.check_output([os.environ["BUSBAR_BINARY"], "--version"], text=True).strip()
described = yaml.safe_load((CHART / "Chart.yaml").read_text())
equal((described["version"], described["appVersion"]), (version, version), "deploy/chart/Chart.yaml")

part("two renders are equal, and have no secret")
everything = {
    "members": 5, "certManager": {"api": ISSUER, "peers": ISSUER | {"accounts": ["*"]}}, "prometheus": {"podMonitor": True, "rules": True},
    "cellConfig": {"b": {"log": {"level": "debug"}}, "c": {"stopTimeoutSeconds": 100}},
}
equal(helm("cluster", everything).stdout, helm("cluster", everything).stdout)
objects = render("cluster", **everything)
kinds = [kind for kind, _ in objects]
equal((kinds.count("Secret"), kinds.count("Certificate")), (0, 16))
equal(objects["PrometheusRule", "busbar"]["spec"], yaml.safe_load((ROOT / "deploy/monitoring/alerts.yaml").read_text()))
equal([item["port"] for item in objects["PodMonitor", "busbar"]["spec"]["podMetricsEndpoints"]], [f"monitoring-{cell}" for cell in "abc"])
equal(pod(objects)["spec"]["terminationGracePeriodSeconds"], 220)
files = objects["ConfigMap", "busbar"]["data"]
equal([yaml.safe_load(files[f"busbar-4-{cell}.yaml"])["log"].get("level") for cell in "abc"], [None, "debug", None])

part("only the gateway can take its pod out of the service after the start, and it knows the other cells")
variables = {item["name"]: item.get("value") for item in pod(objects)["spec"]["containers"][0]["env"]}
equal(variables["BUSBAR_POD_PORTS"], "9102 9103")
equal(variables["BUSBAR_POD_HOSTS"].split(), [f"busbar-{number}.busbar-nodes" for number in range(5)])
for container in pod(objects)["spec"]["containers"][1:]:
    check({"name": "BUSBAR_SUPERVISE", "value": "1"} in container["env"])
    equal([key for key in container if key.endswith("Probe")], ["startupProbe"])

part("settings reach the nodes unchanged, and restart them")
own = {"encryption": {"rootKey": {"vault": {"key": "k"}}}, "console": {}, "audit": {"enabled": False}, "uplink": {"queueEvents": 50000000}}
changed = render("edge", config=own)
text = changed["ConfigMap", "busbar"]["data"]["main.yaml"]
for key in ("encryption", "console", "audit"):
    equal(yaml.safe_load(text)[key], own[key])
check("queueEvents: 50000000\n" in text, text)
check(mounted(changed) != mounted(render("edge")))
equal(changed["ConfigMap", mounted(changed)]["data"]["main.yaml"], text)
equal(mounted(render("edge", restartOnConfigChange=False)), "busbar")
check(pod(changed)["spec"]["automountServiceAccountToken"])

part("every node has a memory limit, which is never below what it was promised")
for values, limits in [
    ({}, ["2Gi"] * 3),
    ({"resources": {"limits": {"memory": "768Mi"}}}, ["768Mi"] * 3),
    ({"resources": {"requests": {"memory": "4.5Gi"}, "limits": {"cpu": 2}}}, ["4608Mi"] * 3),
    ({"resources": {"requests": {"memory": "3G"}}}, ["2862Mi"] * 3),
    ({"resources": {"requests": {"memory": 8 << 30}}}, ["8Gi"] * 3),
    ({"config": {"memoryMegabytes": 3000}, "cellConfig": {"b": {"memoryMegabytes": 4096}}}, ["3000Mi", "4Gi", "3000Mi"]),
]:
    equal([container["resources"]["limits"]["memory"] for container in pod(render("cluster", **values))["spec"]["containers"]], limits)

part("a member serves until load balancers have taken it out")
spec = pod(render("cluster", stopDelaySeconds=100))["spec"]
equal([container["lifecycle"] for container in spec["containers"]], [{"preStop": {"sleep": {"seconds": 100}}}] * 3)
check(spec["terminationGracePeriodSeconds"] > 100 + 2 * 10 + 11)
for objects in (render("cell", stopDelaySeconds=0), render("cell", "--kube-version", "1.29.0"), render("node")):
    check("lifecycle" not in pod(objects)["spec"]["containers"][0])

part("the addresses and the user are the operator's choice")
objects = render("cluster", ipFamily="DualStack", user=1000650000)
settings = yaml.safe_load(objects["ConfigMap", "busbar"]["data"]["busbar-0-a.yaml"])
equal([section["host"] for section in (settings["listeners"][0], settings["monitoring"], settings["peers"])], ["::"] * 3)
equal(objects["Service", "busbar"]["spec"]["ipFamilyPolicy"], "PreferDualStack")
equal(pod(objects)["spec"]["securityContext"]["fsGroup"], 1000650000)
objects = render("cell", user="platform")
for workload in (objects["StatefulSet", "busbar"], objects["Deployment", "busbar-updater"]):
    check(not {"runAsUser", "runAsGroup", "fsGroup"} & workload["spec"]["template"]["spec"]["securityContext"].keys())

part("only the listener for clients trusts proxies")
proxies = {"addresses": ["10.0.0.0/28"], "use": ["proxy-protocol"]}
files = render("cluster", trustedProxies=proxies)["ConfigMap", "busbar"]["data"]
equal([yaml.safe_load(files[f"busbar-0-{cell}.yaml"])["listeners"][0].get("trustedProxies") for cell in "ab"], [proxies, None])

part("only the updater replaces pods, unless it is turned off")
equal(objects["StatefulSet", "busbar"]["spec"]["updateStrategy"]["rollingUpdate"], {"partition": 3})
check({"podSelector": {"matchLabels": {"app": "busbar-updater"}}} in objects["NetworkPolicy", "busbar"]["spec"]["ingress"][-1]["from"])
objects = render("cell", updater={"enabled": False})
check("updateStrategy" not in objects["StatefulSet", "busbar"]["spec"] and ("Role", "busbar-updater") not in objects)

part("bad values are refused")
for example, values, message in [
    ("cell", {"replicas": 3}, "replicas"),
    ("cell", {"user": 0}, "user"),
    ("cell", {"trustedProxies": {"addresses": ["10.0.0.1"]}}, "trustedProxies"),
    ("cell", {"members": 2}, "members"),
    ("cell", {"mode": "node"}, "needs an account"),
    ("cell", {"config": {"peers": {"port": 1}}}, "config.peers.port: the chart sets"),
    ("cell", {"cellConfig": {"a": {}}}, "needs mode cluster"),
    ("cell", {"certManager": {"peers": ISSUER}}, "needs both issuerRef and accounts"),
    ("cluster", {"cells": ["a", "longer"]}, "cells"),
    ("cluster", {"cellConfig": {"b": {"data": "/tmp"}}}, "config.data: the chart sets"),
    ("node", {"config": {"accounts": [{"id": 111122223333}]}}, "string"),
    ("node", {"mode": "edge"}, "config.uplink.seeds"),
    ("edge", {"certManager": {"peers": ISSUER | {"accounts": ["*"]}}}, "wildcard"),
]:
    refused = helm(example, values)
    check(refused.returncode != 0 and message in refused.stderr, values, refused.stderr)
