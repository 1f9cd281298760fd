import AWSWire
import AccessPolicy
import Authorization
import EventModel
import KeyManagement
import Queues
import SansIO

extension QueueService {
    private typealias NewQueue = (attributes: QueueAttributeRules.Given, tags: TagList)

    var catalogOperations: [DeclaredOperation] {
        let named = Resolver<QueueKey>(["queue"]) { [driver] call throws(AWSError) in
            let name = try QueueInput(call.input).required("QueueName")
            return Resolved(QueueKey(region: call.region, account: call.caller.account, name: name), in: driver)
        }
        let create = AWSOperation(
            "CreateQueue",
            on: named,
            audit: .change("QueueName Attributes{} tags{}"),
            input: [.attributes, .tags("tags")],
            decode: Self.newQueue
        )
        return [
            create.tagging(as: "sqs:TagQueue") { $0.fields.tags }.checking(.send)
                .ignoring(QueueAttributeRules.ignored).run(createQueue),
            AWSOperation("DeleteQueue", on: byURL, audit: .change("QueueUrl")).existing().run(deleteQueue),
            AWSOperation("PurgeQueue", on: byURL, audit: .change("QueueUrl")).existing().run(purgeQueue),
            AWSOperation("GetQueueUrl", on: .byName(in: driver), audit: .read).existing()
                .returning { request throws(AWSError) in
                    ["QueueUrl": .string(QueueURL.text(try request.queue.key, endpoint: request.call.endpoint))]
                },
        ]
    }

    private static func newQueue(_ checker: inout ConstraintChecker) throws(AWSError) -> NewQueue {
        let input = QueueInput(checker)
        let name = try input.required("QueueName")
        let given = try QueueAttributeRules.attributes(in: input) ?? []
        let tags = tagList(try input.pairs("tags") ?? [], of: name)
        try check(queueName: name, given)
        return (given, tags)
    }

    /// Makes the checks of CreateQueue that need no node.
    package static func check(newQueue input: JSONObject) throws(AWSError) {
        var checker = ConstraintChecker(input)
        let (given, tags) = try newQueue(&checker)
        _ = try QueueAttributeRules.changes(given, of: QueueAttributes(), isFIFO: asksForFIFO(given)) { text in
            if let excess = PolicyDocument.excess(compiling: text, work: .ownerless) { return excess }
            do throws(PolicyError) { _ = try PolicyDocument(parsingQueuePolicy: text) } catch {
                return "\(error.reason)"
            }
            return nil
        }
        try tags.check()
        try checkLengths(of: tags.tags)
        _ = try PullTag.asksForPull(tags.tags)
    }

    private func createQueue(_ request: Request<QueueKey, NewQueue>, _ reply: @escaping Respond) throws(AWSError) {
        let (call, key, given, tags) = (
            request.call, request.address, request.fields.attributes, request.fields.tags.tags
        )
        let present = driver.queue(key)
        let isFIFO = Self.asksForFIFO(given)
        let changes = try QueueAttributeRules.changes(
            given,
            of: QueueAttributes(),
            isFIFO: isFIFO,
            fault: { access.fault(inPolicy: $0, work: call.work) }
        )
        try authorizeRedrive(changes, of: key, request.access)
        try Self.checkLengths(of: tags)
        let kind: [QueueAttribute] = try PullTag.asksForPull(tags) ? [.pull] : []
        // Both the value that a client has set and the one that it reads back name the existing queue.
        var compared: QueueAttributeRules.Given =
            present != nil && isUnencrypted ? given.filter { $0 != (Self.managedEncryption, "false") } : given
        if let stored: String = present?.attributes.policy {
            compared = compared.map {
                $0.key == "Policy" && Self.isSame(policy: $0.value, as: stored, of: key) ? ($0.key, stored) : $0
            }
        }
        binding(key, isNew: true, changes, call, reply) { [self] reply in
            // Empty values go along, because all are compared with those of an existing queue.
            driver.create(
                key,
                attributes: compared.map { QueueAttribute($0.key, $0.value) } + kind,
                tags: tags
            ) { [self] result in
                if case .success = result, present == nil { tellDoubts(changes, of: key) }
                Self.answer(result, queue: key.name, reply) { queue in
                    .success(["QueueUrl": .string(QueueURL.text(queue.key, endpoint: call.endpoint))])
                }
            }
        }
    }

