"""AssumeRole at one node, with boto3, the aws command and Busbar's own commands."""

import by_hand  # noqa: F401

# isort: split
import atexit
import json
import subprocess
import urllib.request

import cluster
import session_tools as tools
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from harness import REGION, A, B, bus_arn, check, entry, equal, fails, part, put, until
from operator_commands import busbar
from session_tools import WORK, allow, assume, client, make_role, make_user

node = cluster.Node("home", "home-1", [A, B], extra={"audit": {"events": False}})
cluster._certificates("make-cluster-certs", "home/home-1=*")
url = f"http://127.0.0.1:{node.start().ports['api']}"
iam, root = node.client("iam", A), node.client("sts", A)
ALICE = f"arn:aws:iam::{A}:user/alice"
key = make_user(iam, "alice", "sts:*")
alice, bob = client("sts", url, key), client("sts", url, make_user(iam, "bob"))


def refused(sts, role, code="AccessDenied", text="not authorized", **options):
    fails(code, text, lambda: assume(sts, role, **options))


part("the guide's recipe")
(WORK / "config").write_text(
    f"[profile a]\naws_access_key_id = AKIATEST{A}\naws_secret_access_key = a-secret-of-forty-characters-{A}\n"
    f"[profile process]\ncredential_process = cat '{WORK}/key.json'\n"
    f"[profile chained]\nrole_arn = arn:aws:iam::{A}:role/team/app\nsource_profile = process\n"
    + tools.recipe("iam.md", "ini", "Assume a role").replace("http://127.0.0.1:8080", url)
)
tools.run(["sh", "-ec", tools.recipe("iam.md", "sh", "Assume a role")], tools.environment(url))
equal(tools.identities(tools.environment(url, AWS_PROFILE="producer")), {f"arn:aws:sts::{A}:assumed-role/producer/checkout"})

part("who may assume")
app = make_role(iam, "app", A, Path="/team/", MaxSessionDuration=7_200)
refused(bob, app)
refused(alice, app + "x")
refused(node.client("sts", B), app)
personal = make_role(iam, "personal", f"arn:aws:iam::{A}:user/bob")
assume(bob, personal)
refused(root, personal)
partner = make_role(node.client("iam", B), "partner", {"Principal": {"AWS": A}, "Condition": {"StringEquals": {"sts:ExternalId": "x-1"}}})
refused(alice, partner)
refused(alice, partner, ExternalId="x-2")
refused(bob, partner, ExternalId="x-1")
equal(client("sts", url, assume(alice, partner, ExternalId="x-1")).get_caller_identity()["Account"], B)

part("limits")
refused(alice, app, "ValidationError", "MaxSessionDuration", DurationSeconds=7_201)
refused(alice, app, "ValidationError", "TokenCode", TokenCode="123456")
refused(alice, app, "InvalidParameterValue", "transitive", TransitiveTagKeys=["k"])
refused(alice, app, "MalformedPolicyDocument", "", Policy="{")
refused(alice, app, "MalformedPolicyDocument", "does not exist", PolicyArns=[{"arn": f"arn:aws:iam::{B}:policy/p"}])
refused(alice, app, "PackedPolicyTooLarge", "2048", Policy=allow(Sid="s" * 2_048))
tags = [{"Key": f"k{number}", "Value": "v" * 256} for number in range(50)]
refused(alice, app, "PackedPolicyTooLarge", "6000", Tags=tags)
put(client("events", url, assume(alice, app, Tags=tags[:22])), entry(0))

