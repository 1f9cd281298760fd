import SansIO

/// The content of a ``ForwardEntry`` for a queue or a function: the payload that the sending cell has rendered.
///
/// Layout: fields as in a ``ForwardFrame``.
public struct TargetMessage: Sendable, Equatable {
    /// A string attribute of a dead letter.
    public struct Attribute: Sendable, Equatable {
        /// The name, without `=`.
        public var name: String
        /// The value.
        public var value: String

        /// Creates an attribute.
        public init(name: String, value: String) {
            self.name = name
            self.value = value
        }
    }

    /// The payload; nil in a poll, which asks for the outcome of a delivery that is ``TargetVerdict/running``.
    public var payload: ArraySlice<UInt8>?
    /// The `MessageGroupId`.
    public var groupID: String?
    /// The `MessageDeduplicationId`, or the request ID of an invocation.
    public var id: String?
    /// The ``DeliveryID/event`` of a delivery of the same target that the receiver must accept first.
    public var predecessor: UInt64?
    /// The attributes of a dead letter.
    public var attributes: [Attribute] = []
    /// What a dead letter keeps for a redrive. Only the sending cell acts on it.
    public var keptDelivery: [UInt8]?
    /// The queue's key as the sender has checked it, or empty if it knows none. A receiver with another key responds with
    /// ``TargetVerdict/resend`` and that key. Nil if the sender has nothing to check.
    public var checkedKey: String?
    /// Whether the receiver must check that its account was entitled to the event of this dead letter. A release that cannot do
    /// so refuses the field.
    public var isSubscriberLetter: Bool = false

    /// The largest encoded message. A dead letter can contain both an event and its transformed payload.
    public static let maximumBytes: Int = 3 << 20
    private static let maximumAttributes: Int = 10

    private enum Tag {
        static let payload: UInt8 = 1
        static let groupID: UInt8 = 2
        static let id: UInt8 = 3
        static let predecessor: UInt8 = 4
        static let attribute: UInt8 = 5
        static let keptDelivery: UInt8 = 6
        static let subscriberLetter: UInt8 = 7
        static let checkedKey: UInt8 = 129
    }

    /// Creates a message.
    public init(payload: ArraySlice<UInt8>?, groupID: String? = nil, id: String? = nil) {
        self.payload = payload
        self.groupID = groupID
        self.id = id
    }

    /// Whether the message fits ``maximumBytes``, with room for the largest attributes.
    public var fits: Bool { (payload?.count ?? 0) + (keptDelivery?.count ?? 0) <= Self.maximumBytes - (32 << 10) }

    /// The bytes of the message.
    public var encoded: [UInt8] {
        var bytes: [UInt8] = []
        if let groupID { bytes.appendField(Tag.groupID, groupID.utf8) }
        if let id { bytes.appendField(Tag.id, id.utf8) }
        if let predecessor { bytes.appendField(Tag.predecessor, number: predecessor) }
        for attribute in attributes { bytes.appendField(Tag.attribute, "\(attribute.name)=\(attribute.value)".utf8) }
        if let keptDelivery { bytes.appendField(Tag.keptDelivery, keptDelivery) }
        if isSubscriberLetter { bytes.appendField(Tag.subscriberLetter, [UInt8]()) }
        if let checkedKey { bytes.appendField(Tag.checkedKey, checkedKey.utf8) }
        if let payload { bytes.appendField(Tag.payload, payload) }
        return bytes
    }

    /// The payload in the result of ``encoded``, whose last field it is; empty if there is none.
    static func payload(in message: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        var rest: ArraySlice<UInt8> = message
        while rest.count >= 5 {
            let count: Int = rest.dropFirst().prefix(4).reduce(0) { $0 << 8 | Int($1) }
            if rest.first == Tag.payload { return rest.dropFirst(5) }
            rest = rest.dropFirst(5 + count)
        }
        return []
    }

    /// Decodes a message.
    public init(decoding bytes: [UInt8]) throws(FrameError) {
        var reader = FrameReader(bytes)
        while reader.remaining > 0 {
            let (tag, value) = try reader.field()
            switch tag {
            case Tag.payload where payload == nil: payload = bytes[value]
            case Tag.groupID where groupID == nil: groupID = try reader.text(value, limit: 128, "the group")
            case Tag.id where id == nil: id = try reader.payload(value, limit: 512, "the id")
            case Tag.predecessor where predecessor == nil:
                predecessor = try reader.number(UInt64.self, value, "the predecessor")
            case Tag.keptDelivery where keptDelivery == nil: keptDelivery = Array(bytes[value])
            case Tag.subscriberLetter: isSubscriberLetter = true
            case Tag.checkedKey: checkedKey = try reader.text(value, limit: 1_024, "the checked key")
            case Tag.attribute where attributes.count < Self.maximumAttributes:
                guard let mark = bytes[value].firstIndex(of: UInt8(ascii: "=")) else {
                    throw FrameError(.malformed, "an attribute has no value")
                }
                let name = try reader.text(value.lowerBound..<mark, limit: 256, "the name of an attribute")
                let text = try reader.payload(mark + 1..<value.upperBound, limit: 16 << 10, "an attribute")
                attributes.append(Attribute(name: name, value: text))
            case EntryTag.firstOptional...: break
            default: throw FrameError(.malformed, "field \(tag) of a message is unknown or repeated")
            }
        }
    }
}

/// The verdicts that only a ``TargetMessage`` can get. The raw values continue the codes of ``PeerVerdict``.
public enum TargetVerdict: UInt8, Sendable, CaseIterable {
    /// The delivery is in progress; the sender polls for its outcome.
    case running = 32
    /// The receiver does not know the polled delivery, or the predecessor; the sender repeats the whole message.
    case resend = 33
    /// The queue does not exist.
    case noResource = 34
    /// The owner has reached a quota.
    case overQuota = 35
    /// No worker can run the function now.
    case noWorker = 36
    /// The function has failed.
    case functionFailed = 37
    /// The function has exceeded its time limit.
    case functionTimedOut = 38

    var name: String {
        switch self {
        case .running: "running"
        case .resend: "resend"
        case .noResource: "noResource"
        case .overQuota: "overQuota"
        case .noWorker: "noWorker"
        case .functionFailed: "functionFailed"
        case .functionTimedOut: "functionTimedOut"
        }
    }
}
