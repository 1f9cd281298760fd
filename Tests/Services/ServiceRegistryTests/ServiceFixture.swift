import EventModel
import MemoryPorts
import PeerProtocol
import SansIO
import Testing

@testable import Deduplication
@testable import Router

/// How the conformance test gives an account data in one durable service, and reads it back.
struct ServiceFixture: Sendable {
    /// Part of what ``read`` returns while the data is there.
    let evidence: String
    var moves = true
    /// Whether the data expires by itself instead of being purged. docs/reference/tenants.md must list it.
    var outlivesPurge = false
    let fill: @Sendable (TestClient) throws -> Void
    let read: @Sendable (TestClient) throws -> String

    /// By the name of the service.
    static let all: [String: ServiceFixture] = [
        "function-code": functionCode, "function-code-parts": functionCode,
        "partner-registration": eventSources, "event-source": eventSources, "partner-source": eventSources,
        "kms-key": keys, "kms-alias": keys, "kms-lifecycle": keys, "data-key": keys, "key-pause": keyPauses,
        "iam-identity": iam, "iam-policy": iam, "iam-key": iam, "iam-provider": iam, "iam-placeholders": iam,
        "iam-former-name": formerNames, "usage": usage,
        "catalog": catalog, "queues": queues, "schedules": schedules, "deliveries": deliveries, "metrics": metrics,
        "duplicate-window": window, "connection": connections, "api-destination": destinations, "functions": functions,
        "archives": archives, "replays": replays, "note": notes, "session-key": sessionKeys,
        "mqtt-destination": brokerDestinations, "mqtt-destination-connections": brokerDestinations,
        "pipe": pipes, "pollers": mappings, "event-source-mapping": mappings,
        "log-group": logs, "log-stream": logs, "log-events": logs, "log-policy": logs, "log-delivery": logs,
        "retained-bus": retainedBuses, "retained-log": retainedBusesWithKeys,
        "webhook-source": webhookSources, "webhook-receipts": webhookSources,
        "mqtt-source": brokerSources, "mqtt-subscriptions": brokerSources,
        "service-event-grants": serviceEventGrants, "calls": calls,
        "kept-letters": keptLetters, "keep-opt-out": keepOptOuts,
        "letter-retention": letterRetentions,
        "deleted-bus-policy": deletedBusPolicies,
        "edge-retentions": edgeRetentions, "former-targets": formerTargets,

        "subscriber": logSubscribers, "subscriber-position": logSubscribers, "subscriber-pumps": logSubscribers,
        "subscriber-detachment": logSubscribers,
        "role-binding": roleBindings, "suspension": suspensions,
        "missing-periods": missingPeriods,
        "bus-reader": busReaders, "bus-revocation": busReaders,
        "stack": stacks, "account": accountRecords, "target-health": health,
    ]

    /// Data with special settings, in services that ``all`` has too.
    static let variants: [String: ServiceFixture] = [
        "function-destinations": functionDestinations,
        "signed-webhooks": signingConnections,
        "original-cloudevents": originalCloudEvents,
        "paused-endpoints": pausedEndpoints,
        "api-destination-settings": destinationSettings,
        "remote-targets": remoteTargets,
        "quoted-paths": quotedPaths,
        "quoted-pipe-paths": quotedPipePaths,
        "webhook-source-settings": webhookSourceSettings,
        "subscribed-targets": subscribedTargets,
        "subscriber-letters": subscriberLetters,
    ]

    private static let start = VirtualShard().now.milliseconds / 1_000

    static let catalog = Self(evidence: "'Id':'t'") {
        try $0.call("sqs", "CreateQueue", "'QueueName':'q'")
        try $0.call("events", "CreateEventBus", "'Name':'b'")
        try $0.putRule(target: $0.arn("sqs", "q"))
    } read: {
        try $0.send("events", "ListTargetsByRule", "'Rule':'r'").body
            + $0.send("events", "DescribeEventBus", "'Name':'b'").body
    }

    static let remoteTargets = Self(evidence: "999999999999") {
        try $0.putRule(target: "arn:aws:sqs:us-east-1:999999999999:q")
    } read: {
        try $0.send("events", "ListTargetsByRule", "'Rule':'r'").body
    }

    static let queues = Self(evidence: "'ApproximateNumberOfMessages':'1'") {
        try $0.call("sqs", "CreateQueue", "'QueueName':'q'")
        try $0.call("sqs", "SendMessage", "'QueueUrl':'q','MessageBody':'hello'")
    } read: {
        try $0.send("sqs", "GetQueueAttributes", "'QueueUrl':'q','AttributeNames':['All']").body
    }

    /// A request without effect shows whether its key is known, and leaves no record.
    static let calls = Self(evidence: "Idempotency-Key") {
        var client = $0
        client.unsignedHeaders = [HTTPField("idempotency-key", "k")]
        try catalog.fill(client)
        try client.putEvent()
    } read: {
        var client = $0
        client.unsignedHeaders = [HTTPField("idempotency-key", "k")]
        return try client.send("events", "PutEvents", "'Entries':[{'Source':'s'}]").body
    }

