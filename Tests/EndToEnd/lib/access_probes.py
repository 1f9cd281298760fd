"""Asks the nodes about every credential and every route, and compares the answers with the model."""

import collections
import http.client
import json
import ssl

import harness
from access_model import FIELDS, SOURCES, Event, Fact, Key, Principal, Route, Stop
from access_site import CERTIFIED_USERS, DECLARED, FILED, FORMER, OWNER, session
from harness import bus_arn, check, queue_arn, until
from session_tools import policy

SUBSCRIBERS = (FILED, FORMER)
ROLES = [Principal(account, "role", "worker") for account in (DECLARED, FILED, FORMER)]
# The queue of each kind of route. The order of a FIFO queue shows when a subscriber has passed the events that it does not get.
QUEUES = {"retained": "orders.fifo", "classic": "news", "role": "work"}
CLASSIC_BUS = bus_arn(OWNER, "news")
LENT_QUEUE = queue_arn(OWNER, "lent")


def lending_policy(users):
    """Lets the users of other accounts send to the owner's queue."""
    return policy({"Principal": {"AWS": [OWNER, *map(str, users)]}, "Action": "sqs:SendMessage", "Resource": LENT_QUEUE})


class Credentials:
    """Signed calls with every key and session that was ever made, client certificates, roles, and the secrets of a source."""

    def __init__(self, site, model):
        self.site, self.model, self.roles = site, model, set(ROLES)
        self.buses = {role.account: site.call(role.account, "retained:CreateEventBus", Name="own")["EventBusArn"] for role in ROLES}
        site.call(OWNER, "sqs:CreateQueue", QueueName="lent", Attributes={"Policy": lending_policy([])})
        self.contexts = {user: ssl.create_default_context(cafile=site.clients / "ca.pem") for user in CERTIFIED_USERS}
        for user, context in self.contexts.items():
            context.load_cert_chain(*(site.clients / f"client-{DECLARED}-{user}.{suffix}" for suffix in ("pem", "key")))

    def differences(self, parts):
        answers = [*self._keys(), *self._certificates(), *self._roles(), *self._secrets(), *self._quotas()]
        answers += [answer for part in parts for answer in part.answers()]
        return [f"{question}: expected {expected}, found {found} {text[:300]}" for question, expected, found, text in answers if expected != found]

    def _succeeds(self, node, key, operation, **fields):
        status, text = self.site.attempt(node, key, operation, **fields)
        return status == 200 and not (text.startswith("{") and json.loads(text).get("FailedEntryCount")), text

    def _keys(self):
        model = self.model
        for fact in sorted({*model.all("key"), *model.dead}, key=lambda fact: fact.item):
            holder, works = fact.holder, model.works(fact)
            for node in self.site.nodes.values() if holder.account in (FILED, FORMER) else [self.site.home(holder.account)]:
                is_home = node.cell == model.homes[holder.account]
                yield f"{fact} works in {node.cell}", works and is_home, *self._succeeds(node, fact.item, "sts:GetCallerIdentity")
            if works:
                yield from self._rights(fact)

    def _rights(self, fact):
        holder = fact.holder
        for right, operation, fields in self._calls(holder):
            expected = self.model.may(holder, right) and (right != "send" or self.model.has("loan", holder))
            yield f"{fact} may call {operation}", expected, *self._succeeds(self.site.home(holder.account), fact.item, operation, **fields)

    def _calls(self, holder):
        yield "archives", "events:ListArchives", {}
        yield "replays", "events:ListReplays", {}
        if holder.kind == "user":
            entry = {"Data": "e30=", "SystemMetadata": {"ContentType": "application/json"}}
            yield "publish", "retained:PutRawEvents", {"EventBusArn": self.buses[holder.account], "Entries": [entry]}
        if holder.kind == "user" and holder.account == FORMER:
            yield "send", "sqs:SendMessage", {"QueueUrl": f"http://127.0.0.1:{self.site.west.api_port}/{OWNER}/lent", "MessageBody": "probe"}

    def _certificates(self):
        event = json.dumps({"specversion": "1.0", "id": "1", "source": "/probe", "type": "probe"})
        for user, context in self.contexts.items():
            fact = Fact("certificate", Principal(DECLARED, "user", user))
            connection = http.client.HTTPSConnection("127.0.0.1", self.site.tls_port, context=context)
            connection.request("POST", "/cloudevents/default", event, {"content-type": "application/cloudevents+json"})
            response = connection.getresponse()
            is_allowed = self.model.works(fact) and self.model.may(fact.holder, "publish")
            expected = 200 if is_allowed else 403 if self.model.holds(fact) else 401
            yield f"the status for the {fact}", expected, response.status, response.read().decode()
            connection.close()

    def _roles(self):
        for role in sorted(self.roles):
            fact, caller = Fact("principal", role), (self.site.home(role.account), self.site.anchors[role.account])
            is_assumed, text = self._succeeds(*caller, "sts:AssumeRole", RoleArn=role, RoleSessionName="probe")
            yield f"{role} can be assumed", self.model.works(fact), is_assumed, text
            if is_assumed:
                yield from self._rights(Fact("key", role, Key(0, *session(text))))
            if fact not in self.model.facts:
                target = {"Id": "new", "Arn": queue_arn(role.account, QUEUES["role"]), "RoleArn": str(role)}
                yield f"{role} is a placeholder", False, *self._succeeds(*caller, "events:PutTargets", Rule="work", Targets=[target])

    def _secrets(self):
        model = self.model
        for number, secret in enumerate(model.source_secrets, 1):
            headers = {"authorization": f"Bearer {secret}", "content-type": "application/json"}
            status, text = self.site.send(self.site.west, ("POST", f"/sources/{OWNER}/{harness.REGION}/hook", "{}", headers))
            yield f"secret {number} of the source works", secret == model.source_secret and not model.is_source_paused, status == 200, text

    def _quotas(self):
        for fact in self.model.all("quota"):
            tenant = self.site.home(fact.holder.account).get(f"/tenants/{fact.holder.account}")
            yield f"the quota of {fact.holder.account}", fact.item, tenant.get("quotas", {}).get("queues"), ""


