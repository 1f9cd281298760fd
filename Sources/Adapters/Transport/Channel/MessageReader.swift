/// Cuts a stream of bytes into messages, each of which has its length in front as four bytes, highest first.
///
/// A long message comes in many pieces. Each piece is copied once, to its place in the message.
struct MessageReader {
    /// A message is longer than it may be.
    struct TooLong: Error, Equatable {
        let length: Int
    }

    private let limit: Int
    /// The latest bytes.
    private var buffer: [UInt8] = []
    /// How much of ``buffer`` was taken.
    private var offset = 0
    /// The length of the message that has begun; nil before it is known.
    private var length: Int?
    /// What is here of this message.
    private var message: [UInt8] = []

    /// The most room that a message gets before its bytes are here.
    private static let earlyRoom = 2 << 20

    init(limit: Int) {
        self.limit = limit
    }

    /// Whether a message has begun that is not complete.
    var isInsideMessage: Bool { length != nil || offset < buffer.count }

    /// Takes bytes, however they were cut.
    mutating func append(_ bytes: [UInt8]) {
        if offset == buffer.count {
            buffer = bytes
            offset = 0
        } else {
            buffer.removeSubrange(..<offset)
            offset = 0
            buffer.append(contentsOf: bytes)
        }
    }

    /// The next whole message, or nil when there is none yet.
    mutating func next() throws(TooLong) -> [UInt8]? {
        if length == nil { try begin() }
        guard let length else { return nil }
        let end = min(buffer.count, offset + length - message.count)
        message.append(contentsOf: buffer[offset..<end])
        offset = end
        guard message.count == length else { return nil }
        let whole = message
        (self.length, message) = (nil, [])
        return whole
    }

    /// Begins a message if its length is here.
    private mutating func begin() throws(TooLong) {
        guard buffer.count - offset >= 4 else { return }
        var length = 0
        for index in offset..<offset + 4 { length = length << 8 | Int(buffer[index]) }
        guard length <= limit else { throw TooLong(length: length) }
        offset += 4
        self.length = length
        message.reserveCapacity(min(length, Self.earlyRoom))
    }

    /// A message as it goes on the wire.
    static func frame(_ message: [UInt8]) -> [UInt8] {
        let length = UInt32(message.count)
        var framed: [UInt8] = []
        framed.reserveCapacity(message.count + 4)
        for shift in [24, 16, 8, 0] { framed.append(UInt8(truncatingIfNeeded: length >> UInt32(shift))) }
        framed.append(contentsOf: message)
        return framed
    }
}
