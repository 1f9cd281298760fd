import AWSWire
import Checksums
import EventModel
import KeyManagement
import Queues
import StorePorts

extension QueueService {
    var sendOperations: [DeclaredOperation] {
        let lists = ["MessageAttributes", "MessageSystemAttributes"].flatMap {
            ["\($0).*.StringListValues", "\($0).*.BinaryListValues"]
        }
        let dropped = "receivers get only StringValue or BinaryValue"
        return [
            AWSOperation("SendMessage", on: byURL, audit: .data, input: WireMember.message)
                .existing().checking(step: keyCheck(.send))
                .ignoring(lists.map { IgnoredField($0, dropped) })
                .limited(by: CallLimits.unwritten).run(sendMessage),
            QueueBatch.operation(of: "SendMessage", on: byURL, entry: WireMember.message)
                .existing().checking(step: keyCheck(.send))
                .ignoring(lists.map { IgnoredField("Entries.\($0)", dropped) })
                .limited(by: CallLimits.unwritten).run(sendMessageBatch),
        ]
    }

    private func sendMessage(_ request: QueueRequest<Void>, _ reply: @escaping Respond) throws(AWSError) {
        let (call, queue) = (request.call, try request.queue)
        let rules: QueueMessageRules = try messageRules(of: queue)
        let message = try rules.message(QueueInput(call.input), sender: call.caller.userID)
        guard QueueMessageRules.size(of: message) <= rules.maximumBytes else { throw rules.tooLong(inBatch: false) }
        if let excess = driver.refusals(of: [message], to: queue.key)[0] {
            throw Self.error(.overQuota(excess), queue: queue.key.name)
        }
        send([(0, message)], to: queue, by: call) { [output = call.output] result in
            reply(
                result.map { ids in
                    output.deferred(bytes: 128, hashing: message.body.count) { QueueService.sent(message, ids.first) }
                }
            )
        }
    }

    private func sendMessageBatch(_ request: QueueRequest<Void>, _ reply: @escaping Respond) throws(AWSError) {
        let (call, queue) = (request.call, try request.queue)
        let rules: QueueMessageRules = try messageRules(of: queue)
        var batch = try QueueBatch(QueueInput(call.input), shape: "SendMessageBatchRequestEntry")
        var messages: [(index: Int, message: OutgoingMessage)] = []
        var total = 0
        for (index, entry) in batch.entries.enumerated() {
            do throws(AWSError) {
                let message = try rules.message(entry.input, sender: call.caller.userID)
                let size = QueueMessageRules.size(of: message)
                total += size
                guard size <= rules.maximumBytes else { throw rules.tooLong(inBatch: true) }
                messages.append((index, message))
            } catch {
                if isStrict, error == QueueGroupRules.missingGroup || error == QueueGroupRules.missingDeduplicationID {
                    throw AWSError(.invalidParameterValue, error.message)
                }
                try batch.fail(index, error)
            }
        }
        guard total <= quotas.queueMessageBytes else {
            throw AWSError(
                .batchRequestTooLong,
                "Batch requests cannot be longer than \(quotas.queueMessageBytes) bytes. You have sent \(total) bytes."
            )
        }
        try limit(&messages, of: &batch, to: queue.key)
        guard !messages.isEmpty else { return reply(.success(batch.output)) }
        let (checked, accepted, bytes) = (batch, messages, total)
        send(messages, to: queue, by: call) { [output = call.output] result in
            let members = result.map { ids -> JSONObject? in
                output.deferred(bytes: 160 * ids.count, hashing: bytes) {
                    var batch = checked
                    let digests = MD5.hexDigests(of: accepted.map(\.message.body))
                    for ((sent, id), digest) in zip(zip(accepted, ids), digests) {
                        batch.succeed(sent.index, QueueService.sent(sent.message, id, digest: digest))
                    }
                    return batch.output
                }
            }
            reply(members)
        }
    }

    /// Leaves out the messages that come too fast for their FIFO queue or their group. Clients repeat a call by themselves, but no
    /// single entries, so the call fails if nothing is left of it.
    private func limit(
        _ messages: inout [(index: Int, message: OutgoingMessage)],
        of batch: inout QueueBatch,
        to queue: QueueKey
    ) throws(AWSError) {
        let refusals = driver.refusals(of: messages.map(\.message), to: queue)
        guard !refusals.isEmpty else { return }
        var admitted: [(index: Int, message: OutgoingMessage)] = []
        for (position, entry) in messages.enumerated() {
            guard let excess = refusals[position] else {
                admitted.append(entry)
                continue
            }
            let error = Self.error(.overQuota(excess), queue: queue.name)
            guard refusals.count < batch.entries.count else { throw error }
            batch.note(entry.index, error)
        }
        messages = admitted
    }

    private func messageRules(of queue: Queue) throws(AWSError) -> QueueMessageRules {
        guard !queue.attributes.isPull else { throw Self.error(.pull(queue.key.pullRefusal), queue: queue.key.name) }
        return QueueMessageRules(
            maximumBytes: min(queue.attributes.maximumMessageBytes, quotas.queueMessageBytes),
            groups: QueueGroupRules(attributes: queue.attributes, digest: digest)
        )
    }

    /// The sequence number of a message as clients see it: a number of 128 bits with all its digits, so that texts are in the order of
    /// the numbers. Its last 64 bits tell apart the messages that one event gives to a queue through several targets.
    static func sequenceText(_ key: MessageKey) -> String {
        digits(of: UInt128(key.major) << 64 | UInt128(key.minor), count: 39)
    }

    static func digits(of number: some BinaryInteger, count: Int) -> String {
        let digits = String(number)
        return String(repeating: "0", count: count - digits.utf8.count) + digits
    }

    /// The answer for one message. It has digests of attributes only when the message has attributes.
    private static func sent(_ message: OutgoingMessage, _ taken: SentMessage?, digest: String? = nil) -> JSONObject {
        var members = JSONObject()
        if let taken { members["MessageId"] = .string(taken.id.description) }
        if let place = taken?.place { members["SequenceNumber"] = .string(sequenceText(place)) }
        members["MD5OfMessageBody"] = .string(digest ?? MD5.hexDigest(of: message.body))
        if let digest = QueueMessageAttributes.md5(message.attributes) {
            members["MD5OfMessageAttributes"] = .string(digest)
        }
        if let digest = QueueMessageAttributes.md5(traceHeader: message.traceHeader) {
            members["MD5OfMessageSystemAttributes"] = .string(digest)
        }
        return members
    }
}

extension OutgoingMessage {
    /// The message with the trace of its call, unless the sender gave it a trace of its own.
    func traced(by call: APICall) -> OutgoingMessage {
        guard traceHeader == nil, let header = TraceHeader(call).ofCall else { return self }
        var message = self
        message.traceHeader = header
        return message
    }
}
