"""Services that Busbar lacks are refused in a form that boto3 and the aws command can show; the map shows what is asked for."""

import json
import subprocess
import sys

import harness
from harness import A, B, bus_arn, check, client, equal, fails, part

busbar, aws = sys.argv[1:]

part("boto3 shows the text, whatever protocol a service speaks")
calls = {
    "rds": "describe_db_instances", "sns": "list_topics", "cloudformation": "list_stacks", "ec2": "describe_vpcs",
    "s3": "list_buckets", "route53": "list_hosted_zones", "apigateway": "get_rest_apis", "dynamodb": "list_tables",
    "ssm": "list_documents", "kinesis": "list_streams",
}
for service, call in calls.items():
    api = client(service, "a")
    name = api.meta.service_model.signing_name
    speaks_xml = api.meta.service_model.resolved_protocol in ("query", "ec2", "rest-xml")
    code = "InvalidAction" if speaks_xml else "UnknownOperationException"
    fails(code, f"Busbar does not have the service {name}.", getattr(api, call))
fails("400", "Bad Request", client("s3", "a").head_bucket, Bucket="orders")
fails("InvalidAction", "does not have the service s3.", client("s3", "a").create_bucket, Bucket="orders")

part("the aws command shows it too")


def run(*arguments):
    """Status and all output of a command."""
    result = subprocess.run(arguments, capture_output=True, text=True, timeout=60, check=False)
    return result.returncode, result.stdout + result.stderr


for words in (["rds", "describe-db-instances"], ["sns", "list-topics"], ["s3", "ls"], ["ec2", "describe-vpcs"]):
    status, text = run(aws, "--profile", "a", "--endpoint-url", harness.ENDPOINT, *words)
    check(status != 0 and f"Busbar does not have the service {words[0]}." in text, words, status, text)

part("a map is filtered by account, bus and cell")
events = client("events", "b")
for name in ("orders", "returns"):
    events.create_event_bus(Name=name)
    events.put_permission(EventBusName=name, StatementId="a", Action="events:PutEvents", Principal=A)


def draw(*arguments):
    status, text = run(busbar, "map", "--admin", harness.ENDPOINT, *arguments)
    equal(status, 0, text)
    return text


everything = draw()
check(all(f"bus {bus_arn(B, name)}" in everything for name in ("orders", "returns")), everything)
only = draw("--bus", "orders")
check("orders" in only and "returns" not in only and f"from {A}" in only, only)
equal(draw("--bus", bus_arn(B, "orders"), "--account", A), only)
check("Nothing here matches account 999988887777" in draw("--account", "999988887777"))
check("Nothing here matches cell west" in draw("--cell", "west"))
equal([bus["bus"] for bus in json.loads(draw("--bus", "returns", "--json"))["buses"]], [bus_arn(B, "returns")])
status, text = run(busbar, "map", "--account", "12")
check(status != 0 and "twelve digits" in text, text)

part("a map of many buses is a table, unless all of it is asked for")
for number in range(40):
    events.create_event_bus(Name=f"bus-{number}")
    events.put_permission(EventBusName=f"bus-{number}", StatementId="a", Action="events:PutEvents", Principal=A)
table = draw()
check("42 buses." in table and len(table.splitlines()) < 50 and "1 account" in table, table)
check(len(draw("--full").splitlines()) > 150)
