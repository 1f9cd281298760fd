"""Every response field in botocore's models is returned by some call below, or response_fields.txt says why it is not."""

import deployed_scene as scene  # First, because it prepares what the others read.

# isort: split
import collections
import json
import pathlib
import re
import time

import cluster
import session_tools as tools
from botocore import xform_name
from harness import A, bus_arn, entry, equal, part, queue_arn, until
from oidc_issuer import Issuer

issuer = Issuer()
cluster._certificates("make-cluster-certs", "west/west-1=*")
node = cluster.Node("west", "west-1", [A], extra={"partners": [{"domain": "example.com", "account": A}], "archives": {"gatherSeconds": 0}})
node.extra["issuers"] = [{"url": issuer.url, "authorities": issuer.authority, "allowedNetworks": ["127.0.0.1/32"]}]
node.extra["accounts"] = [node.configuration["accounts"][0] | {"organization": {"id": "o-a1b2c3d4e5"}}]
node.start()
returned = collections.defaultdict(list)


def note(service, shape, value):
    """Adds the values in a response to `returned`, under SERVICE:SHAPE.FIELD."""
    if shape.type_name == "structure":
        for name in shape.members.keys() & value.keys():
            returned[f"{service}:{shape.name}.{name}"].append(value[name])
            note(service, shape.members[name], value[name])
    elif shape.type_name in ("list", "map"):
        for each in value if shape.type_name == "list" else value.values():
            note(service, shape.member if shape.type_name == "list" else shape.value, each)


class Service:
    """Calls operations with those of its fields that each one has, and returns the last response."""

    def __init__(self, name, /, **fields):
        self.name, self.client, self.fields = name, node.client(name, A), fields

    def __call__(self, operations, **fields):
        for operation in operations.split():
            model = self.client.meta.service_model.operation_model(operation)
            known = model.input_shape.members if model.input_shape else {}
            given = {name: value for name, value in (self.fields | fields).items() if name in known and value is not None}
            response = getattr(self.client, xform_name(operation))(**given)
            if model.output_shape:
                note(self.name, model.output_shape, response)
        return response


TAGS, NOW = [{"Key": "k", "Value": "v"}], time.time()
PERIOD = {"StartTime": NOW - 600, "EndTime": NOW + 600}

