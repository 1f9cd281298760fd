"""IAM at one node that has no sealing key."""

import by_hand  # noqa: F401

# isort: split
import json
import pathlib
from concurrent.futures import ThreadPoolExecutor

import cluster
import session_tools as tools
from harness import (
    A,
    B,
    check,
    entry,
    equal,
    fails,
    make_queue,
    part,
    put,
    queue_arn,
    receive,
    until,
)
from session_tools import allow, make_user, policy

cluster._certificates("make-cluster-certs", "home/home-1=*")
node = cluster.Node("home", "home-1", [A, B], extra={"audit": {"events": False}, "regions": ["us-east-1"]}).start()
url = f"http://127.0.0.1:{node.ports['api']}"
iam, events, sqs, scheduler = (node.client(service, A) for service in ("iam", "events", "sqs", "scheduler"))
TRUST = policy({"Action": "sts:AssumeRole", "Principal": {"Service": "events.amazonaws.com"}})
ADMIN = "arn:aws:iam::aws:policy/AdministratorAccess"


def arn(resource):
    return f"arn:aws:iam::{A}:{resource}"


def client(service, key):
    return tools.client(service, url, key)


def create_role(name, by=iam, trust=TRUST, **options):
    return by.create_role(RoleName=name, AssumeRolePolicyDocument=trust, **options)["Role"]


def target(role, by=events):
    letters = {"Arn": queue_arn(A, "dead")}
    by.put_targets(Rule="r", Targets=[{"Id": "t", "Arn": queue_arn(A, "q"), "RoleArn": arn(f"role/{role}"), "DeadLetterConfig": letters}])


def arrives_at(destination):
    sent = put(events, entry(0))[0]
    equal(json.loads(receive(sqs, destination)["Body"])["id"], sent)


def unknown(key):
    fails("InvalidClientTokenId", "", client("sts", key).get_caller_identity)


def reload(accounts):
    node.extra["accounts"] = accounts
    node._write_configuration()
    text = node.ask_to_reload()[1]
    check("refused" not in text, text)


part("the first role keeps the placeholders that are in use")
queue, dead = make_queue(sqs, A, "q", policy=False), make_queue(sqs, A, "dead")
events.put_rule(Name="r", EventPattern='{"source":["shop"]}')
target("old")
scheduler.create_schedule(
    Name="s", ScheduleExpression="at(2999-01-01T00:00:00)", FlexibleTimeWindow={"Mode": "OFF"},
    Target={"Arn": queue_arn(A, "q"), "RoleArn": arn("role/later")},
)
almighty = make_user(iam, "almighty", "*")
fails("AccessDeniedException", "placeholder", lambda: target("any", client("events", almighty)))
with ThreadPoolExecutor() as pool:
    list(pool.map(create_role, ["first", "second", "third"]))
equal(node.get(f"/iam/{A}")["placeholderRoles"], [arn("role/later"), arn("role/old")])
arrives_at(queue)
fails("ValidationException", "no such role", lambda: target("new"))
create_role("old")
arrives_at(queue)

part("a change applies to the next delivery")
for action, destination in (("sns:*", dead), ("sqs:*", queue)):
    iam.put_role_policy(RoleName="old", PolicyName="all", PolicyDocument=allow(action))
    arrives_at(destination)
fails("DeleteConflict", "delete policies", iam.delete_role, RoleName="old")
tools.delete_role(iam, "old")
for name in ("first", "second", "third"):
    iam.delete_role(RoleName=name)
arrives_at(dead)

part("groups and policy versions apply to the next request")
key = make_user(iam, "ann")
ann = client("events", key)
check("LastUsedDate" not in iam.get_access_key_last_used(AccessKeyId=key["AccessKeyId"])["AccessKeyLastUsed"])
fails("AccessDeniedException", "", ann.list_rules)
document = allow("events:*", Condition={"StringNotEquals": {"k": "a+b %41 é&<"}})
managed = iam.create_policy(PolicyName="p", PolicyDocument=document)["Policy"]["Arn"]
equal(iam.get_policy_version(PolicyArn=managed, VersionId="v1")["PolicyVersion"]["Document"], json.loads(document))
iam.create_group(GroupName="g")
iam.attach_group_policy(GroupName="g", PolicyArn=managed)
iam.add_user_to_group(GroupName="G", UserName="ANN")
ann.list_rules()
for _ in range(4):
    iam.create_policy_version(PolicyArn=managed, PolicyDocument=allow(Effect="Deny"), SetAsDefault=True)
