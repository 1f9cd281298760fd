import Accounting
import Delivery
import EventModel
import Health
import Polling
import Router
import SansIO
import StorePorts

/// Gathers an ``Overview`` in pieces, so that it keeps the shard from nothing, whatever the number of targets.
final class OverviewRun {
    private struct Candidate {
        var target: TargetOverview
        /// The revisions for which deliveries wait.
        var revisions: [UInt64]
        /// Failing targets come first, then those with letters, and last those that only have a backlog.
        var rank: Int
        /// Orders candidates that are equally bad.
        var number: UInt64
    }

    private let router: EventRouter
    private let health: HealthMonitor
    private let account: AccountID?
    /// Who asks.
    private let owner: WorkOwner
    private var accounts: [AccountID: AccountOverview] = [:]
    /// The revisions that a health record covers.
    private var seen: Set<UInt64> = []
    private var worst = FirstInOrder<Candidate>(Overview.mostTargets, by: OverviewRun.isWorse)
    /// The worst targets of each account that something waits for.
    private var worstOfAccounts: [AccountID: FirstInOrder<Candidate>] = [:]
    private var records: UInt64 = 0
    private var overview = Overview()
    private var context: RouterContext { router.context }
    private var delivery: DeliveryDriver { router.targets.delivery }

    init(_ router: EventRouter, _ health: HealthMonitor, _ account: AccountID?) {
        self.health = health
        self.router = router
        self.account = account
        owner = router.clock.turns.owner
    }

    private static func isWorse(_ left: Candidate, _ right: Candidate) -> Bool {
        if left.rank != right.rank { return left.rank < right.rank }
        let isTie: Bool = left.target.waiting == right.target.waiting
        return isTie ? left.number < right.number : left.target.waiting > right.target.waiting
    }

    func start(completion: @escaping (Overview) -> Void) {
        for total in KeptLetterTotal.all(in: router.queues) where account == nil || total.account == account {
            overview.keptLetters += total.size.count
        }
        let clock = context.clock
        clock.inPieces(Array(context.books.keys)[...], for: owner) { [self] bus in
            if account == nil || bus.account == account { add(context.books[bus] ?? BusBook(), of: bus.account) }
        } then: { [self] in
            clock.inPieces((account.map { [$0] } ?? health.troubledAccounts).flatMap(health.names)[...], for: owner) {
                [self] in
                see($0)
            } then: { [self] in
                clock.inPieces(delivery.targets[...], for: owner, of: 512) { [self] in
                    see($0)
                } then: { [self] in
                    let (candidates, others) = worst.take()
                    overview.otherTargets = others
                    findOldest(candidates.map { $0.revisions }[...]) { [self] times in
                        overview.targets = candidates.map { $0.target }
                        for (index, time) in times.enumerated() {
                            overview.targets[index].oldest = time
                            overview.targets[index].health?.oldest = time
                        }
                        chooseAccounts(completion)
                    }
                }
            }
        }
    }

    private func add(_ book: BusBook, of account: AccountID) {
        let work = Workload(book)
        overview.total += work
        accounts[account, default: AccountOverview(account: account)].work += work
    }

    private func see(_ name: TargetName) {
        // The operator sees a subscription at the owner of its bus.
        guard account != nil || name.kind != .subscription, let status = health.status(of: name) else { return }
        seen.formUnion(status.revisions)
        records += 1
        let target: TargetOverview = TargetOverview(
            account: name.account,
            target: status.troubledTarget,
            rule: status.revisions.first.flatMap { context.catalog.state.revision($0)?.ruleARN } ?? name.rule,
            waiting: status.condition.waiting,
            health: status
        )
        let rank: Int = TargetStatus.State.allCases.firstIndex(of: status.state) ?? 0
        add(Candidate(target: target, revisions: status.revisions, rank: rank, number: records))
    }

    private func see(_ key: UInt64) {
        let waiting: UInt64 = delivery.backlog(of: key).count
        guard waiting > 0, !seen.contains(key), let revision = context.catalog.state.revision(key),
            account == nil || revision.bus.account == account
        else { return }
        let target: TargetOverview = TargetOverview(
            account: revision.bus.account,
            target: revision.target.arn,
            rule: revision.ruleARN,
            waiting: waiting
        )
        add(Candidate(target: target, revisions: [key], rank: .max, number: key))
    }

    private func add(_ candidate: Candidate) {
        worst.add(candidate)
        guard !candidate.revisions.isEmpty else { return }
        worstOfAccounts[candidate.target.account, default: FirstInOrder(Overview.mostOfAccount, by: Self.isWorse)]
            .add(candidate)
    }

    /// Asks the store for the oldest delivery among each group of revisions.
    private func findOldest(
        _ groups: ArraySlice<[UInt64]>,
        found: [Timestamp?] = [],
        then: @escaping ([Timestamp?]) -> Void
    ) {
        guard let revisions = groups.first else { return then(found) }
        health.findOldest(among: revisions, of: account) { [self] time in
            findOldest(groups.dropFirst(), found: found + [time], then: then)
        }
    }

    private func chooseAccounts(_ completion: @escaping (Overview) -> Void) {
        var busiest = FirstInOrder<AccountOverview>(Overview.mostAccounts) { left, right in
            let (one, other) = (left.work, right.work)
            if one.waiting != other.waiting { return one.waiting > other.waiting }
            if left.cost.milliseconds != right.cost.milliseconds {
                return left.cost.milliseconds > right.cost.milliseconds
            }
            return one.accepted == other.accepted ? left.account < right.account : one.accepted > other.accepted
        }
        // An account may have only queues or pipes, and so no counters of a bus.
        let costly = context.ledger.costlyAccounts.filter { (account ?? $0) == $0 && context.hosts($0) }
        context.clock.inPieces(Array(Set(costly).union(accounts.keys))[...], for: owner, of: 512) { [self] account in
            var overview = accounts[account] ?? AccountOverview(account: account)
            overview.cost = context.ledger.cost(of: account)
            busiest.add(overview)
        } then: { [self] in
            (overview.accounts, overview.otherAccounts) = busiest.take()
            let groups: [[UInt64]] = overview.accounts.map {
                worstOfAccounts[$0.account]?.take().first.flatMap { $0.revisions } ?? []
            }
            findOldest(groups[...]) { [self] times in
                for (index, time) in times.enumerated() { overview.accounts[index].oldest = time }
                completion(overview)
            }
        }
    }
}

extension Explainer {
    /// Tells what happens in this cell, or in one of its accounts.
    public func overview(of account: AccountID? = nil, completion: @escaping (Overview) -> Void) {
        OverviewRun(router, health, account).start(completion: completion)
    }
}