part("iam, sts and organizations")
iam = Service("iam", Description="d", Tags=TAGS, PolicyName="p", PolicyDocument=tools.allow(), UserName="u", GroupName="g", RoleName="r")
policy = iam("CreatePolicy")["Policy"]["Arn"]
iam.fields |= {"PolicyArn": policy, "PermissionsBoundary": policy, "VersionId": "v1"}
services = {"Service": [f"{name}.amazonaws.com" for name in ("events", "scheduler", "pipes", "lambda")], "AWS": A}
federation = issuer.register(iam.client)
trust = tools.policy({"Action": "sts:*", "Principal": services}, {"Action": "sts:*", **federation})
role = iam("CreateRole", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
key = iam("CreateUser CreateGroup AddUserToGroup CreatePolicyVersion CreateAccessKey")["AccessKey"]
for kind in ("User", "Group", "Role"):
    iam(f"Put{kind}Policy Attach{kind}Policy Get{kind}Policy List{kind}Policies ListAttached{kind}Policies List{kind}s")
tools.client("sts", iam.client.meta.endpoint_url, key).get_caller_identity()
sts = Service("sts", RoleArn=role, RoleSessionName="job", SourceIdentity="ann")
sts("GetCallerIdentity AssumeRole")
sts("AssumeRoleWithWebIdentity", WebIdentityToken=issuer.token(**{"https://aws.amazon.com/source_identity": "ann"}))
provider = iam("CreateOpenIDConnectProvider", Url="https://id.example.com", ClientIDList=["c"])["OpenIDConnectProviderArn"]
iam("GetOpenIDConnectProvider ListOpenIDConnectProviders ListOpenIDConnectProviderTags", OpenIDConnectProviderArn=provider)
iam("GetAccessKeyLastUsed ListAccessKeys GetUser GetGroup GetRole ListGroupsForUser UpdateRoleDescription", AccessKeyId=key["AccessKeyId"])
iam("GetPolicy GetPolicyVersion ListPolicies ListPolicyVersions ListEntitiesForPolicy ListPolicyTags ListRoleTags ListUserTags")
iam("ListInstanceProfilesForRole ListMFADevices ListVirtualMFADevices ListSSHPublicKeys ListSigningCertificates")
iam("ListServiceSpecificCredentials SimulatePrincipalPolicy", PolicySourceArn=role, ActionNames=["sqs:*"], ResourceArns=[queue_arn(A, "q")])
Service("organizations")("DescribeOrganization")

part("kms")
kms = Service("kms", Tags=[{"TagKey": "k", "TagValue": "v"}], AliasName="alias/k", Plaintext=b"text", NumberOfBytes=8)
key = kms("CreateKey")["KeyMetadata"]["Arn"]
kms.fields |= dict.fromkeys(["KeyId", "TargetKeyId", "DestinationKeyId"], key)
kms("Decrypt ReEncrypt", CiphertextBlob=kms("GenerateDataKey GenerateDataKeyWithoutPlaintext Encrypt")["CiphertextBlob"])
kms("CreateAlias ListAliases ListKeys GetKeyPolicy ListKeyPolicies ListResourceTags EnableKeyRotation GetKeyRotationStatus")
kms("RotateKeyOnDemand ScheduleKeyDeletion DescribeKey CancelKeyDeletion EnableKey")

part("sqs")
sqs = Service("sqs", QueueUrl="q.fifo", AttributeNames=["All"], MessageAttributeNames=["All"], tags={"k": "v"})
dead = sqs("CreateQueue", QueueName="dead")["QueueUrl"]
redrive = json.dumps({"deadLetterTargetArn": queue_arn(A, "dead"), "maxReceiveCount": 1})
sqs("CreateQueue", QueueName="q", Attributes={"RedrivePolicy": redrive})
sqs("CreateQueue GetQueueUrl GetQueueAttributes ListQueues ListQueueTags", QueueName="q.fifo", Attributes={"FifoQueue": "true"})
sqs("ListDeadLetterSourceQueues", QueueUrl=dead)
message = {
    "MessageBody": "m", "MessageGroupId": "g", "MessageDeduplicationId": "d",
    "MessageAttributes": {"s": {"DataType": "String", "StringValue": "v"}, "b": {"DataType": "Binary", "BinaryValue": b"v"}},
    "MessageSystemAttributes": {"AWSTraceHeader": {"DataType": "String", "StringValue": f"Root=1-{'0' * 8}-{'1' * 24}"}},
}
sqs("SendMessage SendMessageBatch", **message, Entries=[{"Id": "a", **message}, {"Id": "b", "MessageBody": "m"}])
handle = sqs("ReceiveMessage")["Messages"][0]["ReceiptHandle"]
entries = [{"Id": "a", "ReceiptHandle": handle}, {"Id": "b", "ReceiptHandle": "none"}]
sqs("ChangeMessageVisibilityBatch", Entries=[each | {"VisibilityTimeout": 60} for each in entries])
sqs("DeleteMessageBatch", Entries=entries)
sqs("SendMessageBatch", QueueUrl=dead, Entries=[{"Id": str(number), "MessageBody": "m"} for number in range(10)])
task = {"SourceArn": queue_arn(A, "dead"), "DestinationArn": queue_arn(A, "q"), "MaxNumberOfMessagesPerSecond": 1}
sqs("ListMessageMoveTasks CancelMessageMoveTask", **task, TaskHandle=sqs("StartMessageMoveTask", **task)["TaskHandle"])

part("events")
letters, pattern = {"Arn": queue_arn(A, "dead")}, json.dumps({"source": ["shop"]})
events = Service("events", Name="n", Description="d", Tags=TAGS, KmsKeyIdentifier=key, EventPattern=pattern, ArchiveName="a", Rule="n")
events.fields |= {"DeadLetterConfig": letters, "LogConfig": {"Level": "OFF", "IncludeDetail": "NONE"}, "RetentionDays": 1, "RoleArn": role}
bus = events("CreateEventBus")["EventBusArn"]
events("UpdateEventBus PutPermission DescribeEventBus", EventBusName="n", Action="events:PutEvents", Principal=A, StatementId="s")
events("ListEventBuses ListTagsForResource PutRule DescribeRule ListRules", ResourceARN=bus, ScheduleExpression="rate(1 day)")
events("PutTargets ListTargetsByRule ListRuleNamesByTarget", Targets=[{"Id": "t", **letters}], TargetArn=letters["Arn"])
events("PutEvents RemoveTargets", Entries=[entry(1), {"Source": "shop"}], Ids=["t"])
events("TestEventPattern", Event='{"source": "shop"}')
archive = events("CreateArchive UpdateArchive ListArchives DescribeArchive", EventSourceArn=bus_arn(A, "default"))["ArchiveArn"]
events("PutEvents", Entries=[entry(2)])
until("the event is archived", lambda: events("DescribeArchive")["EventCount"])
destination = {"Arn": bus_arn(A, "default"), "FilterArns": [events("DescribeRule")["Arn"]]}
period = {f"Event{name}": value for name, value in PERIOD.items()}
events("StartReplay", ReplayName="r", EventSourceArn=archive, Destination=destination, **period)
until("the replay ends", lambda: events("DescribeReplay", ReplayName="r")["State"] == "COMPLETED")
events("ListReplays")
lists = {f"{kind}Parameters": [{"Key": "k", "Value": "v"}] for kind in ("Header", "QueryString", "Body")}
oauth = {"ClientParameters": {"ClientID": "i", "ClientSecret": "s"}, "AuthorizationEndpoint": issuer.url, "HttpMethod": "GET"}
for kind, parameters in (
    ("OAUTH_CLIENT_CREDENTIALS", {"OAuthParameters": oauth | {"OAuthHttpParameters": lists}}),
    ("BASIC", {"BasicAuthParameters": {"Username": "u", "Password": "p"}, "InvocationHttpParameters": lists}),
    ("API_KEY", {"ApiKeyAuthParameters": {"ApiKeyName": "k", "ApiKeyValue": "v"}}),
):
    fields = {"Name": kind, "AuthorizationType": kind, "AuthParameters": parameters}
    connection = events("CreateConnection UpdateConnection DescribeConnection", **fields)["ConnectionArn"]
endpoint = {"ConnectionArn": connection, "InvocationEndpoint": issuer.url, "HttpMethod": "POST"}
events("CreateApiDestination UpdateApiDestination DescribeApiDestination ListApiDestinations", **endpoint)
events("DeauthorizeConnection DescribeConnection ListConnections DeleteConnection", Name="BASIC")
source = "aws.partner/example.com/1/s"
events("CreatePartnerEventSource DescribePartnerEventSource DescribeEventSource ListEventSources", Name=source, Account=A)
events("ListPartnerEventSources ListPartnerEventSourceAccounts", NamePrefix=source, EventSourceName=source)
events("CreateEventBus", Name=source, EventSourceName=source)
events("PutPartnerEvents", Entries=[entry(1, source=source), {"Source": source}])
events("ListRules DescribeRule", Name=events("ListRules", NamePrefix="Events-Archive")["Rules"][0]["Name"])

part("scheduler and pipes")
scheduler = Service("scheduler", Name="n", Description="d", Tags=TAGS, KmsKeyArn=key, StartDate=NOW + 600, EndDate=NOW + 9_000)
scheduler("GetScheduleGroup ListScheduleGroups ListTagsForResource", ResourceArn=scheduler("CreateScheduleGroup")["ScheduleGroupArn"])
timing = {"ScheduleExpression": "rate(1 day)", "FlexibleTimeWindow": {"Mode": "FLEXIBLE", "MaximumWindowInMinutes": 1}}
scheduler("CreateSchedule UpdateSchedule GetSchedule ListSchedules", **timing, Target={"RoleArn": role, **letters})
pipes = Service("pipes", Name="n", Description="d", Tags={"k": "v"}, KmsKeyIdentifier=key, RoleArn=role, LogConfiguration={"Level": "OFF"})
pipes.fields |= {f"{stage}Parameters": {"InputTemplate": "{}"} for stage in ("Enrichment", "Target")}
enrichment = events("DescribeApiDestination")["ApiDestinationArn"]
pipe = pipes("CreatePipe", Source=queue_arn(A, "q.fifo"), Target=letters["Arn"], Enrichment=enrichment)["Arn"]
pipes("UpdatePipe StartPipe StopPipe DescribePipe ListPipes ListTagsForResource DeletePipe", resourceArn=pipe)

part("eventbridgev2")
retained = Service("eventbridgev2", Name="n", Description="d", Tags={"k": "v"}, EncryptionConfiguration={"KmsKeyIdentifier": key})
retained.fields |= dict.fromkeys(["EventBusArn", "ResourceArn"], retained("CreateEventBus")["EventBusArn"])
retained("UpdateEventBus DescribeEventBus ListEventBuses ListTagsForResource ListEventSources")
sharing = tools.policy({"Principal": {"AWS": A}, "Action": "events:*", "Resource": "*"})
retained("PutResourcePolicy GetResourcePolicy ListResourcePolicies DeleteResourcePolicy", PolicyDocument=sharing)
retained("PutEvents", Entries=[{"Source": source, "DetailType": "t"} for source in ("shop", "aws.shop")])
retained("PutRawEvents", Entries=[{"Data": data, "SystemMetadata": {"ContentType": "application/json"}} for data in (b"1", b"{")])
subscriber = retained(
    "CreateSubscriber", InvokeConfiguration={"TargetArn": queue_arn(A, "q"), "RoleArn": role}, State="STOPPED",
    FilterConfiguration={"Filters": [{"Scope": "DATA", "Pattern": pattern}]}, RetryPolicy={"MaxRetryAttempts": 1},
    OnFailureConfiguration=letters, LogConfiguration={"IncludePayload": "FULL"}, StartingPosition="POINT_IN_TIME",
    PointInTimeConfiguration={"PointType": "TIMESTAMP", "StartingPoint": NOW - 600, "EndPoint": NOW + 600},
)["SubscriberArn"]
retained("UpdateSubscriber RevokeResource DescribeSubscriber ListSubscribers", SubscriberArn=subscriber, Arn=subscriber)

part("logs")
logs = Service("logs", logGroupName="g", logStreamName="s", tags={"k": "v"}, retentionInDays=1, name="n", deliveryDestinationName="n")
log_group = logs("CreateLogGroup PutRetentionPolicy CreateLogStream ListLogGroups DescribeLogGroups", kmsKeyId=key)["logGroups"][0]["logGroupArn"]
logs("PutLogEvents", logEvents=[{"timestamp": int(NOW + days * 86_400) * 1_000, "message": "m"} for days in (-20, -2, 0, 1)])
logs("DescribeLogStreams GetLogEvents FilterLogEvents ListTagsLogGroup ListTagsForResource", resourceArn=log_group)
log_policy = tools.policy({"Principal": {"AWS": A}, "Action": "logs:*", "Resource": "*"})
logs("PutResourcePolicy DescribeResourcePolicies", policyName="p", policyDocument=log_policy)
logs("PutDeliverySource GetDeliverySource DescribeDeliverySources", resourceArn=bus_arn(A, "default"), logType="INFO_LOGS")
logs.fields |= {"outputFormat": "json", "deliveryDestinationConfiguration": {"destinationResourceArn": log_group}}
logs("PutDeliveryDestination PutDeliveryDestinationPolicy GetDeliveryDestinationPolicy", deliveryDestinationPolicy=log_policy)
log_destination = logs("DescribeDeliveryDestinations GetDeliveryDestination")["deliveryDestination"]["arn"]
delivery = logs("CreateDelivery", deliverySourceName="n", deliveryDestinationArn=log_destination)["delivery"]["id"]
logs("GetDelivery DescribeDeliveries", id=delivery)

part("lambda")
functions = Service("lambda", FunctionName="f", Name="live", Description="d", Role=role, Runtime="python3.11", Handler="app.handler")
code = scene.zipped({"app.py": "def handler(event, context): raise SystemError"})
function = functions("CreateFunction", Code={"ZipFile": code}, Environment={"Variables": {"k": "v"}}, Tags={"k": "v"})["FunctionArn"]
functions("PublishVersion UpdateFunctionCode UpdateFunctionConfiguration", ZipFile=code, Description="other")
functions("PublishVersion ListVersionsByFunction PutFunctionConcurrency GetFunctionConcurrency", ReservedConcurrentExecutions=1)
functions("CreateAlias UpdateAlias GetAlias ListAliases", FunctionVersion="1", RoutingConfig={"AdditionalVersionWeights": {"2": 0.5}})
functions("UpdateFunctionConfiguration", DeadLetterConfig={"TargetArn": queue_arn(A, "q")})
destinations = {kind: {"Destination": queue_arn(A, "q")} for kind in ("OnSuccess", "OnFailure")}
functions("PutFunctionEventInvokeConfig", MaximumRetryAttempts=1, MaximumEventAgeInSeconds=60, DestinationConfig=destinations)
functions("UpdateFunctionEventInvokeConfig GetFunctionEventInvokeConfig ListFunctionEventInvokeConfigs")
functions("AddPermission GetPolicy", StatementId="s", Action="lambda:InvokeFunction", Principal=A)
functions("UpdateFunctionConfiguration", LoggingConfig={"LogFormat": "JSON", "ApplicationLogLevel": "INFO", "SystemLogLevel": "INFO"})
functions("GetFunction GetFunctionConfiguration GetFunctionCodeSigningConfig ListFunctions ListTags", Resource=function)
scene.start_worker(functions.client, "f")
functions("Invoke")
mapping = {
    "EventSourceArn": queue_arn(A, "q"), "FilterCriteria": {"Filters": [{"Pattern": pattern}]},
    "ScalingConfig": {"MaximumConcurrency": 2}, "FunctionResponseTypes": ["ReportBatchItemFailures"], "Enabled": False,
    "MetricsConfig": {"Metrics": ["EventCount"]},
}
mapping["UUID"] = functions("CreateEventSourceMapping", **mapping)["UUID"]
functions("UpdateEventSourceMapping GetEventSourceMapping ListEventSourceMappings DeleteEventSourceMapping DeleteFunction", **mapping)

part("cloudwatch")
metrics = Service("cloudwatch", **PERIOD, Period=60, Statistics=["Sum", "Average", "Minimum", "Maximum", "SampleCount"])
metric = next(each for each in metrics("ListMetrics", MetricName="MatchedEvents")["Metrics"] if each["Dimensions"])
metrics("GetMetricStatistics", **metric)
metrics("GetMetricStatistics", **metric, Statistics=None, ExtendedStatistics=["p50"])
metrics("GetMetricData", MetricDataQueries=[{"Id": "q", "MetricStat": {"Metric": metric, "Period": 60, "Stat": "Sum"}}])

part("the inventory")
HERE = pathlib.Path(__file__).resolve().parent
marks = {}
for line in (HERE / "response_fields.txt").read_text().splitlines():
    if line and not line.startswith("#"):
        shape, *words = line.split()
        marks |= {f"{shape}.{word[1:]}": word[0] for word in words}
modelled = collections.defaultdict(set)


def classify(service, shape):
    """Adds the fields of a shape to `modelled` under their marks. What is inside a marked field needs no mark."""
    if shape.type_name in ("list", "map"):
        classify(service, shape.member if shape.type_name == "list" else shape.value)
    for name, member in shape.members.items() if shape.type_name == "structure" else ():
        field = f"{service}:{shape.name}.{name}"
        mark = marks.get(field, marks.get(f"*.{name}"))
        modelled[mark].add(field)
        if mark is None:
            classify(service, member)


for service, operation in set(re.findall(r"^(\w+):(\w+)", (HERE / "request_fields.txt").read_text(), re.MULTILINE)):
    if shape := node.client(service, A).meta.service_model.operation_model(operation).output_shape:
        classify(service, shape)
faults = {
    "neither returned nor in response_fields.txt": modelled[None] - returned.keys(),
    "marked as returned, and not returned": (modelled["="] | modelled["0"]) - returned.keys(),
    "marked as empty, and not empty": {field for field in modelled["0"] if any(returned.get(field, []))},
    "marked as absent, and returned": modelled["-"] & returned.keys(),
    "not in the models": {field for field in marks if field[0] != "*"}.difference(*modelled.values()),
}
equal({fault: sorted(fields) for fault, fields in faults.items() if fields}, {})
