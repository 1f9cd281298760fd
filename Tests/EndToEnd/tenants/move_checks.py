"""A move is refused for each setting that the account uses and the new cell lacks, until that cell has it."""

import json
import os
import subprocess
from pathlib import Path

import cluster
import harness
from harness import A, B, check, equal, part, until

FUNCTION, ISSUER = f"arn:aws:lambda:{harness.REGION}:{A}:function:f", "https://127.0.0.1:1"
SETTINGS = {
    "functions": [{"arn": FUNCTION, "url": "http://127.0.0.1:1"}],
    "issuers": [{"url": ISSUER, "allowedNetworks": ["127.0.0.1"]}],
    "endpoints": {"authorities": f"{cluster.CERTS}/ca.pem"},
    "networks": {"erp": {"accounts": [A], "networks": ["10.20.0.0/16"]}},
    "quotas": {"callsPerSecond": 500, "storedMegabytes": 1000, "connections": 50},
}
LACKING = {
    "endpoints": {"maximumTimeoutSeconds": 10, "maximumConcurrency": 2},
    "strictCompatibility": True,
    "quotas": {"callsPerSecond": 100, "kilobytesPerSecond": 900, "storedMegabytes": 10, "queues": 1, "connections": 10},
    "limits": {"rulesPerBus": 10, "targetsPerRule": 10},
}
GAPS = [
    f"`functions` lacks {FUNCTION}",
    f"`issuers` lacks {ISSUER}",
    "no `endpoints.authorities`",
    "`networks` does not grant 10.20.0.0/16 to the account",
    "`endpoints.maximumTimeoutSeconds` is 10, but an API destination has 30",
    "`endpoints.maximumConcurrency` is 2, but an API destination has 4",
    "it has `strictCompatibility`",
    "`quotas.callsPerSecond` is 100 instead of at least 500",
    "`quotas.kilobytesPerSecond` is 900 instead of unlimited",
    "`quotas.queues` is 1 instead of at least 2",
    "`limits.rulesPerBus` is 10 instead of at least 300",
]


def busbar(*words, status=0, env=None):
    result = subprocess.run([cluster.BUSBAR, *words], capture_output=True, text=True, timeout=60, check=False, env=env)
    equal(result.returncode, status, result)
    return result.stdout


def install(cell, account, seeds, settings):
    node = cluster.Node(cell, f"{cell}-1", [], gossip={"seeds": seeds})
    data = Path(node.directory, "data")
    data.mkdir()
    node.extra["identities"] = {"file": str(data / "identities.json"), "sealingKeyFile": str(data.parent / "sealing")}
    key = json.loads(busbar("tenant", "add", account, "--json", "--endpoint", "http://127.0.0.1", "--config", node._write_configuration()))
    node.extra |= settings
    return node, harness.patient_session(key["accessKeyId"], key["secretAccessKey"], region_name=harness.REGION)


def move(*flags, status=0):
    until("the cells know each other", lambda: west.states().get("east-1") == east.states().get("west-1") == "alive")
    return busbar("account", "move", A, "--to", "east", "--admin", west.admin_url, *flags, status=status)


west, session = install("west", A, [], SETTINGS)
# A node needs an account that stays.
for words in (["555566667777"], [A, "--quota", "connections=60"]):
    busbar("account", "put", "--config", west._write_configuration(), *words)
east, _ = install("east", B, [west.start().peer_address], LACKING)
east.start()
events, sqs, iam = (session.client(name, endpoint_url=f"http://127.0.0.1:{west.ports['api']}") for name in ("events", "sqs", "iam"))
iam.create_open_id_connect_provider(Url=ISSUER, ClientIDList=["c"])
secret = {"ApiKeyAuthParameters": {"ApiKeyName": "k", "ApiKeyValue": "v"}}
connection = events.create_connection(Name="c", AuthorizationType="API_KEY", AuthParameters=secret)["ConnectionArn"]
events.create_api_destination(Name="d", ConnectionArn=connection, InvocationEndpoint="https://unused.invalid/", HttpMethod="POST")
keys = session.get_credentials()
tenant = os.environ | {"AWS_ACCESS_KEY_ID": keys.access_key, "AWS_SECRET_ACCESS_KEY": keys.secret_key, "AWS_REGION": harness.REGION}
busbar("destination", "settings", "d", "--timeout", "30", "--concurrency", "4", "--endpoint", events.meta.endpoint_url, env=tenant)
for name in "ab":
    sqs.create_queue(QueueName=name)

part("the refusal names every gap, but no quota that has room or moves with the account")
for flags in (["--dry-run"], []):
    refused = move(*flags, status=1)
    equal([gap for gap in GAPS if gap not in refused], [], refused)
    check(not any(name in refused for name in ("storedMegabytes", "connections", "targetsPerRule")), refused)
equal(len(sqs.list_queues()["QueueUrls"]), 2, "the queues that stay")

part("a cell with the same settings takes the account")
east.stop()
east.extra = {"identities": east.extra["identities"], **SETTINGS}
east.start()
check("has moved to cell east" in move())
