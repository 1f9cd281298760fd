import SansIO

/// The answer to a ``ForwardFrame``: one verdict for each entry, and the load of the node.
///
/// Layout, big-endian: `V` `D`, version, status; the oldest and the newest version that the node supports; its load; the
/// forms that it accepts (bit 0 compressed, bit 1 shared); the number of verdicts (2 bytes); each verdict as its code (1 byte),
/// milliseconds (4 bytes), length (2 bytes) and text; then a length (2 bytes) and a text about the whole frame. Further
/// fields may follow, which a reader of this version skips.
public struct VerdictFrame: Sendable, Equatable {
    /// The result for the frame as a whole.
    public enum Status: UInt8, Sendable {
        /// There is one verdict for each entry.
        case answered = 0
        /// The receiver does not support the version of the frame; see ``VerdictFrame/versions``.
        case unsupportedVersion = 1
        /// The frame cannot be read.
        case malformed = 2
        /// The frame or its number of entries exceeds the limits of the receiver.
        case tooLarge = 3
        /// The sender's certificate names no node of the trust domain.
        case notANode = 4
        /// The receiver is stopping, or not ready yet.
        case notServing = 5
    }

    /// The result for the frame as a whole.
    public var status: Status
    /// The versions that the node supports.
    public var versions: PeerProtocolVersions
    /// How much of its intake the node uses: from 0 (idle) to 255 (full).
    public var pressure: UInt8
    /// Whether the node accepts compressed frames.
    public var takesCompressed = false
    /// Whether the node accepts frames that carry a body once for all its deliveries. Only releases before 0.5.0 do not.
    public var takesShared: Bool = true
    /// The verdicts, in the order of the entries; empty unless the status is `answered`.
    public var verdicts: [PeerVerdict]
    /// What is wrong with the frame as a whole, for a person.
    public var message: String

    private static let mark: (UInt8, UInt8) = (UInt8(ascii: "V"), UInt8(ascii: "D"))

    /// Creates an answer.
    public init(
        status: Status = .answered,
        versions: PeerProtocolVersions = .spoken,
        pressure: UInt8 = 0,
        verdicts: [PeerVerdict] = [],
        message: String = ""
    ) {
        self.status = status
        self.versions = versions
        self.pressure = pressure
        self.verdicts = verdicts
        self.message = message
    }

    /// The answer to a frame that is refused as a whole.
    public init(refusing error: FrameError, pressure: UInt8 = 0) {
        let status: Status =
            switch error.code {
            case .unsupportedVersion: .unsupportedVersion
            case .tooLarge: .tooLarge
            case .truncated, .notAFrame, .malformed: .malformed
            }
        self.init(status: status, pressure: pressure, message: error.message)
    }

    /// The bytes of the frame.
    public func encoded(limits: FrameLimits = FrameLimits()) -> [UInt8] {
        precondition(verdicts.count <= 0xFFFF, "a frame counts its verdicts in 16 bits")
        var bytes: [UInt8] = []
        bytes.reserveCapacity(12 + 7 * verdicts.count + message.utf8.count)
        bytes.append(contentsOf: [Self.mark.0, Self.mark.1, 1, status.rawValue])
        let abilities: UInt8 = (takesCompressed ? 1 : 0) | (takesShared ? 2 : 0)
        bytes.append(contentsOf: [versions.oldest, versions.newest, pressure, abilities])
        bytes.appendInteger(UInt16(verdicts.count))
        for verdict in verdicts {
            bytes.append(verdict.code)
            bytes.appendInteger(UInt32(clamping: verdict.retryAfter.milliseconds))
            Self.append(verdict.reason, to: &bytes, limits.reasonBytes)
        }
        Self.append(message, to: &bytes, status.messageBytes(limits))
        return bytes
    }

    private static func append(_ text: String, to bytes: inout [UInt8], _ limit: Int) {
        guard !text.isEmpty else { return bytes.appendInteger(UInt16(0)) }
        let cut = cut(text, limit)
        bytes.appendInteger(UInt16(cut.utf8.count))
        bytes.append(contentsOf: cut.utf8)
    }

    /// Reads a text with its length. A text above the limit is truncated here, too: it may become part of a dead
    /// letter, whose attributes are limited.
    private static func text(
        _ reader: inout FrameReader,
        _ name: String,
        _ limit: Int
    ) throws(FrameError) -> String {
        let range = try reader.skip(Int(reader.integer(UInt16.self)))
        let text = CombiningMarks.limited(try reader.payload(range, limit: 0xFFFF, name))
        return range.count > limit ? String(cut(text, limit)) : text
    }

    /// The text up to the limit, without an incomplete character.
    private static func cut(_ text: String, _ limit: Int) -> Substring {
        let limit = min(limit, 0xFFFF)
        guard text.utf8.count > limit else { return text[...] }
        var end = text.utf8.index(text.startIndex, offsetBy: limit)
        while end.samePosition(in: text.unicodeScalars) == nil { end = text.utf8.index(before: end) }
        return text[..<end]
    }

    /// Decodes an answer.
    ///
    /// - Parameters:
    ///   - bytes: the whole frame.
    ///   - limits: the limits for the answer.
    /// - Throws: ``FrameError`` if the bytes are not an answer.
    public init(decoding bytes: [UInt8], limits: FrameLimits = FrameLimits()) throws(FrameError) {
        guard bytes.count <= limits.frameBytes else {
            throw FrameError(.tooLarge, "a response of \(bytes.count) bytes")
        }
        var reader = FrameReader(bytes)
        guard try reader.byte() == Self.mark.0, try reader.byte() == Self.mark.1 else {
            throw FrameError(.notAFrame, "the bytes do not begin like a response")
        }
        _ = try reader.byte()
        let code = try reader.byte()
        guard let status = Status(rawValue: code) else {
            throw FrameError(.malformed, "status \(code) is unknown")
        }
        let oldest = try reader.byte()
        let newest = try reader.byte()
        guard oldest >= 1, newest >= oldest else {
            throw FrameError(.malformed, "versions \(oldest) to \(newest) are not a range")
        }
        let pressure = try reader.byte()
        let abilities = try reader.byte()
        let count = Int(try reader.integer(UInt16.self))
        guard count <= limits.entries else { throw FrameError(.tooLarge, "\(count) verdicts") }
        var verdicts: [PeerVerdict] = []
        verdicts.reserveCapacity(count)
        for _ in 0..<count {
            let code = try reader.byte()
            let milliseconds = try reader.integer(UInt32.self)
            let reason = try Self.text(&reader, "a reason", limits.reasonBytes)
            verdicts.append(PeerVerdict(code: code, milliseconds: milliseconds, reason: reason))
        }
        self.init(
            status: status,
            versions: PeerProtocolVersions(oldest: oldest, newest: newest),
            pressure: pressure,
            verdicts: verdicts,
            message: try Self.text(&reader, "the message", status.messageBytes(limits))
        )
        takesCompressed = abilities & 1 != 0
        takesShared = abilities & 2 != 0
    }
}

extension VerdictFrame.Status {
    /// The limit for the message of an answer. Why a frame was refused may become part of a dead letter, like a reason.
    fileprivate func messageBytes(_ limits: FrameLimits) -> Int {
        self == .answered ? limits.messageBytes : limits.reasonBytes
    }
}
