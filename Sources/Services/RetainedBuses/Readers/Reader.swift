import AccessPolicy
import Authorization
import BusFeeds
import EventModel
import Router
import SansIO

/// A subscriber as the owner of its bus has it in memory.
final class Reader {
    /// How long the log is held for a subscriber that the policies refuse, and at least for one whose account no cell hosts.
    static let withdrawnHold: Duration = .seconds(14 * 86_400)

    /// As it is stored.
    var record: ReaderRecord {
        didSet { if !hasSameFilter(as: oldValue.attachment) { filter = ReaderFilter(record.attachment.filter) } }
    }
    /// It may be ahead of the record's.
    var progress: ReaderProgress
    private(set) var filter: ReaderFilter
    var isRevoked: Bool
    /// Whether it has made a request since the last round of ``SilentReaders``.
    var isHeard: Bool = false
    /// Whether this cell has purged its account since its last request.
    var isPurged: Bool = false
    /// What the policy withheld from it when that was last asked; nil before, and while it is refused.
    var limits: [EventLimit]?
    /// The lost fields that it or its grant reads, until an event shows whether it misses them.
    var suspected: (own: [BrokenField], ofGrant: [BrokenField]) = ([], [])
    /// How much its last read of the past has asked the store for, and the sequence behind what it has got.
    var lastChunk: (bytes: Int, next: UInt64)?
    /// The time of the event at the position that it has last asked about, so that a paused one causes no reads.
    var oldest: (position: BusPosition, time: Timestamp)?
    /// The position at which ``StalledReaders`` has last found it behind, and since when, by the steady clock.
    var rest: (position: BusPosition, since: Timestamp)?

    init(_ record: ReaderRecord, isRevoked: Bool) {
        (self.record, progress, self.isRevoked) = (record, record.progress, isRevoked)
        filter = ReaderFilter(record.attachment.filter)
    }

    var link: FeedLink { record.link }

    /// Whose turns its work takes. An account of another cell has its own too, so that it delays neither the owner nor other
    /// subscribers. The shard remembers only those that a bus's policy has admitted.
    var payer: WorkOwner { .account(link.subscriber.account) }

    var readsFields: Bool { !record.attachment.filter.isEmpty || !record.attachment.readFields.isEmpty }

    /// A fingerprint of its filter and its expressions.
    var terms: UInt32 {
        UInt32(truncatingIfNeeded: Fingerprint.of(filter.key.text.utf8)) ^ record.attachment.expressionMark
    }

    /// Without those from before its last change.
    var brokenFields: [BrokenField] {
        isRevoked ? [] : progress.brokenFields.filter { $0.lasts(under: terms, in: nil) }
    }

    /// A fingerprint of the patterns of its grant; nil while they are not known.
    var grantTerms: UInt32? {
        limits.map { UInt32(truncatingIfNeeded: Fingerprint.of($0.compactMap(\.patternText).joined().utf8)) }
    }

    /// Without those from before the last change of its grant.
    var grantFields: [BrokenField] {
        guard !isRevoked, progress.withdrawn == nil else { return [] }
        return progress.grantFields.filter { $0.lasts(under: grantTerms ?? $0.terms, in: nil) }
    }

    /// How much a read of the past asks the store for. It is less if the last chunk was dropped before its end.
    func chunkBytes(from sequence: UInt64) -> Int {
        let bounds: ClosedRange<Int> = PastReads.chunkBytes
        guard let (bytes, next) = lastChunk else { return bounds.lowerBound }
        return max(bounds.lowerBound, min(bounds.upperBound, sequence < next ? bytes / 2 : 2 * bytes))
    }

    func hasSameFilter(as other: FeedAttachment) -> Bool { record.attachment.filter == other.filter }

    /// Notes a request, which shows that it exists.
    func hear() { (isHeard, isPurged, progress.unhosted) = (true, false, nil) }

    /// Moves its position back to a sequence that it needs.
    func hold(from sequence: UInt64, in log: BusLog) {
        guard sequence < log.need(at: progress.position) else { return }
        progress.position = BusPosition(epoch: log.head.epoch, next: sequence)
    }

    /// Whether it keeps the log from its position on.
    func isHolding(at now: Timestamp, isShortOfSpace: Bool) -> Bool {
        if isRevoked || progress.position == .finished { return false }
        // Its edge may return after months. But its account may also be gone for good, and then publishers must not be refused.
        if isShortOfSpace, let unhosted = progress.unhosted, now - unhosted >= Self.withdrawnHold { return false }
        guard let withdrawn = progress.withdrawn else { return true }
        return !isShortOfSpace && now - withdrawn < Self.withdrawnHold
    }
}

extension BusLog {
    /// The lowest sequence that a subscriber at a position needs. Above all for one that has finished.
    func need(at position: BusPosition) -> UInt64 { position == .finished ? .max : resolve(position).next }

    /// A position that a subscriber names, as it is stored.
    func held(_ position: BusPosition) -> BusPosition { position == .finished ? position : resolve(position) }

    /// The same as it is shown.
    func shown(_ position: BusPosition) -> BusPosition { position == .finished ? head : resolve(position) }
}

/// A valid filter, with what is derived from it once.
final class ReaderFilter {
    let filter: FeedFilter
    /// The same for equal filters, and sortable.
    private(set) lazy var key: TextKey = TextKey(filter.patternText)
    private(set) lazy var conditionKeys: Result<ConditionValues, FeedRefusal> = Result {
        [filter] () throws(FeedRefusal) in
        try filter.conditionKeys()
    }

    init(_ filter: FeedFilter) { self.filter = filter }
}

/// A subscriber as the owner of its bus sees it.
package struct ReaderView: Equatable, Sendable {
    package let link: FeedLink
    package let attachment: FeedAttachment
    /// Wall times.
    package let created: Timestamp
    package let modified: Timestamp
    /// As the subscriber has last reported it.
    package let position: BusPosition
    /// The events from there on, matching or not.
    package let lag: UInt64
    package let isRevoked: Bool
    /// Since which wall time the bus's policy or a guardrail refuses it.
    package let withdrawn: Timestamp?
    /// Whether the default retention keeps events for it.
    package let isHolding: Bool
    /// The wall time of the latest event that it has got.
    package let lastMatch: Timestamp?
    /// Also those that its grant reads.
    package let brokenFields: [BrokenField]
}
