"""The only node of a cell and an edge are revoked and join again in place, and no edge gets the account of a cell that is down."""

import json
import re

import harness
import installed_hosts
import namespaces
from harness import REGION, A, B, check, equal, part, until
from installed_hosts import Host


def refused(host, command, says):
    status, out, err = host.attempt(command)
    check(status != 0 and says in err, command, out, err)


def registry():
    return {entry["name"]: entry for entry in json.loads(hub.run("busbar cell registry --json"))["entries"]}


def findings(host):
    return [finding["problem"] for finding in json.loads(host.attempt("busbar doctor --json")[1])["findings"]]


installed_hosts.prepare("10.99.0.2 east.example.com\n")
hub, east, shop = (Host(namespaces.Place(number)) for number in (1, 2, 3))
hub.run(f"busbar init --address {hub.place.host} --start")
east.run(f"busbar join {hub.run('busbar cell invite --new-cell east --name east.example.com').strip()} --start")
key = dict(re.findall(r"(aws_access_key_id|aws_secret_access_key) *= *(\S+)", east.run(f"busbar tenant add {A}")))
sqs = harness.patient_session(**key, region_name=REGION).client("sqs", endpoint_url="https://east.example.com", verify=str(east.etc / "busbar/east.ca.pem"))
queue = harness.make_queue(sqs, A, "orders")
sqs.send_message(QueueUrl=queue, MessageBody="kept")

part("a cell that is down keeps its account and its name")
east.kill()
hub.run("systemctl restart busbar@hub")
until("the hub serves", lambda: hub.attempt("busbar cell registry")[0] == 0, 30)
refused(hub, f"busbar edge invite --name shop --account {A}", f"account {A} is granted to cell east")
refused(hub, f"busbar edge invite --name east --account {B}", "a cell named east exists")
east.run("systemctl start busbar@east")

part("its only node is revoked only on confirmation, and returns with its data and names")
before, configuration = registry()["east"], (east.etc / "busbar/east.yaml").read_text()
refused(hub, "busbar cell revoke east/east-1", "is the only node of cell east")
equal(registry()["east"]["nodes"][0]["isRevoked"], False)
for arguments in ("east/east-1 --again", "--new-cell east"):
    hub.run("busbar cell revoke east/east-1 --yes")
    token = hub.run(f"busbar cell invite {arguments}").strip()
    if "again" in arguments:
        refused(shop, f"busbar join {token}", "does not exist")
        refused(east, f"busbar join {token} --listen 127.0.0.1:8080", "takes no")
    check("east-1 is back in cell east" in east.run(f"busbar join {token} --start"))
    after = registry()["east"]
    equal((after["accounts"], after["nodes"][0]["hosts"]), (before["accounts"], before["nodes"][0]["hosts"]))
    equal((east.etc / "busbar/east.yaml").read_text(), configuration)
equal(harness.receive(sqs, queue)["Body"], "kept")
east.run("busbar tenant add 123412341234")

part("an edge that is invited again keeps its organization and labels")
shop.run(f"busbar join {hub.run(f'busbar edge invite --name shop --account {B} --organization o-a1b2c3 --label kind=shop').strip()} --start")
hub.run("busbar edge revoke shop")
status, token, err = hub.attempt("busbar edge invite --name shop")
check(status == 0 and "keeps its organization o-a1b2c3" in err, err)
check("shop is connected" in shop.run(f"busbar join {token.strip()} --start"))
equal([registry()["shop"][field] for field in ("accounts", "organizations", "labels")], [[B], ["o-a1b2c3"], {"kind": "shop"}])
check("DNS:o-a1b2c3.organization." in shop.run("openssl x509 -in /var/lib/busbar/shop/node.pem -noout -text"))
equal([problem for host in (hub, east) for problem in findings(host) if "revo" in problem or "certificate" in problem], [])