fails("AccessDeniedException", "explicit deny", ann.list_rules)
fails("LimitExceeded", "5 versions", iam.create_policy_version, PolicyArn=managed, PolicyDocument=document)
fails("DeleteConflict", "default", iam.delete_policy_version, PolicyArn=managed, VersionId="v5")
iam.set_default_policy_version(PolicyArn=managed, VersionId="v1")
iam.delete_policy_version(PolicyArn=managed, VersionId="v5")
equal(iam.create_policy_version(PolicyArn=managed, PolicyDocument=document)["PolicyVersion"]["VersionId"], "v6")
iam.update_user(UserName="ann", NewUserName="anna", NewPath="/shop/")
equal(client("sts", key).get_caller_identity()["Arn"], arn("user/shop/anna"))
equal([user["UserName"] for user in iam.get_group(GroupName="g")["Users"]], ["anna"])

part("simulation")
for source in ("user/shop/anna", "group/g"):
    pages = iam.get_paginator("simulate_principal_policy").paginate(
        PolicySourceArn=arn(source), ActionNames=["events:PutRule", "sqs:SendMessage", "events:PutEvents"],
        PolicyInputList=[allow("events:PutEvents", Effect="Deny")], PaginationConfig={"PageSize": 2},
    )
    equal(list(pages.search("EvaluationResults[].EvalDecision")), ["allowed", "implicitDeny", "explicitDeny"])

part("bad input")
fails("EntityAlreadyExists", "", iam.create_user, UserName="ANNA")
fails("ValidationError", "userName", iam.create_user, UserName="a/b")
fails("DeleteConflict", "attached", iam.delete_policy, PolicyArn=managed)
fails("AccessDenied", "managed by AWS", iam.delete_policy, PolicyArn=ADMIN)
fails("LimitExceeded", "2048", iam.put_user_policy, UserName="anna", PolicyName="p", PolicyDocument=allow(Sid="s" * 2_048))
fails("InvalidInput", "https", iam.create_open_id_connect_provider, Url="http://ci.example.com")
fails("NoSuchEntity", "", node.client("iam", B).get_policy, PolicyArn=managed)
github = {"Federated": arn("oidc-provider/token.actions.githubusercontent.com")}
for text in ["{", allow(), *(policy({"Action": "sts:*", "Principal": each}) for each in ("*", {"AWS": arn("user/nobody")}, github))]:
    fails("MalformedPolicyDocument", "", create_role, name="bad", trust=text)

part("a delegated administrator stays within the boundary")
boundary = iam.create_policy(PolicyName="boundary", PolicyDocument=allow("events:*"))["Policy"]["Arn"]
deputy_key = make_user(iam, "deputy", "events:*")
iam.put_user_policy(UserName="deputy", PolicyName="delegation", PolicyDocument=tools.recipe("iam.md", "json", folder="reference"))
deputy = client("iam", deputy_key)
create_role("app-free")
for options in ({}, {"PermissionsBoundary": ADMIN}):
    fails("AccessDenied", "", create_role, name="app", by=deputy, Path="/apps/", **options)
create_role("app", deputy, Path="/apps/", PermissionsBoundary=boundary)
deputy.attach_role_policy(RoleName="app", PolicyArn=ADMIN)
fails("AccessDenied", "", deputy.attach_role_policy, RoleName="app-free", PolicyArn=ADMIN)
fails("AccessDenied", "", deputy.put_role_permissions_boundary, RoleName="app", PermissionsBoundary=ADMIN)
fails("AccessDenied", "", deputy.delete_role_permissions_boundary, RoleName="app")
fails("AccessDenied", "", deputy.create_policy_version, PolicyArn=boundary, PolicyDocument=allow(), SetAsDefault=True)
fails("AccessDeniedException", "iam:PassRole", lambda: target("app-free", client("events", deputy_key)))
target("apps/app", client("events", deputy_key))
arrives_at(dead)

