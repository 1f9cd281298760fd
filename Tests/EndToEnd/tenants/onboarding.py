"""A program and commands without the node's files add, limit, suspend and remove the tenants of a single node."""

import json
import os
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import botocore.exceptions
import cluster
import defaults
import harness
from admin_client import AdminClient, addition, service
from harness import A, check, equal, part

SHOP, BILLING = "222233334444", "333344445555"
MANY = [f"{700_000_000_000 + number}" for number in range(harness.rounds(4, long=20))]
VIEWER = "v" * 32

node = cluster.Node("west", "west-1", [A])
folder = Path(node.directory)
(folder / "viewer.token").touch(0o600)
(folder / "viewer.token").write_text(VIEWER)
(folder / "identities.json").touch(0o600)
(folder / "identities.json").write_text('{"version": 1, "accounts": []}')
(folder / "identities.key").touch(0o600)
(folder / "identities.key").write_text("ab" * 32)
viewers = [{"name": "watcher", "role": "viewer", "tokenFile": str(folder / "viewer.token")}]
node.extra = {
    "identities": {"file": str(folder / "identities.json"), "sealingKeyFile": str(folder / "identities.key")},
    "admin": node.configuration["admin"] | {"users": defaults.admin_users() + viewers},
}
node.start()
admin, viewer = AdminClient(node.admin_url), AdminClient(node.admin_url, VIEWER)


def busbar(*words, status=0):
    """Runs a command that knows only the admin address and a token."""
    result = subprocess.run(
        [cluster.BUSBAR, *words], capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=120, check=False,
        env=os.environ | {"BUSBAR_ADMIN": node.admin_url},
    )
    equal(result.returncode, status, f"{words}: {result.stdout} {result.stderr}")
    return result.stdout, result.stderr


def refusal(call):
    try:
        call()
    except botocore.exceptions.ClientError as failure:
        return failure.response["Error"]["Code"]
    return None


part("a tenant works as soon as it is added, within its quota")
request = addition(SHOP, name="shop", organization="o-a1b2c3", organizationPaths=["o-a1b2c3/r-1/"], quotas={"queues": 1})
shop = admin.call("/tenants", request)
sqs = service("sqs", shop, config=harness._once)
sqs.create_queue(QueueName="one")
equal(refusal(lambda: sqs.create_queue(QueueName="two")), "OverLimit")
change = {"account": SHOP, "quotas": {"queues": 2}}
equal([admin.call("/tenants/quotas", change)["changed"] for _ in range(2)], [True, False])
sqs.create_queue(QueueName="two")

part("bad requests change nothing")
for path, body, status, reason in [
    ("/tenants", request | {"clientToken": "x" * 16}, 409, "exists already"),
    ("/tenants", request | {"clientToken": "short"}, 400, "16 to 128"),
    ("/tenants", addition(BILLING, name="shop"), 409, "has the name shop"),
    ("/tenants", addition("12"), 400, "twelve digits"),
    ("/tenants", addition(A), 409, "declares account"),
    ("/tenants/quotas", {"account": BILLING, "quotas": {}}, 404, "no tenant"),
    ("/tenants/quotas", {"account": SHOP}, 400, "'quotas' is missing"),
    ("/tenants/quotas", {"account": SHOP, "quota": {}}, 400, "'quota' is unknown"),
    ("/tenants", {"account": BILLING}, 400, "'clientToken' is missing"),
    ("/tenants", addition(BILLING, name=1), 400, "'name' has the wrong type"),
    ("/tenants/suspend", {"account": SHOP, "reason": "a\nb"}, 400, "one line"),
    ("/tenants/resume", {"account": BILLING}, 404, "no tenant"),
    ("/keys", {"principal": BILLING, "clientToken": "x" * 16}, 404, "no tenant"),
    ("/keys", {"principal": f"arn:aws:iam::{SHOP}:user/nobody", "clientToken": "x" * 16}, 409, "no such user"),
    ("/iam/keys", {"id": "AKIANONE", "action": "delete"}, 404, "no access key"),
    ("/principals/put", {"arn": f"arn:aws:iam::{SHOP}:user/ann", "policies": ["{}"]}, 409, "is not valid"),
    ("/tenants/put", {"account": SHOP, "organization": "o-a1b2c3", "noOrganization": True}, 400, "both set and removed"),
]:
    check(reason in admin.call(path, body, status)["error"], path, admin.exchanges[-1])
equal(admin.call("/tenants/remove", {"account": BILLING}), {"changed": False})
viewer.call("/tenants", request, 403)
equal([tenant["account"] for tenant in viewer.call("/tenants")["tenants"]], [A, SHOP])

part("a suspension shows in the list")
overdue = {"account": SHOP, "reason": "overdue"}
equal([admin.call("/tenants/suspend", overdue)["changed"] for _ in range(2)], [True, False])
check("AccessDenied" in refusal(sqs.list_queues))
equal(viewer.call(f"/tenants/{SHOP}")["suspension"]["reason"], "overdue")
listed = busbar("tenant", "list")[0]
check("suspended: overdue" in listed and listed == busbar("tenant", "list", "--config", node._write_configuration())[0], listed)
equal([admin.call("/tenants/resume", {"account": SHOP})["changed"] for _ in range(2)], [True, False])

part("concurrent requests, their repetitions, and a command lose nothing")
with ThreadPoolExecutor(41) as pool:
    edit = pool.submit(busbar, "key", "create", "--principal", SHOP)
    answers = list(pool.map(lambda account: admin.attempt("/tenants", addition(account)), MANY * 2))
    edit.result()
