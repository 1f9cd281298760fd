"""Stored settings that few accounts have. Each is given to a resource of the account A, read back and removed again.

To add one, list it in `SETTINGS`. In the fields of a resource, None stands for a field that is not set.
"""

import contextlib
import json
import time
import urllib.error
import urllib.request
from typing import NamedTuple

import boto3
import harness
import session_tools as tools
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.exceptions import ClientError
from deployed_scene import create as create_function
from deployed_scene import zipped
from harness import REGION, A, equal, queue_arn
from root_key_scene import secret_file

ROLE = f"arn:aws:iam::{A}:role/interop"
KEY = f"arn:aws:kms:{REGION}:{A}:alias/interop"
QUEUE, FIFO_QUEUE = queue_arn(A, "interop"), queue_arn(A, "interop.fifo")
QUOTED = "$.detail['switch:0'].id"
CODE = {"app.py": "def handler(event, context):\n    return event['number'] + 1\n"}


def node_settings(broker):
    """The sections of the configuration that the resources need."""
    return {"mqtt": {"brokers": [{"url": broker.url, "accounts": [A]}]}, "endpoints": {"sealingKeyFile": secret_file("sealing.key", "07" * 32)}}


class Tenant:
    """The account A at one node, by default with the key of the configuration. Its clients do not retry."""

    def __init__(self, node, broker, session=None):
        self.session = session or boto3.Session(f"AKIATEST{A}", f"a-secret-of-forty-characters-{A}", region_name=REGION)
        self.url, self.broker = getattr(node, "api_url", f"http://127.0.0.1:{node.ports['api']}"), broker
        self.events, self.functions, self.iam, self.kms, self.logs, self.pipes, self.sqs = (
            self.session.client(name, endpoint_url=self.url, config=harness._once)
            for name in ("events", "lambda", "iam", "kms", "logs", "pipes", "sqs")
        )

    def furnish(self):
        """Creates what the resources refer to."""
        tools.make_role(self.iam, "interop", {"Principal": {"Service": [f"{name}.amazonaws.com" for name in ("events", "lambda", "pipes")]}})
        self.kms.create_alias(AliasName="alias/interop", TargetKeyId=self.kms.create_key()["KeyMetadata"]["Arn"])
        harness.make_queue(self.sqs, A, "interop")
        harness.make_queue(self.sqs, A, "interop.fifo", FifoQueue="true", ContentBasedDeduplication="true")
        secret = {"ApiKeyAuthParameters": {"ApiKeyName": "k", "ApiKeyValue": "v"}}
        connection = self.events.create_connection(Name="interop", AuthorizationType="API_KEY", AuthParameters=secret)["ConnectionArn"]
        self.events.create_api_destination(Name="interop", ConnectionArn=connection, InvocationEndpoint="https://unused.invalid/", HttpMethod="POST")
        return self

    def call(self, operation, **fields):
        """An operation on sources or destinations, which boto3 does not know. It fails as a call of boto3 does."""
        headers = {"x-amz-target": f"BusbarSources.{operation}", "content-type": "application/x-amz-json-1.1"}
        request = AWSRequest("POST", f"{self.url}/", headers, json.dumps(fields).encode())
        SigV4Auth(self.session.get_credentials(), "sources", REGION).add_auth(request)
        try:
            with urllib.request.urlopen(urllib.request.Request(request.url, request.data, dict(request.headers)), timeout=60) as response:
                return json.load(response)
        except urllib.error.HTTPError as failure:
            error = json.load(failure)
            raise ClientError({"Error": {"Code": error["__type"], "Message": error["message"]}}, operation) from None

    def write_log(self, group, *messages):
        self.logs.create_log_stream(logGroupName=group, logStreamName="s")
        events = [{"timestamp": int(time.time() * 1_000), "message": message} for message in messages]
        self.logs.put_log_events(logGroupName=group, logStreamName="s", logEvents=events)

    def read_log(self, group):
        return [event["message"] for event in self.logs.get_log_events(logGroupName=group, logStreamName="s", startFromHead=True)["events"]]

    @contextlib.contextmanager
    def disabled_key(self):
        key = self.kms.describe_key(KeyId=KEY)["KeyMetadata"]["Arn"]
        self.kms.disable_key(KeyId=key)
        yield
        self.kms.enable_key(KeyId=key)


def _given(fields):
    return {name: value for name, value in fields.items() if value is not None}


class Target:
    """The only target of a rule."""

    def __init__(self, arn=QUEUE):
        self.arn = arn

    def destination(self, tenant):
        return {"Arn": self.arn}

    def create(self, tenant, name, fields):
        tenant.events.put_rule(Name=name, EventPattern=json.dumps({"source": [name]}))
        self.update(tenant, name, fields)

    def update(self, tenant, name, fields):
        equal(tenant.events.put_targets(Rule=name, Targets=[{"Id": "t", **self.destination(tenant), **_given(fields)}])["FailedEntries"], [])

    def describe(self, tenant, name):
        return next(iter(tenant.events.list_targets_by_rule(Rule=name)["Targets"]), None)


