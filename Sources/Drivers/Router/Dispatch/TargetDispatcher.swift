import Accounting
import Delivery
import EventModel
import RetryControl
import SansIO
import StorePorts

/// Brings deliveries to their targets by target kind, and keeps the target revisions that deliveries still need.
package final class TargetDispatcher {
    let context: RouterContext
    package let kinds: TargetRegistry
    /// Whether queues towards remote cells may refuse events when they are full, now or by a later template or tag.
    let refusesNew: Bool
    /// Called with the key of a revision of schedules when no delivery waits for it any more.
    var onScheduledTargetDrained: (UInt64) -> Void = { _ in }
    package private(set) lazy var delivery = DeliveryDriver(
        store: context.store,
        clock: context.clock,
        dispatcher: self,
        seed: context.generator.next(),
        settings: context.settings.delivery
    )
    private var prepared: [UInt64: any TargetKind] = [:]
    /// The prepared targets that are buses, queues or functions, by the account that owns them.
    private(set) var targetsByOwner: [AccountID: Set<UInt64>] = [:]
    /// Revisions that no rule has any more; deliveries may still wait for them.
    package var retired = RetiredRevisions()
    /// The targets to wake when a key changes, by its ARN.
    var waitingForKeys: [String: Set<UInt64>] = [:]
    /// The targets that need or needed a key of their own account.
    var keyWaits: [UInt64: KeyWait] = [:]
    let keyPauses: KeyPauses
    package let keptLetters: KeptLetters
    package private(set) lazy var room: StorageRoom = StorageRoom(self)
    /// The targets that have got events from an ordered rule, with the ARN of one such rule.
    var orderedSenders: [UInt64: String] = [:]
    /// See ``strandDeliveries(to:)``.
    var unhostedAccounts: Set<AccountID> = []
    /// The accounts in which an operator's file has suspended some rights. Their refused deliveries wait.
    package var accountsWithSuspendedRights: Set<AccountID> = []

    init(_ context: RouterContext) {
        self.context = context
        keyPauses = KeyPauses(context)
        keptLetters = KeptLetters(
            context,
            settings: context.settings.keptLetters,
            isStrict: context.settings.strictCompatibility
        )
        kinds = TargetRegistry(host: context)
        context.resolveServiceResource = { [weak kinds] in kinds?.resource($0, caller: $1) }
        refusesNew = context.settings.peers.map { $0.isEnrolled || $0.queues.isBounded } ?? false
        context.ledger.makeRoom = { [weak self] in self?.room.evictions.makeRoom($0) ?? false }
    }

    /// The prepared target of a key; nil when its revision is not in the catalog.
    func target(_ key: UInt64) -> (any TargetKind)? {
        if let target = prepared[key] { return target }
        guard let revision = context.catalog.state.revision(key) else { return nil }
        let target = kinds.prepare(revision)
        target.target.isStrict = context.settings.strictCompatibility
        prepared[key] = target
        if let owner = Self.owner(of: revision) { targetsByOwner[owner, default: []].insert(key) }
        return target
    }

    private static func owner(of revision: TargetRevision) -> AccountID? {
        BusAddress(arn: revision.target.arn)?.account ?? RetainedBusARN(revision.target.arn)?.account
            ?? RuleTarget.owner(ofQueueOrFunction: revision.target.arn)
    }

    /// Whether a target still needs its revision for events whose deliveries have ended or are still to come.
    func isHolding(_ key: UInt64) -> Bool {
        prepared[key]?.isHolding == true || context.formerTargets.holds(revision: key)
    }

    func forget(_ key: UInt64) {
        prepared[key] = nil
        keyWaits[key] = nil
        orderedSenders[key] = nil
        room.forget(key)
        guard let owner = context.catalog.state.revision(key).flatMap(Self.owner) else { return }
        targetsByOwner[owner]?.remove(key)
        if targetsByOwner[owner]?.isEmpty == true { targetsByOwner[owner] = nil }
    }

    /// Drops all prepared targets, so that the next delivery finds its target kind again.
    package func resetTargets() { prepared = [:] }

    /// Drops all targets and kinds. They refer to the intake, which refers to this dispatcher.
    func close() {
        resetTargets()
        kinds.removeAll()
        context.expressions.close()
    }

    /// Drops the prepared targets in accounts that came to this cell or left it. The next delivery prepares them anew.
    func hostingChanged(of accounts: Set<AccountID>) {
        for account in accounts.sorted() {
            for key in targetsByOwner[account] ?? [] { prepared[key] = nil }
        }
    }

    /// Retries deliveries to targets in these accounts at once, because the cell that hosts the accounts is reachable again.
    func retryTargets(of accounts: Set<AccountID>) {
        delivery.retryNow(accounts.flatMap { targetsByOwner[$0] ?? [] }.sorted())
    }

    /// Whether the target slows down remote cells and gets events faster than it can take them.
    func isBehind(_ key: UInt64) -> Bool {
        delivery.isCrowded(key) && backpressure(of: key) == .remoteCells
    }

    /// Whether the target slows down callers, gets events faster than it can take them, and would soon catch up.
    func isCatchingUp(_ key: UInt64) -> Bool {
        delivery.isCatchingUp(key) && backpressure(of: key) == .callers
    }

    private func backpressure(of key: UInt64) -> Backpressure? { target(key).flatMap { type(of: $0).backpressure } }
}

