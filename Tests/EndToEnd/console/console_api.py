"""The console's files, its sessions and the operations behind it, without a browser."""

import by_hand  # noqa: F401

# isort: split
import json
import os
import subprocess
from pathlib import Path

import cluster
from console_scene import ROOT, TOKEN, Tenant, fetch, policy, start_node
from harness import REGION, A, B, bus_arn, check, equal, part, queue_arn, until

node = start_node()
a, b = Tenant(node, A), Tenant(node, B)


def subject(operation, **fields):
    """The one of these fields that the operation takes."""
    name = {"ExplainEvent": "id", "SampleArchive": "archive"}.get(operation, "queue")
    return {name: fields[name]}


part("every file is embedded, and has a strict policy")
web = ROOT / "Sources/Node/WebConsole/web"
for file in (path for path in web.rglob("*") if path.suffix in (".js", ".css", ".html", ".svg")):
    url = f"{a.origin}/console/{file.relative_to(web)}"
    status, headers, text = fetch(url)
    check(status == 200 and text == file.read_text(), file, "is missing in files.c, or the program is out of date")
    rules = headers["content-security-policy"]
    check("unsafe" not in rules and all(f"{name} 'none'" in rules for name in ("default-src", "frame-ancestors", "trusted-types")))
    equal((headers["x-content-type-options"], headers["set-cookie"]), ("nosniff", None))
    equal(fetch(url, headers={"If-None-Match": headers["etag"]})[0], 304)
for path in ("../files.c", "types.d.ts", "admin/accounts"):
    equal(fetch(f"{a.origin}/console/{path}")[0], 404, path)
preflight = {"Origin": "https://other.example", "Access-Control-Request-Method": "POST"}
equal(fetch(a.origin, headers=preflight, method="OPTIONS")[1]["access-control-allow-origin"], None)

part("an operator's session is a viewer's, and ends with its token")
console, bearer, foreign = f"{node.admin_url}/console", {"Authorization": f"Bearer {TOKEN}"}, {"Origin": "https://other.example"}
equal(fetch(f"{console}/session", b"")[0], 401)
equal(fetch(f"{console}/session", b"", bearer | foreign)[0], 403)
check(all(fetch(f"{a.origin}/console/{path}", b"{}", bearer)[0] >= 400 for path in ("session", "link")))
first, second = ({"X-Busbar-Session": json.loads(fetch(f"{console}/session", b"", bearer)[2])["id"]} for _ in range(2))
check(json.loads(fetch(f"{console}/admin/certificates", headers=first)[2])["certificates"])
equal(fetch(f"{console}/admin/quotas", headers=first | foreign)[0], 403)
equal(fetch(f"{console}/admin/drain", b"{}", first)[0], 403)
fetch(f"{console}/session", headers=first, method="DELETE")
equal([fetch(f"{console}/admin/quotas", headers=one)[0] for one in ({}, first, second)], [401, 401, 200])
Path(node.directory, "admin.token").write_text("8" * 40)
equal(fetch(f"{console}/admin/quotas", headers=second)[0], 401)

part("a tenant sees nothing of another")
grant = {"Sid": "privateB", "Effect": "Allow", "Principal": {"AWS": A}, "Action": "events:PutEvents", "Resource": bus_arn(B, "default")}
b("events:PutPermission", Policy=policy(grant))
b.rule("privateB", {"source": ["shared"]}, b.queue("privateB"))
a.rule("privateA", {"source": ["shared"]}, bus_arn(B, "default"))
own, forwarded, direct = b.put("shared"), a.put("shared"), a.put("shared", bus=bus_arn(B, "default"))
b.await_depth("privateB", 3)
until("the history has the events", lambda: b("ExplainEvent", id=direct)["cause"]["kind"] == "inQueue")
equal([len(a("ExplainEvent", id=id)["buses"]) for id in (own, forwarded, direct)], [0, 1, 0])
for tenant, hidden in ((a, "privateB"), (b, "privateA")):
    seen = [tenant("ExplainEvent", id=id) for id in (own, forwarded, direct)]
    seen += [tenant(name) for name in ("GetMap", "ListQueueSizes", "ListDeadLetterQueues")]
    check(hidden not in json.dumps(seen), seen)
equal(a("GetLinkPolicy", rule="privateA", target="1")["verdict"], "unknown")
for operation in ("PeekMessages", "PeekDeadLetters", "GetDeadLetterCauses", "TestRedrive", "RedriveDeadLetters", "PurgeDeadLetters"):
    equal(*(a(operation, "your account", queue=queue_arn(B, name)) for name in ("privateB", "absent")))

part("until its owner allows it")
b("events:PutPermission", Policy=policy(grant | {"Action": ["events:PutEvents", "events:DescribeRule", "events:DescribeEventBus"]}))
equal([len(a("ExplainEvent", id=id)["buses"]) for id in (own, forwarded, direct)], [0, 2, 1])
link = a("GetLinkPolicy", rule="privateA", target="1")
equal((link["verdict"], link["statement"]["Sid"]), ("allowed", "privateB"))

part("the owner of a queue neither reads nor redrives the events behind another account's letters")
shared = b.queue("shared", Policy=policy({"Effect": "Allow", "Principal": "*", "Action": "sqs:SendMessage", "Resource": "*"}))
a.rule("masked", {"source": ["masked"]}, queue_arn(A, "absent"), dead=shared, Input="{}")
a.put("masked", card="card-number")
b.await_depth("shared", 1)
check("card-number" not in json.dumps([b("PeekDeadLetters", queue="shared"), b("PeekMessages", queue="shared")]))
equal(b("RedriveDeadLetters", queue="shared")["done"], 0)

