"""The traffic of the soak test. A flow creates its resources, and sends a text that must reach a sink of its destination.

To add a flow, write a subclass of `Flow` and list it in `all_flows`.
"""

import gzip
import io
import itertools
import json
import time
import urllib.request
import uuid
import zipfile
from datetime import UTC, datetime

import cluster
import harness
import namespaces
import session_tools as tools
import webhook
from harness import REGION, bus_arn, check, equal, queue_arn
from soak_checks import MARK
from soak_machines import API, PATIENCE, WORK, succeeded, wait
from soak_proxy import LossyProxy
from soak_world import ACCOUNTS, Client

COLLECTOR = f"http://{namespaces.HUB}:8000"
SERVICES = [f"{name}.amazonaws.com" for name in ("events", "scheduler", "pipes", "lambda")]
HANDLER = f"""
import json, urllib.request

def handler(event, context):
    if event.get("source", "").startswith("failure-"):
        raise ValueError("as intended")
    if event.get("source", "").startswith("success-"):
        return "done"
    for each in event.get("Records", [event]):
        urllib.request.urlopen("{COLLECTOR}/{ACCOUNTS['rover']}/function", json.dumps(each).encode(), 10).close()
"""


def role_arn(account):
    return f"arn:aws:iam::{account}:role/hooks"


def make_queue(sqs, account, name, **attributes):
    """The rules of all accounts may send to it. A message whose receipt is lost returns soon."""
    statement = {
        "Principal": {"Service": "events.amazonaws.com"}, "Action": "sqs:SendMessage", "Resource": "*",
        "Condition": {"StringEquals": {"aws:SourceAccount": list(ACCOUNTS.values())}},
    }
    sqs.create_queue(QueueName=name, Attributes={"Policy": tools.policy(statement), "VisibilityTimeout": "10", **attributes})


def route(events, account, bus, rule, target, fields=None, **pattern):
    events.put_rule(Name=rule, EventBusName=bus, EventPattern=json.dumps(pattern or {"source": [rule]}))
    targets = [{"Id": "t", "Arn": target, "DeadLetterConfig": {"Arn": queue_arn(account, "dead")}, **(fields or {})}]
    equal(events.put_targets(Rule=rule, EventBusName=bus, Targets=targets)["FailedEntryCount"], 0)


def open_bus(events, account):
    """The bus for events of other accounts. Its policy comes last, because it drops what no rule matches."""
    events.create_event_bus(Name="in")
    route(events, account, "in", "all", queue_arn(account, "inbox"), source=[{"prefix": ""}])
    statement = {"Sid": "all", "Principal": {"AWS": list(ACCOUNTS.values())}, "Action": "events:PutEvents", "Resource": bus_arn(account, "in")}
    events.put_permission(EventBusName="in", Policy=tools.policy(statement))


def furnish(world, account):
    """What every account with traffic has."""
    tools.make_role(world.client(account, "iam"), "hooks", account, {"Principal": {"Service": SERVICES}})
    for name in ("inbox", "dead"):
        make_queue(world.client(account, "sqs"), account, name)
    open_bus(world.client(account, "events"), account)


class Flow:
    """By default, an event on the default bus of the origin, which a rule sends to `target`."""

    # A queue of the destination, a path of the collector, or what `collect` reads.
    sink, has_queue = "inbox", True
    # An optional method that returns what has arrived.
    collect = None
    # Whether the events of each device keep their order, and whether each is in exactly one message.
    is_ordered, is_exact, devices = False, False, 1
    # An account between the origin and the destination.
    hub = None
    # Whether its events wait outside of all cells on their way.
    has_broker = False
    # Whether a subscriber reads its events from a retained bus.
    has_log = False
    seconds_between = 3

    def __init__(self, world, origin, destination=None):
        self.world, self.origin, self.destination = world, ACCOUNTS[origin], ACCOUNTS[destination or origin]
        self.name = "-".join(filter(None, (type(self).__name__.lower(), origin, destination)))
        self.inbox = queue_arn(self.destination, self.sink)

    def client(self, service):
        return self.world.client(self.origin, service)

    def command(self, *arguments, account=None):
        account = account or self.origin
        key = dict(zip(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), self.world.keys[account]))
        result = self.world.entrance(account).attempt(*arguments, "--endpoint", API, "--region", REGION, "--json", **key)
        return json.loads(succeeded(result))

    def entry(self, text, bus="default"):
        return harness.entry(0, bus, self.name, text=text)

    def enqueue(self, queue, text, **options):
        self.client("sqs").send_message(QueueUrl=f"/{self.origin}/{queue}", MessageBody=text, **options)

    def create(self):
        route(self.client("events"), self.origin, "default", self.name, self.target())

    def target(self):
        return self.inbox

    def send(self, text):
        """Returns only if the event is acknowledged."""
        harness.put(self.client("events"), self.entry(text))

    def process(self, messages):
        """The messages of a receive that the consumer of its queue finishes. The others return after their visibility timeout."""
        return messages