class Deliveries:
    """Publishes events on every route, waits for those that must arrive, and finds those that must not.

    An event may arrive, also twice, in any form that the model has permitted since it was published. One that should not have
    arrived is found at this step or at a later one.
    """

    def __init__(self, site, model):
        self.site, self.model = site, model
        self.retained_bus = site.call(OWNER, "retained:CreateEventBus", Name="orders")["EventBusArn"]
        site.call(OWNER, "events:CreateEventBus", Name="news")
        self.routes = [Route(kind, account) for kind in ("retained", "classic") for account in SUBSCRIBERS]
        for route in self.routes:
            attributes = {"FifoQueue": "true"} if route.kind == "retained" else {}
            site.call(route.account, "sqs:CreateQueue", QueueName=QUEUES[route.kind], Attributes=attributes)
        self.routes += [*map(self._route_with_role, ROLES), *map(self._route_to_network, site.webhooks)]
        self.published, self.owed, self.permitted = (collections.defaultdict(set) for _ in range(3))

    def _rule(self, account, name, **target):
        self.site.call(account, "events:PutRule", Name=name, EventPattern='{"source": ["all"]}')
        self.site.call(account, "events:PutTargets", Rule=name, Targets=[{"Id": "t", **target}])

    def _route_with_role(self, role):
        self.site.call(role.account, "sqs:CreateQueue", QueueName=QUEUES["role"])
        self._rule(role.account, "work", Arn=queue_arn(role.account, QUEUES["role"]), RoleArn=str(role))
        return Route("role", role.account, role.name)

    def _route_to_network(self, name):
        secret = {"AuthorizationType": "API_KEY", "AuthParameters": {"ApiKeyAuthParameters": {"ApiKeyName": "x-key", "ApiKeyValue": "secret"}}}
        connection = self.site.call(OWNER, "events:CreateConnection", Name=name, **secret)["ConnectionArn"]
        endpoint = {"InvocationEndpoint": f"http://127.0.0.1:{self.site.webhooks[name].port}/", "HttpMethod": "POST"}
        arn = self.site.call(OWNER, "events:CreateApiDestination", Name=name, ConnectionArn=connection, **endpoint)["ApiDestinationArn"]
        self._rule(OWNER, name, Arn=arn, RoleArn=f"arn:aws:iam::{OWNER}:role/placeholder")
        return Route("network", OWNER, name)

    def publish(self):
        def put(account, operation, sources, routes, bus=None, **fields):
            events = [Event(next(self.site.numbers), source) for source in sources]
            details = [json.dumps({"number": event.number, **dict.fromkeys(FIELDS, "text")}) for event in events]
            entries = [{"Source": source, "DetailType": "probe", "Detail": detail, **(bus or {})} for source, detail in zip(sources, details)]
            self.site.call(account, operation, Entries=entries, **fields)
            for route in routes:
                self.published[route].update(events)
                self.owed[route].update(events)

        def of(*kinds):
            return [route for route in self.routes if route.kind in kinds]

        sources = [*sorted(SOURCES), "all"]
        put(OWNER, "retained:PutEvents", sources, of("retained"), EventBusArn=self.retained_bus)
        put(OWNER, "events:PutEvents", sources, of("classic"), bus={"EventBusName": "news"})
        put(OWNER, "events:PutEvents", ["all"], of("network"))
        for route in of("role"):
            if route.account not in self.model.suspended_accounts:
                put(route.account, "events:PutEvents", ["all"], [route])

    def forget_waiting(self, cell):
        """A restore loses the events that a cell has accepted since its backup."""
        for route in self.routes:
            if self.model.homes[OWNER if route.kind in self.model.grants else route.account] == cell:
                self.owed[route].clear()

    def differences(self):
        return [text for route in self.routes for text in self._differences(route)]

    def _differences(self, route):
        outcomes = {event: self.model.outcome(route, event) for event in self.published[route]}
        self.permitted[route] |= {(event, fields) for event, fields in outcomes.items() if not isinstance(fields, Stop)}
        due = {event for event in self.owed[route] if not isinstance(outcomes[event], Stop)}
        self.owed[route] = {event for event in self.owed[route] if outcomes[event] is Stop.WAITS}
        wrong = []

        def is_settled():
            while bodies := self._receive(route):
                for body in map(json.loads, bodies):
                    event, fields = Event(body["detail"]["number"], body["source"]), FIELDS.intersection(body["detail"])
                    due.discard(event)
                    if (event, fields) not in self.permitted[route]:
                        expected = outcomes[event].name if isinstance(outcomes[event], Stop) else sorted(outcomes[event])
                        wrong.append(f"{route}: {event} has arrived with {sorted(fields)}, expected {expected}")
            return wrong or not due

        try:
            until("the events arrive", is_settled)
        except AssertionError as failure:
            check(due, failure)
            return [f"{route}: {sorted(due)} did not arrive ({failure})"]
        return wrong

    def _receive(self, route):
        if route.kind == "network":
            requests = self.site.webhooks[route.name].requests
            return [requests.pop(0)["body"] for _ in range(len(requests))]
        if route.account in self.model.suspended_accounts:
            return []
        url = QUEUES[route.kind]
        messages = self.site.call(route.account, "sqs:ReceiveMessage", QueueUrl=url, MaxNumberOfMessages=10).get("Messages", [])
        if messages:
            entries = [{"Id": str(index), "ReceiptHandle": message["ReceiptHandle"]} for index, message in enumerate(messages)]
            self.site.call(route.account, "sqs:DeleteMessageBatch", QueueUrl=url, Entries=entries)
        return [message["Body"] for message in messages]
