import EventModel
import SansIO

extension Repository {
    /// Downloads the best checkpoint for a time, and returns the changes that follow it. If one is damaged, an earlier one is used.
    ///
    /// - Parameters:
    ///   - until: nil for the latest state. Otherwise the state of the incarnation that was the highest at that time, to the second.
    ///   - stopsAtBranch: false to get the latest state of the highest incarnation that has a checkpoint, also where a later one
    ///     has branched off earlier.
    ///   - folder: gets exactly the files that were uploaded; **other files in it are deleted**. What an interrupted call has left is reused.
    ///   - report: called after each piece. It throws to cancel.
    /// - Returns: the chain, whose changes are yet to be read.
    /// - Throws: ``RepositoryDamage`` if no checkpoint is intact, ``RepositoryFailure`` if there is none for the time.
    package func restore(
        until: Timestamp?,
        stopsAtBranch: Bool = true,
        into folder: any CheckpointDestination,
        report: (CheckpointProgress) throws -> Void = { _ in }
    ) throws -> RecoveryChain {
        var search = ChainSearch(self, until: until, stopsAtBranch: stopsAtBranch)
        return try search.run { try download($0, to: folder, report: report) }
    }

    /// Fails as a restore would if no checkpoint precedes a time. It downloads no piece.
    package func requireCheckpoint(before time: Timestamp) throws {
        var search: ChainSearch = ChainSearch(self, until: time, stopsAtBranch: true)
        _ = try search.run { _ = try manifest($0) }
    }

    /// The recovery point that a restore would reach, according to the names of the changes. It downloads no piece.
    package func recoveryTime(until: Timestamp?, stopsAtBranch: Bool = true) throws -> Timestamp {
        var search: ChainSearch = ChainSearch(self, until: until, stopsAtBranch: stopsAtBranch)
        let chain: RecoveryChain = try search.run { _ = try manifest($0) }
        let limits: [Timestamp] = [until, search.branch?.time].compactMap { $0 }
        // As in a restore, changes after the checkpoint correct the time of a clock that was ahead.
        var point: RecoveryPoint = chain.point
        for name in try changes(beyond: point).map(\.name) where name.part == 0 && name.after <= point.index {
            point.advance(to: name.time, isAfterChanges: name.last > max(point.index, chain.checkpoint?.end ?? 0))
            point.index = name.last
        }
        return min(point.time, max(chain.point.time, limits.min() ?? point.time))
    }

    /// Zero if no incarnation has a checkpoint.
    func latestCheckpointTime() throws -> Timestamp {
        try allIncarnations().flatMap { try checkpoints(of: $0).map(\.time) }.max() ?? .zero
    }

    /// Resumes after a point that an earlier chain has reached, at or after the `end` of its checkpoint.
    package func chain(after point: RecoveryPoint, until: Timestamp? = nil) -> RecoveryChain {
        RecoveryChain(self, from: point, checkpoint: nil, until: until)
    }

    func streamsWithoutCheckpoint(of owner: Incarnation, _ checkpoints: [CheckpointName]) throws -> [ChangesName] {
        let known = Set(checkpoints.map(\.stream))
        return try streams(of: owner).filter { !known.contains($0.stream) }
    }

    /// Reads the changes without which a checkpoint is inconsistent.
    func requireChanges(of checkpoint: CheckpointName) throws {
        let chain = RecoveryChain(self, from: checkpoint.point, checkpoint: checkpoint, until: nil)
        while !chain.isConsistent {
            guard try chain.next() != nil else { throw chain.missing(before: checkpoint) }
        }
    }
}

/// Goes back through checkpoints, and then through the ancestors of an incarnation, until one can be used.
private struct ChainSearch {
    private let repository: Repository
    private let until: Timestamp?
    private let stopsAtBranch: Bool
    private var proofs: [(damage: RepositoryDamage, state: RecoveryPoint?)] = []
    private var bypassed: [RepositoryDamage] = []
    private var rejected: Set<CheckpointName> = []
    /// The oldest checkpoint that is too new.
    private var earliest: Timestamp?
    /// Where an incarnation without a usable checkpoint has left the one that stands in for it.
    private(set) var branch: RecoveryPoint?