part("a recreated user inherits nothing")
former = make_user(iam, "bob")
former_id, role = iam.get_user(UserName="bob")["User"]["UserId"], tools.make_role(iam, "bobs", arn("user/bob"))
tools.assume(client("sts", former), role)
iam.delete_access_key(UserName="bob", AccessKeyId=former["AccessKeyId"])
iam.delete_user(UserName="bob")
fails("AccessDenied", "", lambda: tools.assume(client("sts", make_user(iam, "bob", "*")), role))
unknown(former)
equal(iam.get_role(RoleName="bobs")["Role"]["AssumeRolePolicyDocument"]["Statement"][0]["Principal"], {"AWS": former_id})

part("resource policies follow a renamed user, and grant nothing to a namesake")
their_events, their_sqs, their_functions = (node.client(service, B) for service in ("events", "sqs", "lambda"))
bus, grant = f"arn:aws:events:us-east-1:{B}:event-bus/default", {"Sid": "s", "Principal": {"AWS": arn("user/cy")}}
their_events.put_permission(Policy=allow("events:PutEvents", Resource=bus, **grant))
shared = make_queue(their_sqs, B, "shared", policy=False, Policy=allow("sqs:*", **grant))
their_functions.add_permission(FunctionName="f", StatementId="s", Action="lambda:*", Principal=arn("user/cy"))


def shared_calls(holder):
    return [
        ("AccessDeniedException", lambda: put(client("events", holder), entry(1, bus))),
        ("AccessDenied", lambda: client("sqs", holder).send_message(QueueUrl=shared, MessageBody="m")),
        ("AccessDeniedException", lambda: client("lambda", holder).invoke(FunctionName=f"{B}:function:f", InvocationType="DryRun")),
    ]


renamed = make_user(iam, "cy", "*")
iam.update_user(UserName="cy", NewUserName="di")
fails("DeleteConflict", "", iam.delete_user, UserName="di")
for _, call in shared_calls(renamed):
    call()
iam.delete_access_key(UserName="di", AccessKeyId=renamed["AccessKeyId"])
iam.delete_user_policy(UserName="di", PolicyName="own")
create_role("used", trust=policy({"Action": "sts:AssumeRole", "Principal": {"AWS": A}}))
tools.assume(node.client("sts", A), arn("role/used"))
iam.delete_user(UserName="di")
node.kill()
node.start()
equal(iam.get_role(RoleName="used")["Role"]["RoleLastUsed"]["Region"], "us-east-1")
iam.delete_role(RoleName="used")
for name in ("di", "cy"):
    namesake = make_user(iam, name, "*")
    for code, call in shared_calls(namesake):
        fails(code, "", call)
their_events.put_permission(Policy=allow("events:PutEvents", Resource=bus, **grant))
put(client("events", namesake), entry(1, bus))

part("a target needs the policy of a foreign bus at once, and that of its role only at delivery")
events.put_rule(Name="early", EventPattern='{"source": ["early"]}')
make_queue(sqs, A, "early")
early = {"Id": "t", "Arn": bus, "RoleArn": create_role("early")["Arn"], "DeadLetterConfig": {"Arn": queue_arn(A, "early")}}
fails("AccessDeniedException", "resource-based", events.put_targets, Rule="early", Targets=[early])
their_events.put_permission(StatementId="a", Action="events:PutEvents", Principal=A)
events.put_targets(Rule="early", Targets=[early])
put(events, {"Source": "early", "DetailType": "d", "Detail": "{}"})
until("the delivery is refused", lambda: sqs.receive_message(QueueUrl="early").get("Messages"))

