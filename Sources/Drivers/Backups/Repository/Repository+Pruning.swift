import SansIO

extension Repository {
    /// Deletes what no restore to `cutoff` or later needs, in an incarnation and its ancestors. The last restorable chain always stays,
    /// and nothing is deleted once a higher incarnation exists. An interruption leaves every remaining checkpoint whole.
    ///
    /// - Parameters:
    ///   - own: the incarnation of the caller.
    ///   - cutoff: the beginning of the retention.
    ///   - key: the store key as it is wrapped now. Earlier forms go with the last checkpoint of their time.
    ///   - tick: called before each deletion. It throws to cancel.
    /// - Returns: the number of deleted objects.
    /// - Throws: a failure of the bucket. Damaged objects only make it delete less. So do locked ones, whose failure is thrown last.
    @discardableResult
    package func prune(
        _ own: Incarnation,
        before cutoff: Timestamp,
        key: [UInt8],
        tick: () throws -> Void = {}
    ) throws -> Int {
        var limit: Timestamp = cutoff
        var deletion: Deletion = Deletion()
        // A checkpoint that is locked keeps what it needs, as if the retention began with it.
        while let kept: Timestamp = try delete(try expired(own, before: limit, key: key), as: own, &deletion, tick),
            kept < limit
        {
            limit = kept
        }
        if let lock: BucketFailure = deletion.lock { throw lock }
        return deletion.count
    }

    /// Deletes former envelopes, escrows, probes and the messages of switches, unless they are locked.
    func pruneRest(
        _ own: Incarnation,
        before cutoff: Timestamp,
        _ keys: BackupKeys,
        _ key: StoreKeyForms,
        tick: () throws -> Void
    ) throws {
        var names: [String] = try expiredEnvelopes(keys, key, before: cutoff)
        names += try expiredSwitches(before: cutoff)
        names += try BucketAccess.expired(in: bucket, before: cutoff)
        names += try expiredEscrows(upTo: own)
        var deletion: Deletion = Deletion()
        _ = try delete(names, as: own, &deletion, tick)
    }

    private struct Deletion {
        var attempts: Int = 0
        var count: Int = 0
        var lock: BucketFailure?
    }

    /// Passes over locked objects, but ends at a locked manifest and returns its time.
    private func delete(_ names: [String], as own: Incarnation, _ deletion: inout Deletion, _ tick: () throws -> Void)
        throws -> Timestamp?
    {
        for name in names {
            // A standby that was promoted meanwhile may depend on these objects.
            if deletion.attempts % 1000 == 0, try !incarnations(above: own).isEmpty { break }
            try tick()
            deletion.attempts += 1
            do throws(BucketFailure) {
                try bucket.delete(name)
                deletion.count += 1
            } catch {
                guard error.cause == .locked else { throw error }
                deletion.lock = error
                let owner: [UInt64]? = ObjectName.fields(of: String(name.prefix { $0 != "/" }), in: "", count: 2)
                let manifest: CheckpointName? = owner.flatMap {
                    CheckpointName(name, of: Incarnation(epoch: $0[0], id: $0[1]))
                }
                if let manifest { return manifest.time }
            }
        }
        return nil
    }

    /// In the order of deletion: manifests go before what they need.
    private func expired(_ own: Incarnation, before cutoff: Timestamp, key: [UInt8]) throws -> [String] {
        let (owned, base) = try expired(in: own, before: cutoff)
        var names = owned
        var lineage = [own]
        var (isReplaced, limit) = (base != nil, cutoff)
        while let child = lineage.last, child != Incarnation.first,
            case .success(let record) = try Self.attempt({ try record(of: child) })
        {
            let parent = record.branch.incarnation
            lineage.append(parent)
            if isReplaced {
                for folder in [CheckpointName.folder(parent), ChangesName.folder(parent), PieceName.folder(parent)] {
                    names += try bucket.list(prefix: folder).map(\.name).filter { Self.isObject($0, of: parent) }
                }
            } else {
                limit = min(limit, record.branch.time)
                let found = try expired(in: parent, before: limit, branch: record.branch)
                names += found.names
                isReplaced = found.base != nil
            }
        }
        guard let base else { return names }
        return names + (try expiredKeys(of: lineage, current: key, oldest: base.time))
    }

