import EventModel
import SansIO

/// A batch of events from one store to a node of a remote cell.
///
/// Layout of version 1, all numbers big-endian: `F` `W`, version, 0; the origin (8 bytes); the number of entries (2
/// bytes); the length of the header fields (2 bytes) and these fields; then each entry as its length (4 bytes) and its
/// fields. A field is a tag (1 byte), a length (4 bytes) and a value.
public struct ForwardFrame: Sendable, Equatable {
    /// A decoded entry.
    public enum Item: Sendable, Equatable {
        /// A complete entry.
        case entry(ForwardEntry)
        /// An entry that is refused; the others of the frame are not affected.
        case faulty(FrameError)
    }

    /// Identifies the store that the delivery ids belong to. It is drawn at random when the store is created, so that a
    /// new store does not seem to repeat the deliveries of the old one.
    public var origin: UInt64
    /// The organizations of source accounts, as the sending cell states them. Releases before this field skip it.
    public var organizations: [AccountID: OrganizationPlace] = [:]
    /// The entries, in the order of the verdicts in the answer.
    public var items: [Item]

    /// The first bytes of a frame.
    static let mark: (UInt8, UInt8) = (UInt8(ascii: "F"), UInt8(ascii: "W"))

    /// Encodes a batch.
    ///
    /// - Parameters:
    ///   - entries: at most 65,535.
    ///   - origin: identifies the store that the ids belong to.
    ///   - version: the version of the frame; one of ``PeerProtocolVersions/spoken``.
    ///   - organizations: the organizations of source accounts.
    /// - Returns: the bytes of the frame.
    public static func encode(
        _ entries: [ForwardEntry],
        origin: UInt64,
        version: UInt8 = 1,
        organizations: [AccountID: OrganizationPlace] = [:]
    ) -> [UInt8] {
        var writer = Writer(
            count: entries.count,
            bytes: entries.reduce(16) { $0 + $1.size },
            origin: origin,
            version: version,
            organizations: organizations
        )
        for entry in entries { writer.add(entry) }
        return writer.bytes
    }

    /// Encodes a batch entry by entry.
    public struct Writer {
        /// The frame; complete when all announced entries were added.
        public private(set) var bytes: [UInt8] = []

        /// Starts a frame.
        ///
        /// - Parameters:
        ///   - count: the number of entries, at most 65,535.
        ///   - size: the approximate size of the frame.
        ///   - origin: identifies the store that the ids belong to.
        ///   - version: the version of the frame; one of ``PeerProtocolVersions/spoken``.
        ///   - organizations: the organizations of source accounts.
        public init(
            count: Int,
            bytes size: Int,
            origin: UInt64,
            version: UInt8 = 1,
            organizations: [AccountID: OrganizationPlace] = [:]
        ) {
            precondition(count <= 0xFFFF, "a frame counts its entries in 16 bits")
            bytes.reserveCapacity(size)
            bytes.append(contentsOf: [mark.0, mark.1, version, 0])
            bytes.appendInteger(origin)
            bytes.appendInteger(UInt16(count))
            let header = organizations.isEmpty ? [] : OrganizationField.encode(organizations)
            bytes.appendInteger(UInt16(header.count))
            bytes.append(contentsOf: header)
        }

        /// Adds an entry.
        public mutating func add(_ entry: ForwardEntry) {
            let start = bytes.count
            bytes.appendInteger(UInt32(0))
            entry.encode(into: &bytes)
            bytes.setLength(at: start, bytes.count - start - 4)
        }
    }

    /// Decodes a frame.
    ///
    /// - Parameters:
    ///   - bytes: the whole frame.
    ///   - limits: the limits for the frame.
    ///   - versions: the versions that this side supports.
    /// - Throws: ``FrameError`` if the frame as a whole is refused.
    public init(
        decoding bytes: [UInt8],
        limits: FrameLimits = FrameLimits(),
        versions: PeerProtocolVersions = .spoken
    ) throws(FrameError) {
        guard bytes.count <= limits.frameBytes else {
            throw FrameError(.tooLarge, "a frame of \(bytes.count) bytes, at most \(limits.frameBytes) are accepted")
        }
        var reader = FrameReader(bytes)
        guard try reader.byte() == Self.mark.0, try reader.byte() == Self.mark.1 else {
            throw FrameError(.notAFrame, "the bytes do not begin like a batch of events")
        }
        let version = try reader.byte()
        guard versions.contains(version) else {
            throw FrameError(.unsupportedVersion, "version \(version) is not spoken here")
        }
        _ = try reader.byte()
        origin = try reader.integer(UInt64.self)
        let count = Int(try reader.integer(UInt16.self))
        guard count >= 1, count <= limits.entries else {
            throw FrameError(.tooLarge, "\(count) entries, 1 to \(limits.entries) are accepted")
        }
        var header = FrameReader(bytes, try reader.skip(Int(reader.integer(UInt16.self))))
        while header.remaining > 0 {
            let (tag, value) = try header.field()
            guard tag >= EntryTag.firstOptional else {
                throw FrameError(.malformed, "header field \(tag) is unknown and not optional")
            }
            if tag == OrganizationField.tag, let (account, place) = OrganizationField.decode(bytes[value]) {
                organizations[account] = place
            }
        }
        items = []
        items.reserveCapacity(count)
        var known: KnownClaims?
        for _ in 0..<count {
            let range = try reader.skip(Int(reader.integer(UInt32.self)))
            do throws(FrameError) {
                items.append(.entry(try ForwardEntry(bytes, range, limits, like: &known)))
            } catch {
                items.append(.faulty(error))
            }
        }
        guard reader.remaining == 0 else {
            throw FrameError(.malformed, "\(reader.remaining) bytes after the last entry")
        }
    }
}
