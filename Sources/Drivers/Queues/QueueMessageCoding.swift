import SansIO
import StorePorts

extension QueueMessageContent {
    private static let version: UInt8 = 1
    private static let hasTrace: UInt8 = 1
    private static let hasGroup: UInt8 = 2
    private static let hasDeduplication: UInt8 = 4
    /// The attribute that holds ``keptDelivery``. No sender can choose the name. Earlier versions read it as any attribute, so a
    /// cell can have nodes of both.
    private static let keptName = "busbar:delivery"
    /// The same for ``origin``.
    private static let originName: String = "busbar:origin"

    /// The stored form: version, flags, id, texts with their lengths, and the body up to the end.
    public var encoded: [UInt8] { encoded(body: body[...]) }

    func encoded(body: ArraySlice<UInt8>) -> [UInt8] {
        var size = 64 + home.utf8.count + sender.utf8.count + body.count
        size += (traceHeader?.utf8.count ?? 0) + (groupID?.utf8.count ?? 0)
        size += deduplicationID?.utf8.count ?? 0
        var attributes: [MessageAttribute] = attributes
        if let origin {
            attributes.append(MessageAttribute(name: Self.originName, dataType: "Binary", value: .binary(origin.bytes)))
        }
        if let keptDelivery {
            attributes.append(MessageAttribute(name: Self.keptName, dataType: "Binary", value: .binary(keptDelivery)))
        }
        for attribute in attributes { size += attribute.byteCount + 16 }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(size)
        bytes.append(Self.version)
        bytes.append(0)
        bytes.appendInteger(id.high)
        bytes.appendInteger(id.low)
        bytes.append(text: home)
        bytes.append(text: sender)
        func append(_ text: String, flag: UInt8) {
            bytes[1] |= flag
            bytes.append(text: text)
        }
        if let traceHeader { append(traceHeader, flag: Self.hasTrace) }
        if let groupID { append(groupID, flag: Self.hasGroup) }
        if let deduplicationID { append(deduplicationID, flag: Self.hasDeduplication) }
        bytes.append(length: attributes.count)
        for attribute in attributes {
            bytes.append(text: attribute.name)
            bytes.append(text: attribute.dataType)
            switch attribute.value {
            case .text(let text):
                bytes.append(1)
                bytes.append(text: text)
            case .binary(let data):
                bytes.append(2)
                bytes.append(length: data.count)
                bytes.append(contentsOf: data)
            }
        }
        bytes.append(contentsOf: body)
        return bytes
    }

    /// The `MessageGroupId` in ``encoded``.
    static func groupID(in encoded: [UInt8]) -> String? {
        guard encoded.count > 1, encoded[1] & hasGroup != 0 else { return nil }
        return QueueMessageContent(encoded: encoded)?.groupID
    }

    /// Reads ``encoded``; nil when the bytes have another version or are damaged.
    public init?(encoded: [UInt8]) { self.init(encoded: encoded, likelyHome: "") }

    /// The same, without allocating the texts that nearly all messages of a queue share.
    init?(encoded: [UInt8], likelyHome: String) {
        var reader = ByteReader(encoded)
        guard reader.byte() == Self.version, let flags = reader.byte(),
            flags & ~(Self.hasTrace | Self.hasGroup | Self.hasDeduplication) == 0,
            let high = reader.integer(UInt64.self), let low = reader.integer(UInt64.self),
            let home = reader.text(likely: likelyHome),
            let sender = reader.text(likely: QueueDriver.deliverySender)
        else { return nil }
        var trace: String?
        var group: String?
        if flags & Self.hasTrace != 0 {
            guard let text = reader.text() else { return nil }
            trace = text
        }
        if flags & Self.hasGroup != 0 {
            guard let text = reader.text() else { return nil }
            group = text
        }
        var deduplication: String?
        if flags & Self.hasDeduplication != 0 {
            guard let text = reader.text() else { return nil }
            deduplication = text
        }
        guard let count = reader.length() else { return nil }
        var attributes: [MessageAttribute] = []
        for _ in 0..<count {
            guard let attribute = reader.attribute() else { return nil }
            attributes.append(attribute)
        }
        var kept: [UInt8]?
        if let last = attributes.last, last.name == Self.keptName, case .binary(let bytes) = last.value {
            kept = bytes
            attributes.removeLast()
        }
        var origin: LogOrigin?
        if let last = attributes.last, last.name == Self.originName, case .binary(let bytes) = last.value {
            origin = LogOrigin(bytes: bytes)
            attributes.removeLast()
        }
        self.init(
            id: MessageID(high: high, low: low),
            home: home,
            sender: sender,
            traceHeader: trace,
            groupID: group,
            deduplicationID: deduplication,
            attributes: attributes,
            body: Array(encoded[reader.position...]),
            keptDelivery: kept,
            origin: origin
        )
    }
}

extension [UInt8] {
    /// Appends a length as LEB128: seven bits in each byte, the lowest first.
    fileprivate mutating func append(length value: Int) {
        var rest = UInt64(value)
        while rest >= 0x80 {
            append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        append(UInt8(rest))
    }

    fileprivate mutating func append(text value: String) {
        append(length: value.utf8.count)
        var value = value
        value.withUTF8 { append(contentsOf: $0) }
    }
}

extension ByteReader {
    /// A length of at most the remaining bytes. This also limits the number of attributes.
    fileprivate mutating func length() -> Int? {
        var value: UInt64 = 0
        var shift: UInt64 = 0
        while let next = byte(), shift < 56 {
            value |= UInt64(next & 0x7F) << shift
            if next & 0x80 == 0 { return value <= UInt64(remaining) ? Int(value) : nil }
            shift += 7
        }
        return nil
    }

    fileprivate mutating func data() -> ArraySlice<UInt8>? {
        length().flatMap { range($0) }.map { bytes[$0] }
    }

    fileprivate mutating func text() -> String? {
        data().map { String(decoding: $0, as: UTF8.self) }
    }

    fileprivate mutating func text(likely: String) -> String? {
        guard let count = length(), let range = range(count) else { return nil }
        var likely = likely
        return bytes.withUnsafeBytes { bytes in
            let text = UnsafeRawBufferPointer(rebasing: bytes[range])
            let isSame = likely.withUTF8 {
                $0.count == count && text.commonSuffixCount(with: UnsafeRawBufferPointer($0)) == count
            }
            return isSame ? likely : String(decoding: text, as: UTF8.self)
        }
    }

    fileprivate mutating func attribute() -> MessageAttribute? {
        guard let name = text(), let type = text(), let kind = byte(), let value = data() else { return nil }
        switch kind {
        case 1:
            return MessageAttribute(name: name, dataType: type, value: .text(String(decoding: value, as: UTF8.self)))
        case 2:
            return MessageAttribute(name: name, dataType: type, value: .binary(Array(value)))
        default:
            return nil
        }
    }
}
