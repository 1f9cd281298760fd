import EventModel
import SansIO
import StackCalls
import Webhooks

/// Where the events of a subscription end.
enum SubscriptionReceiver {
    case queue(SubscriptionQueue)
    case function(String)
    /// Without the name of a connection, the subscription has its own, which signs the requests.
    case webhook(url: String, connection: String?)

    /// A receiver that exists.
    struct Prepared {
        /// The fields of the target that depend on the receiver.
        var target: JSONObject
        /// What the role needs.
        var grants: [JSONValue]
    }

    /// Refuses a receiver that must exist beforehand and does not.
    func check(for parts: some SubscriptionResources) throws {
        switch self {
        case .function(let name):
            guard try parts.home.read(.lambda, "GetFunctionConfiguration", ["FunctionName": .string(name)]) == nil
            else {
                return
            }
            throw AdvisedFailure(
                "Account \(parts.home.account) has no function \(name) in \(parts.home.region).",
                "Create it with `aws lambda create-function`, and repeat the command."
            )
        case .webhook(_, let name?): _ = try Self.arn(ofConnection: name, parts.home)
        case .queue, .webhook: break
        }
    }

    /// Nil for a webhook that has no API destination yet.
    func arn(for parts: some SubscriptionResources, _ local: LocalResources) -> String? {
        switch self {
        case .queue(let queue): queue.arn
        case .function(let name): parts.home.arn("lambda", "function:\(name)")
        case .webhook: local.destination?["ApiDestinationArn"]?.string
        }
    }

    func prepare(for parts: some SubscriptionResources, _ local: LocalResources) throws -> Prepared {
        switch self {
        case .queue(let queue):
            try queue.createIfMissing()
            var target: JSONObject = ["Arn": .string(queue.arn)]
            if queue.isFIFO { target["SqsParameters"] = .object(["MessageGroupId": .string(parts.name)]) }
            return Prepared(target: target, grants: try queue.grants())
        case .function(let name):
            return Self.prepared(parts.home.arn("lambda", "function:\(name)"), action: "lambda:InvokeFunction")
        case .webhook(let url, let name):
            let connection: JSONValue =
                try name.map { try Self.arn(ofConnection: $0, parts.home) } ?? local.connection?["ConnectionArn"]
                ?? Self.createConnection(for: parts)
            let arn: String = try Self.putDestination(url, connection: connection, present: local.destination, parts)
            return Self.prepared(arn, action: "events:InvokeApiDestination")
        }
    }

    /// Deletes what an earlier run has created for another receiver.
    func deleteLeftovers(of parts: some SubscriptionResources, _ local: LocalResources) throws {
        if case .webhook(_, let name) = self {
            if let name, name != parts.localName { try parts.deleteConnection(local.connection) }
            return
        }
        if parts.isOwn(local.destination) { try parts.home.change(.events, "DeleteApiDestination", parts.named) }
        try parts.deleteConnection(local.connection)
    }

    private static func prepared(_ arn: String, action: String) -> Prepared {
        Prepared(target: ["Arn": .string(arn)], grants: [EditedPolicy.statement(allowing: [action], on: arn)])
    }

    private static func arn(ofConnection name: String, _ calls: SubscriptionCalls) throws -> JSONValue {
        if let arn = try calls.read(.events, "DescribeConnection", ["Name": .string(name)])?["ConnectionArn"] {
            return arn
        }
        throw AdvisedFailure(
            "Account \(calls.account) has no connection \(name) in \(calls.region).",
            "Create it with `aws events create-connection`, or give --no-connection to get signed requests."
        )
    }

    private static func createConnection(for parts: some SubscriptionResources) throws -> JSONValue {
        let calls: SubscriptionCalls = parts.home
        let bytes: [UInt8] = (0..<32).map { _ in UInt8.random(in: .min ... .max) }
        let secret: String = calls.isDryRun ? "SECRET" : StandardWebhooks.secretPrefix + Base64.encode(bytes)
        let key: JSONObject = ["ApiKeyName": "webhook-signature", "ApiKeyValue": .string(secret)]
        let fields: JSONObject = [
            "Description": parts.mark, "AuthorizationType": "API_KEY",
            "AuthParameters": .object(["ApiKeyAuthParameters": .object(key)]),
        ]
        let output: JSONObject = try calls.change(.events, "CreateConnection", parts.named.adding(fields))
        // At once, because a later call may fail, and a repetition cannot read the secret.
        if !calls.isDryRun {
            let line: String = "The signing secret of the webhook, which is shown only now: \(secret)"
            if calls.isJSON { calls.printer.begin(with: "secret", .string(secret)) } else { CommandOutput.show([line]) }
        }
        return output["ConnectionArn"] ?? .string(calls.arn("events", "connection/\(parts.localName)/ID"))
    }

    private static func putDestination(
        _ url: String,
        connection: JSONValue,
        present: JSONObject?,
        _ parts: some SubscriptionResources
    ) throws -> String {
        var input: JSONObject = parts.named.adding(["InvocationEndpoint": .string(url), "ConnectionArn": connection])
        var output: JSONObject = present ?? [:]
        if present == nil {
            input = input.adding(["HttpMethod": "POST", "Description": parts.mark])
            output = try parts.home.change(.events, "CreateApiDestination", input)
        } else if input.members.contains(where: { output[$0.key] != $0.value }) {
            try parts.home.change(.events, "UpdateApiDestination", input)
        }
        // Only a dry run lacks the ARN.
        return output["ApiDestinationArn"]?.string ?? parts.home.arn("events", "api-destination/\(parts.localName)/ID")
    }
}
