import AWSWire
import AccessPolicy
import Authorization
import EventModel
import KeyManagement
import Queues
import SansIO
import StorePorts

extension QueueService {
    /// Not an attribute of AWS, so `All` does not include it.
    private static let ageAttribute: String = "ApproximateAgeOfOldestMessage"
    static let managedEncryption: String = "SqsManagedSseEnabled"

    /// Whether no queue is encrypted, whatever its attributes ask for.
    var isUnencrypted: Bool { keys?.isStoreEncrypted == false }

    var attributeOperations: [DeclaredOperation] {
        let get = AWSOperation(
            "GetQueueAttributes",
            on: byURL,
            audit: .read,
            input: [.attributeNames],
            output: [.attributes]
        ) {
            input throws(AWSError) in try QueueInput(input).strings("AttributeNames") ?? []
        }
        let set = AWSOperation(
            "SetQueueAttributes",
            on: byURL,
            audit: .change("QueueUrl Attributes{}"),
            input: [.attributes]
        ) {
            input throws(AWSError) -> QueueAttributeRules.Given in
            guard let given = try QueueAttributeRules.attributes(in: QueueInput(input)) else {
                throw QueueInput.missing("Attributes")
            }
            return given
        }
        return [
            get.existing().run(getQueueAttributes),
            set.existing().checking(.send, .receive).ignoring(QueueAttributeRules.ignored).run(setQueueAttributes),
        ]
    }

    private func getQueueAttributes(_ request: QueueRequest<[String]>, _ reply: @escaping Respond) throws(AWSError) {
        let queue: Queue = try request.queue
        let names: [String] = request.fields.filter { $0 != Self.ageAttribute }
        let asksForAge: Bool = names.count < request.fields.count
        let all = names.contains { $0 == "All" }
        for name in names where name != "All" && !QueueAttributeRules.contains(QueueAttributeRules.readable, name) {
            throw QueueAttributeRules.unknown(name)
        }
        let wanted = QueueAttributeRules.readable.filter { all || QueueAttributeRules.contains(names, $0) }
        guard asksForAge || wanted.contains(where: { $0.utf8.starts(with: "Approximate".utf8) }) else {
            return reply(.success(attributes(wanted, of: queue, QueueCounts(visible: 0, inFlight: 0, delayed: 0))))
        }
        driver.counts(of: queue.key) { [self] result in
            let age: String? = asksForAge ? driver.ageOfOldestMessage(in: queue.key).map { String($0) } : nil
            Self.answer(result, queue: queue.key.name, reply) { counts in
                .success(attributes(wanted + (age == nil ? [] : [Self.ageAttribute]), of: queue, counts, age: age))
            }
        }
    }

    private func setQueueAttributes(_ request: QueueRequest<QueueAttributeRules.Given>, _ reply: @escaping Respond)
        throws(AWSError)
    {
        let queue = try request.queue
        let isFIFO = queue.attributes.isFIFO
        let changes = try QueueAttributeRules.changes(
            request.fields,
            of: queue.attributes,
            isFIFO: isFIFO,
            fault: { access.fault(inPolicy: $0, work: request.call.work) }
        )
        if let expected = request.call.input["ExpectedPolicy"] {
            // The changes also have what the queue's other attributes imply.
            guard let text = expected.string, request.fields.count == 1,
                let change = changes.first(where: { $0.name == "Policy" })
            else {
                throw AWSError(
                    .invalidParameterValue,
                    "ExpectedPolicy is a text, and needs Policy as the only attribute."
                )
            }
            return replacePolicy(of: queue.key, expecting: text, by: change, reply)
        }
        if try authorizeRedrive(changes, of: queue.key, request.access) {
            // Otherwise the caller could read the messages in a dead-letter queue of its own.
            let reading: CausedAction = CausedAction(DeclaredAction.receive.name, on: request.resource, for: nil)
            try request.access.requireCausing(reading.usingKey(to: .receive, in: keys))
        }
        binding(queue.key, isNew: false, changes, request.call, reply) { [self] reply in
            driver.update(queue.key, attributes: changes) { [self] result in
                if case .success = result { tellDoubts(changes, of: queue.key) }
                Self.answer(result, queue: queue.key.name, reply) { .success(nil) }
            }
        }
    }

    private func replacePolicy(
        of queue: QueueKey,
        expecting expected: String,
        by change: QueueAttributeChange,
        _ reply: @escaping Respond
    ) {
        var isStale: Bool = false
        driver.updatePolicy(of: queue) { (present: String?) -> String? in
            isStale = !Self.isSame(policy: present ?? "", as: expected, of: queue)
            return isStale ? present : change.value
        } completion: { [self] result in
            if case .success = result, !isStale { tellDoubts([change], of: queue) }
            Self.answer(result, queue: queue.name, reply) { isStale ? .failure(.stalePolicy) : .success(nil) }
        }
    }

    private func attributes(_ names: [String], of queue: Queue, _ counts: QueueCounts, age: String? = nil)
        -> JSONObject
    {
        var attributes = JSONObject()
        for name in names {
            let value: String?
            switch name {
            case "ApproximateNumberOfMessages": value = String(counts.visible)
            case "ApproximateNumberOfMessagesDelayed": value = String(counts.delayed)
            case "ApproximateNumberOfMessagesNotVisible": value = String(counts.inFlight)
            case Self.ageAttribute: value = age
            case "CreatedTimestamp": value = String(queue.createdAt.seconds)
            case "LastModifiedTimestamp": value = String(queue.modifiedAt.seconds)
            case "QueueArn": value = queue.arn.description
            case "Policy": value = queue.attributes.policy.map { Self.shown(policy: $0, of: queue.key) }
            default: value = queue.attributes.effective(name)
            }
            if let value { attributes[name] = .string(value) }
        }
        guard !attributes.members.isEmpty else { return [:] }
        // Stacks compare and export the setting, which holds as soon as the store is encrypted.
        let isIneffective: Bool = isUnencrypted && attributes[Self.managedEncryption]?.string == "true"
        if isIneffective { attributes[Self.managedEncryption] = .string("false") }
        // SDKs ignore the other fields.
        var output: JSONObject = ["Attributes": .object(attributes)]
        if isIneffective { output["IneffectiveAttributes"] = .object([Self.managedEncryption: .string("true")]) }
        if queue.attributes.isPull { output["IsPull"] = true }
        return output
    }

    /// A policy as it reads back.
    private static func shown(policy: String, of queue: QueueKey) -> String {
        AccountPrincipals.expanded(in: policy, partition: ARN.partition(of: queue.region))
    }

    static func isSame(policy: String, as other: String, of queue: QueueKey) -> Bool {
        shown(policy: policy, of: queue).utf8.elementsEqual(shown(policy: other, of: queue).utf8)
    }
}
