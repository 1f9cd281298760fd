import SansIO
import StorePorts

/// One change of a resident message in a row of the ``ResidentLog``.
///
/// Little-endian: the kind (1 byte), the queue and the two parts of the key (8 each), and the fields of the case in their order. The
/// head follows its length (4).
enum ResidentRecord {
    /// The content is `head`, followed by the bytes of the journal at `tail`.
    case added(sentAt: Timestamp, tail: EventReference, head: UnsafeRawBufferPointer)
    case received(Receipt)
    /// The message was deleted, or the same batch wrote its rows. It need not have been resident.
    case removed

    struct Receipt {
        var time: Timestamp
        var hiddenUntil: Timestamp
    }

    private enum Kind: UInt8 {
        case added = 1
        case received = 2
        case removed = 3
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
        }
    }
}
