import SansIO

/// The standby's side of a planned switch. It has no state, so any thread or a later process may go on with it. Its methods block.
package struct SwitchRequest: Sendable {
    package enum State: Equatable, Sendable {
        case waiting
        /// The original has stopped, and the bucket has all that it has acknowledged, up to this point.
        case ready(RecoveryPoint)
        /// The original serves, or will again. Another attempt needs another ID.
        case withdrawn
    }

    private static let renewalInterval: Duration = .seconds(15)

    private let repository: Repository
    private let id: UInt64
    private let original: Incarnation

    /// `id` is random, and becomes the ID of the standby's incarnation.
    package init(_ repository: Repository, id: UInt64, of original: Incarnation) {
        precondition(id != 0, "zero is the ID of the first incarnation")
        self.repository = repository
        self.id = id
        self.original = original
    }

    /// Asks the original to stop, and keeps it waiting. Without a call for ``PlannedSwitch/patience``, it serves again.
    ///
    /// - Throws: ``SwitchFailure/refused(_:)``, or a failure of the bucket.
    package func poll(now: Timestamp) throws -> State {
        let listing: PromotionListing = try PromotionListing(repository.bucket)
        if let refusal: SwitchName = listing.last(.refused, of: id) {
            throw SwitchFailure.refused(try repository.content(of: refusal))
        }
        // With a record, the promotion has begun, and its last step finds out who serves.
        let isRecorded: Bool = listing.records.contains { $0.id == id }
        let hasEnded: Bool = listing.has(.cancelled, of: id) || listing.has(.withdrawing, of: id)
        if listing.has(.resumed, of: id) || hasEnded && !isRecorded { return .withdrawn }
        let asked: Timestamp? = listing.last(.asked, of: id)?.time
        if asked.map({ now < $0 || now - $0 >= Self.renewalInterval }) ?? true {
            try repository.put(SwitchName(incarnation: original, id: id, step: .asked, time: now))
        }
        return try lastPoint(in: listing).map(State.ready) ?? .waiting
    }

    /// Whether a restored state has all that the original has acknowledged.
    package func isReached(by point: RecoveryPoint) throws -> Bool {
        guard let last: RecoveryPoint = try lastPoint(in: try PromotionListing(repository.bucket)) else { return false }
        return point.incarnation == last.incarnation && point.stream == last.stream && point.index >= last.index
    }

    /// Lets the original serve again at once.
    package func cancel(now: Timestamp) throws {
        try repository.put(SwitchName(incarnation: original, id: id, step: .cancelled, time: now))
    }

    private func lastPoint(in listing: PromotionListing) throws -> RecoveryPoint? {
        guard let ready: SwitchName = listing.last(.ready, of: id) else { return nil }
        return try repository.read(ready.text) { RecoveryPoint(text: String(decoding: $0, as: UTF8.self)) }
    }
}
