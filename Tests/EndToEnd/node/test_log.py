"""What the node's log must not contain."""

from pathlib import Path

import cluster
import harness
import webhook
from console_scene import Tenant
from harness import A, until

CARD = "4111111111111111"


def test_the_text_of_a_response_is_in_the_letter_and_not_in_the_log():
    node = cluster.Node("home", "home-1", [A], extra={"endpoints": {"allowedNetworks": ["127.0.0.0/8"]}, "log": {"format": "json", "level": "trace"}})
    cluster.issue([node])
    events, hook = node.start().service("events"), webhook.Webhook()
    hook.status, hook.response = 400, f"the card {CARD} is invalid".encode()
    # Its dead-letter queue does not exist, so the letter is kept, which the log reports.
    webhook.route(events, A, "shop", f"http://127.0.0.1:{hook.port}/")
    harness.put(events, harness.entry(1))
    until("the letter", lambda: Tenant(node, A)("ListDeadLetterQueues")["keptQueues"], 60)
    assert CARD in node.run("dlq", "peek", "kept:bus/default")
    log = Path(node.log_file)
    until("the line", lambda: "undeliverable events were kept" in log.read_text(), 60)
    assert "The response with status 400" in log.read_text()
    assert CARD not in log.read_text()