class Rule(Flow):
    """Straight to a queue, also of another account."""


class Forward(Flow):
    def target(self):
        return bus_arn(self.destination, "in")


class FanOut(Forward):
    """Each event also goes to a bus of the destination that discards it, so that frames between cells carry one body for two targets."""

    def create(self):
        events = self.world.client(self.destination, "events")
        events.create_event_bus(Name=self.name)
        route(events, self.destination, self.name, "none", self.inbox)
        events.put_permission(EventBusName=self.name, StatementId="origin", Action="events:PutEvents", Principal=self.origin)
        route(self.client("events"), self.origin, "default", f"{self.name}-copy", bus_arn(self.destination, self.name), source=[self.name])
        super().create()


class Subscription(Flow):
    """The destination keeps a rule on a bus of the origin, with its own role."""

    def create(self):
        bus = bus_arn(self.origin, self.name)
        rule = bus.replace(":event-bus/", ":rule/") + "/r"
        statement = {"Sid": "subscriber", "Principal": {"AWS": self.destination}, "Action": "events:*", "Resource": rule}
        self.client("events").create_event_bus(Name=self.name)
        self.client("events").put_permission(EventBusName=self.name, Policy=tools.policy(statement))
        events = self.world.client(self.destination, "events")
        events.put_rule(Name="r", EventBusName=bus, EventPattern=json.dumps({"source": [self.name]}))
        target = {"Id": "t", "Arn": bus_arn(self.destination, "in"), "RoleArn": role_arn(self.destination)}
        equal(events.put_targets(Rule="r", EventBusName=bus, Targets=[target])["FailedEntryCount"], 0)

    def send(self, text):
        harness.put(self.client("events"), self.entry(text, self.name))


class Put(Flow):
    """PutEvents to the bus of another account."""

    def create(self):
        pass

    def send(self, text):
        harness.put(self.client("events"), self.entry(text, bus_arn(self.destination, "in")))


class Fifo(Flow):
    sink, is_ordered = "inbox.fifo", True

    def create(self):
        make_queue(self.client("sqs"), self.origin, self.sink, FifoQueue="true", ContentBasedDeduplication="true")

    def send(self, text):
        self.enqueue(self.sink, text, MessageGroupId="all")


class Ordered(Flow):
    """boto3 with its default retries, some of whose responses are lost, and an ordered rule on each hop to a FIFO queue."""

    sink, seconds_between = "ordered.fifo", 1
    is_ordered, is_exact, devices = True, True, 3

    def __init__(self, world, origin, destination, hub=None, path="detail.device"):
        """`path` selects the device, which each event has under two names."""
        super().__init__(world, origin, destination)
        self.path = path
        self.hub, self.proxy = ACCOUNTS.get(hub), LossyProxy(world.entrance(self.origin))

    def order(self, account, **target):
        events, tags = self.world.client(account, "events"), [{"Key": "busbar:order-by", "Value": self.path}]
        events.put_rule(Name=self.name, EventPattern=json.dumps({"source": [self.name]}), Tags=tags)
        target |= {"Id": "t", "DeadLetterConfig": {"Arn": queue_arn(account, "dead")}}
        equal(events.put_targets(Rule=self.name, Targets=[target])["FailedEntryCount"], 0)

    def create(self):
        make_queue(self.world.client(self.destination, "sqs"), self.destination, self.sink, FifoQueue="true")
        self.order(self.hub or self.origin, Arn=self.inbox, SqsParameters={"MessageGroupId": f"$.{self.path}"})
        if self.hub:
            self.world.client(self.hub, "events").put_permission(StatementId=self.name, Action="events:PutEvents", Principal=self.origin)
            self.order(self.origin, Arn=bus_arn(self.hub, "default"))

    def send(self, text):
        events = Client(self.world.entrance(self.origin), "events", self.world.keys[self.origin], url=self.proxy.url, config=None)
        device = f"d{int(MARK.match(text)[2]) % self.devices}"
        harness.put(events, harness.entry(0, None, self.name, text=text, **{"device": device, "device:id": device}))


