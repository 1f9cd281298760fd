"""One resource of each kind on an audited node, connected so that an event reaches each kind of target."""

import re
from urllib.parse import urlsplit

import harness
import resource_kinds
import wire_client
from input_generator import TARGET_KINDS, Generator
from input_scene import REMOVES, Scene, parsed
from measured_node import Failure, start_destination
from mock_broker import Broker
from resource_kinds import Kind

PARTNER_SOURCE = "aws.partner/example.com/r0"


class Survey:
    """What the scenes of a run share: the mocks, and the calls that the first scene has found to be valid."""

    def __init__(self, operations):
        self.operations, self.broker, address = operations, Broker(), start_destination()
        self.known = {"destination": f"http://{address}/", "issuer": f"https://{address}", "broker": self.broker.url}
        self.kinds, self.writers = list(resource_kinds.kinds(operations, self.known)), resource_kinds.writers(operations)
        # `recipe` has the kinds in an order in which they can be made, and the reads that tell their ARNs.
        self.attempts, self.accepted, self.recipe = {}, {}, []


class ProductScene(Scene):
    def __init__(self, seed, survey, node):
        super().__init__(seed, survey.operations, survey.attempts, Generator(survey.accepted, **survey.known))
        self.survey, self.node, self.region, self.response = survey, node, harness.REGION, ""
        # The key that signs calls of operations.
        self.caller = "root"
        self.is_learning, self.history, self.hooks = True, [], {}

    def message(self, request, service, key="root"):
        return wire_client.message(self.node.ports["api"], request, self.keys.get(key), service, self.region)

    def send(self, request, service, key="root"):
        """Returns whether the request succeeded. It is unsigned unless the scene has a key of this name."""
        self.node.connection.send(self.message(request, service, key))
        status, self.response = self.node.connection.receive()
        harness.check(status != 500, "an internal error:", self.response[:300])
        harness.check(status or self.node.probe(), "the node does not respond")
        return 200 <= status < 300 and not re.search(r'"FailedEntryCount":[1-9]', self.response)

    def call(self, operation, fields):
        method, path, body, headers = operation.request(fields, is_ascii=False)
        has_succeeded = self.send((method, path, body.replace(harness.REGION, self.region), headers), operation.signing_name, self.caller)
        if has_succeeded and self.is_learning:
            self.history.append((operation, fields))
            self.generator.learn(found := parsed(self.response))
            if fields.get("Kind") == "bearer":
                self.hooks[urlsplit(dict(found)["Url"]).path] = dict(found)["Secret"]
        return has_succeeded

    def plain(self, kind):
        return self.fields(kind.operation) | kind.fields

    def explore(self):
        """Fills the survey. Fails unless each kind can be made, and each way in and out carries a payload."""
        self.prepare(policies=1)
        recipe, errors = self.survey.recipe, {}
        reads = [each for each in self.operations.values() if each.effect == "read"]
        for _ in range(4):
            missing = [kind for kind in self.survey.kinds if kind not in recipe]
            for kind in missing:
                if self.call(kind.operation, self.plain(kind)) if kind.fields else self.search(kind.operation):
                    recipe.append(kind)
                errors[kind.name] = self.response[:300]
            for read in reads:
                count = len(self.generator.arns)
                if read.id not in self.attempts and self.call(read, self.fields(read)):
                    self.attempts[read.id] = 0
                    recipe += [Kind(read.id, None, read, {})] * (len(self.generator.arns) > count)
        if missing := {kind.name: errors[kind.name] for kind in self.survey.kinds if kind not in recipe}:
            raise Failure(f"no valid resource of these kinds, which need HINTS or an entry in resource_kinds.py: {missing}")
        self.connect()
        for operation in self.operations.values():
            if operation.effect != "change" and operation.id not in self.attempts and not REMOVES.match(operation.name):
                harness.check(self.search(operation) or operation not in self.survey.writers, operation.id, self.response)
        for name, (request, service, key) in self.entrances('{"v":1}').items():
            harness.check(self.send(request, service, key), name, self.response)
        broker = self.survey.broker
        broker.publish(b"1")
        harness.until("messages to and from the broker", lambda: broker.published and broker.acknowledged)

    def build(self):
        self.prepare(policies=1)
        for kind in self.survey.recipe:
            harness.check(self.call(kind.operation, self.plain(kind)), kind.name, self.response)
        self.connect()

    def targets(self):
        arns = self.generator.arns | self.generator.sinks
        return [arn for kind, arn in sorted(arns.items()) if re.search(f"{TARGET_KINDS}|mqtt-destination", kind)]

    def connect(self):
        for number, arn in enumerate(self.targets()):
            role = {} if ":logs:" in arn else {"RoleArn": self.generator.arns["iam:role"]}
            self.must("events:PutRule", Name=f"to{number}", EventBusName="r0", EventPattern='{"source":["s"]}')
            self.must("events:PutTargets", Rule=f"to{number}", EventBusName="r0", Targets=[{"Id": "t", "Arn": arn} | role])
        self.must("sqs:GetQueueUrl", QueueName="r0")
        harness.until("a subscription", self.survey.broker.subscribers)
        self.must("events:PutEvents", **self.fields(self.operations["events:PutEvents"]))
        self.is_learning = False
        self.must("events:CreateEventBus", Name=PARTNER_SOURCE, EventSourceName=PARTNER_SOURCE)

    def enter(self, region):
        """Goes on in another region, with copies of the resources that are regional and refer to no generated id."""
        self.region = region
        for operation, fields in self.history:
            if operation.service != "iam":
                self.call(operation, fields)

    def written(self, operation, payload):
        return self.generator.changed(self.chance, operation, self.fields(operation), self.survey.writers[operation], payload)

    def entrances(self, payload):
        """The requests beside the declared operations that take a payload, each with its service and key."""
        head = {"content-type": "application/json", "ce-specversion": "1.0", "ce-id": str(self.chance.random()), "ce-source": "s", "ce-type": "t"}
        path, secret = min(self.hooks.items())
        return {
            "a CloudEvent": (("POST", "/cloudevents/r0", payload, head), "events", "root"),
            "a webhook": (("POST", path, payload, {"authorization": f"Bearer {secret}"}), "sources", "nobody"),
        }
