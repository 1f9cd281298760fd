import EventModel
import SansIO

/// One event for a bus of a remote cell, or one message for a queue or a function, with what the sender claims about it.
public struct ForwardEntry: Sendable, Equatable {
    /// How an event that is put directly has come to the sending cell.
    public enum Arrival: UInt8, Sendable {
        /// From a client that uses TLS. Version 0.4.0 states nothing else.
        case secure = 0
        /// From a client that does not use TLS.
        case insecure = 1
        /// The cell puts it for the account, without a client.
        case ownWork = 2
    }

    /// Identifies the delivery; the same for every attempt.
    public var id: DeliveryID
    /// The trace header, or empty.
    public var traceHeader: String
    /// The event, in the bytes in which it was received or stored.
    public private(set) var content: ArraySlice<UInt8>
    /// Whether ``content`` is a ``TargetMessage``, and ``bus`` names a queue or a function.
    public fileprivate(set) var isMessage: Bool = false
    /// For an ordered rule, a number that rises whenever the sender has given up a delivery of the target; otherwise 0. Once the
    /// receiver has seen a higher one, it does not take the entry, which could then follow its successor.
    public var epoch: UInt64 = 0
    /// The ``DeliveryID/event`` of a delivery of the same target that the receiving bus must take first.
    public var predecessor: UInt64?
    /// The ids of the delivery before its account moved, as ``FormerDelivery`` writes them.
    public var formerIDs: [UInt8] = []
    /// It counts only if the entry ``isDirect``.
    public var arrival: Arrival = .secure
    /// What the entries of one rule have in common. It is shared, so that copying an entry copies no strings.
    private(set) var claims: EntryClaims

    /// Creates an entry.
    public init(
        id: DeliveryID,
        sourceAccount: AccountID,
        principal: String,
        session: String = "",
        rule: String = "",
        bus: String,
        hops: [String] = [],
        traceHeader: String = "",
        envelope: [UInt8]
    ) {
        self.id = id
        self.traceHeader = traceHeader
        content = envelope[...]
        var texts = EntryClaims.Texts(sourceAccount: sourceAccount, principal: principal, bus: bus)
        texts.session = session
        texts.rule = rule
        texts.hops = hops
        claims = EntryClaims(texts)
    }

    /// Creates an entry with the same sender, rule and buses as another one.
    public init(id: DeliveryID, like other: ForwardEntry, traceHeader: String, content: ArraySlice<UInt8>) {
        self.init(id: id, claims: other.claims, traceHeader: traceHeader, content: content)
    }

    /// Creates an entry for a queue or a function, with the claims of another one.
    public init(id: DeliveryID, like other: ForwardEntry, traceHeader: String = "", message: TargetMessage) {
        self.init(id: id, claims: other.claims, traceHeader: traceHeader, content: message.encoded[...])
        isMessage = true
    }

    init(id: DeliveryID, claims: EntryClaims, traceHeader: String, content: ArraySlice<UInt8>) {
        self.id = id
        self.claims = claims
        self.traceHeader = traceHeader
        self.content = content
    }

    /// The event, byte for byte.
    public var envelope: [UInt8] {
        get { Array(content) }
        set { content = newValue[...] }
    }

    /// The account that sends: the owner of the rule that forwards, or the caller who puts the event.
    public var sourceAccount: AccountID {
        get { claims.texts.sourceAccount }
        set { change { $0.sourceAccount = newValue } }
    }

    /// Who acts: the ARN of the account's root, of a user or of a role. The source account asserts it.
    public var principal: String {
        get { claims.texts.principal }
        set { change { $0.principal = newValue } }
    }

    /// The name of the role's session; empty if `principal` is not a role.
    public var session: String {
        get { claims.texts.session }
        set { change { $0.session = newValue } }
    }

    /// The ARN of the rule that forwards; empty for an event that a caller puts directly to the receiving bus.
    public var rule: String {
        get { claims.texts.rule }
        set { change { $0.rule = newValue } }
    }

    /// The ARN of the receiving bus.
    public var bus: String {
        get { claims.texts.bus }
        set { change { $0.bus = newValue } }
    }

    /// ARNs of the buses that the event has passed, oldest first; the last one is the bus of the rule.
    public var hops: [String] {
        get { claims.texts.hops }
        set { change { $0.hops = newValue } }
    }

    private mutating func change(_ body: (inout EntryClaims.Texts) -> Void) {
        var texts = claims.texts
        body(&texts)
        claims = EntryClaims(texts)
    }

