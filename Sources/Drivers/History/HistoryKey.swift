import Arrivals
import EventModel
import PeerProtocol
import RetainedModel
import SansIO

/// The keys by which blocks of the history are found.
public enum HistoryKey {
    /// A number that stands for an event's id.
    static func fingerprint(_ id: UnsafeRawBufferPointer) -> UInt64 {
        var hash: UInt64 = 0x9E37_79B9_7F4A_7C15
        var offset = 0
        while offset + 8 <= id.count {
            let word = UInt64(littleEndian: id.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
            hash = (hash ^ word) &* 0xFF51_AFD7_ED55_8CCD
            hash ^= hash >> 32
            offset += 8
        }
        for byte in id[offset...] { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01B3 }
        return hash ^ hash >> 29
    }

    package static func fingerprint(_ id: String) -> UInt64 {
        var id = id
        return id.withUTF8 { fingerprint(UnsafeRawBufferPointer($0)) }
    }

    private static let referencePrefix: String = "ref-"

    /// The name of an event whose ID is not known. The history has only the number of the ID.
    package static func reference(_ fingerprint: UInt64) -> String {
        let digits: String = String(fingerprint, radix: 16)
        return referencePrefix + String(repeating: "0", count: 16 - digits.utf8.count) + digits
    }

    /// The number that a ``reference(_:)`` stands for; nil for any other text.
    package static func fingerprint(ofReference text: String) -> UInt64? {
        UInt64(text.dropFirst(referencePrefix.count), radix: 16).flatMap { reference($0) == text ? $0 : nil }
    }

    /// What all nodes write before the id of an event.
    private static let opening: StaticString = #"{"version":"0","id":""#

    /// The number for the id of the event that begins at `start`.
    package static func fingerprint(of event: [UInt8], from start: Int) -> UInt64 {
        if let usual = fingerprint(ofUsualEnvelope: event.span.extracting(droppingFirst: start)) { return usual }
        if let document = RetainedDocument(event[start...]) { return fingerprint(document[.eventID] ?? "") }
        var text = ""
        EnvelopeMember.visitTexts(of: event, from: start) { member, value in
            guard member == .id else { return true }
            text = value.text(in: event)
            return false
        }
        return fingerprint(text)
    }

    /// Nil if the members have another order or the id has escapes, as another cell may send them.
    private static func fingerprint(ofUsualEnvelope event: Span<UInt8>) -> UInt64? {
        let end: Int = opening.utf8CodeUnitCount + 36
        guard event.count > end, event[end] == UInt8(ascii: "\""), event.starts(with: opening) else { return nil }
        return event.extracting(opening.utf8CodeUnitCount..<end).withUnsafeBytes { id in
            // Without an early exit, the compiler compares many bytes at once.
            var stops: UInt8 = 0
            for byte in id { stops |= (byte == UInt8(ascii: "\"") ? 1 : 0) | (byte == UInt8(ascii: "\\") ? 1 : 0) }
            return stops == 0 ? fingerprint(id) : nil
        }
    }

    /// The id under which the history has a message that a rule of another cell has delivered, since its body need not be an event.
    package static func id(of delivery: DeliveryID, origin: UInt64) -> String {
        EventID.text(high: origin ^ delivery.target, low: delivery.event)
    }

    /// The sender of such a message.
    package static func sender(_ account: AccountID) -> String { "account \(account)" }

    /// The number for the id of the event in a message; nil if the body is something else.
    static func fingerprint(ofBody body: ArraySlice<UInt8>) -> UInt64? {
        guard body.span.starts(with: opening) else { return nil }
        return body.dropFirst(opening.utf8CodeUnitCount).prefix(36).withUnsafeBytes { fingerprint($0) }
    }

    /// Blocks of several nodes, oldest first. Each begins with its time.
    public static func inOrder(_ blocks: [[UInt8]]) -> [[UInt8]] {
        let times = blocks.enumerated().map { place, block in
            (block.withUnsafeBytes { HistoryReader($0).start }, place)
        }
        return times.sorted { $0 < $1 }.map { blocks[$0.1] }
    }

    static func key(_ fingerprint: UInt64) -> UInt32 { UInt32(truncatingIfNeeded: fingerprint >> 32) }

    /// The key of an event's sequence. Neighbours share it, because most facts are about many of them.
    static func key(ofSequence sequence: UInt64) -> UInt32 {
        UInt32(truncatingIfNeeded: ((sequence >> 6) &* 0x9E37_79B9_7F4A_7C15) >> 32)
    }

    /// Calls `visit` with the keys of a block. Some may come more than once.
    public static func visit(_ block: UnsafeRawBufferPointer, _ visit: (UInt32) -> Void) {
        var facts = HistoryReader(block)
        while let kind = facts.next() {
            switch kind {
            case .name: break
            case .event, .refused, .renamed, .enqueued:
                if let fingerprint = facts.fixed() { visit(key(fingerprint)) }
            case .failed, .ended, .repeated:
                guard let fingerprint = facts.fixed(), let sequence = facts.number() else { continue }
                visit(key(fingerprint))
                visit(key(ofSequence: sequence))
            case .postponed:
                if let sequence = facts.number() { visit(key(ofSequence: sequence)) }
            case .delivered, .received, .deleted, .removed, .receivedTooOften, .moved, .polled:
                guard facts.number() != nil, facts.number() != nil, facts.number() != nil else { continue }
                var last: UInt32?
                facts.visitDeliveries(namesTargets: kind != .delivered) { sequence, _ in
                    let key = key(ofSequence: sequence)
                    if key != last { visit(key) }
                    last = key
                }
            case .ruleChanged:
                guard let fingerprint = facts.fixed() else { continue }
                visit(key(fingerprint))
            }
        }
    }
}
