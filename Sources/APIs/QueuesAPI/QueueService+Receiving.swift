import AWSWire
import Checksums
import EventModel
import KeyManagement
import Queues
import SansIO

extension QueueService {
    var receiveOperations: [DeclaredOperation] {
        let input: [WireMember] = [
            .attributeNames, .visibilityTimeout,
            WireMember("MessageAttributeNames", as: "MessageAttributeName", .list(.text)),
            WireMember("MessageSystemAttributeNames", as: "MessageSystemAttributeName", .list(.text)),
            WireMember("MaxNumberOfMessages", .literal), WireMember("WaitTimeSeconds", .literal),
        ]
        let messages = WireMember("Messages", as: "Message", .list(.structure([.attributes, .messageAttributes])))
            .inQueryJSON("messages")
        return [
            AWSOperation("ReceiveMessage", on: byURL, audit: .data, input: input, output: [messages])
                .existing().waiting { _ in .seconds(20) }.checking(step: keyCheck(.receive))
                .limited(by: "the memory for receives; a long poll holds none while it waits").run(receiveMessage)
        ]
    }

    private func receiveMessage(_ request: QueueRequest<Void>, _ reply: @escaping Respond) throws(AWSError) {
        let (call, queue) = (request.call, try request.queue)
        let input = QueueInput(call.input)
        let most: Int = queue.maximumBatch
        let rule: String =
            most == 10 ? "Must be between 1 and 10, if provided." : "Must be between 1 and \(most), if provided."
        let limit: Int? = try input.integer("MaxNumberOfMessages", 1...most, rule)
        let wait = try input.integer("WaitTimeSeconds", 0...20, "Must be >= 0 and <= 20, if provided.")
        let hidden = try input.integer("VisibilityTimeout", 0...43_200, "Must be >= 0 and <= 43200, if provided.")
        let view = try QueueMessageView(input)
        let attempt = try QueueGroupRules.id(input, "ReceiveRequestAttemptId")
        let receive = QueueReceive(
            limit: limit ?? 1,
            visibilityTimeout: hidden.map { .seconds($0) },
            wait: wait.map { .seconds($0) },
            attempt: attempt
        )
        let polls: LongPolls? = (receive.wait ?? queue.attributes.receiveWait) > .zero ? longPolls : nil
        let number: UInt64 = polls?.add(request) ?? 0
        let token = driver.receive(receive, from: queue.key) { [output = call.output] result in
            polls?.remove(number)
            Self.answer(result, queue: queue.key.name, reply) { messages in
                guard !messages.isEmpty else { return .success([:]) }
                let bytes = view.estimatedBytes(messages)
                return .success(output.deferred(bytes: bytes, text: { view.text(messages, capacity: bytes) }))
            }
        }
        polls?.set(token, of: number)
        call.onCancel { [driver] in
            polls?.remove(number)
            driver.cancel(token)
        }
        call.onClientEnd { [driver] in driver.endWait(token) }
    }
}

/// The parts of a message that a ReceiveMessage request asks for.
struct QueueMessageView: Sendable {
    private static let systemNames = [
        "SenderId", "SentTimestamp", "ApproximateReceiveCount", "ApproximateFirstReceiveTimestamp", "AWSTraceHeader",
        "DeadLetterQueueSourceArn", "MessageGroupId", "MessageDeduplicationId", "SequenceNumber",
    ]

    private var attributeNames: [String]
    private var systemNames: [String]

    init(_ input: QueueInput) throws(AWSError) {
        attributeNames = try input.strings("MessageAttributeNames") ?? []
        let deprecated = try input.strings("AttributeNames") ?? []
        let names = try (input.strings("MessageSystemAttributeNames") ?? []) + deprecated
        for name in names
        where !QueueAttributeRules.contains(Self.systemNames + ["All"], name)
            && !QueueAttributeRules.contains(QueueAttributeRules.readable, name)
        {
            throw QueueAttributeRules.unknown(name)
        }
        let all = names.contains { $0 == "All" }
        systemNames = names.isEmpty ? [] : Self.systemNames.filter { all || QueueAttributeRules.contains(names, $0) }
    }

    /// The size of the output as JSON, with room for the usual share of escapes.
    func estimatedBytes(_ messages: [ReceivedQueueMessage]) -> Int {
        var content = 0
        for index in messages.indices {
            content += messages[index].content.body.count
            for attribute in messages[index].content.attributes { content += 48 + attribute.byteCount }
        }
        return content + content / 4 + messages.count * (224 + 48 * systemNames.count)
    }

    /// The output as JSON text.
    func text(_ messages: [ReceivedQueueMessage], capacity: Int) -> [UInt8] {
        let digests = MD5.hexDigests(of: messages.map(\.content.body))
        return JSONWriter.bytes(capacity: capacity) { json in
            json.write(syntax: #"{"Messages":["#)
            for index in messages.indices {
                if index > 0 { json.write(syntax: ",") }
                write(messages[index], digest: digests[index], to: &json)
            }
            json.write(syntax: "]}")
        }
    }

    private func write(_ message: ReceivedQueueMessage, digest: String, to json: inout JSONWriter) {
        json.write(syntax: #"{"MessageId":"#)
        json.write(string: message.content.id.description)
        json.write(syntax: #","ReceiptHandle":"#)
        json.write(string: QueueReceiptHandle(message).text)
        json.write(syntax: #","MD5OfBody":"#)
        json.write(string: digest)
        json.write(syntax: #","Body":"#)
        json.write(utf8: message.content.body)
        let attributes = systemNames.compactMap { name in
            Self.value(name, message).map { JSONObject.Member(key: name, value: .string($0)) }
        }
        if !attributes.isEmpty {
            json.write(syntax: #","Attributes":"#)
            json.write(.object(JSONObject(attributes)))
        }
        let selected = QueueMessageAttributes.select(message.content.attributes, attributeNames)
        if let digest = QueueMessageAttributes.md5(selected) {
            json.write(syntax: #","MD5OfMessageAttributes":"#)
            json.write(string: digest)
            json.write(syntax: #","MessageAttributes":"#)
            json.write(QueueMessageAttributes.json(selected))
        }
        json.write(syntax: "}")
    }

    private static func value(_ name: String, _ message: ReceivedQueueMessage) -> String? {
        switch name {
        case "SenderId": return message.content.sender
        case "SentTimestamp": return String(message.sentAt.milliseconds)
        case "ApproximateReceiveCount": return String(message.receiveCount)
        case "ApproximateFirstReceiveTimestamp": return String(message.firstReceivedAt.milliseconds)
        case "AWSTraceHeader": return message.content.traceHeader
        case "DeadLetterQueueSourceArn": return message.deadLetterSource
        case "MessageGroupId": return message.content.groupID
        case "MessageDeduplicationId": return message.content.deduplicationID
        case "SequenceNumber":
            if let origin = message.content.origin { return QueueService.digits(of: origin.sequence, count: 20) }
            return message.content.deduplicationID.map { _ in QueueService.sequenceText(message.key) }
        default: return nil
        }
    }
}
