import AWSWire
import Queues
import SansIO
import StorePorts

/// The content of a receipt handle: the queue, the message, and the receipt (spec: control §13.3).
///
/// Each receipt has a new handle. On a standard queue, every handle of a message deletes it and changes its timeout. On a FIFO
/// queue, only the latest one does, and deletes only until the timeout. A check sum detects texts that are no handles. Handles
/// need no secret, because whoever may delete from a queue may delete any of its messages.
struct QueueReceiptHandle: Equatable {
    private static let version: UInt8 = 1

    var queue: UInt64
    var key: MessageKey
    var receiveCount: UInt32
    var receivedAt: Timestamp

    init(_ message: ReceivedQueueMessage) {
        queue = message.queue
        key = message.key
        receiveCount = message.receiveCount
        receivedAt = message.receivedAt
    }

    /// The number of the receipt if only the latest one counts; otherwise nil.
    func receipt(from queue: Queue) -> UInt32? { queue.attributes.isFIFO ? receiveCount : nil }

    /// The deletion that the handle asks for.
    func deletion(from queue: Queue) -> MessageDeletion {
        MessageDeletion(key: key, receipt: receipt(from: queue))
    }

    /// The error for a handle of a FIFO queue whose timeout has passed.
    var expired: AWSError { QueueInput.invalid(text, "ReceiptHandle", "The receipt handle has expired.") }

    /// The opaque text that clients see.
    var text: String {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(49)
        bytes.append(Self.version)
        for word in [queue, key.major, key.minor, UInt64(bitPattern: receivedAt.milliseconds), UInt64(receiveCount)] {
            bytes.appendInteger(word)
        }
        bytes.appendInteger(Self.checkSum(bytes[...]))
        return Base64.encode(bytes)
    }

    /// Reads a handle; nil when the text is none.
    init?(_ text: String) {
        guard text.utf8.count == 68, let bytes = Base64.decode(text.utf8.span), bytes.count == 49,
            bytes[0] == Self.version
        else { return nil }
        func word(_ index: Int) -> UInt64 { (1...8).reduce(0) { $0 << 8 | UInt64(bytes[8 * index + $1]) } }
        guard word(5) == Self.checkSum(bytes[..<41]), let count = UInt32(exactly: word(4)) else { return nil }
        queue = word(0)
        key = MessageKey(major: word(1), minor: word(2))
        receivedAt = Timestamp(milliseconds: Int64(bitPattern: word(3)))
        receiveCount = count
    }

    /// FNV-1a.
    private static func checkSum(_ bytes: ArraySlice<UInt8>) -> UInt64 {
        bytes.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
    }
}
