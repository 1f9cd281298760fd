import SansIO
import StorePorts

/// One change of a resident message in a row of the ``ResidentLog``.
///
/// Little-endian: the kind (1 byte), the queue and the two parts of the key (8 each), and the fields of the case in their order. The
/// head and the body follow their lengths (4).
enum ResidentRecord {
    /// The content is `head`, followed by the bytes of the journal at `tail`.
    case added(sentAt: Timestamp, tail: EventReference, head: UnsafeRawBufferPointer)
    case received(Receipt)
    /// The message was deleted, or the same batch wrote its rows. It need not have been resident.
    case removed
    /// A message that the journal lacks. The content is `head`, followed by the latest earlier ``body(_:)`` of that name, if it has one.
    case carried(sentAt: Timestamp, body: MessageKey, head: UnsafeRawBufferPointer)
    /// The end of messages in any queues. The record's key is its name.
    case body(UnsafeRawBufferPointer)

    /// The name in a carried message that has only its head.
    static let noBody: MessageKey = MessageKey(major: 0, minor: 0)

    struct Receipt {
        var time: Timestamp
        var hiddenUntil: Timestamp
    }

    private enum Kind: UInt8 {
        case added = 1
        case received = 2
        case removed = 3
        case carried = 4
        case body = 5
    }

    func append(for message: QueuedKey, to buffer: RawBuffer) {
        func begin(_ kind: Kind, fieldBytes: Int) -> RawWriter {
            var writer = RawWriter(buffer.extend(by: 25 + fieldBytes))
            writer.put(kind.rawValue)
            writer.put(message.queue)
            writer.put(message.key.major)
            writer.put(message.key.minor)
            return writer
        }
        switch self {
        case .added(let sentAt, let tail, let head):
            var writer = begin(.added, fieldBytes: 32 + head.count)
            writer.put(sentAt.milliseconds)
            tail.write(to: &writer)
            writer.put(UInt32(head.count))
            writer.put(head)
        case .received(let receipt):
            var writer = begin(.received, fieldBytes: 16)
            writer.put(receipt.time.milliseconds)
            writer.put(receipt.hiddenUntil.milliseconds)
        case .removed:
            _ = begin(.removed, fieldBytes: 0)
        case .carried(let sentAt, let body, let head):
            var writer = begin(.carried, fieldBytes: 28 + head.count)
            writer.put(sentAt.milliseconds)
            writer.put(body.major)
            writer.put(body.minor)
            writer.put(UInt32(head.count))
            writer.put(head)
        case .body(let bytes):
            var writer = begin(.body, fieldBytes: 4 + bytes.count)
            writer.put(UInt32(bytes.count))
            writer.put(bytes)
        }
    }

    /// Returns the next record, whose head points into the reader's bytes; nil if no complete record follows.
    static func read(_ reader: inout RawReader) -> (message: QueuedKey, record: ResidentRecord)? {
        guard let kind = reader.take(UInt8.self).flatMap(Kind.init), let queue = reader.take(UInt64.self),
            let major = reader.take(UInt64.self), let minor = reader.take(UInt64.self)
        else { return nil }
        let message = QueuedKey(queue: queue, key: MessageKey(major: major, minor: minor))
        switch kind {
        case .added:
            guard let sentAt = reader.take(Int64.self), let tail = EventReference(&reader),
                let count = reader.take(UInt32.self), let head = reader.take(count: Int(count))
            else { return nil }
            return (message, .added(sentAt: Timestamp(milliseconds: sentAt), tail: tail, head: head))
        case .received:
            guard let time = reader.take(Int64.self), let end = reader.take(Int64.self) else { return nil }
            let receipt = Receipt(time: Timestamp(milliseconds: time), hiddenUntil: Timestamp(milliseconds: end))
            return (message, .received(receipt))
        case .removed:
            return (message, .removed)
        case .carried:
            guard let sentAt = reader.take(Int64.self), let high = reader.take(UInt64.self),
                let low = reader.take(UInt64.self), let count = reader.take(UInt32.self),
                let head = reader.take(count: Int(count))
            else { return nil }
            let body: MessageKey = MessageKey(major: high, minor: low)
            return (message, .carried(sentAt: Timestamp(milliseconds: sentAt), body: body, head: head))
        case .body:
            guard let count = reader.take(UInt32.self), let bytes = reader.take(count: Int(count)) else { return nil }
            return (message, .body(bytes))
        }
    }
}
