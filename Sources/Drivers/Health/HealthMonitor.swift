import Delivery
import EventModel
import PeerProtocol
import Polling
import Queues
import Router
import SansIO
import ServiceKit

/// Keeps one durable record for each target that is not fine, and tells its tenant of changes (decision 103).
///
/// Deliveries only change entries in memory. A review of the account then brings them up to date, sends the notices and reports that
/// are owed, and writes the records whose state has changed.
package final class HealthMonitor {
    unowned let router: EventRouter
    let context: RouterContext
    let pollers: PollerRegistry
    let table: ResourceTable<HealthRecord>
    var accounts: [AccountID: AccountHealth] = [:]
    private(set) lazy var expiries: ExpiryNotices = ExpiryNotices(self)
    private(set) lazy var contracts: ClassicContracts = ClassicContracts(self)

    package init(_ router: EventRouter, pollers: PollerRegistry) {
        self.router = router
        self.pollers = pollers
        context = router.context
        table = ResourceTable(router.resourceStorage, quota: .max)
        table.onReplace = { [weak self] key, _, record in
            if let record { self?.adopt(record, at: key) }
        }
        context.observer = self
        pollers.observer = self
        router.durableServices.add(self)
        router.metrics.backlogSources.append { [weak self] sample, then in
            guard let self else { return then() }
            BacklogGauge(monitor: self, sample: sample).measure(self.router.targets.delivery.waiting[...], then: then)
        }
        router.calls.register(HealthInquiry.method) { [weak self] call, respond in
            respond(self?.respond(toInquiry: call) ?? .unavailable("The node is stopping."))
        }
        router.calls.register(HealthReport.method) { [weak self] call, respond in
            respond(self?.respond(to: call) ?? .unavailable("The node is stopping."))
        }
    }

    var state: CatalogState { context.catalog.state }
    /// By the wall clock.
    var now: Timestamp { context.clock.wall }

    subscript(name: TargetName) -> HealthEntry? { accounts[name.account]?[name.key] }

    func health(of account: AccountID) -> AccountHealth {
        if let health = accounts[account] { return health }
        let health: AccountHealth = AccountHealth(account)
        accounts[account] = health
        context.watchedAccounts.insert(account)
        return health
    }

    func forget(_ account: AccountID) {
        if let timer = accounts.removeValue(forKey: account)?.timer { context.clock.cancel(timer.token) }
        context.watchedAccounts.remove(account)
    }

    /// Finds or creates an entry; nil if the account has too many, or is not hosted here.
    func entry(_ name: TargetName, target: String) -> HealthEntry? {
        if let entry = self[name] { return entry }
        guard state.accounts.contains(name.account) else { return nil }
        let health: AccountHealth = health(of: name.account)
        let share: HealthEntry.Share = share(of: name)
        guard health.hasRoom(in: share) else { return nil }
        let entry: HealthEntry = HealthEntry(name, HealthRecord(name, target: target), share: share)
        health.add(entry)
        review(name.account, within: HealthPace.unsettled)
        return entry
    }

    /// Takes a row that was loaded, or came with its account. The entry of any other row is at least as new.
    private func adopt(_ record: HealthRecord, at key: ResourceKey) {
        let name: TargetName = TargetName(
            kind: record.targetKind,
            rule: record.rule,
            id: record.id,
            account: key.account,
            region: key.region
        )
        guard self[name] == nil else { return }
        let share: HealthEntry.Share = record.subscriber == nil ? share(of: name) : .subscribers
        health(of: key.account).add(HealthEntry(name, record, share: share))
    }

    private func share(of name: TargetName) -> HealthEntry.Share {
        if name.kind == .subscription { return .subscriptions }
        if name.kind == .reader { return .subscribers }
        guard name.kind == .rule, let place = BusAddress.rule(arn: name.rule),
            let rule = state.rule(place.rule, on: place.bus)
        else { return .own }
        return rule.createdBy == name.account && name.definition(in: state)?.subscription == nil ? .own : .subscribers
    }

    /// Whether an account's records may change and cause notices now.
    func isActive(_ health: AccountHealth) -> Bool {
        context.isServing && !context.isPaused(health.account) && accounts[health.account] === health
    }

    /// Makes sure that a review of the account begins within this time, or as soon as the number of its entries allows.
    func review(_ account: AccountID, within wanted: Duration) {
        guard let health = accounts[account], isActive(health) else { return }
        let delay: Duration = max(wanted, .seconds(health.entries.count / HealthPace.reviewedPerSecond))
        guard !health.isReviewing else {
            health.nextDelay = min(health.nextDelay, delay)
            return
        }
        let due: Timestamp = context.clock.now + delay
        if let timer = health.timer {
            guard due < timer.due else { return }
            context.clock.cancel(timer.token)
        }
        let token: TimerToken = context.clock.schedule(after: delay, for: .account(account), as: "health") {
            [weak self] in
            health.timer = nil
            self?.review(health)
        }
        health.timer = AccountHealth.Timer(token: token, due: due)
    }
}
