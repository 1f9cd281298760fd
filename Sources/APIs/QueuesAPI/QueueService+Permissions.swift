import AWSWire
import AccessPolicy
import Authorization
import EventModel
import Queues
import SansIO

/// The policy of a queue, statement by statement: AddPermission and RemovePermission (spec: control §13.1).
extension QueueService {
    var permissionOperations: [DeclaredOperation] {
        let lists = [
            WireMember("AWSAccountIds", as: "AWSAccountId", .list(.text)),
            WireMember("Actions", as: "ActionName", .list(.text)),
        ]
        return [
            AWSOperation(
                "AddPermission",
                on: byURL,
                audit: .change("QueueUrl Label AWSAccountIds Actions"),
                input: lists
            )
            .existing().run(addPermission),
            AWSOperation("RemovePermission", on: byURL, audit: .change("QueueUrl Label"))
                .existing().run(removePermission),
        ]
    }

    private func addPermission(_ request: QueueRequest<Void>, _ reply: @escaping Respond) throws(AWSError) {
        let queue = try request.queue
        let known = model.operations.values.map { $0.actions[0].name }
        let permission = try QueuePermission(QueueInput(request.call.input), knownActions: known)
        try editPolicy(of: queue, reply) { [access] (policy) throws(AWSError) in
            guard !policy.contains(permission.label) else {
                throw QueueInput.invalid(permission.label, "Label", "Already exists.")
            }
            // A stored policy may have a value that a new one may not.
            let work = request.call.work
            let former = policy.text.flatMap { access.fault(inPolicy: $0, work: work) }
            policy.statements.append(.object(permission.statement(on: queue.key)))
            if former == nil || work.isExhausted,
                let fault = policy.text.flatMap({ access.fault(inPolicy: $0, work: work) })
            {
                throw QueueAttributeRules.invalid("Policy", fault)
            }
        }
    }

    private func removePermission(_ request: QueueRequest<Void>, _ reply: @escaping Respond) throws(AWSError) {
        let queue = try request.queue
        let label = try QueueInput(request.call.input).required("Label")
        try editPolicy(of: queue, usesReserve: true, reply) { (policy) throws(AWSError) in
            guard policy.contains(label) else {
                let reason = policy.statements.isEmpty ? "can't find label." : "can't find label on existing policy."
                throw QueueInput.invalid(label, "Label", reason)
            }
            policy.statements.removeAll { QueuePolicyText.has($0, label) }
        }
    }

    /// Edits the policy of a queue after all earlier changes. What fails now fails without a change.
    private func editPolicy(
        of queue: Queue,
        usesReserve: Bool = false,
        _ reply: @escaping Respond,
        _ edit: @escaping (inout QueuePolicyText) throws(AWSError) -> Void
    ) throws(AWSError) {
        var attempt = try QueuePolicyText(queue.attributes.policy, of: queue.key)
        try edit(&attempt)
        var refusal: AWSError?
        driver.updatePolicy(of: queue.key, usesReserve: usesReserve) { present in
            do throws(AWSError) {
                var policy: QueuePolicyText = try QueuePolicyText(present, of: queue.key)
                try edit(&policy)
                return policy.text
            } catch {
                refusal = error
                return present
            }
        } completion: { [self] result in
            if let refusal { return reply(.failure(refusal)) }
            if case .success = result { tellDoubts([("Policy", attempt.text)], of: queue.key) }
            Self.answer(result, queue: queue.key.name, reply) { .success(nil) }
        }
    }
}

/// What an AddPermission request grants.
private struct QueuePermission {
    private static let maximumActions = 7

    var label: String
    private var accounts: [AccountID]
    private var actions: [String]

    init(_ input: QueueInput, knownActions: [String]) throws(AWSError) {
        label = try input.required("Label")
        guard label.utf8.count <= 80, label.utf8.allSatisfy(QueueBatch.isIDByte) else {
            let reason = "Can only include alphanumeric characters, hyphens, or underscores. 1 to 80 in length"
            throw QueueInput.invalid(label, "Label", reason)
        }
        accounts = []
        for text in try input.strings("AWSAccountIds") ?? [] {
            guard let account = AccountID(text) else {
                throw QueueInput.invalid(text, "PrincipalId", "Unable to verify.")
            }
            accounts.append(account)
        }
        guard !accounts.isEmpty else { throw QueueInput.missing("AWSAccountIds") }
        actions = try input.strings("Actions") ?? []
        guard !actions.isEmpty else { throw QueueInput.missing("Actions") }
        guard actions.count <= Self.maximumActions else {
            let text = "\(actions.count) Actions were found, maximum allowed is \(Self.maximumActions)."
            throw AWSError(.queueOverLimit, text)
        }
        for name in actions where name != "*" {
            guard knownActions.contains("sqs:\(name)") else {
                let reason = "Please refer to the appropriate WSDL for a list of valid actions."
                throw QueueInput.invalid("SQS:\(name)", "ActionName", reason)
            }
            guard !AccessRequest.ownerOnlyActions.contains("sqs:\(name)") else {
                let reason = "Only the queue owner is allowed to invoke this action."
                throw QueueInput.invalid("SQS:\(name)", "ActionName", reason)
            }
        }
    }

    func statement(on queue: QueueKey) -> JSONObject {
        let partition = queue.arn.partition
        let principals = accounts.map { JSONValue.string("arn:\(partition):iam::\($0):root") }
        return [
            "Sid": .string(label), "Effect": "Allow", "Principal": .object(["AWS": Self.oneOrList(principals)]),
            "Action": Self.oneOrList(actions.map { .string("SQS:\($0)") }), "Resource": .string(queue.description),
        ]
    }

    private static func oneOrList(_ values: [JSONValue]) -> JSONValue {
        values.count == 1 ? values[0] : .array(values)
    }
}

/// A policy whose statements change one by one. Its other members stay as they are.
private struct QueuePolicyText {
    private var document: JSONObject
    var statements: [JSONValue]

    /// Reads a policy; nil stands for one without statements.
    init(_ text: String?, of queue: QueueKey) throws(AWSError) {
        let tree: PolicyTree? = text.flatMap { PolicyTree(stored: $0) }
        guard text == nil || tree != nil else {
            let reason: String = "The policy of the queue cannot be read. Replace it with SetQueueAttributes."
            throw AWSError(.invalidParameterValue, reason)
        }
        document = tree?.fields ?? ["Version": "2008-10-17", "Id": .string("\(queue)/SQSDefaultPolicy")]
        statements = tree?.statements ?? []
    }

    /// The text; nil without statements.
    var text: String? {
        guard !statements.isEmpty else { return nil }
        var document = document
        document["Statement"] = .array(statements)
        return JSONValue.object(document).text
    }

    func contains(_ label: String) -> Bool { statements.contains { Self.has($0, label) } }

    static func has(_ statement: JSONValue, _ label: String) -> Bool {
        statement.object?["Sid"]?.string?.utf8.elementsEqual(label.utf8) ?? false
    }
}
