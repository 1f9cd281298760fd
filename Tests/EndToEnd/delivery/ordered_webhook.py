"""An ordered rule and a webhook that fails one device, through a crash; and what `explain` and `doctor` say about order."""

import json
import re
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import cluster
import webhook
from harness import (
    A,
    check,
    entry,
    equal,
    make_queue,
    part,
    put,
    queue_arn,
    rule_arn,
    until,
)
from operator_commands import diagnose

ORDERED = [{"Key": "busbar:order-by", "Value": "detail.device"}]
BROKEN, SOUND, FIRST_REFUSED = "pump", ["fan", "valve"], 2
UUID = re.compile(r"[0-9a-f-]{36}")
repaired = threading.Event()
# The numbers of each device in the order of their requests, and the ids of the broken device's events.
taken: dict[str, list[int]] = {device: [] for device in (BROKEN, *SOUND)}
refused: list[int] = []
ids: list[str] = []


class Endpoint(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_POST(self):
        detail = json.loads(self.rfile.read(int(self.headers["content-length"])))["detail"]
        fails = detail["device"] == BROKEN and detail["number"] >= FIRST_REFUSED and not repaired.is_set()
        (refused if fails else taken[detail["device"]]).append(detail["number"])
        self.send_response(500 if fails else 204)
        self.end_headers()


def send(calls):
    """Each call has three events of every device."""
    for _ in range(calls):
        numbers = range(len(ids), len(ids) + 3)
        ids.extend(put(events, *(entry(number, device=device) for device in taken for number in numbers))[:3])


def expect_all(devices):
    """After a crash, a webhook may see earlier events again."""
    until(f"all events of {devices} arrive", lambda: all(len(set(taken[device])) == len(ids) for device in devices), 90)
    for device in devices:
        equal(list(dict.fromkeys(taken[device])), list(range(len(ids))), f"the first arrivals of {device}")


def findings_about(rule):
    return [finding for finding in diagnose(node)["findings"] if rule in json.dumps(finding)]


server = ThreadingHTTPServer(("127.0.0.1", 0), Endpoint)
threading.Thread(target=server.serve_forever, daemon=True).start()
node = cluster.Node("main", "main-1", [A], extra={"endpoints": webhook.ENDPOINTS})
cluster._certificates("make-cluster-certs", f"main/main-1={A}")
events, sqs = node.start().client("events", A), node.client("sqs", A)
make_queue(sqs, A, "dead")
webhook.route(events, A, "hook", f"http://127.0.0.1:{server.server_address[1]}/", "shop")
events.tag_resource(ResourceARN=rule_arn(A, "hook"), Tags=ORDERED)

part("a failing device holds up only itself")
send(5)
expect_all(SOUND)
until("the broken device's event is retried", lambda: len(refused) > 1)
equal({device: taken[device] for device in SOUND}, {device: list(range(len(ids))) for device in SOUND}, "without a crash")
equal(taken[BROKEN], list(range(FIRST_REFUSED)), "the broken device")

part("explain names the event that holds up the next one")
until("the earlier event is named", lambda: ids[FIRST_REFUSED] in node.run("explain", ids[FIRST_REFUSED + 1]))

part("the order holds through a crash")
send(5)
node.kill()
events, sqs = node.start().client("events", A), node.client("sqs", A)
send(5)
expect_all(SOUND)
until("an earlier event is named", lambda: set(UUID.findall(node.run("explain", ids[-1]))) & set(ids[FIRST_REFUSED:-1]))
equal(set(refused), {FIRST_REFUSED}, "the events that were attempted while the device failed")
repaired.set()
send(1)
expect_all([BROKEN, *SOUND])

part("the doctor warns about a queue that does not keep the order")
make_queue(sqs, A, "kept.fifo", FifoQueue="true")
make_queue(sqs, A, "mixed")
events.put_rule(Name="readings", EventPattern='{"source":["plant"]}', Tags=ORDERED)
fifo = {"Id": "fifo", "Arn": queue_arn(A, "kept.fifo"), "SqsParameters": {"MessageGroupId": "$.detail.device"}}
equal(events.put_targets(Rule="readings", Targets=[fifo])["FailedEntryCount"], 0)
equal(findings_about("readings"), [], "with a FIFO queue")
equal(events.put_targets(Rule="readings", Targets=[{"Id": "standard", "Arn": queue_arn(A, "mixed")}])["FailedEntryCount"], 0)
found = until("the doctor names the rule", lambda: findings_about("readings"))
check([finding["severity"] for finding in found] == ["warning"] and "mixed" in json.dumps(found), found)