    private static func isObject(_ name: String, of owner: Incarnation) -> Bool {
        CheckpointName(name, of: owner) != nil || ChangesName(name, of: owner) != nil
            || PieceName(name, of: owner) != nil
    }

    /// `base` is the newest restorable checkpoint up to the cutoff and a child's branch. Without one, all checkpoints stay.
    private func expired(in owner: Incarnation, before cutoff: Timestamp, branch: RecoveryPoint? = nil) throws
        -> (names: [String], base: CheckpointName?)
    {
        let all = try checkpoints(of: owner)
        guard let newest = all.last else { return ([], nil) }
        // A clock that was set back must not make a checkpoint expire those before it.
        let old = all.prefix { $0.time <= cutoff && branch.map($0.precedes) ?? true }
        let whole = Set(old.isEmpty ? [] : try wholePieces(of: owner, skipsArchived: false))
        let position = try old.lastIndex { try isRestorable($0, whole) }
        let kept = all[(position ?? 0)...]
        var names = all[..<kept.startIndex].map(\.text)
        if position != nil { names += try expiredChanges(of: owner, kept, before: cutoff) }
        let manifests = try kept.map { name in try Self.attempt { try manifest(name) } }.compactMap { try? $0.get() }
        // An unreadable manifest may be of a later version, and need any piece.
        if manifests.count == kept.count {
            let needed = Set(manifests.flatMap(\.pieces))
            names += try bucket.list(prefix: PieceName.folder(owner)).map(\.name).filter { name in
                PieceName(name, of: owner).map { $0.number < newest.number && !needed.contains($0) } ?? false
            }
        }
        return (names, position.map { all[$0] })
    }

    /// Reading all pieces would cost a download of the store, so their sizes have to do.
    private func isRestorable(_ name: CheckpointName, _ whole: Set<PieceName>) throws -> Bool {
        let outcome = try Self.attempt {
            try requireChanges(of: name)
            return whole.isSuperset(of: try manifest(name).pieces)
        }
        // Archived objects can be retrieved. If they did not count, nothing would expire any more.
        if case .failure(let damage) = outcome { return damage.fault == .archived }
        return outcome == .success(true)
    }

    private func expiredChanges(of owner: Incarnation, _ kept: ArraySlice<CheckpointName>, before cutoff: Timestamp)
        throws -> [String]
    {
        let needed = Dictionary(kept.map { ($0.stream, $0.after) }, uniquingKeysWith: min)
        let names = try bucket.list(prefix: ChangesName.folder(owner)).compactMap { ChangesName($0.name, of: owner) }
        let newest = Dictionary(names.map { ($0.stream, $0.time) }, uniquingKeysWith: max)
        let lastCheckpoint = kept.last?.time ?? .zero
        let expired = names.enumerated().filter { position, name in
            // A stream that is newer than all checkpoints waits for its first one.
            guard let after = needed[name.stream] else {
                return newest[name.stream] ?? .zero < min(cutoff, lastCheckpoint)
            }
            guard name.time < cutoff else { return false }
            guard name.after == name.last, name.last >= after else { return name.last <= after }
            return names.dropFirst(position + 1).first.map(name.isOutdated) ?? false
        }
        return expired.map(\.element.text)
    }

    private func expiredKeys(of lineage: [Incarnation], current key: [UInt8], oldest: Timestamp) throws
        -> [String]
    {
        let names = try Self.keyNames(in: bucket).filter { $0.store == sealer.store }
        let digest = Self.digest(key)
        guard let current = names.first(where: { $0.incarnation == lineage.first && $0.digest == digest }),
            current.time < oldest, try isIntact(current.text, digest: digest)
        else { return [] }
        return names.filter { lineage.contains($0.incarnation) && $0.time < current.time }.map(\.text)
    }
}