class EndpointTarget(Target):
    def destination(self, tenant):
        return {"Arn": tenant.events.describe_api_destination(Name="interop")["ApiDestinationArn"], "RoleArn": ROLE}


class RuleTags:
    """Those of a rule, with or without a target."""

    def __init__(self, has_target):
        self.has_target = has_target

    def create(self, tenant, name, fields):
        tenant.events.put_rule(Name=name, EventPattern=json.dumps({"source": [name]}), Tags=self._tags(fields))
        if self.has_target:
            Target().update(tenant, name, {})

    def update(self, tenant, name, fields):
        tenant.events.tag_resource(ResourceARN=harness.rule_arn(A, name), Tags=self._tags(fields))

    def describe(self, tenant, name):
        return {tag["Key"]: tag["Value"] for tag in tenant.events.list_tags_for_resource(ResourceARN=harness.rule_arn(A, name))["Tags"]}

    @staticmethod
    def _tags(fields):
        return [{"Key": key, "Value": value} for key, value in fields.items()]


class Pipe:
    """A stopped one, with its parameters under the tenant's key."""

    def create(self, tenant, name, fields):
        tenant.pipes.create_pipe(Source=QUEUE, **self._request(name, fields))

    def update(self, tenant, name, fields):
        tenant.pipes.update_pipe(**self._request(name, fields))

    def describe(self, tenant, name):
        return tenant.pipes.describe_pipe(Name=name)["TargetParameters"]

    @staticmethod
    def _request(name, fields):
        parameters = {"SqsQueueParameters": {"MessageGroupId": "all"}} | fields
        return {"Name": name, "RoleArn": ROLE, "Target": FIFO_QUEUE, "TargetParameters": parameters, "DesiredState": "STOPPED", "KmsKeyIdentifier": KEY}


class Source:
    """A webhook source or an MQTT source. `Dialect` is its only field outside of `Settings`."""

    def __init__(self, kind):
        self.kind = kind

    def create(self, tenant, name, fields):
        settings = _given(fields)
        access = {"Dialect": settings.pop("Dialect", None)}
        if self.kind == "mqtt":
            access["Url"], settings["Topics"] = tenant.broker.url, [f"{name}/#"]
        tenant.call("CreateSource", Name=name, Kind=self.kind, Settings=settings, **_given(access))

    def update(self, tenant, name, fields):
        if "Dialect" in fields:
            tenant.call("UpdateSource", Name=name, Dialect=fields["Dialect"] or "auto")
        else:
            tenant.call("UpdateSource", Name=name, Settings=_given(fields), ResetSettings=[key for key in fields if fields[key] is None])

    def describe(self, tenant, name):
        found = tenant.call("DescribeSource", Name=name)
        return found | found["Settings"]


class Destination:
    """An MQTT destination."""

    def create(self, tenant, name, fields):
        tenant.call("CreateDestination", Name=name, Url=tenant.broker.url, **{"Topic": "commands"} | _given(fields))

    def update(self, tenant, name, fields):
        defaults = {"Dialect": "auto", "PayloadFormat": "json"}
        tenant.call("UpdateDestination", Name=name, **{key: value or defaults[key] for key, value in fields.items()})

    def describe(self, tenant, name):
        return tenant.call("DescribeDestination", Name=name)


class LogGroup:
    def create(self, tenant, name, fields):
        tenant.logs.create_log_group(logGroupName=name, **_given(fields))

    def update(self, tenant, name, fields):
        change = tenant.logs.associate_kms_key if fields["kmsKeyId"] else tenant.logs.disassociate_kms_key
        change(logGroupName=name, **_given(fields))

    def describe(self, tenant, name):
        return next((group for group in tenant.logs.describe_log_groups()["logGroups"] if group["logGroupName"] == name), None)


class Function:
    def create(self, tenant, name, fields):
        create_function(tenant.functions, name, zipped(CODE), Role=ROLE, **_given(fields))

    def update(self, tenant, name, fields):
        tenant.functions.update_function_configuration(FunctionName=name, DeadLetterConfig=fields["DeadLetterConfig"] or {"TargetArn": ""})

    def describe(self, tenant, name):
        return tenant.functions.get_function_configuration(FunctionName=name)


class Version(Function):
    """Only a published version has the setting, and `$LATEST` does not."""

    def create(self, tenant, name, fields):
        super().create(tenant, name, fields | {"Publish": True})
        super().update(tenant, name, dict.fromkeys(fields))

    def update(self, tenant, name, fields):
        former = self.describe(tenant, name)["Version"]
        super().update(tenant, name, fields)
        tenant.functions.update_function_configuration(FunctionName=name, Description=f"after version {former}")
        tenant.functions.publish_version(FunctionName=name)
        super().update(tenant, name, dict.fromkeys(fields))
        tenant.functions.delete_function(FunctionName=name, Qualifier=former)

    def describe(self, tenant, name):
        return tenant.functions.list_versions_by_function(FunctionName=name)["Versions"][-1]