    /// Each account is its own partner.
    static let eventSources = Self(evidence: "'ACTIVE'") {
        let name = "'aws.partner/\($0.account)/a/b'"
        try $0.call("events", "CreatePartnerEventSource", "'Name':\(name),'Account':'\($0.account)'")
        try $0.call("events", "CreateEventBus", "'Name':\(name),'EventSourceName':\(name)")
        try $0.call("events", "PutRule", #"'Name':'r','EventBusName':\#(name),'EventPattern':'{\'a\':[1]}'"#)
    } read: { client in
        let name = "'aws.partner/\(client.account)/a/b'"
        return try ["DescribeEventSource", "ListPartnerEventSourceAccounts", "ListRules"].map {
            try client.send("events", $0, "'Name':\(name),'EventSourceName':\(name),'EventBusName':\(name)").body
        }.joined()
    }

    static let schedules = Self(evidence: "at(2100") {
        let target = "'Target':{'Arn':'\($0.arn("sqs", "q"))','RoleArn':'arn:aws:iam::\($0.account):role/r'}"
        let timing = "'ScheduleExpression':'at(2100-01-01T00:00:00)','FlexibleTimeWindow':{'Mode':'OFF'}"
        try $0.call("scheduler", "POST /schedule-groups/g")
        try $0.call("scheduler", "POST /schedules/s", "'GroupName':'g',\(timing),\(target)")
    } read: {
        try $0.send("scheduler", "GET /schedules/s?groupName=g").body
    }

    static let deliveries = Self(evidence: "[1]") {
        try functions.fill($0)
        try $0.putRule(target: $0.arn("lambda", "function:f"))
        try $0.putEvent()
    } read: { client in
        let own = client.host.router.waitingTargets.filter { $0.rule == client.arn("events", "rule/r") }
        return "\(own.map { $0.fresh + $0.parked })"
    }

    static let metrics = Self(evidence: "MatchedEvents", moves: false) { client in
        try catalog.fill(client)
        try client.putEvent()
        try client.host.advance(by: .seconds(61))
        try client.host.advance {
            try client.host.rows(of: client.account).contains { $0.hasPrefix(MetricStore.prefix) }
        }
    } read: {
        try $0.call("monitoring", "ListMetrics", "'MetricName':'MatchedEvents'")
    }

    private static let delivery = DeliveryID(event: 1, target: 2)
    private static let sender = DuplicateWindow.Sender(cell: "far", origin: 3)

    static let window = Self(evidence: "true", outlivesPurge: true) { client in
        let (ids, bus) = (client.host.router.context.duplicates, client.arn("events", "event-bus/default"))
        ids.note(delivery, from: sender, on: bus)
        try client.host.wait { ids.adopt(ids.window.record(from: sender.cell, on: bus), completion: $0) }.get()
    } read: {
        "\($0.host.router.context.duplicates.contains(delivery, from: sender, on: $0.arn("events", "event-bus/default")))"
    }

    static let connections = Self(evidence: "'AUTHORIZED'") {
        let key = "{'ApiKeyAuthParameters':{'ApiKeyName':'k','ApiKeyValue':'v'}}"
        try $0.call("events", "CreateConnection", "'Name':'c','AuthorizationType':'API_KEY','AuthParameters':\(key)")
    } read: {
        try $0.send("events", "DescribeConnection", "'Name':'c'").body
    }

    static let destinations = Self(evidence: "'ACTIVE'") {
        try connections.fill($0)
        let texts = try connections.read($0).split(separator: "'")
        let connection = try #require(texts.first { $0.hasPrefix("arn:aws:events:") })
        let endpoint = "'InvocationEndpoint':'https://hooks.example.com/in','HttpMethod':'POST'"
        try $0.call("events", "CreateApiDestination", "'Name':'d','ConnectionArn':'\(connection)',\(endpoint)")
    } read: {
        try $0.send("events", "DescribeApiDestination", "'Name':'d'").body
    }

    static let pausedEndpoints = Self(evidence: "'Paused':true") {
        try destinations.fill($0)
        try $0.call("sources", "PauseConnection", "'Name':'c'")
        try $0.call("sources", "PauseApiDestination", "'Name':'d'")
    } read: {
        try connections.read($0) + destinations.read($0)
    }

    static let functions = Self(evidence: "lambda:InvokeFunction") {
        try $0.call("lambda", "POST /busbar/functions/f/next", "'Worker':'w','TimeoutSeconds':60")
        let statement = "'StatementId':'s','Action':'lambda:InvokeFunction','Principal':'events.amazonaws.com'"
        try $0.call("lambda", "POST /2015-03-31/functions/f/policy", statement)
    } read: {
        try $0.send("lambda", "GET /2015-03-31/functions/f/policy").body
    }

    static let archives = Self(evidence: "'EventCount':1") {
        try $0.call(
            "events",
            "CreateArchive",
            "'ArchiveName':'a','EventSourceArn':'\($0.arn("events", "event-bus/default"))'"
        )
        try $0.putEvent()
        try $0.host.advance(by: .seconds(11))
    } read: {
        try $0.send("events", "DescribeArchive", "'ArchiveName':'a'").body
    }

    static let replays = Self(evidence: "'COMPLETED'") {
        try archives.fill($0)
        let route =
            "'EventSourceArn':'\($0.arn("events", "archive/a"))','Destination':{'Arn':'\($0.arn("events", "event-bus/default"))'}"
        try $0.call(
            "events",
            "StartReplay",
            "'ReplayName':'p',\(route),'EventStartTime':\(start - 60),'EventEndTime':\(start + 5)"
        )
    } read: {
        try $0.send("events", "DescribeReplay", "'ReplayName':'p'").body
    }

    static let notes = Self(evidence: "'Value':'v'}],'Secret':'hidden'") {
        try $0.call("notes", "PutNote", "'Name':'a/b','Text':'t','Secret':'hidden','Tags':[{'Key':'k','Value':'v'}]")
    } read: {
        try $0.send("notes", "GetNote", "'Name':'a/b'").body
    }
}
