"""Commands follow the group's record instead of their machine's files, and one command removes a cell. The argument selects the scenario."""

import json
import re
import sys

import cluster
import harness
import installed_group
from harness import A, B, check, equal, part
from installed_group import client, eventually, status


def usage(host):
    report = json.loads(host.run("busbar tenant usage --json"))
    return {account["account"]: account["events"] for account in report["accounts"]}


def add_tenant(host, account, cell, events):
    """A tenant whose queue has some events."""
    tenant = installed_group.tenants(host.run(f"busbar tenant add {account} --json --config /etc/busbar/{cell}.yaml"))[account]
    url = installed_group.own_url(host, cell) if "hub-b" in host.units else installed_group.URL
    harness.make_queue(client("sqs", tenant, host, url), account, "inbox", harness.rule_arn(account, "in"))
    cluster.route(client("events", tenant, host, url), account, "default", "in", harness.queue_arn(account, "inbox"))
    harness.put(client("events", tenant, host, url), *(harness.entry(number) for number in range(events)))
    return tenant


def expect_events(tenant, host, count):
    sqs = client("sqs", tenant, host, attempts=10)
    url = sqs.get_queue_url(QueueName="inbox")["QueueUrl"]
    equal(sorted(json.loads(harness.receive(sqs, url)["Body"])["detail"]["number"] for _ in range(count)), list(range(count)))


def problems(host):
    return [f"{finding['subject']}: {finding['problem']}" for finding in json.loads(host.attempt("busbar doctor --json")[1])["findings"]]


def removal():
    (host,) = installed_group.install(1, 2)
    add_tenant(host, A, "hub", 3)
    tenant = add_tenant(host, B, "hub-b", 7)

    part("the plan is shown, and nothing changes without an answer")
    code, _, error = host.attempt("busbar cell retire hub-b")
    check(code != 0 and f"Cell hub gets account {B}" in error and "--yes" in error, error)
    check(host.runs("hub-b"))
    code, _, error = host.attempt("busbar cell retire hub --yes")
    check(code == 1 and "itself" in error, error)

    part("the account moves, the usage stays in the bill, and the node is gone")
    host.run("busbar cell retire hub-b --yes", 240)
    check(not host.runs("hub-b") and not (host.etc / "busbar/hub-b.yaml").exists())
    eventually("the first cell serves", lambda: host.attempt("busbar tenant usage")[0])
    equal(usage(host), {A: 3, B: 7})
    equal(json.loads(host.run("busbar tenant usage --json --daily"))["cells"], ["hub", "hub-b"])
    expect_events(tenant, host, 7)

    part("the next cell gets another name")
    file = host.etc / "busbar/hub.yaml"
    before = file.read_text()
    host.run("busbar cluster grow --cells 2 --start", 240)
    check(host.runs("hub-c"))
    equal(usage(host), {A: 3, B: 7})

    part("both cells start with the file from before the growth, and with one that has no group")
    for text in (before, re.sub(r"(?m)^group:.*\n(?: .*\n)*", "", before)):
        host.kill()
        file.write_text(text)
        host.run("systemctl start busbar@hub busbar@hub-c")
        eventually("both cells serve", lambda: host.attempt("busbar tenant usage")[0])
        equal([status(host, cell)["group"] for cell in ("hub", "hub-c")], [["hub", "hub-c"]] * 2)


def machines():
    first, second, third = installed_group.install(3, 1)
    add_tenant(first, A, "hub", 3)

    part("a machine is off while the cell becomes a group")
    third.kill()
    printed = first.run("busbar cluster grow --cells 2 --start", 300)
    second.run(f"busbar join {installed_group.tokens(printed)[second.place.host]} --start", 300)
    tenant = add_tenant(first, B, "hub-b", 7)
    third.run("systemctl start busbar@hub")
    eventually("hub-3 is back", lambda: status(first, "hub").get("spareMembers") != 1)

    part("its commands do not take the first cell for the whole")
    check(any("no member of cell hub-b" in line for line in problems(third)), problems(third))
    for command in ("tenant usage", "kit write late.kit", "backup /var/lib/busbar/late"):
        code, out, error = third.attempt(f"busbar {command}")
        check(code == 1 and "no member of cell hub-b" in error, command, out, error)
    check(not (third.home / "late.kit").exists())
    third.run(f"busbar join {first.run('busbar cell invite hub-3').strip()} --start", 300)
    eventually("both cells respond there", lambda: third.attempt("busbar tenant usage")[0])
    equal(usage(third), {A: 3, B: 7})

    part("after the removal, the nodes on the other machines fail no call")
    second.run("busbar cell retire hub-b --yes", 300)
    for host in (first, third):
        eventually("it has left the shared port", lambda host=host: "member is revoked" not in host.logs("hub-b").read_text().rsplit("accepting on the", 1)[-1])
        for _ in range(20):
            equal(client("sts", tenant, host, f"https://{host.place.host}").get_caller_identity()["Account"], B)
        equal(usage(host), {A: 3, B: 7})
    expect_events(tenant, first, 7)

    part("the doctor asks for the same command there")
    for host in (first, third):
        check(any("the cell is removed" in line for line in problems(host)), problems(host))
        host.run("busbar cell retire hub-b", 300)
        check(not host.runs("hub-b"))
    eventually("the doctor is clean", lambda: problems(first))


{"removal": removal, "machines": machines}[sys.argv[1]]()
