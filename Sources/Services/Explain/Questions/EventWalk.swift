import Accounting
import Authorization
import Delivery
import EventModel
import EventPattern
import PeerProtocol
import QueueAccess
import Queues
import Router
import SansIO
import StorePorts

/// Walks a hypothetical event through policies, rules and targets, across accounts, without delivering it.
///
/// The walk uses the checks of the intake and the target kinds of deliveries, so it gives the same answers.
struct EventWalk {
    let explainer: Explainer
    var router: EventRouter { explainer.router }
    private let state: CatalogState
    /// Steps that are left. Rules that feed each other could otherwise make an endless tree.
    private var budget: Int
    /// For comparing the event with all rules.
    private let work: WorkBudget = .ownerless
    /// The meter of each account when the walk reached it. Targets take their budgets from there, as they do for a delivery.
    private var stepsBefore: [AccountID: UInt64] = [:]

    private var hasStepsForTargets: Bool {
        let steps: UInt64 = stepsBefore.reduce(0) { $0 + router.ledger[$1.key].work.steps - $1.value }
        return steps <= WorkBudget.standardLimit
    }

    /// - Parameters:
    ///   - explainer: has the buses, rules and policies.
    ///   - maximumSteps: the number of steps after which the walk is cut off.
    init(explainer: Explainer, maximumSteps: Int = 2_000) {
        self.explainer = explainer
        state = explainer.router.catalog.state
        budget = maximumSteps
    }

    /// Tells what would happen to an event that a caller puts to a bus.
    ///
    /// - Parameters:
    ///   - event: the event.
    ///   - caller: the ARN of the principal that puts the event.
    ///   - account: the caller's account.
    ///   - address: the bus.
    /// - Returns: the bus with all steps that would follow.
    mutating func put(
        _ event: HypotheticalEvent,
        by caller: String,
        of account: AccountID,
        to address: BusAddress
    ) -> WalkStep {
        let putter = EventPutter(account: account, arn: caller, region: address.region, now: router.now)
        var sender = putter.sender
        sender.subject = explainer.subjectAsSeenHere(sender.subject)
        let path = IntakePath(to: address, by: sender)
        guard !router.isRemote(path) else { return put(event, remotelyBy: putter, to: address) }
        if let notice = [account, address.account].lazy.compactMap(router.context.suspensionNotice).first {
            return WalkStep(.bus, address.arn, .refused, reasons: [notice])
        }
        let arriving = ArrivingEvent(bytes: event.envelope, start: 0)
        let admission = router.intake.rules.admit(arriving, by: path)
        if case .failure(.unknownBus) = admission {
            guard router.isStrict else {
                return WalkStep(.bus, address.arn, .refused, reasons: ["there is no such bus"])
            }
            let reason = "there is no such bus; PutEvents says nothing of it"
            return WalkStep(.bus, address.arn, .dropped, reasons: [reason])
        }
        if case .failure(.key(let fault)) = admission {
            return WalkStep(.bus, address.arn, .refused, reasons: [fault.detail])
        }
        let request = path.request(sources: [event.source], detailTypes: [event.detailType], router.resources)
        let explanation = router.decider.explain(request, work: path.work)
        guard case .success = admission else {
            return WalkStep(.bus, address.arn, .refused, reasons: explanation.reasons)
        }
        return enter(event.envelope, address, hops: [], reasons: explanation.lines)
    }

    private func put(
        _ event: HypotheticalEvent,
        remotelyBy putter: EventPutter,
        to address: BusAddress
    ) -> WalkStep {
        let path = IntakePath(to: address, by: putter.sender)
        if state.accounts.contains(putter.account),
            let failure = router.intake.rules.denial(
                ofCallBy: path,
                sources: [event.source],
                detailTypes: [event.detailType]
            )
        {
            return WalkStep(.bus, address.arn, .refused, reasons: [failure.message.withoutQuotes])
        }
        var step = WalkStep(.bus, address.arn, .decidedRemotely, reasons: linesOnBus(address, nil))
        let entry = ForwardEntry(
            id: .hypothetical,
            sourceAccount: putter.account,
            principal: putter.arn,
            bus: address.arn,
            envelope: event.envelope
        )
        step.question = WalkStep.Question(entry: entry, account: address.account, ifRefused: [])
        step.question?.mayDiscard = router.isStrict
        return step
    }

