import SansIO

/// One message of an uplink: a channel over which both sides send requests and answers.
///
/// Layout: the kind (1 byte), the number of the request (8 bytes, big-endian), the body. Each side numbers its own
/// requests; an answer has the number of its request.
public struct ChannelMessage: Sendable, Equatable {
    /// The kinds of message.
    public enum Kind: UInt8, Sendable {
        /// An ``UplinkGreeting`` with the accounts that the opener hosts. Its number identifies the opener's
        /// process, and is 0 from earlier releases.
        case greeting = 1
        /// A ``ForwardFrame``.
        case question = 2
        /// A ``VerdictFrame``.
        case answer = 3
        /// No body; shows that the channel is alive. The answer has the same number and the kind ``pong``.
        case ping = 4
        /// The answer to a ping.
        case pong = 5
        /// A ``ForwardFrame`` with events that are not sent: the answer tells what would happen to them. It is numbered
        /// and answered like a question. Earlier releases do not answer it.
        case inquiry = 6
        /// To the opener: an ``UplinkGreeting`` without accounts, with the claim that the sender knows instead of the
        /// one in the opener's greeting. Its number is 0; earlier releases ignore it.
        case heldClaim = 7
        /// To the opener: an ``UplinkGreeting`` with the accounts that the sender's cell hosts. Its number is 0; earlier
        /// releases ignore it.
        case hosting = 8
        /// A ``TunnelFrame``. Its number is that of a stream; earlier releases ignore it.
        case tunnel = 16
        /// The sender's ``UplinkTerms``, once. Its number is 0; earlier releases ignore it.
        case terms = 32
        /// To the opener: asks for a report. It has no body, and its number is 0; earlier releases ignore it.
        case reportRequest = 33
    }

    /// The kind of message.
    public var kind: Kind
    /// The number of the request that this message is or answers.
    public var number: UInt64
    /// The body.
    public var body: [UInt8]

    /// Creates a message.
    public init(_ kind: Kind, number: UInt64 = 0, body: [UInt8] = []) {
        self.kind = kind
        self.number = number
        self.body = body
    }

    /// The bytes of the message.
    public var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(9 + body.count)
        bytes.append(kind.rawValue)
        bytes.appendInteger(number)
        bytes.append(contentsOf: body)
        return bytes
    }

    /// Decodes a message; nil for an unknown kind, which a later release may have added and which must be ignored.
    ///
    /// - Throws: ``FrameError`` if there are too few or too many bytes.
    public static func decode(
        _ bytes: [UInt8],
        limits: FrameLimits = FrameLimits()
    ) throws(FrameError) -> ChannelMessage? {
        guard bytes.count <= limits.frameBytes + 9 else {
            throw FrameError(.tooLarge, "a message of \(bytes.count) bytes")
        }
        var reader = FrameReader(bytes)
        let code = try reader.byte()
        let number = try reader.integer(UInt64.self)
        guard let kind = Kind(rawValue: code) else { return nil }
        return ChannelMessage(kind, number: number, body: Array(bytes[reader.position...]))
    }
}
