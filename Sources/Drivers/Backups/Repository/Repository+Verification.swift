import SansIO

/// What a repository can restore, and what is wrong with it.
package struct RepositoryReport: Equatable, Sendable {
    /// Times of one stream that can all be restored.
    package struct Span: Equatable, Sendable {
        package var first: Timestamp
        package var last: RecoveryPoint
    }

    /// In the order of incarnations, and then of checkpoints.
    package var spans: [Span] = []
    package var damage: [RepositoryDamage] = []
    /// Changes that the writer could not upload, as during an outage. A checkpoint has followed, so they are no damage.
    package var gaps: [RepositoryDamage] = []
    package var checkpoints: Int = 0
}

extension Repository {
    /// Reads and authenticates everything that a restore to any time could use. `tick` is called after each object, and throws to cancel.
    package func verify(tick: () throws -> Void = {}) throws -> RepositoryReport {
        var report = RepositoryReport()
        for key in try Self.keyNames(in: bucket) {
            report.note(try Self.attempt { try Self.wrappedKey(key, in: bucket) })
        }
        report.damage += try damagedKeyObjects()
        for owner in try allIncarnations() {
            if owner != Incarnation.first { report.note(try Self.attempt { try record(of: owner) }) }
            try verify(owner, &report, tick)
        }
        return report
    }

    private func verify(_ owner: Incarnation, _ report: inout RepositoryReport, _ tick: () throws -> Void) throws {
        let names = try checkpoints(of: owner)
        var intact: Set<PieceName> = []
        var ends: [UInt64: RecoveryChain] = [:]
        for name in names {
            let manifest = try verifyFiles(of: name, &intact, &report, tick)
            let earlier = ends[name.stream]?.point
            if let earlier, earlier.index < name.after, manifest?.followsGap == true {
                report.excuseGap(after: earlier)
            }
            guard manifest != nil else { continue }
            report.checkpoints += 1
            // The changes of an earlier checkpoint may already have led past this one.
            guard ends[name.stream].map({ !$0.isConsistent || $0.point.index < name.end }) ?? true else { continue }
            let chain = RecoveryChain(self, from: name.point, checkpoint: name, until: nil)
            var outcome = try Self.attempt { while try chain.next() != nil { try tick() } }
            if case .success = outcome, let later = names.first(where: { chain.falls(shortOf: $0) }) {
                outcome = .failure(chain.missing(before: later))
            }
            if chain.isConsistent { report.spans.append(RepositoryReport.Span(first: name.time, last: chain.point)) }
            for damage in chain.bypassed { report.note(Result<Void, RepositoryDamage>.failure(damage)) }
            report.note(outcome)
            ends[name.stream] = chain
        }
        // Older ones are what an interrupted upload or pruning has left.
        for orphan in try streamsWithoutCheckpoint(of: owner, names)
        where orphan.time > names.last?.time ?? .zero {
            report.note(Result<Void, RepositoryDamage>.failure(RepositoryDamage(orphan.text, .missingCheckpoint)))
        }
    }

    /// Nil if the manifest or a piece is damaged.
    private func verifyFiles(
        of name: CheckpointName,
        _ intact: inout Set<PieceName>,
        _ report: inout RepositoryReport,
        _ tick: () throws -> Void
    ) throws -> CheckpointManifest? {
        guard let manifest = report.note(try Self.attempt { try manifest(name) }) else { return nil }
        for piece in manifest.pieces where !intact.contains(piece) {
            if report.note(try Self.attempt { try read(piece.text(name.incarnation)) { $0 } }) != nil {
                intact.insert(piece)
            }
            try tick()
        }
        return intact.isSuperset(of: manifest.pieces) ? manifest : nil
    }
}

extension RepositoryReport {
    /// Records each damaged object once, with the end of the latest span so far.
    @discardableResult
    fileprivate mutating func note<Value>(_ outcome: Result<Value, RepositoryDamage>) -> Value? {
        if case .failure(var found) = outcome,
            !damage.contains(where: { $0.object == found.object && $0.fault == found.fault })
        {
            found.lastRestorable = spans.last?.last.time
            damage.append(found)
        }
        return try? outcome.get()
    }

    fileprivate mutating func excuseGap(after point: RecoveryPoint) {
        let position = damage.firstIndex { found in
            guard case .missingChanges(let range) = found.fault else { return false }
            return found.object == ChangesName.prefix(point.incarnation, point.stream)
                && range.lowerBound == point.index + 1
        }
        if let position { gaps.append(damage.remove(at: position)) }
    }
}
