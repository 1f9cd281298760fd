"""Webhooks on private networks: the settings of API destinations, and host names that come and go."""

import json
import subprocess
import threading
from http.server import ThreadingHTTPServer
from pathlib import Path

import cluster
import harness
import pytest
import webhook
from harness import A, entry, put, until


def make_node():
    node = cluster.Node("home", "home-1", [A], extra={"endpoints": {"allowedNetworks": ["127.0.0.0/8"]}})
    cluster.issue([node])
    return node


def route(node, url, **target):
    events = node.client("events", A)
    harness.make_queue(node.client("sqs", A), A, "dead")
    webhook.route(events, A, "hook", url, "shop", **target)
    return events


def settings(node, *words, fails=False):
    command = [cluster.BUSBAR, "destination", "settings", "hook", "--endpoint", f"http://127.0.0.1:{node.ports['api']}", *words]
    result = subprocess.run(command, env=webhook.credentials(A), capture_output=True, text=True, timeout=60, check=False)
    assert bool(result.returncode) == fails, result
    return " ".join((result.stderr if fails else result.stdout).split())


def serve(host, port, handler=webhook.Handler):
    server = ThreadingHTTPServer((host, port), handler)
    server.status, server.requests, server.response = 200, [], b""
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


def test_events_for_a_former_webhook_reach_the_corrected_target():
    """As "After you correct a target" says."""
    node, hook = make_node().start(), webhook.Webhook()
    hook.status = 503
    events, sqs = route(node, f"http://127.0.0.1:{hook.port}/in"), node.client("sqs", A)
    put(events, entry(1, source="shop"))

    def listed(*words):
        command = [cluster.BUSBAR, "destination", "list", "--endpoint", f"http://127.0.0.1:{node.ports['api']}", *words]
        return subprocess.check_output(command, env=webhook.credentials(A), text=True, timeout=60)

    until("the failure is listed", lambda: "failing with SDK_CLIENT_ERROR, 1 waiting" in listed())
    assert json.loads(listed("--json")) == {"Destinations": []}
    assert json.loads(listed("--json", "--webhooks"))["ApiDestinations"][0]["Name"] == "hook"
    url = harness.make_queue(sqs, A, "right")
    events.put_targets(Rule="hook", Targets=[{"Id": "t", "Arn": harness.queue_arn(A, "right")}])
    until("the retry becomes a letter", lambda: "NO_RESOURCE" in node.run("dlq", "list"), 120)
    node.run("dlq", "redrive", "dead")
    assert json.loads(harness.receive(sqs, url)["Body"])["detail"]["number"] == 1


def test_settings_outlast_a_crash_within_lowered_limits():
    node, hook = make_node().start(), webhook.Webhook()
    events = route(node, f"http://127.0.0.1:{hook.port}/in")
    assert "timeout 5 s - 60 s retry-statuses none - - concurrency adaptive - 512" in settings(node)
    assert "at most 60" in settings(node, "--timeout", "61", fails=True)
    assert "not '4xx'" in settings(node, "--retry-statuses", "4xx", fails=True)
    settings(node, "--timeout", "30", "--retry-statuses", "404,302", "--concurrency", "8")
    hook.status = 404
    put(events, entry(1, source="shop"))
    hook.take("/in", 404)
    hook.take("/in", 404)

    node.kill()
    hook.status = 200
    node.extra["endpoints"] |= {"maximumTimeoutSeconds": 10, "maximumConcurrency": 2}
    node.start()
    hook.take("/in")
    assert "timeout 10 s 30 s 10 s retry-statuses 302,404 302,404 - concurrency 2 8 2" in settings(node)
    reset = json.loads(settings(node, "--reset", "timeout", "--reset", "retry-statuses", "--json"))
    assert reset["Settings"] == {"Concurrency": 8}


@pytest.mark.long
def test_a_slow_response_outlasts_the_timers_of_its_connection():
    class Slow(webhook.Handler):
        def do_POST(self):
            threading.Event().wait(35)
            super().do_POST()

    node, server = make_node().start(), serve("127.0.0.1", 0, Slow)
    events = route(node, f"http://127.0.0.1:{server.server_port}/in", RetryPolicy={"MaximumRetryAttempts": 0})
    settings(node, "--timeout", "60")
    [event] = put(events, entry(1, source="shop"))
    until("the response", lambda: server.requests)
    until("the delivery", lambda: "has taken the event" in str(node.run("explain", event)))


@pytest.mark.long
@pytest.mark.needs("mounts")
def test_a_host_name_returns_with_another_address():
    node, first = make_node(), serve("127.0.0.2", 0)
    hosts, switch, program = (Path(node.directory, name) for name in ("hosts", "nsswitch.conf", "with-own-names"))
    hosts.write_text("127.0.0.2 shipping\n")
    switch.write_text("hosts: files\n")
    mounts = f"mount --bind {hosts} /etc/hosts && mount --bind {switch} /etc/nsswitch.conf"
    program.write_text(f"""#!/bin/sh\nexec unshare --mount sh -c '{mounts} && exec "$0" "$@"' {cluster.BUSBAR} "$@"\n""")
    program.chmod(0o755)
    node.program = str(program)
    events = route(node.start(), f"http://shipping:{first.server_port}/in")
    put(events, entry(1, source="shop"))
    until("the first event", lambda: first.requests)

    second = serve("127.0.0.3", first.server_port)
    first.shutdown()
    first.server_close()
    hosts.write_text("")
    [event] = put(events, entry(2, source="shop"))
    until("the name is missed", lambda: "has no address" in str(node.run("explain", event)))
    hosts.write_text("127.0.0.3 shipping\n")
    until("the event at the new address", lambda: any(event in request["body"] for request in second.requests))
