"""An edge, its targets and a worker behind tinyproxy, whose path is the argument."""

import json
import os
import pathlib
import re
import socket
import sys

import cluster
import harness
import webhook
from harness import (
    REGION,
    A,
    B,
    bus_arn,
    check,
    entry,
    equal,
    part,
    put,
    receive,
    until,
)

work = pathlib.Path(harness.WORK)
log = work / "proxy.log"
# Bound without listening, so that nobody else gets the port while the proxy is down.
reserved = socket.socket()
reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
reserved.bind(("127.0.0.1", 0))
port = reserved.getsockname()[1]
PASSWORD = os.environ["PROXY_PASSWORD"] = "proxy-secret"
URL = f"http://ann:{PASSWORD}@127.0.0.1:{port}"


def start_proxy(password=PASSWORD):
    log.write_text("")
    settings = work / "proxy.conf"
    settings.write_text(f'Listen 127.0.0.1\nPort {port}\nMaxClients 50\nLogFile "{log}"\nLogLevel Info\nBasicAuth ann {password}\n')
    process = webhook.spawn([sys.argv[1], "-d", "-c", settings])
    until("the proxy listens", lambda: "Accepting connections" in log.read_text())
    return process


def kill(process):
    process.kill()
    process.wait()


def tunnels(server_port):
    """The hosts that the proxy was asked for."""
    return re.findall(rf"CONNECT (\S+):{server_port} HTTP", log.read_text())


def send(source):
    return put(edge.client("events", A), entry(1, source=source))[0]


def expect_letter(code, text):
    attributes = receive(edge.client("sqs", A), dead, wait=20)["MessageAttributes"]
    equal(attributes["ERROR_CODE"]["StringValue"], code, attributes)
    check(text in attributes["ERROR_MESSAGE"]["StringValue"], attributes)


def restart(**settings):
    check(PASSWORD not in json.dumps(edge.log()))
    edge.stop()
    edge.extra["proxy"] = {"fromEnvironment": True, **settings}
    with harness.variables(https_proxy=URL, http_proxy=URL, no_proxy=f"localhost:{service.port}"):
        edge.start()


def exchange():
    for sender, source, receiver, account in ((edge, A, centre, B), (centre, B, edge, A)):
        [sent] = put(sender.client("events", source), entry(1))
        equal(json.loads(receive(receiver.client("sqs", account), queues[account], wait=20)["Body"])["id"], sent)


proxy = start_proxy()
secure = webhook.Webhook(os.path.join(cluster.CERTS, "central-1"))
plain, service, function = webhook.Webhook(), webhook.Webhook(), webhook.Webhook()
FUNCTION = f"arn:aws:lambda:{REGION}:{A}:function:f"
centre = cluster.Node("central", "central-1", [B]).start()
edge = cluster.Node("edge", "edge-1", [A], peers=False, uplink={"seeds": [centre.peer_address]}, extra={
    "proxy": {"url": f"http://127.0.0.1:{port}", "user": "ann", "passwordEnvironment": "PROXY_PASSWORD"},
    "endpoints": {**webhook.ENDPOINTS, "authorities": os.path.join(cluster.CERTS, "ca.pem")},
    "services": [{
        "account": A, "services": ["sns"], "endpoint": f"http://localhost:{service.port}",
        "key": {"id": "AKIAEXAMPLE", "secretEnvironment": "SEALING_KEY"},
    }],
    "functions": [{"arn": FUNCTION, "url": f"http://localhost:{function.port}/"}],
}).start()

part("the uplink carries events in both directions")
until("the uplink is up", lambda: centre.get("/cluster")["uplinks"], 30)
queues = {}
for node, account, other in ((edge, A, B), (centre, B, A)):
    events = node.client("events", account)
    events.create_event_bus(Name="in")
    events.put_permission(EventBusName="in", StatementId="other", Action="events:PutEvents", Principal=other)
    queues[account] = harness.make_queue(node.client("sqs", account), account, "in")
    cluster.route(events, account, "in", "keep", harness.queue_arn(account, "in"))
    cluster.route(events, account, "default", "out", bus_arn(other, "in"))
exchange()
check(tunnels(centre.ports["peers"]))

part("the proxy gets the address of a server that an account chose, and the name of a configured one")
events = edge.client("events", A)
dead = harness.make_queue(edge.client("sqs", A), A, "dead")
webhook.route(events, A, "secure", f"https://localhost:{secure.port}/")
webhook.route(events, A, "plain", f"http://localhost:{plain.port}/", RetryPolicy={"MaximumRetryAttempts": 0})
cluster.route(events, A, "default", "service", f"arn:aws:sns:{REGION}:{A}:topic", '{"source":["service"]}')
cluster.route(events, A, "default", "function", FUNCTION, '{"source":["function"]}')
for name, server in {"secure": secure, "plain": plain, "service": service, "function": function}.items():
    sent, request = send(name), server.take("/")
    check(sent in request["body"] and "proxy-authorization" not in map(str.lower, request["headers"]), request)
    equal(set(tunnels(server.port)), {"127.0.0.1" if server in (secure, plain) else "localhost"}, name)

part("a worker")
bootstrap = pathlib.Path(__file__).parents[3] / "deploy/examples/bootstrap.sh"
for name, options in {"flag": ["--proxy", URL], "variable": ["--proxy-from-environment"], "direct": []}.items():
    before = len(tunnels(centre.ports["api"]))
    worker = webhook.spawn(
        [cluster.BUSBAR, "function", "run", "--name", name, "--endpoint", f"http://127.0.0.1:{centre.ports['api']}", *options,
         "--handler", f"tee {name}", "--", "sh", bootstrap],
        env=dict(webhook.credentials(B), http_proxy=URL, no_proxy=""), cwd=work,
    )
    events = centre.client("events", B)
    cluster.route(events, B, "default", "work", f"arn:aws:lambda:{REGION}:{B}:function:{name}", '{"source":["work"]}')
    put(events, entry(1, source="work"))
    until("the function runs", (work / name).exists)
    worker.terminate()
    equal(worker.wait(30), 0)
    equal(len(tunnels(centre.ports["api"])) > before, bool(options), name)

part("nothing goes around a proxy that refuses, and events wait for it")
kill(proxy)
proxy = start_proxy("another")
sent = send("secure")
send("plain")
expect_letter("CONNECTION_FAILURE", "it needs a valid user and password")
until("the uplink is down", lambda: not centre.get("/cluster")["uplinks"])
until("the secure target is refused", lambda: tunnels(secure.port))
equal(secure.requests + plain.requests, [])
kill(proxy)
proxy = start_proxy()
check(sent in secure.take("/")["body"])
until("the uplink is back", lambda: centre.get("/cluster")["uplinks"], 60)
exchange()

part("the proxy is not asked for a forbidden address, or for a server in NO_PROXY")
del edge.extra["endpoints"]["allowedNetworks"]
restart()
before = tunnels(secure.port)
send("secure")
expect_letter("INVALID_PARAMETER", "an address that targets may not have")
send("service")
service.take("/")
equal((tunnels(secure.port), tunnels(service.port)), (before, []))

part("the proxy resolves a trusted host, but only for TLS")
restart(trustedHosts=["localhost"])
check(send("secure") in secure.take("/")["body"])
equal(tunnels(secure.port)[-1], "localhost")
send("plain")
expect_letter("INVALID_PARAMETER", "over https only")
equal(tunnels(plain.port), [])
