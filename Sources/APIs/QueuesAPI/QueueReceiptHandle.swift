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
        withUnsafeTemporaryAllocation(byteCount: 49, alignment: 1) { bytes in
            @inline(__always) func put(_ word: UInt64, _ index: Int) {
                bytes.storeBytes(of: word.bigEndian, toByteOffset: 1 + 8 * index, as: UInt64.self)
            }
            bytes[0] = Self.version
            put(queue, 0)
            put(key.major, 1)
            put(key.minor, 2)
            put(UInt64(bitPattern: receivedAt.milliseconds), 3)
            put(UInt64(receiveCount), 4)
            put(Self.checkSum(UnsafeRawBufferPointer(bytes)), 5)
            return Base64.encode(UnsafeRawBufferPointer(rebasing: bytes[..<49]))
        }
    }

    /// Reads a handle; nil when the text is none.
    init?(_ text: String) {
        guard text.utf8.count == 68, let bytes = Base64.decode(text.utf8.span), bytes.count == 49,
            bytes[0] == Self.version
        else { return nil }
        @inline(__always) func word(_ index: Int) -> UInt64 {
            bytes.withUnsafeBytes {
                UInt64(bigEndian: $0.loadUnaligned(fromByteOffset: 1 + 8 * index, as: UInt64.self))
            }
        }
        guard word(5) == bytes.withUnsafeBytes({ Self.checkSum($0) }), let count = UInt32(exactly: word(4)) else {
            return nil
        }
        queue = word(0)
        key = MessageKey(major: word(1), minor: word(2))
        receivedAt = Timestamp(milliseconds: Int64(bitPattern: word(3)))
        receiveCount = count
    }

    /// FNV-1a of the version and the five words.
    private static func checkSum(_ bytes: UnsafeRawBufferPointer) -> UInt64 {
        (0..<41).reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64(bytes[$1])) &* 0x100_0000_01B3 }
    }
}
