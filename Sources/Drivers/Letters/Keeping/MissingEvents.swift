import Arrivals
import EventModel
import RuleCatalog
import SansIO
import ServiceKit

/// Records the events that were discarded on their way to a subscriber, for both sides to see (decision 97).
///
/// The rows belong to the owner of the bus. They are written at most once a second, so that an eviction waits for no fsync.
package final class MissingEvents {
    /// How long a period is shown after its latest discard.
    package static let retention: Duration = .seconds(30 * 86_400)
    /// A subscriber can create ever new rules. Those beyond this number share one row, which is shown for all its rules.
    private static let maximumRulesPerReceiver: Int = 64
    private static let maximumRows: Int = 10_000
    private static let anyRule: String = "*"
    private static let writeInterval: Duration = .seconds(1)
    private static let retryDelay: Duration = .seconds(30)
    private static let sweepInterval: Duration = .seconds(86_400)

    let table: ResourceTable<MissingPeriods>
    private let host: any KeepingHost
    /// The rows that the store does not have yet.
    private var unsaved: [ResourceKey: MissingPeriods] = [:]
    /// The rows whose write is scheduled or in flight.
    private var saving: Set<ResourceKey> = []
    /// The accounts whose next sweep has a timer.
    private var scheduled: Set<AccountID> = []

    init(_ host: any KeepingHost) {
        self.host = host
        table = ResourceTable(host.resourceStorage, quota: Self.maximumRows)
        table.onAccountChange = { [weak self] in self?.scheduleSweep(of: $0.account) }
        table.onChange = { [weak self] in self?.scheduleSweep(of: $0.account) }
    }

    /// The periods in which a rule of `owner` has discarded events for `receiver`.
    package func periods(ofRule rule: String, of owner: AccountID, to receiver: AccountID) -> [MissingPeriod] {
        var record: MissingPeriods = current(key(ofRule: rule, of: owner, to: receiver))
        for period in current(key(ofRule: Self.anyRule, of: owner, to: receiver)).periods { record.add(period) }
        return record.periods
    }

    /// Notes one discarded event.
    package func note(_ envelope: [UInt8], ofRule rule: String, of owner: AccountID, to receiver: AccountID) {
        let now: Timestamp = host.clock.wall
        let time: Timestamp? = EnvelopeMember.time.text(in: envelope, from: 0).flatMap { Timestamp(rfc3339: $0) }
        var key: ResourceKey = key(ofRule: rule, of: owner, to: receiver)
        if unsaved[key] == nil, table[key] == nil, rowCount(of: receiver, in: owner) >= Self.maximumRulesPerReceiver {
            key = self.key(ofRule: Self.anyRule, of: owner, to: receiver)
        }
        var record: MissingPeriods = current(key)
        record.add(MissingPeriod(eventAt: time ?? now, discardedAt: now))
        unsaved[key] = record
        if saving.insert(key).inserted { save(key, after: .zero) }
    }

    private func key(ofRule rule: String, of owner: AccountID, to receiver: AccountID) -> ResourceKey {
        table.key("\(receiver) \(rule)", of: owner)
    }

    private func rowCount(of receiver: AccountID, in owner: AccountID) -> Int {
        let prefix: String = "\(receiver) "
        let names: [String] = table.names(of: owner)
        let rest: ArraySlice<String> = names[names.orderedIndex { TextKey($0) < TextKey(prefix) }...]
        let new: Int = unsaved.keys.count { $0.account == owner && $0.name.hasBytePrefix(prefix) && table[$0] == nil }
        return rest.prefix { $0.hasBytePrefix(prefix) }.count + new
    }

    private func current(_ key: ResourceKey) -> MissingPeriods {
        var record: MissingPeriods = unsaved[key] ?? table[key] ?? MissingPeriods()
        record.periods.removeAll { host.clock.wall - $0.discardedAt > Self.retention }
        return record
    }

    private func save(_ key: ResourceKey, after delay: Duration) {
        _ = host.clock.schedule(after: delay, for: .account(key.account)) { [weak self] in self?.save(key) }
    }

    private func save(_ key: ResourceKey) {
        guard host.isServing, host.catalog.state.accounts.contains(key.account), let record = unsaved[key] else {
            unsaved[key] = nil
            saving.remove(key)
            return
        }
        table.put(key) { _ throws(ResourceError) in
            record
        } completion: { [weak self] (result: Result<MissingPeriods, ResourceError>) in
            self?.endSaving(record, at: key, result)
        }
    }

    private func endSaving(
        _ record: MissingPeriods,
        at key: ResourceKey,
        _ result: Result<MissingPeriods, ResourceError>
    ) {
        guard case .failure(let error) = result else {
            if unsaved[key] == record { unsaved[key] = nil }
            return save(key, after: Self.writeInterval)
        }
        let fields: [String: String] = ["receiver and rule": key.name, "reason": "\(error)"]
        host.warn("the period of discarded events is not stored", fields)
        // Only a failure of the store passes.
        if case .store = error { return save(key, after: Self.retryDelay) }
        unsaved[key] = nil
        saving.remove(key)
    }

    private func scheduleSweep(of account: AccountID) {
        guard scheduled.insert(account).inserted else { return }
        _ = host.clock.schedule(after: Self.sweepInterval, for: .account(account)) { [weak self] in
            self?.sweep(account)
        }
    }

    /// Deletes the rows whose periods have all expired. What fails is left to the next sweep.
    private func sweep(_ account: AccountID) {
        scheduled.remove(account)
        guard host.isServing, !table.names(of: account).isEmpty else { return }
        scheduleSweep(of: account)
        guard !host.isPaused(account) else { return }
        for key in table.keys(of: account) where current(key).periods.isEmpty {
            table.delete(key) { [host] (result: Result<MissingPeriods, ResourceError>) in
                if case .failure(.store(let error)) = result { host.noteFailure(error) }
            }
        }
    }
}