part("a read-only user changes nothing, and sees no payloads")
a("events:CreateArchive", ArchiveName="all", EventSourceArn=bus_arn(A, "default"))
a.rule("invoices", {"source": ["billing"]}, queue_arn(A, "invoices"), dead=a.queue("dead"))
failed = a.put("billing")
a.await_depth("dead", 1)
reader = a.reader()
equal({rule["name"] for rule in reader("GetMap", limit=2)["rules"]}, {"invoices", "masked"}, "failing rules come first")
equal(reader("TestRedrive", queue="dead")["groups"][0]["reason"], "NO_RESOURCE")
for operation in ("RedriveDeadLetters", "PurgeDeadLetters", "PeekDeadLetters", "PeekMessages", "ExplainEvent", "SampleArchive"):
    reader(operation, "AccessDenied", **subject(operation, queue="dead", id=failed, archive="all"))
equal(a.depth("dead"), 1)

part("a misspelled filter removes nothing")
for operation in ("PurgeDeadLetters", "RedriveDeadLetters"):
    a(operation, "Unknown field 'Rule'", queue="dead", Rule="other")
a("ListDeadLetterQueues", "takes no fields", queue="dead")
equal(a.depth("dead"), 1)

part("a Deny on a bus, on targets or on fields holds")
everything = {"Effect": "Allow", "Action": "*", "Resource": "*"}
barred = a.user("barred", policy(everything, {"Effect": "Deny", "Action": "*", "Resource": bus_arn(A, "default")}))
check("invoices" not in json.dumps([barred("GetMap"), barred("ExplainEvent", id=failed)]))
targetless = a.user("targetless", policy(everything, {"Effect": "Deny", "Action": "events:ListTargetsByRule", "Resource": "*"}))
targetless("ExplainEvent", "events:ListTargetsByRule", id=failed)
hiding = {"Effect": "Deny", "Action": "busbar:TailEvents", "Resource": "*", "Condition": {"StringLike": {"busbar:Member": "detail.card"}}}
filtered = a.user("filtered", policy(everything, hiding))
for operation in ("ExplainEvent", "SampleArchive", "PeekDeadLetters"):
    filtered(operation, "busbar:Member", **subject(operation, queue="dead", id=failed, archive="all"))

part("drafts, samples and times")
[event] = until("the archive has the event", lambda: a("SampleArchive", archive="all")["events"])
results = a("TestPattern", pattern='{"source":["shop"]}', events=[event, '{"source":"shop"}', "{"])["results"]
equal([(one["matches"], one.get("path")) for one in results], [(False, "source"), (True, None), (False, None)])
check(a("TestPattern", pattern="{")["problem"] and a("TestTransformer", rule="r", target={"InputPath": "x"}, event=event)["problem"])
equal(a("TestTransformer", rule="r", target={"InputPath": "$.source"}, event=event), {"payload": '"billing"'})
a("PeekMessages", "earlier response", queue="dead", after="x")
a("PeekMessages", queue="dead", after=f"{2**64 - 1}.{2**64 - 1}")
a.schedule("hourly", "rate(1 hour)", a.queue("ticks"))
times = a("GetScheduleTimes", schedule="hourly")["times"]
equal(times[4] - times[1], 3 * 3_600_000)


def command(*words):
    keys = {"AWS_ACCESS_KEY_ID": a.key[0], "AWS_SECRET_ACCESS_KEY": a.key[1]}
    return subprocess.check_output([cluster.BUSBAR, *words, "--endpoint", a.origin, "--region", REGION], env=os.environ | keys, text=True)


part("the commands work with an access key")
check("rule invoices" in command("map") and "does not exist" in command("explain", failed) and "NO_RESOURCE" in command("dlq", "list"))
check("no such letters" in command("dlq", "peek", "dead", "--older-than", "1h"))
a.queue("invoices")
check("1 letter sent" in command("dlq", "redrive", "dead"))
a.await_depth("invoices", 1)
equal([a("PeekMessages", queue="invoices")["messages"][0]["isReceived"] for _ in range(2)], [False, False])

part("payloads under a key need kms:Decrypt, and a disabled key is named")
kms = a.client("kms")
key = kms.create_key()["KeyMetadata"]["Arn"]
a.rule("sealed", {"source": ["sealed"]}, a.queue("sealed", KmsMasterKeyId=key))
a("events:CreateArchive", ArchiveName="sealed", EventSourceArn=bus_arn(A, "default"), KmsKeyIdentifier=key)
a.put("sealed", card="card-number")
a.await_depth("sealed", 1)
check("card-number" in a("PeekMessages", queue="sealed")["messages"][0]["body"])
keyless = a.user("keyless", policy(everything, {"Effect": "Deny", "Action": "kms:Decrypt", "Resource": "*"}))
views = ("PeekMessages", "PeekDeadLetters", "RedriveDeadLetters", "SampleArchive")
for operation in views:
    keyless(operation, "kms:Decrypt", **subject(operation, queue="sealed", archive="sealed"))
kms.disable_key(KeyId=key)
for operation in views:
    a(operation, f"{key} is disabled", **subject(operation, queue="sealed", archive="sealed"))
check("card-number" not in str(a("GetDeadLetterCauses", queue="sealed")))
check({"resource": queue_arn(A, "sealed"), "key": key, "reason": "is disabled"} in reader("GetMap")["paused"])
outsider = a.user("outsider", policy({"Effect": "Allow", "Action": "busbar:GetMap", "Resource": "*"}))
equal([one("GetMap")["paused"] for one in (b, outsider)], [[], []])
kms.enable_key(KeyId=key)
equal(a("GetMap")["paused"], [])

part("the console is off by default")
node.stop()
del node.extra["console"]
node.start()
check(all(fetch(f"{origin}/console/")[0] >= 400 for origin in (a.origin, node.admin_url)))
node.stop()