extension TargetDispatcher: DeliveryDispatcher {
    package func retryPolicy(of key: UInt64, acceptedAt: Timestamp) -> RetryPolicy? {
        guard let kind = target(key) else { return nil }
        var crossing: RetryPolicy?
        if let owner = kind.target.owner, !type(of: kind).isExternal {
            crossing = context.retryPolicy(of: kind.target, to: owner, acceptedAt: acceptedAt)
        }
        let policy: RetryPolicy = extending(crossing ?? kind.retryPolicy(acceptedAt: acceptedAt), of: kind, key)
        return policy.lasting(context.lifetime(policy.maximumEventAge, of: kind.target.account))
    }

    package func usage(of key: UInt64) -> AccountUsage? {
        context.catalog.state.revision(key).map { context.ledger[$0.bus.account] }
    }

    package func isPaused(_ key: UInt64) -> Bool {
        if waitsForRule(key) { return true }
        let isResting: Bool = target(key).map { $0.isResting && !isOfDeletedSubscriber($0.target) } ?? false
        guard pause(of: key) != nil || isResting else { return awaitsEarlierRevision(key) }
        if let revision = context.catalog.state.revision(key) { context.observer?.notePause(of: revision) }
        return true
    }

    private func pause(of key: UInt64) -> DeliveryFailure? {
        standstill(of: key) ?? missingAccount(of: key) ?? keyPause(of: key).map { DeliveryFailure($0) }
    }

    /// Why deliveries have waited without a failed attempt. `reported` is what held back the latest one. Nil if they only wait for
    /// their turn, as they do while all workers of a function are busy.
    package func obstacle(to key: UInt64, reported: DeliveryFailure?) -> DeliveryFailure? {
        if isRulePaused(key) { return nil }
        if let failure = pause(of: key) { return redacted(failure, of: key) }
        guard let kind = target(key), kind.workerSlots ?? 0 == 0 else { return nil }
        guard kind.isResting, reported == nil else { return reported }
        if let pause = destinationPause(of: key) { return pause }
        let text: String = "The function has no worker."
        return DeliveryFailure(code: "THROTTLING", message: text, isRetryable: true, isOwn: true)
    }

    /// Set while the owner of a target's webhook, connection or MQTT destination has paused it.
    package func destinationPause(of key: UInt64) -> DeliveryFailure? {
        guard let kind = target(key), kind.isResting, kind.workerSlots == nil else { return nil }
        return .pausedDestination("The destination is paused.")
    }

    /// Whether the rule belongs to an account that is moving or suspended. Its deliveries wait in their retry queues.
    func isMoving(_ key: UInt64) -> Bool {
        let state = context.catalog.state
        guard !state.paused.isEmpty, let revision = state.revision(key) else { return false }
        return state.paused.contains(revision.bus.account)
    }

    /// Local attempts share one allowance, so those that may wait for an expression count as any slow target's.
    package func isLocal(_ key: UInt64) -> Bool {
        target(key).map { type(of: $0).isLocal && !$0.target.mayWaitForExpressions } ?? true
    }

    package func storesPositions(_ key: UInt64) -> Bool { target(key)?.storesPositions ?? false }

    package func isPipelined(_ key: UInt64) -> Bool { target(key)?.isPipelined ?? false }

    package func concurrency(of key: UInt64) -> Int? {
        guard let kind = target(key), let calls = kind.concurrency else { return nil }
        return kind.target.subscriber?.concurrency(forCalls: calls) ?? calls
    }

    package func workerSlots(of key: UInt64) -> Int? { target(key)?.workerSlots }

    package func growth(of key: UInt64) -> PayloadGrowth { target(key)?.growth ?? .unchanged }

    package func hasDeadLetterQueue(_ key: UInt64) -> Bool { target(key)?.target.deadLetterQueue != nil }

    package func gather(_ records: ArraySlice<IntakeRecord>, _ sequences: ArraySlice<UInt64>, target key: UInt64)
        -> Bool
    {
        guard !isMoving(key), !isRulePaused(key), target(key)?.gather(records, sequences) == true else { return false }
        record(.delivered(count: records.count, retried: 0), target: key)
        context.history?.note(gathered: sequences, by: key) { place(key) }
        return true
    }

    package func dispatch(
        _ attempts: [DeliveryAttempt],
        target key: UInt64,
        report: @escaping ([DeliveryResult]) -> Void
    ) {
        let report = context.tracer?.following(attempts, to: target(key)?.target, report) ?? report
        if let failure = standstill(of: key) { return report(.all(attempts.count, .failed(failure))) }
        if waitsForRule(key) { return report(.all(attempts.count, .failed(.pausedRule))) }
        if let failure = missingAccount(of: key) { return report(.all(attempts.count, .failed(failure))) }
        if let target = target(key) {
            if let fault = keyFault(of: target) { return report(.all(attempts.count, .failed(DeliveryFailure(fault)))) }
            let attempts = target.target.scheduleKey == nil ? attempts : attempts.map { opened($0, of: target.target) }
            let watched = context.metrics.watch(attempts, of: key, target.target, report)
            if !unhostedAccounts.isEmpty, let failure = strandedFailure(of: key) {
                return watched(.all(attempts.count, .failed(failure)))
            }
            let patient = context.edgeSetup(of: target.target.account)?.deferringRefusals(of: attempts, watched)
            return attempt(attempts, at: target, report: deferringRefusals(at: target, patient ?? watched))
        }
        let text = "The target's definition is no longer in the catalog."
        report(.all(attempts.count, .failed(.permanent("NO_RESOURCE", text))))
    }
}