    /// Whether a caller puts the event directly to the receiving bus, instead of a rule that forwards it.
    public var isDirect: Bool { claims.texts.rule.isEmpty }

    /// Whether another entry names the same account, principal, arrival, rule and buses, byte for byte.
    public func claimsTheSame(as other: ForwardEntry) -> Bool {
        arrival == other.arrival && (claims === other.claims || claims.texts.areSame(as: other.claims.texts))
    }

    /// Whether the entries share their claims. Equal claims need not be shared.
    public func hasSameClaims(as other: ForwardEntry) -> Bool { claims === other.claims }

    /// The approximate size of the entry in a frame, which limits batches.
    public var size: Int { content.count + claims.size + formerIDs.count }
}

/// Everything in an entry except its event and its ids.
final class EntryClaims: Sendable, Equatable {
    struct Texts: Sendable, Equatable {
        var sourceAccount: AccountID
        var principal: String
        var session = ""
        var rule = ""
        var bus: String
        var hops: [String] = []

        init(sourceAccount: AccountID, principal: String, bus: String) {
            self.sourceAccount = sourceAccount
            self.principal = principal
            self.bus = bus
        }

        /// Compares bytes: strings that Swift considers equal may have different bytes.
        func areSame(as other: Texts) -> Bool {
            sourceAccount == other.sourceAccount && Self.areSame(bus, other.bus) && Self.areSame(rule, other.rule)
                && Self.areSame(principal, other.principal) && Self.areSame(session, other.session)
                && hops.count == other.hops.count && zip(hops, other.hops).allSatisfy(Self.areSame)
        }

        private static func areSame(_ left: String, _ right: String) -> Bool {
            left.utf8.elementsEqual(right.utf8)
        }
    }

    let texts: Texts
    /// The encoded fields.
    let encoded: [UInt8]
    /// The size of the fields, including the overhead of an entry.
    let size: Int

    init(_ texts: Texts) {
        self.texts = texts
        encoded = Self.encode(texts)
        size = 64 + encoded.count
    }

    private static func encode(_ texts: Texts) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(EntryTag.sourceAccount)
        bytes.appendInteger(UInt32(8))
        bytes.appendInteger(texts.sourceAccount.number)
        bytes.appendField(EntryTag.principal, texts.principal.utf8)
        if !texts.session.isEmpty { bytes.appendField(EntryTag.session, texts.session.utf8) }
        if !texts.rule.isEmpty { bytes.appendField(EntryTag.rule, texts.rule.utf8) }
        bytes.appendField(EntryTag.bus, texts.bus.utf8)
        for hop in texts.hops { bytes.appendField(EntryTag.hop, hop.utf8) }
        return bytes
    }

    static func == (left: EntryClaims, right: EntryClaims) -> Bool { left === right || left.texts == right.texts }
}

/// The tags of an entry's fields. A reader skips unknown tags from ``firstOptional`` on.
enum EntryTag {
    static let id: UInt8 = 1
    static let sourceAccount: UInt8 = 2
    static let principal: UInt8 = 3
    static let session: UInt8 = 4
    static let bus: UInt8 = 5
    static let hop: UInt8 = 6
    static let rule: UInt8 = 7
    static let envelope: UInt8 = 8
    /// In place of ``envelope``.
    static let message: UInt8 = 24
    /// The difference between the event numbers of the entry and its predecessor, which repeats and so compresses well.
    static let distance: UInt8 = 25
    static let firstOptional: UInt8 = 128
    static let traceHeader: UInt8 = 129
    static let epoch: UInt8 = 130
    static let formerIDs: UInt8 = 131
    static let arrival: UInt8 = 132

    /// Whether a field belongs to ``EntryClaims``.
    static func isClaim(_ tag: UInt8) -> Bool { tag >= sourceAccount && tag <= rule }
}

extension ForwardEntry {
    /// Appends the entry's fields.
    func encode(into bytes: inout [UInt8]) {
        bytes.append(EntryTag.id)
        bytes.appendInteger(UInt32(DeliveryID.bytes))
        bytes.appendInteger(id.event)
        bytes.appendInteger(id.target)
        bytes.append(contentsOf: claims.encoded)
        if !traceHeader.isEmpty { bytes.appendField(EntryTag.traceHeader, traceHeader.utf8) }
        if epoch != 0 { bytes.appendField(EntryTag.epoch, number: epoch) }
        if let predecessor { bytes.appendField(EntryTag.distance, number: id.event &- predecessor) }
        if !formerIDs.isEmpty { bytes.appendField(EntryTag.formerIDs, formerIDs) }
        if arrival != .secure { bytes.appendField(EntryTag.arrival, [arrival.rawValue]) }
        bytes.appendField(isMessage ? EntryTag.message : EntryTag.envelope, content)
    }

