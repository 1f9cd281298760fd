import EventModel
import RetainedModel
import SansIO
import SigV4
import StorePorts

/// What has become of an entry that a bus has accepted.
package struct PublishReceipt: Equatable, Sendable {
    package let id: String
    package let sequence: UInt64
    /// If so, the ID and the sequence are those of the first entry.
    package let isDuplicate: Bool
}

package typealias PublishCompletion = (Result<[PublishReceipt], RetainedBusFault>) -> Void

/// The entries of one call, which a log takes together or not at all.
struct Publication {
    let entries: [PublishedEntry]
    /// One for each entry, or none if no entry has one.
    private(set) var keys: [DuplicateKey?] = []
    let publisher: AccountID
    /// What the entries count for until they are written, and on the bill.
    let bytes: Int
    var settling: [DeliveryRef] = []
    var finishing: [ParkedRef] = []
    let completion: PublishCompletion

    init(
        _ entries: [PublishedEntry],
        by publisher: AccountID,
        contentBased: Bool,
        digest: any SigV4Digest,
        completion: @escaping PublishCompletion
    ) {
        (self.entries, self.publisher, self.completion) = (entries, publisher, completion)
        bytes = entries.reduce(0) { $0 + Self.size(of: $1) }
        guard contentBased || entries.contains(where: { $0.deduplicationID != nil || $0.repetitionKey != nil }) else {
            return
        }
        var message: [UInt8] = []
        keys = entries.map { entry in
            message.removeAll(keepingCapacity: true)
            message.appendInteger(publisher.number)
            guard let kind = Self.describe(entry, contentBased: contentBased, in: &message) else { return nil }
            var words: (UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0)
            withUnsafeMutableBytes(of: &words) { result in message.withUnsafeBytes { digest.sha256($0, into: result) } }
            return DuplicateKey(kind: kind, high: words.0.littleEndian, low: words.1.littleEndian)
        }
    }

    /// Whether these are deliveries, which the store has acknowledged before.
    var isDelivery: Bool { !settling.isEmpty || !finishing.isEmpty }

    func hasKey(_ kind: DuplicateKey.Kind) -> Bool { keys.contains { $0?.kind == kind } }

    static func size(of entry: PublishedEntry) -> Int {
        entry.metadata.members.reduce(entry.data.count) { $0 + $1.key.utf8.count + ($1.value.string?.utf8.count ?? 0) }
    }

    /// Appends what two entries of one publisher have in common if one repeats the other; nil if the entry has no key.
    private static func describe(_ entry: PublishedEntry, contentBased: Bool, in message: inout [UInt8])
        -> DuplicateKey.Kind?
    {
        func add(_ tag: Unicode.Scalar, _ part: some Collection<UInt8>) {
            message.append(UInt8(ascii: tag))
            message.appendInteger(UInt32(part.count))
            message += part
        }
        if let group = entry.group { add("g", group.utf8) }
        if let id = entry.deduplicationID {
            add("i", id.utf8)
        } else if contentBased {
            add("t", entry.contentType.utf8)
            add("d", entry.comparedContent?[...] ?? entry.data)
            for member in entry.metadata.members.sorted(by: { TextKey($0.key) < TextKey($1.key) }) {
                add("k", member.key.utf8)
                add("v", (member.value.string ?? "").utf8)
            }
        } else {
            guard let key = entry.repetitionKey else { return nil }
            add("r", key)
            return .repetition
        }
        return .stated
    }
}
