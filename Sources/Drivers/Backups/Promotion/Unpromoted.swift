import SansIO

/// The marker of a data directory that was restored from a bucket. No node serves while it is there, and only ``CellPromotion`` removes it.
///
/// A restore writes it before any file of the store, and again whenever the store on disk has advanced.
package struct Unpromoted: JSONRecord, Equatable, Sendable {
    package var url: String
    /// ``Repository/highestIncarnation()`` before the restore began. A promotion does not supersede a higher one unawares.
    package var newest: Incarnation
    /// How far the store has come, which is where the promoted incarnation branches off. Nil while the store is incomplete.
    package var point: RecoveryPoint? {
        get { reached.flatMap(RecoveryPoint.init(text:)) }
        set { reached = newValue?.text }
    }
    private var reached: String?
    /// The time that `--until` has asked for.
    package var until: Timestamp? {
        get { untilMilliseconds.map(Timestamp.init(milliseconds:)) }
        set { untilMilliseconds = newValue?.milliseconds }
    }
    private var untilMilliseconds: Int64?
    /// The state that has supplied the rows that do not go back in time; nil if the store follows its own changes.
    package var access: RecoveryPoint? {
        get { accessReached.flatMap(RecoveryPoint.init(text:)) }
        set { accessReached = newValue?.text }
    }
    private var accessReached: String?
    /// The incarnation that an interrupted promotion has chosen. A restore must not change the store any more.
    package var promotingTo: Incarnation?
    /// The recovery point of a ``RestoredBackup``, which is no point in the bucket.
    var backupMilliseconds: Int64?

    package init(url: String, newest: Incarnation, point: RecoveryPoint? = nil) {
        self.url = url
        self.newest = newest
        reached = point?.text
    }
}

extension RestoredBackup {
    /// The marker with which ``CellPromotion`` goes on. It has an incarnation already, so no restore replaces the store by the bucket's.
    package func marker(url: String, in repository: Repository, now: Timestamp, id: UInt64) throws -> Unpromoted {
        let newest: Incarnation = try repository.highestIncarnation()
        if let rival = try repository.incarnations(above: .first).last, rival.time > restoredAt {
            throw PromotionFailure(rival: rival.incarnation)
        }
        // No stream leads to this store. Until its first checkpoint, a restore gives what it would have given before.
        let branch: RecoveryPoint = RecoveryPoint(incarnation: newest, stream: 0, index: 0, time: now)
        var marker: Unpromoted = Unpromoted(url: url, newest: newest, point: branch)
        marker.promotingTo = try newest.successor(at: now, id: id)
        marker.backupMilliseconds = time.milliseconds
        return marker
    }
}