class Schedule(Flow):
    def create(self):
        pass

    def send(self, text):
        target = {"Arn": self.inbox, "RoleArn": role_arn(self.origin), "Input": text}
        self.client("scheduler").create_schedule(
            Name=str(uuid.uuid4()), ScheduleExpression=f"at({datetime.fromtimestamp(time.time() + 2, UTC):%Y-%m-%dT%H:%M:%S})",
            FlexibleTimeWindow={"Mode": "OFF"}, ActionAfterCompletion="DELETE",
            Target=target | {"DeadLetterConfig": {"Arn": queue_arn(self.origin, "dead")}},
        )


class Replay(Flow):
    """Only the replay of an event reaches the queue."""

    seconds_between = 10

    def create(self):
        events = self.client("events")
        bus = events.create_event_bus(Name=self.name)["EventBusArn"]
        self.archive = events.create_archive(ArchiveName=self.name, EventSourceArn=bus)["ArchiveArn"]
        route(events, self.origin, self.name, "again", self.inbox, **{"replay-name": [{"exists": True}]})

    def send(self, text):
        now, events = int(time.time()), self.client("events")
        harness.put(events, self.entry(text, self.name) | {"Time": now})
        events.start_replay(
            ReplayName=str(uuid.uuid4()), EventSourceArn=self.archive, EventStartTime=now, EventEndTime=now + 1,
            Destination={"Arn": bus_arn(self.origin, self.name)},
        )


class Pipe(Flow):
    def create(self):
        make_queue(self.client("sqs"), self.origin, self.name)
        self.client("pipes").create_pipe(
            Name=self.name, RoleArn=role_arn(self.origin), Source=queue_arn(self.origin, self.name), Target=self.inbox,
        )

    def delete(self):
        self.client("pipes").delete_pipe(Name=self.name)
        wait("the pipe is gone", lambda: not self.client("pipes").list_pipes()["Pipes"])

    def send(self, text):
        self.enqueue(self.name, text)


class Function(Flow):
    sink, has_queue = "function", False

    def create(self):
        archive = io.BytesIO()
        with zipfile.ZipFile(archive, "w") as files:
            files.writestr("app.py", HANDLER)
        self.arn = self.client("lambda").create_function(
            FunctionName="note", Runtime="python3.11", Handler="app.handler", Role=role_arn(self.origin), Timeout=10,
            Code={"ZipFile": archive.getvalue()},
        )["FunctionArn"]
        super().create()
        self.key = tools.make_user(self.client("iam"), "worker", "*")
        self.start_worker()

    def start_worker(self):
        door = self.world.entrance(self.origin)
        variables = tools.environment(API, AWS_ACCESS_KEY_ID=self.key["AccessKeyId"], AWS_SECRET_ACCESS_KEY=self.key["SecretAccessKey"])
        with door.place, (WORK / "worker.log").open("a") as log:
            command = [door.program, "function", "run", "--name", "note", *cluster.sandbox_options()]
            self.worker = webhook.spawn(command, env=variables, cwd=WORK, stdout=log, stderr=log)

    def target(self):
        return self.arn


