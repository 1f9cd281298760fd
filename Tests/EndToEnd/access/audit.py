"""The audit log of a node: who changed what, who was refused, as lines in a file and as events. Argument: the aws command."""

import json
import os
import subprocess
import sys

import cluster
import harness
from harness import A, B, bus_arn, check, entry, equal, fails, make_queue, part, put, queue_arn, receive, until

SECRET = "a-password-that-nobody-sees"


def main(aws):
    make = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../certs/make-cluster-certs")
    subprocess.run([make, cluster.CERTS, f"home/home-1={A},{B}"], check=True, stdout=subprocess.DEVNULL)
    sealing = os.path.join(harness.WORK, "sealing.key")
    with open(sealing, "w") as file:
        file.write("07" * 32 + "\n")
    extra = {"audit": {"events": True, "megabytes": 1, "files": 2}, "endpoints": {"sealingKeyFile": sealing}}
    node = cluster.Node("home", "home-1", [A, B], extra=extra).start()
    events, sqs = node.client("events", A), node.client("sqs", A)
    path = os.path.join(node.directory, "data/audit/audit.jsonl")

    def records(name):
        with open(path) as file:
            return [record for record in map(json.loads, file) if record["eventName"] == name]

    part("the aws command changes something, and the file has it when the command ends")
    environment = {
        **os.environ, "AWS_ACCESS_KEY_ID": f"AKIATEST{A}", "AWS_DEFAULT_REGION": harness.REGION,
        "AWS_SECRET_ACCESS_KEY": f"a-secret-of-forty-characters-{A}",
    }
    command = [aws, "--endpoint-url", f"http://127.0.0.1:{node.ports['api']}", "events", "put-rule", "--name", "r"]
    subprocess.run([*command, "--event-pattern", '{"source":["shop"]}'], env=environment, check=True, timeout=60)
    [record] = records("PutRule")
    equal(record["requestParameters"], {"name": "r", "eventPattern": '{"source":["shop"]}'})
    equal(record["responseElements"], {"ruleArn": harness.rule_arn(A, "r")})
    equal((record["sourceIPAddress"], record["userIdentity"]["accountId"]), ("127.0.0.1", A))
    check(record["userAgent"].startswith("aws-cli"), record["userAgent"])

    part("a rule sees that somebody deletes a queue")
    alarms = make_queue(sqs, A, "alarms")
    pattern = {"source": ["aws.sqs"], "detail-type": ["AWS API Call via CloudTrail"], "detail": {"eventName": ["DeleteQueue"]}}
    events.put_rule(Name="alarm", EventPattern=json.dumps(pattern))
    events.put_targets(Rule="alarm", Targets=[{"Id": "1", "Arn": queue_arn(A, "alarms")}])
    sqs.delete_queue(QueueUrl=make_queue(sqs, A, "precious"))
    event = json.loads(receive(sqs, alarms)["Body"])
    check(event["detail"]["requestParameters"]["queueUrl"].endswith("/precious"), event)
    equal(event["detail"], records("DeleteQueue")[0])

    part("refusals of calls with events, and of a wrong secret")
    fails("AccessDeniedException", "", node.client("events", B).put_events, Entries=[entry(1, bus=bus_arn(A, "default"))])
    equal(until("the refusal", lambda: records("PutEvents"))[0]["userIdentity"]["accountId"], B)
    wrong = cluster.boto3.client(
        "events", endpoint_url=f"http://127.0.0.1:{node.ports['api']}", region_name=harness.REGION,
        aws_access_key_id=f"AKIATEST{A}", aws_secret_access_key="wrong", config=harness._once,
    )
    for _ in range(50):
        fails("InvalidSignatureException", "", wrong.delete_rule, Name="r")
    found = until("the refusal", lambda: records("DeleteRule"))
    equal([record["errorCode"] for record in found], ["InvalidSignatureException"] * 3)
    equal(found[0]["userIdentity"], {"type": "Unknown", "accessKeyId": f"AKIATEST{A}"})

    part("secrets stay out")
    basic = {"BasicAuthParameters": {"Username": "u", "Password": SECRET}}
    events.create_connection(Name="c", AuthorizationType="BASIC", AuthParameters=basic)
    equal(records("CreateConnection")[0]["requestParameters"]["authParameters"], "HIDDEN_DUE_TO_SECURITY_REASONS")
    with open(path) as file:
        check(SECRET not in file.read())

    part("what operators do")
    node.accounts.append("777788889999")
    node._write_configuration()
    # The certificate does not cover the new account, so the command fails.
    command = [cluster.BUSBAR, "config", "reload", "--admin", node.admin_url]
    equal(subprocess.run(command, timeout=60, capture_output=True).returncode, 1)
    node.accounts.remove("777788889999")
    equal(records("POST /config/reload")[0]["userIdentity"], {"type": "Operator", "userName": "admin"})
    lines = records("Reload")[0]["responseElements"]
    check(any("777788889999" in line for kind in lines.values() for line in kind), lines)
    node.run("drain", "--cancel")
    equal(records("POST /drain")[0]["requestParameters"], {"drain": False})

    part("a crash loses nothing that was answered, and the files rotate")
    for number in range(40):
        events.put_rule(Name=f"r{number}", EventPattern='{"source":["shop"]}')
    node.kill()
    equal(len(records("PutRule")), 42)
    node.start()
    events = node.client("events", A)
    put(events, entry(1))
    long = json.dumps({"source": ["x" * 100] * 19})
    for number in range(1000):
        events.put_rule(Name=f"long{number % 50}", EventPattern=long)
        if os.path.exists(path + ".1"):
            break
    check(os.path.exists(path + ".1") and os.path.getsize(path + ".1") <= 1 << 20)
    figures = node.metrics()
    equal(figures["busbar_audit_lost_total"], 0)
    check(figures["busbar_audit_records_total"] > number, figures["busbar_audit_records_total"])
    node.stop()


main(sys.argv[1])
