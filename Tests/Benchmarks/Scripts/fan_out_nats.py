"""NATS for the benchmark `fan-out`. Further servers are leaf nodes of the first.

Beside a retained bus, one stream has a durable consumer for each subscriber, and a leaf node has a mirror of it. Beside a classic bus,
an account exports a subject to accounts with a stream each. The peer of a webhook is a consumer that pulls as many events.
"""

import functools
import json
import urllib.request
from typing import Any, NamedTuple

from end_to_end_servers import Servers, call_jetstream, free_ports, make_certificates
from fan_out_scene import Layout, Scene, Subscriber, subscriber_account

PUBLISHER: str = "publisher"
SELECTED: str = "bench.selected"


class Ports(NamedTuple):
    clients: int
    leaves: int
    monitor: int


def account(name: str, **fields: Any) -> dict[str, Any]:
    return {"jetstream": "enabled", "users": [{"user": name, "password": name}], **fields}


def page(ports: Ports, path: str) -> Any:
    with urllib.request.urlopen(f"http://127.0.0.1:{ports.monitor}/{path}", timeout=30) as response:
        return json.load(response)


def count_copies(sites: list[Ports]) -> int:
    accounts = [one for ports in sites for one in page(ports, "jsz?accounts=true&streams=true&limit=10000")["account_details"]]
    streams = [stream["state"] for one in accounts for stream in one.get("stream_detail", [])]
    return sum(stream["last_seq"] * stream["consumer_count"] for stream in streams)


def start_nats(servers: Servers, program: str, layout: Layout, syncs: bool) -> Scene:
    folder = servers.folder
    ports = {name: Ports(*own) for name, own in free_ports(layout.sites, len(Ports._fields)).items()}
    sites = list(ports.values())
    hub = sites[0]
    users = [subscriber_account(number) for number in range(layout.subscribers)]
    is_log = layout.bus == "retained"
    make_certificates(folder, "bench/nats=*")
    files = {"cert_file": f"{folder}/nats.pem", "key_file": f"{folder}/nats.key", "ca_file": f"{folder}/ca.pem"}
    imports = [{"stream": {"account": PUBLISHER, "subject": "bench"}}]
    for site, name in enumerate(ports):
        accounts = {user: account(user, imports=imports) for number, user in enumerate(users) if layout.site_of(number) == site and not is_log}
        # The certificate names a node, not a host.
        remote = {"url": f"tls://{PUBLISHER}:{PUBLISHER}@127.0.0.1:{hub.leaves}", "account": PUBLISHER, "tls": files | {"insecure": True}}
        servers.start(name, [program, "-c"], {
            "server_name": name, "listen": f"127.0.0.1:{sites[site].clients}", "http": f"127.0.0.1:{sites[site].monitor}",
            "tls": files | {"handshake_first": True},
            "jetstream": {"store_dir": str(folder / name), "domain": name, **({"sync_interval": "always"} if syncs else {})},
            "accounts": accounts | {PUBLISHER: account(PUBLISHER, exports=[{"stream": "bench"}])}, "no_auth_user": PUBLISHER,
            "leafnodes": {"remotes": [remote]} if site else {"listen": f"127.0.0.1:{hub.leaves}", "tls": files | {"verify": True}},
        })
        servers.wait_until(functools.partial(page, sites[site], "healthz"))

    def create(site: Ports, user: str, subject: str, request: dict[str, Any]) -> None:
        servers.wait_until(lambda: call_jetstream(site.clients, subject, request, folder / "ca.pem", user))

    # Only a stream of its own account can acknowledge to the publisher. Without consumers, this one stores nothing.
    stream = {"name": "bench", "storage": "file"}
    create(hub, PUBLISHER, "STREAM.CREATE.bench", stream | {"subjects": ["bench", SELECTED], "retention": "limits" if is_log else "interest"})
    for leaf in sites[1:] if is_log else []:
        create(leaf, PUBLISHER, "STREAM.CREATE.bench", stream | {"mirror": {"name": "bench", "external": {"api": f"$JS.{next(iter(ports))}.API"}}})
    subscribers: list[Subscriber] = []
    for number, user in enumerate([PUBLISHER] * len(users) if is_log else users):
        home = sites[layout.site_of(number)]
        consumer = {"durable_name": f"q{number}", "ack_policy": "explicit", "max_ack_pending": 5000}
        if layout.is_selective:
            consumer["filter_subject"] = SELECTED
        if not is_log:
            create(home, user, "STREAM.CREATE.bench", stream | {"retention": "workqueue", "no_ack": True})
        create(home, user, f"CONSUMER.CREATE.bench.q{number}", {"stream_name": "bench", "config": consumer})
        subscribers.append(Subscriber(home.clients, 1, user, user, user))
    if layout.sites > 1 and not is_log:
        servers.wait_until(lambda: sum("bench" in leaf.get("subscriptions_list", []) for leaf in page(hub, "leafz?subs=true")["leafs"]) == layout.sites - 1)
    servers.port = hub.clients
    servers.protocol = "nats"
    return Scene(subscribers, [hub.leaves] if layout.sites > 1 else [], lambda: count_copies(sites))