class InvokeConfig:
    """The settings for asynchronous invocations of `$LATEST`, or of an alias."""

    def __init__(self, alias=None):
        self.alias, self.qualifier = alias, _given({"Qualifier": alias})

    def create(self, tenant, name, fields):
        # The function may be left from an attempt whose settings were refused.
        if name not in [function["FunctionName"] for function in tenant.functions.list_functions()["Functions"]]:
            Function().create(tenant, name, {"Publish": True})
            if self.alias:
                tenant.functions.create_alias(FunctionName=name, Name=self.alias, FunctionVersion="1")
        if _given(fields):
            self.update(tenant, name, fields)

    def update(self, tenant, name, fields):
        change = tenant.functions.put_function_event_invoke_config if _given(fields) else tenant.functions.delete_function_event_invoke_config
        change(FunctionName=name, **self.qualifier, **_given(fields))

    def describe(self, tenant, name):
        return tenant.functions.get_function_event_invoke_config(FunctionName=name, **self.qualifier)


class Setting(NamedTuple):
    # Also the name of its resource.
    name: str
    kind: object
    # The service that an earlier cell lacks, as the refusal of a move names it.
    service: str
    field: str
    value: object
    # The value without the setting.
    plain: object = None

    def create(self, tenant, value):
        self.kind.create(tenant, self.name, {self.field: value})

    def update(self, tenant, value):
        self.kind.update(tenant, self.name, {self.field: value})

    def read(self, tenant):
        """None if the field or its resource is missing."""
        try:
            return (self.kind.describe(tenant, self.name) or {}).get(self.field)
        except ClientError as failure:
            if "NotFound" not in failure.response["Error"]["Code"]:
                raise
            return None


_ORDER = ("busbar:order-by", QUOTED[2:], "detail.id")
_DESTINATIONS = {"OnSuccess": {"Destination": QUEUE}, "OnFailure": {"Destination": harness.bus_arn(A, "default")}}
SETTINGS = [
    Setting("input-path", Target(), "quoted-paths", "InputPath", QUOTED),
    Setting("transformer", Target(), "quoted-paths", "InputTransformer", {"InputPathsMap": {"id": QUOTED}, "InputTemplate": "[<id>]"}),
    Setting("group-id", Target(FIFO_QUEUE), "quoted-paths", "SqsParameters", {"MessageGroupId": QUOTED}, {"MessageGroupId": "all"}),
    Setting("query", EndpointTarget(), "quoted-paths", "HttpParameters", {"QueryStringParameters": {"id": QUOTED}}),
    Setting("order", RuleTags(has_target=True), "quoted-paths", *_ORDER),
    Setting("order-without-target", RuleTags(has_target=False), "quoted-paths", *_ORDER),
    Setting("cloud-event", EndpointTarget(), "original-cloudevents", "HttpParameters", {"HeaderParameters": {"Busbar-CloudEvent": "original"}}),
    Setting("pipe", Pipe(), "quoted-pipe-paths", "InputTemplate", "<$.body['switch:0']>", "<$.body>"),
    Setting("webhook-path", Source("bearer"), "webhook-source-settings", "IdFrom", "$['delivery:id']"),
    Setting("kept-headers", Source("bearer"), "webhook-source-settings", "KeepHeaders", ["x-shop"]),
    Setting("source-dialect", Source("mqtt"), "mqtt-source-settings", "Dialect", "rabbitmq"),
    Setting("trim-nul", Source("mqtt"), "mqtt-source-settings", "TrimNul", True),
    Setting("session", Source("mqtt"), "mqtt-source-settings", "MinimumSessionSeconds", 3_600),
    Setting("destination-dialect", Destination(), "mqtt-destination-settings", "Dialect", "rabbitmq"),
    Setting("payload-format", Destination(), "mqtt-destination-settings", "PayloadFormat", "text"),
    Setting("topic-levels", Destination(), "mqtt-destination-settings", "Topic", "home/{levels:$.detail.id}", "home/{$.detail.id}"),
    Setting("topic-path", Destination(), "mqtt-destination-settings", "Topic", f"home/{{{QUOTED}}}", "home/{$.detail.id}"),
    Setting("log-key", LogGroup(), "log-group-keys", "kmsKeyId", KEY),
    Setting("retries", InvokeConfig("live"), "function-destinations", "MaximumRetryAttempts", 0),
    Setting("event-age", InvokeConfig(), "function-destinations", "MaximumEventAgeInSeconds", 60),
    Setting("destinations", InvokeConfig(), "function-destinations", "DestinationConfig", _DESTINATIONS),
    Setting("dead-letters", Function(), "function-destinations", "DeadLetterConfig", {"TargetArn": QUEUE}),
    Setting("version", Version(), "function-destinations", "DeadLetterConfig", {"TargetArn": QUEUE}),
]


def read_all(tenant, settings=SETTINGS):
    return {setting.name: setting.read(tenant) for setting in settings}
