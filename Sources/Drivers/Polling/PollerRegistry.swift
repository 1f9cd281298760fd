import Accounting
import EventModel
import PeerProtocol
import Queues
import Router
import SansIO
import ServiceKit
import StorePorts

/// The pollers of all mappings and pipes. It runs those whose accounts the node serves, and is what the views read.
package final class PollerRegistry {
    private struct Tenant {
        let share: PollerShare
        var arns: [String] = []
    }

    let api: any QueueAPIPort

    private let context: RouterContext
    private let environment: PollerEnvironment
    private var pollers: [String: QueuePoller] = [:]
    private var tenants: [AccountID: Tenant] = [:]
    private var readers: [QueueKey: [QueuePoller]] = [:]
    private var isServing: Bool = false

    package init(_ router: EventRouter, api: any QueueAPIPort, side: any SidePort) {
        self.api = api
        context = router.context
        // A copy, so that installing the service does not shift the router's own sequence.
        var generator = context.generator
        environment = PollerEnvironment(
            clock: router.clock,
            side: side,
            tallies: router.queues.tallies,
            seed: ~generator.next()
        )
        environment.notice = { [weak context] in context?.notice(.service($0)) }
        router.durableServices.add(self)
        router.calls.register(OutcomeReport.method) { [unowned router] call, respond in
            respond(OutcomeReport.accept(call, in: router, api: api))
        }
    }

    package var observer: (any PollerObserver)? {
        get { environment.observer }
        set { environment.observer = newValue }
    }

    package subscript(arn: String) -> QueuePoller? { pollers[arn] }

    /// Creates or updates a poller. Neither source nor handler may refer to the router strongly.
    package func set(_ definition: PollerDefinition, source: any QueueSource, handler: any BatchHandler) {
        if let poller = pollers[definition.arn], poller.definition.queue == definition.queue {
            poller.update(definition, source: source, handler: handler)
            return review(poller)
        }
        remove(definition.arn)
        let usage = context.ledger[definition.account]
        var tenant = tenants.removeValue(forKey: definition.account) ?? Tenant(share: PollerShare(environment, usage))
        tenant.arns.insert(definition.arn, at: tenant.arns.orderedIndex { $0 < definition.arn })
        tenants[definition.account] = tenant
        let poller = QueuePoller(definition, source: source, handler: handler, share: tenant.share)
        pollers[definition.arn] = poller
        readers[definition.queue, default: []].append(poller)
        review(poller)
    }

    /// Removes a poller, which still finishes the messages that it holds.
    package func remove(_ arn: String) {
        guard let poller = pollers.removeValue(forKey: arn) else { return }
        let (account, queue) = (poller.definition.account, poller.definition.queue)
        let index = arns(of: account).orderedIndex { $0 < arn }
        tenants[account]?.arns.remove(at: index)
        readers[queue]?.removeAll { $0 === poller }
        if readers[queue]?.isEmpty == true { readers[queue] = nil }
        if poller.mode == .running { poller.enter(.finishing) }
        observer?.noteRemoval(of: poller.definition)
    }

    /// The ARNs of an account's mappings and pipes, sorted. This takes constant time.
    package func arns(of account: AccountID) -> [String] { tenants[account]?.arns ?? [] }

    package func pollers(reading queue: QueueKey) -> [QueuePoller] { readers[queue] ?? [] }

    package func totals(of kind: PollerDefinition.Kind) -> PollerCounts { environment.totals[kind] ?? PollerCounts() }

    package func states(of kind: PollerDefinition.Kind) -> [QueuePoller.State: Int] {
        pollers.values.reduce(into: [:]) { if $1.definition.kind == kind { $0[$1.state, default: 0] += 1 } }
    }

    /// The first pollers by state, then by traffic, and the number of the others.
    package func mostUrgent(_ limit: Int, of account: AccountID?, in region: String? = nil) -> (
        first: [QueuePoller], others: Int
    ) {
        typealias Ranked = (rank: (Int, Int, String), poller: QueuePoller)
        let states = QueuePoller.State.allCases
        var found = FirstInOrder<Ranked>(limit) { $0.rank < $1.rank }
        for poller in account.map({ arns(of: $0).compactMap { pollers[$0] } }) ?? Array(pollers.values)
        where region == nil || poller.definition.region == region {
            let state = states.firstIndex(of: poller.state) ?? 0
            found.add(((state, -poller.counts.received, poller.definition.arn), poller))
        }
        let (first, others) = found.take()
        return (first.map(\.poller), others)
    }

    private func review(_ poller: QueuePoller) {
        let definition = poller.definition
        guard isServing, !context.isPaused(definition.account) else { return poller.enter(.suspended) }
        // A draining node lets consumers go on, but refuses what a pipe would send.
        let isDrained = context.isDraining && definition.kind == .pipe
        poller.enter(definition.isEnabled && !isDrained ? .running : .finishing)
    }

    private func reviewAll() {
        for account in tenants.keys.sorted() { accountChanged(account) }
    }
}

/// Pollers have no data. They follow the life cycle of the node and its accounts.
extension PollerRegistry: DurableService {
    package var name: String { "pollers" }

    package func start() {
        isServing = true
        reviewAll()
    }

    package func stop() {
        isServing = false
        reviewAll()
    }

    package func drain(_ isDraining: Bool) { reviewAll() }

    package func accountChanged(_ account: AccountID) {
        for arn in arns(of: account) { pollers[arn].map(review) }
    }

    package func quiesce(_ account: AccountID) -> () -> AccountActivity {
        { [share = tenants[account]?.share] in share?.batches ?? 0 > 0 ? .delivering : .idle }
    }

    package func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        if arns(of: account).isEmpty { tenants[account] = nil }
        completion(.success(()))
    }

    package func inventory(of account: AccountID) -> [String: Int] { [:] }
    package func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] { [] }

    package func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        completion(.failure(.unreadable(name)))
    }
}