    mutating func enter(
        _ envelope: [UInt8],
        _ address: BusAddress,
        hops: [String],
        reasons: [String]
    ) -> WalkStep {
        var step = WalkStep(.bus, address.arn, .accepted, reasons: reasons)
        if stepsBefore[address.account] == nil {
            stepsBefore[address.account] = router.ledger[address.account].work.steps
        }
        for name in state.ruleNames(on: address) {
            guard let rule = try? state.existingRule(name, on: address) else { continue }
            guard budget > 0, !work.isExhausted, hasStepsForTargets else {
                step.next.append(WalkStep(.rule, address.ruleARN(name), .cutOff))
                break
            }
            budget -= 1
            step.next.append(consider(rule, envelope, address, hops))
        }
        if step.next.isEmpty { step.reasons.append("the bus has no rules") }
        return step
    }

    private mutating func consider(
        _ rule: Rule,
        _ envelope: [UInt8],
        _ address: BusAddress,
        _ hops: [String]
    ) -> WalkStep {
        var step = WalkStep(.rule, address.ruleARN(rule.name), .matched)
        guard rule.state != .disabled else {
            step.outcome = .disabled
            return step
        }
        guard let text = rule.pattern, let explanation = RuleComparison(text, envelope, work: work)
        else {
            guard !work.isExhausted else { return WalkStep(.rule, address.ruleARN(rule.name), .cutOff) }
            step.outcome = .unmatched
            let isScheduled = rule.pattern == nil && rule.schedule != nil
            step.reasons = [isScheduled ? "only its schedule triggers it" : "the rule has no pattern that can be read"]
            return step
        }
        guard explanation.matches else {
            step.outcome = .unmatched
            step.reasons = explanation.failures.map(\.description) + explanation.remarks
            return step
        }
        if rule.targets.isEmpty { step.reasons = ["the rule has no targets"] }
        for target in rule.targets {
            let revision = TargetRevision(bus: address, rule: rule.name, target: target)
            let event = ForeseenEvent(envelope: envelope, hops: hops)
            step.next.append(follow(event, to: revision))
        }
        return step
    }

    /// Asks a target what it would do with an event, and adds the steps that would follow.
    mutating func follow(_ event: ForeseenEvent, to revision: TargetRevision) -> WalkStep {
        let prepared = router.targets.kinds.prepare(revision)
        let (target, arn) = (prepared.target, revision.target.arn)
        if let account = router.targets.suspendedAccount(of: prepared) {
            return WalkStep(.target, arn, .waiting, reasons: [SuspensionNotice.text(account)])
        }
        if router.targets.isRulePaused(revision.target.key) {
            return WalkStep(.target, arn, .waiting, reasons: [RulePause.reason])
        }
        if let fault = router.targets.keyFault(of: prepared) {
            guard !fault.isFinal else { return failed(target, DeliveryFailure(fault)) }
            return WalkStep(.target, arn, .waiting, reasons: [fault.detail])
        }
        switch prepared.foresee(event) {
        case .delivered(let reasons, let resource):
            return WalkStep(.target, resource ?? arn, .delivered, reasons: reasons)
        case .waiting(let reasons): return WalkStep(.target, arn, .waiting, reasons: reasons)
        case .dropped(let reason): return WalkStep(.target, arn, .dropped, reasons: [reason])
        case .lost(let reason): return WalkStep(.target, arn, .lost, reasons: [reason])
        case .failed(let failure, _) where failure.isUndecided:
            return WalkStep(.target, arn, .waiting, reasons: [failure.message.withoutQuotes])
        case .failed(let failure, let lines): return failed(target, failure, because: lines)
        case .forwarded(let bus, let reasons): return deliver(event, to: bus, from: target, reasons: reasons)
        case .remote(let bus, let entry):
            var step = WalkStep(.target, bus.arn, .decidedRemotely, reasons: linesOnBus(bus, revision.target.key))
            step.question = WalkStep.Question(entry: entry, account: bus.account, ifRefused: [deadLetter(target)])
            step.question?.mayDiscard = target.discardsForMissingBus(in: router.context)
            return step
        case .remoteTarget(let owner, let entry):
            let reasons = explainer.lines(on: arn, of: owner, target: revision.target.key)
            var step = WalkStep(.target, arn, .decidedRemotely, reasons: reasons)
            step.question = WalkStep.Question(entry: entry, account: owner, ifRefused: [deadLetter(target)])
            return step
        }
    }

