/// A user attribute of a message (spec: control §13.5).
public struct MessageAttribute: Sendable, Equatable {
    /// The two transport types of a value.
    public enum Value: Sendable, Equatable {
        /// Text; also for numbers.
        case text(String)
        /// Bytes.
        case binary([UInt8])
    }

    /// The name.
    public var name: String
    /// `String`, `Number` or `Binary`, with an optional suffix such as `Number.int`.
    public var dataType: String
    /// The value.
    public var value: Value

    /// Creates an attribute.
    public init(name: String, dataType: String, value: Value) {
        self.name = name
        self.dataType = dataType
        self.value = value
    }

    /// Bytes that the attribute adds to its message's size.
    public var byteCount: Int {
        let bytes: Int
        switch value {
        case .text(let text): bytes = text.utf8.count
        case .binary(let data): bytes = data.count
        }
        return name.utf8.count + dataType.utf8.count + bytes
    }
}

/// The part of a message that the store does not interpret.
public struct QueueMessageContent: Sendable, Equatable {
    /// The message's id.
    public var id: MessageID
    /// The ARN of the queue that the message was sent to; in another queue, the source from which a redrive moved the message.
    public var home: String
    /// The sender, as `SenderId` shows it.
    public var sender: String
    /// The `AWSTraceHeader` system attribute.
    public var traceHeader: String?
    /// The `MessageGroupId`.
    public var groupID: String?
    /// The `MessageDeduplicationId`, which only messages of FIFO queues have.
    public var deduplicationID: String?
    /// User attributes, in the order in which they were sent.
    public var attributes: [MessageAttribute] = []
    /// The body, UTF-8.
    public var body: [UInt8]
    /// What a dead letter keeps of its delivery, so that it can be made again. Consumers do not see it.
    public var keptDelivery: [UInt8]?
    /// For a message that comes from a pull queue.
    package var origin: LogOrigin?
}

/// The rules of SendMessage (spec: control §13.3).
extension MessageAttribute {
    package static func isNumber(_ text: String) -> Bool {
        guard text.utf8.allSatisfy({ "0123456789+-.eE".utf8.contains($0) }), let number = Double(text) else {
            return false
        }
        return number.isFinite && text.utf8.count { $0 >= 0x30 && $0 <= 0x39 } <= 42
    }

    package static func isName(_ name: String) -> Bool {
        let lower = name.lowercased()
        return (1...256).contains(name.unicodeScalars.count) && name.unicodeScalars.allSatisfy(isNameCharacter)
            && !lower.utf8.starts(with: "aws.".utf8) && !lower.utf8.starts(with: "amazon.".utf8)
            && name.utf8.first != UInt8(ascii: ".") && name.utf8.last != UInt8(ascii: ".")
    }

    /// Letters and digits of any script, with the marks that some scripts write letters with, and `_.-`.
    private static func isNameCharacter(_ scalar: Unicode.Scalar) -> Bool {
        if "_.-".unicodeScalars.contains(scalar) { return true }
        switch scalar.properties.generalCategory {
        case .uppercaseLetter, .lowercaseLetter, .titlecaseLetter, .modifierLetter, .otherLetter, .nonspacingMark,
            .spacingMark, .decimalNumber:
            return true
        default: return false
        }
    }
}
