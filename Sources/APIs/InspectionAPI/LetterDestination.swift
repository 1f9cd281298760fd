import AWSWire
import EventModel
import Queues
import Router
import StorePorts

/// The bus or queue that gets letters instead of their targets.
package struct LetterDestination {
    enum Place {
        case bus(BusAddress)
        case queue(QueueKey)
    }

    package static let fields: [String] = ["to", "source", "detailType", "messageGroup"]

    let place: Place
    private let source: String?
    private let detailType: String?
    let messageGroup: String?

    /// Reads the fields of a request for the letters of `origin`; nil if it has none of them.
    package init?(_ fields: JSONObject, isRequired: Bool, from origin: QueueKey, router: EventRouter) throws(AWSError) {
        var input: ConstraintChecker = ConstraintChecker(fields)
        let source: String? = input.string("source", length: 1...256)
        let detailType: String? = input.string("detailType", length: 1...128)
        let group: String? = input.string("messageGroup", length: 1...128)
        let namesEvents: Bool = source != nil || detailType != nil
        let text: String? = input.string("to", required: isRequired || namesEvents || group != nil, length: 1...1_600)
        try input.finish()
        guard let text else { return nil }
        // Only the operation itself may tell about a resource of another account.
        let isMissing: Bool
        if let bus = BusAddress(arn: text) {
            guard group == nil else { throw .validation("A bus takes no message group.") }
            place = .bus(bus)
            isMissing = bus.account == origin.account && router.catalog.state.bus(bus) == nil
        } else if let queue = ARN(text).flatMap({ QueueKey($0) }), TextPattern.name.matches(queue.name), queue != origin
        {
            guard !namesEvents else { throw .validation("A queue takes no source or detail type.") }
            guard group != nil || !queue.isFIFOByName else { throw .validation("A FIFO queue needs a message group.") }
            place = .queue(queue)
            isMissing = queue.account == origin.account && router.queues.queue(queue) == nil
        } else {
            throw .validation("The destination must be the ARN of a bus, or of another SQS queue.")
        }
        guard !isMissing else { throw AWSError(.resourceNotFound, "The destination \(text) does not exist.") }
        self.source = source
        self.detailType = detailType
        messageGroup = group
    }

    /// The fields of the PutEvents or SendMessage call for a letter.
    func input(for letter: StoredLetter) -> Result<JSONObject, LetterFault> {
        if let text = letter.truncation { return .failure(LetterFault(text: text)) }
        do throws(JSONError) {
            switch place {
            case .bus(let bus): return putEvents(try letter.entry(), to: bus)
            case .queue(let queue): return .success(try sendMessage(letter, to: queue))
            }
        } catch {
            return .failure(LetterFault(text: "the letter cannot be read: \(error)"))
        }
    }

    private func putEvents(_ original: JSONObject, to bus: BusAddress) -> Result<JSONObject, LetterFault> {
        var entry: JSONObject = original
        entry["EventBusName"] = .string(bus.arn)
        if let source { entry["Source"] = .string(source) }
        if let detailType { entry["DetailType"] = .string(detailType) }
        guard entry["Source"] != nil, entry["DetailType"] != nil else {
            return .failure(
                LetterFault(text: "the letter has no event: give a source and a detail type, or send it to a queue")
            )
        }
        return .success(["Entries": .array([.object(entry)])])
    }

    private func sendMessage(_ letter: StoredLetter, to queue: QueueKey) throws(JSONError) -> JSONObject {
        var input: JSONObject = ["QueueUrl": .string("/\(queue.account)/\(queue.name)")]
        let body: String = try letter.messageBody()
        let escaped: ArraySlice<UInt8>? = MessageCharacters.body(for: ArraySlice(body.utf8))
        input["MessageBody"] = .string(escaped.map { String(decoding: $0, as: UTF8.self) } ?? body)
        if letter.kind == .message, !letter.content.attributes.isEmpty {
            input["MessageAttributes"] = .object(letter.messageAttributes)
        }
        input["MessageGroupId"] = messageGroup.map(JSONValue.string)
        // Letters with equal bodies must all arrive.
        if queue.isFIFOByName { input["MessageDeduplicationId"] = .string("\(letter.content.id)/\(letter.key.text)") }
        input["MessageSystemAttributes"] = letter.content.traceHeader.map {
            .object(["AWSTraceHeader": .object(["DataType": "String", "StringValue": .string($0)])])
        }
        return input
    }
}

extension QueueKey {
    /// The queue may be in another cell.
    fileprivate var isFIFOByName: Bool { name.hasSuffix(".fifo") }
}