    /// Reads the fields of an entry, in any order.
    ///
    /// - Parameters:
    ///   - bytes: the frame.
    ///   - range: the position of the entry's fields in the frame.
    ///   - limits: the limits for the entry.
    ///   - known: the claims of an earlier entry, which most entries of a frame repeat byte for byte.
    /// - Throws: why the entry is refused.
    init(
        _ bytes: [UInt8],
        _ range: Range<Int>,
        _ limits: FrameLimits,
        like known: inout KnownClaims?
    ) throws(FrameError) {
        if let known, let entry = try known.read(bytes, range, limits) {
            self = entry
            return
        }
        var draft = EntryDraft(bytes: bytes, limits: limits)
        var reader = FrameReader(bytes, range)
        while reader.remaining > 0 {
            let (tag, value) = try reader.field()
            try draft.take(tag, value, reader)
        }
        self = try draft.finished()
        known = KnownClaims(claims, encodedIn: bytes, range)
    }
}

/// The claims of an entry, with the position of their bytes.
struct KnownClaims {
    private let claims: EntryClaims
    private let encoded: Range<Int>

    /// The size of the id field, which comes first.
    private static let idBytes = 5 + DeliveryID.bytes

    /// Nil if the claims are not contiguous after the id.
    init?(_ claims: EntryClaims, encodedIn bytes: [UInt8], _ range: Range<Int>) {
        let start = range.lowerBound + Self.idBytes
        guard bytes[range.lowerBound] == EntryTag.id, start <= range.upperBound else { return nil }
        var reader = FrameReader(bytes, start..<range.upperBound)
        var end = start
        while reader.remaining > 0, let field = try? reader.field(), EntryTag.isClaim(field.tag) {
            end = field.value.upperBound
        }
        // No further claim may follow.
        while reader.remaining > 0, let field = try? reader.field() {
            if EntryTag.isClaim(field.tag) { return nil }
        }
        self.claims = claims
        encoded = start..<end
    }

    /// Reads an entry whose claims have the same bytes; nil for any other entry.
    func read(
        _ bytes: [UInt8],
        _ range: Range<Int>,
        _ limits: FrameLimits
    ) throws(FrameError) -> ForwardEntry? {
        let start = range.lowerBound + Self.idBytes
        let end = start + encoded.count
        guard end <= range.upperBound, bytes[range.lowerBound] == EntryTag.id, repeats(bytes, start) else { return nil }
        var draft = EntryDraft(bytes: bytes, limits: limits)
        var head = FrameReader(bytes, range)
        let id = try head.field()
        guard id.value.upperBound == start else { return nil }
        try draft.take(id.tag, id.value, head)
        var reader = FrameReader(bytes, end..<range.upperBound)
        while reader.remaining > 0 {
            let (tag, value) = try reader.field()
            if EntryTag.isClaim(tag) { return nil }
            try draft.take(tag, value, reader)
        }
        return try draft.finished(claims)
    }

    /// Compares eight bytes at a time.
    private func repeats(_ bytes: [UInt8], _ start: Int) -> Bool {
        bytes.withUnsafeBytes { memory in
            var offset = 0
            while offset + 8 <= encoded.count {
                let left = memory.loadUnaligned(fromByteOffset: encoded.lowerBound + offset, as: UInt64.self)
                let right = memory.loadUnaligned(fromByteOffset: start + offset, as: UInt64.self)
                guard left == right else { return false }
                offset += 8
            }
            while offset < encoded.count {
                guard memory[encoded.lowerBound + offset] == memory[start + offset] else { return false }
                offset += 1
            }
            return true
        }
    }
}

/// An entry while its fields are read.
private struct EntryDraft {
    let bytes: [UInt8]
    let limits: FrameLimits
    /// The known fields that were read, one bit for each tag.
    private var seen: UInt32 = 0
    private var id: DeliveryID?
    private var account: AccountID?
    private var principal = ""
    private var session = ""
    private var rule = ""
    private var bus = ""
    private var hops: [String] = []
    private var traceHeader = ""
    private var envelope: Range<Int>?
    private var epoch: UInt64 = 0
    private var distance: UInt64?
    private var formerIDs: [UInt8] = []
    private var arrival: ForwardEntry.Arrival = .secure