    /// A target that forwards an event to another bus of this cell, with the steps that would follow on that bus.
    private mutating func deliver(
        _ event: ForeseenEvent,
        to destination: BusAddress,
        from target: RuleTarget,
        reasons: [String]
    ) -> WalkStep {
        guard budget > 0 else { return WalkStep(.target, destination.arn, .cutOff) }
        budget -= 1
        let hops = event.hops + [target.revision.bus.arn]
        let entered = enter(event.envelope, destination, hops: hops, reasons: reasons)
        return WalkStep(.target, destination.arn, .delivered, next: [entered])
    }

    func linesOnBus(_ bus: BusAddress, _ target: UInt64?) -> [String] { explainer.linesOnBus(bus, target: target) }

    private func failed(_ target: RuleTarget, _ failure: DeliveryFailure, because lines: [String] = []) -> WalkStep {
        WalkStep(
            .target,
            target.revision.target.arn,
            .failed,
            reasons: ["\(failure.code): \(failure.message.exposed(for: .sender))"] + lines,
            next: [deadLetter(target, isDenied: failure.isDenial)]
        )
    }

    /// Where the event of a failed delivery would go: to the dead-letter queue, or else among the kept letters.
    private func deadLetter(_ target: RuleTarget, isDenied: Bool = false) -> WalkStep {
        var step: WalkStep = deadLetterQueue(target)
        if target.revision.target.hasSubscriberQueue, let queue = target.deadLetterQueue {
            let rule: String = "a subscriber's queue gets no event that a withdrawal, a Deny or a guardrail stops"
            if isDenied { step = WalkStep(.deadLetterQueue, queue, .lost) }
            step.reasons.append(rule)
        }
        guard router.keptLetters.isEnabled(for: target.account) else { return step }
        let reason: String = "no dead-letter queue takes the event, so it becomes a kept letter"
        let kept: WalkStep = WalkStep(.deadLetterQueue, target.keptQueue.description, .kept, reasons: [reason])
        guard target.deadLetterQueue != nil else { return kept }
        step.question?.ifRefused = [kept]
        if step.outcome == .lost {
            step.outcome = .failed
            step.next = [kept]
        }
        return step
    }

    private func deadLetterQueue(_ target: RuleTarget) -> WalkStep {
        guard let text = target.deadLetterQueue else {
            return WalkStep(.deadLetterQueue, "(none)", .lost, reasons: ["the target has no dead-letter queue"])
        }
        switch router.targets.letterSender(of: target)?.forecast {
        case .failed(let failure, _)?:
            return WalkStep(
                .deadLetterQueue,
                text,
                failure.isUndecided ? .waiting : .lost,
                reasons: [failure.message.withoutQuotes]
            )
        case .remoteTarget(let owner, let entry)?:
            var step = WalkStep(.deadLetterQueue, text, .decidedRemotely)
            step.question = WalkStep.Question(entry: entry, account: owner, ifRefused: [])
            return step
        default: break
        }
        let (isWaiting, reason): (Bool, String)
        switch router.context.openDeadLetterQueue(of: target) {
        case .success: return WalkStep(.deadLetterQueue, text, .kept)
        case .failure(.pull(let refusal)): return WalkStep(.deadLetterQueue, text, .lost, reasons: [refusal])
        case .failure(.missing): (isWaiting, reason) = (false, "the dead-letter queue does not exist")
        case .failure(.denied(let failure)): (isWaiting, reason) = (failure.isUndecided, failure.message.withoutQuotes)
        case .failure(.key(let fault)): (isWaiting, reason) = (!fault.isFinal, fault.detail)
        }
        return WalkStep(.deadLetterQueue, text, isWaiting ? .waiting : .lost, reasons: [reason])
    }
}

extension AccessExplanation {
    var reasons: [String] {
        guard case .denied(let text) = verdict else { return lines }
        return [text] + lines
    }
}
