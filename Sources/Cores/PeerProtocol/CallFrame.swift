import EventModel

/// A request to the cell that hosts an account, which answers with a ``CallResponse``.
///
/// It travels like an inquiry (``PeerPath/explain``, ``ChannelMessage/Kind/inquiry``), so it uses every kind of link, and a
/// release without calls refuses it at once.
///
/// Layout: `C` `Q`, version, 0; then fields as in a ``ForwardFrame``.
public struct CallFrame: Sendable, Equatable {
    /// Selects the handler, such as `sts.assumeRole`. An incompatible change of the body needs a new name.
    public var method: String
    /// The account that the receiving cell must host.
    public var account: AccountID
    /// The account on whose behalf the call is made, which the caller's certificate must cover; nil for a call of the cell itself.
    public var source: AccountID?
    /// The organization of `source`, as the calling cell states it.
    public var organization: OrganizationPlace?
    /// The request, in the method's own format.
    public var body: [UInt8]

    /// The largest body of a request or a response, so that its frame fits the default ``FrameLimits``.
    public static let maximumBodyBytes: Int = (4 << 20) - (8 << 10)

    private static let header: [UInt8] = [UInt8(ascii: "C"), UInt8(ascii: "Q"), 1, 0]

    private enum Tag {
        static let method: UInt8 = 1
        static let account: UInt8 = 2
        static let source: UInt8 = 3
        static let body: UInt8 = 4
    }

    /// Creates a call.
    public init(method: String, account: AccountID, source: AccountID?, body: [UInt8]) {
        self.method = method
        self.account = account
        self.source = source
        self.body = body
    }

    /// Whether the bytes begin like a call.
    public static func isCall(_ bytes: [UInt8]) -> Bool { bytes.starts(with: header.prefix(2)) }

    /// The bytes of the frame.
    public var encoded: [UInt8] {
        var bytes = Self.header
        bytes.appendField(Tag.method, method.utf8)
        bytes.appendField(Tag.account, account.description.utf8)
        if let source {
            bytes.appendField(Tag.source, source.description.utf8)
            if let organization { bytes += OrganizationField.encode([source: organization]) }
        }
        bytes.appendField(Tag.body, body)
        return bytes
    }

    /// Decodes a frame.
    public init(decoding bytes: [UInt8]) throws(FrameError) {
        guard bytes.starts(with: Self.header) else {
            throw FrameError(Self.isCall(bytes) ? .unsupportedVersion : .notAFrame, "not a call of version 1")
        }
        var reader = FrameReader(bytes, Self.header.count..<bytes.count)
        var fields: [UInt8: Range<Int>] = [:]
        while reader.remaining > 0 {
            let (tag, value) = try reader.field()
            guard (Tag.method...Tag.body).contains(tag) || tag >= EntryTag.firstOptional,
                fields.updateValue(value, forKey: tag) == nil
            else { throw FrameError(.malformed, "field \(tag) is unknown or repeated") }
        }
        guard let method = fields[Tag.method], let account = fields[Tag.account], let body = fields[Tag.body] else {
            throw FrameError(.malformed, "method, account or body is missing")
        }
        guard body.count <= Self.maximumBodyBytes else { throw FrameError(.tooLarge, "a body of \(body.count) bytes") }
        self.method = try reader.text(method, limit: 64, "the method")
        self.account = try Self.account(account, reader)
        self.body = Array(bytes[body])
        if let field = fields[Tag.source] { source = try Self.account(field, reader) }
        if let field = fields[OrganizationField.tag], let (owner, place) = OrganizationField.decode(bytes[field]),
            owner == source
        {
            organization = place
        }
    }

    private static func account(_ field: Range<Int>, _ reader: FrameReader) throws(FrameError) -> AccountID {
        guard let account = AccountID(try reader.text(field, limit: 12, "an account")) else {
            throw FrameError(.malformed, "an account is not valid")
        }
        return account
    }
}

/// The response to a ``CallFrame``. A node that is not serving answers with a ``VerdictFrame`` instead.
///
/// Layout: `C` `R`, version, status; then the body or the reason.
public enum CallResponse: Sendable, Equatable {
    /// The result, in the method's own format.
    case success([UInt8])
    /// The call is refused, and a retry does not help.
    case rejected(String)
    /// The call had no effect, and may be retried.
    case unavailable(String)
    /// The cell has no handler for the method.
    case unsupported

    private static let header: [UInt8] = [UInt8(ascii: "C"), UInt8(ascii: "R"), 1]

    /// The bytes of the frame.
    public var encoded: [UInt8] {
        switch self {
        case .success(let body): Self.header + [0] + body
        case .rejected(let reason): Self.header + [1] + Array(reason.utf8)
        case .unavailable(let reason): Self.header + [2] + Array(reason.utf8)
        case .unsupported: Self.header + [3]
        }
    }

    /// Decodes a frame; nil for anything else. A long reason is truncated.
    public init?(decoding bytes: [UInt8], limits: FrameLimits = FrameLimits()) {
        guard bytes.count >= 4, bytes.starts(with: Self.header) else { return nil }
        var reason: String { String(decoding: bytes[4...].prefix(limits.reasonBytes), as: UTF8.self) }
        switch bytes[3] {
        case 0: self = .success(Array(bytes[4...]))
        case 1: self = .rejected(reason)
        case 2: self = .unavailable(reason)
        case 3: self = .unsupported
        default: return nil
        }
    }
}