part("a deleted role loses its grants under all its names, and keeps its restrictions")
gone = arn("role/deleted:" + create_role("temp", Path="/x/")["RoleId"])
own = [arn("role/x/temp"), f"arn:aws-cn:iam::{A}:role/x/temp", f"arn:aws:sts::{A}:assumed-role/temp/job"]
others = [arn("role/x/temp2"), arn("user/x/temp"), own[0].replace(A, B), own[2].replace("temp", "temp2")]


def naming(favored):
    places = [("Allow", "Principal", favored), ("Deny", "NotPrincipal", favored), ("Deny", "Principal", own), ("Allow", "NotPrincipal", own)]
    return policy(*({"Effect": effect, field: {"AWS": names + others}, "Action": "sqs:*", "Resource": "*"} for effect, field, names in places))


their_sqs.set_queue_attributes(QueueUrl=shared, Attributes={"Policy": naming(own).replace("/", "\\/")})
iam.delete_role(RoleName="TEMP")
edited = their_sqs.get_queue_attributes(QueueUrl=shared, AttributeNames=["Policy"])["Attributes"]["Policy"]
equal(json.loads(edited), json.loads(naming([gone, gone.replace(":aws:", ":aws-cn:"), gone])))

part("the operator revokes a key")
check(f"{key['AccessKeyId']} active, last used" in node.run("iam", "list", A))
node.run("iam", "key", "deactivate", key["AccessKeyId"])
unknown(key)
fails("UnmodifiableEntity", "operator", iam.update_access_key, UserName="anna", AccessKeyId=key["AccessKeyId"], Status="Active")
node.run("iam", "key", "activate", key["AccessKeyId"])
ann.list_rules()

part("the configuration prevails, and a removed account has no access")
a, b = node.configuration["accounts"]
reload([a | {"users": [{"name": name, "policies": [{"document": allow()}]} for name in ("Anna", "carl")]}, b])
unknown(key)
until("a warning", lambda: any("hides an IAM identity" in line["message"] for line in node.log()))
pages = iam.get_paginator("list_users").paginate(PaginationConfig={"PageSize": 2})
equal(list(pages.search("Users[].UserName")), ["almighty", "Anna", "bob", "carl", "cy", "deputy", "di"])
equal(iam.get_user_policy(UserName="carl", PolicyName="configuration-1")["PolicyDocument"], json.loads(allow()))
fails("EntityAlreadyExists", "configuration", iam.create_user, UserName="CARL")
for call in (iam.delete_user, iam.create_access_key):
    fails("UnmodifiableEntity", "configuration", call, UserName="carl")
node.extra["accounts"] = [b]
status, text = node.ask_to_reload()
check(status == 1 and "has resources or events" in text, text)
node.run("config", "reload", "--yes")
unknown(almighty)
reload([a | {"keys": []}, b])

part("keys survive a crash and a first sealing key, and no file has their secrets")
node.kill()
equal(tools.audit(node, "CreateAccessKey")[0]["responseElements"]["accessKey"]["accessKeyId"], almighty["AccessKeyId"])
for file in pathlib.Path(node.directory).rglob("*"):
    check(not file.is_file() or key["SecretAccessKey"].encode() not in file.read_bytes(), file)
(tools.WORK / "sealing.key").write_text("ab" * 32)
node.extra["endpoints"] = {"sealingKeyFile": str(tools.WORK / "sealing.key")}
url = f"http://127.0.0.1:{node.start().ports['api']}"
equal(client("iam", almighty).get_access_key_last_used(AccessKeyId=key["AccessKeyId"])["AccessKeyLastUsed"]["ServiceName"], "events")
client("events", key).list_rules()
equal(node.get(f"/iam/{A}")["placeholderRoles"], [arn("role/later")])

part("the guide's recipe, signed for a region that the node does not have")
credentials = {"AWS_ACCESS_KEY_ID": almighty["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": almighty["SecretAccessKey"]}
variables = tools.environment(url, AWS_DEFAULT_REGION="eu-west-1", **credentials)
check('"allowed"' in tools.run(["sh", "-ec", tools.recipe("iam.md", "sh")], variables))
