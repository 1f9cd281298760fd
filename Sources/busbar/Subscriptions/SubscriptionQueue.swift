import EventModel
import Queues
import SansIO
import StackCalls
import StorePorts

/// A queue of the subscriber, for its events or its dead letters.
struct SubscriptionQueue {
    let name: String
    let calls: SubscriptionCalls
    /// Whether ``createIfMissing()`` makes a pull queue.
    var wantsPull: Bool = false

    var arn: String { calls.arn("sqs", name) }
    var isFIFO: Bool { name.hasSuffix(".fifo") }

    /// Nil if the queue does not exist.
    func attributes() throws(CallFailure) -> JSONObject? { try describe(["All"])?["Attributes"]?.object }

    /// The response to GetQueueAttributes; nil if the queue does not exist.
    func describe(_ names: [String]) throws(CallFailure) -> JSONObject? {
        try calls.read(.sqs, "GetQueueAttributes", ["QueueUrl": .string(name), "AttributeNames": .strings(names)])
    }

    /// Nil if the queue does not exist.
    func isPull() throws(CallFailure) -> Bool? { try describe(["QueueArn"]).map { $0["IsPull"] == true } }

    /// Without the permission to ask for it, this is the name, which a node takes in its place.
    func url() throws(CallFailure) -> String {
        try calls.readIfAllowed(.sqs, "GetQueueUrl", ["QueueName": .string(name)])?["QueueUrl"]?.string ?? name
    }

    /// `use` is what a pull queue cannot take.
    func refuseIfPull(for use: String) throws {
        guard try isPull() == true else { return }
        throw AdvisedFailure(
            "\(name) is a pull queue, which shows the events of one subscriber and takes no \(use).",
            "Name another queue. Nothing was changed."
        )
    }

    func createIfMissing() throws {
        guard try attributes() == nil else { return }
        var input: JSONObject = ["QueueName": .string(name)]
        if isFIFO { input["Attributes"] = .object(["FifoQueue": "true"]) }
        if wantsPull { return try createPull(input) }
        try calls.change(.sqs, "CreateQueue", input)
    }

    /// A cell that is being upgraded refuses the queue. If its leader is the older member, that takes the tag for any other.
    private func createPull(_ input: JSONObject) throws {
        let tooOld = AdvisedFailure(
            "Your cell cannot have pull queues until its operator has upgraded all its members.",
            "Repeat the command then, or add --queue \(name) now for a queue that gets copies. Nothing was changed."
        )
        do throws(CallFailure) {
            try calls.change(.sqs, "CreateQueue", input.adding(["tags": .object([QueueAttributes.pullTag: "true"])]))
        } catch {
            guard error.message.contains(StoreError.upgradeRequired) else { throw error }
            throw tooOld
        }
        guard !calls.isDryRun, try isPull() == false else { return }
        try calls.change(.sqs, "DeleteQueue", ["QueueUrl": .string(name)])
        throw tooOld
    }

    /// What a role needs to send to this queue.
    func grants() throws(CallFailure) -> [JSONValue] {
        let send: JSONValue = EditedPolicy.statement(allowing: ["sqs:SendMessage"], on: arn)
        guard let id: String = try attributes()?["KmsMasterKeyId"]?.string, !id.isEmpty,
            !id.hasBytePrefix("alias/aws/"),
            let key = try calls.read(.kms, "DescribeKey", ["KeyId": .string(id)])?["KeyMetadata"]?.object?["Arn"]?
                .string
        else { return [send] }
        return [send, EditedPolicy.statement(allowing: ["kms:GenerateDataKey", "kms:Decrypt"], on: key)]
    }

    func admitLetters(of parts: SubscriptionParts) throws {
        try editPolicy { (policy: inout EditedPolicy) in
            if policy.statements.isEmpty { policy.statements.append(ownRules) }
            if !policy.contains(letters(of: parts)) { policy.statements.append(letters(of: parts)) }
        }
    }

    func stopAdmittingLetters(of parts: SubscriptionParts) throws {
        try editPolicy { (policy: inout EditedPolicy) in
            policy.statements.removeAll { $0.isEquivalent(to: letters(of: parts)) }
            if policy.statements.count == 1, policy.contains(ownRules) { policy.statements = [] }
        }
    }

    /// A queue without a policy accepts the rules of its account. Its first policy must not end that.
    private var ownRules: JSONValue {
        let account: JSONValue = .object(["aws:SourceAccount": .string(calls.account.description)])
        return EditedPolicy.statementForRules(
            sid: "BusbarOwnRules",
            action: "sqs:SendMessage",
            on: arn,
            if: ["StringEquals": account]
        )
    }

    private func letters(of parts: SubscriptionParts) -> JSONValue {
        EditedPolicy.statementForRules(sid: parts.localName, action: "sqs:SendMessage", on: arn, if: parts.fromItsRules)
    }

    private func editPolicy(_ edit: (inout EditedPolicy) -> Void) throws {
        try calls.untilCurrent {
            var policy: EditedPolicy = try EditedPolicy(parsing: try attributes()?["Policy"]?.string)
            let before: [JSONValue] = policy.statements
            edit(&policy)
            guard policy.statements != before else { return }
            let input: JSONObject = [
                "QueueUrl": .string(name), "Attributes": .object(["Policy": .string(policy.text)]),
                "ExpectedPolicy": .string(policy.original),
            ]
            try calls.change(.sqs, "SetQueueAttributes", input)
        }
    }
}

extension SubscriptionQueue {
    /// The pull queue that a subscription gets by default. The name of a queue cannot have a dot.
    init(pullQueueOf parts: SubscriberParts, isOrdered: Bool) {
        let name: String = parts.name.replacing(".", with: "_") + (isOrdered ? ".fifo" : "")
        self.init(name: name, calls: parts.home, wantsPull: true)
    }

    /// Nil unless it is a queue of the account and the region of the calls.
    init?(arn text: String?, calls: SubscriptionCalls) {
        guard let name = text.flatMap({ ARN($0) })?.resource, calls.arn("sqs", name) == text else { return nil }
        self.init(name: name, calls: calls)
    }
}

extension SubscriptionParts {
    /// The condition that only the two rules meet.
    var fromItsRules: JSONObject {
        ["ArnEquals": .object(["aws:SourceArn": .strings([outerRule.arn, innerRule.arn])])]
    }

    /// The dead-letter queues of a name. A rule needs its queue in its own region, so there are two if the regions differ.
    func letterQueues(named name: String?) -> [SubscriptionQueue] {
        guard let name else { return [] }
        let places: [SubscriptionCalls] = away.region == home.region ? [home] : [home, away]
        return places.map { SubscriptionQueue(name: name, calls: $0) }
    }

    /// The subscriber's queue that a target has for dead letters.
    func letterQueue(of target: JSONObject?) -> SubscriptionQueue? {
        SubscriptionQueue(arn: target?["DeadLetterConfig"]?.object?["Arn"]?.string, calls: home)
    }
}