class Success(Flow):
    """An alias of the function of the flow `Function`. Only the record of its result reaches the destination's bus."""

    def settings(self):
        return {"DestinationConfig": {"OnSuccess": {"Destination": bus_arn(self.destination, "in")}}}

    def create(self):
        functions = self.client("lambda")
        version = functions.publish_version(FunctionName="note")["Version"]
        self.arn = functions.create_alias(FunctionName="note", Name=self.name, FunctionVersion=version)["AliasArn"]
        functions.put_function_event_invoke_config(FunctionName="note", Qualifier=self.name, **self.settings())
        super().create()

    def target(self):
        return self.arn


class Failure(Success):
    """The function fails for each event, and the record of that reaches the queue."""

    def settings(self):
        return {"MaximumRetryAttempts": 0, "DestinationConfig": {"OnFailure": {"Destination": self.inbox}}}


class Mapping(Flow):
    """Uses the function of the flow `Function`."""

    sink, has_queue = "function", False

    def create(self):
        make_queue(self.client("sqs"), self.origin, self.name)
        made = self.client("lambda").create_event_source_mapping(FunctionName="note", EventSourceArn=queue_arn(self.origin, self.name))
        self.id = made["UUID"]

    def delete(self):
        self.client("lambda").delete_event_source_mapping(UUID=self.id)
        wait("the mapping is gone", lambda: not self.client("lambda").list_event_source_mappings()["EventSourceMappings"])

    def send(self, text):
        self.enqueue(self.name, text)


class Destination(Flow):
    sink, has_queue = "endpoint", False

    def create(self):
        webhook.route(self.client("events"), self.origin, self.name, f"{COLLECTOR}/{self.origin}/{self.sink}")

    def delete(self):
        self.client("events").delete_api_destination(Name=self.name)
        self.client("events").delete_connection(Name=self.name)


class Bare(Flow):
    """No dead-letter queue takes the letters of its target, so the origin's cell must keep them."""

    def create(self):
        self.client("events").put_rule(Name=self.name, EventPattern=json.dumps({"source": [self.name]}))
        self.put_target()

    def fields(self):
        return {}

    def put_target(self, **changes):
        target = {"Id": "t", "Arn": self.target()} | self.fields() | changes
        equal(self.client("events").put_targets(Rule=self.name, Targets=[target])["FailedEntryCount"], 0)


class BareForward(Bare, Forward):
    def fields(self):
        return {"DeadLetterConfig": {"Arn": queue_arn(self.origin, "missing")}}


class Guarded(Bare):
    """To a queue of another account, whose dead-letter queue has no policy."""

    sink = "guarded"

    def create(self):
        sqs = self.world.client(self.destination, "sqs")
        make_queue(sqs, self.destination, self.sink)
        sqs.create_queue(QueueName="closed")
        super().create()

    def fields(self):
        return {"DeadLetterConfig": {"Arn": queue_arn(self.destination, "closed")}}


class Poisoned(Bare):
    """Every fifth event names the status with which the collector rejects it."""

    sink, has_queue = "picky", False

    def create(self):
        events = self.client("events")
        webhook.route(events, self.origin, self.name, f"{COLLECTOR}/{self.origin}/{self.sink}")
        self.arn = events.describe_api_destination(Name=self.name)["ApiDestinationArn"]
        self.put_target()

    def target(self):
        return self.arn

    def fields(self):
        return {"RoleArn": role_arn(self.origin), "RetryPolicy": {"MaximumRetryAttempts": 1}}

    def send(self, text):
        number = int(MARK.match(text)[2])
        is_poison = number % 5 == 4
        poison = {"poison": (400, 500, 504)[number % 3]} if is_poison else {}
        harness.put(self.client("events"), harness.entry(0, None, self.name, device=number % 2, text=text, **poison))


class PoisonedInOrder(Poisoned):
    """A redriven event follows newer ones, so the order is not checked."""

    def create(self):
        super().create()
        rule = self.client("events").describe_rule(Name=self.name)["Arn"]
        self.client("events").tag_resource(ResourceARN=rule, Tags=[{"Key": "busbar:order-by", "Value": "detail.device"}])


