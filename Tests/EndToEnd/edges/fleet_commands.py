"""The commands of docs/operations/fleet.md, with a centre and one edge."""

import json
import re

import installed_hosts
import namespaces
import pages
from harness import check, equal, part, until
from installed_hosts import Host

APPLY = "busbar fleet apply shops.yaml --select region=north"


def says(command, *texts, fails=False):
    status, out, error = hub.attempt(command)
    check((status != 0) == fails and all(text in out + error for text in texts), command, status, out, error)


def write(text):
    (hub.home / "shops.yaml").write_text(text)


def shops():
    (template,) = json.loads(hub.run("busbar fleet status shops --json"))["templates"]
    return template


installed_hosts.prepare("")
hub, shop = (Host(namespaces.Place(number)) for number in (1, 2))
hub.run(f"busbar init --address {hub.place.host} --edge-accounts 7000xxxxxxxx --start")
hub.run("busbar tenant add 111122223333")
good = re.search(r"```yaml\n(.*?)```", pages.read("docs/operations/fleet.md"), re.DOTALL)[1]

part("nothing is stored without consent, or with a mistake")
write(good.replace("[till]", "till"))
says(f"{APPLY} --yes", "line 7", fails=True)
write(good.replace("[till]", "!Not [till]"))
says(f"{APPLY} --yes", "line 7", "no tags", fails=True)
write(good.replace("source: [till]", "account: [700000000001], detail: {version: [1.10]}"))
says(f"{APPLY} --dry-run", "warning: line 7: account is always a string", "warning: line 7: 1.10 in detail.version is a number")
write(good)
says(f"{APPLY} < /dev/null", "add --yes", fails=True)
says(f"{APPLY} --dry-run", "no enrolled edge")
says("busbar fleet apply shops.yaml --select north --yes", "KEY=VALUE", fails=True)
says("busbar fleet status", "no templates")
says("busbar fleet show shops", "there is no template shops", fails=True)
says("busbar edge label nobody a=b", "has not enrolled", fails=True)

part("the first edge becomes the canary")
says(f"{APPLY} --yes", "No edge can be a canary now")
shop.run(f"busbar join {hub.run('busbar edge invite --name shop --label region=north --var a=1').strip()} --start")
until("the rollout is complete", lambda: shops()["phase"] == "complete", 90)
says("busbar edge set shop a- b=2", "labels: region=north", "variables: b=2", "template: shops")
says(f"{APPLY} --yes", "shops is unchanged")
equal(json.loads(hub.run("busbar fleet show shops"))["queues"], [{"QueueName": "commands"}])

part("a variable that looks like a number is warned of")
write(good.replace("source: [till]", 'detail: {till: ["${var.b}"]}'))
says(f"{APPLY} --yes", "line 7: ${var.b} becomes a string", "(for the edge shop)", "complete: 1 current")
says("busbar edge set shop b=3 < /dev/null", "Gain: arn:aws:events:us-east-1:111122223333:event-bus/default gets the events of rule", "add --yes", fails=True)
says("busbar edge set shop", "variables: b=2")
says("busbar edge set shop b=3 --yes", "warning: template shops, line 7: ${var.b} becomes a string")

part("a stopped rollout survives a restart, and is rolled back")
write(good + "  - {Name: lost, EventBusName: missing, EventPattern: {source: [a]}}\n")
says(f"{APPLY} --yes", "+ rule missing/lost", "has stopped at shop: line 9", fails=True)
stopped = shops()["revision"]
hub.kill()
hub.run("systemctl start busbar@hub")
until("the plan is loaded", lambda: hub.attempt("busbar fleet status")[0] == 0, 60)
says("busbar fleet status shops", "stopped: 1 failed", "line 9")
says("busbar fleet resume shops", "no canary has succeeded", fails=True)
says("busbar fleet rollback shops --yes --no-wait", "- rule missing/lost")
until("the rollback is complete", lambda: shops()["phase"] == "complete", 90)
check(shops()["revision"] > stopped)

part("a template of almost the largest size reaches the edge")
inputs = json.dumps("x" * 8_000)
targets = [{"Id": "t", "Arn": "arn:aws:sqs:us-east-1:${edge.account}:commands", "Input": inputs}]
rules = [{"Name": f"r{number}", "EventPattern": {"source": ["a"]}, "Targets": targets} for number in range(31)]
write(json.dumps({"name": "shops", "queues": [{"QueueName": "commands"}], "rules": rules}))
says(f"{APPLY} --yes", "complete: 1 current")
says("busbar fleet remove shops --yes", "left as they are: 1 edge (shop)")
says("busbar fleet status", "no templates")
