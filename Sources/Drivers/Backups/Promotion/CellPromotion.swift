import SansIO
import ServiceKit
import StorePorts

/// The machine on which a copy is promoted. The methods block, and what they write is durable.
package protocol PromotionSite {
    /// Names the copy in messages.
    var name: String { get }

    func marker() throws -> Unpromoted?
    /// Nil lets the node serve, also if an earlier store in this place was superseded.
    func setMarker(_ marker: Unpromoted?) throws
    func withStore<Value>(_ work: (any OfflineStore) throws -> Value) throws -> Value
    /// Why the node would not serve with this store; see ``ServingCheck``. It changes nothing.
    func obstacles(with store: any OfflineStore) throws -> [String]
    /// Recovers the store as a starting node does. The original's later changes may not fit it afterwards.
    func recoverStore() throws
    func sign(_ incarnation: Incarnation) throws -> CellSuccession
    /// Further rows for the write that renews the store.
    func rows(for store: any OfflineStore) throws -> [ConfigurationChange]
}

/// Makes a restored copy the next incarnation of its cell. Its methods block.
///
/// The marker records the chosen incarnation first and goes last, and every step between can be repeated. So an interrupted promotion
/// runs again with the same incarnation, and never overtakes one that has beaten it.
package struct CellPromotion {
    package struct Outcome: Sendable {
        package let succession: CellSuccession
        /// The recovery point; nil for a promotion without a bucket.
        package let time: Timestamp?
    }

    private let site: any PromotionSite

    /// The random bits below the time in the ID of a promotion without a bucket.
    private static let randomBits: UInt64 = 20

    package init(site: any PromotionSite) { self.site = site }

    /// Throws if the node would not serve.
    package func check() throws {
        let obstacles: [String] = try site.withStore { try site.obstacles(with: $0) }
        guard obstacles.isEmpty else { throw PromotionFailure(obstacles: obstacles) }
    }

    /// Supersedes the original in its bucket.
    ///
    /// `id` is random and not 0, and decides between simultaneous promotions. After `SwitchFailure.undecided`, the caller tries again.
    package func run(in repository: Repository, now: Timestamp, id: UInt64) throws -> Outcome {
        guard var marker = try site.marker() else {
            throw PromotionFailure("\(site.name) was not restored from a bucket, or is promoted already")
        }
        let point: RecoveryPoint = try reachedPoint(marker)
        let known: Incarnation = max(marker.newest, point.incarnation)
        let incarnation: Incarnation = try marker.promotingTo ?? known.successor(at: now, id: id)
        let isRecorded: Bool = try requireNoRival(of: incarnation, above: known, in: repository) == incarnation
        // Once the original is superseded, a refusal would only leave the cell without any node.
        if !isRecorded { try check() }
        let succession: CellSuccession = try site.sign(incarnation)
        marker.promotingTo = incarnation
        try site.setMarker(marker)
        // The store comes first, so that the original is not superseded by a copy that cannot be opened.
        try renewStore(as: succession)
        let record: IncarnationRecord = IncarnationRecord(
            incarnation: incarnation,
            branch: point,
            time: Timestamp(milliseconds: succession.time),
            succession: succession.bytes
        )
        if !isRecorded { try repository.put(record) }
        try repository.confirm(incarnation)
        try requireNoRival(of: incarnation, above: incarnation, in: repository)
        try site.setMarker(nil)
        let time: Timestamp = marker.backupMilliseconds.map { Timestamp(milliseconds: $0) } ?? point.time
        return Outcome(succession: succession, time: time)
    }

    /// Supersedes the original of a cell that has no bucket. Peers learn of it from the node, and tell the original.
    ///
    /// Two promotions in one second choose the same epoch, so the ID begins with the time, and the later promotion wins.
    /// `superseding` is an incarnation that the machine knows of besides those in the store.
    package func runWithoutBucket(superseding: Incarnation = .first, now: Timestamp, random: UInt64) throws -> Outcome {
        guard try site.marker() == nil else {
            throw PromotionFailure("\(site.name) was restored from a bucket, and must be promoted there")
        }
        try check()
        let rows: SuccessionRows = try site.withStore {
            try SuccessionRows($0.configuration(prefix: SuccessionRows.prefix))
        }
        let known: Incarnation = max(superseding, rows.successor?.incarnation ?? rows.incarnation)
        let id: UInt64 = UInt64(clamping: now.milliseconds) << Self.randomBits | random % (1 << Self.randomBits) | 1
        let succession: CellSuccession = try site.sign(known.successor(at: now, id: id))
        try renewStore(as: succession)
        try site.setMarker(nil)
        return Outcome(succession: succession, time: nil)
    }

    /// Does to the copy what a promotion does, but signs nothing and has no bucket. The node must then run in isolation.
    package func rehearse(id: UInt64) throws {
        if let marker = try site.marker() { _ = try reachedPoint(marker) }
        try check()
        try site.recoverStore()
        try site.withStore { try StoreRenewal.renew($0, origin: id, with: site.rows(for: $0)) }
        try site.setMarker(nil)
    }

    private func reachedPoint(_ marker: Unpromoted) throws -> RecoveryPoint {
        guard let point = marker.point else {
            throw PromotionFailure("the restore of \(site.name) is incomplete: run `busbar restore` again")
        }
        return point
    }

    /// Returns the highest incarnation in the bucket.
    @discardableResult
    private func requireNoRival(of own: Incarnation, above known: Incarnation, in repository: Repository) throws
        -> Incarnation
    {
        let newest: Incarnation = try repository.highestIncarnation()
        guard newest > known, newest != own else { return newest }
        throw PromotionFailure(rival: newest)
    }

    private func renewStore(as succession: CellSuccession) throws {
        try site.recoverStore()
        try site.withStore { store in
            let own: [ConfigurationChange] = [
                ConfigurationChange(key: SuccessionRows.ownKey, value: succession.bytes),
                ConfigurationChange(key: SuccessionRows.successorKey, value: nil),
                RestoredBackup.removal,
            ]
            let origin: UInt64 = max(1, succession.incarnation.id)
            try StoreRenewal.renew(store, origin: origin, with: own + site.rows(for: store))
        }
    }
}