class Source(Flow):
    """An incoming webhook. Every other one is compressed."""

    arguments = ("hook",)

    def create(self):
        super().create()
        made = self.command("source", "create", *self.arguments, "--kind", "bearer", "--source", self.name, "--detail-type", "hook")
        self.url, self.secret, self.requests = made["Url"], made["Secret"], itertools.count()

    def send(self, text, secret=None):
        self.post({"text": text}, {"Authorization": f"Bearer {secret or self.secret}"})

    def post(self, detail, headers):
        body = json.dumps(detail).encode()
        if next(self.requests) % 2:
            body, headers = gzip.compress(body), headers | {"Content-Encoding": "gzip"}
        with self.world.entrance(self.origin).place:
            urllib.request.urlopen(urllib.request.Request(self.url, body, headers), timeout=40).close()


class KeptHeader(Source):
    """The text is only in a header, which the source keeps."""

    arguments = ("headed", "--keep-header", "X-Text")

    def send(self, text):
        self.post({}, {"Authorization": f"Bearer {self.secret}", "X-Text": text})


class Mqtt(Flow):
    """A destination publishes each event to Mosquitto, from where a source takes it to another bus."""

    has_broker, protocol = True, "5"
    # The rule behind the source takes only messages of this format.
    payload_format, path = "text", "$.detail.text"

    def create(self):
        broker, password, events = self.world.broker, WORK / "broker.password", self.client("events")
        password.write_text(broker.users["busbar"])
        options = ["--url", broker.url, "--protocol", self.protocol, "--username", "busbar", "--password-file", password, "--topic", self.name]
        events.create_event_bus(Name=self.name)
        route(events, self.origin, self.name, self.name, self.inbox, source=[f"mqtt.{self.name}"], detail={"format": [self.payload_format]})
        self.command("source", "create", self.name, "--kind", "mqtt", "--bus", self.name, *options)
        wait("the source has subscribed", lambda: broker.subscriptions(self.name))
        arn = self.command("destination", "create", self.name, "--payload-format", self.payload_format, *options)["Arn"]
        route(events, self.origin, "default", self.name, arn, {"RoleArn": role_arn(self.origin), "InputPath": self.path})


class Mqtt311(Mqtt):
    protocol, payload_format, path = "3.1.1", "json", "$"


class Session(Flow):
    """An IAM user assumes a role, and sends with sessions of up to a minute of age."""

    def create(self):
        super().create()
        key = tools.make_user(self.client("iam"), "sender", "sts:AssumeRole")
        self.key, self.renewal = (key["AccessKeyId"], key["SecretAccessKey"]), 0

    def send(self, text):
        if time.monotonic() > self.renewal:
            made = tools.assume(self.world.client(self.origin, "sts", self.key), role_arn(self.origin))
            self.session, self.renewal = (made["AccessKeyId"], made["SecretAccessKey"], made["SessionToken"]), time.monotonic() + 60
        harness.put(self.world.client(self.origin, "events", self.session), self.entry(text))


class Encrypted(Flow):
    """A bus under a key of the tenant."""

    def create(self):
        self.key = self.client("kms").create_key()["KeyMetadata"]["Arn"]
        self.client("events").create_event_bus(Name=self.name, KmsKeyIdentifier=self.key)
        route(self.client("events"), self.origin, self.name, self.name, self.inbox)

    def send(self, text):
        harness.put(self.client("events"), self.entry(text, self.name))


class Partner(Flow):
    SOURCE = "aws.partner/example.com/orders"

    def create(self):
        customer = self.world.client(self.destination, "events")
        self.client("events").create_partner_event_source(Name=self.SOURCE, Account=self.destination)
        wait("the customer sees the source", lambda: customer.list_event_sources()["EventSources"])
        customer.create_event_bus(Name=self.SOURCE, EventSourceName=self.SOURCE)
        route(customer, self.destination, self.SOURCE, self.name, self.inbox, source=[self.SOURCE])

    def send(self, text):
        response = self.client("events").put_partner_events(Entries=[self.entry(text, None) | {"Source": self.SOURCE}])
        check(not response["FailedEntryCount"], response["Entries"])