    init(bytes: [UInt8], limits: FrameLimits) {
        self.bytes = bytes
        self.limits = limits
    }

    mutating func take(_ tag: UInt8, _ value: Range<Int>, _ reader: FrameReader) throws(FrameError) {
        if tag == EntryTag.hop {
            guard hops.count < limits.hops else { throw FrameError(.tooLarge, "more than \(limits.hops) hops") }
            hops.append(try reader.text(value, limit: limits.textBytes, "a hop"))
            return
        }
        let bit: UInt32 = tag < 32 ? 1 << UInt32(tag) : 0
        guard seen & bit == 0 else { throw FrameError(.malformed, "field \(tag) is there twice") }
        seen |= bit
        switch tag {
        case EntryTag.id:
            guard value.count == DeliveryID.bytes else { throw FrameError(.malformed, "a delivery id takes 16 bytes") }
            var number = FrameReader(bytes, value)
            id = DeliveryID(event: try number.integer(UInt64.self), target: try number.integer(UInt64.self))
        case EntryTag.sourceAccount:
            account = AccountID(number: try reader.number(UInt64.self, value, "the source account"))
            guard account != nil else { throw FrameError(.malformed, "the source account is not valid") }
        case EntryTag.principal:
            principal = try reader.text(value, limit: limits.textBytes, "the principal")
        case EntryTag.session:
            session = try reader.text(value, limit: limits.textBytes, "the session")
        case EntryTag.rule:
            rule = try reader.text(value, limit: limits.textBytes, "the rule")
        case EntryTag.bus:
            bus = try reader.text(value, limit: limits.textBytes, "the bus")
        case EntryTag.traceHeader:
            traceHeader = CombiningMarks.limited(try reader.payload(value, limit: limits.textBytes, "the trace header"))
        case EntryTag.epoch: epoch = try reader.number(UInt64.self, value, "the epoch")
        case EntryTag.distance: distance = try reader.number(UInt64.self, value, "the predecessor")
        case EntryTag.formerIDs: formerIDs = Array(bytes[value].prefix(limits.textBytes))
        // A way that only a later release knows must not pass for a secure one.
        case EntryTag.arrival: arrival = bytes[value].first.flatMap { ForwardEntry.Arrival(rawValue: $0) } ?? .insecure
        case EntryTag.envelope where envelope != nil, EntryTag.message where envelope != nil:
            throw FrameError(.malformed, "an entry has both an event and a message")
        case EntryTag.message:
            guard value.count <= TargetMessage.maximumBytes else {
                throw FrameError(.tooLarge, "a message of \(value.count) bytes")
            }
            envelope = value
        case EntryTag.envelope:
            guard value.count <= limits.envelopeBytes else {
                throw FrameError(
                    .tooLarge,
                    "an event of \(value.count) bytes, at most \(limits.envelopeBytes) are accepted"
                )
            }
            envelope = value
        case EntryTag.firstOptional...: break
        default: throw FrameError(.malformed, "field \(tag) is unknown and not optional")
        }
    }

    /// Completes the entry.
    ///
    /// - Parameter known: the claims of the entry, if they were not read field by field.
    /// - Returns: the entry.
    /// - Throws: `malformed` if a field is missing.
    func finished(_ known: EntryClaims? = nil) throws(FrameError) -> ForwardEntry {
        guard let id, let envelope, let claims = known ?? claims else {
            throw FrameError(.malformed, "id, source account, principal, bus or event is missing")
        }
        var entry = ForwardEntry(id: id, claims: claims, traceHeader: traceHeader, content: bytes[envelope])
        entry.isMessage = seen & (1 << UInt32(EntryTag.message)) != 0
        (entry.epoch, entry.predecessor, entry.formerIDs) = (epoch, distance.map { id.event &- $0 }, formerIDs)
        entry.arrival = arrival
        return entry
    }

    private var claims: EntryClaims? {
        guard let account, !principal.isEmpty, !bus.isEmpty else { return nil }
        var texts = EntryClaims.Texts(sourceAccount: account, principal: principal, bus: bus)
        texts.session = session
        texts.rule = rule
        texts.hops = hops
        return EntryClaims(texts)
    }
}

extension [UInt8] {
    mutating func appendField(_ tag: UInt8, number: UInt64) {
        append(tag)
        appendInteger(UInt32(8))
        appendInteger(number)
    }
}
