"""A subscriber and a key that were withdrawn stay so, whichever way the cell goes back in time."""

import atexit
import json
import math
import pathlib
import re
import subprocess
import time

import buckets
import cluster
import free_ports
import harness
from harness import A, B, check, equal, fails, part, until

WORK = pathlib.Path(harness.WORK)
CONFIG, KIT, BACKUP = WORK / "site/etc/hub.yaml", WORK / "hub.kit", WORK / "backup"
ports = free_ports.reserve_all(["api", "admin", "peer", "gossip", "enrollment"])
ENDPOINT, BUS = f"https://127.0.0.1:{ports['api']}", harness.bus_arn(A, "default")
RECOVER = ("--kit", KIT, "--address", "127.0.0.1", "--set-aside", "--yes")


def busbar(*words):
    command = [cluster.BUSBAR, *map(str, words), "--config", CONFIG]
    result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300, check=False)
    check(result.returncode == 0, words, result.stdout, result.stderr)
    return result.stdout + result.stderr


def serve():
    with (WORK / "log-hub").open("a") as log:
        process = subprocess.Popen([cluster.BUSBAR, "serve", "--config", CONFIG], stdout=log, stderr=log)
    atexit.register(process.kill)

    def is_ready():
        check(process.poll() is None, (WORK / "log-hub").read_text()[-3000:])
        try:
            return harness.page("/readyz", f"http://127.0.0.1:{ports['admin']}")[0] == 200
        except OSError:
            return False

    until("the node serves", is_ready, 60)
    return process


def client(service, key):
    session = harness.patient_session(*key, region_name=harness.REGION)
    return session.client(service, endpoint_url=ENDPOINT, verify=str(CONFIG.with_name("hub.ca.pem")))


def as_tenant(key, *words):
    with harness.variables(AWS_ACCESS_KEY_ID=key[0], AWS_SECRET_ACCESS_KEY=key[1], AWS_ENDPOINT_URL=ENDPOINT, AWS_REGION=harness.REGION, AWS_CA_BUNDLE=str(CONFIG.with_name("hub.ca.pem"))):
        result = subprocess.run([cluster.BUSBAR, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120, check=False)
    check(result.returncode == 0, words, result.stdout, result.stderr)


def grant():
    """Returns a key of the owner's user."""
    as_tenant(owner, "subscription", "allow", "default", "--account", B)
    key = client("iam", owner).create_access_key(UserName="intern")["AccessKey"]
    return key["AccessKeyId"], key["SecretAccessKey"]


def withdraw(key):
    as_tenant(owner, "subscription", "disallow", "default", "--account", B)
    client("iam", owner).delete_access_key(UserName="intern", AccessKeyId=key[0])


def expect_withdrawn(key):
    fails("InvalidClientTokenId", "", client("sts", key).get_caller_identity)
    check(B not in client("events", owner).describe_event_bus().get("Policy", ""))
    harness.put(client("events", owner), harness.entry(2))
    harness.receive(client("sqs", owner), "own")
    equal(client("sqs", subscriber).receive_message(QueueUrl="orders", WaitTimeSeconds=1).get("Messages", []), [])


def drain(key, queue):
    client("sqs", key).purge_queue(QueueUrl=queue)


def stop():
    node.kill()
    node.wait()


part("a bus with a subscriber")
busbar(
    "init", "--address", "127.0.0.1", "--data", WORK / "site/data", "--kit", KIT, "--listen", f"127.0.0.1:{ports['api']}",
    "--admin-listen", f"127.0.0.1:{ports['admin']}", "--peer-port", ports["peer"], "--gossip-port", ports["gossip"],
    "--enrollment-port", ports["enrollment"],
)
node = serve()
owner, subscriber = (re.findall(r"(?:aws_access_key_id|aws_secret_access_key) *= *(\S+)", busbar("tenant", "add", one)) for one in (A, B))
client("iam", owner).create_user(UserName="intern")
client("sqs", owner).create_queue(QueueName="own")
client("sqs", subscriber).create_queue(QueueName="orders")
PATTERN = json.dumps({"source": [{"prefix": ""}]})
client("events", owner).put_rule(Name="own", EventPattern=PATTERN)
client("events", owner).put_targets(Rule="own", Targets=[{"Id": "t", "Arn": harness.queue_arn(A, "own")}])
intern = grant()
as_tenant(subscriber, "subscription", "create", "billing", "--bus", BUS, "--pattern", PATTERN, "--queue", "orders")
harness.put(client("events", owner), harness.entry(1))
for key, queue in ((owner, "own"), (subscriber, "orders")):
    harness.receive(client("sqs", key), queue)
    drain(key, queue)

part("a directory takes the revocations of the store that it replaces")
spare = re.findall(r"(?:aws_access_key_id|aws_secret_access_key) *= *(\S+)", busbar("key", "create", "--principal", A))
busbar("backup", BACKUP)
withdraw(intern)
stop()
busbar("key", "delete", spare[0])
printed = busbar("recover", BACKUP, *RECOVER)
check(all(text in printed for text in ("carried forward from", intern[0], f"bus {harness.REGION}/{A}/default")), printed)
node = serve()
expect_withdrawn(intern)
fails("InvalidClientTokenId", "", client("sts", spare).get_caller_identity)

part("an earlier time in the bucket takes those of the latest one")
intern, bucket = grant(), buckets.Directory()
busbar("backup", "enable", bucket.url)
client("sqs", owner).tag_queue(QueueUrl="own", Tags={"team": "a"})
hook = {"Id": "other", "Arn": harness.queue_arn(B, "orders")}
client("events", owner).put_targets(Rule="own", Targets=[hook])
client("sqs", owner).create_queue(QueueName="purged", tags={"team": "a"})
by_tag = {"Effect": "Allow", "Action": "sqs:*", "Resource": "*", "Condition": {"StringEquals": {"aws:ResourceTag/team": "a"}}}
client("iam", owner).put_user_policy(UserName="intern", PolicyName="team", PolicyDocument=json.dumps({"Statement": [by_tag]}))
moment = math.ceil(time.time())
until("the recovery point is over", lambda: time.time() > moment + 1.1)
client("sqs", owner).untag_queue(QueueUrl="own", TagKeys=["team"])
client("sqs", owner).delete_queue(QueueUrl="purged")
client("events", owner).remove_targets(Rule="own", Ids=["other"])
withdraw(intern)
# Whether the bucket has this already or only the replaced store, it counts.
stop()
printed = busbar("recover", bucket.url, *RECOVER, "--until", time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(moment)))
check("without the Allows that were withdrawn later" in printed, printed)
equal(re.findall(r"Gain: .*", printed), [f"Gain: whoever a policy admits by the tag team=a gets access to queue {harness.REGION}/{A}/purged."])
node = serve()
expect_withdrawn(intern)
equal(client("sqs", owner).list_queue_tags(QueueUrl="own").get("Tags", {}), {})
equal([target["Id"] for target in client("events", owner).list_targets_by_rule(Rule="own")["Targets"]], ["t"])

part("the latest state of the bucket takes what the replaced store could not upload")
intern = grant()
busbar("backup", "enable", bucket.url)
busbar("backup", "disable", "--yes")
withdraw(intern)
stop()
check("carried forward from" in (printed := busbar("recover", bucket.url, *RECOVER)), printed)
node = serve()
expect_withdrawn(intern)
