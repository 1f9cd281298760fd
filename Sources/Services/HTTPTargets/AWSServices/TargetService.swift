import Delivery
import EventModel
import Router
import SansIO

/// A service with AWS's interface as a target: its protocol, and the call that EventBridge makes for an event
/// (spec: patterns §4.9).
struct TargetService: Sendable {
    /// How a call is written.
    enum Wire: Sendable {
        /// AWS JSON: the operation is in `x-amz-target` behind the prefix.
        case json(prefix: String, version: String)
        /// The query protocol: a form with the operation as `Action`.
        case query(version: String)
        /// REST-JSON: the path says what is called, and the body is the payload.
        case rest
    }

    /// The name in ARNs, in signatures and in host names.
    let name: String
    /// The name in error texts, as AWS's own client has it.
    let title: String
    /// What is behind the account in the ARN of a target.
    let resource: String
    /// The IAM action that a rule's role needs.
    let action: String
    let wire: Wire
    let operation: String
    /// Whether a target needs a role (spec: control §10.1).
    var needsRole = false
    /// Whether this node has the service itself, for ARNs without an endpoint.
    var isServedHere = false
    /// Errors which mean that an earlier attempt has succeeded.
    var repeats: Set<String> = []
    /// The member of ``operation`` with what is for the event; nil if there is no such member around it.
    var member: String?
    /// The operation for several events, if there is one. It can be the same.
    var batch: ServiceBatch?
    let input: @Sendable (ServiceEvent) -> Result<ServiceInput, DeliveryFailure>

    static let all = [topics, queues, workflows, streams, firehoses, logs, buses, functions]

    /// The service of an ARN that can be a target; nil for every other ARN.
    static func of(_ arn: ARN) -> TargetService? {
        guard let service = all.first(where: { $0.name == arn.service }) else { return nil }
        // Other ARNs of `events` are API destinations.
        return arn.service == "events" && !LocalBusTarget.isBus(arn) ? nil : service
    }

    private static let topics = TargetService(
        name: "sns",
        title: "AmazonSNS",
        resource: "",
        action: "sns:Publish",
        wire: .query(version: "2010-03-31"),
        operation: "Publish",
        batch: ServiceBatch(
            operation: "PublishBatch",
            entries: "PublishBatchRequestEntries",
            answer: .lists,
            maximumEntries: 10,
            maximumBytes: 256 << 10
        )
    ) { event in
        var members: JSONObject = ["Message": .string(event.text)]
        if event.name.hasSuffix(".fifo") {
            members["MessageGroupId"] = .string(event.messageGroup ?? "default")
            members["MessageDeduplicationId"] = .string(event.payload.piped?.deduplicationID ?? event.uniqueName)
        }
        return .success(.members(members, of: ["TopicArn": .string(event.arn.description)]))
    }

    private static let queues = TargetService(
        name: "sqs",
        title: "AmazonSQS",
        resource: "",
        action: "sqs:SendMessage",
        wire: .json(prefix: "AmazonSQS", version: "1.0"),
        operation: "SendMessage",
        isServedHere: true,
        batch: ServiceBatch(
            operation: "SendMessageBatch",
            entries: "Entries",
            answer: .lists,
            maximumEntries: 10,
            // AWS takes 1 MB since August 2025, others do not.
            maximumBytes: 256 << 10
        )
    ) { event in
        var members: JSONObject = ["MessageBody": .string(event.text)]
        members["MessageGroupId"] = event.messageGroup.map(JSONValue.string)
        if let record = event.payload.piped, event.name.hasSuffix(".fifo") {
            members["MessageDeduplicationId"] = .string(record.deduplicationID ?? record.id)
        }
        if !event.payload.traceHeader.isEmpty {
            let header: JSONObject = ["DataType": "String", "StringValue": .string(event.payload.traceHeader)]
            members["MessageSystemAttributes"] = .object(["AWSTraceHeader": .object(header)])
        }
        let url = "\(event.url)/\(event.arn.account)/\(event.arn.resource)"
        return .success(.members(members, of: ["QueueUrl": .string(url)]))
    }

    private static let workflows = TargetService(
        name: "states",
        title: "AWSStepFunctions",
        resource: "stateMachine:",
        action: "states:StartExecution",
        wire: .json(prefix: "AWSStepFunctions", version: "1.0"),
        operation: "StartExecution",
        needsRole: true,
        // The name of the execution belongs to the delivery, so an earlier attempt has started it. Express workflows do not
        // compare names, and run again.
        repeats: ["ExecutionAlreadyExists"]
    ) { event in
        .success(
            .members(
                ["name": .string(event.uniqueName), "input": .string(event.text)],
                of: ["stateMachineArn": .string(event.arn.description)]
            )
        )
    }

