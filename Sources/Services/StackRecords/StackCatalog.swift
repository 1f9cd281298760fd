import Accounting
import EventModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// The records of stacks. Their contents belong to the clients; the node only decides who may write next.
///
/// Each operation takes a turn among the node's changes. So it sees the outcome of a write that was in flight when it came.
package final class StackCatalog {
    package typealias Completion<Value> = (Result<Value, StackRecordFault>) -> Void

    package let table: ResourceTable<StackRecord>
    let context: RouterContext
    /// The highest version that each account has deleted since the start.
    var deletedVersions: [AccountID: Int] = [:]
    /// The sum of ``StackRecord/overdraftBytes`` of each account that has any.
    private var overdrafts: [AccountID: Int] = [:]

    package init(_ router: EventRouter) {
        context = router.context
        table = ResourceTable(context.resourceStorage, quota: StackRecord.perRegion)
        table.onReplace = { [weak self, ledger = context.ledger] key, old, new in
            ledger[key.account].store((new?.bodyBytes ?? 0) - (old?.bodyBytes ?? 0))
            self?.addOverdraft((new?.overdraftBytes ?? 0) - (old?.overdraftBytes ?? 0), of: key.account)
        }
        router.durableServices.add(self)
    }

    /// The time by which leases end.
    package var now: Timestamp { context.clock.now }

    package func get(_ key: ResourceKey, completion: @escaping Completion<StackContents>) {
        inTurn(of: key, completion) { [self] finish in
            guard let record = table[key] else { return finish(.failure(.resource(.notFound(key)))) }
            readBody(of: record, at: key) { result in finish(result.map { StackContents(record: record, body: $0) }) }
        }
    }

    /// Completes with the new version. A repetition of the last write only starts its lease again, and gets the same version.
    package func put(_ write: StackWrite, at key: ResourceKey, completion: @escaping Completion<Int>) {
        precondition((0...StackRecord.maximumLeaseSeconds).contains(write.leaseSeconds), "the API limits the lease")
        inTurn(of: key, completion) { [self] finish in
            let former: StackRecord? = table[key]
            guard let fault = refusal(of: write.claim, by: former) else {
                return apply(write, to: former, at: key, completion: finish)
            }
            guard let former, Self.mayRepeat(write, last: former) else { return finish(.failure(fault)) }
            guard let body = write.body else { return commit(former, leasedBy: write, at: key, completion: finish) }
            readBody(of: former, at: key) { [self] result in
                guard case .success(let stored) = result else { return finish(result.map { _ in former.version }) }
                guard stored == Array(body.utf8) else { return finish(.failure(fault)) }
                commit(former, leasedBy: write, at: key, completion: finish)
            }
        }
    }

    package func delete(_ key: ResourceKey, with claim: StackClaim, completion: @escaping Completion<Void>) {
        inTurn(of: key, completion) { [self] finish in
            guard let record = table[key] else { return finish(.failure(.resource(.notFound(key)))) }
            if let fault = refusal(of: claim, by: record) { return finish(.failure(fault)) }
            deletedVersions[key.account] = max(record.version, deletedVersions[key.account] ?? 0)
            store(nil, with: ConfigurationChange(key: StackRecord.bodyKey(of: key), value: nil), at: key, finish)
        }
    }

    private func inTurn<Value>(
        of key: ResourceKey,
        _ completion: @escaping Completion<Value>,
        _ operation: @escaping (@escaping Completion<Value>) -> Void
    ) {
        precondition(key.kind == StackRecord.kind, "\(key.text) is not a stack")
        context.resourceStorage.changes.run(for: key.account.number) { end in
            operation { result in end { completion(result) } }
        }
    }

    private func refusal(of claim: StackClaim, by record: StackRecord?) -> StackRecordFault? {
        if let record, TextKey(record.token) != TextKey(claim.token), let seconds = record.leaseSeconds(at: now) {
            return .leaseHeld(holder: record.holder, seconds: seconds)
        }
        let version: Int = record?.version ?? 0
        return claim.expectedVersion == version ? nil : .conflict(version: version)
    }

    /// Whether everything but the body agrees with the last write.
    private static func mayRepeat(_ write: StackWrite, last: StackRecord) -> Bool {
        write.claim.expectedVersion == last.formerVersion && TextKey(write.claim.token) == TextKey(last.token)
            && TextKey(write.summary ?? last.summary) == TextKey(last.summary)
            && (write.leaseSeconds == 0) == (last.leaseEnd == .zero)
    }

    private func apply(
        _ write: StackWrite,
        to former: StackRecord?,
        at key: ResourceKey,
        completion: @escaping Completion<Int>
    ) {
        var record: StackRecord = former ?? StackRecord()
        let body: String? = former == nil ? write.body ?? "" : write.body
        if let size = body?.utf8.count, let excess = resize(&record, to: size, of: key.account) {
            return completion(.failure(.resource(.tooLarge(excess.description))))
        }
        if body != nil || write.summary != nil { record.updatedAt = max(.zero, context.clock.wall) }
        record.summary = write.summary ?? record.summary
        record.token = write.claim.token
        record.formerVersion = record.version
        record.version = version(after: former?.version ?? deletedVersions[key.account] ?? 0)
        commit(record, leasedBy: write, body: body, at: key, completion: completion)
    }

    /// Gives a record's body a new size, or returns why it may not have it.
    ///
    /// An account whose queues have filled its quota must still be able to finish a deployment, and to delete a stack. So a body may grow
    /// a little beyond the least size that it has had since the quota last admitted its growth.
    private func resize(_ record: inout StackRecord, to size: Int, of account: AccountID) -> QuotaExcess? {
        let usage: AccountUsage = context.ledger[account]
        let growth: Int = size - record.bodyBytes
        let others: Int = (overdrafts[account] ?? 0) - record.overdraftBytes
        record.assuredBytes = min(record.assuredBytes, StackRecord.assuredBytes(after: min(size, record.bodyBytes)))
        record.bodyBytes = size
        guard let excess = usage.excess(storing: growth) else {
            if growth > 0 { record.assuredBytes = StackRecord.assuredBytes(after: size) }
            return nil
        }
        // What other bodies have overdrawn may have come within the quota since.
        let overdraft: Int = min(others + record.overdraftBytes, usage.ownBytes + growth - (excess.limit << 20))
        return size <= record.assuredBytes && overdraft <= StackRecord.maximumOverdraftBytes ? nil : excess
    }

    private func addOverdraft(_ change: Int, of account: AccountID) {
        let sum: Int = (overdrafts[account] ?? 0) + change
        assert(sum >= 0, "more is repaid than was overdrawn")
        overdrafts[account] = sum > 0 ? sum : nil
    }

    /// A counter would repeat itself after a restore, or after a deletion and a restart. So versions follow the steady clock, in
    /// microseconds. The last digits are random, because the clock of the account's next cell may be behind.
    private func version(after former: Int) -> Int {
        max(former + 1, Int(now.milliseconds) * 1_000 + Int.random(in: 0..<1_000, using: &context.generator))
    }

    private func commit(
        _ record: StackRecord,
        leasedBy write: StackWrite,
        body: String? = nil,
        at key: ResourceKey,
        completion: @escaping Completion<Int>
    ) {
        var leased: StackRecord = record
        leased.holder = write.holder
        leased.leaseEnd = write.leaseSeconds == 0 ? .zero : now + .seconds(write.leaseSeconds)
        let change: ConfigurationChange? = body.map {
            ConfigurationChange(key: StackRecord.bodyKey(of: key), value: $0.isEmpty ? nil : Array($0.utf8))
        }
        store(leased, with: change, at: key) { result in completion(result.map { record.version }) }
    }

    /// Writes both rows atomically.
    private func store(
        _ record: StackRecord?,
        with body: ConfigurationChange?,
        at key: ResourceKey,
        _ completion: @escaping Completion<Void>
    ) {
        var writes: [PreparedWrite] = []
        do throws(ResourceError) { writes.append(try table.prepare(record, at: key)) } catch {
            return completion(.failure(.resource(error)))
        }
        if let body { writes.append(PreparedWrite(change: body, apply: {})) }
        context.resourceStorage.commit(writes, of: key.account) { completion($0.mapError(StackRecordFault.resource)) }
    }

    private func readBody(of record: StackRecord, at key: ResourceKey, completion: @escaping Completion<[UInt8]>) {
        guard record.bodyBytes > 0 else { return completion(.success([])) }
        context.store.configuration(keys: [StackRecord.bodyKey(of: key)]) { result in
            switch result {
            case .failure(let error): completion(.failure(.resource(.store(error))))
            case .success(let rows):
                guard let body = rows.first??.value else {
                    return completion(.failure(.resource(.store(StoreError(.corrupt, "\(key.text) has no body")))))
                }
                completion(.success(body))
            }
        }
    }
}