class Log(Flow):
    """A rule with a log group under the key of another flow. Events arrive late and cannot be consumed, so each is looked up by its time."""

    sink, has_queue = "log", False

    def __init__(self, world, origin, encrypted):
        super().__init__(world, origin)
        self.encrypted = encrypted

    def create(self):
        self.awaited, logs = set(), self.client("logs")
        logs.create_log_group(logGroupName=self.name, kmsKeyId=self.encrypted.key)
        statement = {"Principal": {"Service": SERVICES[0]}, "Action": "logs:*", "Resource": f"{self.target()}:*"}
        logs.put_resource_policy(policyName="events", policyDocument=tools.policy(statement))
        super().create()

    def target(self):
        return f"arn:aws:logs:{REGION}:{self.origin}:log-group:{self.name}"

    def send(self, text):
        now = int(time.time())
        harness.put(self.client("events"), self.entry(text) | {"Time": now})
        self.awaited.add(now)

    def collect(self):
        for second in list(self.awaited):
            page = self.client("logs").filter_log_events(logGroupName=self.name, startTime=second * 1_000, endTime=second * 1_000 + 999)
            yield from (event["message"] for event in page["events"])
            # A restore may have lost it.
            if page["events"] or time.time() > second + 3 * PATIENCE:
                self.awaited.remove(second)


class Stack(Flow):
    """The rule comes from a stack. Each event waits for an empty plan, which needs the record of the stack."""

    seconds_between = 15

    def create(self):
        target = {"Id": "t", "Arn": self.inbox, "DeadLetterConfig": {"Arn": queue_arn(self.origin, "dead")}}
        rule = {"Name": self.name, "EventPattern": {"source": [self.name]}, "Targets": [target]}
        self.template = WORK / f"{self.name}.json"
        self.template.write_text(json.dumps({"Resources": {"Rule": {"Type": "AWS::Events::Rule", "Properties": rule}}}))
        self.command("stack", "deploy", self.template, "--name", self.name)

    def send(self, text):
        check(self.command("stack", "diff", self.template, "--name", self.name)["isEmpty"], "the plan is not empty")
        super().send(text)


class FromTemplate(Flow):
    """The bus and the rule on the edge come from a template, also after the edge is replaced."""

    def create(self):
        fleet = self.world.fleet
        if not fleet.revisions:
            fleet.begin()
        fleet.await_current("shop")

    def send(self, text):
        harness.put(self.client("events"), harness.entry(0, "fleet", "fleet", text=text))


class ToTemplate(Flow):
    """The queue on the edge comes from the template, so its events must wait until a new edge has that."""

    sink = "fleet"


def all_flows(world):
    """Only `nomad` has keys and partners, for which every release would refuse to move `rover` to a cell with other settings."""
    pairs = ["west rover", "rover east", "east west", "west shop", "shop nomad", "shop mill", "mill west"]
    flows = [Forward(world, *pair.split()) for pair in pairs]
    flows += [Rule(world, "east", "rover"), Put(world, "nomad", "west"), Partner(world, "west", "nomad")]
    flows += [Subscription(world, "east", "rover"), Subscription(world, "rover", "west"), FanOut(world, "east", "west")]
    flows += [Ordered(world, "mill", "rover", hub="nomad", path="detail['device:id']"), Ordered(world, "shop", "nomad")]
    flows += [Bare(world, "nomad"), BareForward(world, "nomad", "east"), Guarded(world, "mill", "rover")]
    flows += [Poisoned(world, "west"), PoisonedInOrder(world, "rover")]
    flows += [FromTemplate(world, "shop", "west"), ToTemplate(world, "east", "shop")]
    flows += [kind(world, "rover") for kind in (Fifo, Function, Mapping, Destination, Source, Mqtt, Mqtt311, Session)]
    flows += [Success(world, "rover", "east"), Failure(world, "rover"), KeptHeader(world, "rover"), Stack(world, "rover")]
    encrypted = Encrypted(world, "nomad")
    return flows + [kind(world, "nomad") for kind in (Schedule, Replay, Pipe)] + [encrypted, Log(world, "nomad", encrypted)]