part("session policies, tags and chains")
reading = [{"arn": "arn:aws:iam::aws:policy/AmazonSQSReadOnlyAccess"}]
limited = assume(alice, app, Policy=allow("events:List*"), PolicyArns=reading)
client("events", url, limited).list_rules()
client("sqs", url, limited).list_queues()
fails("AccessDeniedException", "session policy", client("events", url, limited).put_events, Entries=[entry(1)])
tags = [{"Key": "team", "Value": "shop"}, {"Key": "once", "Value": "1"}]
refused(alice, f"arn:aws:iam::{A}:role/producer", text="sts:TagSession", Tags=tags)
session = assume(alice, app, Tags=tags, TransitiveTagKeys=["team"], SourceIdentity="alice@example.com", DurationSeconds=7_200)
first = client("sts", url, session)
inherited = {"StringEquals": {"aws:PrincipalTag/team": "shop", "aws:SourceIdentity": "alice@example.com"}}
second = assume(first, app, Policy=allow(Condition=inherited | {"Null": {"aws:PrincipalTag/once": "true"}}))
client("events", url, second).list_rules()
refused(first, app, "ValidationError", "role chaining", DurationSeconds=3_601)
refused(first, app, "InvalidParameterValue", "inherited", Tags=[{"Key": "TEAM", "Value": "other"}])
refused(first, app, "InvalidParameterValue", "Duplicate", Tags=[{"Key": key, "Value": "v"} for key in "kK"])
refused(first, app, "ValidationError", "source identity", SourceIdentity="bob")

part("CloudEvents, a tail and a worker")
headers = {"ce-specversion": "1.0", "ce-id": "1", "ce-source": "shop", "ce-type": "order", "content-type": "application/json"}
request = AWSRequest("POST", f"{url}/cloudevents/default", headers, b"{}")
SigV4Auth(Credentials(session["AccessKeyId"], session["SecretAccessKey"], session["SessionToken"]), "events", REGION).add_auth(request)
urllib.request.urlopen(urllib.request.Request(request.url, b"{}", dict(request.headers)), timeout=30).close()
(WORK / "key.json").write_text(json.dumps({"Version": 1, **key}, default=str))
events, variables = client("events", url, session), tools.environment(url, AWS_PROFILE="chained")
tail = subprocess.Popen([cluster.BUSBAR, "tail", "--profile", "chained", "--count", "1"], env=variables, stdout=subprocess.DEVNULL)
atexit.register(tail.kill)
until("the tail gets an event", lambda: put(events, entry(2)) and tail.poll() is not None, 60)
equal(tail.returncode, 0)
worker = tools.start_worker(variables)
tools.expect_echo(client("lambda", url, session))

part("the operator sees who assumed the role")
name = f"arn:aws:sts::{A}:assumed-role/app/job"
events.create_event_bus(Name="made")
who = tools.audit(node, "CreateEventBus")[0]["userIdentity"]
equal((who["arn"], who["accessKeyId"], who["sessionContext"]["assumedBy"]), (name, session["AccessKeyId"], ALICE))
log = json.dumps(tools.audit(node, "AssumeRole"))
check(session["AccessKeyId"] in log and session["SecretAccessKey"] not in log and session["SessionToken"] not in log)
check(f"{app} as job (assumed by {ALICE})" in busbar(node, "explain", put(events, entry(3))[0]))
check(f"session job, assumed by {ALICE}" in busbar(node, "map"))
question = ["policy", "explain", "--principal", name, "--action", "events:PutEvents", "--resource", bus_arn(A, "default")]
check(f"assumed by {ALICE}" in busbar(node, *question))
check(f"assumed by {ALICE}" in busbar(node, *question, "--session-token", limited["SessionToken"], status=1))
question = ["policy", "explain", "--principal", ALICE, "--action", "sts:AssumeRole", "--resource", partner]
check("sts:ExternalId" in busbar(node, *question, status=1))
busbar(node, *question, "--context", "sts:ExternalId=x-1")

part("a session survives a crash, but neither a revocation nor its role")
node.kill()
node.start()
events.list_rules()
before = {"DateLessThan": {"aws:TokenIssueTime": session["Expiration"].strftime("%Y-%m-%dT%H:%M:%SZ")}}
iam.put_role_policy(RoleName="app", PolicyName="revoke", PolicyDocument=allow(Effect="Deny", Condition=before))
fails("AccessDeniedException", "explicit deny", events.list_rules)
iam.delete_role_policy(RoleName="app", PolicyName="revoke")
tools.delete_role(iam, "app")
make_role(iam, "app", A, Path="/team/")
fails("UnrecognizedClientException", "", events.list_rules)
node.stop()
tools.expect_echo(node.start().client("lambda", A))
worker.terminate()
equal(worker.wait(30), 0)
