import SansIO
import StorePorts

/// Reads the changes that follow a checkpoint, in order and once each. It belongs to one thread at a time.
///
/// A restore calls ``next()`` until that returns nil, and then ``confirmEnd()``. A follower keeps calling `next`, and asks
/// ``isOvertaken()`` when that returns nil or throws damage.
package final class RecoveryChain {
    /// What the store has after all changes that were returned.
    package private(set) var point: RecoveryPoint
    /// Whether the requested time is reached, so that no more changes will come.
    package private(set) var isComplete: Bool = false
    /// Damaged objects that the chain does without, such as a newer checkpoint.
    package internal(set) var bypassed: [RepositoryDamage] = []
    /// The checkpoint that it has begun with; nil if it was resumed.
    package let checkpoint: CheckpointName?

    /// What was passed over in the search, with the state that it would have given, if that is known.
    var proofs: [(damage: RepositoryDamage, state: RecoveryPoint?)] = []
    /// Newer checkpoints that have proved useless.
    var rejected: Set<CheckpointName> = []
    /// The incarnations whose streams could have later changes.
    package var owners: [Incarnation]
    /// Whether it stands in for a later incarnation without a usable checkpoint.
    package internal(set) var isOfAncestor: Bool = false

    private let repository: Repository
    private let until: Timestamp?
    /// Where a child has branched off.
    private let limit: UInt64
    /// The time in the name of the last object, which may be later than the requested one.
    private var listedTime: Timestamp = .zero
    private var pending: ArraySlice<ChangesName> = []

    init(
        _ repository: Repository,
        from point: RecoveryPoint,
        checkpoint: CheckpointName?,
        until: Timestamp?,
        limit: UInt64 = .max
    ) {
        (self.repository, self.point, self.checkpoint) = (repository, point, checkpoint)
        (self.until, self.limit, owners) = (until, limit, [point.incarnation])
        isComplete = point.index >= limit
    }

    /// The changes of the next object, which may be none; nil if the bucket has no more for now.
    ///
    /// - Throws: ``RepositoryDamage`` with the last time that can be restored. The call can be repeated after any error.
    package func next() throws -> [StoredChange]? {
        guard !isComplete else { return nil }
        // What was listed earlier may have been pruned, or have lacked an object that was in flight.
        if case .success(let batch?) = try Repository.attempt(nextListed) { return take(batch) }
        let names = try repository.changes(beyond: cursor).map(\.name).filter { $0.part == 0 }
        // An idle week has thousands of heartbeats. The last of a row says all, and the one before it is a spare.
        pending =
            names.indices.filter { $0 + 2 >= names.count || !names[$0].isOutdated(by: names[$0 + 2]) }
            .map { names[$0] }[...]
        do {
            return try nextListed().map(take)
        } catch var damage as RepositoryDamage {
            if hasReachedUntil {
                isComplete = true
                return nil
            }
            damage.lastRestorable = isConsistent ? point.time : nil
            throw damage
        }
    }

    private var cursor: RecoveryPoint {
        var cursor = point
        cursor.time = max(point.time, listedTime)
        return cursor
    }

    package var isConsistent: Bool { point.index >= checkpoint?.end ?? 0 }

    private var hasReachedUntil: Bool { isConsistent && point.time >= until ?? .distantFuture }

    /// After a failover, objects overlap, and any that continues the point will do.
    private func nextListed() throws -> ChangeBatch? {
        pending = pending.drop { !$0.isBeyond(cursor) }
        var damaged: [RepositoryDamage] = []
        var needed: RepositoryDamage?
        for name in pending where name.after <= point.index && name.isBeyond(cursor) {
            switch try Repository.attempt({ try repository.batch(name) }) {
            case .success(let batch):
                bypassed += damaged.filter { !bypassed.contains($0) }
                return batch
            case .failure(let damage):
                damaged.append(damage)
                if name.last > point.index { needed = needed ?? damage }
            }
        }
        if let needed { throw needed }
        if let resumption = pending.map(\.after).filter({ $0 > point.index }).min() { throw missing(upTo: resumption) }
        if let heartbeat = damaged.first { throw heartbeat }
        return nil
    }

    private func missing(upTo last: UInt64) -> RepositoryDamage {
        RepositoryDamage(ChangesName.prefix(point.incarnation, point.stream), .missingChanges(point.index + 1...last))
    }

    /// Whether a checkpoint proves changes of this stream that were not read.
    func falls(shortOf later: CheckpointName) -> Bool { later.stream == point.stream && later.end > point.index }

    func missing(before later: CheckpointName) -> RepositoryDamage {
        missing(upTo: later.after > point.index ? later.after : later.end)
    }

    private func take(_ batch: ChangeBatch) -> [StoredChange] {
        var taken: [StoredChange] = []
        let (latest, end) = (until ?? .distantFuture, checkpoint?.end ?? 0)
        for change in batch.changes where change.index > point.index && change.index <= limit {
            if let mark = StoreMark(change.bytes) {
                // What the checkpoint may contain cannot be left out.
                if mark.time > latest, change.index > end {
                    (point.index, point.time, isComplete) = (change.index - 1, max(point.time, latest), true)
                    return taken
                }
                point.time = max(point.time, mark.time)
            }
            taken.append(change)
        }
        if batch.last <= limit {
            point.advance(to: min(batch.time, latest), isAfterChanges: batch.last > max(point.index, end))
        }
        point.index = min(batch.last, limit)
        listedTime = batch.time
        isComplete = point.index == limit || (isConsistent && batch.time > latest)
        return taken
    }

    /// Checks that nothing in the bucket proves a later state, up to the requested time, than the one that was reached.
    ///
    /// - Throws: ``RepositoryDamage`` with the last time that can be restored.
    package func confirmEnd() throws {
        guard !hasReachedUntil else { return }
        // Only the times of one stream can be compared: another may have had another clock.
        var found = proofs.filter { _, state in
            guard let state, (state.incarnation, state.stream) == (point.incarnation, point.stream) else { return true }
            return state.time > point.time
        }.map(\.damage)
        if limit < .max, !isComplete { found.append(missing(upTo: limit)) }
        for owner in owners {
            let checkpoints = try repository.checkpoints(of: owner)
            // A checkpoint that was completed after the last listing of changes proves nothing.
            if owner == point.incarnation, !isComplete,
                let later = checkpoints.first(where: falls(shortOf:)),
                try repository.reach(from: point).point.index == point.index
            {
                found.append(missing(before: later))
            }
            found += try repository.streamsWithoutCheckpoint(of: owner, checkpoints)
                .filter { (owner != point.incarnation || $0.time > point.time) && $0.time <= until ?? .distantFuture }
                .map { RepositoryDamage($0.text, .missingCheckpoint) }
        }
        guard var damage = found.first else { return }
        damage.lastRestorable = point.time
        throw damage
    }

    /// Whether the bucket has a later state than the point. It reads on, so after true the chain fits no store any more.
    ///
    /// - Throws: ``RepositoryDamage`` if there is one that cannot be read.
    package func findsLaterState() throws -> Bool {
        let outcome = try Repository.attempt {
            while let changes = try next() {
                if !changes.isEmpty { return true }
            }
            try confirmEnd()
            return false
        }
        return try outcome == .success(true) || isOvertaken() || outcome.get()
    }

    /// Whether there is a newer checkpoint that these changes do not lead to: after a gap, a restart of a single node, or a
    /// promotion. A follower then begins again with ``Repository/restore(until:stopsAtBranch:into:report:)``.
    package func isOvertaken() throws -> Bool {
        for owner in try repository.allIncarnations().reversed() where owner >= point.incarnation {
            guard let newest = try repository.checkpoints(of: owner).last(where: { !rejected.contains($0) })
            else { continue }
            if owner == point.incarnation, newest.stream == point.stream, newest.after <= point.index { return false }
            return try repository.reach(from: newest.point).point.index >= newest.end
        }
        return false
    }
}