    private func deleteQueue(_ request: QueueRequest<Void>, _ reply: @escaping Respond) throws(AWSError) {
        let queue = try request.queue
        let condition: JSONValue = request.call.input["OnlyIfEmpty"] ?? .bool(false)
        guard case .bool(let onlyIfEmpty) = condition else {
            throw AWSError(.invalidParameterValue, "OnlyIfEmpty must be true or false.")
        }
        let reply = releasing(queue.key, reply)
        func remove(then release: @escaping QueueDriver.Release) {
            driver.remove(queue.key) { result in
                release()
                Self.answer(result, queue: queue.key.name, reply) { .success(nil) }
            }
        }
        guard onlyIfEmpty else { return remove {} }
        driver.holdIfEmpty(queue.key) { result in
            if case .success(let release?) = result { return remove(then: release) }
            Self.answer(result, queue: queue.key.name, reply) { _ in
                .failure(AWSError(.invalidParameterValue, "The queue is not empty."))
            }
        }
    }

    private func purgeQueue(_ request: QueueRequest<Void>, _ reply: @escaping Respond) throws(AWSError) {
        let queue = try request.queue
        driver.purge(queue.key) { result in
            Self.answer(result, queue: queue.key.name, reply) { .success(nil) }
        }
    }

    private static func asksForFIFO(_ attributes: QueueAttributeRules.Given) -> Bool {
        attributes.contains { $0.key == "FifoQueue" && $0.value == "true" }
    }

    private static func check(queueName name: String, _ attributes: QueueAttributeRules.Given) throws(AWSError) {
        if asksForFIFO(attributes) { return try QueueFIFORules.check(name: name) }
        let isValid = name.utf8.count <= 80 && name.utf8.allSatisfy(QueueBatch.isIDByte)
        guard isValid else {
            throw AWSError(
                .invalidParameterValue,
                "Can only include alphanumeric characters, hyphens, or underscores. 1 to 80 in length"
            )
        }
    }

    /// Checks that the dead-letter queue of a redrive policy is in the same account and region and accepts this queue, and that
    /// the caller is not denied to send there. Returns whether the policy gives the messages a new destination.
    @discardableResult
    func authorizeRedrive(_ changes: [QueueAttributeChange], of key: QueueKey, _ access: CallAuthorizer)
        throws(AWSError) -> Bool
    {
        guard let text = changes.first(where: { $0.name == "RedrivePolicy" })?.value,
            let policy = RedrivePolicy(text)
        else { return false }
        let named: QueueKey? = QueueKey(policy.deadLetterTarget)
        let elsewhere: String = "Dead letter target must be a queue of the same account and region."
        guard let target = named, let queue = driver.queue(target) else {
            // Another cell may have the queue of another account.
            let isForeign: Bool = named.map { $0.account != key.account } ?? false
            throw QueueInput.invalid(
                text,
                "RedrivePolicy",
                isForeign ? elsewhere : "Dead letter target does not exist."
            )
        }
        guard target.account == key.account, target.region == key.region else {
            throw QueueInput.invalid(text, "RedrivePolicy", elsewhere)
        }
        guard !queue.attributes.isPull else { throw QueueInput.invalid(text, "RedrivePolicy", target.pullRefusal) }
        guard queue.attributes.isFIFO == QueueFIFORules.isName(key.name) else {
            let reason = "Dead letter queue must be same type of queue as the source."
            throw QueueInput.invalid(text, "RedrivePolicy", reason)
        }
        if let allow = queue.attributes.redriveAllow, !allow.allows(key.arn) {
            throw QueueInput.invalid(
                text,
                "RedrivePolicy",
                "The RedriveAllowPolicy of the dead letter target does not allow \(key)."
            )
        }
        let former = driver.queue(key)?.attributes.redrive.flatMap { QueueKey($0.deadLetterTarget) }
        guard target != key, target != former else { return false }
        let sending: CausedAction = CausedAction(DeclaredAction.send.name, on: Resolved(queue).resource, for: nil)
        try access.requireCausing(sending.usingKey(to: .send, in: keys))
        return true
    }
}