    init(_ repository: Repository, until: Timestamp?, stopsAtBranch: Bool) {
        (self.repository, self.until, self.stopsAtBranch) = (repository, until, stopsAtBranch)
    }

    mutating func run(_ fetch: (CheckpointName) throws -> Void) throws -> RecoveryChain {
        var descendants: [Incarnation] = []
        for owner in try repository.allIncarnations().reversed() where owner == branch?.incarnation ?? owner {
            let record = owner == Incarnation.first ? nil : try Repository.attempt { try repository.record(of: owner) }
            let checkpoints = try repository.checkpoints(of: owner)
            let times = checkpoints.map(\.time)
            if let until { earliest = (times.filter { $0 > until } + [earliest].compactMap { $0 }).min() }
            // The clocks of two sites may differ, so a checkpoint also counts as the beginning.
            if branch == nil, let until, case .success(let record)? = record,
                (times + [record.time]).allSatisfy({ $0.seconds > until.seconds })
            {
                continue
            }
            if case .failure(let damage)? = record { bypassed.append(damage) }
            if let chain = try chain(among: checkpoints, before: branch, fetch) {
                (chain.proofs, chain.bypassed, chain.rejected) = (proofs, bypassed, rejected)
                chain.owners = descendants + (branch == nil ? [owner] : [])
                chain.isOfAncestor = !descendants.isEmpty
                return chain
            }
            if case .failure(let damage)? = record { proofs.append((damage, nil)) }
            descendants.append(owner)
            if stopsAtBranch { branch = (try? record?.get())?.branch }
        }
        if let damage = proofs.first?.damage { throw damage }
        if let until, let earliest {
            let (asked, first) = (CivilTime(until).iso8601, CivilTime(earliest).iso8601)
            throw RepositoryFailure("\(asked) is before the oldest checkpoint, which is of \(first)")
        }
        for owner in descendants {
            guard let orphan = try repository.streams(of: owner).first else { continue }
            throw RepositoryDamage(orphan.text, .missingCheckpoint)
        }
        throw RepositoryFailure("the backup has no complete checkpoint yet")
    }

    private mutating func chain(
        among checkpoints: [CheckpointName],
        before branch: RecoveryPoint?,
        _ fetch: (CheckpointName) throws -> Void
    ) throws -> RecoveryChain? {
        for name in checkpoints.reversed() where name.time.seconds <= (until ?? .distantFuture).seconds {
            guard branch.map(name.precedes) ?? true else { continue }
            let limit = branch.flatMap { $0.stream == name.stream ? $0.index : nil } ?? .max
            var outcome = try Repository.attempt { try repository.requireChanges(of: name) }
            if case .success = outcome {
                outcome = try Repository.attempt { try fetch(name) }
                if case .failure = outcome { rejected.insert(name) }
            }
            guard case .failure(let damage) = outcome else {
                if branch == nil, let rival = try rival(of: name, among: checkpoints) { bypassed.append(rival) }
                return RecoveryChain(repository, from: name.point, checkpoint: name, until: until, limit: limit)
            }
            proofs.append((damage, name.point))
            if !bypassed.contains(damage) { bypassed.append(damage) }
        }
        return nil
    }

    /// The previous stream, if it has outlasted that of a checkpoint. The names cannot tell which of them is the right one.
    private func rival(of name: CheckpointName, among checkpoints: [CheckpointName]) throws -> RepositoryDamage? {
        guard let other = checkpoints.prefix(while: { $0 != name }).last(where: { $0.stream != name.stream })
        else { return nil }
        let time = min(try repository.reach(from: other.point).point.time, until ?? .distantFuture)
        guard time > name.time, try time > repository.reach(from: name.point).point.time else { return nil }
        return RepositoryDamage(other.text, .displaced(by: name.text, reaching: time))
    }
}
