import AWSWire
import Queues
import SansIO
import SigV4
import StorePorts

/// The rules that only FIFO queues have (spec: control §13.2, §13.3).
enum QueueFIFORules {
    private static let suffix = ".fifo"

    static func isName(_ name: String) -> Bool { name.utf8.suffix(5).elementsEqual(suffix.utf8) }

    /// Checks the name of a new FIFO queue. Its suffix counts for the length.
    static func check(name: String) throws(AWSError) {
        guard isName(name), (6...80).contains(name.utf8.count), name.utf8.dropLast(5).allSatisfy(QueueBatch.isIDByte)
        else {
            throw AWSError(
                .invalidParameterValue,
                "The name of a FIFO queue can only include alphanumeric characters, hyphens, or underscores, must end with "
                    + ".fifo suffix and be 1 to 80 in length."
            )
        }
    }

    /// Checks one of the attributes that only FIFO queues have.
    static func check(_ name: String, _ value: String, isFIFO: Bool) throws(AWSError) {
        guard isFIFO else {
            guard name == "FifoQueue" || name == "ContentBasedDeduplication" else {
                throw AWSError(
                    .invalidAttributeName,
                    "You can specify the \(name) only when FifoQueue is set to true."
                )
            }
            throw QueueAttributeRules.unknown(name)
        }
        let values: [String]
        switch name {
        case "FifoQueue" where value == "false":
            throw QueueAttributeRules.invalid(name, "Modifying queue type is not supported.")
        case "DeduplicationScope": values = ["messageGroup", "queue"]
        case "FifoThroughputLimit": values = ["perMessageGroupId", "perQueue"]
        default: values = ["false", "true"]
        }
        guard QueueAttributeRules.contains(values, value) else { throw QueueAttributeRules.invalid(name) }
    }

    /// Checks what the attributes are together: limits for each group need deduplication for each group.
    static func check(_ changes: [QueueAttributeChange], of present: QueueAttributes) throws(AWSError) {
        var attributes = present
        for change in changes { attributes[change.name] = change.value }
        guard attributes["FifoThroughputLimit"] == "perMessageGroupId", !attributes.deduplicatesByGroup else { return }
        throw QueueAttributeRules.invalid(
            "FifoThroughputLimit",
            "perMessageGroupId is allowed only when the value for DeduplicationScope is messageGroup."
        )
    }
}

/// Reads the members of a message that depend on the type of its queue.
struct QueueGroupRules {
    let attributes: QueueAttributes
    let digest: any SigV4Digest

    static let missingGroup: AWSError = QueueInput.missing("MessageGroupId")
    static let missingDeduplicationID: AWSError = AWSError(
        .invalidParameterValue,
        "The queue should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly"
    )
    private static let otherType = "The request include parameter that is not valid for this queue type."

    /// Checks the group and the deduplication id of a message, and completes the message with them.
    func complete(_ message: inout OutgoingMessage, _ input: QueueInput) throws(AWSError) {
        let given = try Self.id(input, "MessageDeduplicationId")
        guard attributes.isFIFO else {
            guard let given else { return }
            throw QueueInput.invalid(given, "MessageDeduplicationId", Self.otherType)
        }
        guard let group = message.groupID else { throw Self.missingGroup }
        if let delay = message.delay, delay > .zero {
            throw QueueInput.invalid(delay.milliseconds / 1_000, "DelaySeconds", Self.otherType)
        }
        message.delay = nil
        let rule: DeduplicationRule = DeduplicationRule(of: attributes, sha256: hash)
        guard let id = given ?? (attributes.deduplicatesByContent ? rule.id(ofBody: message.body) : nil) else {
            throw Self.missingDeduplicationID
        }
        message.deduplicationID = id
        message.deduplication = rule.digest(of: id, in: group)
    }

    /// An id of a group, of a message, or of a receive.
    static func id(_ input: QueueInput, _ name: String) throws(AWSError) -> String? {
        guard let text = try input.string(name) else { return nil }
        guard (1...128).contains(text.utf8.count), text.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
            throw QueueInput.invalid(
                text,
                name,
                "\(name) can only include alphanumeric and punctuation characters. 1 to 128 in length."
            )
        }
        return text
    }

    private func hash(_ bytes: [UInt8]) -> [UInt8] {
        var result = [UInt8](repeating: 0, count: 32)
        result.withUnsafeMutableBytes { result in bytes.withUnsafeBytes { digest.sha256($0, into: result) } }
        return result
    }
}