equal({status for status, _ in answers}, {200}, answers)
equal(len({(one["tenant"]["account"], one["accessKeyId"], one["secretAccessKey"]) for _, one in answers}), len(MANY))
equal(sum(one["changed"] for _, one in answers), len(MANY))

part("after a crash, a repetition returns the same key and keeps later changes")
node.kill()
for words in (["tenant", "quotas", MANY[0], "queues=9"], ["key", "deactivate", f"AKIATEST{A}"]):
    check("does not respond" in busbar(*words, "--config", node._write_configuration())[1])
node.start()
equal(admin.call(f"/tenants/{MANY[0]}")["quotas"], {"queues": 9})
equal(refusal(node.client("sqs", A).list_queues), "UnrecognizedClientException")
busbar("key", "activate", f"AKIATEST{A}")
again = admin.call("/tenants", request)
equal((again["changed"], again["secretAccessKey"]), (False, shop["secretAccessKey"]))
equal((again["tenant"]["quotas"], again["tenant"]["keys"], len(admin.call("/tenants")["tenants"])), ({"queues": 2}, 2, len(MANY) + 2))

part("one command lists the keys of the configuration, of the operator and of IAM, and one revokes each")
ann, own = f"arn:aws:iam::{A}:user/ann", f"AKIATEST{A}"
iam = node.client("iam", A)
iam.create_user(UserName="ann")
made = iam.create_access_key(UserName="ann")["AccessKey"]
keys = [{"accessKeyId": made["AccessKeyId"], "secretAccessKey": made["SecretAccessKey"]}]
keys += [json.loads(busbar("key", "create", "--principal", owner, "--json")[0]) for owner in (ann, A)]
keys.append({"accessKeyId": own, "secretAccessKey": f"a-secret-of-forty-characters-{A}"})
origins = {one["id"]: one["origin"] for one in json.loads(busbar("key", "list", A, "--json")[0])["keys"]}
equal([origins[key["accessKeyId"]] for key in keys], ["iam", "iam", "operator", "configuration"])
check(f"{ann}: 0 policies, 2 keys, iam" in busbar("principal", "list")[0])
check("through IAM" in busbar("principal", "remove", ann, status=1)[1])
for key in keys:
    sts = service("sts", shop | key, config=harness._once)
    for verb, code in (("deactivate", "InvalidClientTokenId"), ("activate", None), ("delete", "InvalidClientTokenId")):
        busbar("key", verb, key["accessKeyId"])
        equal(refusal(sts.get_caller_identity), code, f"{verb} {key['accessKeyId']}")
admin.call("/config/reload", {})
equal(busbar("key", "list", A)[0], "")
check(own in busbar("config", "history", own)[0])

part("the commands")
words = ["tenant", "add", f"{BILLING}=billing", SHOP, "--quota", "queues=4", "--client-token", "t" * 20, "--json"]
printed, remark = busbar(*words, status=1)
billing = json.loads(printed)
check(f"Account {SHOP} exists already" in remark and busbar(*words, status=1)[0] == printed, remark)
equal(service("sts", billing).get_caller_identity()["Account"], BILLING)
equal(json.loads(busbar("tenant", "quotas", BILLING, "queues=", "connections=7", "--json")[0]), {"connections": 7})
check("Nothing was changed" in busbar("tenant", "remove", BILLING, status=1)[1])
busbar("tenant", "remove", BILLING, "--yes")
check("is deleted" in busbar("tenant", "remove", SHOP, "--yes", "--purge")[1])
equal(refusal(sqs.list_queues), "UnrecognizedClientException")
equal([admin.call("/tenants/remove", {"account": account})["changed"] for account in (BILLING, MANY[0])], [False, True])

part("no log and no viewer has a secret")
audit = (folder / "data/audit/audit.jsonl").read_text()
recorded = {record["eventName"] for record in map(json.loads, audit.splitlines())}
check({"POST /tenants", *(f"POST /tenants/{verb}" for verb in ("quotas", "suspend", "resume", "remove"))} <= recorded, recorded)
texts = audit + json.dumps([one["response"] for one in viewer.exchanges]) + "".join(log.read_text() for log in folder.glob("log-*"))
for secret in (shop["secretAccessKey"], billing["secretAccessKey"], request["clientToken"], "t" * 20):
    check(secret not in texts, secret)

part("the OpenAPI document is valid, and describes the responses")
equal(json.loads(busbar("openapi")[0]), viewer.call("/openapi.json"))
admin.call("/policy/explain", {"principal": A, "action": "sqs:ListQueues", "resource": "*"})
admin.call("/config/reload", {})
admin.call("/drain", {"drain": False})
validated = admin.check_document(sys.argv[1], {"account": MANY[1], "id": A, "name": "quotas"})
check({"/doctor", "/map", "/store", "/encryption", f"/iam/{MANY[1]}", f"/purges/{MANY[1]}"} <= validated, validated)

part("a full disk takes revocations, suspensions and purges")
node.kill()
node.extra["store"] = node.configuration["store"] | {"minimumFreeMegabytes": min(shutil.disk_usage(folder).total >> 20, 1 << 20)}
node.start()
equal(harness.page("/readyz", node.admin_url)[0], 503)
victims = {one["tenant"]["account"]: one for _, one in answers}
for verb, account in zip(("deactivate", "delete"), MANY[1:], strict=False):
    busbar("key", verb, victims[account]["accessKeyId"])
    equal(refusal(service("sqs", victims[account], config=harness._once).list_queues), "UnrecognizedClientException")
busbar("tenant", "suspend", MANY[3], "--reason", "overdue")
check("is deleted" in busbar("tenant", "remove", MANY[3], "--yes", "--purge")[1])
