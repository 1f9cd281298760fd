import EventModel
import SansIO

/// The body of a ``ChannelMessage/Kind/tunnel`` message, whose number names a stream (decision 40).
///
/// Frames pass between neighbours, so a relay can read and forge them. Only the TLS records in ``data(_:)`` are end to end.
/// Layout: the kind (1 byte), then the fields in order, big-endian. Readers skip unknown kinds and additional fields.
public enum TunnelFrame: Sendable, Equatable {
    /// The first message of a side that supports tunnels. `isTrunk` marks a channel that is no uplink and carries only tunnels.
    case hello(isTrunk: Bool)
    /// Asks for a stream to the cell that hosts an account, through at most this many relays.
    case open(AccountID, relays: UInt8)
    /// The stream has reached that cell.
    case accept
    /// Bytes of the stream.
    case data([UInt8])
    /// Allows this many more bytes on the stream.
    case credit(UInt32)
    /// Confirms this many bytes of all streams together.
    case received(UInt32)
    /// Asks the opener to replace the stream, because a certificate on its path was renewed.
    case retire
    /// Ends or refuses the stream. Unsent bytes are lost.
    case close(TunnelEnd)

    /// The bytes that a stream may send before its first credit.
    public static let streamWindow: Int = 128 << 10
    /// The bytes of all streams that may be unconfirmed. This leaves room for the other messages of an uplink.
    public static let trunkWindow: Int = 1 << 20

    /// The bytes of the frame.
    public var encoded: [UInt8] {
        var bytes: [UInt8] = []
        switch self {
        case .hello(let isTrunk): bytes = [1, isTrunk ? 1 : 0]
        case .open(let account, let relays):
            bytes = [2]
            bytes.appendInteger(account.number)
            bytes.append(relays)
        case .accept: bytes = [3]
        case .data(let data): bytes = [4] + data
        case .credit(let count):
            bytes = [5]
            bytes.appendInteger(count)
        case .received(let count):
            bytes = [6]
            bytes.appendInteger(count)
        case .retire: bytes = [7]
        case .close(let end):
            bytes = [8, end.code.rawValue]
            bytes.appendInteger(UInt16(end.reason.utf8.count))
            bytes.append(contentsOf: end.reason.utf8)
        }
        return bytes
    }

    /// Decodes a frame; nil for a kind of a later release.
    ///
    /// - Throws: ``FrameError`` if a field is missing or invalid.
    public static func decode(_ bytes: [UInt8]) throws(FrameError) -> TunnelFrame? {
        var reader = FrameReader(bytes)
        switch try reader.byte() {
        case 1: return .hello(isTrunk: try reader.byte() & 1 == 1)
        case 2:
            guard let account = AccountID(number: try reader.integer(UInt64.self)) else {
                throw FrameError(.malformed, "a tunnel to an invalid account")
            }
            return .open(account, relays: try reader.byte())
        case 3: return .accept
        case 4: return .data(Array(bytes[1...]))
        case 5: return .credit(try reader.integer(UInt32.self))
        case 6: return .received(try reader.integer(UInt32.self))
        case 7: return .retire
        case 8:
            let code = TunnelEnd.Code(rawValue: try reader.byte()) ?? .unreachable
            let reason = try reader.skip(Int(try reader.integer(UInt16.self)))
            return .close(TunnelEnd(code, String(decoding: bytes[reason], as: UTF8.self)))
        default: return nil
        }
    }
}

/// Why a tunnel was refused or has ended. A relay can invent it, so it is never a verdict on an event.
public struct TunnelEnd: Error, Sendable, Equatable {
    /// The kinds of reason. Of several failed paths, the one with the highest value is reported.
    public enum Code: UInt8, Sendable, CaseIterable {
        /// No cell is known to host the account.
        case noRoute = 1
        /// A node on the path has a release without tunnels.
        case unsupported = 2
        /// A node on the path does not relay.
        case disabled = 3
        /// A link failed or was closed, or a node did not respond.
        case unreachable = 4
        /// A limit of a relay or of the other end is reached.
        case quota = 5
        /// TLS failed, or the other end is not the expected cell.
        case untrusted = 6
    }

    /// The kind of reason.
    public let code: Code
    /// A sentence for a person: at most 1,024 printable ASCII characters, because it reaches logs and terminals.
    public let reason: String

    /// Creates a reason.
    public init(_ code: Code, _ reason: String) {
        self.code = code
        let printable = reason.utf8.prefix(1_024).map { (0x20..<0x7F).contains($0) ? $0 : UInt8(ascii: "?") }
        self.reason = String(decoding: printable, as: UTF8.self)
    }
}