    private static let streams = TargetService(
        name: "kinesis",
        title: "AmazonKinesis",
        resource: "stream/",
        action: "kinesis:PutRecord",
        wire: .json(prefix: "Kinesis_20131202", version: "1.1"),
        operation: "PutRecord",
        needsRole: true,
        batch: ServiceBatch(
            operation: "PutRecords",
            entries: "Records",
            answer: .elements("Records"),
            maximumEntries: 500,
            maximumBytes: 5 << 20
        )
    ) { event in
        .success(
            .members(
                [
                    "Data": .string(Base64.encode(Array(event.payload.body))),
                    "PartitionKey": .string(event.partitionKey ?? event.uniqueName),
                ],
                // The name alone would mean a stream of the access key's account. Older emulators know only the name.
                of: ["StreamName": .string(event.name), "StreamARN": .string(event.arn.description)]
            )
        )
    }

    private static let firehoses = TargetService(
        name: "firehose",
        title: "AmazonKinesisFirehose",
        resource: "deliverystream/",
        action: "firehose:PutRecord",
        wire: .json(prefix: "Firehose_20150804", version: "1.1"),
        operation: "PutRecord",
        needsRole: true,
        member: "Record",
        batch: ServiceBatch(
            operation: "PutRecordBatch",
            entries: "Records",
            answer: .elements("RequestResponses"),
            maximumEntries: 500,
            maximumBytes: 4 << 20
        )
    ) { event in
        .success(
            .members(
                ["Data": .string(Base64.encode(Array(event.payload.body)))],
                of: ["DeliveryStreamName": .string(event.name)]
            )
        )
    }

    private static let logs = TargetService(
        name: "logs",
        title: "AWSLogs",
        resource: "log-group:",
        action: "logs:PutLogEvents",
        wire: .json(prefix: "Logs_20140328", version: "1.1"),
        operation: "PutLogEvents",
        isServedHere: true,
        // Of a log stream.
        repeats: ["ResourceAlreadyExistsException"],
        batch: ServiceBatch(
            operation: "PutLogEvents",
            entries: "logEvents",
            answer: .rejection,
            maximumEntries: 10_000,
            maximumBytes: 1 << 20
        )
    ) { event in
        event.target.logEvent(of: event.payload).map { time, message in
            .members(
                ["timestamp": .integer(time.milliseconds), "message": .string(message)],
                of: ["logGroupName": .string(event.name), "logStreamName": .string(event.target.logStream)]
            )
        }
    }

    private static let buses = TargetService(
        name: "events",
        title: "AmazonEventBridge",
        resource: "event-bus/",
        action: "events:PutEvents",
        wire: .json(prefix: "AWSEvents", version: "1.1"),
        operation: "PutEvents",
        isServedHere: true,
        batch: ServiceBatch(
            operation: "PutEvents",
            entries: "Entries",
            answer: .elements("Entries"),
            maximumEntries: 10,
            // AWS takes 1 MB since January 2026, others do not.
            maximumBytes: 256 << 10
        )
    ) { event in
        event.busEntry.map { .members($0, of: [:]) }
    }

    private static let functions = TargetService(
        name: "lambda",
        title: "AWSLambda",
        resource: "function:",
        action: "lambda:InvokeFunction",
        wire: .rest,
        operation: "Invoke",
        isServedHere: true
    ) { event in
        // The name alone would mean a function of the access key's account. A version or an alias can follow it.
        let parts = event.name.split(separator: ":", maxSplits: 1).map(String.init)
        var function = event.arn
        function.resource = "function:\(parts.first ?? "")"
        let encoded = { (text: String) in String(decoding: URLEncoding.encode(text), as: UTF8.self) }
        var path = "/2015-03-31/functions/\(encoded(function.description))/invocations"
        if parts.count == 2 { path += "?Qualifier=\(encoded(parts[1]))" }
        let waits: Bool = event.payload.piped?.wantsResponse == true || event.payload.subscribed?.isSynchronous == true
        let type = waits ? "RequestResponse" : "Event"
        var headers = [HTTPField("x-amz-invocation-type", type)]
        let trace = event.payload.traceHeader
        // The sender of the event chooses the text, and a header takes only some.
        if !trace.isEmpty, trace.utf8.allSatisfy({ (0x20...0x7E).contains($0) }) {
            headers.append(HTTPField("x-amzn-trace-id", trace))
        }
        return .success(.body(Array(event.payload.body), path: path, headers: headers))
    }
}

extension TargetService {
    /// The operation for some events of one resource, and its members.
    func call(for events: [JSONObject], of resource: JSONObject) -> (operation: String, members: JSONObject) {
        var members = resource
        if let batch, events.count > 1 || batch.operation == operation {
            let entries = events.enumerated().map { index, event in
                var entry: JSONObject = batch.answer == .lists ? ["Id": .string("\(index)")] : [:]
                entry.members += event.members
                return JSONValue.object(entry)
            }
            members[batch.entries] = .array(entries)
            return (batch.operation, members)
        }
        for event in events {
            if let member { members[member] = .object(event) } else { members.members += event.members }
        }
        return (operation, members)
    }
}

/// What a service gets for an event.
enum ServiceInput {
    /// The members that an operation of AWS JSON or of the query protocol has for the event, and those that name the resource.
    case members(JSONObject, of: JSONObject)
    /// A body as it is, for REST-JSON.
    case body([UInt8], path: String, headers: [HTTPField])
}
