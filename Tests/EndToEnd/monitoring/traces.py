"""An event's way through two buses and a webhook that fails once, as spans at a collector of this script."""

import json
import os
import subprocess
import threading
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import cluster
import harness
from harness import A, REGION, bus_arn, check, entry, equal, make_queue, part, put, queue_arn, receive, until

TRACE, CALLER = "5759e988bd862e3fe1be46a994272793", "53995c3f42cd8ad8"
TOKEN = "a-token-of-the-collector"
spans, hooks = [], []


class Collector(BaseHTTPRequestHandler):
    """Takes spans at /v1/traces, and events at /hook."""

    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["content-length"])))
        if self.server.socket.fileno() < 0:
            # A connection outlives the listener.
            self.close_connection = True
            return
        status = 200
        if self.path == "/hook":
            hooks.append(self.headers["traceparent"])
            status = 500 if len(hooks) == 1 else 200
        else:
            equal((self.path, self.headers["content-type"]), ("/v1/traces", "application/json"))
            equal(self.headers["authorization"], TOKEN)
            for resource in body["resourceSpans"]:
                facts = {fact["key"]: fact["value"]["stringValue"] for fact in resource["resource"]["attributes"]}
                equal(facts, {"service.name": "router", "service.namespace": "home", "service.instance.id": "home-1"})
                spans.extend(span for scope in resource["scopeSpans"] for span in scope["spans"])
        self.send_response(status)
        self.send_header("content-length", "2")
        self.end_headers()
        self.wfile.write(b"{}")


def tree(parent, depth=0):
    """The spans below one, as lines in the order of their start."""
    lines = []
    for span in sorted((s for s in spans if s["parentSpanId"] == parent), key=lambda s: int(s["startTimeUnixNano"])):
        facts = {fact["key"]: fact["value"] for fact in span["attributes"]}
        number = facts.get("busbar.attempt", {}).get("intValue")
        failure = f": {facts['error.type']['stringValue']}" if span.get("status") else ""
        lines.append("  " * depth + span["name"] + (f" {number}" if number else "") + failure)
        lines += tree(span["spanId"], depth + 1)
    return lines


def main():
    server = ThreadingHTTPServer(("127.0.0.1", 0), Collector)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    url = f"http://127.0.0.1:{server.server_port}"
    make = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../certs/make-cluster-certs")
    subprocess.run([make, cluster.CERTS, f"home/home-1={A}"], check=True, stdout=subprocess.DEVNULL)
    files = {name: os.path.join(harness.WORK, name) for name in ("sealing", "token")}
    for name, text in (("sealing", "07" * 32), ("token", TOKEN)):
        with open(files[name], "w") as file:
            file.write(text + "\n")
    extra = {
        "traces": {"endpoint": url, "service": "router", "headerFiles": {"authorization": files["token"]}},
        "endpoints": {"sealingKeyFile": files["sealing"], "allowedNetworks": ["127.0.0.0/8"]},
    }
    node = cluster.Node("home", "home-1", [A], extra=extra).start()
    events, sqs = node.client("events", A), node.client("sqs", A)

    part("two buses, a queue and a webhook")
    events.create_event_bus(Name="orders")
    queue = make_queue(sqs, A, "orders")
    basic = {"BasicAuthParameters": {"Username": "u", "Password": "p"}}
    connection = events.create_connection(Name="c", AuthorizationType="BASIC", AuthParameters=basic)["ConnectionArn"]
    hook = events.create_api_destination(
        Name="d", ConnectionArn=connection, InvocationEndpoint=f"{url}/hook", HttpMethod="POST"
    )["ApiDestinationArn"]
    pattern = json.dumps({"source": ["shop"]})
    role = f"arn:aws:iam::{A}:role/r"
    events.put_rule(Name="on", EventPattern=pattern)
    events.put_targets(Rule="on", Targets=[{"Id": "1", "Arn": bus_arn(A, "orders")}])
    for name, arn in (("queue", queue_arn(A, "orders")), ("hook", hook)):
        events.put_rule(Name=name, EventPattern=pattern, EventBusName="orders")
        target = {"Id": "1", "Arn": arn, **({"RoleArn": role} if name == "hook" else {})}
        events.put_targets(Rule=name, EventBusName="orders", Targets=[target])

    part("an event without a trace has no spans")
    put(events, entry(0))
    check("AWSTraceHeader" not in receive(sqs, queue).get("Attributes", {}))
    until("the webhook", lambda: len(hooks) == 2, 60)
    equal(hooks, [None, None])
    hooks.clear()

    part("the caller's traceparent leads to a tree of spans")
    add = lambda request, **_: request.headers.add_header("traceparent", f"00-{TRACE}-{CALLER}-01")
    events.meta.events.register("before-sign.events.PutEvents", add)
    put(events, entry(1))
    header = receive(sqs, queue)["Attributes"]["AWSTraceHeader"]
    until("all spans", lambda: len(spans) == 8, 60)
    equal({span["traceId"] for span in spans}, {TRACE})
    lines = tree(CALLER)
    print("\n".join(lines))
    equal(sorted(lines[:4]), sorted(["intake default", "  match", "  attempt event-bus 1", "    intake orders"]))
    equal(lines[4], "      match")
    failed, *others = sorted(lines[5:], key=lambda line: ":" not in line)
    check(failed.startswith("      attempt api-destination 1: "), lines)
    equal(sorted(others), ["      attempt api-destination 2", "      attempt sqs 1"])

    part("targets come behind their attempts")
    ids = {span["spanId"]: span["name"] for span in spans}
    root, parent, sampled = (field.split("=")[1] for field in header.split(";"))
    equal((root, ids[parent], sampled), (f"1-{TRACE[:8]}-{TRACE[8:]}", "attempt sqs", "1"))
    equal([ids[text.split("-")[2]] for text in hooks], ["attempt api-destination"] * 2)

    part("a collector that is away costs only spans")
    server.shutdown()
    server.server_close()
    events.remove_targets(Rule="hook", EventBusName="orders", Ids=["1"])
    for number in range(20):
        put(events, entry(number))
        receive(sqs, queue)
    figures = node.metrics()
    equal(figures['busbar_trace_spans_total{outcome="sent"}'], 8)
    node.stop()


main()
