import EventModel
import PeerProtocol
import Queues
import Router
import SansIO
import ServiceKit
import StorePorts

extension HealthMonitor {
    private static let rowsPerWrite: Int = 200

    /// Writes the records that have changed, and drops the entries that have nothing left to tell.
    func save(_ health: AccountHealth) {
        guard !health.isWriting else { return review(health.account, within: HealthPace.unsettled) }
        health.remove { isSpent($0) && table[$0.key] == nil }
        write(health.entries.filter(needsWrite)[...], of: health)
    }

    private func write(_ entries: ArraySlice<HealthEntry>, of health: AccountHealth) {
        let changed: ArraySlice<HealthEntry> = entries.prefix(Self.rowsPerWrite)
        guard !changed.isEmpty else { return }
        health.isWriting = true
        let storage: ResourceStorage = context.resourceStorage
        storage.changes.run(for: health.account.number) { [self] end in
            let finish: (Result<Void, ResourceError>) -> Void = { result in
                end { [self] in endWrite(of: entries, in: health, result) }
            }
            var writes: [PreparedWrite] = []
            do throws(ResourceError) {
                for entry in changed where isActive(health) {
                    writes.append(try table.prepare(isSpent(entry) ? nil : entry.record, at: entry.key))
                }
            } catch {
                return finish(.failure(error))
            }
            guard !writes.isEmpty else { return finish(.success(())) }
            storage.commit(writes, of: health.account, completion: finish)
        }
    }

    /// What was not written stays in memory, for the next review.
    private func endWrite(
        of entries: ArraySlice<HealthEntry>,
        in health: AccountHealth,
        _ result: Result<Void, ResourceError>
    ) {
        health.isWriting = false
        guard isActive(health) else { return }
        if case .failure(let error) = result {
            return context.warn(
                "health records are not stored yet",
                ["account": "\(health.account)", "reason": "\(error)"]
            )
        }
        for entry in entries.prefix(Self.rowsPerWrite) { entry.writtenAt = now }
        write(entries.dropFirst(Self.rowsPerWrite), of: health)
    }

    private func isSpent(_ entry: HealthEntry) -> Bool {
        entry.condition.isFine && entry.hold == nil && !entry.isAnnouncing && entry.record.subscriber == nil
            && entry.record.notices.isSpent(now: now) && owedNotices(of: entry).isEmpty
    }

    private func needsWrite(_ entry: HealthEntry) -> Bool {
        let present: HealthRecord = entry.record.state
        guard let stored = table[entry.key] else {
            return !present.condition.isFine || present.notices != NoticeLog() || present.subscriber != nil
        }
        if isSpent(entry) { return true }
        var former: HealthRecord = stored.state
        guard former != present else {
            return stored != entry.record && entry.writtenAt?.isOlder(than: HealthPace.refresh, at: now) ?? true
        }
        // Successes and different failures can alternate with every attempt.
        if former.condition.outage?.isLasting != true, present.condition.outage?.isLasting != true {
            former.condition.outage = present.condition.outage
            former.condition.hasRecovered = present.condition.hasRecovered
        } else if let outage = present.condition.outage {
            former.condition.outage?.isOver = outage.isOver
            former.condition.outage?.code = outage.code
            former.condition.outage?.hasFailedBatch = outage.hasFailedBatch
        }
        return former != present || entry.writtenAt?.isOlder(than: HealthPace.flapping, at: now) ?? true
    }
}

/// The records follow their account, but never keep it from moving: its new cell would find most of them again.
extension HealthMonitor: DurableService {
    package var name: String { table.name }
    package var keyPrefixes: [String] { table.keyPrefixes }
    package var isOptional: Bool { true }

    package func load(completion: @escaping StoreCompletion<[String]>) { table.load(completion: completion) }

    package func start() {
        for account in Set(accounts.keys).union(context.queues.accountsWithKeptQueues).sorted() { resume(account) }
        findLetters(ofRevisions: Array(state.revisions.keys), for: .node)
    }

    package func accountChanged(_ account: AccountID) {
        resume(account)
        guard !context.isPaused(account) else { return }
        findLetters(ofRevisions: Array(state.index.revisions(of: account)), for: .account(account))
    }

    private func resume(_ account: AccountID) {
        guard !context.isPaused(account) else { return }
        for queue in context.queues.wholeKeptQueues(of: account) { _ = census(of: queue.key) }
        // Nothing was attempted during a pause of the whole account.
        for entry in accounts[account]?.entries ?? [] { entry.hold = nil }
        review(account, within: .zero)
    }

    package func inventory(of account: AccountID) -> [String: Int] { [:] }

    package func quiesce(_ account: AccountID) -> () -> AccountActivity { table.quiesce(account) }

    package func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        table.remove(account) { [self] result in
            forget(account)
            completion(result)
        }
    }

    package func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] {
        guard stage == .contents else { return [] }
        let entries: [HealthEntry] = accounts[move.account]?.entries.filter { !isSpent($0) } ?? []
        return ExportStep.batches(of: entries) { [name, format] batch in
            let rows: [MoveEntry] = batch.map {
                MoveEntry(key: $0.key.text, value: JSONValue.object($0.record.object).bytes)
            }
            return ExportStep.pieces(of: rows) { .service(name: name, format: format, $0) }
        }
    }

    package func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        table.adopt(piece, in: move, completion: completion)
    }
}
