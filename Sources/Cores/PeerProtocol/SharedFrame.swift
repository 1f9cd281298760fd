import SansIO

/// The form of a ``ForwardFrame`` that carries a body once for all its deliveries. It expands to that frame byte for byte, so each
/// entry keeps its own checks and its own verdict.
///
/// Layout: the first four bytes of the frame, with bit 6 of the version set; the size of the frame (4 bytes) and the number of its
/// entries (2 bytes), big-endian; then pieces. A piece is a count and so many new bytes; then a count of repeated bytes and, unless it is
/// 0, their earlier position in this form. The numbers of pieces are LEB128.
///
/// To a release before 0.5.0, it has an unsupported version.
package struct SharedFrame {
    /// The size of the frame that it expands to.
    package let expandedBytes: Int
    /// The number of that frame's entries.
    package let entries: Int
    private let bytes: [UInt8]

    private static let sharedBit: UInt8 = 0x40
    private static let headBytes: Int = 4
    private static let firstPiece: Int = 10
    /// The position of the number of entries in a frame. The length of its header fields follows.
    private static let countPosition: Int = 12
    /// The bytes of an entry before the target in its id: its length, the id's tag and length, and the event.
    private static let bytesBeforeTarget: Int = 4 + 5 + 8

    /// Whether some bytes are marked as this form of a supported version.
    package static func isShared(_ bytes: [UInt8]) -> Bool {
        bytes.count > headBytes && bytes[0] == ForwardFrame.mark.0 && bytes[1] == ForwardFrame.mark.1
            && bytes[2] & sharedBit != 0 && PeerProtocolVersions.spoken.contains(bytes[2] & ~sharedBit)
    }

    /// Checks the announced sizes against the limits, and allocates nothing.
    package init(_ bytes: [UInt8], limits: FrameLimits) throws(FrameError) {
        assert(Self.isShared(bytes), "the caller tells the forms apart")
        var reader: FrameReader = FrameReader(bytes)
        _ = try reader.skip(Self.headBytes)
        expandedBytes = Int(try reader.integer(UInt32.self))
        entries = Int(try reader.integer(UInt16.self))
        self.bytes = bytes
        guard entries >= 1, entries <= limits.entries else {
            throw FrameError(.tooLarge, "\(entries) entries, 1 to \(limits.entries) are accepted")
        }
        // No entry repeats more than this form has.
        guard expandedBytes <= min(limits.frameBytes, entries * bytes.count) else {
            throw FrameError(.tooLarge, "\(bytes.count) bytes with \(entries) entries announce \(expandedBytes) bytes")
        }
    }

    /// The frame.
    package func expanded() throws(FrameError) -> [UInt8] {
        var frame: [UInt8] = []
        frame.reserveCapacity(expandedBytes)
        frame.append(contentsOf: [bytes[0], bytes[1], bytes[2] & ~Self.sharedBit, bytes[3]])
        var reader: FrameReader = FrameReader(bytes, Self.firstPiece..<bytes.count)
        while reader.remaining > 0 {
            frame.append(contentsOf: bytes[try reader.skip(try reader.varint(upTo: expandedBytes - frame.count))])
            let count: Int = try reader.varint(upTo: expandedBytes - frame.count)
            guard count > 0 else { continue }
            let position: Int = try reader.varint(upTo: reader.position - count)
            frame.append(contentsOf: bytes[position..<position + count])
        }
        guard frame.count == expandedBytes else {
            throw FrameError(.truncated, "the pieces have \(frame.count) of \(expandedBytes) bytes")
        }
        return frame
    }

    /// The shared form of the frame that encodes `entries`; nil unless some have the same body.
    package static func encode(_ frame: [UInt8], of entries: [ForwardEntry]) -> [UInt8]? {
        guard entries.contains(where: { $0.id.target != entries[0].id.target }) else { return nil }
        var index: BodyIndex = BodyIndex()
        let bodies: [Int] = entries.map { index.number(of: $0) }
        return index.count < entries.count ? encode(frame, of: entries, bodies: bodies) : nil
    }

    /// The shared form of the frame that encodes `entries`, even if it saves nothing.
    package static func wrap(_ frame: [UInt8], of entries: [ForwardEntry]) -> [UInt8] {
        var index: BodyIndex = BodyIndex()
        return encode(frame, of: entries, bodies: entries.map { index.number(of: $0) })
    }

    private static func encode(_ frame: [UInt8], of entries: [ForwardEntry], bodies: [Int]) -> [UInt8] {
        var writer: Writer = Writer(frame, entries: entries.count)
        var bodyPositions: [Int] = []
        var claimsPosition: Int = 0
        var start: Int = countPosition + 4 + number(in: frame, at: countPosition + 2, bytes: 2)
        for place in entries.indices {
            let end: Int = start + 4 + number(in: frame, at: start, bytes: 4)
            let target: Int = start + bytesBeforeTarget
            let claims: Range<Int> = target..<target + 8 + entries[place].claims.encoded.count
            if place > 0, entries[place].isOfSameTarget(as: entries[place - 1]) {
                writer.refer(claims, to: claimsPosition)
            } else {
                claimsPosition = writer.carry(claims)
            }
            let body: Range<Int> = end - entries[place].body.count..<end
            if bodies[place] < bodyPositions.count {
                writer.refer(body, to: bodyPositions[bodies[place]])
            } else {
                bodyPositions.append(writer.carry(body))
            }
            start = end
        }
        assert(start == frame.count, "the frame has exactly these entries")
        return writer.bytes
    }

    private static func number(in frame: [UInt8], at position: Int, bytes: Int) -> Int {
        frame[position..<position + bytes].reduce(0) { $0 << 8 | Int($1) }
    }

    /// Writes a frame from its start to its end. Each call ends a piece.
    private struct Writer {
        private(set) var bytes: [UInt8]
        private let frame: [UInt8]
        /// The bytes of the frame before this position are written.
        private var written: Int = headBytes

        init(_ frame: [UInt8], entries: Int) {
            self.frame = frame
            bytes = [frame[0], frame[1], frame[2] | sharedBit, frame[3]]
            bytes.appendInteger(UInt32(frame.count))
            bytes.appendInteger(UInt16(entries))
        }

        /// Writes the frame up to the end of a range, and returns the position of that range in the shared form.
        mutating func carry(_ range: Range<Int>) -> Int {
            write(upTo: range.upperBound)
            let position: Int = bytes.count - range.count
            bytes.append(0)
            return position
        }

        /// Writes the frame up to a range, whose bytes the shared form has at `position` already.
        mutating func refer(_ range: Range<Int>, to position: Int) {
            assert(
                !range.isEmpty && bytes[position..<position + range.count] == frame[range],
                "only equal bytes repeat"
            )
            write(upTo: range.lowerBound)
            bytes.appendVarint(range.count)
            bytes.appendVarint(position)
            written = range.upperBound
        }

        private mutating func write(upTo end: Int) {
            bytes.appendVarint(end - written)
            bytes.append(contentsOf: frame[written..<end])
            written = end
        }
    }
}

extension ForwardEntry {
    /// Whether a ``SharedFrame`` repeats the claims of this entry if it follows the other.
    package func isOfSameTarget(as other: ForwardEntry) -> Bool {
        id.target == other.id.target && (claims === other.claims || claims.encoded == other.claims.encoded)
    }

    /// The approximate size of the entry in a ``SharedFrame`` that has its body already.
    package func sharedSize(after previous: ForwardEntry?) -> Int {
        let own: Int = size - body.count + traceHeader.utf8.count
        return previous.map(isOfSameTarget) == true ? own - claims.encoded.count : own
    }
}
